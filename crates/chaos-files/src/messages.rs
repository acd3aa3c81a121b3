//! `messages.jsonl`, which has the messages of elections as the nodes report them.

use serde::{Deserialize, Serialize};

use crate::step::VoteRefusal;

/// The name of the file in the directory of a run.
pub const FILE_NAME: &str = "messages.jsonl";

/// A node has sent or received a message. So a message that has arrived has two lines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MessageLine {
    /// The time on the monotonic clock.
    pub mono_us: u64,
    /// The node that reports the message: its sender or its recipient.
    pub node: u64,
    /// The kind, as in `TraceMessage` of the nodes' API.
    pub kind: String,
    /// The sender.
    pub from: u64,
    /// The recipient.
    pub to: u64,
    /// The term that the message concerns.
    pub term: u64,
    /// The last entry of an append or of its answer, or the round of a heartbeat.
    pub index: u64,
    /// Why the sender refuses its vote. Only the sender reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<VoteRefusal>,
}
