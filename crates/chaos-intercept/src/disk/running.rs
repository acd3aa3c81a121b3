//! A running node's disk: handles its syncs, and garbage-collects the copies of removed files.
//!
//! Launcher errors never reach the node. The call proceeds, and later power losses are rejected.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::ops::Range;
use std::os::fd::{AsFd as _, OwnedFd};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use parking_lot::Mutex;
use rustix::fs::Mode;
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit, umask};

use super::content::{self, BLOCK};
use super::faults::{SyncFaults, UnsyncedData};
use super::files::{FileId, Handle, Tree, fd_path, if_found};
use super::open::{self, OpenOutcome};
use super::writers::WriterWatch;
use super::{Disk, Mark, mappings};
use crate::attempts::OpenedFile;
use crate::caller::{Caller, Reply};
use crate::filter::DiskCall;
use crate::sys::is_dirty;

const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// How often the launcher reads the control file and writes the ledger.
const UPDATE_INTERVAL: Duration = Duration::from_millis(10);
/// How often the launcher looks for copies of removed files, and for new writers of synchronous
/// files.
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);

/// After this many interrupted copies for one sync, the launcher gives up copying. Otherwise the
/// sync might never complete.
const INTERRUPTED_COPIES_MAX: u32 = 20;

/// Block hashes, keyed by file and offset.
type BlockHashes = BTreeMap<(FileId, u64), u64>;

/// The launcher's view of its node's disk.
#[derive(Debug)]
pub(crate) struct RunningDisk {
    disk: Disk,
    faults: SyncFaults,
    /// The files that have a copy or a mark. The handles are used to detect their removal.
    tracked: Mutex<BTreeMap<FileId, Arc<Handle>>>,
    /// The blocks whose sync has failed. Linux marks such a block as clean, so a later sync does
    /// not write it.
    failed_blocks: Mutex<BlockHashes>,
    writers: Mutex<WriterWatch>,
}

impl RunningDisk {
    /// Prepares the disk before the node starts. Data that an earlier process left unsynced becomes
    /// durable, as if by kernel writeback.
    pub(crate) fn open(disk: Disk) -> Self {
        disk.reset();
        let faults = SyncFaults::new(disk.dir.clone());
        Self {
            faults,
            disk,
            tracked: Mutex::default(),
            failed_blocks: Mutex::default(),
            writers: Mutex::default(),
        }
    }

