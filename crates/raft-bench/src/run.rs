//! A benchmark run, from preparation to read-back.
//!
//! [`Bench::prepare`] discovers the cluster and runs the warm-up. [`Bench::measure`] then spawns a
//! task for each worker. A worker chooses an operation, sends it to the [`Target`], and passes the
//! result to the shared [`Recorder`]. Monitors run alongside the workers, and may stop the run
//! early. Once all workers have finished, the caller summarises [`Bench::measurement`], and
//! [`Bench::read_back`] checks the writes.

mod final_lists;
mod live_report;
pub(crate) mod measurement;
pub(crate) mod prepare;
pub(crate) mod progress;
pub(crate) mod quorum_probe;
mod read_back;
mod stage;
pub(crate) mod stop;

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use chaos_files::clock::monotonic_us;
use chaos_files::load_report::{Cluster, LoadReport};
use chaos_files::progress::is_rest;
use futures_util::future::BoxFuture;
use hdrhistogram::Histogram;
use parking_lot::{Mutex, MutexGuard};
use raft_console::exit::Failure;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::progress::Progress;
use self::stage::Stage;
use self::stop::StopHandle;
use crate::check::final_reads::ReadCounts;
use crate::check::history::{CallSpan, HistoryRecord, HistoryWriter};
use crate::check::verify::UnackedOutcome;
use crate::check::worker::Worker;
use crate::load::operation::{Kind, OpError, OpResult};
use crate::load::queue::DueOperation;
use crate::load::workload::Workload;
use crate::measure::omission::{Completion, Sender};
use crate::measure::recorder::{Recorder, Success};
use crate::measure::stall;
use crate::target::cpu::CpuMeter;
use crate::target::plan::{GRACE, Plan};
use crate::target::scripts::RETRY_BACKOFF;
use crate::target::{OpResponse, Target};
use raft_sdk::{Client, Consistency, Counters, ReadFrom};

/// How long a run continues after the last expected fault.
const POST_FAULT_DURATION: Duration = Duration::from_secs(1);

/// Interval at which a run checks whether it has seen all expected faults.
const FAULT_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Interval at which a run checks for missing permissions.
const PERMISSION_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A benchmark run, from preparation to read-back.
#[derive(Debug)]
pub struct Bench {
    pub(crate) shared: Arc<RunState>,
    pub(crate) cluster: Cluster,
    pub(crate) counters_before: Counters,
    /// CPU time used before the run.
    pub(crate) meter: CpuMeter,
    /// Whether the requests went to the leader itself at the start.
    reaches_leader: bool,
    workers: Vec<Worker>,
    /// Planned and actual duration of the warm-up, if it took much longer than planned.
    overrun: Option<(Duration, Duration)>,
}

#[derive(Debug)]
pub(crate) struct RunState {
    pub(crate) target: Target,
    pub(crate) plan: Plan,
    /// Timeout for a read after the workload.
    wait: Duration,
    /// Round-trip times of requests that the leader serves locally, in nanoseconds.
    pub(crate) round_trips: Option<Histogram<u64>>,
    workload: Workload,
    recorder: Arc<Mutex<Recorder>>,
    history_writer: Option<HistoryWriter>,
    pub(crate) started: Instant,
    /// The same instant on the machine's monotonic clock.
    pub(crate) started_mono_us: u64,
    /// The same instant in wall-clock time.
    started_at: SystemTime,
    /// Cancelled when no new operation may start.
    pub(crate) stop: CancellationToken,
    /// Cancelled to abort in-flight operations too.
    abort: CancellationToken,
    /// Whether the run is reading its writes back.
    pub(crate) reading_back: Arc<AtomicBool>,
    read_counts: ReadCounts,
    /// Cancelled when the run must stop reading back.
    stop_read_back: CancellationToken,
    /// Whether the run ended because it had seen all expected faults.
    pub(crate) saw_faults: AtomicBool,
}

impl Bench {
    /// Creates the history file, if the plan specifies one.
    pub fn open_history(&mut self) -> io::Result<()> {
        let Some(path) = self.shared.plan.history.clone() else { return Ok(()) };
        let history_writer = HistoryWriter::create(&path)?;
        let shared = Arc::get_mut(&mut self.shared).expect("the run has not started");
        shared.history_writer = Some(history_writer);
        Ok(())
    }

