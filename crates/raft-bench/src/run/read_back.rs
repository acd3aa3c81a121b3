//! The end of a run: final reads for the history, and verification of acknowledged writes.

use std::sync::atomic::Ordering;

use chaos_files::load_report::{LoadReport, Verification};
use futures_util::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use raft_console::exit::Failure;
use tokio::time::Instant;

use super::RunState;
use crate::check::final_reads::FinalReads;
use crate::check::history::HistoryRecord;
use crate::check::worker::{Task, Worker};
use crate::check::write_once::KeyCheck;
use crate::check::{LostWriteTimes, lists, verify};
use crate::target::scripts::usage;
use crate::target::{Reads, Target};

/// Number of concurrent final reads.
const FINAL_READERS: usize = 8;

impl RunState {
    pub(super) async fn read_back(
        &self,
        workers: Vec<Worker>,
        summary: &mut LoadReport,
    ) -> Result<(), Failure> {
        let has_lists = self.plan.checks_lists();
        let reads_all_keys = self.plan.final_reads && !self.plan.write_once && !summary.gave_up;
        let has_final_reads = has_lists || reads_all_keys;
        let is_verified = has_lists || self.plan.write_once || self.plan.verify.is_some();
        self.reading_back.store(has_final_reads || is_verified, Ordering::Relaxed);
        let scripts = self.target.scripts();
        if let Some(scripts) = scripts {
            scripts.abandon_requests().await;
            summary.client_exits = Some(scripts.exits().await).filter(|exits| *exits > 0);
        }

        if has_final_reads {
            match scripts {
                Some(scripts) if has_lists => self.read_lists(scripts, workers.len()).await,
                _ => self.read_all(workers.len()).await,
            }
            summary.interrupted |= self.stop_read_back.is_cancelled();
        }
        if let Some(history_writer) = &self.history_writer {
            summary.history_error = history_writer.finish().err().map(|error| error.to_string());
        }

        if is_verified {
            summary.warmup_writes = workers.iter().map(Worker::warmup_writes).sum();
            let (verification, LostWriteTimes(lost_at_us)) = tokio::select! {
                biased;
                () = self.stop_read_back.cancelled() => {
                    summary.interrupted = true;
                    (Verification::Undone("interrupted".to_owned()), LostWriteTimes::default())
                }
                verified = self.verify(workers) => verified,
            };
            summary.verify = Some(verification);
            summary.lost_at_us = lost_at_us;
        }
        match scripts.and_then(|scripts| scripts.violation.get()) {
            Some(violation) => Err(usage(violation)),
            None => Ok(()),
        }
    }

    async fn verify(&self, workers: Vec<Worker>) -> (Verification, LostWriteTimes) {
        let workload = &self.workload;
        if self.plan.write_once {
            let target = &self.target.with_reads(Reads::default());
            let check = KeyCheck {
                target,
                workload,
                started: self.started,
                read_timeout: self.wait,
                stop_read_back: &self.stop_read_back,
                has_final_reads: self.plan.final_reads,
                counts: &self.read_counts,
            };
            return check.verify(&workers).await;
        }
        let verification = match (&self.target, self.plan.verify, &self.plan.history) {
            (Target::Scripts(_), _, Some(history)) => return lists::verify(history),
            (Target::Raft(raft), Some(wait), _) => {
                // The write timeouts may be deliberately short, so they do not apply to these
                // reads.
                match verify::verify(&raft.client().with_timeout(wait), workload, workers).await {
                    Ok(result) => Verification::Done(result),
                    Err(error) => Verification::Undone(error.to_string()),
                }
            }
            _ => Verification::Undone("verification is not supported for this system".to_owned()),
        };
        (verification, LostWriteTimes::default())
    }

    /// Reads every key and adds these reads to the history. With a built-in client they are
    /// linearizable, regardless of the configured consistency. They use fresh logical process IDs,
    /// because a worker's last operation may have an unknown outcome, and so may still be in
    /// flight.
    async fn read_all(&self, workers: usize) {
        let keys = self.workload.keys();
        let owners = if self.workload.is_owned() { workers } else { 1 };
        let owned_keys = (0..owners).flat_map(|owner| (0..keys).map(move |key| (owner, key)));
        let tasks = owned_keys.map(|(owner, key)| Task::read(&self.workload, owner, key));
        let readers = Mutex::new((workers..workers + FINAL_READERS).collect::<Vec<_>>());
        let target = self.target.with_reads(Reads::default());
        let timeout = match target.scripts() {
            Some(_) => self.wait,
            None => self.wait.max(self.plan.operation_timeout),
        };
        // Stopping or aborting the workload does not cancel these reads.
        let final_reads = FinalReads::new(&target, timeout, &self.stop_read_back);
        let reads = tasks.enumerate().map(async |(turn, task)| {
            let worker = readers.lock().pop().expect("there is one reader per concurrent read");
            let called = Instant::now();
            let result = final_reads.read(&task.operation, turn, &[]).await;
            let span = self.span(called, Instant::now());
            self.record(&HistoryRecord { worker, task: &task, span, node: None }, &result);
            readers.lock().push(worker);
        });
        stream::iter(reads).buffer_unordered(FINAL_READERS).for_each(async |()| ()).await;
    }
}
