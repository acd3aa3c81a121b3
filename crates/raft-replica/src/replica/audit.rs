//! Collects the applied commands that belong in the audit log.

use bytes::Bytes;
use raft_core::Index;

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::request::Outcome;
use crate::state_machine::StateMachine;

/// An applied command that may have changed permissions, or has deleted several items.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditedCommand {
    /// The index of its entry.
    pub index: Index,
    /// The encoded command.
    pub command: Bytes,
    /// The encoded result.
    pub result: Bytes,
    /// The number of items that it has deleted.
    pub deleted: u64,
}

#[derive(Debug, Default)]
pub(super) struct Audit {
    new: Vec<AuditedCommand>,
    last_turn: Vec<AuditedCommand>,
}

impl Audit {
    pub(super) fn record<S: StateMachine>(
        &mut self,
        envelope: Option<&Envelope>,
        outcome: &Outcome,
        deleted: u64,
    ) {
        if let Some(Envelope { content: Content::Command { command, .. }, .. }) = envelope
            && (deleted > 1 || S::changes_permissions(command))
            && let Outcome::Applied { id, result, duplicate: false } = outcome
        {
            let (command, result) = (command.clone(), result.clone());
            self.new.push(AuditedCommand { index: id.index, command, result, deleted });
        }
    }

    pub(super) fn end_turn(&mut self) {
        self.last_turn = std::mem::take(&mut self.new);
    }
}

impl<S: StateMachine> Replica<S> {
    /// The commands of the last turn that belong in the audit log.
    pub fn audited_commands(&self) -> &[AuditedCommand] {
        &self.audit.last_turn
    }
}
