//! Directory entries: unsynced changes in memory, overlaid on the underlying disk.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::super::Disk;
use super::bytes::Bytes;
use super::{DiskState, FileLocation, Inode, guard};

#[derive(Default)]
pub(super) struct Names {
    /// Directories with open files, or with entries that differ from the underlying disk.
    dirs: BTreeMap<PathBuf, Directory>,
}

#[derive(Default)]
struct Directory {
    /// The current names. `None` means that the file was deleted.
    live: BTreeMap<String, Option<Arc<Inode>>>,
    /// The unsynced changes, in order.
    unsynced: Vec<Change>,
    /// Whether a sync has failed. Its changes then stay visible indefinitely, although they are not
    /// durable.
    has_failed_sync: bool,
}

enum Change {
    Link(String, Arc<Inode>),
    Unlink(String),
    Rename(String, String, Arc<Inode>),
}

/// The underlying name of a file that has no durable name yet. Recovery removes it like any other
/// temporary file.
const UNNAMED_PREFIX: &str = "unnamed-";
const UNNAMED_SUFFIX: &str = ".tmp";

impl Names {
    pub(super) fn list(&self, inner: &dyn Disk, dir: &Path) -> io::Result<Vec<String>> {
        let mut names = inner.list(dir)?;
        names.retain(|name| !is_unnamed(name));
        if let Some(directory) = self.dirs.get(dir) {
            names.retain(|name| !directory.live.contains_key(name));
            let live = directory.live.iter().filter(|(_, inode)| inode.is_some());
            names.extend(live.map(|(name, _)| name.clone()));
            names.sort_unstable();
        }
        Ok(names)
    }

    fn live(&self, dir: &Path, name: &str) -> Option<&Option<Arc<Inode>>> {
        self.dirs.get(dir)?.live.get(name)
    }

    /// Drops entries that match the underlying disk.
    fn prune(&mut self) {
        for (path, directory) in &mut self.dirs {
            if directory.has_failed_sync || !directory.unsynced.is_empty() {
                continue;
            }
            directory.live.retain(|name, inode| {
                inode.as_ref().is_some_and(|inode| {
                    let used = Arc::strong_count(inode) > 1;
                    used || !guard(&inode.bytes).is_clean() || inode.inner_path() != path.join(name)
                })
            });
        }
        self.dirs
            .retain(|_, directory| !directory.live.is_empty() || !directory.unsynced.is_empty());
    }
}

impl Directory {
    /// Records an unsynced change. It, or a random earlier one, may become durable immediately.
    fn change(&mut self, shared: &DiskState, dir: &Path, change: Change) -> io::Result<()> {
        self.unsynced.push(change);
        let before = self.unsynced.len();
        if shared.injector.writes_back() {
            self.write_back(shared, dir)?;
        }
        let written = before - self.unsynced.len();
        let gauge = &shared.unsynced.names;
        gauge.fetch_add(1, Ordering::Relaxed);
        gauge.fetch_sub(written as u64, Ordering::Relaxed);
        Ok(())
    }

    /// Makes a random change durable, along with all earlier changes to the same names.
    fn write_back(&mut self, shared: &DiskState, dir: &Path) -> io::Result<()> {
        let count = self.unsynced.len();
        let chosen = usize::try_from(shared.injector.draw(count as u64)).unwrap_or(0);
        let mut touched = Vec::new();
        let mut is_written = vec![false; count];
        for (at, change) in self.unsynced.iter().enumerate().take(chosen + 1).rev() {
            let names = change.names();
            if at == chosen || names.iter().any(|name| touched.contains(name)) {
                touched.extend(names);
                is_written[at] = true;
            }
        }
        let mut remaining = Vec::new();
        for (change, is_written) in std::mem::take(&mut self.unsynced).into_iter().zip(is_written) {
            if is_written {
                change.execute(&*shared.inner, dir)?;
            } else {
                remaining.push(change);
            }
        }
        self.unsynced = remaining;
        Ok(())
    }
}

impl Change {
    fn names(&self) -> Vec<String> {
        match self {
            Self::Link(name, _) | Self::Unlink(name) => vec![name.clone()],
            Self::Rename(from, to, _) => vec![from.clone(), to.clone()],
        }
    }

    fn execute(self, inner: &dyn Disk, dir: &Path) -> io::Result<()> {
        match self {
            Self::Link(name, inode) | Self::Rename(_, name, inode) => {
                let inner_path = dir.join(name);
                inner.rename(&inode.inner_path(), &inner_path)?;
                inode.set_inner_path(inner_path);
                Ok(())
            }
            Self::Unlink(name) => match inner.remove(&dir.join(name)) {
                // The name was never durable, because its sync had failed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                removed => removed,
            },
        }
    }
}

/// Finds the file with this name.
pub(super) fn find(shared: &Arc<DiskState>, path: &Path) -> io::Result<Arc<Inode>> {
    let mut names = shared.names();
    find_in(&mut names, shared, path)
}

