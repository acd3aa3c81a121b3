//! Prevents key-value requests from being sent to other state machines.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::NodeIdentity;
use crate::Fault;

/// The state machines that may understand key-value requests: the store itself, and an unnamed one,
/// which may wrap it.
const STORES: [&str; 2] = ["raft-kv", "unnamed"];

/// Compares the state machine of a node with the one that the client needs.
///
/// Invariant: the first foreign state machine reported stays recorded, even if the check passes.
/// This lets the client explain a later rejection.
#[derive(Debug, Default)]
pub(crate) struct StoreCheck {
    /// Whether the client's requests are for the key-value store.
    needs_store: AtomicBool,
    other_machine: OnceLock<String>,
}

impl StoreCheck {
    pub(crate) fn set_needs_store(&self, needs_store: bool) {
        self.needs_store.store(needs_store, Ordering::Relaxed);
    }

    /// The reported state machine, if it is not the key-value store.
    pub(crate) fn other_machine(&self) -> Option<&str> {
        self.other_machine.get().map(String::as_str)
    }

    /// Whether the node's state machine may understand the client's requests.
    pub(crate) fn check(&self, node: &NodeIdentity) -> Result<(), Fault> {
        let Some(name) = node.state_machine.as_deref().filter(|name| !STORES.contains(name)) else {
            return Ok(());
        };
        self.other_machine.get_or_init(|| name.to_owned());
        if self.needs_store.load(Ordering::Relaxed) {
            return Err(Fault::state_machine_mismatch(name));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn running(state_machine: &str) -> NodeIdentity {
        NodeIdentity { state_machine: Some(state_machine.to_owned()), ..NodeIdentity::default() }
    }

    #[test]
    fn other_state_machine_is_recorded_but_rejected_only_for_the_store() {
        let store = StoreCheck::default();
        store.check(&running("counter")).unwrap();
        assert_eq!(store.other_machine(), Some("counter"));

        store.set_needs_store(true);
        store.check(&running("counter")).unwrap_err();
        for node in [running("raft-kv"), running("unnamed"), NodeIdentity::default()] {
            store.check(&node).unwrap();
        }
    }
}
