//! Tells the other members why a contradicted node exits, so that they can name it to an operator.

use std::collections::BTreeSet;

use raft_core::{Extension, ExtensionBody, NodeId};

use super::Driver;
use crate::{Halt, StateMachine};

impl<S: StateMachine> Driver<S> {
    /// The last extensions of a replica that a leader has contradicted. Empty for any other.
    pub fn contradiction_notices(&self) -> Vec<Extension> {
        let Some(&Halt::Contradicted { by }) = self.replica.halt() else { return Vec::new() };
        let node = self.replica.node();
        let mut recipients = node.membership().members();
        recipients.insert(by);
        recipients.remove(&node.id());
        recipients.into_iter().map(|to| node.extension(to, ExtensionBody::Contradicted)).collect()
    }

    /// The members whose last word was that a leader has contradicted them.
    pub fn contradicted_members(&self) -> BTreeSet<NodeId> {
        &self.contradicted & &self.replica.node().membership().members()
    }

    /// A restored node may not know the sender's term or incarnation, so neither is checked.
    pub(super) fn on_contradiction_notice(&mut self, extension: &Extension) {
        let node = self.replica.node();
        if extension.cluster == node.cluster() && node.membership().contains(extension.from) {
            self.contradicted.insert(extension.from);
        }
    }
}
