//! Crash-safe installation of a new data directory.
//!
//! The process may fail or be killed at any point: a node never starts from an incomplete
//! directory, and the next recovery cleans it up.

use std::ffi::OsString;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, RenameFlags, renameat2};
use raft_replica::disk::{LOCK_FILE, UNFINISHED_RECOVERY, create_dir_all};
use raft_replica::{Disk as _, ForceNewClusterError, ReadOnlyDisk, RealDisk, StorageError};

use super::{RecoveryError, disk_error};
use crate::process::private_files;

/// The file that marks a directory as a node's data directory.
const IDENTITY: &str = "IDENTITY";

const ROOT_UID: u32 = 0;

/// Everything else in a new data directory.
const CONTENT: [&str; 2] = ["snapshots", "wal"];

/// Creates the data directory `dir`, which must be missing or empty.
///
/// `fill` writes to the staging subdirectory [`UNFINISHED_RECOVERY`] rather than to a sibling of
/// `dir`, because `dir` may be a mount point. The contents are then moved up, `IDENTITY` last. A
/// node does not start in a non-empty directory without `IDENTITY`. On error, the empty
/// subdirectory remains as a marker, because a node would bootstrap a new cluster in an empty
/// `dir`.
///
/// The new directory inherits the first non-root owner among `dir` (if it exists), `old` and the
/// parent directory.
pub(super) fn create<T, E: From<RecoveryError>>(
    dir: &Path,
    old: Option<&Path>,
    fill: impl FnOnce(&Path) -> Result<T, E>,
) -> Result<T, E> {
    let existing_ancestor = dir.ancestors().skip(1).find(|dir| dir.exists()).unwrap_or(dir);
    let missing = missing_dirs(dir);
    let result = create_in(dir, |staging| {
        // Set the owner first, because a retry finds `dir` and preserves its owner.
        let mut owner = metadata(dir)?;
        if !missing.is_empty() || owner.uid() == ROOT_UID {
            owner = metadata(old.unwrap_or(existing_ancestor))?;
            if owner.uid() == ROOT_UID {
                owner = metadata(existing_ancestor)?;
            }
            missing.iter().chain([&dir]).try_for_each(|dir| set_owner(dir, &owner))?;
        }
        // This can fail for a mount point, but the contents are still private.
        drop(private_files::restrict_one(dir));
        let filled = fill(staging);
        // The owner must be able to rerun the command after a failure.
        let owner_set = set_owner_recursive(staging, &owner);
        let result = filled?;
        owner_set?;
        Ok(result)
    });
    if result.is_err() {
        remove_empty(&missing);
    }
    result
}

/// Returns the missing directories among `dir` and its ancestors.
pub(crate) fn missing_dirs(dir: &Path) -> Vec<&Path> {
    dir.ancestors().take_while(|dir| !dir.exists()).collect()
}

/// Removes the directories in order, skipping non-empty ones.
pub(crate) fn remove_empty(dirs: &[&Path]) {
    for dir in dirs {
        drop(fs::remove_dir(dir));
    }
}

fn create_in<T, E: From<RecoveryError>>(
    dir: &Path,
    fill: impl FnOnce(&Path) -> Result<T, E>,
) -> Result<T, E> {
    // Check before locking: if a node is running here, the error should report its data, not its
    // lock.
    reject_complete(dir)?;

    // Do not sync until the marker exists, because a node would start in an empty directory.
    let is_missing = |dir: &&Path| !dir.exists() && !dir.as_os_str().is_empty();
    let missing: Vec<_> = dir.ancestors().take_while(is_missing).collect();
    let make =
        |dir: &Path| RealDisk.create_dir(dir).map_err(|error| disk_error("create", dir, error));
    missing.iter().rev().try_for_each(|dir| make(dir))?;
    let _lock = ReadOnlyDisk::hold(dir).map_err(RecoveryError::from)?;
    reject_complete(dir)?;
    clear(dir)?;
    reject_other_files(dir)?;

    let staging = dir.join(UNFINISHED_RECOVERY);
    // `fill` may read for a long time before it writes. If the process dies meanwhile, this marker
    // prevents a node from starting without data.
    make(&staging)?;
    // The directories exist, so this only syncs their directory entries.
    for path in staging.ancestors().take(missing.len() + 2) {
        create_dir_all(&RealDisk, path)
            .map_err(|error| disk_error(error.op, &error.path, error.source))?;
    }

    let result = fill(&staging).and_then(|result| {
        publish(&staging, dir)?;
        Ok(result)
    });
    if result.is_err() {
        // If this fails, the next recovery tries again.
        drop(clear(dir));
    }
    result
}

