//! Finds in-flight messages that can no longer have any effect, and can be pruned.
//!
//! Each function examines a message and the state of its recipient. A message is dead if this
//! holds now and in every later state: its delivery changes nothing in the recipient, and every
//! reply to it has been sent before or is dead itself. [`mod@super::audit`] tests all of these
//! conclusions.
//!
//! They rest on two facts: the durable term never decreases, and no node leads or campaigns twice
//! in the same term.

use raft_core::{AppendReply, Body, Message, NodeId, RoleName};

use super::packet::Packet;
use super::rules::NodeView;

/// Whether a node that is not a candidate yet may still start an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Campaigns {
    Remaining,
    Exhausted,
}

impl Campaigns {
    /// The number of variants.
    pub(super) const COUNT: usize = 2;

    /// The variant for this many remaining timeouts.
    pub(super) fn with(timeouts: u8) -> Self {
        if timeouts == 0 { Self::Exhausted } else { Self::Remaining }
    }
}

/// Whether this message can no longer affect its recipient.
pub(super) fn is_dead(message: &Packet, view: &NodeView, campaigns: Campaigns, terms: u64) -> bool {
    let is_request = matches!(
        message,
        Packet::Message(Message {
            body: Body::PreVote(_) | Body::Vote(_) | Body::Append(_) | Body::Heartbeat(_),
            ..
        })
    );
    // A doomed node's writes never become durable. If it has not responded to a request yet, it can
    // do so only after it crashes and restarts.
    !(is_request && view.is_doomed) && is_dead_after_response(message, view, campaigns, terms)
}

/// Like [`is_dead`], but assumes that the recipient has already sent any required response.
pub(super) fn is_dead_after_response(
    packet: &Packet,
    view: &NodeView,
    campaigns: Campaigns,
    terms: u64,
) -> bool {
    let durable = view.durable_term;
    let Packet::Message(message) = packet else { return packet.term() < durable };
    // In the last term, a rejection is final, and resending it yields the same message.
    let is_last_term = durable.0 == terms;
    let is_past = message.term <= durable;
    let is_current_term = message.term == view.term;
    match &message.body {
        Body::PreVoteReply(reply) => {
            let is_stale = reply.asked.max(message.term) <= durable;
            // A node that is not a pre-candidate now will never become a pre-candidate.
            let is_idle = campaigns == Campaigns::Exhausted && view.role != RoleName::PreCandidate;
            is_stale || (is_idle && is_past)
        }
        Body::VoteReply(_) => is_past && !(is_current_term && view.role == RoleName::Candidate),
        Body::AppendReply(_) | Body::HeartbeatReply(_) => {
            let may_lead = matches!(view.role, RoleName::Candidate | RoleName::Leader);
            let awaits_replies = is_current_term && may_lead;
            is_past && (!awaits_replies || is_stale_rejection(message, view))
        }
        Body::PreVote(_) => is_last_term && is_past,
        Body::Vote(_) => {
            let has_voted_for_another = view.durable_vote.is_some_and(|vote| vote != message.from);
            is_last_term && is_past && (message.term < durable || has_voted_for_another)
        }
        Body::Append(_) | Body::Heartbeat(_) => is_last_term && message.term < durable,
        Body::ReadIndex(_) | Body::ReadIndexReply { .. } | Body::TimeoutNow => {
            message.term < durable
        }
        Body::SnapshotChunk(_)
        | Body::SnapshotReply(_)
        | Body::Stranger { .. }
        | Body::Removed { .. } => false,
    }
}

/// Whether an AppendEntries message can have no more effect unless its recipient crashes.
///
/// `reply` is the recipient's response, and the message did not change its state. In the last term,
/// the message is redundant if the recipient has all its entries and its commit index, because a
/// node never truncates entries from the last term's leader.
pub(super) fn is_dead_until_crash(
    message: &Packet,
    reply: &Packet,
    view: &NodeView,
    terms: u64,
) -> bool {
    let (Packet::Message(message), Packet::Message(reply)) = (message, reply) else { return false };
    let Body::Append(append) = &message.body else { return false };
    let Body::AppendReply(AppendReply::Matched { index }) = &reply.body else { return false };
    let end = append.entries.last().map_or(append.prev.index, |last| last.id.index);
    view.durable_term.0 == terms
        && message.term.0 == terms
        && end <= *index
        && append.commit <= view.commit
}

/// Whether a rejection is stale, because the follower's match index has since reached the rejected
/// index.
fn is_stale_rejection(message: &Message, view: &NodeView) -> bool {
    let Body::AppendReply(AppendReply::Conflict { rejected, .. }) = &message.body else {
        return false;
    };
    let matched = view.matched.iter().find(|(id, _)| *id == message.from);
    view.role == RoleName::Leader && matched.is_some_and(|(_, index)| rejected.index <= *index)
}

/// A node's zero-based index.
pub(super) fn node_index(id: NodeId) -> usize {
    usize::try_from(id.0 - 1).expect("the node index fits in usize")
}
