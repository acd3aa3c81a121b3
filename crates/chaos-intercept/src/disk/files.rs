//! Identifies files independently of their names, and lists a directory tree.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::fd::{AsFd, AsRawFd as _, OwnedFd};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::fs::{
    AtFlags, CWD, FileType, Mode, OFlags, RenameFlags, Statx, StatxFlags, makedev, renameat_with,
    statx,
};
use serde::{Deserialize, Serialize};

/// Identifies a file or directory. The birth time distinguishes files that reuse an inode number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct FileId {
    device: u64,
    pub(super) inode: u64,
    /// The file's birth time in nanoseconds, or 0 if the file system does not record it.
    born_ns: u64,
}

impl FileId {
    fn from_stat(stat: &Statx) -> Self {
        let has_birth = stat.stx_mask & StatxFlags::BTIME.bits() != 0;
        let seconds = u64::try_from(stat.stx_btime.tv_sec).unwrap_or(0);
        let birth_time = Duration::new(seconds, stat.stx_btime.tv_nsec).as_nanos();
        Self {
            device: makedev(stat.stx_dev_major, stat.stx_dev_minor),
            inode: stat.stx_ino,
            born_ns: if has_birth { u64::try_from(birth_time).unwrap_or(0) } else { 0 },
        }
    }

    /// Parses the [`fmt::Display`] format.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split('-').map(|number| number.parse().ok());
        Some(Self { device: numbers.next()??, inode: numbers.next()??, born_ns: numbers.next()?? })
    }

    pub(super) fn birth_time(self) -> SystemTime {
        UNIX_EPOCH + Duration::from_nanos(self.born_ns)
    }
}

impl fmt::Display for FileId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}-{}", self.device, self.inode, self.born_ns)
    }
}

/// Refers to a file even after it is renamed or unlinked. The handle keeps the inode number from
/// being reused.
#[derive(Debug)]
pub(super) struct Handle {
    fd: OwnedFd,
    id: FileId,
    kind: FileType,
}

impl Handle {
    /// Follows symbolic links, including those in `/proc`. Requires no permissions on the file
    /// itself.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        Self::new(rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?)
    }

    /// Takes a descriptor that was opened with `O_PATH`.
    pub(super) fn new(fd: OwnedFd) -> io::Result<Self> {
        let stat = stat(&fd, Path::new(""), AtFlags::EMPTY_PATH)?;
        Ok(Self { fd, id: FileId::from_stat(&stat), kind: file_type(&stat) })
    }

    pub(super) fn id(&self) -> FileId {
        self.id
    }

    pub(super) fn is_file(&self) -> bool {
        self.kind == FileType::RegularFile
    }

    pub(super) fn is_dir(&self) -> bool {
        self.kind == FileType::Directory
    }

    pub(super) fn is_unlinked(&self) -> bool {
        rustix::fs::fstat(&self.fd).is_ok_and(|stat| stat.st_nlink == 0)
    }

    /// The current path, or the last one if the file was unlinked.
    pub(super) fn path(&self) -> io::Result<PathBuf> {
        fs::read_link(fd_path(&self.fd))
    }

    /// Opens the file for reading.
    pub(super) fn read(&self) -> io::Result<File> {
        File::open(fd_path(&self.fd)).map_err(|error| {
            let path = self.path().unwrap_or_default();
            io::Error::new(error.kind(), format!("{}: {error}", path.display()))
        })
    }
}

/// The `/proc` path of an open file.
pub(super) fn fd_path(fd: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", fd.as_raw_fd()).into()
}

/// A regular file in a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FileInfo {
    pub(super) id: FileId,
    /// The permissions.
    pub(super) mode: u32,
}

/// Regular files, keyed by parent directory and name.
pub(super) type Names = BTreeMap<(FileId, OsString), FileInfo>;

/// The directories and regular files under a directory. Symbolic links are not followed.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Tree {
    pub(super) dirs: BTreeMap<FileId, PathBuf>,
    pub(super) files: Names,
}

impl Tree {
    /// Walks the tree under `root`. May miss a file that is renamed concurrently.
    pub(super) fn read(root: &Path) -> io::Result<Self> {
        let mut tree = Self::default();
        let Some(top) = if_found(Handle::open(root))? else { return Ok(tree) };
        if top.id.born_ns == 0 {
            return Err(io::Error::other("the file system does not record file creation times"));
        }
        let mut pending_dirs = vec![(top.id, root.to_owned())];
        while let Some((dir, path)) = pending_dirs.pop() {
            for entry in if_found(fs::read_dir(&path))?.into_iter().flatten() {
                let Some(entry) = if_found(entry)? else { break };
                let found = if_found(stat(CWD, &entry.path(), AtFlags::SYMLINK_NOFOLLOW))?;
                let Some(stat) = found else { continue };
                let id = FileId::from_stat(&stat);
                if file_type(&stat) == FileType::Directory {
                    pending_dirs.push((id, entry.path()));
                } else if file_type(&stat) == FileType::RegularFile {
                    let mode = u32::from(stat.stx_mode) & 0o7777;
                    tree.files.insert((dir, entry.file_name()), FileInfo { id, mode });
                }
            }
            tree.dirs.insert(dir, path);
        }
        Ok(tree)
    }

    /// The files with their paths.
    pub(super) fn paths(&self) -> impl Iterator<Item = (PathBuf, FileInfo)> {
        self.files.iter().map(|((dir, name), file)| (self.dirs[dir].join(name), *file))
    }
}

fn stat(dir: impl AsFd, path: &Path, flags: AtFlags) -> io::Result<Statx> {
    let mask = StatxFlags::TYPE | StatxFlags::MODE | StatxFlags::INO | StatxFlags::BTIME;
    Ok(statx(dir, path, flags, mask)?)
}

fn file_type(stat: &Statx) -> FileType {
    FileType::from_raw_mode(stat.stx_mode.into())
}

/// Maps a "not found" error to `None`.
pub(super) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    use io::ErrorKind::{NotADirectory, NotFound};
    match result {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory) => Ok(None),
        result => result.map(Some),
    }
}

/// Read-write open options. The mode is explicit, because the launcher clears its umask.
pub(super) fn read_write_options() -> OpenOptions {
    let mut options = File::options();
    options.read(true).write(true).mode(0o644);
    options
}

/// Atomically replaces a file, so that a reader sees either the old or the new content.
pub(super) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    if_found(fs::remove_file(&new))?;
    read_write_options().create_new(true).open(&new)?.write_all(bytes)?;
    // ext4 flushes a file when it is renamed over another one, but not when the two are exchanged.
    match renameat_with(CWD, &new, CWD, path, RenameFlags::EXCHANGE) {
        Ok(()) => fs::remove_file(new),
        Err(_) => fs::rename(new, path),
    }
}
