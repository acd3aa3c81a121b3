//! Reads back keys that were written only once. No later write can hide the loss of such a key.
//!
//! A node may answer from a state that is out of date. So a key is lost only if three reads miss
//! it, a second apart, and through different nodes if these answer. A key that cannot be read is
//! neither present nor lost.

use std::time::Duration;

use chaos_files::load_report::{Verification, VerifyResult};
use futures_util::stream::{self, StreamExt as _};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Losses;
use super::final_reads::FinalReads;
use super::worker::Worker;
use crate::load::operation::{OpResult, Operation};
use crate::load::workload::Workload;
use crate::target::{Answered, Target};

/// Number of reads that must miss a lost key, and the pause between them.
const ROUNDS: usize = 3;
const ROUND_PAUSE: Duration = Duration::from_secs(1);

/// Number of reads in parallel for the built-in clients.
const PARALLEL_READS: usize = 128;

/// An acknowledged write that no read has found yet.
#[derive(Debug)]
struct Wanted {
    worker: usize,
    number: u64,
    acknowledged: Instant,
    /// The nodes that did not have the key.
    missed_by: Vec<u64>,
}

/// Reads back the acknowledged writes of a run.
#[derive(Debug)]
pub(crate) struct KeyCheck<'a> {
    pub(crate) target: &'a Target,
    pub(crate) workload: &'a Workload,
    /// The start of the measurement.
    pub(crate) started: Instant,
    /// Time limit for reading a key.
    pub(crate) wait: Duration,
    pub(crate) leave: &'a CancellationToken,
}

/// The results of the rounds so far.
#[derive(Debug, Default)]
struct Found {
    result: VerifyResult,
    /// The reason why a key could not be read.
    why_unread: String,
}

impl KeyCheck<'_> {
    pub(crate) async fn verify(&self, workers: &[Worker]) -> (Verification, Losses) {
        let all: u64 = workers.iter().map(|worker| worker.acknowledged.len() as u64).sum();
        let wanted = workers.iter().flat_map(|worker| {
            worker.acknowledged.iter().map(|&(number, acknowledged)| Wanted {
                worker: worker.id,
                number,
                acknowledged,
                missed_by: Vec::new(),
            })
        });
        let parallel = if self.target.scripts().is_some() { workers.len() } else { PARALLEL_READS };
        let mut found = Found::default();
        let mut missing = self.round(wanted, parallel, &mut found).await;
        for _ in 1..ROUNDS {
            if !missing.is_empty() {
                sleep(ROUND_PAUSE).await;
                missing = self.round(missing.into_iter(), parallel, &mut found).await;
            }
        }
        let Found { mut result, why_unread } = found;
        result.lost = missing.len() as u64;
        result.checked += result.lost;
        if result.checked < all {
            let unread = all - result.checked;
            let unread = format!("{unread} of {all} keys could not be read: {why_unread}");
            if result.is_clean() {
                return (Verification::Undone(unread), Losses::default());
            }
            result.find(|| unread);
        }
        missing.sort_by_key(|wanted| wanted.acknowledged);
        for wanted in &missing {
            result.find(|| format!("{} is lost", self.describe(wanted)));
        }
        let times =
            missing.iter().map(|it| it.acknowledged.saturating_duration_since(self.started));
        (Verification::Done(result), times.collect())
    }

    /// Reads each key once, and returns the missing keys. Ends early if a key cannot be read.
    async fn round(
        &self,
        keys: impl Iterator<Item = Wanted>,
        parallel: usize,
        found: &mut Found,
    ) -> Vec<Wanted> {
        let reads = &FinalReads::new(self.target, self.wait, self.leave);
        let mut answers = stream::iter(keys.enumerate().take_while(|_| !reads.has_given_up()))
            .map(async |(turn, wanted)| {
                let get = Operation::Get { key: self.workload.key(wanted.worker, wanted.number) };
                (reads.read(&get, turn, &wanted.missed_by).await, wanted)
            })
            .buffer_unordered(parallel.max(1));
        let mut missing = Vec::new();
        while let Some((ended, mut wanted)) = answers.next().await {
            match ended {
                Ok(Answered { outcome: OpResult::Value(Some(value)), .. }) => {
                    found.result.checked += 1;
                    if value != self.workload.payload(wanted.worker, wanted.number) {
                        found.result.unexpected += 1;
                        let shown = value[..value.len().min(40)].escape_ascii();
                        let what = || format!("{} holds \"{shown}\"", self.describe(&wanted));
                        found.result.find(what);
                    }
                }
                Ok(Answered { node, .. }) => {
                    wanted.missed_by.extend(node);
                    missing.push(wanted);
                }
                Err(error) if found.why_unread.is_empty() => {
                    error.text().clone_into(&mut found.why_unread);
                }
                Err(_) => (),
            }
        }
        missing
    }

    fn describe(&self, wanted: &Wanted) -> String {
        let key = self.workload.key(wanted.worker, wanted.number);
        let node = self.target.scripts().map(|scripts| scripts.node_of(wanted.worker));
        let by = node.map(|node| format!(" by n{node}")).unwrap_or_default();
        let when = match wanted.acknowledged.checked_duration_since(self.started) {
            Some(since) => format!("at {:.2} s", since.as_secs_f64()),
            None => "in the warm-up".to_owned(),
        };
        format!("key {}, acknowledged{by} {when},", key.escape_ascii())
    }
}
