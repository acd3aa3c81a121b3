//! Divergence detection: replicas compare their states, and the majority decides which is wrong.
//!
//! In a *check*, the leader announces the last index of its log, which no replica has passed yet.
//! Each replica reports its fingerprint at that index to all others. A mismatch means that a bit
//! flipped in memory, that the state machine is non-deterministic, or that a data directory holds
//! another history. Checks are [extensions](raft_core::Extension), so they write nothing.
//!
//! # Invariants
//!
//! * Only fingerprints of the same index are compared, so lag cannot cause a false alarm.
//! * A replica diverges only if no quorum can agree with it. One wrong member, even the leader,
//!   therefore never stops the others.
//! * A mismatch that no quorum has decided yet keeps both sides from serving.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Fingerprint, Index, Instant, Node, NodeId};

/// The number of checks whose reports are retained.
const CHECKS_MAX: usize = 16;

/// No quorum has this replica's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the replicated state has diverged: after entry {index}, its hash is {own:016x} here, but \
     {theirs:016x} on {by}, and no majority agrees with this node"
)]
pub struct Divergence {
    /// The entry after which the hashes differ.
    pub index: Index,
    /// This replica's state hash.
    pub own: u64,
    /// The state hash of `by`.
    pub theirs: u64,
    /// A voter with another state.
    pub by: NodeId,
    /// Whether a quorum agrees on that other state.
    pub is_outvoted: bool,
}

/// How far a replica's state is known to be the cluster's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// The replica has started with data, and no quorum has confirmed its state yet. Extensions
    /// may be lost, so once it has caught up, it waits only until this time.
    Unverified(Option<Instant>),
    /// A quorum has agreed, or no voter has differed.
    Trusted,
    /// A voter has reported another state, and no quorum has agreed with this one since.
    Disputed,
}

/// The checks in progress, and what they have shown.
#[derive(Debug)]
pub(crate) struct Checks {
    pub(crate) standing: Standing,
    /// Whether the replica has started on a copy in which it is the only voter. It may have led a
    /// cluster of its own since.
    pub(crate) may_have_split_off: bool,
    /// The announced indexes that this replica has yet to apply.
    due: BTreeSet<Index>,
    /// The fingerprints at each index, including this replica's.
    reports: BTreeMap<Index, BTreeMap<NodeId, Fingerprint>>,
    /// The last index at which a quorum agreed with this replica.
    last_matched: Index,
}

impl Checks {
    pub(crate) fn new(standing: Standing) -> Self {
        Self {
            standing,
            may_have_split_off: false,
            due: BTreeSet::new(),
            reports: BTreeMap::new(),
            last_matched: Index(0),
        }
    }

    /// Notes that another node leads. Earlier checks may have compared this replica with itself.
    pub(crate) fn on_other_leader(&mut self) {
        if std::mem::take(&mut self.may_have_split_off) {
            self.standing = Standing::Unverified(None);
            self.last_matched = Index(0);
        }
    }

    pub(crate) fn last_matched(&self) -> Index {
        self.last_matched
    }

    /// Notes that a report is due at `index`. A lagging replica keeps the earliest checks.
    pub(crate) fn expect(&mut self, index: Index) {
        self.due.insert(index);
        if self.due.len() > CHECKS_MAX / 2 {
            self.due.pop_last();
        }
    }

    /// Whether a report is due at the applied index. Forgets checks that a snapshot has skipped.
    pub(crate) fn take_due(&mut self, applied: Index) -> bool {
        while self.due.first().is_some_and(|&index| index <= applied) {
            if self.due.pop_first() == Some(applied) {
                return true;
            }
        }
        false
    }

    /// Records a member's fingerprint, and compares all those of that index.
    pub(crate) fn record(
        &mut self,
        node: &Node,
        from: NodeId,
        index: Index,
        fingerprint: Fingerprint,
    ) -> Result<(), Divergence> {
        self.reports.entry(index).or_default().insert(from, fingerprint);
        let result = self.compare(node, index);
        if self.reports.len() > CHECKS_MAX {
            let oldest = self.reports.keys().copied().find(|index| !self.due.contains(index));
            self.reports.retain(|&index, _| Some(index) != oldest);
        }
        result
    }

    fn compare(&mut self, node: &Node, index: Index) -> Result<(), Divergence> {
        let reports = &self.reports[&index];
        let Some(&own) = reports.get(&node.id()) else { return Ok(()) };
        let agrees_with =
            |state, id| reports.get(&id).map(|&report| difference(state, report).is_none());
        if node.is_quorum(|id| agrees_with(own, id) == Some(true)) {
            if self.last_matched <= index {
                self.last_matched = index;
                self.standing = Standing::Trusted;
            }
            return Ok(());
        }

        let has_quorum = |state| node.is_quorum(|id| agrees_with(state, id) == Some(true));
        let voters = reports.iter().filter(|(id, _)| node.membership().is_voter(**id));
        let divergences = voters.filter_map(|(&by, &state)| {
            let (own, theirs) = difference(own, state)?;
            Some(Divergence { index, own, theirs, by, is_outvoted: has_quorum(state) })
        });
        let Some(divergence) = divergences.max_by_key(|divergence| divergence.is_outvoted) else {
            return Ok(());
        };
        if !node.is_quorum(|id| agrees_with(own, id) != Some(false)) {
            return Err(divergence);
        }
        if self.last_matched <= index {
            self.standing = Standing::Disputed;
        }
        Ok(())
    }
}

/// The values in which two fingerprints differ. A state machine need not have a digest.
fn difference(own: Fingerprint, other: Fingerprint) -> Option<(u64, u64)> {
    let pairs = [Some((own.hash, other.hash)), own.digest.zip(other.digest)];
    pairs.into_iter().flatten().find(|(own, other)| own != other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_compared_only_if_both_replicas_have_one() {
        let differ = |own, other| {
            difference(Fingerprint { hash: 7, digest: own }, Fingerprint { hash: 7, digest: other })
        };
        assert_eq!(differ(Some(1), Some(2)), Some((1, 2)));
        for (own, other) in [(Some(1), Some(1)), (None, Some(1)), (Some(1), None), (None, None)] {
            assert_eq!(differ(own, other), None);
        }
    }
}
