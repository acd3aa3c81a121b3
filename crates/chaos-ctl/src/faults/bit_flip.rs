//! Simulates bit rot by flipping a bit in a stopped node's WAL.

use std::fs::{self, OpenOptions};
use std::io;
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
        self.supervisor.expect_exit(id, ExpectedExit::new(endless_downtime, reports_corruption));
        self.supervisor.start_now(id).await?;
        let exited = |supervisor: &Supervisor| !supervisor.cluster().process(id).is_running();
        let either = |supervisor: &Supervisor| exited(supervisor) || supervisor.is_healthy();
        self.supervisor.wait_until(DETECTION_TIMEOUT, either).await?;
        self.supervisor.withdraw_expected_exit(id);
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

/// Flips a bit in the first half of the oldest WAL segment's data, and describes its position.
/// Returns `None` if there is no suitable file.
fn flip_in(dir: &Path, random_bits: u64) -> io::Result<Option<String>> {
    let mut files = Vec::new();
    collect(&dir.join("wal"), &mut files)?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "log"));
    files.sort();
    let Some(file) = files.first() else { return Ok(None) };
    let bytes = fs::read(file)?;
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    // Stay away from the tail: recovery treats an invalid tail as a torn write, and truncates it.
    // Invalid data before the tail is always reported as corruption.
    let end = u64::try_from(used / 2).unwrap_or(0);
    let Some(span) = end.checked_sub(HEADER_BYTES).filter(|span| *span > 0) else {
        return Ok(None);
    };
    let chosen = usize::try_from(HEADER_BYTES + random_bits % span).unwrap_or_default();
    // Zeros between frames are only sector padding, where a flipped bit would have no effect.
    let index =
        bytes.iter().skip(chosen).position(|byte| *byte != 0).map_or(chosen, |n| chosen + n);
    let offset = u64::try_from(index).unwrap_or_default();
    let bit = u8::try_from(random_bits % 8).unwrap_or(0);
    let flipped = [bytes[index] ^ (1 << bit)];
    let target = OpenOptions::new().write(true).open(file)?;
    target.write_all_at(&flipped, offset)?;
    target.sync_all()?;
    let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    Ok(Some(format!("{name}, byte {offset}, bit {bit}")))
}

/// The size of the file header, which is left intact.
const HEADER_BYTES: u64 = 128;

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
