//! A run of the benchmark, from its preparation to its summary.

pub(crate) mod clean;
mod live_report;
pub(crate) mod progress;
pub(crate) mod stop;
mod summarise;

use std::convert::Infallible;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use chaos_run::load_report::{Cluster, Verification};
use futures_util::stream::{self, StreamExt as _};
use hdrhistogram::Histogram;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::clean::WrittenKeys;
use self::progress::Progress;
use self::stop::StopHandle;
use crate::check::history::{CallSpan, HistoryRecord, Journal};
use crate::check::verify;
use crate::check::verify::Doubt;
use crate::check::worker::{Task, Worker};
use crate::load::operation::{Kind, OpError, OpResult};
use crate::load::queue::{Due, Queue, Taken};
use crate::load::workload::{Sharing, Workload};
use crate::measure::failover::{FaultEvent, FaultLog};
use crate::measure::outages::LeaderTerm;
use crate::measure::recorder::{Frame, Recorder, Success};
use crate::measure::stall;
use crate::report::summary::Summary;
use crate::target::calibration::calibrate;
use crate::target::cpu::Meter;
use crate::target::etcd::Etcd;
use crate::target::plan::{GRACE, Plan, System};
use crate::target::{Answered, Raft, Reads, Target};
use raft_console::numbers::micros;
use raft_sdk::{
    Client, ClientCertificate, ClientError, Consistency, Counters, Observer, Options, ReadFrom,
};

/// Time for which a run continues after the last expected fault.
const AFTERMATH: Duration = Duration::from_secs(1);

/// Interval at which a run checks whether it has seen all expected faults.
const LOOK: Duration = Duration::from_millis(100);

/// A run of the benchmark, from its preparation to its summary.
#[derive(Debug)]
pub struct Bench {
    pub(crate) shared: Arc<RunState>,
    pub(crate) cluster: Cluster,
    pub(crate) counters_before: Counters,
    /// Processor time that was used before the run.
    pub(crate) meter: Meter,
    workers: Vec<Worker>,
    /// Planned and actual duration of the warm-up, if it took much longer than planned.
    overrun: Option<(Duration, Duration)>,
}

/// The warm-up may exceed its planned duration by this time without a message.
const OVERRUN: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct RunState {
    pub(crate) target: Target,
    pub(crate) plan: Plan,
    /// Round-trip times of requests that the leader answered at once, in nanoseconds.
    pub(crate) round_trips: Option<Histogram<u64>>,
    workload: Workload,
    recorder: Arc<Mutex<Recorder>>,
    journal: Option<Journal>,
    written: Option<WrittenKeys>,
    pub(crate) started: Instant,
    /// The same moment on the monotonic clock of the machine.
    pub(crate) started_mono_us: u64,
    /// Cancelled when no new operation may start.
    pub(crate) stop: CancellationToken,
    /// Cancelled when the operations in flight must end, too.
    abort: CancellationToken,
    /// Whether the run is reading its writes back.
    pub(crate) reading_back: Arc<AtomicBool>,
    /// Cancelled when the run must stop reading back.
    leave: CancellationToken,
    /// Whether the run ended because it had seen all expected faults.
    pub(crate) saw_faults: AtomicBool,
}

/// A phase of a run: the warm-up or the measurement.
#[derive(Debug)]
struct Phase {
    started: Instant,
    duration: Option<Duration>,
    requests: Option<u64>,
    begun: AtomicU64,
    /// The due operations of an open loop.
    queue: Option<Queue>,
}

impl Bench {
    /// Prepares a run: finds the cluster within `wait`, opens the session and the connections, and
    /// runs the warm-up. The measurement starts when this function returns.
    pub async fn prepare(
        options: Options,
        plan: Plan,
        wait: Duration,
    ) -> Result<Self, ClientError> {
        Self::prepare_with(options, None, plan, wait).await
    }

