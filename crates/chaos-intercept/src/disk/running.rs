//! The disk of a running node: answers its syncs, and removes the copies of removed files.
//!
//! An error of the launcher never reaches the node. The call continues, and power losses are refused.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::os::fd::AsFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use nix::unistd::getpid;
use parking_lot::Mutex;
use rustix::fs::Mode;
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit, umask};

use super::faults::SyncFaults;
use super::files::{FileId, Handle, Tree, if_found, link_to, own_file};
use super::sync_open::{self, Opened};
use super::{Disk, content};
use crate::caller::{Caller, Reply};
use crate::filter::DiskCall;
use crate::processes;

/// How often the launcher reads the control file and writes the ledger.
const UPDATE_INTERVAL: Duration = Duration::from_millis(10);
/// How often the launcher looks for copies of removed files.
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);

/// The disk, as the launcher of its node uses it.
#[derive(Debug)]
pub(crate) struct RunningDisk {
    disk: Disk,
    faults: SyncFaults,
    /// The files that have a copy or an exemption. Their handles tell when they are removed.
    tracked: Mutex<BTreeMap<FileId, Arc<Handle>>>,
}

impl RunningDisk {
    /// Prepares the disk before the node starts. Data that an earlier process left unsynced becomes
    /// durable, as after a write-back by the kernel.
    pub(crate) fn open(disk: Disk) -> Self {
        disk.reset();
        Self { faults: SyncFaults::new(disk.dir.clone()), disk, tracked: Mutex::default() }
    }

