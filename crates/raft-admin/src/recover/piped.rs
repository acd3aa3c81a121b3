//! Reads a backup from a file, a pipe or standard input.
//!
//! A backup is read twice, because its checksum is verified before its state is decoded. Piped
//! input is therefore spooled to an unlinked file, which disappears when the process exits.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use flate2::read::MultiGzDecoder;
use parking_lot::Mutex;
use raft_replica::disk::{DirLock, DiskFile};
use raft_replica::{Disk, LockError, ReadOnlyDisk};

/// The path that denotes standard input.
const STANDARD_INPUT: &str = "-";

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The maximum number of bytes copied at a time.
const CHUNK_BYTES: u64 = 1 << 20;

/// A read-only disk whose only file is the backup.
pub(crate) struct BackupSource {
    path: PathBuf,
    /// The directory for the spool file.
    scratch: PathBuf,
    /// The pipe, once opened. Every reader sees it from the start.
    pipe: OnceLock<Pipe>,
}

/// A lazily spooled pipe, so that endless input that is not a backup cannot fill the disk.
#[derive(Clone)]
struct Pipe {
    input: Arc<Mutex<Box<dyn Read + Send>>>,
    copy: Arc<File>,
    /// The directory containing `copy`.
    scratch: PathBuf,
    /// Set if a write to `copy` failed. Some input has then been lost, so all later reads fail too.
    failure: Arc<OnceLock<io::Error>>,
}

impl BackupSource {
    pub(crate) fn new(path: &Path, scratch: &Path) -> Self {
        Self { path: path.to_owned(), scratch: scratch.to_owned(), pipe: OnceLock::new() }
    }

    /// Whether the path refers to a stream that can only be read once.
    pub(crate) fn is_pipe(path: &Path) -> bool {
        path.as_os_str() == STANDARD_INPUT
            || path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
            || is_gzip(path)
    }

    /// The name of the backup in messages.
    pub(crate) fn name(&self) -> &Path {
        if self.path.as_os_str() == STANDARD_INPUT { "standard input".as_ref() } else { &self.path }
    }

    fn unlinked_file(&self) -> io::Result<File> {
        let path = self.scratch.join(format!("backup-{:016x}.tmp", rand::random::<u64>()));
        let file = File::options().read(true).append(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|file| fs::remove_file(&path).map(|()| file))
            .map_err(|error| spool_error(&self.scratch, &error))
    }
}

fn is_gzip(path: &Path) -> bool {
    let mut magic = [0; 2];
    let read = |file: File| file.read_exact_at(&mut magic, 0);
    path.is_file() && File::open(path).and_then(read).is_ok() && magic == GZIP_MAGIC
}

/// Decompresses the input if it is gzipped.
fn gunzipped(input: File) -> io::Result<Box<dyn Read + Send>> {
    let mut magic = Vec::new();
    (&input).take(GZIP_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let is_gzip = magic == GZIP_MAGIC;
    let input = io::Cursor::new(magic).chain(input);
    Ok(if is_gzip { Box::new(MultiGzDecoder::new(input)) } else { Box::new(input) })
}

fn spool_error(scratch: &Path, error: &io::Error) -> io::Error {
    io::Error::new(
        error.kind(),
        format!("cannot create a temporary copy in {}: {error}", scratch.display()),
    )
}

impl Disk for BackupSource {
    fn open(&self, _name: &Path) -> io::Result<Box<dyn DiskFile>> {
        if !Self::is_pipe(&self.path) {
            return ReadOnlyDisk.open(&self.path);
        }
        if let Some(pipe) = self.pipe.get() {
            return Ok(Box::new(pipe.clone()));
        }
        let input = if self.path.as_os_str() == STANDARD_INPUT {
            io::stdin().as_fd().try_clone_to_owned()?.into()
        } else {
            File::open(&self.path)?
        };
        if input.is_terminal() {
            return Err(io::Error::other("it is a terminal"));
        }
        let pipe = Pipe {
            copy: Arc::new(self.unlinked_file()?),
            input: Arc::new(Mutex::new(gunzipped(input)?)),
            scratch: self.scratch.clone(),
            failure: Arc::default(),
        };
        Ok(Box::new(self.pipe.get_or_init(|| pipe).clone()))
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        ReadOnlyDisk.create_dir(dir)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        ReadOnlyDisk.list(dir)
    }

    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        ReadOnlyDisk.create_new(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        ReadOnlyDisk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        ReadOnlyDisk.remove(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        ReadOnlyDisk.sync_dir(dir)
    }

    fn lock(&self, dir: &Path) -> Result<Box<dyn DirLock>, LockError> {
        ReadOnlyDisk.lock(dir)
    }
}

impl Pipe {
    /// Spools the input up to offset `end` or EOF. Returns the spooled length.
    fn spool_up_to(&self, end: u64) -> io::Result<u64> {
        loop {
            if let Some(error) = self.failure.get() {
                return Err(spool_error(&self.scratch, error));
            }
            let copied = self.copy.metadata()?.len();
            let mut chunk = Vec::new();
            let missing = end.saturating_sub(copied).min(CHUNK_BYTES);
            let count = match (&mut *self.input.lock()).take(missing).read_to_end(&mut chunk) {
                // Gzipped input is truncated, which the backup parser reports.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => chunk.len(),
                count => count?,
            };
            if count == 0 {
                return Ok(copied);
            }
            if let Err(error) = (&*self.copy).write_all(&chunk) {
                drop(self.failure.set(error));
            }
        }
    }
}

impl DiskFile for Pipe {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let copied = self.spool_up_to(offset.saturating_add(buffer.len() as u64))?;
        let available = usize::try_from(copied.saturating_sub(offset)).unwrap_or(usize::MAX);
        let count = buffer.len().min(available);
        self.copy.read_exact_at(&mut buffer[..count], offset)?;
        Ok(count)
    }

    fn len(&self) -> io::Result<u64> {
        self.spool_up_to(u64::MAX)
    }

    fn write_at(&mut self, _offset: u64, _data: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&mut self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }
}
