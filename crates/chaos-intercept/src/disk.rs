//! Simulates power loss by rolling a data directory back to shadow copies of its durable state.
//!
//! The node uses its real files. Each file has a copy that holds its content as of the last sync.
//! The disk directory contains:
//!
//! | name | meaning |
//! |---|---|
//! | `copies/ID` | the durable content of the file with this [`FileId`] |
//! | `copies/ID.MARK` | a [`Mark`] of this file or directory |
//! | `copies/names` | the durable directory entries, with strict names |
//! | `complete` | marks the copies as complete; its mtime is the time of the last full sync |
//! | `refusal` | why the copies are incomplete |
//!
//! The launcher marks the copies as incomplete by *removing* `complete`, because that works even on
//! a full disk.

mod content;
mod faults;
mod files;
mod mappings;
mod names;
mod open;
mod running;
mod torn;
mod writers;

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rustix::fs::{IFlags, ioctl_getflags};
use rustix::time::{ClockId, clock_gettime};

use files::{FileId, FileInfo, Handle, Tree, if_found, read_write_options};
pub(crate) use running::RunningDisk;

/// The maximum number of passes that a full sync makes to catch concurrently renamed files.
const PASSES_MAX: usize = 5;

/// The simulated disk of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// The directory that a power loss affects.
    pub data: PathBuf,
    /// The directory that holds `control.json`, `ledger.json` and the copies. It is outside `data`.
    pub dir: PathBuf,
    /// Whether a file name is durable only after its directory is synced.
    pub strict_names: bool,
    /// With strict names, whether syncing a new file also makes its name durable, as on ext4,
    /// provided that the name is new too. Only [`Disk::lose_power`] uses this.
    pub keeps_new_files: bool,
}

/// What a power loss did to the unsynced data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lost {
    /// Bytes that were overwritten, appended or truncated. Preallocated space does not count.
    pub bytes: u64,
    /// These bytes per file, with paths relative to the data directory.
    pub files: Vec<(PathBuf, u64)>,
    /// The number of file names that were removed or restored.
    pub names: u64,
    /// Their paths relative to the data directory, if known.
    pub paths: Vec<PathBuf>,
    /// A description of what survived in each file that lost only some of its changes.
    pub torn: Vec<String>,
    /// When the node last wrote to an `O_SYNC` file, which has no unsynced data to lose.
    pub last_synchronous_write: Option<SystemTime>,
    /// Set if a file may have kept unsynced changes because its durable content is unknown.
    /// Contains the explanation.
    pub doubt: Option<String>,
}

/// A flag on a file or directory, stored as a marker file next to its copy.
#[derive(Clone, Copy, Debug)]
enum Mark {
    /// A power loss leaves the file or directory unchanged.
    Exempt,
    /// The node has opened the file with `O_SYNC` or `O_DSYNC`.
    Synchronous,
    /// The file is `Synchronous`, but the node could also write to it without these flags.
    Mixed,
    /// The node has truncated the file since its last sync. The mark contains the shortest length.
    Truncated,
}

impl Mark {
    const ALL: [Self; 4] = [Self::Exempt, Self::Synchronous, Self::Mixed, Self::Truncated];
}

/// Why a power loss was not simulated.
#[derive(Debug, thiserror::Error)]
pub enum PowerLossError {
    /// The power loss might destroy durable data, for the given reason. No file was changed.
    #[error("{0}")]
    Refused(String),
    /// An I/O error occurred, so some files may still have their unsynced data.
    #[error("could not restore the durable data: {0}")]
    Io(#[from] io::Error),
}

impl Disk {
    /// Makes all current content durable, as a launcher does at startup. The node may be running,
    /// but if it is paused, this call may block until it resumes.
    pub fn keep_all(&self) -> io::Result<()> {
        let Some(complete) = if_found(File::open(self.complete_path()))? else { return Ok(()) };
        let kept = self.copy_all().and_then(|started_at| complete.set_modified(started_at));
        kept.inspect_err(|error| self.invalidate_after(error))
    }