    /// Starts the periodic work. The command must exist already, so that it keeps its umask and limits.
    pub(crate) fn start(self: &Arc<Self>) -> io::Result<()> {
        umask(Mode::empty());
        let maximum = getrlimit(Resource::Nofile).maximum;
        setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).ok();
        self.repeat(UPDATE_INTERVAL, |this| this.faults.update())?;
        // After an error, some copies stay until the next sweep.
        self.repeat(SWEEP_INTERVAL, |this| this.sweep().unwrap_or(()))
    }

    fn repeat(self: &Arc<Self>, interval: Duration, work: fn(&Self)) -> io::Result<()> {
        let this = Arc::clone(self);
        let thread = std::thread::Builder::new().spawn(move || {
            loop {
                work(&this);
                std::thread::park_timeout(interval);
            }
        });
        thread.map(drop)
    }

    /// Completes the copies and the ledger when the node has exited.
    pub(crate) fn close(&self) {
        self.faults.finish();
        if !self.disk.strict_names {
            return;
        }
        // A power loss may bring back an exempt file that was removed, and then needs its content.
        for file in self.tracked_files().iter().filter(|file| self.disk.is_exempt(file.id())) {
            if self.disk.copy(file).is_ok() {
                fs::remove_file(self.disk.exemption_of(file.id())).ok();
            }
        }
    }

    pub(crate) fn on_call(&self, call: DiskCall, caller: &Caller<'_>) -> Reply {
        let descriptor = || if_found(Handle::open(&caller.path(&format!("fd/{}", caller.int(0)))));
        let reply = match call {
            DiskCall::Fsync => descriptor().and_then(|file| self.on_sync(caller, file.into_iter())),
            DiskCall::Msync => {
                self.mapped_files(caller).and_then(|files| self.on_sync(caller, files.into_iter()))
            }
            DiskCall::Sync => Ok(self.on_sync_all(caller, call)),
            DiskCall::Syncfs => descriptor()
                .map(|file| file.map_or(Reply::Continue, |_| self.on_sync_all(caller, call))),
            DiskCall::Unsupported(interface) => {
                self.disk.refuse(&format!(
                    "the node uses {interface}, so the launcher cannot tell which data is durable"
                ));
                Ok(Reply::Continue)
            }
            open => self.on_open(open, caller),
        };
        reply.unwrap_or_else(|error| {
            if caller.is_waiting() {
                self.disk.refuse_after(&error);
            }
            Reply::Continue
        })
    }

    /// Faults affect only the data directory. Other files get copies too, because the node may move
    /// them there.
    fn on_sync(
        &self,
        caller: &Caller<'_>,
        files: impl Iterator<Item = Handle>,
    ) -> io::Result<Reply> {
        let data = if_found(fs::canonicalize(&self.disk.data))?;
        let mut inside = Vec::new();
        for file in files.filter(|file| file.is_file() || file.is_dir()).map(Arc::new) {
            let path = file.path()?;
            if data.as_ref().is_some_and(|data| path.starts_with(data)) {
                inside.push(file);
            } else if file.is_dir() || self.keep(&file).is_err() {
                self.exempt(&file)?;
            }
        }
        if inside.is_empty() {
            return Ok(Reply::Continue);
        }
        let unsynced = || inside.iter().filter_map(|file| self.unsynced(file)).collect();
        let sync = || self.record(caller, || inside.iter().try_for_each(|file| self.keep(file)));
        Ok(self
            .faults
            .run(true, unsynced, sync)
            .map_or(Reply::Fail(Errno::IO), |()| Reply::Continue))
    }

    /// The kernel does not execute these calls, because they would wait for the data of all other
    /// nodes and programs.
    fn on_sync_all(&self, caller: &Caller<'_>, call: DiskCall) -> Reply {
        let unsynced = || {
            let tree = Tree::read(&self.disk.data).unwrap_or_default();
            tree.paths().filter_map(|(path, _)| self.unsynced(&Handle::open(&path).ok()?)).collect()
        };
        let keep_all = || {
            let files = self.tracked_files();
            let mut copied = files.iter().filter(|file| !self.disk.is_exempt(file.id()));
            copied.try_for_each(|file| self.keep(file))?;
            self.disk.keep_all()
        };
        let can_fail = call == DiskCall::Syncfs;
        let synced = self.faults.run(can_fail, unsynced, || self.record(caller, keep_all));
        synced.map_or(Reply::Fail(Errno::IO), |()| Reply::Return(0))
    }

    fn on_open(&self, call: DiskCall, caller: &Caller<'_>) -> io::Result<Reply> {
        Ok(match sync_open::open(call, caller)? {
            Opened::Nothing(reply) => reply,
            Opened::File(file, flags) => {
                self.record(caller, || self.exempt(&Arc::new(Handle::open(&link_to(&file))?)));
                caller.add_file(file.as_fd(), flags)
            }
        })
    }

    /// Changes the durable state. A thread that was killed in its call makes nothing durable.
    fn record(&self, caller: &Caller<'_>, change: impl FnOnce() -> io::Result<()>) {
        if caller.is_waiting()
            && self.disk.complete().exists()
            && let Err(error) = change()
        {
            self.disk.refuse_after(&error);
        }
    }

    /// Makes the content of a file durable, or the names in a directory.
    fn keep(&self, file: &Arc<Handle>) -> io::Result<()> {
        if file.is_file() {
            self.track(file);
            self.disk.copy(file)
        } else if self.disk.strict_names {
            self.track(file);
            self.disk.keep_names(|dir| dir == file.id())
        } else {
            Ok(())
        }
    }

    /// Marks a file or directory, so that it loses nothing.
    fn exempt(&self, file: &Arc<Handle>) -> io::Result<()> {
        self.track(file);
        own_file().create(true).open(self.disk.exemption_of(file.id())).map(drop)
    }

    fn track(&self, file: &Arc<Handle>) {
        self.tracked.lock().entry(file.id()).or_insert_with(|| Arc::clone(file));
    }

    /// The tracked regular files.
    fn tracked_files(&self) -> Vec<Arc<Handle>> {
        self.tracked.lock().values().filter(|file| file.is_file()).cloned().collect()
    }

    /// The number of bytes that a power loss would destroy in a file.
    fn unsynced(&self, file: &Handle) -> Option<(FileId, u64)> {
        if !file.is_file() || self.disk.is_exempt(file.id()) {
            return None;
        }
        let durable = self.disk.durable(file.id()).ok()?;
        Some((file.id(), content::difference(&file.read().ok()?, &durable).ok()?))
    }

    /// The files with a shared mapping in the range of an `msync`.
    fn mapped_files(&self, caller: &Caller<'_>) -> io::Result<Vec<Handle>> {
        let (start, end) = (caller.word(0), caller.word(0).saturating_add(caller.word(1)));
        let maps = fs::read(caller.path("maps"))?;
        let mut files = Vec::new();
        for mapping in maps.split(|byte| *byte == b'\n').filter_map(SharedMapping::parse) {
            if mapping.end <= start || end <= mapping.start {
                continue;
            }
            let is_mapped = |file: &Handle| file.id().inode == mapping.inode;
            let open = |path: PathBuf| Handle::open(&path).ok().filter(is_mapped);
            if let Some(file) = open(mapping.path.to_owned()) {
                files.push(file);
                continue;
            }
            // The file has lost this name, but may have another one or get one. The launcher's own
            // descriptors include the tracked files.
            let named: Vec<_> =
                Tree::read(&self.disk.data)?.paths().map(|(path, _)| path).collect();
            let opened =
                descriptors(&caller.path("fd")).chain(descriptors(Path::new("/proc/self/fd")));
            match named.into_iter().chain(opened).find_map(open) {
                Some(file) => files.push(file),
                None if mapping.path.as_os_str().as_bytes().ends_with(b" (deleted)") => (),
                None => {
                    let path = mapping.path.display();
                    return Err(io::Error::other(format!("the mapped file {path} is not found")));
                }
            }
        }
        Ok(files)
    }

    /// Removes the copies of files that can never appear again.
    fn sweep(&self) -> io::Result<()> {
        let mut untracked = self.disk.recorded()?;
        untracked.retain(|id| !self.tracked.lock().contains_key(id));
        if !untracked.is_empty() {
            let tree = Tree::read(&self.disk.data)?;
            let paths = tree.paths().filter(|(_, file)| untracked.contains(&file.id));
            for file in paths.filter_map(|(path, _)| Handle::open(&path).ok()) {
                self.track(&Arc::new(file));
            }
        }
        let mut removed: Vec<_> = self.tracked.lock().values().cloned().collect();
        removed.retain(|file| file.has_no_name());
        if removed.is_empty() {
            return Ok(());
        }
        // An open file from `O_TMPFILE` can still get a name. So the names are checked again below.
        let mut needed = open_files();
        let _lock = self.disk.lock_names()?;
        needed.extend(self.disk.durable_names()?.values().map(|file| file.id));
        for file in removed.iter().filter(|file| !needed.contains(&file.id()) && file.has_no_name())
        {
            if_found(fs::remove_file(self.disk.copy_of(file.id())))?;
            if_found(fs::remove_file(self.disk.exemption_of(file.id())))?;
            self.tracked.lock().remove(&file.id());
        }
        Ok(())
    }
}

