//! What the readiness probes promise to an operator who waits for them.

use raft_core::{Membership, NodeId};
use raft_replica::Replica;
use raft_replica::driver::Serving;

use super::World;
use crate::agenda::{Event, Party};
use crate::contact;
use crate::invariants::{Violation, has_quorum};
use crate::scenario::CONVERGENCE_TIMEOUT_US;
use crate::sometimes::Mark;

impl World {
    /// Whether every member would pass a readiness probe.
    pub(super) fn are_all_ready(&self) -> bool {
        let membership = self.env.witness.ledger.membership();
        let members = membership.voters.iter().chain(&membership.outgoing);
        members.chain(&membership.learners).all(|&id| self.is_ready(id))
    }

    /// The server's probe makes a linearizable read, so the node knows of every commit.
    fn is_ready(&self, id: NodeId) -> bool {
        let Some(host) = self.hosts.get(&id) else { return false };
        let can_read = host.replica().map(Replica::node).is_some_and(|node| {
            self.env.witness.ledger.commit() <= node.commit_index() && node.leader().is_some()
        });
        can_read && host.serving().is_some_and(Serving::is_ready)
    }

    /// Checks that all members serve again after the faults.
    pub(super) fn check_all_serve(&mut self) -> Result<(), Violation> {
        if self.run_until(self.env.now_us + CONVERGENCE_TIMEOUT_US, Self::are_all_ready)? {
            return Ok(());
        }
        let states: Vec<_> = self.hosts.iter().map(|(id, host)| (id, host.serving())).collect();
        let description = format!("the states are {states:?}; {}", self.describe_nodes());
        Err(Violation::named("all members serve after the faults")(description))
    }

    /// Replaces the next disk that is due. The operator relies on the probes alone, so the
    /// liveness checks fail if they have promised too much.
    pub(super) fn replace_disk_if_ready(&mut self) {
        if self.due_replacements.is_empty() || !self.env.faulty || !self.are_all_ready() {
            return;
        }
        // The operator knows the size of the cluster, and does not resize it meanwhile.
        let ledger = &self.env.witness.ledger;
        let members = ledger.membership().members();
        let tolerates_loss = |membership: &Membership| {
            let future_voters = contact::awaiting_promotion(membership).count();
            membership.members() == members && 3 <= membership.voters.len() + future_voters
        };
        // These are further faults: a corrupt file that nobody has read yet, a reverted machine,
        // and a crash before the end of a doubt is durable.
        let has_hidden_fault = |id: &NodeId| {
            ledger.lacks_reverted_entries(*id)
                || ledger.is_in_doubt(*id)
                || self.hosts[id].disk().was_corrupted()
        };
        if self.has_pending_change()
            || !ledger.possible().all(tolerates_loss)
            || members.iter().any(has_hidden_fault)
        {
            return;
        }
        let id = self.due_replacements.pop_front().filter(|id| members.contains(id));
        if let Some(id) = id.filter(|id| self.hosts[id].party == Party::Cluster) {
            self.env.witness.sometimes.hit(Mark::ReplacedWhenReady);
            self.wipe_member(id);
            self.env.after(1_000, Event::Start(id));
        }
    }

    /// Checks that a cluster whose nodes are all ready survives the loss of any minority of the
    /// nodes that are meant to vote.
    pub(super) fn check_ready_cluster(&self) -> Result<(), Violation> {
        let membership = self.env.witness.ledger.membership();
        let future_voters = contact::awaiting_promotion(membership).count();
        // Otherwise the nodes that are meant to vote are the voters, and any majority is a quorum.
        if (future_voters == 0 && !membership.is_joint()) || !self.are_all_ready() {
            return Ok(());
        }
        // The worst losses are those of nodes that vote in both configurations.
        let mut voters = Vec::from_iter(membership.voters.iter().copied());
        voters.sort_by_key(|id| !membership.outgoing.contains(id));
        voters.truncate((voters.len() + future_voters).saturating_sub(1) / 2);
        if has_quorum(membership, |id| !voters.contains(&id)) {
            return Ok(());
        }
        let description =
            format!("all nodes are ready, but {membership} has no quorum without {voters:?}");
        Err(Violation::named("a ready cluster survives the loss of a minority")(description))
    }
}