pub(super) fn has_identity(dir: &Path) -> bool {
    dir.join(IDENTITY).exists()
}

fn reject_complete(dir: &Path) -> Result<(), RecoveryError> {
    if has_identity(dir) {
        return Err(ForceNewClusterError::Exists { dir: dir.into() }.into());
    }
    Ok(())
}

fn reject_other_files(dir: &Path) -> Result<(), RecoveryError> {
    let names = RealDisk.list(dir).map_err(|error| disk_error("read", dir, error))?;
    let allowed = [LOCK_FILE, UNFINISHED_RECOVERY, "lost+found"];
    match names.into_iter().find(|name| !allowed.contains(&name.as_str())) {
        None => Ok(()),
        Some(found) => {
            Err(ForceNewClusterError::from(StorageError::NotOurs { dir: dir.into(), found }).into())
        }
    }
}

/// Moves the finished contents of `staging` to `dir`.
fn publish(staging: &Path, dir: &Path) -> Result<(), RecoveryError> {
    let sync = || RealDisk.sync_dir(dir).map_err(|error| disk_error("sync", dir, error));
    // A node waiting to join has no snapshots.
    for name in CONTENT.into_iter().filter(|name| staging.join(name).exists()) {
        rename(&staging.join(name), &dir.join(name))?;
    }
    sync()?;
    let from = staging.join(IDENTITY);
    let to = dir.join(IDENTITY);
    rename(&from, &to)?;
    if let Err(error) = sync() {
        drop(rename(&to, &from));
        return Err(error);
    }
    // The data directory is complete, and a leftover empty subdirectory is harmless.
    drop(fs::remove_dir(staging));
    Ok(())
}

/// Removes the files of an incomplete recovery from `dir`, but keeps the marker directory.
fn clear(dir: &Path) -> Result<(), RecoveryError> {
    let staging = dir.join(UNFINISHED_RECOVERY);
    // While `IDENTITY` is still staged, the contents of `dir` can only have come from `publish`.
    if staging.join(IDENTITY).exists() {
        CONTENT.iter().try_for_each(|name| remove(&dir.join(name)))?;
        RealDisk.sync_dir(dir).map_err(|error| disk_error("sync", dir, error))?;
    }
    if !fs::symlink_metadata(&staging).is_ok_and(|metadata| metadata.is_dir()) {
        return remove(&staging);
    }
    for name in RealDisk.list(&staging).map_err(|error| disk_error("read", &staging, error))? {
        let path = staging.join(name);
        fs::remove_file(&path).or_else(|_| remove(&path))?;
    }
    Ok(())
}

/// Replaces the data directory `dir` with a sibling directory written by `fill`, preserving the
/// owner. Returns the old directory's new path. On error, `dir` is unchanged.
pub(super) fn replace<T, E: From<RecoveryError>>(
    dir: &Path,
    fill: impl FnOnce(&Path) -> Result<T, E>,
) -> Result<(T, PathBuf), E> {
    reject_mount_points(dir)?;
    // This name is reserved for staging, so the directory is safe to remove.
    let staging = sibling(dir, &format!(".{UNFINISHED_RECOVERY}"));
    remove(&staging)?;
    RealDisk.create_dir(&staging).map_err(|error| disk_error("create", &staging, error))?;
    let result = fill(&staging).and_then(|result| {
        let old = metadata(dir)?;
        set_owner_recursive(&staging, &old)?;
        let backup = swap(&staging, dir)?;
        // Startup normally fixes the mode, but no node will start in the old directory again.
        drop(private_files::restrict_one(&backup));
        Ok((result, backup))
    });
    if result.is_err() {
        drop(remove(&staging));
    }
    result
}