/// The files that the processes of the node have open.
fn open_files() -> BTreeSet<FileId> {
    let processes = processes::descendants(getpid()).into_iter();
    let links = processes.flat_map(|it| descriptors(Path::new(&format!("/proc/{}/fd", it.pid))));
    links.filter_map(|link| Some(Handle::open(&link).ok()?.id())).collect()
}

/// The links in a directory `fd` of `/proc`.
fn descriptors(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// A line of `/proc/PID/maps` whose changes reach a file.
struct SharedMapping<'a> {
    start: u64,
    end: u64,
    inode: u64,
    path: &'a Path,
}

impl<'a> SharedMapping<'a> {
    fn parse(line: &'a [u8]) -> Option<Self> {
        let mut fields = line.splitn(6, |byte| *byte == b' ');
        let (range, permissions) = (fields.next()?, fields.next()?);
        if !permissions.ends_with(b"s") {
            return None;
        }
        let (start, end) = str::from_utf8(range).ok()?.split_once('-')?;
        let mapping = Self {
            start: u64::from_str_radix(start, 16).ok()?,
            end: u64::from_str_radix(end, 16).ok()?,
            inode: str::from_utf8(fields.nth(2)?).ok()?.parse().ok()?,
            path: Path::new(OsStr::from_bytes(fields.next()?.trim_ascii_start())),
        };
        mapping.path.is_absolute().then_some(mapping)
    }
}
