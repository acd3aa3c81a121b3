//! Simulates the loss of unsynced directory entries. In this mode, called *strict names*, a regular
//! file's directory entry is durable only after a directory fsync.
//!
//! Directories and other file types are durable immediately. A rename is atomic, even across
//! directories.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use super::files::{FileId, Names, Tree, if_found, read_write_options, replace};
use super::{Disk, PowerLossError, content};

/// The maximum number of times that a sync rereads the tree to get a stable result.
const READS_MAX: usize = 100;

impl Disk {
    fn names_file(&self) -> PathBuf {
        self.copies_dir().join("names")
    }

    /// Keeps other threads and processes from changing the durable names.
    pub(super) fn lock_names(&self) -> io::Result<File> {
        let copies = File::open(self.copies_dir())?;
        copies.lock()?;
        Ok(copies)
    }

    pub(super) fn durable_names(&self) -> io::Result<Names> {
        let Some(text) = if_found(fs::read(self.names_file()))? else { return Ok(Names::new()) };
        Ok(serde_json::from_slice::<Vec<_>>(&text)?.into_iter().collect())
    }

    /// Makes the entries of the selected directories durable.
    pub(super) fn persist_names(&self, is_synced: impl Fn(FileId) -> bool) -> io::Result<()> {
        let _lock = self.lock_names()?;
        let tree = read_stable(&self.data)?;
        let mut names = self.durable_names()?;
        sync_directories(&mut names, &tree, |dir| is_synced(dir) || self.is_exempt(dir));
        replace(&self.names_file(), &serde_json::to_vec(&Vec::from_iter(names))?)
    }

    /// Returns the directory entries that survive a power loss. Files for which `is_old` returns
    /// true keep their current names.
    pub(super) fn names_after_loss(
        &self,
        tree: &Tree,
        is_old: impl Fn(FileId) -> bool,
    ) -> Result<Names, PowerLossError> {
        let mut names = self.durable_names()?;
        sync_directories(&mut names, tree, |dir| self.is_exempt(dir));
        let old = tree.files.iter().filter(|(_, file)| is_old(file.id));
        names.extend(old.map(|(name, file)| (name.clone(), *file)));
        if self.keeps_new_files {
            let with_name: BTreeSet<_> = names.values().map(|file| file.id).collect();
            let is_new_and_synced = |id| !with_name.contains(&id) && self.copy_path(id).exists();
            for (name, file) in tree.files.iter().filter(|(_, file)| is_new_and_synced(file.id)) {
                names.entry(name.clone()).or_insert(*file);
            }
        }
        // A removed exempt file can be restored only from a copy. The launcher makes that copy and
        // clears the mark on exit, unless it is killed itself.
        let current: BTreeSet<_> = tree.files.values().map(|file| file.id).collect();
        if names.values().any(|file| !current.contains(&file.id) && self.is_exempt(file.id)) {
            let reason = "the node removed a file that it wrote with O_SYNC, and no copy exists";
            return Err(PowerLossError::Refused(reason.to_owned()));
        }
        Ok(names)
    }

    /// Makes the tree match `names` and returns the changed paths.
    pub(super) fn restore_names(
        &self,
        tree: &Tree,
        names: &Names,
    ) -> io::Result<BTreeSet<PathBuf>> {
        let mut sources: BTreeMap<_, _> =
            tree.paths().map(|(path, file)| (file.id, path)).collect();
        // Link each missing file under a temporary name first, because the next step may remove its
        // current name.
        let mut renames = Vec::new();
        for ((dir, name), file) in missing_in(&tree.files, names) {
            let temporary = tree.dirs[&dir].join(format!(".power-loss-{}", renames.len()));
            match sources.get(&file) {
                Some(source) => fs::hard_link(source, &temporary)?,
                None => {
                    let new = read_write_options().create_new(true).open(&temporary)?;
                    content::make_equal(&self.open_durable(file)?, &new)?;
                    new.set_permissions(Permissions::from_mode(names[&(dir, name.clone())].mode))?;
                    sources.insert(file, temporary.clone());
                }
            }
            renames.push((temporary, tree.dirs[&dir].join(name)));
        }

        let mut changed = BTreeSet::new();
        for ((dir, name), _) in missing_in(names, &tree.files) {
            let path = tree.dirs[&dir].join(name);
            fs::remove_file(&path)?;
            changed.insert(path);
        }

        for (temporary, path) in renames {
            // A directory or a symbolic link may have taken the name.
            if if_found(fs::symlink_metadata(&path))?.is_some() {
                fs::remove_file(temporary)?;
            } else {
                fs::rename(temporary, &path)?;
                changed.insert(path);
            }
        }
        Ok(changed)
    }
}

/// Reads the tree until two consecutive reads agree. A single read may miss a file that is being
/// renamed.
fn read_stable(root: &Path) -> io::Result<Tree> {
    let mut last = Tree::read(root)?;
    for _ in 0..READS_MAX {
        let next = Tree::read(root)?;
        if next == last {
            return Ok(next);
        }
        last = next;
    }
    Err(io::Error::other("directory entries are changing too frequently"))
}

/// The entries of `wanted` that are missing from `current`, or refer to a different file there.
fn missing_in<'a>(
    current: &'a Names,
    wanted: &'a Names,
) -> impl Iterator<Item = ((FileId, OsString), FileId)> {
    let missing = wanted
        .iter()
        .filter(|(name, file)| current.get(name).is_none_or(|found| found.id != file.id));
    missing.map(|(name, file)| (name.clone(), file.id))
}

/// Copies the entries of the synced directories from `tree` into `durable`. A removed directory is
/// treated as synced. If a file moved between two directories, syncing either one syncs both.
fn sync_directories(durable: &mut Names, tree: &Tree, is_synced: impl Fn(FileId) -> bool) {
    let changes = missing_in(durable, &tree.files).chain(missing_in(&tree.files, durable));
    let changes: Vec<_> = changes.map(|((dir, _), file)| (dir, file)).collect();
    let mut synced: BTreeSet<_> = changes.iter().map(|(dir, _)| *dir).collect();
    synced.retain(|dir| is_synced(*dir) || !tree.dirs.contains_key(dir));
    loop {
        let count = synced.len();
        let flushed = changes.iter().filter(|(dir, _)| synced.contains(dir));
        let files: BTreeSet<_> = flushed.map(|(_, file)| *file).collect();
        synced.extend(changes.iter().filter(|(_, file)| files.contains(file)).map(|(dir, _)| *dir));
        if synced.len() == count {
            break;
        }
    }
    durable.retain(|(dir, _), _| !synced.contains(dir));
    let current = tree.files.iter().filter(|((dir, _), _)| synced.contains(dir));
    durable.extend(current.map(|(name, file)| (name.clone(), *file)));
}
