//! Reads files, and keeps the content of pipes.
//!
//! A program reads its cluster file several times. A pipe can be read only once: the next attempt
//! would find it empty, or wait for a writer for ever.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// The content of the pipes that this process has read, by device and inode. A pipe can have several
/// paths, such as `/dev/fd/63` and `/proc/self/fd/63`.
static READ: Mutex<BTreeMap<(u64, u64), Vec<u8>>> = Mutex::new(BTreeMap::new());

/// The maximum size of a file. No file that a person wrote comes close, and a device such as
/// `/dev/zero` has no end.
pub(super) const MIB_MAX: u64 = 16;

/// Reads a file of at most [`MIB_MAX`]. For a larger file, the error is
/// [`io::ErrorKind::FileTooLarge`]. The content of anything but a regular file is kept, and the next
/// call returns it again.
pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let about = path.metadata()?;
    if about.is_file() {
        return read_limited(path);
    }
    // The lock is held while the pipe is read, so that a second thread does not wait for a second
    // writer.
    let mut known = READ.lock().unwrap_or_else(PoisonError::into_inner);
    let pipe = (about.dev(), about.ino());
    if let Some(bytes) = known.get(&pipe) {
        return Ok(bytes.clone());
    }
    let bytes = read_limited(path)?;
    known.insert(pipe, bytes.clone());
    Ok(bytes)
}

fn read_limited(path: &Path) -> io::Result<Vec<u8>> {
    let max = MIB_MAX << 20;
    let mut bytes = Vec::new();
    let len = File::open(path)?.take(max + 1).read_to_end(&mut bytes)?;
    if max < len as u64 { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(bytes) }
}