    /// Starts all workers, and returns them once the stage has completed.
    fn run_workers(
        shared: &Arc<RunState>,
        stage: &Arc<Stage>,
        workers: Vec<Worker>,
    ) -> BoxFuture<'static, Vec<Worker>> {
        let mut tasks = JoinSet::new();
        for mut worker in workers {
            let shared = Arc::clone(shared);
            let stage = Arc::clone(stage);
            tasks.spawn(async move {
                shared.run_worker(&stage, &mut worker).await;
                worker
            });
        }
        Box::pin(async {
            let mut workers = tasks.join_all().await;
            workers.sort_unstable_by_key(|worker| worker.id);
            workers
        })
    }

    /// Planned and actual duration of the warm-up, if it took much longer than planned.
    pub fn overrun(&self) -> Option<(Duration, Duration)> {
        self.overrun
    }

    /// The endpoints that do not belong to any known member. The run does not read from them. Empty
    /// if all reads go to the leader.
    pub fn strange_endpoints(&self) -> Vec<String> {
        match &self.shared.target {
            Target::Raft(raft) if raft.reads.from != ReadFrom::Leader => {
                raft.client().strange_endpoints()
            }
            Target::Raft(_) | Target::Etcd(_) | Target::Scripts(_) => Vec::new(),
        }
    }

    /// The client for the first connection. `None` if another system is under test.
    pub fn client(&self) -> Option<&Client> {
        match &self.shared.target {
            Target::Raft(raft) => Some(raft.client()),
            Target::Etcd(_) | Target::Scripts(_) => None,
        }
    }

    /// The settings, with their durations clamped to the supported range.
    pub fn plan(&self) -> &Plan {
        &self.shared.plan
    }

    /// The start of the run on the machine's monotonic clock.
    pub fn started_mono_us(&self) -> u64 {
        self.shared.started_mono_us
    }

    /// The cluster as it was before the run.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The prefix of this run's keys. [`Bench::measure`] leaves them in the store.
    pub fn key_prefix(&self) -> String {
        self.shared.workload.stored_prefix()
    }

    /// Returns a handle that can stop the run early.
    pub fn stop_handle(&self) -> StopHandle {
        let RunState { stop, abort, stop_read_back, reading_back, .. } = &*self.shared;
        StopHandle {
            stop: stop.clone(),
            abort: abort.clone(),
            stop_read_back: stop_read_back.clone(),
            reading_back: Arc::clone(reading_back),
        }
    }

    /// Returns a function that reports the progress of the run.
    pub fn watch(&self) -> impl Fn() -> Progress + Send + use<> {
        let shared = Arc::clone(&self.shared);
        move || shared.progress()
    }

    /// Returns a function that reports the completed and the planned reads of write-once
    /// keys, once the run reads them back.
    pub fn watch_final_reads(&self) -> impl Fn() -> Option<[u64; 2]> + Send + use<> {
        let shared = Arc::clone(&self.shared);
        move || shared.read_counts.get()
    }

    /// Runs all operations.
    pub async fn measure(&mut self) {
        let stage = Arc::new(Stage::measurement(&self.shared));
        let workers = std::mem::take(&mut self.workers);
        self.workers = tokio::select! {
            workers = Self::run_workers(&self.shared, &stage, workers) => workers,
            never = self.shared.abort_on_stall() => never,
            never = self.shared.stop_on_permission_denied() => never,
            never = self.shared.stop_after_faults() => never,
            never = stage.watch_stop() => never,
            never = self.shared.detect_stalls() => never,
            never = quorum_probe::watch(&self.shared) => never,
            never = live_report::send(&self.shared) => never,
        };

        for queue in &stage.queues {
            let dropped = queue.finish().await;
            let mut recorder = self.shared.recorder();
            recorder.dropped += dropped;
            // With a rate, the last operation may end long before the run.
            if let Some(duration) = stage.duration {
                recorder.earliest_end = Instant::now().min(stage.started + duration);
            }
        }
        self.shared.recorder().finish();
    }

    /// Completes the history, reads the acknowledged writes back if the plan requires it, and adds
    /// the results to the summary. Returns a usage error if a client program violated the
    /// protocol. The run then has no valid results.
    pub async fn read_back(self, summary: &mut LoadReport) -> Result<(), Failure> {
        self.shared.read_back(self.workers, summary).await
    }
}

