//! Writes and reads the payload of a snapshot as a stream.

use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use bytes::Bytes;
use raft_core::SnapshotMeta;

use crate::disk::DiskFile;
use crate::error::{IoContext as _, StorageError};

/// Size of the buffers in bytes.
const BUFFER_BYTES: usize = 256 << 10;

/// A snapshot is written in steps of this size. While clients are active, each step ends with an
/// fsync. A WAL fsync therefore never waits behind more than one step, and the pause after each
/// gives it priority.
const STEP_BYTES: u64 = 1 << 20;

/// The interval between fsyncs on an idle node. It bounds the delay for the next client.
const IDLE_SYNC_INTERVAL_BYTES: u64 = 8 << 20;

/// While clients are active, larger snapshots are dropped from the page cache. They would evict the
/// WAL's pages, and make its writer wait for free ones.
const CACHED_BYTES_MAX: u64 = 16 << 20;

/// Whether clients compete with a long operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clients {
    /// The node is serving requests.
    Active,
    /// The operation has the disk to itself.
    Idle,
}

/// An optional function that pauses a long operation between two steps.
#[derive(Default)]
pub(super) struct Throttle(pub(super) Option<Box<dyn FnMut() -> Clients + Send>>);

/// Writes a payload, and computes its length and checksum.
pub(super) struct SnapshotWriter<'a> {
    file: Box<dyn DiskFile>,
    buffer: Vec<u8>,
    /// Position in the file at which the buffer will be written.
    position: u64,
    size: u64,
    checksum: u32,
    throttle: &'a mut Throttle,
    /// As of the last step.
    clients: Clients,
}

/// Reads a verified payload.
pub struct SnapshotReader(BufReader<Payload>);

struct Payload {
    file: Box<dyn DiskFile>,
    position: u64,
    end: u64,
}

impl Throttle {
    /// Called after each step of a long operation.
    pub(super) fn step(&mut self) -> Clients {
        self.0.as_mut().map_or(Clients::Idle, |pause| pause())
    }
}

impl<'a> SnapshotWriter<'a> {
    pub(super) fn new(file: Box<dyn DiskFile>, position: u64, throttle: &'a mut Throttle) -> Self {
        let buffer = Vec::with_capacity(BUFFER_BYTES);
        Self { file, buffer, position, size: 0, checksum: 0, throttle, clients: Clients::Active }
    }

    /// Allocates the space for a payload of this size, if the file system supports that.
    pub(super) fn reserve(&mut self, size: u64) -> io::Result<()> {
        match self.file.reserve(self.position + size) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => Ok(()),
            reserved => reserved,
        }
    }

    /// The number of payload bytes in the file.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Writes the rest of the buffer. Returns the file, and the length and the checksum of the
    /// payload.
    pub(super) fn finish(mut self) -> io::Result<(Box<dyn DiskFile>, u64, u32)> {
        self.flush_buffer()?;
        Ok((self.file, self.size, self.checksum))
    }

    /// The free space in the buffer. Each write ends at a multiple of [`BUFFER_BYTES`] in the file,
    /// which avoids read-modify-write on the pages of a recycled file.
    fn remaining(&self) -> usize {
        let offset =
            usize::try_from(self.position % BUFFER_BYTES as u64).expect("less than the buffer");
        BUFFER_BYTES - offset - self.buffer.len()
    }

    fn flush_buffer(&mut self) -> io::Result<()> {
        let count = self.buffer.len() as u64;
        self.checksum = crc32c::crc32c_append(self.checksum, &self.buffer);
        self.file.write_at(self.position, &self.buffer)?;
        self.buffer.clear();
        self.position += count;
        self.size += count;
        if self.position.is_multiple_of(STEP_BYTES) && count != 0 {
            self.end_step()?;
        }
        Ok(())
    }

    fn end_step(&mut self) -> io::Result<()> {
        let has_clients = self.clients == Clients::Active;
        if has_clients || self.position.is_multiple_of(IDLE_SYNC_INTERVAL_BYTES) {
            self.file.sync_data()?;
        } else {
            self.file.start_writeback(self.position - STEP_BYTES, STEP_BYTES);
        }
        if has_clients && self.size > CACHED_BYTES_MAX {
            self.file.drop_cache();
        }
        self.clients = self.throttle.step();
        Ok(())
    }
}

impl Write for SnapshotWriter<'_> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let count = data.len().min(self.remaining());
        self.buffer.extend_from_slice(&data[..count]);
        if self.remaining() == 0 {
            self.flush_buffer()?;
        }
        Ok(count)
    }

    /// Does nothing, because only the sync at the end makes the data durable.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl SnapshotReader {
    pub(super) fn new(file: Box<dyn DiskFile>, start: u64, size: u64) -> Self {
        let payload = Payload { file, position: start, end: start.saturating_add(size) };
        Self(BufReader::with_capacity(BUFFER_BYTES, payload))
    }

    /// Current position in the file. Before the first read, it is the start of the payload.
    pub(crate) fn position(&self) -> u64 {
        let buffered = u64::try_from(self.0.buffer().len()).unwrap_or(u64::MAX);
        self.0.get_ref().position.saturating_sub(buffered)
    }
}

impl Read for SnapshotReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Read for Payload {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = read_chunk(&*self.file, self.position, self.end, buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

/// Compares the payload of a file with its metadata. If they differ, returns the position and the
/// reason.
pub(super) fn verify(
    file: &dyn DiskFile,
    start: u64,
    meta: &SnapshotMeta,
) -> io::Result<Result<(), (u64, &'static str)>> {
    let end = start.saturating_add(meta.size);
    let len = file.len()?;
    Ok(match (end == len, checksum(file, start, end)? == meta.checksum) {
        (false, _) => Err((len.min(end), "the file length does not match the header")),
        (true, false) => Err((start, "checksum mismatch in the payload")),
        (true, true) => Ok(()),
    })
}

/// Computes the checksum of a byte range. Stops at the end of the file.
pub(super) fn checksum(file: &dyn DiskFile, start: u64, end: u64) -> io::Result<u32> {
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut position = start;
    let mut checksum = 0;
    loop {
        let count = read_chunk(file, position, end, &mut buffer)?;
        if count == 0 {
            return Ok(checksum);
        }
        checksum = crc32c::crc32c_append(checksum, &buffer[..count]);
        position += count as u64;
    }
}

/// Reads exactly `len` bytes of the file `path`.
pub(crate) fn read_exact(
    file: &dyn DiskFile,
    path: &Path,
    position: u64,
    len: usize,
) -> Result<Bytes, StorageError> {
    let mut bytes = vec![0; len];
    let count = file.read_at(position, &mut bytes).during("read", path)?;
    if count < len {
        let end = position.saturating_add(count as u64);
        return Err(StorageError::corrupt(path, Some(end), "unexpected end of file"));
    }
    Ok(bytes.into())
}

/// Rewrites a byte range with its current contents.
pub(super) fn rewrite(file: &mut dyn DiskFile, start: u64, end: u64) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut position = start;
    loop {
        let count = read_chunk(file, position, end, &mut buffer)?;
        if count == 0 {
            return Ok(());
        }
        file.write_at(position, &buffer[..count])?;
        position += count as u64;
    }
}

/// Fills the buffer from the file, but not beyond `end`.
fn read_chunk(
    file: &dyn DiskFile,
    position: u64,
    end: u64,
    buffer: &mut [u8],
) -> io::Result<usize> {
    let rest = usize::try_from(end.saturating_sub(position)).unwrap_or(usize::MAX);
    let count = buffer.len().min(rest);
    file.read_at(position, &mut buffer[..count])
}