    /// Drops the unsynced data. With a seed, a random subset reaches the disk first. The launcher
    /// must have exited.
    pub fn lose_power(&self, seed: Option<u64>) -> Result<Lost, PowerLossError> {
        let Some(complete) = if_found(fs::metadata(self.complete_path()))? else {
            let reason =
                fs::read_to_string(self.refusal_path()).ok().filter(|text| !text.is_empty());
            let unknown = || "the copies of the node's durable data are incomplete".to_owned();
            return Err(PowerLossError::Refused(reason.unwrap_or_else(unknown)));
        };
        let full_sync_time = complete.modified()?;
        // A file that predates the last full sync but has no copy came from outside the data
        // directory.
        let is_old = |id: FileId| id.birth_time() < full_sync_time && !self.copy_path(id).exists();
        let tree = Tree::read(&self.data)?;
        let names =
            if self.strict_names { Some(self.names_after_loss(&tree, is_old)?) } else { None };

        let mut lost = Lost::default();
        let mut rng = seed.map(ChaCha8Rng::seed_from_u64);
        for (path, file) in tree.paths() {
            let relative = path.strip_prefix(&self.data).unwrap_or(&path);
            let name = relative.display();
            if self.has_mark(Mark::Mixed, file.id) {
                lost.doubt = Some(format!(
                    "$DATA/{name} lost nothing: it is open both with and without O_SYNC or O_DSYNC, so \
                     its durable content is unknown"
                ));
            } else if self.has_mark(Mark::Synchronous, file.id) {
                let modified = fs::metadata(&path)?.modified()?;
                lost.last_synchronous_write = lost.last_synchronous_write.max(Some(modified));
            } else if !self.is_exempt(file.id) && !is_old(file.id) {
                let (bytes, kept) = self.restore(&path, file, rng.as_mut())?;
                lost.bytes += bytes;
                lost.files.extend((bytes > 0).then(|| (relative.to_owned(), bytes)));
                if bytes > 0 && !kept.is_empty() {
                    lost.torn.push(format!("$DATA/{name} kept {}", kept.join(" and ")));
                }
            }
        }

        if let Some(names) = names {
            let to_relative =
                |path: PathBuf| path.strip_prefix(&self.data).unwrap_or(&path).to_owned();
            lost.paths = self.restore_names(&tree, &names)?.into_iter().map(to_relative).collect();
            lost.names = lost.paths.len() as u64;
            // Restored files have new IDs.
            self.reset();
        }
        Ok(lost)
    }

    /// Removes the copies to free disk space. Power losses are rejected until the next start.
    pub fn remove_copies(&self) {
        fs::remove_file(self.complete_path()).ok();
        fs::remove_dir_all(self.copies_dir()).ok();
    }

    fn copies_dir(&self) -> PathBuf {
        self.dir.join("copies")
    }

    fn copy_path(&self, id: FileId) -> PathBuf {
        self.copies_dir().join(id.to_string())
    }

    fn mark_path(&self, mark: Mark, id: FileId) -> PathBuf {
        self.copies_dir().join(format!("{id}.{mark:?}"))
    }

    fn has_mark(&self, mark: Mark, id: FileId) -> bool {
        self.mark_path(mark, id).exists()
    }

    fn set(&self, mark: Mark, id: FileId) -> io::Result<File> {
        read_write_options().create(true).open(self.mark_path(mark, id))
    }

    fn clear(&self, mark: Mark, id: FileId) -> io::Result<()> {
        if_found(fs::remove_file(self.mark_path(mark, id))).map(drop)
    }

    fn complete_path(&self) -> PathBuf {
        self.dir.join("complete")
    }

    fn refusal_path(&self) -> PathBuf {
        self.dir.join("refusal")
    }

    fn is_exempt(&self, id: FileId) -> bool {
        self.has_mark(Mark::Exempt, id)
    }

    /// Disables power losses until the next start, and records only the first reason. Removes the
    /// copies to free space for the node, which does not see an error.
    fn invalidate(&self, reason: &str) {
        self.remove_copies();
        let file = read_write_options().create_new(true).open(self.refusal_path());
        file.and_then(|mut file| file.write_all(reason.as_bytes())).ok();
    }

    fn invalidate_after(&self, error: &io::Error) {
        self.invalidate(&format!("the launcher could not record the node's durable data: {error}"));
    }

    /// Makes everything durable, clears all marks, and re-enables power losses. All of the node's
    /// processes must have exited.
    fn reset(&self) {
        fs::remove_file(self.refusal_path()).ok();
        if let Err(error) = self.try_reset() {
            self.invalidate_after(&error);
        }
    }

    fn try_reset(&self) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(self.copies_dir())?;
        let started_at = self.copy_all()?;
        let current: BTreeSet<_> =
            Tree::read(&self.data)?.files.values().map(|file| file.id).collect();
        for id in self.recorded_ids()? {
            Mark::ALL.into_iter().try_for_each(|mark| self.clear(mark, id))?;
            if !current.contains(&id) {
                if_found(fs::remove_file(self.copy_path(id)))?;
            }
        }
        read_write_options().create(true).open(self.complete_path())?.set_modified(started_at)
    }

    /// The files that have a copy or a mark.
    fn recorded_ids(&self) -> io::Result<BTreeSet<FileId>> {
        let mut ids = BTreeSet::new();
        for entry in fs::read_dir(self.copies_dir())? {
            ids.extend(entry?.path().file_stem().and_then(|name| FileId::parse(name.to_str()?)));
        }
        Ok(ids)
    }

