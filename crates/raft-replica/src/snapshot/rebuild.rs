//! Rebuilds a corrupt or missing snapshot from an older one and the WAL.
//!
//! The state is a function of the committed entries, so the result is the state that the lost
//! snapshot held. The file may still differ, for example in how much history it includes, so the
//! WAL must then refer to the new one.
//!
//! # Crash safety
//!
//! Saving has three steps, and each is durable before the next: set the corrupt file aside, write
//! the new snapshot, and record it in the WAL. After the first, the snapshot is merely missing.
//! After the second, the next rebuild starts from the new file, and needs no entries. Only the
//! third may recycle the retired segments that the rebuild has read.

use std::path::PathBuf;

use raft_core::{Entry, LogId, SnapshotMeta};

use super::{SnapshotStore, header};
use crate::disk::sync_parent;
use crate::error::{IoContext as _, StorageError};
use crate::machine_name;
use crate::set_aside;
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};
use crate::wal::{Wal, WalOptions, replay_committed};

/// A snapshot that was rebuilt at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RebuiltSnapshot {
    /// Why the snapshot could not be loaded. The message includes its path.
    pub cause: String,
    /// The last entry of the snapshot that the rebuild started from, or [`LogId::ZERO`] for the
    /// empty state.
    pub from: LogId,
    /// The new path of the corrupt file, if there was one.
    pub set_aside: Option<PathBuf>,
}

/// The rebuild of the snapshot that the WAL refers to.
pub(crate) struct Rebuild {
    lost: SnapshotMeta,
    cause: StorageError,
    /// The newest intact snapshot up to the lost one. An older one would only need more entries.
    source: Option<SnapshotMeta>,
}

impl Rebuild {
    /// Finds the source for a snapshot that failed to load. Returns `cause` unless it shows that
    /// the file is corrupt, missing or unreadable.
    pub(crate) fn plan(
        store: &SnapshotStore,
        lost: &SnapshotMeta,
        cause: StorageError,
    ) -> Result<Self, StorageError> {
        let is_lost = match &cause {
            StorageError::Disk(error) => error.is_failure(),
            other => matches!(other, StorageError::Damaged(_)),
        };
        if !is_lost {
            return Err(cause);
        }
        let source = store.newest_source(lost)?;
        Ok(Self { lost: lost.clone(), cause, source })
    }

    /// The last entry of the source.
    pub(crate) fn start(&self) -> LogId {
        self.source.as_ref().map_or(LogId::ZERO, |source| source.last)
    }

    /// Why the snapshot could not be loaded.
    pub(crate) fn into_cause(self) -> StorageError {
        self.cause
    }

    /// Passes the entries between the source and the lost snapshot to `apply`. Returns the cause of
    /// the rebuild if some are gone.
    pub(crate) fn replay(
        self,
        store: &SnapshotStore,
        wal: &WalOptions,
        apply: impl FnMut(&Entry) -> Result<(), StorageError>,
    ) -> Result<Self, StorageError> {
        let (disk, root) = store.location();
        if replay_committed(disk, root, wal, self.start(), self.lost.last, apply)? {
            Ok(self)
        } else {
            Err(self.cause)
        }
    }

    /// Makes the rebuilt state the snapshot that the WAL refers to, and returns that snapshot.
    pub(crate) fn save<S: StateMachine>(
        self,
        state: &State<S>,
        store: &mut SnapshotStore,
        wal: &mut Wal,
    ) -> Result<(SnapshotMeta, RebuiltSnapshot), StorageError> {
        let last = self.lost.last;
        let mut report =
            RebuiltSnapshot { cause: self.cause.to_string(), from: self.start(), set_aside: None };
        let meta = match self.source {
            Some(source) if source.last == last => source,
            Some(_) | None => {
                report.set_aside = store.set_aside(last)?;
                let image = state.image();
                store
                    .write(last, &self.lost.membership, |sink| image.write_to(sink))
                    // The unfinished file may occupy the last free space.
                    .inspect_err(|_| drop(store.remove_unfinished(last)))?
            }
        };
        if meta != self.lost {
            wal.replace_snapshot(meta.clone())?;
        }
        Ok((meta, report))
    }
}

impl SnapshotStore {
    /// Loads the state from the snapshot that the WAL refers to, or rebuilds it in memory. Without
    /// a snapshot, the state is empty. Changes no file.
    pub(crate) fn load_or_rebuild<S: StateMachine>(
        &self,
        snapshot: Option<&SnapshotMeta>,
        wal: &WalOptions,
        limits: MachineLimits,
        empty: impl FnOnce() -> S,
    ) -> Result<(State<S>, Option<Rebuild>), StorageError> {
        let empty = || {
            let mut machine = empty();
            machine.limit_memory(limits);
            State::new(machine)
        };
        let Some(meta) = snapshot else { return Ok((empty(), None)) };
        let rebuild = match self.load(meta, limits) {
            Ok(state) => return Ok((state, None)),
            Err(cause) => Rebuild::plan(self, meta, cause)?,
        };
        let mut state = match &rebuild.source {
            Some(source) => self.load(source, limits)?,
            None => empty(),
        };
        let (_disk, root) = self.location();
        let rebuild = rebuild.replay(self, wal, |entry| {
            machine_name::check_log::<S>(std::slice::from_ref(entry), root)?;
            state.apply(entry);
            Ok(())
        })?;
        Ok((state, Some(rebuild)))
    }

    /// The newest intact snapshot from which `lost` can be rebuilt. It is at the same entry if a
    /// repair was interrupted before the WAL recorded the new file.
    fn newest_source(&self, lost: &SnapshotMeta) -> Result<Option<SnapshotMeta>, StorageError> {
        let candidates = self.list()?.into_iter().rev();
        for last in candidates.filter(|last| last.index < lost.last.index || *last == lost.last) {
            match self.header(last).and_then(|(meta, _len)| self.reader(&meta).map(|_| meta)) {
                Ok(meta) if last != lost.last || meta.membership == lost.membership => {
                    return Ok(Some(meta));
                }
                Err(error) if !error.blames_file() => return Err(error),
                Ok(_) | Err(_) => (),
            }
        }
        Ok(None)
    }

    /// Durably renames a corrupt snapshot to an unused name. Returns `None` if it does not exist.
    fn set_aside(&self, last: LogId) -> Result<Option<PathBuf>, StorageError> {
        let names = self.disk.list(&self.dir).during("read", &self.dir)?;
        let name = header::name(last);
        if !names.contains(&name) {
            return Ok(None);
        }
        let (disk, root) = self.location();
        let unused = set_aside::unused_name(disk, root, &name)?;
        let from = self.path(last);
        let to = self.dir.join(unused);
        self.disk.rename(&from, &to).during("rename", &from)?;
        // Otherwise, a crash could undo this rename but keep that of the new snapshot.
        sync_parent(&*self.disk, &to)?;
        Ok(Some(to))
    }
}
