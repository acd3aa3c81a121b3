//! Read-modify-write with optimistic concurrency control.
//!
//! Only one of several concurrent compare-and-swaps succeeds, but each takes a log entry. To avoid
//! a quadratic cost, a client queues its own updates per key, and backs off from other clients.

mod queue;

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep};

pub(crate) use self::queue::UpdateQueues;
use super::commands::{self, CasOutcome};
use super::{Condition, Keys, Op, OpResult, Relation, StoreError, Txn, undecodable_result};
use crate::{
    Client, Consistency, Failed, FailedKind, Fault, FaultCause, FaultKind, Reasons, Unknown, random,
};

/// The attempts between backoffs. The second uses the value that the first has returned. Without a
/// read, it overtakes a client that is updating the key continuously, which prevents starvation.
const ATTEMPTS_PER_ROUND: u32 = 2;

/// The backoff doubles at most this many times.
const BACKOFF_EXPONENT_MAX: u32 = 8;

/// A backoff takes at most this fraction of the remaining time, to leave room for more attempts.
const BACKOFF_DIVISOR: u32 = 4;

/// See [`Kv::update`](super::Kv::update). `timeout` is the caller's explicit timeout.
pub(super) async fn update(
    client: Client,
    key: Bytes,
    timeout: Option<Duration>,
    change: impl FnMut(Option<&[u8]>) -> Option<Bytes>,
) -> Result<Option<Bytes>, StoreError> {
    let started_at = Instant::now();
    let place = client.update_queues().join(key.clone());
    let deadline = || match timeout {
        Some(timeout) => started_at + timeout,
        None => started_at.max(place.progressed_at()) + client.options().operation_timeout,
    };
    let Some(_turn) = place.wait_for_turn(deadline).await else {
        let mut reasons = Reasons::default();
        add_contention(&mut reasons, "timed out behind this client's earlier updates of the key");
        let after = started_at.elapsed();
        return Err(StoreError::Failed(Failed { kind: FailedKind::Unserved, after, reasons }));
    };

    let mut update = Update { client: client.with_deadline(deadline()), key, conflicts: 0 };
    let new = update.run(change).await.map_err(|error| update.describe(error, started_at))?;
    place.record_progress();
    Ok(new)
}

/// The update at the head of its queue.
struct Update {
    client: Client,
    key: Bytes,
    conflicts: u32,
}

impl Update {
    async fn run(
        &mut self,
        mut change: impl FnMut(Option<&[u8]>) -> Option<Bytes>,
    ) -> Result<Option<Bytes>, StoreError> {
        let mut fastest_round = Duration::MAX;
        loop {
            let started_at = Instant::now();
            let read = commands::get(&self.client, self.key.clone(), Consistency::Linearizable);
            let mut old = read.await?.value;
            for _ in 0..ATTEMPTS_PER_ROUND {
                let new = change(old.as_deref());
                if new == old {
                    return Ok(new);
                }
                match self.swap(old, new.clone()).await? {
                    CasOutcome::Swapped => return Ok(new),
                    CasOutcome::Mismatch(actual) => old = actual,
                }
                self.conflicts = self.conflicts.saturating_add(1);
            }
            fastest_round = fastest_round.min(started_at.elapsed());
            sleep(self.backoff(fastest_round)).await;
        }
    }

    /// Binary exponential backoff with full jitter. Its unit is the duration of a round, because
    /// clients conflict when their rounds overlap.
    fn backoff(&self, round: Duration) -> Duration {
        let exponent = (self.conflicts / ATTEMPTS_PER_ROUND).min(BACKOFF_EXPONENT_MAX);
        let window = round.saturating_mul(1 << exponent);
        window.min(self.client.call_timeout() / BACKOFF_DIVISOR).mul_f64(random::fraction())
    }

    /// A compare-and-swap that keeps the key's lease, even before state machine version 4.
    async fn swap(&self, old: Option<Bytes>, new: Option<Bytes>) -> Result<CasOutcome, StoreError> {
        if let (Some(old), Some(new)) = (&old, &new) {
            match self.swap_in_txn(old, new).await {
                Err(error) if may_accept_cas(&error) => (),
                outcome => return outcome,
            }
        }
        Ok(commands::cas(&self.client, self.key.clone(), old, new).await?.value)
    }

    async fn swap_in_txn(&self, old: &[u8], new: &[u8]) -> Result<CasOutcome, StoreError> {
        let txn = Txn::new()
            .when(Condition::value(&self.key, Relation::Equal, old))
            .then(Op::put_keeping_lease(&self.key, new))
            .otherwise(Op::get(Keys::one(&self.key)));
        match &commands::transact(&self.client, txn).await?.value.results[..] {
            [OpResult::Put] => Ok(CasOutcome::Swapped),
            [OpResult::Read(pairs)] => {
                Ok(CasOutcome::Mismatch(pairs.first().map(|pair| pair.value.clone())))
            }
            _ => Err(undecodable_result(&"unexpected response type").into()),
        }
    }

    /// Extends the error from the last request to describe the whole call.
    fn describe(&self, mut error: StoreError, started_at: Instant) -> StoreError {
        if let StoreError::Failed(Failed { after, reasons, .. })
        | StoreError::Unknown(Unknown { after, reasons, .. }) = &mut error
        {
            *after = started_at.elapsed();
            let conflicts = self.conflicts;
            if conflicts > 0 {
                let detail =
                    format!("other clients changed the key during {conflicts} earlier attempts");
                add_contention(reasons, &detail);
            }
        }
        error
    }
}

/// Whether the cluster rejected a transaction, but may accept the equivalent compare-and-swap.
/// State machine version 1 has no transactions or leases. A transaction is also slightly larger, as
/// it repeats the key.
fn may_accept_cas(error: &StoreError) -> bool {
    match error {
        StoreError::Failed(failed) => {
            failed.kind.is_refusal() && !failed.reasons.have_cause(FaultCause::OverQuota)
        }
        other => matches!(other, StoreError::NotUpgraded | StoreError::Invalid(_)),
    }
}

fn add_contention(reasons: &mut Reasons, detail: &str) {
    reasons.add(&"the update".into(), Fault::new(FaultKind::Overloaded, detail));
}
