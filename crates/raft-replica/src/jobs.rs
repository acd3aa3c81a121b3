//! Background snapshot jobs. They run concurrently with WAL writes, and in FIFO order, except that
//! the readers of a snapshot need not wait for the job that writes it.

mod build;
mod preload;

use std::io;
use std::path::Path;

use bytes::Bytes;
use raft_core::{Entry, Index, Input, LogId, NodeId, SnapshotCommand, SnapshotMeta, Token};

pub(crate) use self::build::Build;
pub use self::build::JobQueue;
pub use self::preload::Preloader;
use crate::backup::BackupRequest;
use crate::error::{DiskError, StorageError, is_mismatch};
use crate::snapshot::{SnapshotReader, SnapshotStore, Staged};
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};
use crate::wal::{self, WalOptions};

/// A job on snapshot files.
pub struct SnapshotJob<S: StateMachine>(pub(crate) Job<S>);

/// The result of a job.
pub struct SnapshotDone<S: StateMachine>(pub(crate) Done<S>);

impl<S: StateMachine> SnapshotJob<S> {
    /// Whether a peer is waiting for this job, and not just for more of the snapshot `building`.
    pub fn is_for_a_peer(&self, building: Option<LogId>) -> bool {
        match &self.0 {
            Job::Core(SnapshotCommand::Read { meta, .. }) => Some(meta.last) != building,
            job => matches!(job, Job::Core(_) | Job::ReadLog { .. }),
        }
    }

    /// The last entry of the snapshot that this job writes from the current state.
    pub fn builds(&self) -> Option<LogId> {
        let Job::Build(build) = &self.0 else { return None };
        Some(build.image.applied())
    }

    /// Whether this job loads a state from a snapshot.
    pub fn is_load(&self) -> bool {
        matches!(self.0, Job::Load(..))
    }

    /// Number of snapshot bytes that this job reads for a peer, at most.
    pub fn requested_bytes(&self) -> Option<usize> {
        let Job::Core(SnapshotCommand::Read { len, .. }) = &self.0 else { return None };
        Some(*len)
    }

    /// Number of snapshot bytes from the leader that this job writes.
    pub fn received_bytes(&self) -> usize {
        match &self.0 {
            Job::Core(SnapshotCommand::Stage { data, .. }) => data.len(),
            Job::Core(SnapshotCommand::Read { .. })
            | Job::Build(_)
            | Job::Load(..)
            | Job::Preload(..)
            | Job::CancelPreload
            | Job::Open { .. }
            | Job::Verify(_)
            | Job::ReadLog { .. }
            | Job::Prune(_)
            | Job::Discard(_) => 0,
        }
    }
}

pub(crate) enum Job<S: StateMachine> {
    Build(Box<Build<S::Image>>),
    /// Loads the state from a snapshot.
    Load(SnapshotMeta, MachineLimits),
    /// Lets a [`Preloader`] start on the snapshot that is arriving.
    Preload(SnapshotMeta, MachineLimits),
    /// Makes a [`Preloader`] free its state.
    CancelPreload,
    /// Opens a snapshot for a backup. Unless the file is new, the job first verifies it, so that
    /// the node can still replace it. The backup's reader verifies what it sends in any case.
    Open {
        meta: SnapshotMeta,
        is_new: bool,
        token: Token,
        request: BackupRequest,
    },
    /// Checks that a snapshot's file is intact.
    Verify(SnapshotMeta),
    /// Reads the entries after `after`, up to `last`, from the WAL.
    ReadLog {
        wal: WalOptions,
        after: Index,
        last: LogId,
    },
    /// Reads or stores a chunk of a snapshot for a transfer.
    Core(SnapshotCommand),
    /// Removes all snapshots except these.
    Prune(RetainedSnapshots),
    /// Frees the memory of an old state.
    Discard(Box<S>),
}

/// The snapshots that a replica needs: `newest`, all later snapshots, and those in `needed`.
pub(crate) struct RetainedSnapshots {
    pub(crate) newest: SnapshotMeta,
    pub(crate) needed: Vec<LogId>,
}

pub(crate) enum Done<S: StateMachine> {
    Input(Input),
    /// This snapshot is being written. [`Done::Built`] or [`Done::Full`] follows.
    Planned(SnapshotMeta),
    Built(SnapshotMeta),
    Loaded(SnapshotMeta, Box<State<S>>),
    /// This backup request has completed.
    Opened(Token),
    Verified(SnapshotMeta),
    /// This snapshot is corrupt, missing or unreadable. `backup` is the request that needed it.
    Corrupt {
        meta: SnapshotMeta,
        error: StorageError,
        backup: Option<(Token, BackupRequest)>,
    },
    /// A transfer must restart.
    Restart(Input),
    LogRead(Vec<Entry>),
    /// The replica does not need the result.
    Nothing,
    /// The disk was full, and the job changed nothing. If a peer is waiting for the result,
    /// `response` is the input for the node.
    Full {
        error: DiskError,
        response: Option<Input>,
    },
}

