//! Quorum arithmetic. A joint configuration needs a majority of each half (§6). All functions
//! operate on ID sets, so that no node is counted twice (openraft #1802).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::membership::Membership;
use crate::types::NodeId;

/// The state of an election, from the worst to the best for the candidate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum VoteResult {
    /// The candidate can no longer win.
    #[default]
    Lost,
    /// The election is not decided.
    Pending,
    /// The candidate has enough votes.
    Won,
}

/// The highest value that a quorum of voters has reached or exceeded, where `value` returns each
/// voter's value. For match indexes, this is the highest index replicated on a quorum.
pub(crate) fn reached<T: Ord + Copy + Default>(
    membership: &Membership,
    value: impl Fn(NodeId) -> T,
) -> T {
    let incoming = reached_by_majority(&membership.voters, &value);
    if membership.outgoing.is_empty() {
        incoming
    } else {
        incoming.min(reached_by_majority(&membership.outgoing, &value))
    }
}

/// Counts votes. `vote` returns whether a voter has granted its vote, if it has responded.
pub(crate) fn tally(membership: &Membership, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
    reached(membership, |id| match vote(id) {
        Some(true) => VoteResult::Won,
        None => VoteResult::Pending,
        Some(false) => VoteResult::Lost,
    })
}

fn reached_by_majority<T: Ord + Copy + Default>(
    voters: &BTreeSet<NodeId>,
    value: impl Fn(NodeId) -> T,
) -> T {
    // A leader calls this on every step, so it must not allocate for typical cluster sizes.
    const USUAL_VOTERS_MAX: usize = 9;
    let mut inline = [T::default(); USUAL_VOTERS_MAX];
    let mut spilled = Vec::new();
    let values = if let Some(values) = inline.get_mut(..voters.len()) {
        values
    } else {
        spilled.resize(voters.len(), T::default());
        spilled.as_mut_slice()
    };
    for (slot, &id) in values.iter_mut().zip(voters) {
        *slot = value(id);
    }
    values.sort_unstable();
    // In ascending order, a majority of n values is greater than or equal to the value at position
    // ⌈n/2⌉ - 1. Without voters there is no majority, and the result is the default value.
    let position = values.len().div_ceil(2).checked_sub(1);
    position.and_then(|position| values.get(position)).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Whether these nodes contain a majority of each half.
    fn is_quorum(membership: &Membership, nodes: &BTreeSet<NodeId>) -> bool {
        [&membership.voters, &membership.outgoing].into_iter().all(|half| {
            half.is_empty() && !membership.voters.is_empty()
                || 2 * half.intersection(nodes).count() > half.len()
        })
    }

    fn sets() -> impl Strategy<Value = BTreeSet<NodeId>> {
        proptest::collection::btree_set((1_u64..8).prop_map(NodeId), 0..8)
    }

    proptest! {
        /// Compares with brute force: a quorum has reached a value if the voters with at least this
        /// value are a quorum.
        #[test]
        fn reached_is_the_greatest_value_of_a_quorum(
            (voters, outgoing, learners) in (sets(), sets(), sets()),
            values in proptest::collection::btree_map((1_u64..8).prop_map(NodeId), 1_u64..6, 0..8),
        ) {
            let membership = Membership { voters, outgoing, learners, ..Membership::default() };
            let value = |id: NodeId| values.get(&id).copied().unwrap_or(0);
            let at_least = |bound: u64| {
                membership.members().into_iter().filter(|&id| bound <= value(id)).collect()
            };
            let brute = (0..=6).rev().find(|&bound| is_quorum(&membership, &at_least(bound)));
            prop_assert_eq!(reached(&membership, value), brute.unwrap_or(0));
        }

        /// Compares with brute force. An election is won if the granted votes form a quorum. It is
        /// lost if even the granted and outstanding votes together do not.
        #[test]
        fn tally_agrees_with_brute_force(
            (voters, outgoing) in (sets(), sets()),
            votes in proptest::collection::btree_map(
                (1_u64..8).prop_map(NodeId), any::<bool>(), 0..8),
        ) {
            prop_assume!(!voters.is_empty());
            let membership = Membership { voters, outgoing, ..Membership::default() };
            let with = |wanted: &dyn Fn(Option<&bool>) -> bool| -> BTreeSet<NodeId> {
                membership.members().into_iter().filter(|id| wanted(votes.get(id))).collect()
            };
            let expected = if is_quorum(&membership, &with(&|vote| vote == Some(&true))) {
                VoteResult::Won
            } else if is_quorum(&membership, &with(&|vote| vote != Some(&false))) {
                VoteResult::Pending
            } else {
                VoteResult::Lost
            };
            prop_assert_eq!(tally(&membership, |id| votes.get(&id).copied()), expected);
        }
    }
}