    /// Like [`Bench::prepare`], for a cluster that uses TLS.
    pub async fn prepare_with(
        options: Options,
        certificate: Option<ClientCertificate>,
        plan: Plan,
        wait: Duration,
    ) -> Result<Self, ClientError> {
        Self::prepare_to_clean(options, certificate, plan, wait, None).await
    }

    /// Like [`Bench::prepare_with`], and notes the keys that the warm-up and the run write. Internal.
    #[doc(hidden)]
    pub async fn prepare_to_clean(
        options: Options,
        certificate: Option<ClientCertificate>,
        plan: Plan,
        wait: Duration,
        written: Option<WrittenKeys>,
    ) -> Result<Self, ClientError> {
        let mut frame = Frame {
            started: Instant::now(),
            leader_term: None,
            mix: plan.shape.mix.clone(),
            gap_min: plan.gap_min,
            interval: plan.interval,
            open_loop: plan.pace.is_some(),
        };
        let recorder = Arc::new(Mutex::new(Recorder::new(frame.clone())));
        let witness = Arc::clone(&recorder);
        let observer = Observer::new(move |attempt| {
            if attempt.fault.is_some() {
                lock(&witness).fault(Instant::now(), attempt.write, attempt.term);
            }
        });
        let target = match plan.system {
            System::Raft => {
                let options = Options { observer: Some(observer), ..options };
                let client = Client::with_certificate(options, certificate);
                Target::Raft(Raft { client, reads: plan.reads })
            }
            System::Etcd => Target::Etcd(Box::new(Etcd::new(options, plan.reads))),
        };
        let cluster = target.ready(wait).await?;
        let (leader, term) = (cluster.leader, cluster.term);
        frame.leader_term = (leader != 0).then_some(LeaderTerm { leader, term });
        let round_trips = calibrate(&target, plan.workers(), plan.calibration).await;
        let mut shared = RunState {
            workload: plan.workload(),
            target,
            round_trips,
            journal: None,
            written,
            recorder,
            started: frame.started,
            started_mono_us: 0,
            stop: CancellationToken::new(),
            abort: CancellationToken::new(),
            reading_back: Arc::default(),
            leave: CancellationToken::new(),
            saw_faults: AtomicBool::new(false),
            plan,
        };
        let mut workers: Vec<Worker> = (0..shared.plan.workers()).map(Worker::new).collect();
        let (warmup, mut overrun) = (shared.plan.warmup, None);
        if !warmup.is_zero() {
            let arc = Arc::new(shared);
            let began = Instant::now();
            workers = Self::warm_up(&arc, workers, warmup).await;
            let took = began.elapsed();
            overrun = (warmup + OVERRUN < took).then_some((warmup, took));
            shared = Arc::into_inner(arc).expect("the workers have ended");
            frame.leader_term = shared.recorder().leader_term().or(frame.leader_term);
        }
        let counters_before = shared.target.counters();
        let meter = shared.target.meter().await;
        (frame.started, shared.started_mono_us) = (Instant::now(), monotonic_us());
        shared.started = frame.started;
        *shared.recorder() = Recorder::new(frame);
        Ok(Self { shared: Arc::new(shared), cluster, counters_before, meter, workers, overrun })
    }

    /// Creates the file for the history, if the plan contains a path for it.
    pub fn open_history(&mut self) -> io::Result<()> {
        let Some(path) = self.shared.plan.history.clone() else { return Ok(()) };
        let journal = Journal::create(&path)?;
        let shared = Arc::get_mut(&mut self.shared).expect("the run has not begun");
        shared.journal = Some(journal);
        Ok(())
    }

    async fn warm_up(shared: &Arc<RunState>, workers: Vec<Worker>, lasts: Duration) -> Vec<Worker> {
        let started = Instant::now();
        let phase = Arc::new(Phase {
            started,
            duration: Some(lasts),
            requests: None,
            begun: AtomicU64::new(0),
            queue: shared.queue(started, None, Some(lasts)),
        });
        let mut workers = Self::work(shared, &phase, workers).await;
        workers.iter_mut().for_each(Worker::end_warmup);
        workers
    }

