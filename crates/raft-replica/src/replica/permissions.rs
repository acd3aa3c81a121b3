//! Prevents a restarted node from authorising clients with stale permissions.
//!
//! A replica starts from its snapshot, and does not know which later entries are committed. It may
//! also have applied entries that were only durable on other nodes. It therefore applies a
//! permission change, or a received snapshot, only once it is durable locally. At startup, the log
//! then shows whether the permissions may be stale.

use bytes::Bytes;
use raft_core::{Apply, Entry, Index};

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::state_machine::StateMachine;

impl<S: StateMachine> Replica<S> {
    /// Whether the log has an unapplied permission change. If it does at startup, the event loop
    /// must not trust the permissions in the state until a linearizable read has succeeded. Scans
    /// all unapplied entries.
    pub fn has_unapplied_permissions(&self) -> bool {
        let unapplied = self.applied().next().0..=self.node.last().index.0;
        let mut entries = unapplied.filter_map(|index| self.node.entry(Index(index)));
        entries.any(|entry| permission_change::<S>(Envelope::from_entry(entry).as_ref()).is_some())
    }

    /// Whether the next item of the backlog must become durable first.
    pub(super) fn backlog_awaits_disk(&self) -> bool {
        match self.backlog.front() {
            Some(Apply::Install(meta)) => self.node.durable_index() < meta.last.index,
            Some(Apply::Entries(committed)) => committed
                .entries
                .first()
                .is_some_and(|entry| self.awaits_disk(entry, Envelope::from_entry(entry).as_ref())),
            None => false,
        }
    }

    pub(super) fn awaits_disk(&self, entry: &Entry, envelope: Option<&Envelope>) -> bool {
        permission_change::<S>(envelope).is_some() && self.node.durable_index() < entry.id.index
    }
}

/// An entry's command, if it may change permissions.
fn permission_change<S: StateMachine>(envelope: Option<&Envelope>) -> Option<&Bytes> {
    let Content::Command { command, .. } = &envelope?.content else { return None };
    S::changes_permissions(command).then_some(command)
}
