//! Measures syncs like those of the log: each block overwrites zeros that are already on the disk,
//! through the same calls, and is synced before the next block is written.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Barrier;
use std::time::{Duration, Instant};

use raft_replica::{Disk as _, DiskError, DiskFile, RealDisk};

use super::{Figures, ProbeError, Stop, cannot_probe};

/// The largest block size. The log never syncs more bytes at a time.
pub(crate) const BLOCK_BYTES_MAX: u64 = 16 << 20;

/// The maximum length of each writer's file. At its end, the writer starts again at the beginning,
/// as the log reuses its segments.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// The number of zeros that are written and synced at a time.
const PIECE: u64 = 1 << 20;

/// A directory for the files of the measurement. It is removed when this value is dropped.
struct Scratch(PathBuf);

/// A writer with a file of its own.
struct BlockWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    block: Vec<u8>,
    /// Number of blocks in the file.
    block_count: u64,
}

/// Measures how long a block of this size takes to become durable, `count` times for each of
/// `writers` simultaneous threads.
pub(crate) fn syncs(
    dir: &Path,
    block_bytes: u64,
    count: u64,
    writers: usize,
    stop: &Stop,
) -> Result<Figures, ProbeError> {
    let scratch = Scratch::new(dir)?;
    let make =
        |number| BlockWriter::new(&scratch.0.join(format!("{number}")), block_bytes, count, stop);
    let writers: Vec<BlockWriter> = (1..=writers).map(make).collect::<Result<_, _>>()?;
    RealDisk.sync_dir(&scratch.0).map_err(|error| DiskError::new("sync", dir, error))?;
    let start = &Barrier::new(writers.len() + 1);
    let mut took = Vec::new();
    let whole = std::thread::scope(|scope| {
        let run = |writer: BlockWriter| {
            scope.spawn(move || {
                start.wait();
                writer.run(count, stop)
            })
        };
        let threads: Vec<_> = writers.into_iter().map(run).collect();
        start.wait();
        let began = Instant::now();
        for thread in threads {
            took.extend(thread.join().expect("a panic ends the process")?);
        }
        Ok::<_, ProbeError>(began.elapsed())
    })?;
    Ok(Figures::of(took, whole))
}

impl Scratch {
    fn new(dir: &Path) -> Result<Self, ProbeError> {
        let path = dir.join(format!("disk-probe-{}", std::process::id()));
        fs::create_dir(&path).map_err(cannot_probe(dir))?;
        Ok(Self(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // If the directory cannot be removed, it stays. Its name says which program created it.
        drop(fs::remove_dir_all(&self.0));
    }
}

impl BlockWriter {
    /// Creates the file and fills it with synced zeros.
    fn new(path: &Path, block_bytes: u64, count: u64, stop: &Stop) -> Result<Self, ProbeError> {
        let failed = |op| move |source| DiskError { op, path: path.to_owned(), source };
        let mut file = RealDisk.create_new(path).map_err(failed("create"))?;
        let block_count = count.min(FILE_BYTES_MAX / block_bytes).max(1);
        let len = block_count * block_bytes;
        let mut filled = 0;
        let zeros = vec![0; usize::try_from(PIECE.min(len)).expect("a piece fits into memory")];
        while filled < len {
            stop.check()?;
            let piece =
                &zeros[..usize::try_from(len - filled).map_or(zeros.len(), |n| n.min(zeros.len()))];
            file.write_at(filled, piece).map_err(failed("fill"))?;
            file.sync_data().map_err(failed("sync"))?;
            filled += piece.len() as u64;
        }
        // The block contains no zeros, because some disks do not write blocks of zeros.
        let block = (1..=u8::MAX)
            .cycle()
            .take(usize::try_from(block_bytes).expect("a block fits into memory"));
        Ok(Self { path: path.to_owned(), file, block: block.collect(), block_count })
    }

    fn run(mut self, count: u64, stop: &Stop) -> Result<Vec<Duration>, ProbeError> {
        let path = &self.path;
        let failed = |op| move |source| DiskError { op, path: path.clone(), source };
        let mut took = Vec::new();
        for number in 0..count {
            stop.check()?;
            let began = Instant::now();
            let at = number % self.block_count * self.block.len() as u64;
            self.file.write_at(at, &self.block).map_err(failed("write"))?;
            self.file.sync_data().map_err(failed("sync"))?;
            took.push(began.elapsed());
        }
        Ok(took)
    }
}
