//! Writes the batches of `load`.
//!
//! A transaction first assumes that its keys are missing. If one exists, it returns their values
//! instead, and a second one writes the rest. A concurrent write is therefore never overwritten by
//! accident.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use raft_output::Record;
use raft_sdk::{Condition, FailedKind, KeyValue, Keys, Kv, LeaseId, Op, OpResult, StoreError, Txn};

use crate::cli::{Context, Failure};

/// The default timeout of a batch. It covers an election on a slow link.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The number of keys with a different value that the report names.
const EXAMPLES_MAX: usize = 5;

/// The number of leases that are looked up concurrently.
const LOOKUPS_MAX: usize = 64;

/// What has become of the keys so far.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) created: u64,
    pub(super) overwritten: u64,
    pub(super) unchanged: u64,
    /// Keys whose lease has ended.
    pub(super) expired: u64,
    /// Keys that keep a different value, and the first of them.
    pub(super) different: u64,
    pub(super) examples: Vec<Vec<u8>>,
}

/// A failure, and how far the load has got.
#[derive(Debug)]
pub(super) struct Stopped {
    pub(super) failure: Box<Failure>,
    /// All earlier lines are done.
    pub(super) line: u64,
    /// The last line of a transaction whose outcome is unknown.
    pub(super) unknown_until: Option<u64>,
}

pub(super) struct Writer {
    kv: Kv,
    timeout: Duration,
    overwrites: bool,
    is_dry_run: bool,
    pub(super) counts: Counts,
    /// The first and last line of the current transaction.
    lines: (u64, u64),
}

/// A key that has yet to be written.
struct Pending {
    record: Record,
    /// Whether it is known to have a different value, which may be replaced.
    replaces: bool,
}

impl Counts {
    pub(super) fn written(&self) -> u64 {
        self.created + self.overwritten
    }

    pub(super) fn total(&self) -> u64 {
        self.written() + self.unchanged + self.expired + self.different
    }
}

impl Writer {
    pub(super) fn new(context: &Context, overwrites: bool, is_dry_run: bool) -> Self {
        let timeout = context.timeout.unwrap_or(TIMEOUT);
        Self {
            kv: context.client.kv(),
            timeout,
            overwrites,
            is_dry_run,
            counts: Counts::default(),
            lines: (0, 0),
        }
    }

    pub(super) async fn write(&mut self, batch: Vec<Record>) -> Result<(), Stopped> {
        let batch = batch.into_iter().map(|record| Pending { record, replaces: false });
        // The next part is the last one.
        let mut parts: Vec<Vec<Pending>> = vec![batch.collect()];
        while let Some(mut part) = parts.pop() {
            let line = |pending: Option<&Pending>| pending.map_or(0, |pending| pending.record.line);
            self.lines = (line(part.first()), line(part.last()));
            match self.attempt(&mut part).await {
                Ok(()) if part.is_empty() => (),
                Ok(()) => parts.push(part),
                Err(error) if part.len() > 1 && may_be_too_large(&error) => {
                    let second_half = part.split_off(part.len() / 2);
                    parts.extend([second_half, part]);
                }
                Err(error) => {
                    let is_unknown = matches!(error, StoreError::Unknown(_));
                    return Err(self.stopped(error.into(), is_unknown));
                }
            }
        }
        Ok(())
    }

    /// A failure of the current transaction.
    pub(super) fn stopped(&self, failure: Failure, is_unknown: bool) -> Stopped {
        let (line, last) = self.lines;
        Stopped { failure: Box::new(failure), line, unknown_until: is_unknown.then_some(last) }
    }

    /// Runs one transaction, and removes the keys that are done.
    async fn attempt(&mut self, part: &mut Vec<Pending>) -> Result<(), StoreError> {
        self.skip_ended_leases(part).await?;
        if part.is_empty() {
            return Ok(());
        }
        let result = match self.kv.txn(self.transaction(part)).within(self.timeout).await {
            // A lease has ended since the lookup. The next attempt skips its keys.
            Err(StoreError::LeaseNotFound) => return Ok(()),
            result => result?,
        };
        if result.succeeded {
            let overwritten = part.iter().filter(|pending| pending.replaces).count();
            self.counts.overwritten += overwritten as u64;
            self.counts.created += (part.len() - overwritten) as u64;
            part.clear();
            return Ok(());
        }
        let mut results = result.results.into_iter();
        part.retain_mut(|pending| match results.next() {
            Some(OpResult::Read(found)) => {
                found.first().is_none_or(|current| self.must_replace(pending, current))
            }
            _ => true,
        });
        Ok(())
    }

    fn transaction(&self, part: &[Pending]) -> Txn {
        let mut txn = Txn::new();
        for Pending { record: Record { key, value, lease, .. }, replaces } in part {
            if !replaces {
                txn = txn.when(Condition::missing(key));
            }
            if !self.is_dry_run {
                let leased = lease.map(|lease| Op::put_with_lease(key, value, lease));
                txn = txn.then(leased.unwrap_or_else(|| Op::put(key, value)));
            }
            txn = txn.otherwise(Op::get(Keys::one(key)));
        }
        txn
    }

    /// Decides on a key that exists, and counts it if it is done.
    fn must_replace(&mut self, pending: &mut Pending, current: &KeyValue) -> bool {
        let Record { value, lease, .. } = &pending.record;
        let is_equal = current.value == *value && (current.lease == *lease || !self.overwrites);
        pending.replaces = self.overwrites && !is_equal;
        if is_equal {
            self.counts.unchanged += 1;
        } else if !self.overwrites {
            self.counts.different += 1;
            if self.counts.examples.len() < EXAMPLES_MAX {
                self.counts.examples.push(pending.record.key.clone());
            }
        }
        pending.replaces
    }

    async fn skip_ended_leases(&mut self, part: &mut Vec<Pending>) -> Result<(), StoreError> {
        let leases: BTreeSet<LeaseId> =
            part.iter().filter_map(|pending| pending.record.lease).collect();
        let lookups = stream::iter(leases).map(async |lease| {
            match self.kv.lease_status(lease).within(self.timeout).await {
                Ok(_) => Ok(None),
                Err(StoreError::LeaseNotFound) => Ok(Some(lease)),
                Err(error) => Err(error),
            }
        });
        let ended: BTreeSet<Option<LeaseId>> =
            lookups.buffer_unordered(LOOKUPS_MAX).try_collect().await?;
        let before = part.len();
        part.retain(|pending| {
            pending.record.lease.is_none() || !ended.contains(&pending.record.lease)
        });
        self.counts.expired += (before - part.len()) as u64;
        Ok(())
    }
}

/// Whether the transaction, or the values that it reads, may exceed a limit.
fn may_be_too_large(error: &StoreError) -> bool {
    match error {
        StoreError::Failed(failed) => failed.kind == FailedKind::TooLarge,
        other => matches!(other, StoreError::Invalid(_)),
    }
}
