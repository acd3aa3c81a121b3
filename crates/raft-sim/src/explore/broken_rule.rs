//! Deliberate errors around the core. An exploration that does not notice them would prove nothing.

use raft_core::{Body, Index, Input, Message, Node, RoleName, VoteReply};

/// A rule that the explorer breaks on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum BrokenRule {
    /// Messages that must wait for the disk leave at once.
    EarlyPromises,
    /// The disk reports writes as durable that are not.
    LyingDisks,
    /// A restarted process has forgotten its vote.
    ForgottenVotes,
    /// A candidate's own vote counts once more in the name of each node that it asks.
    DoubleVotes,
    /// Refused votes arrive as granted votes.
    ForgedVotes,
    /// A leader considers an entry committed when a majority has it, whatever its term (Figure 8).
    OldCommits,
    /// A node loses its leader whenever another node asks it for a vote, so no follower protects
    /// its leader.
    LostLeaders,
}

impl BrokenRule {
    /// The messages that replace a message of a node. `claims` is the commit index that this node
    /// assumes.
    pub(super) fn forge(self, mut message: Message, claims: Index) -> Vec<Message> {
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
            (Self::OldCommits, Body::Append(append)) => append.commit = append.commit.max(claims),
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
        let mut held: Vec<_> = node.peers().iter().map(|peer| peer.matched).collect();
        held.push(node.durable_index());
        held.sort_unstable_by(|left, right| right.cmp(left));
        held.get(held.len() / 2).copied().unwrap_or_default()
    }
}