/// Like [`replace`], for a directory that the caller has not locked. Returns `None` and changes
/// nothing if `should_keep` returns true.
pub(super) fn replace_unless<T, E: From<RecoveryError>>(
    dir: &Path,
    should_keep: impl Fn(&Path) -> Result<bool, E>,
    fill: impl FnOnce(&Path) -> Result<T, E>,
) -> Result<Option<(T, PathBuf)>, E> {
    // Check before locking: if the directory must stay, a running node is not an error.
    if should_keep(dir)? {
        return Ok(None);
    }
    // Canonicalise the path so that sibling directories can be created.
    let dir = dir.canonicalize().map_err(|error| disk_error("read", dir, error))?;
    let _lock = ReadOnlyDisk::hold(&dir).map_err(RecoveryError::from)?;
    if should_keep(&dir)? {
        return Ok(None);
    }
    replace(&dir, fill).map(Some)
}

/// Fails if a subdirectory of `dir` is a mount point. The mount would follow the renamed directory,
/// but reappear at its old path after a reboot.
fn reject_mount_points(dir: &Path) -> Result<(), RecoveryError> {
    let device = metadata(dir)?.dev();
    for path in CONTENT.map(|name| dir.join(name)) {
        if fs::symlink_metadata(&path).is_ok_and(|metadata| metadata.dev() != device) {
            return Err(disk_error("set aside", &path, Errno::EBUSY.into()));
        }
    }
    Ok(())
}

/// Replaces `dir` with `new`, atomically if the file system supports it. Returns the old
/// directory's new path.
fn swap(new: &Path, dir: &Path) -> Result<PathBuf, RecoveryError> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let backup = sibling(dir, &format!(".before-recovery-{}", since.as_millis()));
    // The old directory must never have the name `new`, because the next recovery removes it.
    rename(new, &backup)?;
    if let Err(error) = renameat2(AT_FDCWD, &backup, AT_FDCWD, dir, RenameFlags::RENAME_EXCHANGE) {
        rename(&backup, new)?;
        if ![Errno::EINVAL, Errno::ENOSYS].contains(&error) {
            return Err(disk_error("replace", dir, error.into()));
        }
        // A crash between these two renames leaves nothing at the original path.
        rename(dir, &backup)?;
        if let Err(error) = rename(new, dir) {
            drop(rename(&backup, dir));
            return Err(error);
        }
    }
    if let Some(parent) = dir.parent() {
        RealDisk.sync_dir(parent).map_err(|error| disk_error("sync", parent, error))?;
    }
    Ok(backup)
}

/// Recursively changes the owner of `path` to that of `reference`. This command often runs as root,
/// while the node runs as another user.
fn set_owner_recursive(path: &Path, reference: &Metadata) -> Result<(), RecoveryError> {
    if path.is_dir() {
        for name in RealDisk.list(path).map_err(|error| disk_error("read", path, error))? {
            set_owner_recursive(&path.join(name), reference)?;
        }
    }
    // Change the directory last, so that its new owner cannot modify it in the meantime.
    set_owner(path, reference)
}

fn set_owner(path: &Path, reference: &Metadata) -> Result<(), RecoveryError> {
    match lchown(path, Some(reference.uid()), Some(reference.gid())) {
        // Only root can do this, and in some containers not even root. The files then belong to the
        // user who runs this command.
        Err(error)
            if [io::ErrorKind::PermissionDenied, io::ErrorKind::InvalidInput]
                .contains(&error.kind()) =>
        {
            Ok(())
        }
        changed => changed.map_err(|error| disk_error("change the owner of", path, error)),
    }
}

fn metadata(path: &Path) -> Result<Metadata, RecoveryError> {
    fs::metadata(path).map_err(|error| disk_error("read", path, error))
}

fn rename(from: &Path, to: &Path) -> Result<(), RecoveryError> {
    RealDisk.rename(from, to).map_err(|error| disk_error("rename", from, error))
}

/// Removes a directory with its content, if it exists.
fn remove(dir: &Path) -> Result<(), RecoveryError> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(disk_error("remove", dir, error))
        }
        _ => Ok(()),
    }
}

