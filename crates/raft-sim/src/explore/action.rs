//! State transitions, packed into an integer so that the explorer can store one for every state.

use raft_core::{Index, NodeId};

use super::machine::NodeEvent;
use super::packet::Packet;

/// A transition: its type, its node, and the message or request involved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Action {
    pub(super) kind: ActionKind,
    /// The node's zero-based index.
    pub(super) at: u8,
    /// The message or request number, the ID of another node, or the last index that a revert
    /// keeps; otherwise 0.
    pub(super) operand: u32,
    /// Whether the node's disk loses all writes from this step until the crash.
    pub(super) loses_writes: bool,
}

/// The variants of [`NodeEvent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ActionKind {
    Deliver,
    Timeout,
    Lapse,
    Hint,
    Heartbeat,
    Sync,
    Persisted,
    Crash,
    Propose,
    Read,
    Delegate,
    Transfer,
    Demote,
    Revert,
}

const KINDS: [ActionKind; 14] = [
    ActionKind::Deliver,
    ActionKind::Timeout,
    ActionKind::Lapse,
    ActionKind::Hint,
    ActionKind::Heartbeat,
    ActionKind::Sync,
    ActionKind::Persisted,
    ActionKind::Crash,
    ActionKind::Propose,
    ActionKind::Read,
    ActionKind::Delegate,
    ActionKind::Transfer,
    ActionKind::Demote,
    ActionKind::Revert,
];

const NODE_BITS: u32 = 3;
const OPERAND_BITS: u32 = 24;

impl Action {
    /// Creates a step for the node at this index.
    pub(super) fn new(kind: ActionKind, at: u8, operand: u32) -> Self {
        Self { kind, at, operand, loses_writes: false }
    }

    /// Encodes the action as a number.
    pub(super) fn code(self) -> u32 {
        let kind =
            KINDS.iter().position(|&kind| kind == self.kind).expect("every variant is listed");
        let kind = u32::try_from(kind).expect("there are few variants");
        assert!(self.operand >> OPERAND_BITS == 0, "more than 2^{OPERAND_BITS} distinct messages");
        kind << (NODE_BITS + OPERAND_BITS + 1)
            | u32::from(self.loses_writes) << (NODE_BITS + OPERAND_BITS)
            | u32::from(self.at) << OPERAND_BITS
            | self.operand
    }

    /// Decodes an action.
    pub(super) fn from_code(code: u32) -> Self {
        let part = |shift: u32, bits: u32| code >> shift & ((1 << bits) - 1);
        let kind =
            usize::try_from(code >> (NODE_BITS + OPERAND_BITS + 1)).expect("the bit field fits");
        let at = u8::try_from(part(OPERAND_BITS, NODE_BITS)).expect("the bit field fits");
        let loses_writes = part(NODE_BITS + OPERAND_BITS, 1) == 1;
        Self { kind: KINDS[kind], at, operand: part(0, OPERAND_BITS), loses_writes }
    }

    /// The event that the node sees. `message` finds a message by its number.
    pub(super) fn node_event(self, message: impl FnOnce(u32) -> Packet) -> NodeEvent {
        let number = || u8::try_from(self.operand).expect("the request number fits in u8");
        match self.kind {
            ActionKind::Deliver => match message(self.operand) {
                Packet::Message(message) => NodeEvent::Deliver(Box::new(message)),
                Packet::Extension(extension) => NodeEvent::DeliverExtension(Box::new(extension)),
            },
            ActionKind::Timeout => NodeEvent::Timeout,
            ActionKind::Lapse => NodeEvent::Lapse,
            ActionKind::Hint => NodeEvent::Hint,
            ActionKind::Heartbeat => NodeEvent::Heartbeat,
            ActionKind::Sync => NodeEvent::Sync,
            ActionKind::Persisted => NodeEvent::Persisted,
            ActionKind::Crash => NodeEvent::Crash,
            ActionKind::Revert => NodeEvent::Revert(Index(self.operand.into())),
            ActionKind::Propose => NodeEvent::Propose(number()),
            ActionKind::Read => NodeEvent::Read(number()),
            ActionKind::Delegate => NodeEvent::Delegate(NodeId(self.operand.into())),
            ActionKind::Transfer => NodeEvent::Transfer(NodeId(self.operand.into())),
            ActionKind::Demote => NodeEvent::Demote(NodeId(self.operand.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_round_trip() {
        for kind in KINDS {
            for (at, operand) in [(0, 0), (4, 1), (7, (1 << OPERAND_BITS) - 1)] {
                for loses_writes in [false, true] {
                    let action = Action { kind, at, operand, loses_writes };
                    assert_eq!(Action::from_code(action.code()), action);
                }
            }
        }
    }
}