impl SnapshotStore {
    /// Runs a job. An error is fatal to the node. A full disk is not an error here: the job is
    /// skipped; see [`SnapshotDone::full`]. Nor is an unreadable file that the node can replace.
    pub fn run<S: StateMachine>(
        &mut self,
        job: SnapshotJob<S>,
    ) -> Result<SnapshotDone<S>, StorageError> {
        self.run_ahead_of(&mut Vec::new(), job, &mut None)
    }

    /// Like [`SnapshotStore::run`], but serves the jobs in `queue` that read a snapshot while this
    /// job writes it.
    ///
    /// Moves the written image to `kept`, so that the caller can report the result before dropping
    /// it. Freeing a large state's old data takes a second, and writes may be waiting.
    pub fn run_ahead_of<S: StateMachine>(
        &mut self,
        queue: &mut dyn JobQueue<S>,
        job: SnapshotJob<S>,
        kept: &mut Option<S::Image>,
    ) -> Result<SnapshotDone<S>, StorageError> {
        let done = match job.0 {
            Job::Build(build) => {
                let done = self.build(&build, queue)?;
                *kept = Some(build.image.machine);
                done
            }
            Job::Preload(..) | Job::CancelPreload => Done::Nothing,
            Job::Load(meta, limits) => {
                let state = self.load(&meta, limits)?;
                Done::Loaded(meta, Box::new(state))
            }
            Job::Open { meta, is_new, token, request } => {
                match (!is_new).then(|| self.find_corruption(&meta)).flatten() {
                    Some(error) => Done::Corrupt { meta, error, backup: Some((token, request)) },
                    None => {
                        request.provide(self.open_for_backup(&meta));
                        Done::Opened(token)
                    }
                }
            }
            Job::Verify(meta) => match self.find_corruption(&meta) {
                Some(error) => Done::Corrupt { meta, error, backup: None },
                None => Done::Verified(meta),
            },
            Job::ReadLog { wal, after, last } => Done::LogRead(self.throttled(|store, pace| {
                let (disk, root) = store.location();
                wal::read_entries(disk, root, &wal, after, last, pace)
            })),
            Job::Core(command) => self.run_command(command)?,
            Job::Prune(RetainedSnapshots { newest, needed }) => {
                self.keep_only(&newest, &needed)?;
                Done::Nothing
            }
            Job::Discard(machine) => {
                drop(machine);
                Done::Nothing
            }
        };
        Ok(SnapshotDone(done))
    }

    /// Loads the state from a snapshot and verifies the checksum of its payload.
    pub(crate) fn load<S: StateMachine>(
        &self,
        meta: &SnapshotMeta,
        limits: MachineLimits,
    ) -> Result<State<S>, StorageError> {
        read_state(&mut self.reader(meta)?, &self.path(meta.last), meta.last, limits)
    }

    /// Verifies a snapshot. A failed read is tried again: the replacement may have the same name,
    /// so a crash during the repair would leave no file that the WAL refers to.
    fn find_corruption(&mut self, meta: &SnapshotMeta) -> Option<StorageError> {
        let mut verify = || self.throttled(|store, pace| store.verify_on_disk(meta, pace));
        match verify() {
            Err(StorageError::Disk(_)) => verify().err().filter(StorageError::blames_file),
            verified => verified.err(),
        }
    }

    fn run_command<S: StateMachine>(
        &mut self,
        command: SnapshotCommand,
    ) -> Result<Done<S>, StorageError> {
        Ok(match command {
            SnapshotCommand::Read { to, meta, offset, len } => {
                if let Ok(data) = self.read(&meta, offset, len) {
                    chunk_read(to, meta, offset, data)
                } else if let Some(error) = self.find_corruption(&meta) {
                    Done::Corrupt { meta, error, backup: None }
                } else {
                    Done::Restart(Input::SnapshotFailed { last: meta.last })
                }
            }
            SnapshotCommand::Stage { meta, offset, data, checksum } => {
                match self.stage(&meta, offset, &data, checksum) {
                    Ok(Staged { next_offset, complete }) => {
                        Done::Input(Input::SnapshotStaged { meta, next_offset, complete })
                    }
                    // The earlier chunks are still there. The leader must resend this one.
                    Err(StorageError::Disk(error)) if error.is_full() => {
                        let partial = self.staged().filter(|(staged, _)| *staged == meta);
                        let next_offset = partial.map_or(0, |(_, end)| end);
                        let response =
                            Some(Input::SnapshotStaged { meta, next_offset, complete: false });
                        Done::Full { error, response }
                    }
                    // The received chunks were corrupted or deleted.
                    Err(error)
                        if matches!(error, StorageError::Damaged(_)) || error.is_not_found() =>
                    {
                        let next_offset = 0;
                        Done::Restart(Input::SnapshotStaged { meta, next_offset, complete: false })
                    }
                    Err(error) => return Err(error),
                }
            }
        })
    }
}