/// Appends a suffix to the name of a directory.
fn sibling(dir: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(dir);
    name.push(suffix);
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates the layout of a data directory.
    fn fill(dir: &Path) -> Result<(), RecoveryError> {
        for name in CONTENT {
            fs::create_dir_all(dir.join(name)).unwrap();
        }
        let write = |name, text| {
            let path = dir.join(name);
            fs::write(&path, text).map_err(|error| disk_error("write", &path, error))
        };
        write("wal/log", "new")?;
        write(IDENTITY, "new")
    }

    fn fill_until_full(dir: &Path) -> Result<(), RecoveryError> {
        fill(dir)?;
        Err(disk_error("fill", dir, io::ErrorKind::StorageFull.into()))
    }

    fn names(dir: &Path) -> Vec<String> {
        RealDisk.list(dir).unwrap()
    }

    #[test]
    fn a_directory_is_marked_as_unfinished_from_the_start() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("n1");
        let look_and_fill = |into: &Path| {
            assert_eq!(names(&dir), [UNFINISHED_RECOVERY]);
            fill(into)
        };
        create(&dir, None, look_and_fill).unwrap();
        assert_eq!(names(&dir), [IDENTITY, "snapshots", "wal"]);
    }

    #[test]
    fn a_full_disk_leaves_only_the_marker_behind() {
        let root = tempfile::tempdir().unwrap();
        let error = create(&root.path().join("data/n1"), None, fill_until_full).unwrap_err();
        let hint = error.hint().unwrap();
        assert!(hint.starts_with("free some space, then rerun the command"), "{hint}");
        let dir = root.path().join("data/n1");
        assert_eq!(names(&dir), [UNFINISHED_RECOVERY]);
        assert!(names(&dir.join(UNFINISHED_RECOVERY)).is_empty());

        let root = tempfile::tempdir().unwrap();
        let old = root.path().join("n1");
        fs::create_dir(&old).unwrap();
        fs::write(old.join(IDENTITY), "old").unwrap();
        replace(&old, fill_until_full).unwrap_err();
        assert_eq!(names(root.path()), ["n1"]);
        assert_eq!(fs::read_to_string(old.join(IDENTITY)).unwrap(), "old");
    }

    /// Simulates a crash after `moved` subdirectories have been moved.
    #[test]
    fn the_next_recovery_removes_an_incomplete_one() {
        for moved in 0..=CONTENT.len() {
            let root = tempfile::tempdir().unwrap();
            let dir = root.path();
            let staging = root.path().join(UNFINISHED_RECOVERY);
            fill(&staging).unwrap();
            fs::write(staging.join("wal/leftover"), "").unwrap();
            for name in &CONTENT[..moved] {
                fs::rename(staging.join(name), dir.join(name)).unwrap();
            }
            clear(dir).unwrap();
            assert_eq!(
                names(dir),
                [UNFINISHED_RECOVERY],
                "the marker must remain between attempts"
            );
            create(dir, None, fill).unwrap();
            assert_eq!(names(dir), [IDENTITY, "snapshots", "wal"]);
            assert_eq!(names(&dir.join("wal")), ["log"]);
        }
        let root = tempfile::tempdir().unwrap();
        let old = root.path().join("n1");
        fs::create_dir(&old).unwrap();
        fill(&root.path().join(format!("n1.{UNFINISHED_RECOVERY}"))).unwrap();
        let ((), backup) = replace(&old, fill).unwrap();
        assert_eq!((names(root.path()).len(), names(&backup).len()), (2, 0));
        assert_eq!(names(&old), [IDENTITY, "snapshots", "wal"]);
    }

    /// The command runs as root, while the node runs as the owner of the parent directory.
    #[test]
    fn a_new_directory_inherits_the_parent_owner() {
        let root = tempfile::tempdir().unwrap();
        if test_support::can_chown() {
            lchown(root.path(), Some(4321), Some(4322)).unwrap();
        }
        let owner = fs::metadata(root.path()).unwrap().uid();
        create(&root.path().join("data/n1"), None, fill_until_full).unwrap_err();
        create(&root.path().join("data/n1"), None, fill).unwrap();
        for path in ["data", "data/n1", "data/n1/IDENTITY", "data/n1/wal/log"] {
            assert_eq!(fs::metadata(root.path().join(path)).unwrap().uid(), owner, "{path}");
        }
    }

    #[test]
    fn recovery_keeps_other_files() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("wal")).unwrap();
        let error = create(root.path(), None, fill).unwrap_err().to_string();
        assert!(error.ends_with("it has no IDENTITY, but contains `wal`"), "{error}");
        assert_eq!(names(root.path()), ["wal"]);
    }
}
