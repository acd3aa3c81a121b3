//! Atomic file creation: write to a temporary file, fsync, and rename.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Seek as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use rustix::fs::{Advice, CWD, Mode, OFlags, RenameFlags, fadvise, renameat_with};
use rustix::io::Errno;
use tokio::task::spawn_blocking;

/// A temporary file with the suffix `.unfinished`, deleted on drop.
#[derive(Debug)]
pub(super) struct UnfinishedFile {
    file: File,
    path: PathBuf,
    /// Whether the file has its final name.
    is_published: bool,
}

impl UnfinishedFile {
    /// Creates the file next to `target`. Replaces a leftover from an interrupted process, but not
    /// a file that is in use. Never reuses an existing file, which could be a link or readable by
    /// others.
    pub(super) fn create(target: &Path) -> io::Result<Self> {
        let mut path = target.as_os_str().to_owned();
        path.push(".unfinished");
        let path = PathBuf::from(path);
        remove_leftover(&path)?;
        // The backup contains all data, so only its owner may read it.
        let file = match OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Err(busy_error()),
            created => created?,
        };
        lock(&file, &path)?;
        Ok(Self { file, path, is_published: false })
    }

    /// Appends data on a blocking thread. A write to a slow disk blocks once the page cache is
    /// full, which would delay responses to the node's keepalive pings.
    pub(super) async fn write(self, data: Bytes) -> io::Result<Self> {
        self.run_blocking(move |mut file| {
            let offset = file.stream_position()?;
            file.write_all(&data)?;
            // This advice starts the writeback, so that it overlaps with the transfer.
            let _ignored = fadvise(file, offset, None, Advice::DontNeed);
            Ok(())
        })
        .await
    }

    /// Makes the content durable.
    pub(super) async fn sync(self) -> io::Result<Self> {
        self.run_blocking(File::sync_all).await
    }

    async fn run_blocking(
        self,
        work: impl FnOnce(&File) -> io::Result<()> + Send + 'static,
    ) -> io::Result<Self> {
        let task = spawn_blocking(move || work(&self.file).map(|()| self));
        task.await.map_err(io::Error::other)?
    }

    /// Renames the durable file into place. Returns `AlreadyExists` if the name is taken.
    pub(super) fn publish(mut self, path: &Path) -> io::Result<()> {
        if !is_at_path(&self.file, &self.path) {
            return Err(busy_error());
        }
        match renameat_with(CWD, &self.path, CWD, path, RenameFlags::NOREPLACE) {
            // The file system does not support the flag.
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => {
                if path.symlink_metadata().is_ok() {
                    return Err(io::ErrorKind::AlreadyExists.into());
                }
                fs::rename(&self.path, path)?;
            }
            renamed => renamed?,
        }
        self.is_published = true;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
    }
}

impl Drop for UnfinishedFile {
    fn drop(&mut self) {
        if !self.is_published && is_at_path(&self.file, &self.path) {
            drop(fs::remove_file(&self.path));
        }
    }
}

/// Unlinks the path, unless a running process is writing its backup there. Never modifies the
/// contents.
fn remove_leftover(path: &Path) -> io::Result<()> {
    let Ok(metadata) = path.symlink_metadata() else { return Ok(()) };
    let remove = || {
        if !metadata.is_file() {
            return fs::remove_file(path);
        }
        // Hold the lock until the file is unlinked. Network file systems only lock writable files.
        let flags = OFlags::WRONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
        lock(&file, path)?;
        fs::remove_file(path)
    };
    remove().map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

/// Locks a file against concurrent backups, and checks that none has already renamed or removed it.
fn lock(file: &File, path: &Path) -> io::Result<()> {
    // Some network file systems do not support locks.
    let is_locked = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    if is_locked || !is_at_path(file, path) { Err(busy_error()) } else { Ok(()) }
}

fn is_at_path(file: &File, path: &Path) -> bool {
    matches!((file.metadata(), path.symlink_metadata()), (Ok(open), Ok(named)) if open.ino() == named.ino())
}

fn busy_error() -> io::Error {
    io::Error::new(io::ErrorKind::ResourceBusy, "another backup is being written there")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(dir: &Path) -> Vec<String> {
        let names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
        names.map(|name| name.into_string().unwrap()).collect()
    }

    /// An interrupted process leaves an unfinished file. The next one replaces it, unless the first
    /// is still running.
    #[tokio::test]
    async fn file_is_published_atomically() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.backup");
        fs::write(dir.path().join("a.backup.unfinished"), "much more of an earlier attempt")
            .unwrap();
        let file = UnfinishedFile::create(&path).unwrap();
        assert_eq!(UnfinishedFile::create(&path).unwrap_err().kind(), io::ErrorKind::ResourceBusy);
        let file = file.write("data".into()).await.unwrap();
        assert_eq!(names(dir.path()), ["a.backup.unfinished"]);
        file.sync().await.unwrap().publish(&path).unwrap();
        assert_eq!(names(dir.path()), ["a.backup"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), "data");

        let other = UnfinishedFile::create(&path).unwrap().write("other".into()).await.unwrap();
        assert_eq!(other.publish(&path).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(names(dir.path()), ["a.backup"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), "data");
    }

    /// Whatever occupies the temporary path, the backup is a new, owner-only file, and no other
    /// file changes.
    #[tokio::test]
    async fn a_leftover_is_never_written() {
        type Leave = fn(&Path, &Path) -> io::Result<()>;
        let leftovers: [Leave; 5] = [
            |notes, left| fs::copy(notes, left).map(drop),
            |notes, left| fs::hard_link(notes, left),
            |notes, left| std::os::unix::fs::symlink(notes, left),
            |notes, left| std::os::unix::fs::symlink(notes.with_extension("missing"), left),
            |_, left| Ok(rustix::fs::mkfifoat(CWD, left, Mode::RWXU)?),
        ];
        for leave in leftovers {
            let dir = tempfile::tempdir().unwrap();
            let notes = dir.path().join("notes");
            let path = dir.path().join("a");
            fs::write(&notes, "notes").unwrap();
            rustix::fs::chmod(&notes, Mode::from_raw_mode(0o666)).unwrap();
            leave(&notes, &dir.path().join("a.unfinished")).unwrap();
            let file = UnfinishedFile::create(&path).unwrap().write("data".into()).await.unwrap();
            file.publish(&path).unwrap();
            assert_eq!(path.symlink_metadata().unwrap().mode(), 0o100_600);
            assert_eq!(fs::read_to_string(&notes).unwrap(), "notes");
            assert_eq!(names(dir.path()).len(), 2);
        }
    }
}
