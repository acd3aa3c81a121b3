//! Tracks which snapshot a restart would load.
//!
//! A restart loads the snapshot that the WAL refers to. That WAL record is the snapshot's *marker*.
//! Until a new snapshot's marker is durable, the node also needs the previous snapshot.
//!
//! # Invariant
//!
//! A restart never needs an older snapshot than [`SnapshotMarkers::durable`].

use raft_core::{Persist, SnapshotMeta};

#[derive(Debug)]
pub(super) struct SnapshotMarkers {
    durable: Option<SnapshotMeta>,
    /// The newest in-flight marker: its persist's sequence number, and its snapshot.
    pending: Option<(u64, SnapshotMeta)>,
}

impl SnapshotMarkers {
    /// Starts with the snapshot that the WAL referred to at startup.
    pub(super) fn new(durable: Option<SnapshotMeta>) -> Self {
        Self { durable, pending: None }
    }

    /// The newest snapshot whose marker is known to be durable.
    pub(super) fn durable(&self) -> Option<&SnapshotMeta> {
        self.durable.as_ref()
    }

    /// Whether a marker is being written.
    pub(super) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// Records the marker, if any, in a persist bound for the WAL writer.
    pub(super) fn record_write(&mut self, persist: &Persist) {
        let compacted = persist.compact.as_ref().map(|compact| &compact.snapshot);
        if let Some(meta) = compacted.or(persist.install.as_ref()) {
            self.pending = Some((persist.seq, meta.clone()));
        }
    }

    /// Records that all persists up to `seq` are durable. If they include the pending marker,
    /// returns its snapshot.
    pub(super) fn record_persisted(&mut self, seq: u64) -> Option<&SnapshotMeta> {
        let (_, meta) = self.pending.take_if(|(marker_seq, _)| *marker_seq <= seq)?;
        self.durable = Some(meta);
        self.durable()
    }
}