fn chunk_read<S: StateMachine>(
    to: NodeId,
    meta: SnapshotMeta,
    offset: u64,
    data: Bytes,
) -> Done<S> {
    let checksum = crc32c::crc32c(&data);
    Done::Input(Input::SnapshotRead { to, meta, offset, data, checksum })
}

/// Reads the state after the entry `last` from the verified payload of the file `path`.
pub(crate) fn read_state<S: StateMachine>(
    payload: &mut SnapshotReader,
    path: &Path,
    last: LogId,
    limits: MachineLimits,
) -> Result<State<S>, StorageError> {
    let offset = payload.position();
    // The checksum matches, so the file is intact. A different application or version wrote the
    // state.
    let version_error = |reason| StorageError::Version { path: path.into(), offset, what: reason };
    let state = State::restore(payload, limits).map_err(|error| match error.kind() {
        _ if error.raw_os_error().is_some() => DiskError::new("read", path, error).into(),
        _ if is_mismatch(&error) => DiskError::new("use", path, error).into(),
        io::ErrorKind::Unsupported => version_error(error.to_string()),
        _ => version_error(format!(
            "the file is intact, but this binary cannot read its state: {error}"
        )),
    })?;
    if state.applied != last {
        let reason = format!("it holds the state at {}, not at {last}", state.applied);
        return Err(StorageError::corrupt(path, Some(offset), reason));
    }
    Ok(state)
}

impl<S: StateMachine> SnapshotDone<S> {
    /// The metadata of the snapshot, if the job built a snapshot.
    pub fn built(&self) -> Option<&SnapshotMeta> {
        let Done::Built(meta) = &self.0 else { return None };
        Some(meta)
    }

    /// The OS error, if the disk was full. The replica backs off before building another snapshot,
    /// but peers retry immediately. The event loop should therefore delay passing this result to
    /// the replica.
    pub fn full(&self) -> Option<&DiskError> {
        let Done::Full { error, .. } = &self.0 else { return None };
        Some(error)
    }

    /// Whether the event loop should delay this result, because a peer would retry immediately.
    pub fn needs_backoff(&self) -> bool {
        matches!(self.0, Done::Full { .. } | Done::Restart(_))
    }
}

impl<S: StateMachine> std::fmt::Debug for SnapshotJob<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.0 {
            Job::Build(build) => f.debug_tuple("Build").field(&build.image).finish(),
            Job::Preload(meta, _) => f.debug_tuple("Preload").field(&meta.last).finish(),
            Job::CancelPreload => f.write_str("CancelPreload"),
            Job::Load(meta, _) => f.debug_tuple("Load").field(&meta.last).finish(),
            Job::Open { meta, .. } => f.debug_tuple("Open").field(&meta.last).finish(),
            Job::Verify(meta) => f.debug_tuple("Verify").field(&meta.last).finish(),
            Job::ReadLog { last, .. } => f.debug_tuple("ReadLog").field(last).finish(),
            Job::Core(command) => command.fmt(f),
            Job::Prune(RetainedSnapshots { newest, needed }) => {
                f.debug_tuple("Prune").field(&newest.last).field(needed).finish()
            }
            Job::Discard(_) => f.write_str("Discard"),
        }
    }
}

impl<S: StateMachine> std::fmt::Debug for SnapshotDone<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.0 {
            Done::Input(input) | Done::Restart(input) => input.fmt(f),
            Done::Verified(meta) => f.debug_tuple("Verified").field(&meta.last).finish(),
            Done::Corrupt { error, .. } => f.debug_tuple("Corrupt").field(error).finish(),
            Done::LogRead(entries) => f.debug_tuple("LogRead").field(&entries.len()).finish(),
            Done::Planned(meta) => f.debug_tuple("Planned").field(&meta.last).finish(),
            Done::Built(meta) => f.debug_tuple("Built").field(&meta.last).finish(),
            Done::Loaded(meta, _) => f.debug_tuple("Loaded").field(&meta.last).finish(),
            Done::Opened(token) => f.debug_tuple("Opened").field(token).finish(),
            Done::Nothing => f.write_str("Nothing"),
            Done::Full { error, .. } => f.debug_tuple("Full").field(error).finish(),
        }
    }
}
