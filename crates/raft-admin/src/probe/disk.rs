//! Measures fsync latency with the WAL's write pattern and system calls: each block overwrites
//! preallocated zeros, and is synced before the next one is written.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Barrier;
use std::time::{Duration, Instant};

use raft_replica::{Disk as _, DiskError, DiskFile, RealDisk};

use super::{LatencyStats, ProbeError, StopFlag, dir_error};

/// The maximum block size. The WAL never syncs more than this at a time.
pub(crate) const BLOCK_BYTES_MAX: u64 = 16 << 20;

/// The maximum file size per writer. Writers wrap around, just as the WAL recycles its segments.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// The chunk size for zero-filling. Each chunk is synced.
const CHUNK_BYTES: u64 = 1 << 20;

/// A scratch directory that is removed on drop.
struct ScratchDir(PathBuf);

/// Writes blocks to a dedicated file.
struct BlockWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    block: Vec<u8>,
    /// Number of blocks in the file.
    block_count: u64,
}

/// Times `count` durable block writes on each of `writers` concurrent threads.
pub(crate) fn measure_syncs(
    dir: &Path,
    block_bytes: u64,
    count: u64,
    writers: usize,
    stop: &StopFlag,
) -> Result<LatencyStats, ProbeError> {
    let scratch = ScratchDir::new(dir)?;
    let new_writer =
        |number| BlockWriter::new(&scratch.0.join(format!("{number}")), block_bytes, count, stop);
    let writers: Vec<BlockWriter> = (1..=writers).map(new_writer).collect::<Result<_, _>>()?;
    RealDisk.sync_dir(&scratch.0).map_err(|error| DiskError::new("sync", dir, error))?;
    let start = &Barrier::new(writers.len() + 1);
    let mut samples = Vec::new();
    let total = std::thread::scope(|scope| {
        let run = |writer: BlockWriter| {
            scope.spawn(move || {
                start.wait();
                writer.run(count, stop)
            })
        };
        let threads: Vec<_> = writers.into_iter().map(run).collect();
        start.wait();
        let started_at = Instant::now();
        for thread in threads {
            samples.extend(thread.join().expect("a panic aborts the process")?);
        }
        Ok::<_, ProbeError>(started_at.elapsed())
    })?;
    Ok(LatencyStats::from_samples(samples, total))
}

impl ScratchDir {
    fn new(dir: &Path) -> Result<Self, ProbeError> {
        let path = dir.join(format!("disk-probe-{}", std::process::id()));
        fs::create_dir(&path).map_err(dir_error(dir))?;
        Ok(Self(path))
    }
}

impl Drop for ScratchDir {
    fn drop(&mut self) {
        // Best effort. The name of a leftover directory shows where it came from.
        drop(fs::remove_dir_all(&self.0));
    }
}

impl BlockWriter {
    /// Creates the file and fills it with synced zeros.
    fn new(path: &Path, block_bytes: u64, count: u64, stop: &StopFlag) -> Result<Self, ProbeError> {
        let disk_error = |op| move |source| DiskError { op, path: path.to_owned(), source };
        let mut file = RealDisk.create_new(path).map_err(disk_error("create"))?;
        let block_count = count.min(FILE_BYTES_MAX / block_bytes).max(1);
        let len = block_count * block_bytes;
        let mut filled = 0;
        let zeros = vec![0; usize::try_from(CHUNK_BYTES.min(len)).expect("a chunk fits in memory")];
        while filled < len {
            stop.check()?;
            let chunk =
                &zeros[..usize::try_from(len - filled).map_or(zeros.len(), |n| n.min(zeros.len()))];
            file.write_at(filled, chunk).map_err(disk_error("fill"))?;
            file.sync_data().map_err(disk_error("sync"))?;
            filled += chunk.len() as u64;
        }
        // Avoid zeros, because some disks skip writing all-zero blocks.
        let block = (1..=u8::MAX)
            .cycle()
            .take(usize::try_from(block_bytes).expect("a block fits in memory"));
        Ok(Self { path: path.to_owned(), file, block: block.collect(), block_count })
    }

    fn run(mut self, count: u64, stop: &StopFlag) -> Result<Vec<Duration>, ProbeError> {
        let path = &self.path;
        let disk_error = |op| move |source| DiskError { op, path: path.clone(), source };
        let mut samples = Vec::new();
        for number in 0..count {
            stop.check()?;
            let started_at = Instant::now();
            let offset = number % self.block_count * self.block.len() as u64;
            self.file.write_at(offset, &self.block).map_err(disk_error("write"))?;
            self.file.sync_data().map_err(disk_error("sync"))?;
            samples.push(started_at.elapsed());
        }
        Ok(samples)
    }
}