    /// Runs all workers until the phase is over.
    async fn work(shared: &Arc<RunState>, phase: &Arc<Phase>, workers: Vec<Worker>) -> Vec<Worker> {
        let mut tasks = JoinSet::new();
        for mut worker in workers {
            let (shared, phase) = (Arc::clone(shared), Arc::clone(phase));
            tasks.spawn(async move {
                shared.work(&phase, &mut worker).await;
                worker
            });
        }
        let mut workers = tasks.join_all().await;
        workers.sort_by_key(|worker| worker.id);
        workers
    }

    /// Planned and actual duration of the warm-up, if it took much longer than planned.
    pub fn overrun(&self) -> Option<(Duration, Duration)> {
        self.overrun
    }

    /// Endpoints that belong to no known member, so that the run does not read from them. Empty if
    /// all reads go to the leader.
    pub fn strange_endpoints(&self) -> Vec<String> {
        match &self.shared.target {
            Target::Raft(Raft { client, reads }) if reads.from != ReadFrom::Leader => {
                client.strange_endpoints()
            }
            Target::Raft(_) | Target::Etcd(_) => Vec::new(),
        }
    }

    /// The client that sends the load. `None` if the system under load is etcd.
    pub fn client(&self) -> Option<&Client> {
        match &self.shared.target {
            Target::Raft(Raft { client, .. }) => Some(client),
            Target::Etcd(_) => None,
        }
    }

    /// Returns a function that reads the event log of the chaos run, and returns all faults since
    /// the start of the run.
    pub fn watch_faults(&self) -> impl FnMut() -> Vec<FaultEvent> + Send + use<> {
        let RunState { plan, started_mono_us, .. } = &*self.shared;
        let mut log = plan.events.clone().map(|path| FaultLog::new(path, *started_mono_us));
        move || log.as_mut().map_or_else(Vec::new, |log| log.read().to_vec())
    }

    /// The cluster as it was before the run.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns a handle that can end the run early.
    pub fn stop_handle(&self) -> StopHandle {
        let RunState { stop, abort, leave, reading_back, .. } = &*self.shared;
        StopHandle {
            stop: stop.clone(),
            abort: abort.clone(),
            leave: leave.clone(),
            reading_back: Arc::clone(reading_back),
        }
    }

    /// The former name of [`Bench::stop_handle`].
    #[deprecated(note = "renamed to `stop_handle`")]
    pub fn brake(&self) -> StopHandle {
        self.stop_handle()
    }

    /// Returns a function that reports the progress of the run.
    pub fn watch(&self) -> impl Fn() -> Progress + Send + use<> {
        let shared = Arc::clone(&self.shared);
        move || shared.progress()
    }

    /// Internal, for `chaos-ctl run`: returns a function that reports the times without an
    /// acknowledged write that have ended since its last call, as a line of JSON.
    #[doc(hidden)]
    pub fn watch_gaps(&self) -> impl FnMut() -> String + Send + use<> {
        let (shared, mut reported) = (Arc::clone(&self.shared), 0);
        move || shared.new_gaps(&mut reported)
    }

