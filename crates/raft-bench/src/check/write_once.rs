//! Reads back keys that were written only once. No later write can hide the loss of such a key.
//!
//! A node may serve stale reads, so a key is reported as lost only if three reads miss it. The
//! reads are a second apart, and go to different nodes where possible. A key that cannot be read is
//! reported as neither present nor lost. If the plan sets `final_reads`, stale reads are errors
//! too: missing a key that another read finds is a wrong read.
//!
//! Deletions are checked in the same way: a read that still finds the key has missed the deletion.

use std::time::Duration;

use bytes::Bytes;
use chaos_files::load_report::{Verification, VerifyResult};
use futures_util::future::{LocalBoxFuture, join_all};
use futures_util::stream::{self, StreamExt as _};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::LostWriteTimes;
use super::final_reads::{ATTEMPTS_MIN, FinalReads, ReadCounts};
use super::worker::Worker;
use crate::load::operation::{OpResult, Operation};
use crate::load::workload::Workload;
use crate::target::scripts::Scripts;
use crate::target::{OpResponse, Target};

/// How many reads must miss a key before it is reported as lost, and the delay between them.
const ROUNDS: usize = 3;
const ROUND_INTERVAL: Duration = Duration::from_secs(1);

/// Read concurrency for the built-in clients.
const READ_CONCURRENCY: usize = 128;

/// Number of keys that the final reads request from every node.
const SAMPLE_KEYS: usize = 100;

/// An acknowledged write that is read back.
#[derive(Debug)]
struct AcknowledgedWrite {
    worker: usize,
    number: u64,
    acknowledged: Instant,
    is_deletion: bool,
    /// The nodes on which the write was not visible.
    missed_by: Vec<u64>,
}

impl AcknowledgedWrite {
    fn from_worker(worker: &Worker) -> impl Iterator<Item = Self> {
        let puts = worker.acknowledged.iter().map(|write| (write, false));
        let deletions = worker.deleted.iter().map(|write| (write, true));
        puts.chain(deletions).map(|(&(number, acknowledged), is_deletion)| Self {
            worker: worker.id,
            number,
            acknowledged,
            is_deletion,
            missed_by: Vec::new(),
        })
    }

    /// What a read of the key must return.
    fn content(&self, workload: &Workload) -> Option<Bytes> {
        (!self.is_deletion).then(|| workload.payload(self.worker, self.number))
    }
}

/// Reads back the acknowledged writes of a run.
#[derive(Debug)]
pub(crate) struct KeyCheck<'a> {
    pub(crate) target: &'a Target,
    pub(crate) workload: &'a Workload,
    /// The start of the measurement.
    pub(crate) started: Instant,
    /// Timeout for reading a key.
    pub(crate) read_timeout: Duration,
    pub(crate) stop_read_back: &'a CancellationToken,
    /// Whether every key must be visible on every node.
    pub(crate) has_final_reads: bool,
    pub(crate) counts: &'a ReadCounts,
}

/// The results of the rounds so far.
#[derive(Debug, Default)]
struct Findings {
    result: VerifyResult,
    /// The reason why a key could not be read.
    read_error: String,
    /// The writes that were read back successfully. Only collected if `has_final_reads` is set.
    present: Vec<AcknowledgedWrite>,
}

