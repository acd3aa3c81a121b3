//! State machine safety (§5.4.3): a committed entry never changes on any node, nodes apply only
//! committed entries, and nodes with the same applied index have the same state.

use std::collections::BTreeMap;

use raft_core::{Index, Instant, NodeId};
use raft_replica::StateMachine as _;

use super::ledger::checksum;
use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct StateMachineSafety {
    /// The state hash and state machine digest at each applied index.
    states: BTreeMap<Index, (u64, Option<u64>)>,
    /// The index up to which the committed entries of each process have been compared.
    compared: BTreeMap<NodeId, (Life, Index)>,
}

impl Invariant for StateMachineSafety {
    fn name(&self) -> &'static str {
        "state-machine safety"
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let (life, compared) = self.compared.entry(view.id).or_default();
        if *life != view.life {
            *life = view.life;
            *compared = Index(0);
        }
        let mut index = (*compared).max(node.first_index().prev());
        while index < node.commit_index() {
            index = index.next();
            let (Some(own), Some(known)) = (node.entry(index), ledger.committed(index)) else {
                return Err(format!(
                    "{} has committed {index}, but does not have the entry",
                    view.id
                ));
            };
            if own.id != known.entry.id || checksum(&own.payload) != known.check {
                return Err(format!(
                    "{} has {}, but {} is committed",
                    view.id, own.id, known.entry.id
                ));
            }
        }
        *compared = node.commit_index();

        let status = view.replica.status(Instant(0));
        if node.commit_index() < status.applied {
            return Err(format!("{} applied {}, which is not committed", view.id, status.applied));
        }
        if view.replica.is_loading() {
            return Ok(()); // The node has freed its state, and is not serving reads.
        }
        let state = (status.state_hash, view.replica.machine().digest());
        let known = *self.states.entry(status.applied).or_insert(state);
        if known != state {
            return Err(format!(
                "{} has the state {state:016x?} at index {}, another node has {known:016x?}",
                view.id, status.applied
            ));
        }
        Ok(())
    }
}
