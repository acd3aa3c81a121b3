//! Divergence detection: replicas periodically compare state hashes.
//!
//! The leader periodically appends its state hash at a given index to the log. Each replica that
//! applies this check compares it with the local hash at the same index. A mismatch means that one
//! of the two states is wrong: a bit flipped in memory, the state machine is non-deterministic, or
//! a data directory was edited by hand. A single mismatch does not show which one. Diverged
//! replicas must not keep running, so the one that detects the mismatch stops.
//!
//! A replica skips a check if it has no hash for that index because it loaded a later snapshot.
//! Restarts, snapshots and leader changes therefore cannot cause false alarms.

use std::collections::{BTreeSet, VecDeque};

use raft_core::{Index, LogId, NodeId};

/// The content of a check entry: the hash of the leader's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Check {
    /// The applied index at which the hash was taken.
    pub(crate) index: Index,
    pub(crate) hash: u64,
    /// The leader that appended the check.
    pub(crate) by: NodeId,
    /// The digest of the leader's state machine, if it has one and the format version allows it.
    pub(crate) digest: Option<u64>,
}

/// What a replica compares with the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateFingerprint {
    /// The hash of all commands and results.
    pub(crate) hash: u64,
    /// The state machine's own hash of its data, if it has one.
    pub(crate) digest: Option<u64>,
}

/// This replica's state has diverged from that of a current or former leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the replicated state has diverged: after entry {index}, its hash is {own:016x} here, but \
     {theirs:016x} on node {by}, the leader at that time"
)]
pub struct Divergence {
    /// The entry after which the hashes differ.
    pub index: Index,
    /// This replica's state hash.
    pub own: u64,
    /// The leader's state hash.
    pub theirs: u64,
    /// The leader that appended the check.
    pub by: NodeId,
}

impl Divergence {
    /// Advice for the operator of node `me`.
    pub fn hint(&self, me: NodeId) -> String {
        let me = me.0;
        let by = self.by.0;
        format!(
            "if the other nodes keep running, the state of this node is wrong: remove it \
             (`raft-client set-config --remove {me}`), move its data directory aside, start it \
             with --join, and add it again. If most nodes exit with this error, the state of node \
             {by} is wrong: replace node {by} in the same way, and start the other nodes with \
             --distrust {by}"
        )
    }
}

/// Determines which checks run.
#[derive(Clone, Debug, Default)]
pub(crate) struct CheckPolicy {
    /// The number of entries between checks. 0 disables them.
    pub(crate) entries: u64,
    /// Checks from these nodes are ignored.
    pub(crate) distrust: BTreeSet<NodeId>,
}

/// Recent hashes of this replica's state, and the results of the checks.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    policy: CheckPolicy,
    /// This replica's hashes at the most recent checkpoints, oldest first. A checkpoint is an index
    /// at which the replicas compare their states.
    own: VecDeque<(Index, StateFingerprint)>,
    /// The latest checkpoint for which this replica must append a check if it is the leader.
    due: Option<(Index, StateFingerprint)>,
    /// The last index at which the state matched the leader's.
    last_matched: Index,
    divergence: Option<Divergence>,
}

/// The number of hashes retained. A leader appends a check as soon as it reaches a checkpoint, so
/// only in-flight entries separate the two.
const HASHES_MAX: usize = 16;

impl Checks {
    pub(crate) fn new(policy: CheckPolicy) -> Self {
        Self { policy, ..Self::default() }
    }

    /// Restarts after the state was loaded from a snapshot. The hashes of earlier states are
    /// unknown.
    pub(crate) fn restart(&mut self, applied: LogId, state: StateFingerprint) {
        self.own.clear();
        self.due = None;
        if applied != LogId::ZERO && self.is_checkpoint(applied.index) {
            self.own.push_back((applied.index, state));
        }
    }

    /// Records that an entry was applied. `state` returns the resulting fingerprint. A check entry
    /// never triggers another check, so an idle cluster stays idle.
    pub(crate) fn record(
        &mut self,
        index: Index,
        state: impl FnOnce() -> StateFingerprint,
        check: Option<Check>,
    ) {
        if self.is_checkpoint(index) {
            let state = state();
            if self.own.len() >= HASHES_MAX {
                self.own.pop_front();
            }
            self.own.push_back((index, state));
            if check.is_none() {
                self.due = Some((index, state));
            }
        }
        if let Some(check) = check {
            self.compare(check);
        }
    }

    fn compare(&mut self, Check { index, hash, by, digest }: Check) {
        if self.policy.distrust.contains(&by) {
            return;
        }
        let known = self.own.iter().find(|(checkpoint, _)| *checkpoint == index);
        let Some((_, own)) = known else { return };
        if own.hash != hash {
            self.divergence = Some(Divergence { index, own: own.hash, theirs: hash, by });
            return;
        }
        // Older versions may not have a digest.
        if let Some(own) = own.digest
            && let Some(theirs) = digest
            && own != theirs
        {
            self.divergence = Some(Divergence { index, own, theirs, by });
            return;
        }
        self.last_matched = self.last_matched.max(index);
    }

    /// Takes the check that this replica must append if it is the leader. Returns each check only
    /// once.
    pub(crate) fn take_due(&mut self, by: NodeId) -> Option<Check> {
        let (index, StateFingerprint { hash, digest }) = self.due.take()?;
        Some(Check { index, hash, by, digest })
    }

    pub(crate) fn is_due(&self) -> bool {
        self.due.is_some()
    }

    pub(crate) fn last_matched(&self) -> Index {
        self.last_matched
    }

    pub(crate) fn divergence(&self) -> Option<&Divergence> {
        self.divergence.as_ref()
    }

    fn is_checkpoint(&self, index: Index) -> bool {
        self.policy.entries != 0 && index.0.is_multiple_of(self.policy.entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Digests are compared only if both replicas have one.
    #[test]
    fn a_different_digest_is_a_divergence() {
        let differs = |own, theirs| {
            let mut checks = Checks::new(CheckPolicy { entries: 4, ..CheckPolicy::default() });
            let check = Check { index: Index(4), hash: 7, by: NodeId(1), digest: theirs };
            checks.record(Index(4), || StateFingerprint { hash: 7, digest: own }, None);
            checks.record(Index(5), || unreachable!("not a checkpoint"), Some(check));
            assert_eq!(checks.last_matched() == Index(4), checks.divergence().is_none());
            checks.divergence().map(|divergence| (divergence.own, divergence.theirs))
        };
        assert_eq!(differs(Some(1), Some(2)), Some((1, 2)));
        for (own, theirs) in [(Some(1), Some(1)), (None, Some(1)), (Some(1), None), (None, None)] {
            assert_eq!(differs(own, theirs), None);
        }
    }
}
