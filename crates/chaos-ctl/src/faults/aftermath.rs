//! What faults leave behind after they have ended.

use super::flipped_bits::FlippedBits;
use super::removed_nodes::RemovedNodes;
use crate::NodeId;
use crate::exit::Failure;

/// The state that outlives a fault, and matters to later faults or to the verdict.
#[derive(Debug, Default)]
pub(super) struct Aftermath {
    pub(super) flipped: FlippedBits,
    pub(super) removed: RemovedNodes,
    /// Whether a power loss has dropped unsynced data, or found all new data durable.
    pub(super) has_dropped_data: bool,
    /// Why a script of a custom fault did not finish. The script may have caused any failure.
    pub(super) script_failure: Option<Failure>,
    /// Whether a signal has asked the run to stop.
    pub(super) is_interrupted: bool,
    /// The highest node ID in use.
    highest_id: u64,
}

impl Aftermath {
    pub(super) fn new(members: &[NodeId]) -> Self {
        Self { highest_id: members.iter().max().map_or(0, |id| id.0), ..Self::default() }
    }

    /// An ID for a new node.
    pub(super) fn take_node_id(&mut self) -> NodeId {
        self.highest_id += 1;
        NodeId(self.highest_id)
    }

    /// Records that a script did not finish its work. Returns all such failures as one, because a
    /// failed `undo` matters even after another error.
    pub(super) fn distrust_run(&mut self, failure: Failure) -> Failure {
        let (code, message) = match self.script_failure.take() {
            Some(earlier) => {
                (earlier.code.max(failure.code), format!("{}; {}", earlier.error, failure.error))
            }
            None => (failure.code, failure.error),
        };
        self.script_failure = Some(Failure::new(code, &message));
        Failure::new(code, message)
    }
}
