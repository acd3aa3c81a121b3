//! Election steps, as reported by the nodes.

use serde::{Deserialize, Serialize};

use crate::named::named_enum;

named_enum! {
    /// What a node has noticed or done.
    pub enum StepKind {
        Timeout = "timeout",
        ExitNoticed = "exit_noticed",
        PreVoteRequest = "pre_vote_request",
        PreVote = "pre_vote",
        PreVoteRefused = "pre_vote_refused",
        VoteRequest = "vote_request",
        Vote = "vote",
        VoteRefused = "vote_refused",
        Leader = "leader",
        FirstCommit = "first_commit",
        Follower = "follower",
        QuorumLost = "quorum_lost",
        Truncation = "truncation",
    }
}

named_enum! {
    /// Why a node rejects a vote request.
    pub enum VoteRefusal {
        NewerLog = "newer_log",
        Leads = "leads",
        HasLeader = "has_leader",
        VotedForItself = "voted_for_itself",
        VotedForOther = "voted_for_other",
        Campaigns = "campaigns",
        LaterTerm = "later_term",
        OtherMember = "other_member",
    }
}

impl VoteRefusal {
    /// The clause that follows "because". `node` is the rejecting node.
    pub fn reason(self, node: u64) -> String {
        let description = match self {
            Self::NewerLog => "has a newer log",
            Self::Leads => "is the leader",
            Self::HasLeader => "has just heard from a leader",
            Self::VotedForItself => "has voted for itself",
            Self::VotedForOther => "has voted for another node",
            Self::Campaigns => "is a candidate too",
            Self::LaterTerm => "has already reached that term",
            Self::OtherMember => "has replaced an older member",
            Self::Other(name) => name,
        };
        format!("n{node} {description}")
    }
}

/// A timestamped step.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ElectionStep {
    /// When the node took the step, on the monotonic clock.
    pub mono_us: u64,
    /// The node ID.
    pub node: u64,
    /// The step type.
    pub kind: StepKind,
    /// The term that the step refers to.
    pub term: u64,
    /// The candidate or leader involved, if that is another node.
    pub peer: u64,
    /// The last committed entry, or the first truncated one.
    pub index: u64,
    /// The reason, if the step is a rejection and the node reports one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<VoteRefusal>,
}

impl ElectionStep {
    /// A human-readable description.
    pub fn sentence(&self) -> String {
        let Self { node, term, peer, index, .. } = self;
        let description = match self.kind {
            StepKind::Timeout => "has not heard from a leader for an election timeout".to_owned(),
            StepKind::ExitNoticed => format!("notices that n{peer}'s process has exited"),
            StepKind::PreVoteRequest => "asks who would vote for it (pre-vote)".to_owned(),
            StepKind::PreVote => format!("would vote for n{peer}"),
            StepKind::PreVoteRefused => format!("would not vote for n{peer}"),
            StepKind::VoteRequest => format!("votes for itself in term {term}, and requests votes"),
            StepKind::Vote => format!("votes for n{peer}"),
            StepKind::VoteRefused => format!("rejects n{peer}'s vote request"),
            StepKind::Leader => format!("wins a majority of the votes, and leads term {term}"),
            StepKind::FirstCommit => "commits the first entry of its term".to_owned(),
            StepKind::Follower => format!("follows n{peer}"),
            StepKind::QuorumLost => "loses its quorum, and steps down".to_owned(),
            StepKind::Truncation => {
                format!("replaces its entries from index {index} with the leader's")
            }
            StepKind::Other(name) => name.replace('_', " "),
        };
        match self.refusal {
            Some(refusal) => format!("n{node} {description}, because {}", refusal.reason(*node)),
            None => format!("n{node} {description}"),
        }
    }
}
