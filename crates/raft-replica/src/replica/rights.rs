//! Keeps the rights of clients from going back after a restart.
//!
//! A replica begins with its snapshot, and does not know which later entries are committed. It may also have applied
//! entries that only other nodes had on their disks. So it applies a change of rights, or a received snapshot, only when
//! its own disk has it. After a start, the log then shows whether the rights may be older than before.

use raft_core::{Apply, Entry, Index};

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::state_machine::StateMachine;

impl<S: StateMachine> Replica<S> {
    /// Whether the log has a change of rights that the state lacks. If that holds at the start, the driver must not decide
    /// by the rights in the state before a linearizable read has succeeded. It reads the whole log. Internal.
    #[doc(hidden)]
    pub fn has_unapplied_rights(&self) -> bool {
        let unapplied = self.applied().next().0..=self.node.last().index.0;
        let mut entries = unapplied.filter_map(|index| self.node.entry(Index(index)));
        entries.any(|entry| changes_rights::<S>(Envelope::of(entry).as_ref()))
    }

    /// Whether the next item of the backlog must become durable first.
    pub(super) fn backlog_awaits_disk(&self) -> bool {
        match self.backlog.front() {
            Some(Apply::Install(meta)) => self.node.durable_index() < meta.last.index,
            Some(Apply::Entries(committed)) => committed
                .entries
                .first()
                .is_some_and(|entry| self.awaits_disk(entry, Envelope::of(entry).as_ref())),
            None => false,
        }
    }

    pub(super) fn awaits_disk(&self, entry: &Entry, envelope: Option<&Envelope>) -> bool {
        changes_rights::<S>(envelope) && self.node.durable_index() < entry.id.index
    }
}

fn changes_rights<S: StateMachine>(envelope: Option<&Envelope>) -> bool {
    matches!(envelope.map(|it| &it.content), Some(Content::Command { command, .. }) if S::changes_rights(command))
}