fn find_in(names: &mut Names, shared: &Arc<DiskState>, path: &Path) -> io::Result<Arc<Inode>> {
    let (dir, name) = split(path)?;
    match names.live(dir, &name) {
        Some(Some(inode)) => return Ok(Arc::clone(inode)),
        Some(None) => return Err(io::ErrorKind::NotFound.into()),
        None => (),
    }
    let bytes = Bytes::new(shared.inner.open(path)?)?;
    let inode = inode(
        shared,
        bytes,
        FileLocation { inner_path: path.to_owned(), is_unnamed: false, is_deleted: false },
    );
    names.prune();
    let directory = names.dirs.entry(dir.to_owned()).or_default();
    directory.live.insert(name, Some(Arc::clone(&inode)));
    Ok(inode)
}

pub(super) fn create(shared: &Arc<DiskState>, path: &Path) -> io::Result<Arc<Inode>> {
    let (dir, name) = split(path)?;
    let mut names = shared.names();
    if names.list(&*shared.inner, dir)?.contains(&name) {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    let (inner_path, file) = create_unnamed(&*shared.inner, dir)?;
    let inode = inode(
        shared,
        Bytes::new(file)?,
        FileLocation { inner_path, is_unnamed: true, is_deleted: false },
    );
    names.prune();
    let directory = names.dirs.entry(dir.to_owned()).or_default();
    directory.live.insert(name.clone(), Some(Arc::clone(&inode)));
    directory.change(shared, dir, Change::Link(name, Arc::clone(&inode)))?;
    drop(names);
    shared.report_unsynced();
    Ok(inode)
}

pub(super) fn rename(shared: &Arc<DiskState>, from: &Path, to: &Path) -> io::Result<()> {
    let (dir, from_name) = split(from)?;
    let (to_dir, to_name) = split(to)?;
    assert_eq!(dir, to_dir, "renamed from one directory into another");
    let mut names = shared.names();
    let inode = find_in(&mut names, shared, from)?;
    let directory = names.dirs.entry(dir.to_owned()).or_default();
    directory.live.insert(from_name.clone(), None);
    if let Some(Some(replaced)) = directory.live.insert(to_name.clone(), Some(Arc::clone(&inode))) {
        guard(&replaced.location).is_deleted = true;
    }
    directory.change(shared, dir, Change::Rename(from_name, to_name, inode))?;
    drop(names);
    shared.report_unsynced();
    Ok(())
}

pub(super) fn remove(shared: &Arc<DiskState>, path: &Path) -> io::Result<()> {
    let (dir, name) = split(path)?;
    let mut names = shared.names();
    let inode = find_in(&mut names, shared, path)?;
    guard(&inode.location).is_deleted = true;
    let directory = names.dirs.entry(dir.to_owned()).or_default();
    directory.live.insert(name.clone(), None);
    directory.change(shared, dir, Change::Unlink(name))?;
    drop(names);
    drop(inode);
    shared.report_unsynced();
    Ok(())
}

/// Makes a directory's entries durable.
pub(super) fn sync(shared: &DiskState, dir: &Path) -> io::Result<()> {
    let mut names = shared.names();
    if let Some(directory) = names.dirs.get_mut(dir) {
        for change in std::mem::take(&mut directory.unsynced) {
            shared.unsynced.names.fetch_sub(1, Ordering::Relaxed);
            change.execute(&*shared.inner, dir)?;
        }
    }
    names.prune();
    drop(names);
    shared.report_unsynced();
    shared.inner.sync_dir(dir)
}

/// Drops the unsynced changes after a failed sync. They stay visible, but never become durable.
pub(super) fn fail_sync(shared: &DiskState, dir: &Path) {
    let mut names = shared.names();
    if let Some(directory) = names.dirs.get_mut(dir) {
        directory.has_failed_sync = true;
        let count = directory.unsynced.drain(..).count();
        shared.unsynced.names.fetch_sub(count as u64, Ordering::Relaxed);
    }
    drop(names);
    shared.report_unsynced();
}

/// Removes files that an earlier process left under a temporary name.
pub(super) fn remove_unnamed(inner: &dyn Disk, dir: &Path) {
    // A non-directory has no entries. A file that cannot be removed stays invisible.
    for name in inner.list(dir).unwrap_or_default() {
        let path = dir.join(&name);
        if is_unnamed(&name) {
            drop(inner.remove(&path));
        } else {
            remove_unnamed(inner, &path);
        }
    }
}

fn inode(shared: &Arc<DiskState>, bytes: Bytes, location: FileLocation) -> Arc<Inode> {
    Arc::new(Inode {
        disk: Arc::clone(shared),
        bytes: Mutex::new(bytes),
        location: Mutex::new(location),
    })
}

/// Creates a file on the underlying disk under a temporary name, which `list` hides.
fn create_unnamed(
    inner: &dyn Disk,
    dir: &Path,
) -> io::Result<(PathBuf, Box<dyn super::super::DiskFile>)> {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    loop {
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = dir.join(format!("{UNNAMED_PREFIX}{number}{UNNAMED_SUFFIX}"));
        match inner.create_new(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => (),
            created => return created.map(|file| (path, file)),
        }
    }
}

fn is_unnamed(name: &str) -> bool {
    name.strip_prefix(UNNAMED_PREFIX).is_some_and(|rest| rest.ends_with(UNNAMED_SUFFIX))
}

/// Splits a path into its directory and its name.
fn split(path: &Path) -> io::Result<(&Path, String)> {
    match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) => Ok((dir, name.to_string_lossy().into_owned())),
        _ => Err(io::ErrorKind::InvalidInput.into()),
    }
}