impl RunState {
    /// Runs a worker's operations sequentially.
    async fn run_worker(&self, stage: &Stage, worker: &mut Worker) {
        if let Some(scripts) = self.target.scripts()
            && scripts.running() <= worker.id
        {
            let starting = Box::pin(scripts.start_when_needed(worker.id));
            if stage.draining.run_until_cancelled(starting).await.is_none() {
                return;
            }
        }
        let is_reader = self.workload.is_reader(worker.id);
        // All operations of the worker share this future. A new future for each operation would
        // have to join and leave the token's list of waiters.
        let mut aborted = pin!(self.abort.cancelled());
        match stage.queue(is_reader) {
            None => {
                while let Some(now) = self.claim(stage) {
                    self.run_operation(stage, worker, now, now, aborted.as_mut()).await;
                }
            }
            Some(queue) => {
                let longest_gap = || self.recorder().longest_gap(Instant::now());
                let wait =
                    async || queue.take(longest_gap).await.expect("waiting on a timer cannot fail");
                while let Some(DueOperation { due_at, dropped }) = wait().await {
                    self.recorder().dropped += dropped;
                    if is_reader || !self.is_resting() {
                        self.run_operation(stage, worker, due_at, Instant::now(), aborted.as_mut())
                            .await;
                    }
                }
            }
        }
        stage.draining.cancel();
    }

    fn is_resting(&self) -> bool {
        self.plan.has_rests && is_rest(monotonic_us())
    }

    /// The invocation and response times, for the history.
    fn span(&self, called: Instant, returned: Instant) -> CallSpan {
        let since_start = |at: Instant| {
            let since = at.saturating_duration_since(self.started);
            u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
        };
        CallSpan { called: since_start(called), returned: since_start(returned) }
    }

    /// Adds an operation to the history, if the run has a history.
    fn record(&self, record: &HistoryRecord<'_>, result: &Result<OpResponse, OpError>) {
        if let Some(history_writer) = &self.history_writer {
            history_writer.add(&self.workload, record, result);
        }
    }

    /// Runs an operation: chooses it, sends it, and records its result.
    async fn run_operation(
        &self,
        stage: &Stage,
        worker: &mut Worker,
        due_at: Instant,
        sent: Instant,
        aborted: impl Future<Output = ()>,
    ) {
        let task = worker.next(&self.workload);
        let kind = task.kind();
        let highest_index = {
            let mut recorder = self.recorder();
            recorder.record_start(kind, due_at, sent);
            recorder.highest_index
        };

        let timeout = self.operation_timeout(stage, sent);
        if let Some(keys) = &self.plan.written {
            keys.record_start(&task.operation);
        }
        let client = self.plan.client_of(worker.id);
        let result = self.target.execute(client, &task.operation, timeout, aborted).await;
        if let Some(keys) = &self.plan.written {
            keys.record_result(&task.operation, &result);
        }

        let now = Instant::now();
        let node = self.target.scripts().map(|scripts| scripts.node_of(worker.id));
        let span = self.span(sent, now);
        self.record(&HistoryRecord { worker: worker.id, task: &task, span, node }, &result);
        self.record_node_write(worker.id, kind, result.is_ok());
        let sender = Sender { id: worker.id, is_reader: self.workload.is_reader(worker.id) };
        match result {
            Ok(OpResponse { outcome, leader_term, attempts, index, .. }) => {
                let is_miss = matches!(
                    outcome,
                    OpResult::Value(None) | OpResult::Mismatch(_) | OpResult::Differs
                );
                let success = Success { due_at, sent, attempts, leader_term, is_miss };
                // A stale read may return an old index and an old value, so neither is checked.
                let is_fresh =
                    self.plan.reads.consistency == Consistency::Linearizable || kind != Kind::Get;
                {
                    let mut recorder = self.recorder();
                    recorder.record_success(now, kind, &success);
                    recorder.record_wait(sender, sent, now, Completion::Success(kind));
                    if is_fresh {
                        recorder.record_index(now, highest_index, index.unwrap_or(0));
                    }
                }
                if is_fresh {
                    worker.record_success(&self.workload, &task, &outcome);
                }
            }
            Err(mut error) => {
                if timeout < self.plan.operation_timeout {
                    let since_success = self.recorder().pending_for(now);
                    error =
                        end_of_run_error(error, now.saturating_duration_since(sent), since_success);
                }
                let unknown = matches!(error, OpError::Unknown(_));
                let outcome =
                    if unknown { UnackedOutcome::Unknown } else { UnackedOutcome::Failed };
                worker.record_error(&self.workload, &task, outcome);
                self.recorder().record_error(now, kind, sent, &error);
                let completion = if error.is_rejection() {
                    Completion::Rejection
                } else {
                    Completion::NoResponse
                };
                self.recorder().record_wait(sender, sent, now, completion);
                self.on_client_error().await;
            }
        }
    }

    /// Counts the write of a client program for the supervisor, which looks for partial outages.
    fn record_node_write(&self, worker: usize, kind: Kind, is_ok: bool) {
        if let Some(scripts) = self.target.scripts()
            && !kind.is_read()
            && let Some(recent) = &mut self.recorder().recent
        {
            recent.record_node_write(worker % scripts.nodes, is_ok);
        }
    }