    /// Starts the background threads, and changes the launcher's umask and resource limits. The
    /// node's command must already be running, so that it does not inherit these changes.
    pub(crate) fn start(self: &Arc<Self>) -> io::Result<()> {
        umask(Mode::empty());
        let maximum = getrlimit(Resource::Nofile).maximum;
        setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).ok();
        self.spawn_periodic(UPDATE_INTERVAL, |this| {
            this.faults.update();
            this.mark_closed_writers();
        })?;
        // On error, some copies remain until the next sweep.
        self.spawn_periodic(SWEEP_INTERVAL, |this| {
            this.mark_mixed().ok();
            this.sweep().ok();
        })
    }

    fn spawn_periodic(self: &Arc<Self>, interval: Duration, work: fn(&Self)) -> io::Result<()> {
        let this = Arc::clone(self);
        let thread = std::thread::Builder::new().spawn(move || {
            loop {
                work(&this);
                std::thread::park_timeout(interval);
            }
        });
        thread.map(drop)
    }

    /// Finalizes the copies and the ledger after the node has exited.
    pub(crate) fn close(&self) {
        self.faults.finish();
        self.mark_closed_writers();
        if !self.disk.strict_names {
            return;
        }
        // A power loss may restore a removed exempt file, which requires its content.
        for file in self.tracked_files().iter().filter(|file| self.disk.is_exempt(file.id())) {
            if self.disk.copy(file, |_, _| true).is_ok() {
                self.disk.clear(Mark::Exempt, file.id()).ok();
            }
        }
    }

    pub(crate) fn on_call(&self, call: DiskCall, caller: &Caller<'_>) -> Reply {
        let descriptor =
            || if_found(Handle::open(&caller.path(&format!("fd/{}", caller.int_arg(0)))));
        let reply = match call {
            DiskCall::Fsync => descriptor()
                .and_then(|file| self.on_sync(caller, file.map(|file| (file, WHOLE_FILE)))),
            DiskCall::Msync => mappings::synced_ranges(caller, &self.disk.data)
                .and_then(|ranges| self.on_sync(caller, ranges)),
            DiskCall::Ftruncate => {
                descriptor().map(|file| self.on_truncate(caller, file, caller.arg(1)))
            }
            DiskCall::Truncate => open::truncated_file(call, caller)
                .map(|file| self.on_truncate(caller, file, caller.arg(1))),
            DiskCall::Sync => Ok(self.on_sync_all(caller, call)),
            DiskCall::Syncfs => descriptor().map(|file| match file {
                Some(_) => self.on_sync_all(caller, call),
                None => Reply::Continue,
            }),
            DiskCall::Unsupported(interface) => {
                self.disk.invalidate(&format!(
                    "the node uses {interface}, so the launcher cannot tell which data is durable"
                ));
                Ok(Reply::Continue)
            }
            open => self.on_open(open, caller),
        };
        reply.unwrap_or_else(|error| {
            if caller.is_waiting() {
                self.disk.invalidate_after(&error);
            }
            Reply::Continue
        })
    }

    /// Handles a sync call. Faults are injected only for files in the data directory. Other files
    /// still get a durable copy, because the node may later move them into that directory.
    fn on_sync(
        &self,
        caller: &Caller<'_>,
        files: impl IntoIterator<Item = (Handle, Range<u64>)>,
    ) -> io::Result<Reply> {
        let data = if_found(fs::canonicalize(&self.disk.data))?;
        let mut data_files = Vec::new();
        for (file, range) in files.into_iter().filter(|(file, _)| file.is_file() || file.is_dir()) {
            let path = file.path()?;
            let file = Arc::new(file);
            if data.as_ref().is_some_and(|data| path.starts_with(data)) {
                data_files.push((file, range));
            } else if file.is_dir() || self.persist(&file, &range).is_err() {
                self.exempt(&file)?;
            }
        }
        if data_files.is_empty() {
            return Ok(Reply::Continue);
        }
        let unsynced = || data_files.iter().filter_map(|(file, _)| self.unsynced(file)).collect();
        let persist = || data_files.iter().try_for_each(|(file, range)| self.persist(file, range));
        Ok(self.faults.run(caller, true, unsynced, |must_fail| {
            if must_fail {
                return self.fail(caller, &data_files);
            }
            self.record_sync(caller, persist);
            Reply::Continue
        }))
    }

    /// Handles `sync` and `syncfs`. They are not passed through to the kernel, because they would
    /// wait for the data of all other nodes and processes.
    fn on_sync_all(&self, caller: &Caller<'_>, call: DiskCall) -> Reply {
        let unsynced = || {
            let tree = Tree::read(&self.disk.data).unwrap_or_default();
            tree.paths().filter_map(|(path, _)| self.unsynced(&Handle::open(&path).ok()?)).collect()
        };
        let keep_all = || {
            let files = self.tracked_files();
            let mut copied = files.iter().filter(|file| !self.disk.is_exempt(file.id()));
            copied.try_for_each(|file| self.persist(file, &WHOLE_FILE))?;
            self.disk.keep_all()
        };
        let can_fail = call == DiskCall::Syncfs;
        self.faults.run(caller, can_fail, unsynced, |must_fail| {
            if must_fail {
                return self.fail(caller, &[]);
            }
            self.record_sync(caller, keep_all);
            Reply::Return(0)
        })
    }

    fn on_open(&self, call: DiskCall, caller: &Caller<'_>) -> io::Result<Reply> {
        self.on_truncate(caller, open::truncated_file(call, caller)?, 0);
        let (mut file, flags) = match open::open(call, caller)? {
            OpenOutcome::NotOpened(reply) => return Ok(reply),
            OpenOutcome::File(file, flags) => (file, flags),
        };
        let reply = match &file {
            OpenedFile::InLauncher(fd) => {
                if caller.is_waiting() {
                    self.record(|| self.mark_synchronous(fd));
                }
                caller.add_file(fd.as_fd(), flags)
            }
            OpenedFile::InCaller(fd) => Reply::Return(*fd),
        };
        if let Reply::Return(fd) = reply {
            file = OpenedFile::InCaller(fd);
        }
        caller.progress.borrow_mut().opened = Some((file, flags));
        Ok(reply)
    }

    fn mark_synchronous(&self, file: &OwnedFd) -> io::Result<()> {
        let path = fd_path(file);
        let file = Arc::new(Handle::open(&path)?);
        // Without a watch, another writer cannot be ruled out.
        if self.writers.lock().record_open(file.id(), &path).is_err() {
            self.disk.set(Mark::Mixed, file.id())?;
        }
        if self.disk.has_mark(Mark::Synchronous, file.id()) {
            return Ok(());
        }
        self.exempt(&file)?;
        self.disk.set(Mark::Synchronous, file.id())?;
        self.mark_mixed()
    }

    fn on_truncate(&self, caller: &Caller<'_>, file: Option<Handle>, length: u64) -> Reply {
        if let Some(id) = file.map(|file| file.id())
            && caller.is_waiting()
        {
            self.failed_blocks.lock().retain(|(file, at), _| *file != id || at + BLOCK <= length);
            self.record(|| self.disk.record_truncation(id, length));
        }
        Reply::Continue
    }

    /// Marks the synchronous files that the node can also write by other means. `O_SYNC` applies
    /// only to writes through that descriptor. The launcher does not see writes, so it cannot tell
    /// which data in such a file is durable.
    fn mark_mixed(&self) -> io::Result<()> {
        let mut files: BTreeSet<FileId> = self.tracked.lock().keys().copied().collect();
        files.retain(|id| {
            self.disk.has_mark(Mark::Synchronous, *id) && !self.disk.has_mark(Mark::Mixed, *id)
        });
        if files.is_empty() {
            return Ok(());
        }
        let mut mixed = mappings::with_unsynced_writers(&files).into_iter();
        mixed.try_for_each(|id| self.disk.set(Mark::Mixed, id).map(drop))
    }

    /// Like [`Self::mark_mixed`], for descriptors that are already closed.
    fn mark_closed_writers(&self) {
        match self.writers.lock().take_mixed() {
            Ok(files) => {
                for id in files {
                    self.record(|| self.disk.set(Mark::Mixed, id).map(drop));
                }
            }
            Err(error) => self.disk.invalidate_after(&error),
        }
    }

    /// Records the effect of a sync. The sync has no effect if the thread was killed during the
    /// call. An interrupted sync does take effect, because the thread may ignore an EINTR that no
    /// local disk would return.
    fn record_sync(&self, caller: &Caller<'_>, change: impl FnOnce() -> io::Result<()>) {
        let was_waiting = caller.is_waiting();
        if was_waiting || caller.has_resumed() {
            self.record(change);
        }
        if was_waiting && caller.is_interrupted() {
            let mut progress = caller.progress.borrow_mut();
            progress.interrupted_copies += 1;
            if progress.interrupted_copies == INTERRUPTED_COPIES_MAX {
                self.disk.invalidate(
                    "signals interrupt a sync faster than the launcher can copy its data; Linux \
                     5.19 or later prevents this",
                );
            }
        }
    }

    /// Changes the durable state.
    fn record(&self, change: impl FnOnce() -> io::Result<()>) {
        if self.disk.complete_path().exists()
            && let Err(error) = change()
        {
            self.disk.invalidate_after(&error);
        }
    }

    /// Makes a file range or a directory's entries durable.
    fn persist(&self, file: &Arc<Handle>, range: &Range<u64>) -> io::Result<()> {
        if file.is_file() {
            self.track(file);
            let original = file.read()?;
            self.disk.copy(file, |block, at| {
                if !overlaps_block(range, at) {
                    return false;
                }
                let mut failed = self.failed_blocks.lock();
                // After a failed sync, a block becomes durable only if the node writes it again. If
                // the node wrote the same bytes, only the page cache shows that write.
                let is_new = failed.get(&(file.id(), at)) != Some(&hash(block))
                    || is_dirty(&original, at, BLOCK);
                if is_new {
                    failed.remove(&(file.id(), at));
                }
                is_new
            })
        } else if self.disk.strict_names {
            self.track(file);
            self.disk.persist_names(|dir| dir == file.id())
        } else {
            Ok(())
        }
    }

    /// Fails a sync with EIO. Its blocks are added to `failed_blocks` only if the caller receives
    /// the error.
    fn fail(&self, caller: &Caller<'_>, files: &[(Arc<Handle>, Range<u64>)]) -> Reply {
        let reply = Reply::Fail(Errno::IO);
        let mut blocks = BlockHashes::new();
        self.record_sync(caller, || {
            files.iter().try_for_each(|(file, range)| self.add_unwritten(file, range, &mut blocks))
        });
        // Hold the lock while replying, so that the caller's next call sees the blocks.
        let mut failed = self.failed_blocks.lock();
        caller.respond(reply);
        if caller.has_reply() {
            failed.extend(blocks);
        }
        reply
    }

    /// Collects the blocks that a failed sync does not write.
    fn add_unwritten(
        &self,
        file: &Handle,
        range: &Range<u64>,
        blocks: &mut BlockHashes,
    ) -> io::Result<()> {
        if !file.is_file() {
            return Ok(());
        }
        let original = file.read()?;
        let durable = self.disk.open_durable(file.id())?;
        content::compare(&original, original.metadata()?.len(), &durable, |block, at| {
            if overlaps_block(range, at) {
                blocks.insert((file.id(), at), hash(block));
            }
            Ok(())
        })?;
        // From now on, a dirty page is one that the node has written again.
        original.sync_data()
    }

    /// Exempts a file or directory from power loss.
    fn exempt(&self, file: &Arc<Handle>) -> io::Result<()> {
        self.track(file);
        self.disk.set(Mark::Exempt, file.id()).map(drop)
    }

    fn track(&self, file: &Arc<Handle>) {
        self.tracked.lock().entry(file.id()).or_insert_with(|| Arc::clone(file));
    }

    /// The tracked regular files.
    fn tracked_files(&self) -> Vec<Arc<Handle>> {
        self.tracked.lock().values().filter(|file| file.is_file()).cloned().collect()
    }

    /// What a power loss would destroy in a file.
    fn unsynced(&self, file: &Handle) -> Option<(FileId, UnsyncedData)> {
        if !file.is_file() || self.disk.is_exempt(file.id()) {
            return None;
        }
        let current = file.read().ok()?;
        let durable = self.disk.open_durable(file.id()).ok()?;
        let mut blocks = 0;
        let bytes = content::compare(&current, current.metadata().ok()?.len(), &durable, |_, _| {
            blocks += 1;
            Ok(())
        });
        Some((file.id(), UnsyncedData { bytes: bytes.ok()?, blocks }))
    }

    /// Removes the copies of files that can never reappear.
    fn sweep(&self) -> io::Result<()> {
        let mut untracked = self.disk.recorded_ids()?;
        untracked.retain(|id| !self.tracked.lock().contains_key(id));
        if !untracked.is_empty() {
            let tree = Tree::read(&self.disk.data)?;
            let paths = tree.paths().filter(|(_, file)| untracked.contains(&file.id));
            for file in paths.filter_map(|(path, _)| Handle::open(&path).ok()) {
                self.track(&Arc::new(file));
            }
        }

        let mut removed: Vec<_> = self.tracked.lock().values().cloned().collect();
        removed.retain(|file| file.is_unlinked());
        if removed.is_empty() {
            return Ok(());
        }
        // An open `O_TMPFILE` file can still be linked, so the link count is checked again below.
        let mut needed = mappings::open_files();
        let _lock = self.disk.lock_names()?;
        needed.extend(self.disk.durable_names()?.values().map(|file| file.id));
        for file in removed.iter().filter(|file| !needed.contains(&file.id()) && file.is_unlinked())
        {
            if_found(fs::remove_file(self.disk.copy_path(file.id())))?;
            Mark::ALL.into_iter().try_for_each(|mark| self.disk.clear(mark, file.id()))?;
            self.tracked.lock().remove(&file.id());
        }
        Ok(())
    }
}

/// Whether `range` overlaps the block at offset `at`.
fn overlaps_block(range: &Range<u64>, at: u64) -> bool {
    range.start < at + BLOCK && at < range.end
}

fn hash(block: &[u8]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(block)
}
