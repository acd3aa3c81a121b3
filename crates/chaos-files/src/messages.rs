//! `messages.jsonl`, the election messages as reported by the nodes.

use serde::{Deserialize, Serialize};

use crate::step::VoteRefusal;

/// The file name within the run directory.
pub const FILE_NAME: &str = "messages.jsonl";

/// A message that a node sent or received. A delivered message therefore has two lines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MessageLine {
    /// The time on the monotonic clock.
    pub mono_us: u64,
    /// The node that reports the message: its sender or its recipient.
    pub node: u64,
    /// The message type, as in the node API's `TraceMessage`.
    pub kind: String,
    /// The sender.
    pub from: u64,
    /// The recipient.
    pub to: u64,
    /// The term that the message refers to.
    pub term: u64,
    /// The last index of an AppendEntries request or response, or the heartbeat round.
    pub index: u64,
    /// Why the sender rejected the vote request. Only the sender reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<VoteRefusal>,
}
