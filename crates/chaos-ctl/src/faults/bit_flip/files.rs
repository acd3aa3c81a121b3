//! Flips a bit in data that a node needs for its next start.

use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use crate::plan::{DataFile, Flip};

/// The WAL writer writes whole blocks of this size.
const BLOCK_BYTES: usize = 4096;

/// The position of a flipped bit.
#[derive(Debug)]
pub(in crate::faults) struct FlippedBit {
    path: PathBuf,
    offset: u64,
    bit: u64,
    /// The byte at `offset` after the flip.
    corrupt_byte: u8,
}

impl FlippedBit {
    /// Flips a bit in a file, and syncs it.
    pub(in crate::faults) fn flip(path: PathBuf, offset: u64, bit: u64) -> io::Result<Self> {
        let file = OpenOptions::new().read(true).write(true).open(&path)?;
        let mut byte = [0];
        file.read_exact_at(&mut byte, offset)?;
        let corrupt_byte = byte[0] ^ (1 << bit);
        file.write_all_at(&[corrupt_byte], offset)?;
        file.sync_all()?;
        Ok(Self { path, offset, bit, corrupt_byte })
    }

    /// Flips the bit back. Returns false if it is gone.
    pub(in crate::faults) fn restore(&self) -> io::Result<bool> {
        if self.is_gone() {
            return Ok(false);
        }
        Self::flip(self.path.clone(), self.offset, self.bit).map(|_restored| true)
    }

    /// The position, with the file's path relative to `dir`.
    pub(in crate::faults) fn describe(&self, dir: &Path) -> String {
        let name = self.path.strip_prefix(dir).unwrap_or(&self.path).display();
        format!("{name}, byte {}, bit {}", self.offset, self.bit)
    }

    /// Whether the file has been removed or rewritten.
    pub(in crate::faults) fn is_gone(&self) -> bool {
        let mut byte = [0];
        match File::open(&self.path).and_then(|file| file.read_exact_at(&mut byte, self.offset)) {
            Ok(()) => byte != [self.corrupt_byte],
            Err(error) => {
                matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof)
            }
        }
    }
}

impl fmt::Display for FlippedBit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe(self.path.parent().unwrap_or(Path::new(""))))
    }
}

/// Flips a bit in the newest WAL segment or snapshot of a data directory. Older files may be
/// retired, and a node does not read those. Returns `None` if there is no suitable file.
pub(in crate::faults) fn flip_in(
    dir: &Path,
    flip: &Flip,
    random_bits: u64,
) -> io::Result<Option<FlippedBit>> {
    let newest = match flip.file {
        DataFile::Wal => newest_file(&dir.join("wal"), "log")?,
        DataFile::Snapshot => newest_file(&dir.join("snapshots"), "snap")?,
    };
    let Some(path) = newest else { return Ok(None) };
    let flipped = fs::read(&path).and_then(|bytes| {
        let index = match flip.file {
            DataFile::Wal => {
                choose_byte(&target_frames(frames_in(&bytes), flip.running), random_bits)
            }
            DataFile::Snapshot => {
                usize::try_from(random_bits).unwrap_or(0).checked_rem(bytes.len())
            }
        };
        index.map(|index| FlippedBit::flip(path, index as u64, random_bits % 8)).transpose()
    });
    match flipped {
        // A running node has just superseded the file.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        flipped => flipped,
    }
}

/// The file with this extension whose name sorts last.
fn newest_file(dir: &Path, extension: &str) -> io::Result<Option<PathBuf>> {
    let mut newest = None;
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|found| found == extension) {
            newest = newest.max(Some(path));
        }
    }
    Ok(newest)
}

/// The frames in which a flipped bit persists, and is detected as corruption.
fn target_frames(mut frames: Vec<Range<usize>>, is_running: bool) -> Vec<Range<usize>> {
    if is_running {
        // The node's next write restores the last block from memory.
        let end = frames.last().map_or(0, |frame| frame.end);
        let last_block = end - end % BLOCK_BYTES;
        frames.retain(|frame| frame.end <= last_block);
    } else if frames.len() > 1 {
        // After a kill, a corrupt last frame looks like a torn write. A segment's first frame is
        // never torn.
        frames.pop();
    }
    frames
}

/// The offset of a random byte in these frames.
fn choose_byte(frames: &[Range<usize>], random_bits: u64) -> Option<usize> {
    let len = frames.iter().map(ExactSizeIterator::len).sum();
    let chosen = usize::try_from(random_bits).unwrap_or_default().checked_rem(len)?;
    frames.iter().cloned().flatten().nth(chosen)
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::plan::Target;

    const GOLDEN: &str = "crates/raft-replica/tests/golden/id3-wal3-snap2-state4";

    fn flip(file: DataFile, running: bool) -> Flip {
        Flip { target: Target::Any.into(), file, running }
    }

    /// The newest segment is a recycled file: stale frames follow its first four.
    #[test]
    fn a_bit_flips_in_any_frame_of_the_newest_segment_but_the_last() {
        let golden = test_support::root().join(GOLDEN);
        let names = ["wal/0000000000000002.log", "wal/0000000000000003.log"];
        let [stale, mut newest] = names.map(|name| fs::read(golden.join(name)).unwrap());
        let frames = frames_in(&newest);
        let end = frames[4].start;
        newest[end..].copy_from_slice(&stale[end..]);

        let dir = tempfile::tempdir().unwrap();
        let [older_path, newest_path] = names.map(|name| dir.path().join(name));
        fs::create_dir(dir.path().join("wal")).unwrap();
        fs::write(older_path, stale).unwrap();
        let mut hit = BTreeSet::new();
        for random_bits in (0..2000).step_by(23) {
            fs::write(&newest_path, &newest).unwrap();
            flip_in(dir.path(), &flip(DataFile::Wal, false), random_bits).unwrap();
            let flipped = fs::read(&newest_path).unwrap();
            let at = flipped.iter().zip(&newest).position(|(new, old)| new != old).unwrap();
            hit.insert(frames.iter().position(|frame| frame.contains(&at)).unwrap());
        }
        assert_eq!(hit, BTreeSet::from([0, 1, 2]));
    }

    #[test]
    fn a_running_node_keeps_the_block_that_it_rewrites() {
        let frames = |count| (1..=count).map(|sector| sector * 512..sector * 512 + 100).collect();
        assert_eq!(target_frames(frames(7), false).len(), 6);
        assert_eq!(target_frames(frames(7), true).len(), 0);
        assert_eq!(target_frames(frames(8), true).len(), 7);
    }

    #[test]
    fn a_flipped_bit_is_gone_once_its_file_is_replaced_or_removed() {
        let name = "snapshots/00000002-0000000000000029.snap";
        let intact = fs::read(test_support::root().join(GOLDEN).join(name)).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(name);
        let flip_snapshot = || flip_in(dir.path(), &flip(DataFile::Snapshot, true), 77).unwrap();
        fs::create_dir(dir.path().join("snapshots")).unwrap();
        assert!(flip_snapshot().is_none());

        fs::write(&path, &intact).unwrap();
        let bit = flip_snapshot().unwrap();
        assert_ne!(fs::read(&path).unwrap(), intact);
        assert!(!bit.is_gone());
        fs::write(&path, &intact).unwrap();
        assert!(bit.is_gone());
        fs::remove_file(&path).unwrap();
        assert!(bit.is_gone());
    }
}
