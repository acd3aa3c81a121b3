//! Request completion. A node delivers each committed entry to the state machine, together with the
//! request waiting for it, and rejects the requests that it can no longer serve.

use crate::effects::{Apply, Committed, Refusal};
use crate::input::{Input, MembershipChange};
use crate::node::Node;
use crate::role::{Reader, Role};
use crate::types::{Index, Token};

impl Node {
    /// Delivers committed entries and their requests to the state machine, up to a byte budget.
    /// Applying a long backlog in one go, for example after a restart, would delay heartbeats, and
    /// the leader would lose its quorum.
    pub(crate) fn deliver_committed(&mut self) {
        if self.applying < self.commit && self.may_deliver() {
            self.deliver_at_most(self.config.apply_bytes_max);
        }
    }

    /// Whether the state machine is keeping up with the delivered entries.
    pub(crate) fn may_deliver(&self) -> bool {
        let bound = u64::try_from(self.config.apply_bytes_max).unwrap_or(u64::MAX);
        self.log.bytes_between(self.applied, self.applying) < bound
    }

    fn deliver_at_most(&mut self, bytes_max: usize) {
        if self.commit <= self.applying {
            return;
        }
        let upto = self.log.last_within(self.applying, self.commit, bytes_max);
        while self.applying < upto {
            let entries = self.log.first_batch_between(self.applying, upto);
            let last = entries.last().map_or(upto, |entry| entry.id.index);
            let mut tokens = core::mem::take(&mut self.spare.tokens);
            if let Role::Leader(leader) = &mut self.role {
                let is_in_batch = |(index, _): &mut (Index, Token)| *index <= last;
                while let Some(asked) = leader.tokens.pop_front_if(is_in_batch) {
                    tokens.push(asked);
                }
            }
            self.effects.apply.push(Apply::Entries(Committed { entries, tokens }));
            self.applying = last;
        }
    }

    pub(crate) fn reject(&mut self, token: Token, refusal: Refusal) {
        self.effects.refused.push((token, refusal));
    }

    /// Completes every request that depends on the current leader, each exactly once. Another
    /// leader may still commit the appended entries, so their outcome is unknown.
    pub(crate) fn fail_pending_requests(&mut self) {
        // Committed entries have a result, so deliver them before rejecting the remaining requests.
        // The backlog is short, because a leader has only the requests received since its election.
        if let Role::Leader(leader) = &self.role
            && leader.tokens.front().is_some_and(|(index, _)| *index <= self.commit)
        {
            self.deliver_at_most(usize::MAX);
        }
        self.await_successor();
        let not_leader = Refusal::NotLeader { leader: None };
        match &mut self.role {
            Role::Leader(leader) => {
                let tokens = core::mem::take(&mut leader.tokens);
                let reads = core::mem::take(&mut leader.reads);
                let change = leader.change.take().map(|change| change.token);
                for token in tokens.into_iter().map(|(_, token)| token).chain(change) {
                    self.reject(token, Refusal::Unknown);
                }
                for read in reads {
                    if let Reader::Here(token) = read.reader {
                        self.reject(token, not_leader);
                    }
                }
            }
            Role::Follower(follower) => {
                let asked = core::mem::take(&mut follower.asked);
                let reads = core::mem::take(&mut follower.reads);
                for token in asked.into_iter().flat_map(|asked| asked.tokens).chain(reads) {
                    self.reject(token, not_leader);
                }
            }
            Role::PreCandidate(_) | Role::Candidate(..) => (),
        }
    }

    /// Rejects every request, because the disk has failed.
    pub(crate) fn reject_input(&mut self, input: Input) {
        let not_leader = Refusal::NotLeader { leader: None };
        match input {
            Input::Propose(proposals) => {
                for proposal in proposals {
                    self.reject(proposal.token, not_leader);
                }
            }
            Input::Read(token)
            | Input::Transfer { token, .. }
            | Input::ChangeMembership(MembershipChange { token, .. }) => {
                self.reject(token, not_leader);
            }
            Input::Tick
            | Input::Message(_)
            | Input::Applied { .. }
            | Input::PeerDown { .. }
            | Input::Persisted { .. }
            | Input::PersistFailed
            | Input::SnapshotPlanned(_)
            | Input::SnapshotBuilt(_)
            | Input::SnapshotRead { .. }
            | Input::SnapshotStaged { .. }
            | Input::SnapshotFailed { .. }
            | Input::Extension(_)
            | Input::LimitKeptBytes(_)
            | Input::LearnCommit { .. }
            | Input::Evict(_)
            | Input::RestoreEvicted(_)
            | Input::Delegate(_)
            | Input::Excuse(_)
            | Input::Consult(_)
            | Input::Disqualify(_) => (),
        }
    }
}
