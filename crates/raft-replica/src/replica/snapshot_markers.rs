//! Tracks which snapshot a restart would load.
//!
//! A restart loads the snapshot that the log names. The record with this name is the snapshot's
//! *marker*. Until the marker of a new snapshot is durable, the node needs the older snapshot too.
//!
//! # Invariant
//!
//! A restart never needs an older snapshot than [`SnapshotMarkers::durable`].

use raft_core::{Persist, SnapshotMeta};

#[derive(Debug)]
pub(super) struct SnapshotMarkers {
    durable: Option<SnapshotMeta>,
    /// The newest marker that is being written: the number of its persist, and its snapshot.
    pending: Option<(u64, SnapshotMeta)>,
}

impl SnapshotMarkers {
    /// Begins with the snapshot that the log named at the start.
    pub(super) fn new(durable: Option<SnapshotMeta>) -> Self {
        Self { durable, pending: None }
    }

    /// The newest snapshot whose marker is known to be durable.
    pub(super) fn durable(&self) -> Option<&SnapshotMeta> {
        self.durable.as_ref()
    }

    /// Notes the marker in a persist that goes to the log's writer, if the persist has one.
    pub(super) fn note_write(&mut self, persist: &Persist) {
        let compacted = persist.compact.as_ref().map(|compact| &compact.snapshot);
        if let Some(meta) = compacted.or(persist.install.as_ref()) {
            self.pending = Some((persist.seq, meta.clone()));
        }
    }

    /// Notes that all persists up to `seq` are durable. If they include the pending marker, returns
    /// its snapshot.
    pub(super) fn note_persisted(&mut self, seq: u64) -> Option<&SnapshotMeta> {
        let (_, meta) = self.pending.take_if(|(marker_seq, _)| *marker_seq <= seq)?;
        self.durable = Some(meta);
        self.durable()
    }
}
