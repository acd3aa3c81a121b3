//! Simulates bit rot by flipping a bit in a stopped node's WAL.

use std::fs::{self, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::fault::FaultOutcome;

use super::FaultInjector;
use super::active::Undo;
use super::processes::with_roles;
use super::record::FaultRecord;
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::MembershipChange;
use crate::process::exit_report::ExitKind;
use crate::process::node_process::Exit;
use crate::supervisor::{ExitCause, ExpectedExit, Shutdown, Supervisor};
use crate::system::node_config;

/// How long a node may take to detect the corruption, or to become healthy without detecting it.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(20);

impl FaultInjector {
    /// Kills a node, flips a bit in its WAL, and restarts it. The node must detect the corruption
    /// and exit. A new member then replaces it.
    pub(super) async fn flip_bit(
        &mut self,
        record: &mut FaultRecord,
        random_bits: u64,
        view: &View,
    ) -> Result<Option<Undo>, Failure> {
        let Some(&id) = record.nodes.first() else { return Ok(None) };
        record.title = format!("bit flipped in the WAL of {}", with_roles(&record.nodes, view));
        self.announce(record);
        let killed =
            self.supervisor.terminate_nodes(&record.nodes, Shutdown::kill(None), view).await?;
        if killed.first().is_none_or(|node| node.cause == ExitCause::Crash) {
            return Err(Failure::new(ProgramExit::Crashed, format!("{id} exited unexpectedly")));
        }
        let dir = node_config(self.supervisor.cluster().config(), id)?.data_dir;
        match flip_in(&dir, random_bits) {
            Ok(Some(location)) => {
                record.title = format!("{} ({location})", record.title);
                record.count("bits flipped", 1);
            }
            Ok(None) => {
                self.supervisor.start_now(id).await?;
                record.is_blocked = true;
                self.skip(record, "the node had no files to corrupt".to_owned());
                return Ok(None);
            }
            Err(error) => {
                let message = format!("could not flip a bit in {}: {error}", dir.display());
                return Err(Failure::usage(message));
            }
        }
        let report = self.supervisor.cluster().process(id).exit_report();
        let reports_corruption = move |exit: &Exit| report.confirms(exit, ExitKind::CORRUPT);
        let endless_downtime = Duration::MAX;
        let exit = ExpectedExit::new(endless_downtime, reports_corruption);
        self.supervisor.expected_exits(id).insert(record.kind, exit);
        self.supervisor.start_now(id).await?;
        let exited = |supervisor: &Supervisor| !supervisor.cluster().process(id).is_running();
        let either = |supervisor: &Supervisor| exited(supervisor) || supervisor.is_healthy();
        self.supervisor.wait_until(DETECTION_TIMEOUT, either).await?;
        self.supervisor.expected_exits(id).remove(record.kind);
        if self.supervisor.take_signal() {
            return Err(Failure::new(ProgramExit::Interrupted, "interrupted"));
        }
        if !exited(&self.supervisor) {
            record.evidence.clear();
            record.outcome = FaultOutcome::Indeterminate;
            "the node started without detecting the corruption".clone_into(&mut record.reason);
            self.report_end(record);
            return Ok(None);
        }
        record.count("damage found at the start", 1);
        self.start_change(record, MembershipChange::Replace).await.map(Some)
    }
}

/// Flips a bit in the first half of the newest WAL segment's frames, and describes its position.
/// Older segments may be retired, and a node does not read those. Returns `None` if there is no
/// suitable file.
fn flip_in(dir: &Path, random_bits: u64) -> io::Result<Option<String>> {
    let mut files = Vec::new();
    collect(&dir.join("wal"), &mut files)?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "log"));
    files.sort();
    let Some(file) = files.last() else { return Ok(None) };
    let bytes = fs::read(file)?;
    let mut frames = frames_in(&bytes);
    // Stay away from the tail: recovery treats an invalid tail as a torn write, and truncates it. A
    // segment's first frame is never torn.
    frames.truncate((frames.len() / 2).max(1));
    let len = frames.iter().map(ExactSizeIterator::len).sum();
    let chosen = usize::try_from(random_bits).unwrap_or_default().checked_rem(len);
    let Some(index) = chosen.and_then(|chosen| frames.into_iter().flatten().nth(chosen)) else {
        return Ok(None);
    };
    let offset = u64::try_from(index).unwrap_or_default();
    let bit = u8::try_from(random_bits % 8).unwrap_or(0);
    let flipped = [bytes[index] ^ (1 << bit)];
    let target = OpenOptions::new().write(true).open(file)?;
    target.write_all_at(&flipped, offset)?;
    target.sync_all()?;
    let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    Ok(Some(format!("{name}, byte {offset}, bit {bit}")))
}

/// The byte ranges of a segment's frames, without padding or the stale frames of a recycled file.
/// See `docs/dev/storage-formats.md`.
fn frames_in(segment: &[u8]) -> Vec<Range<usize>> {
    const SECTOR_BYTES: usize = 512;
    const HEADER_BYTES: usize = 24;
    let mut frames = Vec::new();
    let mut start = SECTOR_BYTES;
    // Each frame repeats the previous frame's checksum. The first repeats the segment's seed.
    let mut previous = segment.get(12..16);
    while let Some(header) = segment.get(start..start + HEADER_BYTES) {
        let len = u32::from_le_bytes([header[0], header[1], header[2], header[3]]);
        let end = start + HEADER_BYTES + len as usize;
        if len == 0 || segment.len() < end || header.get(16..20) != previous {
            break;
        }
        frames.push(start..end);
        previous = header.get(4..8);
        start = end.next_multiple_of(SECTOR_BYTES);
    }
    frames
}

fn collect(dir: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            collect(&entry.path(), files)?;
        } else {
            files.push(entry.path());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The newest segment is a recycled file: stale frames follow its first four.
    #[test]
    fn a_bit_flips_in_an_early_frame_of_the_newest_segment() {
        let golden = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../raft-replica/tests/golden/id3-wal3-snap2-state4");
        let names = ["wal/0000000000000002.log", "wal/0000000000000003.log"];
        let [stale, mut newest] = names.map(|name| fs::read(golden.join(name)).unwrap());
        let frames = frames_in(&newest);
        let end = frames[4].start;
        newest[end..].copy_from_slice(&stale[end..]);

        let dir = tempfile::tempdir().unwrap();
        let [older_path, newest_path] = names.map(|name| dir.path().join(name));
        fs::create_dir(dir.path().join("wal")).unwrap();
        fs::write(older_path, stale).unwrap();
        for random_bits in (0..2000).step_by(199) {
            fs::write(&newest_path, &newest).unwrap();
            flip_in(dir.path(), random_bits).unwrap();
            let flipped = fs::read(&newest_path).unwrap();
            let at = flipped.iter().zip(&newest).position(|(new, old)| new != old).unwrap();
            assert!(frames[..2].iter().any(|frame| frame.contains(&at)), "byte {at}");
        }
    }
}