impl KeyCheck<'_> {
    pub(crate) async fn verify(&self, workers: &[Worker]) -> (Verification, LostWriteTimes) {
        let total = workers.iter().flat_map(AcknowledgedWrite::from_worker).count() as u64;
        let mut writes = workers.iter().flat_map(AcknowledgedWrite::from_worker);
        let concurrency = self.target.scripts().map_or(READ_CONCURRENCY, Scripts::running);
        let mut findings = Findings::default();
        self.counts.plan(total);
        let mut missing = self.read_round(&mut writes, concurrency, &mut findings).await;
        for _ in 1..ROUNDS {
            if !missing.is_empty() {
                self.counts.plan(missing.len() as u64);
                sleep(ROUND_INTERVAL).await;
                missing =
                    self.read_round(&mut missing.into_iter(), concurrency, &mut findings).await;
            }
        }

        let Findings { mut result, read_error, mut present } = findings;
        self.read_at_every_node(&mut present).await;
        present.retain(|key| !key.missed_by.is_empty());
        result.wrong_reads = present.iter().map(|key| key.missed_by.len() as u64).sum();
        result.lost = missing.len() as u64;
        result.checked += result.lost;
        let unread = (result.checked < total).then(|| {
            format!("{} of {total} keys could not be read: {read_error}", total - result.checked)
        });
        if result.is_clean()
            && let Some(unread) = unread
        {
            return (Verification::Undone(unread), LostWriteTimes::default());
        }

        missing.sort_by_key(|write| write.acknowledged);
        for write in &missing {
            result.find(|| format!("{} is lost", self.describe(write)));
        }
        for key in &present {
            result.find(|| format!("{} is missing on n{}", self.describe(key), key.missed_by[0]));
        }
        if let Some(unread) = unread {
            result.find(|| unread);
        }
        let times =
            missing.iter().map(|write| write.acknowledged.saturating_duration_since(self.started));
        (Verification::Done(result), times.collect())
    }

    /// Reads each key once, and returns the missing keys. Stops early if a key cannot be read.
    fn read_round<'a>(
        &'a self,
        keys: &'a mut dyn Iterator<Item = AcknowledgedWrite>,
        concurrency: usize,
        findings: &'a mut Findings,
    ) -> LocalBoxFuture<'a, Vec<AcknowledgedWrite>> {
        Box::pin(self.read_keys(keys, concurrency, findings))
    }

    async fn read_keys(
        &self,
        keys: &mut dyn Iterator<Item = AcknowledgedWrite>,
        concurrency: usize,
        findings: &mut Findings,
    ) -> Vec<AcknowledgedWrite> {
        let reads = &FinalReads::new(self.target, self.read_timeout, self.stop_read_back);
        let mut responses = stream::iter(keys.enumerate().take_while(|_| !reads.has_given_up()))
            .map(async |(turn, write)| {
                let get = Operation::Get { key: self.workload.key(write.worker, write.number) };
                (reads.read(&get, turn, &write.missed_by).await, write)
            })
            .buffer_unordered(concurrency.max(1));
        let mut missing = Vec::new();
        while let Some((response, mut write)) = responses.next().await {
            self.counts.record(response.is_ok().into());
            match response {
                Ok(OpResponse { outcome: OpResult::Value(value), .. })
                    if value == write.content(self.workload) =>
                {
                    findings.result.checked += 1;
                    if self.has_final_reads {
                        findings.present.push(write);
                    }
                }
                Ok(OpResponse { outcome: OpResult::Value(Some(value)), .. })
                    if !write.is_deletion =>
                {
                    findings.result.checked += 1;
                    findings.result.unexpected += 1;
                    let excerpt = value[..value.len().min(40)].escape_ascii();
                    findings
                        .result
                        .find(|| format!("{} holds \"{excerpt}\"", self.describe(&write)));
                }
                Ok(OpResponse { node, .. }) => {
                    write.missed_by.extend(node);
                    missing.push(write);
                }
                Err(error) if findings.read_error.is_empty() => {
                    error.text().clone_into(&mut findings.read_error);
                }
                Err(_) => (),
            }
        }
        missing
    }

    /// Reads a sample of these keys from every node and records where they are missing. Skips nodes
    /// that do not serve reads.
    async fn read_at_every_node(&self, keys: &mut [AcknowledgedWrite]) {
        let Some(scripts) = self.target.scripts() else { return };
        keys.sort_by_key(|key| key.acknowledged);
        let sample = keys.iter().enumerate().step_by(keys.len().div_ceil(SAMPLE_KEYS).max(1));
        let nodes = (0..scripts.nodes).map(async |position| {
            let mut missed = Vec::new();
            let node = scripts.node_of(position);
            let unread = sample.clone().filter(|(_, key)| !key.missed_by.contains(&node));
            let mut remaining = unread.clone().count() as u64;
            self.counts.plan(remaining);
            for (index, key) in unread {
                let get = Operation::Get { key: self.workload.key(key.worker, key.number) };
                let client = scripts.client_of(position);
                let timeout = self.read_timeout / ATTEMPTS_MIN;
                let Ok(response) =
                    self.target.request(client, &get, timeout, self.stop_read_back).await
                else {
                    self.counts.record(remaining);
                    break;
                };
                self.counts.record(1);
                remaining -= 1;
                if response.outcome != OpResult::Value(key.content(self.workload)) {
                    missed.push((index, node));
                }
            }
            missed
        });
        for (index, node) in join_all(nodes).await.into_iter().flatten() {
            keys[index].missed_by.push(node);
        }
    }

    fn describe(&self, write: &AcknowledgedWrite) -> String {
        let key = self.workload.key(write.worker, write.number);
        let node = self.target.scripts().map(|scripts| scripts.node_of(write.worker));
        let by = node.map_or_default(|node| format!(" by n{node}"));
        let when = match write.acknowledged.checked_duration_since(self.started) {
            Some(since) => format!("at {:.2} s", since.as_secs_f64()),
            None => "during the warm-up".to_owned(),
        };
        let subject = if write.is_deletion { "the deletion of key" } else { "key" };
        format!("{subject} {}, acknowledged{by} {when},", key.escape_ascii())
    }
}
