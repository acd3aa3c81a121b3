//! Selects a fault's target nodes, and implements the guards: safety checks that hold a fault back
//! if it would make too many nodes unavailable.

use std::collections::BTreeSet;

use super::list::FaultList;
use crate::NodeId;
use crate::plan::{Choice, Draw, Fault, MaxDown, Target, down_max};
use crate::supervisor::Supervisor;

/// What the guards know: the state of the nodes, and the faults so far.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Guards<'a> {
    pub(super) nodes: &'a Supervisor,
    pub(super) list: &'a FaultList,
    /// The nodes whose data a fault has destroyed. Some may have caught up again.
    pub(super) data_losses: &'a BTreeSet<NodeId>,
}

impl Guards<'_> {
    /// The nodes that a fault would hit now. Empty if no node is eligible.
    pub(crate) fn victims(&self, draw: &Draw, leader: Option<NodeId>) -> BTreeSet<NodeId> {
        // Planning has already narrowed the selector to one target, so the random number passed to
        // `pick` is irrelevant. A swizzle has no selector, and hits any node.
        let target = draw.fault.target().map_or(Target::Any, |selector| selector.pick(0));
        let missing = self.missing();
        let mut nodes = self.nodes.members();
        // A later step of a sequence may target the leader even if an earlier step has made it
        // unavailable.
        let hits_again = target == Target::Leader && self.list.is_in_sequence;
        if !hits_again && !matches!(target, Target::All | Target::Nodes(_) | Target::Next) {
            nodes.retain(|id| !missing.contains(id));
        }
        // If the system does not report its leader, pick a stand-in by round-robin.
        let round_robin = nodes.iter().cycle().nth(draw.number as usize).copied();
        let leader =
            if self.nodes.cluster().system().file.reports_leader() { leader } else { round_robin };
        let choice = Choice {
            nodes: &nodes,
            leader,
            turn: u64::from(draw.number),
            random_bits: draw.random_bits,
        };
        let mut victims = target.resolve(&choice);
        if draw.fault.takes_down() {
            victims.retain(|id| self.nodes.cluster().process(*id).is_running());
        }
        victims
    }

    /// Members that are down, paused, partitioned or without their data.
    fn missing(&self) -> BTreeSet<NodeId> {
        let cut_off = self.list.active().iter().flat_map(|active| &active.missing_members);
        let absent = self.nodes.absent().into_iter();
        absent.chain(cut_off.copied()).chain(self.lacking_data()).collect()
    }

    /// The nodes that have lost their data, and have not rejoined since.
    pub(super) fn lacking_data(&self) -> BTreeSet<NodeId> {
        // An active fault may still destroy data when it is undone.
        let is_hit =
            |id: &NodeId| self.list.active().iter().any(|fault| fault.missing_members.contains(id));
        let nodes = self.data_losses.iter().copied();
        nodes.filter(|id| is_hit(id) || !self.nodes.has_rejoined(*id)).collect()
    }

    /// Whether a fault on these nodes may start now.
    pub(crate) fn is_allowed(
        &self,
        fault: &Fault,
        victims: &BTreeSet<NodeId>,
        max_down: MaxDown,
    ) -> bool {
        if victims.is_empty() {
            return false;
        }
        if self.list.active_scenario_faults().any(|active| active.excludes(fault, victims)) {
            return false;
        }
        // A node that is still starting would find the corrupt file and exit.
        if fault.needs_repair() && !self.nodes.is_healthy() {
            return false;
        }
        // A node must make progress after its files are copied, or it has nothing to lose.
        if fault.reverts() && !(self.nodes.is_healthy() && self.missing().is_empty()) {
            return false;
        }
        // A script expects its node to serve, or to have been stopped for the script alone.
        if let Fault::Custom(custom) = fault {
            let is_starting = victims.iter().any(|id| !self.nodes.has_rejoined(*id));
            let is_absent = !self.nodes.absent().is_disjoint(victims);
            if is_absent || (is_starting && !custom.definition.stopped) {
                return false;
            }
        }
        // No system can survive the loss of a node's data unless a majority remains.
        let risks_data =
            fault.destroys_data(self.nodes.members().len()) || !self.lacking_data().is_empty();
        if max_down == MaxDown::All && !risks_data {
            return true;
        }
        let mut missing = self.missing();
        if risks_data {
            // A node that is still catching up does not have a complete copy.
            let members = self.nodes.members().into_iter();
            missing.extend(members.filter(|id| !self.nodes.has_rejoined(*id)));
        }
        match fault {
            // A halves, ring or bridge partition leaves a quorum only if all members are available.
            // A membership change needs a quorum, and takes time.
            Fault::Partition(_) | Fault::Membership(_) => return missing.is_empty(),
            _ if fault.takes_down() => missing.extend(victims),
            _ => (),
        }
        let config = self.nodes.cluster().config();
        let is_voter = |id: &NodeId| config.node(*id).is_none_or(|node| !node.is_learner());
        let voters = self.nodes.members().into_iter().filter(is_voter).count();
        missing.into_iter().filter(is_voter).count() <= down_max(voters)
    }
}
