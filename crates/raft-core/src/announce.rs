//! Tells followers of a commit before the next append or heartbeat would.
//!
//! An announcement is a heartbeat of the current round. It leaves later than the first heartbeat of
//! this round, so its answer cannot confirm a read too early. It does not change the state of the
//! protocol, and the driver decides when it is worth a message.
//!
//! A follower can also learn of a commit from the leader's answer to a write that it has forwarded.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::message::{Body, Heartbeat, Message};
use crate::node::Node;
use crate::role::Role;
use crate::types::{Index, NodeId, Term};

/// Remembers the commit index that a node has sent to each peer. Internal.
#[derive(Clone, Debug, Default)]
pub struct CommitAnnouncer {
    sent: BTreeMap<NodeId, Index>,
}

impl CommitAnnouncer {
    /// Notes the commit indexes in the messages of a turn.
    pub fn note_sent(&mut self, messages: &[Message]) {
        for message in messages {
            let commit = if let Body::Append(append) = &message.body {
                append.commit.min(append.entries.last().map_or(append.prev, |it| it.id).index)
            } else if let Body::Heartbeat(heartbeat) = &message.body {
                heartbeat.commit
            } else {
                continue;
            };
            let sent = self.sent.entry(message.to).or_default();
            *sent = commit.max(*sent);
        }
    }

    /// Whether the node leads, and has yet to tell a peer that some of its entries are committed.
    pub fn is_due(&self, node: &Node) -> bool {
        self.unannounced(node).next().is_some()
    }

    /// Returns the announcements for the `wanted` peers that lack the commit index.
    pub fn announce(&mut self, node: &Node, wanted: impl Fn(NodeId) -> bool) -> Vec<Message> {
        let due = self.unannounced(node).filter(|&(to, ..)| wanted(to));
        let messages: Vec<Message> = due
            .map(|(to, round, commit)| {
                let heartbeat = Heartbeat { round, commit, met: node.known_incarnations() };
                node.message(to, node.hard_state.term, Body::Heartbeat(heartbeat))
            })
            .collect();
        self.note_sent(&messages);
        messages
    }

    /// The peers that lack the commit index, with the round and the commit index of their heartbeats.
    fn unannounced(&self, node: &Node) -> impl Iterator<Item = (NodeId, u64, Index)> {
        let leader = match &node.role {
            Role::Leader(leader) if !node.failed => Some(leader),
            Role::Leader(_) | Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                None
            }
        };
        let all = leader.into_iter().flat_map(|leader| {
            leader.peers.iter().map(|(id, peer)| (id, leader.round, peer.matched.min(node.commit)))
        });
        all.filter(|(id, _, commit)| self.sent.get(id).copied().unwrap_or_default() < *commit)
    }
}

impl Node {
    /// Advances the commit index, because a node in `term` reports that `index` is committed.
    ///
    /// The leaders of that term and of all later terms have these entries (leader completeness, §5.4.3). A log that
    /// ends with an entry of such a leader is a part of this leader's log (log matching, §5.3). Any other log may
    /// have different entries at the same indexes. A leader commits only by counting replicas.
    pub(crate) fn learn_commit(&mut self, index: Index, term: Term) {
        let last = self.log.last();
        if !self.failed && !matches!(self.role, Role::Leader(_)) && term <= last.term {
            self.commit = self.commit.max(index.min(last.index));
        }
    }
}