    /// Aborts the run if a client program has violated the protocol, and otherwise backs off. The
    /// built-in clients already back off between attempts.
    async fn on_client_error(&self) {
        let Some(scripts) = self.target.scripts() else { return };
        if scripts.has_protocol_violation() {
            self.stop.cancel();
            self.abort.cancel();
            self.stop_read_back.cancel();
        }
        self.stop.run_until_cancelled(sleep(RETRY_BACKOFF)).await;
    }

    /// The timeout for an operation sent now, capped at the end of the run plus a grace period. It
    /// is measured from the actual send time, not the scheduled one. Otherwise, every operation
    /// would time out immediately once all workers fell behind.
    fn operation_timeout(&self, stage: &Stage, now: Instant) -> Duration {
        let timeout = self.plan.operation_timeout;
        let Some(duration) = stage.duration else { return timeout };
        let until_end = (stage.started + duration).saturating_duration_since(now);
        // A system that is known to be slow gets more time.
        let grace = GRACE.max(2 * self.recorder().latency_max);
        timeout.min(until_end + grace)
    }

    /// Periodically records that this process is running.
    async fn detect_stalls(&self) -> ! {
        loop {
            let now = Instant::now();
            self.recorder().record_clocks(now, stall::total_suspend_time());
            sleep(stall::CHECK_INTERVAL).await;
        }
    }

    /// Aborts the run if no operation has succeeded for too long.
    async fn abort_on_stall(&self) -> ! {
        loop {
            let since_success = self.recorder().pending_for(Instant::now());
            let remaining = self.plan.give_up.saturating_sub(since_success);
            if remaining.is_zero() {
                self.recorder().gave_up = true;
                self.abort.cancel();
                self.stop.cancel();
                std::future::pending::<!>().await;
            }
            sleep(remaining).await;
        }
    }

    /// Stops the run if the user does not have permission for its keys.
    async fn stop_on_permission_denied(&self) -> ! {
        loop {
            sleep(PERMISSION_CHECK_INTERVAL).await;
            let mut recorder = self.recorder();
            if recorder.is_permission_denied() {
                recorder.gave_up = true;
                self.stop.cancel();
            }
        }
    }

    /// Stops the run after it has seen all expected faults.
    async fn stop_after_faults(&self) -> ! {
        let Some(expected) = self.plan.faults else { std::future::pending::<!>().await };
        loop {
            sleep(FAULT_CHECK_INTERVAL).await;
            let seen = self.recorder().primary().changes.len() as u64;
            if expected <= seen {
                sleep(POST_FAULT_DURATION).await;
                self.saw_faults.store(true, Ordering::Relaxed);
                self.stop.cancel();
                std::future::pending::<!>().await;
            }
        }
    }

    /// Claims the next operation. Returns the current time, or `None` if the stage has finished.
    fn claim(&self, stage: &Stage) -> Option<Instant> {
        let now = Instant::now();
        let elapsed = now.saturating_duration_since(stage.started);
        if stage.duration.is_some_and(|limit| limit <= elapsed) || self.stop.is_cancelled() {
            return None;
        }
        let number = stage.claimed.fetch_add(1, Ordering::Relaxed);
        stage.requests.is_none_or(|requests| number < requests).then_some(now)
    }

    pub(crate) fn recorder(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock()
    }
}

/// The error for an operation whose timeout was cut short by the end of the run. If the cluster was
/// completing other operations for most of that time, the error blames the end of the run.
/// `since_success` is the time since the last success.
fn end_of_run_error(error: OpError, waited: Duration, since_success: Duration) -> OpError {
    match error {
        OpError::Failed(_) if since_success < waited / 2 => {
            OpError::Failed("the run ended before a response arrived".to_owned())
        }
        error => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cluster is blamed only if it completed no other operations.
    #[test]
    fn the_end_of_the_run_is_not_blamed_on_the_cluster() {
        let second = Duration::from_secs(1);
        let no_leader = || OpError::Failed("no leader was found in 6s".to_owned());
        let result = OpError::Failed("the run ended before a response arrived".to_owned());
        assert_eq!(end_of_run_error(no_leader(), 6 * second, second), result);
        assert_eq!(end_of_run_error(no_leader(), 6 * second, 5 * second), no_leader());
        let rejected = OpError::Rejected("the command is too large".to_owned());
        assert_eq!(end_of_run_error(rejected.clone(), 6 * second, second), rejected);
    }
}
