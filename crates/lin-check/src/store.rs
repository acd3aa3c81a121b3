//! Checks the transactions, watches, leases and locks of an MVCC store.
//!
//! Responses carry their revisions, so no search is needed: [`audit`] orders all writes by
//! revision, replays them on a model, and compares each response and event with the model.
//!
//! The recorded keys must be absent at first, and only recorded calls may write them. Other clients
//! may write other keys, so the revisions may have gaps.

mod leases;
mod ledger;
mod locks;
#[cfg(feature = "messages")]
pub mod messages;
mod nodes;
mod record;
mod replay;
mod violation;
mod watches;

use serde::{Deserialize, Serialize};

use self::ledger::Ledger;
pub use self::record::{
    Action, Event, KeyValue, Keys, Notice, Record, Reply, Step, Txn, TxnResult, Watch, lock_key,
};
use self::replay::Replay;
pub use self::violation::{Rule, StoreViolation, Subject};

/// The tolerance for lease timing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tolerance {
    /// How much faster a node's clock may run than the clock of the history, or the reverse.
    pub drift_percent: u64,
    /// How long after its TTL an abandoned lease may still exist in a stable cluster.
    pub expiry_delay_ms: u64,
}

/// The result of [`audit`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Audit {
    /// The violations. Each part of the check stops at its first one.
    pub violations: Vec<StoreViolation>,
    /// How much was checked.
    pub checked: Checked,
}

/// How much of a history was checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checked {
    /// Completed transactions that agree with the model.
    pub transactions: u64,
    /// Events that agree with the model.
    pub events: u64,
    /// Progress notifications.
    pub progress: u64,
    /// Watches that resumed an earlier watch of their client and received a response.
    pub resumed: u64,
    /// Watches that were cancelled as compacted.
    pub compacted: u64,
    /// Confirmed compactions.
    pub compactions: u64,
    /// Serializable reads and new watches that were monotonic on their node.
    pub local_answers: u64,
    /// Responses with a lease's remaining TTL.
    pub lease_times: u64,
    /// Confirmed renewals.
    pub renewals: u64,
    /// Lease expiries that were verified not to be premature.
    pub expiries: u64,
    /// Lock acquisitions.
    pub locks: u64,
    /// Responses and events that differ from the model, but that a write with an unknown outcome
    /// may explain. That happens only at revisions that no watch of the key has covered.
    pub undecided: u64,
}

/// The history violates the checker's preconditions, so there is no verdict.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the history cannot be checked, because {reason}: {call}")]
pub struct Unfit {
    reason: &'static str,
    call: String,
}

/// Checks a complete history. The records may be in any order.
pub fn audit(records: &[Record], tolerance: Tolerance) -> Result<Audit, Unfit> {
    let mut ledger = Ledger::new(records)?;
    let mut checked = Checked::default();
    let mut results = vec![watches::check_order(records, &mut checked)];
    let ends = match ledger.place_writes() {
        Ok(()) => {
            let mut replay = Replay::new(&mut ledger, &mut checked);
            let replayed = replay.run();
            let (changes, ends) = replay.finish();
            results.push(watches::check_completeness(&ledger, &changes, &mut checked));
            results.extend([replayed, ledger.check_real_time()]);
            ends
        }
        Err(violation) => {
            results.push(Err(violation));
            Vec::new()
        }
    };
    results.push(watches::check_cancellations(records, &mut checked));
    results.push(nodes::check(records, &mut checked));
    results.push(leases::check(records, &ends, tolerance, &mut checked));
    results.push(locks::check(records, &mut checked));
    Ok(Audit { violations: results.into_iter().filter_map(Result::err).collect(), checked })
}