    /// Runs all operations, reads the acknowledged writes back if the plan requires it, and returns
    /// the summary.
    pub async fn run(mut self) -> Summary {
        let plan = &self.shared.plan;
        let phase = Arc::new(Phase {
            started: self.shared.started,
            duration: plan.duration,
            requests: plan.requests,
            begun: AtomicU64::new(0),
            queue: self.shared.queue(self.shared.started, plan.requests, plan.duration),
        });
        let workers = std::mem::take(&mut self.workers);
        let workers = tokio::select! {
            workers = Self::work(&self.shared, &phase, workers) => workers,
            never = self.shared.give_up() => match never {},
            never = self.shared.count_faults() => match never {},
            never = watch_stop(phase.queue.as_ref()) => match never {},
            never = self.shared.watch_itself() => match never {},
            never = live_report::send(&self.shared) => match never {},
        };
        if let Some(queue) = &phase.queue {
            let dropped = queue.finish().await;
            let mut recorder = self.shared.recorder();
            recorder.dropped += dropped;
            // With a rate, the last operation may end long before the run.
            if let Some(duration) = phase.duration {
                recorder.lasts_until = Instant::now().min(phase.started + duration);
            }
        }
        self.shared.recorder().finish();
        let cpu = self.meter.read();
        let events = self.shared.plan.events.as_ref();
        let elapsed = self.shared.recorder().elapsed();
        let events = events.map(|path| {
            let mut events = FaultLog::new(path.clone(), self.shared.started_mono_us);
            events.read().iter().filter(|event| event.at <= elapsed).cloned().collect()
        });
        let mut summary = self.summarise(events.unwrap_or_default(), cpu);
        if self.shared.plan.final_reads && !summary.gave_up {
            self.shared.reading_back.store(true, Ordering::Relaxed);
            self.shared.read_all(workers.len()).await;
            summary.interrupted |= self.shared.leave.is_cancelled();
        }
        if let Some(journal) = &self.shared.journal {
            summary.history_error = journal.finish().err().map(|error| error.to_string());
        }
        if let Some(wait) = self.shared.plan.verify {
            self.shared.reading_back.store(true, Ordering::Relaxed);
            summary.warmup_writes = workers.iter().map(Worker::warmup_writes).sum();
            summary.verify = Some(tokio::select! {
                verdict = self.verify(workers, wait) => verdict,
                () = self.shared.leave.cancelled() => {
                    summary.interrupted = true;
                    Verification::Undone("interrupted".to_owned())
                }
            });
        }
        summary
    }

    async fn verify(&self, workers: Vec<Worker>, wait: Duration) -> Verification {
        let Target::Raft(Raft { client, .. }) = &self.shared.target else {
            return Verification::Undone("the bench cannot verify this system".to_owned());
        };
        // The timeouts of the writes do not apply to these reads, because they may be very short on
        // purpose.
        let client = client.with_timeout(wait);
        let checked = verify::verify(&client, &self.shared.workload, workers).await;
        checked.map_or_else(|error| Verification::Undone(error.to_string()), Verification::Done)
    }
}

/// Number of final reads in parallel.
const FINAL_READERS: usize = 8;

impl Plan {
    /// Number of operations that can be in flight at once. Each of them has its own [`Worker`], so a
    /// pipeline of 10 multiplies the workers by 10.
    pub(crate) fn workers(&self) -> usize {
        let needed = usize::try_from(self.requests.unwrap_or(u64::MAX)).unwrap_or(usize::MAX);
        self.concurrency.saturating_mul(self.pipeline.max(1)).min(needed)
    }

    fn workload(&self) -> Workload {
        let sharing = match (self.verify.is_some(), self.history.is_some()) {
            (true, _) => Sharing::Nobody,
            (false, true) => Sharing::Workers,
            (false, false) => Sharing::Runs,
        };
        Workload::new(self.shape.clone(), self.workers(), sharing, rand::random())
    }
}

impl RunState {
    /// Runs the operations of a worker, each after the end of the previous operation.
    async fn work(&self, phase: &Phase, worker: &mut Worker) {
        match &phase.queue {
            None => {
                while let Some(now) = self.claim(phase) {
                    self.operate(phase, worker, now, now).await;
                }
            }
            Some(queue) => {
                let wait = async || queue.take().await.expect("a timer can be waited for");
                while let Some(Taken { wanted, dropped }) = wait().await {
                    self.recorder().dropped += dropped;
                    self.operate(phase, worker, wanted, Instant::now()).await;
                }
            }
        }
    }

