//! Bugs injected around the core. An exploration that misses them would prove nothing.

use raft_core::{Body, Index, Input, Message, Node, RoleName, VoteReply};

/// A rule that the explorer breaks on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum BrokenRule {
    /// Messages that must wait for the disk are sent immediately.
    EarlyPromises,
    /// The disk reports unsynced writes as durable.
    LyingDisks,
    /// A process forgets its vote on restart.
    ForgottenVotes,
    /// A candidate's own vote is counted again for each RequestVote that it sends.
    DoubleVotes,
    /// Rejected votes arrive as granted.
    ForgedVotes,
    /// A leader commits an entry once a quorum has it, regardless of its term (Figure 8).
    OldCommits,
    /// A node forgets its leader on every vote request, which defeats leader stickiness.
    LostLeaders,
    /// A node restarts from an older disk without being in doubt.
    UndetectedReverts,
}

impl BrokenRule {
    /// The messages to send in place of a node's message. `assumed_commit` is the commit index that
    /// the node assumes.
    pub(super) fn forge(self, mut message: Message, assumed_commit: Index) -> Vec<Message> {
        let mut copy = None;
        match (self, &mut message.body) {
            (Self::ForgedVotes, Body::VoteReply(reply) | Body::PreVoteReply(reply)) => {
                reply.granted = true;
            }
            (Self::DoubleVotes, Body::Vote(_)) => {
                let reply = VoteReply { granted: true, asked: message.term };
                copy = Some(Message {
                    from: message.to,
                    to: message.from,
                    body: Body::VoteReply(reply),
                    ..message.clone()
                });
            }
            (Self::OldCommits, Body::Append(append)) => {
                append.commit = append.commit.max(assumed_commit);
            }
            _ => (),
        }
        [Some(message), copy].into_iter().flatten().collect()
    }

    /// An additional input that the node processes just before `input`.
    pub(super) fn before(self, node: &Node, input: &Input) -> Option<Input> {
        let is_vote_request =
            |message: &Message| matches!(message.body, Body::PreVote(_) | Body::Vote(_));
        match (self, input, node.leader()) {
            (Self::LostLeaders, Input::Message(message), Some(peer))
                if is_vote_request(message) && peer != node.id() =>
            {
                Some(Input::PeerDown { peer })
            }
            _ => None,
        }
    }

    /// The commit index that a node assumes.
    pub(super) fn committed(self, node: &Node) -> Index {
        if self != Self::OldCommits || node.role() != RoleName::Leader {
            return Index(0);
        }
        let mut match_indexes: Vec<_> = node.peers().iter().map(|peer| peer.matched).collect();
        match_indexes.push(node.durable_index());
        match_indexes.sort_unstable_by(|left, right| right.cmp(left));
        match_indexes.get(match_indexes.len() / 2).copied().unwrap_or_default()
    }
}