    /// Copies all files and names, and returns a cutoff time. Files created before the call have an
    /// earlier birth time, and files created after it do not.
    fn copy_all(&self) -> io::Result<SystemTime> {
        let started_at = SystemTime::now();
        let mut copied = BTreeSet::new();
        for pass in 0..PASSES_MAX {
            let mut is_final = pass > 0;
            for (path, file) in Tree::read(&self.data)?.paths() {
                if copied.contains(&file.id) {
                    continue;
                }
                is_final = false;
                if let Some(file) = if_found(Handle::open(&path))?.filter(Handle::is_file) {
                    self.copy(&file, |_, _| true)?;
                    copied.insert(file.id());
                }
            }
            if is_final {
                break;
            }
        }
        if self.strict_names {
            self.persist_names(|_every_directory| true)?;
        }
        await_file_time(started_at);
        Ok(started_at)
    }

    /// Updates the file's durable copy with the current length, and with the blocks for which
    /// `is_synced(content, offset)` returns true.
    fn copy(&self, file: &Handle, is_synced: impl FnMut(&[u8], u64) -> bool) -> io::Result<()> {
        let original = file.read()?;
        let copy = read_write_options().create(true).open(self.copy_path(file.id()))?;
        // Without the lock, a sync could overwrite newer data copied by a concurrent sync.
        copy.lock()?;
        // A block skipped by the sync must not expose data from before a truncation.
        copy.set_len(copy.metadata()?.len().min(self.shortest_length(file.id())?))?;
        self.clear(Mark::Truncated, file.id())?;
        content::update(&original, &copy, is_synced).map(drop)
    }

    /// Records that the node is about to truncate a file.
    fn record_truncation(&self, id: FileId, length: u64) -> io::Result<()> {
        let Some(copy) = if_found(File::open(self.copy_path(id)))? else { return Ok(()) };
        copy.lock()?;
        if length < copy.metadata()?.len().min(self.shortest_length(id)?) {
            self.set(Mark::Truncated, id)?.write_all(&length.to_le_bytes())?;
        }
        Ok(())
    }

    /// The shortest length to which the node has truncated a file since its last sync. `u64::MAX`
    /// if there was no truncation.
    fn shortest_length(&self, id: FileId) -> io::Result<u64> {
        let bytes = if_found(fs::read(self.mark_path(Mark::Truncated, id)))?.unwrap_or_default();
        Ok(bytes.try_into().map_or(u64::MAX, u64::from_le_bytes))
    }

    /// The durable content of a file, which is empty before its first sync.
    fn open_durable(&self, id: FileId) -> io::Result<File> {
        match if_found(File::open(self.copy_path(id)))? {
            Some(copy) => Ok(copy),
            None => File::open("/dev/null"),
        }
    }

    /// Restores a file's durable content, plus some of its changes if `rng` is set. Returns the
    /// number of lost bytes, and descriptions of the surviving changes.
    fn restore(
        &self,
        path: &Path,
        file: FileInfo,
        rng: Option<&mut ChaCha8Rng>,
    ) -> io::Result<(u64, Vec<String>)> {
        const OWNER_READ_WRITE: u32 = 0o600;
        let write = || {
            let original = read_write_options().open(path)?;
            // `chattr +S` makes all writes synchronous.
            if ioctl_getflags(&original).is_ok_and(|flags| flags.contains(IFlags::SYNC)) {
                return Ok((0, Vec::new()));
            }
            let mut kept = Vec::new();
            // An unchanged file may still have a mark from a failed truncation.
            if let Some(rng) = rng
                && content::difference(&original, &self.open_durable(file.id)?)? > 0
            {
                let copy = read_write_options().create(true).open(self.copy_path(file.id))?;
                kept = torn::write_back(&original, &copy, self.shortest_length(file.id)?, rng)?;
            }
            Ok((content::make_equal(&self.open_durable(file.id)?, &original)?, kept))
        };
        if file.mode & OWNER_READ_WRITE == OWNER_READ_WRITE {
            return write();
        }
        fs::set_permissions(path, Permissions::from_mode(file.mode | OWNER_READ_WRITE))?;
        let lost = write();
        fs::set_permissions(path, Permissions::from_mode(file.mode))?;
        lost
    }
}

/// Waits until new files have a birth time of at least `time`. File timestamps lag, because their
/// clock advances only on kernel ticks.
fn await_file_time(time: SystemTime) {
    const WAITS_MAX: usize = 50;
    for _ in 0..WAITS_MAX {
        let now = Duration::try_from(clock_gettime(ClockId::RealtimeCoarse)).unwrap_or_default();
        if UNIX_EPOCH + now >= time {
            return;
        }
        std::thread::park_timeout(Duration::from_millis(1));
    }
}