    /// Reads every key, and adds these reads to the history. They are linearizable, whatever the
    /// plan says about reads. They belong to new processes in the history, because the last
    /// operation of a worker may have an unknown outcome.
    async fn read_all(&self, workers: usize) {
        let keys = self.workload.shape.keys;
        let owners = if self.workload.is_owned() { workers } else { 1 };
        let numbers = (0..owners).flat_map(|owner| (0..keys).map(move |key| (owner, key)));
        let tasks = numbers.map(|(owner, key)| Task::read(&self.workload, owner, key));
        let readers = Mutex::new((workers..workers + FINAL_READERS).collect::<Vec<_>>());
        let target = self.target.reading(Reads::default());
        let lock = || readers.lock().unwrap_or_else(PoisonError::into_inner);
        let reads = tasks.map(async |task| {
            let reader = lock().pop().expect("there are as many as read at the same time");
            let within = self.plan.operation_timeout;
            let called = self.since_start(Instant::now());
            // The end of the load, even an abrupt one, is no reason to give up these reads.
            let ended = target.execute(&task.operation, within, &self.leave).await;
            let span = CallSpan { called, returned: self.since_start(Instant::now()) };
            if let Some(journal) = &self.journal {
                journal.add(
                    &self.workload,
                    &HistoryRecord { worker: reader, task: &task, span },
                    &ended,
                );
            }
            lock().push(reader);
        });
        stream::iter(reads).buffer_unordered(FINAL_READERS).for_each(async |()| ()).await;
    }

    /// Nanoseconds since the start of the run.
    fn since_start(&self, at: Instant) -> u64 {
        let since = at.saturating_duration_since(self.started);
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
    }

    /// Runs an operation: chooses it, sends it, and records its result.
    async fn operate(&self, phase: &Phase, worker: &mut Worker, wanted: Instant, sent: Instant) {
        let task = worker.next(&self.workload);
        let kind = task.kind();
        let highest = {
            let mut recorder = self.recorder();
            recorder.begin(kind, wanted, sent);
            recorder.highest
        };
        let within = self.time_for_one(phase, sent);
        self.written.iter().for_each(|keys| keys.begin(&task.operation));
        let ended = self.target.execute(&task.operation, within, &self.abort).await;
        self.written.iter().for_each(|keys| keys.end(&task.operation, &ended));
        let now = Instant::now();
        if let Some(journal) = &self.journal {
            let span = CallSpan { called: self.since_start(sent), returned: self.since_start(now) };
            journal.add(
                &self.workload,
                &HistoryRecord { worker: worker.id, task: &task, span },
                &ended,
            );
        }
        match ended {
            Ok(Answered { outcome, leader_term, attempts, index, .. }) => {
                let is_miss = matches!(outcome, OpResult::Value(None) | OpResult::Mismatch(_));
                let success = Success { wanted, sent, attempts, leader_term, is_miss };
                let fresh = self.plan.reads.consistency == Consistency::Linearizable;
                let is_fresh = fresh || kind != Kind::Get;
                {
                    let mut recorder = self.recorder();
                    recorder.done(now, kind, &success);
                    if is_fresh {
                        recorder.index(now, highest, index.unwrap_or(0));
                    }
                }
                if is_fresh {
                    worker.done(&self.workload, &task, &outcome);
                }
            }
            Err(mut error) => {
                if within < self.plan.operation_timeout {
                    let silence = self.recorder().pending_for(now);
                    error = cut_short(error, now.saturating_duration_since(sent), silence);
                }
                let unknown = matches!(error, OpError::Unknown(_));
                let doubt = if unknown { Doubt::Unknown } else { Doubt::Failed };
                worker.doubt(&self.workload, &task, doubt);
                self.recorder().missed(now, kind, sent, error);
            }
        }
    }

    /// The timeout of an operation that is sent now. It is limited so that the operation cannot
    /// delay the end of the run. An operation that is sent late still gets the whole timeout.
    /// Otherwise all operations would time out at once as soon as all workers were late.
    fn time_for_one(&self, phase: &Phase, now: Instant) -> Duration {
        let all = self.plan.operation_timeout;
        phase.duration.map_or(all, |duration| {
            let end = phase.started + duration + GRACE.min(all);
            all.min(end.saturating_duration_since(now))
        })
    }

