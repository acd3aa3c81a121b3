//! Broadcasts the commit index to followers ahead of the next append or heartbeat.
//!
//! An announcement is a heartbeat in the current round. It is sent after the round's first
//! heartbeat, so its response cannot confirm a read too early. It does not change the protocol
//! state, and the application decides when it is worth a message.
//!
//! A follower can also learn of a commit from the leader's response to a forwarded write.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::message::{Body, Message};
use crate::node::Node;
use crate::progress::Peer;
use crate::role::Role;
use crate::types::{Index, NodeId, Term};

/// Tracks the commit index last sent to each peer.
#[derive(Clone, Debug, Default)]
pub struct CommitAnnouncer {
    sent: BTreeMap<NodeId, Index>,
}

impl CommitAnnouncer {
    /// Records the commit indexes carried by these outgoing messages.
    pub fn note_sent(&mut self, messages: &[Message]) {
        for message in messages {
            let commit = if let Body::Append(append) = &message.body {
                append.commit.min(append.entries.last().map_or(append.prev, |entry| entry.id).index)
            } else if let Body::Heartbeat(heartbeat) = &message.body {
                heartbeat.commit
            } else {
                continue;
            };
            let sent = self.sent.entry(message.to).or_default();
            *sent = commit.max(*sent);
        }
    }

    /// Whether the node is the leader, and has a commit to announce to some peer.
    pub fn is_due(&self, node: &Node) -> bool {
        self.unannounced(node).next().is_some()
    }

    /// Returns announcements for the `wanted` peers whose commit index is stale.
    pub fn announce(&mut self, node: &Node, wanted: impl Fn(NodeId) -> bool) -> Vec<Message> {
        let due = self.unannounced(node).filter(|&(to, ..)| wanted(to));
        let messages: Vec<Message> =
            due.map(|(to, peer, round)| node.heartbeat(to, peer, round)).collect();
        self.note_sent(&messages);
        messages
    }

    /// The peers whose commit index is stale, each with the current round.
    fn unannounced<'a>(&self, node: &'a Node) -> impl Iterator<Item = (NodeId, &'a Peer, u64)> {
        let leader = match &node.role {
            Role::Leader(leader) if !node.failed => Some(leader),
            Role::Leader(_) | Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                None
            }
        };
        let all = leader
            .into_iter()
            .flat_map(|leader| leader.peers.iter().map(|(id, peer)| (id, peer, leader.round)));
        all.filter(|(id, peer, _)| {
            self.sent.get(id).copied().unwrap_or_default() < peer.matched.min(node.commit)
        })
    }
}

impl Node {
    /// Advances the commit index when a node in `term` reports that `index` is committed.
    ///
    /// The leaders of that term and of all later terms have these entries (Leader Completeness,
    /// §5.4.3). A log that ends with an entry from such a leader is a prefix of that leader's log
    /// (Log Matching, §5.3). Any other log may have different entries at the same indexes. A leader
    /// commits only by counting replicas.
    pub(crate) fn learn_commit(&mut self, index: Index, term: Term) {
        let last = self.log.last();
        if !matches!(self.role, Role::Leader(_)) && term <= last.term {
            self.commit = self.commit.max(index.min(last.index));
        }
    }
}