    /// The due operations of a phase, if the run is an open loop.
    fn queue(
        &self,
        started: Instant,
        requests: Option<u64>,
        duration: Option<Duration>,
    ) -> Option<Queue> {
        let plan = &self.plan;
        let due = Due {
            pace: plan.pace?,
            seed: plan.shape.seed,
            requests,
            duration,
            time_limit: plan.operation_timeout,
        };
        let queue = Queue::new(started, due, self.stop.clone());
        Some(queue.expect("a timer costs one file descriptor"))
    }

    /// Records regularly that this program is running.
    async fn watch_itself(&self) -> Infallible {
        loop {
            let now = Instant::now();
            self.recorder().look(now, stall::machine_slept());
            sleep(stall::LOOK).await;
        }
    }

    /// Aborts the run if no operation has succeeded for too long.
    async fn give_up(&self) -> Infallible {
        loop {
            let silence = self.recorder().pending_for(Instant::now());
            let left = self.plan.give_up.saturating_sub(silence);
            if left.is_zero() {
                self.recorder().gave_up = true;
                self.abort.cancel();
                self.stop.cancel();
                return std::future::pending().await;
            }
            sleep(left).await;
        }
    }

    /// Ends the run after it has seen all expected faults.
    async fn count_faults(&self) -> Infallible {
        let Some(wanted) = self.plan.faults else { return std::future::pending().await };
        loop {
            sleep(LOOK).await;
            let seen = self.recorder().primary().changes.len() as u64;
            if wanted <= seen {
                sleep(AFTERMATH).await;
                self.saw_faults.store(true, Ordering::Relaxed);
                self.stop.cancel();
                return std::future::pending().await;
            }
        }
    }

    /// Claims the right to send another operation. Returns the current time, or `None` if the phase
    /// is over.
    fn claim(&self, phase: &Phase) -> Option<Instant> {
        let now = Instant::now();
        let elapsed = now.saturating_duration_since(phase.started);
        if phase.duration.is_some_and(|limit| limit <= elapsed) || self.stop.is_cancelled() {
            return None;
        }
        let number = phase.begun.fetch_add(1, Ordering::Relaxed);
        phase.requests.is_none_or(|requests| number < requests).then_some(now)
    }

    pub(crate) fn recorder(&self) -> MutexGuard<'_, Recorder> {
        lock(&self.recorder)
    }
}

/// The error of an operation that had less time than planned, because the run ended. If the cluster
/// completed other operations for most of this time, the end of the run is the reason. `silence` is
/// the time since the last successful operation.
fn cut_short(error: OpError, waited: Duration, silence: Duration) -> OpError {
    match error {
        OpError::Failed(_) if silence < waited / 2 => {
            OpError::Failed("the run ended before an answer came".to_owned())
        }
        error => error,
    }
}

async fn watch_stop(queue: Option<&Queue>) -> Infallible {
    if let Some(queue) = queue {
        queue.watch_stop().await;
    }
    std::future::pending().await
}

fn lock(recorder: &Mutex<Recorder>) -> MutexGuard<'_, Recorder> {
    recorder.lock().unwrap_or_else(PoisonError::into_inner)
}

fn monotonic_us() -> u64 {
    use nix::time::{ClockId, clock_gettime};
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).map(Duration::from).unwrap_or_default();
    micros(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cluster is the reason only if it completed no other operations.
    #[test]
    fn the_end_of_the_run_is_not_blamed_on_the_cluster() {
        let second = Duration::from_secs(1);
        let no_leader = || OpError::Failed("no leader was found in 6s".to_owned());
        let ended = OpError::Failed("the run ended before an answer came".to_owned());
        assert_eq!(cut_short(no_leader(), 6 * second, second), ended);
        assert_eq!(cut_short(no_leader(), 6 * second, 5 * second), no_leader());
        let refused = OpError::Refused("the command is too large".to_owned());
        assert_eq!(cut_short(refused.clone(), 6 * second, second), refused);
    }
}
