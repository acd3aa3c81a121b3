//! Prepares a run: finds the system, writes the keys that it reads, and runs the warm-up.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use chaos_files::clock::monotonic_us;
use chaos_files::load_report::Cluster;
use parking_lot::Mutex;
use raft_console::exit::Failure;
use raft_sdk::internal::capped;
use raft_sdk::{Client, ClientError, Observer, Options};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::stage::Stage;
use super::{Bench, RunState};
use crate::check::final_reads::ReadCounts;
use crate::check::worker::Worker;
use crate::load::operation::{Kind, Operation};
use crate::load::workload::{Sharing, Workload};
use crate::measure::outages::LeaderTerm;
use crate::measure::recorder::{Recorder, RecorderSettings};
use crate::target::calibration::calibrate;
use crate::target::etcd::Etcd;
use crate::target::plan::{Plan, System};
use crate::target::scripts::Scripts;
use crate::target::unmeasured::Unmeasured;
use crate::target::{Raft, Target};

/// The warm-up may exceed its planned duration by this time without a message.
const OVERRUN_TOLERANCE: Duration = Duration::from_millis(100);

/// The reason why a run could not start.
#[derive(Debug)]
pub enum PrepareError {
    /// The cluster is not available to this client.
    Cluster(ClientError),
    /// The client programs are not ready.
    Clients(Failure),
    /// A read-only run could not write its keys. Contains the reason.
    Keys(String),
}

/// The parts of a run that do not depend on the system.
struct Setup {
    plan: Plan,
    workload: Workload,
    wait: Duration,
    settings: RecorderSettings,
    recorder: Arc<Mutex<Recorder>>,
}

impl Bench {
    /// Prepares a run: finds the cluster within `wait`, opens the session and the connections, and
    /// runs the warm-up. The measurement starts when this function returns. The workers are spread
    /// evenly over the connections of `options`, which client programs do not use.
    pub async fn prepare(
        options: Options,
        plan: Plan,
        wait: Duration,
    ) -> Result<Self, PrepareError> {
        let setup = Setup::new(plan, wait);
        let (cluster, target) = setup.connect(options.capped()).await?;
        setup.start(target, cluster).await
    }
}

impl Setup {
    fn new(plan: Plan, wait: Duration) -> Self {
        let plan = plan.clamped();
        let wait = capped(wait);
        let mix = plan.shape.mix.clone();
        let settings = RecorderSettings {
            started: Instant::now(),
            leader_term: None,
            mix: if plan.readers > 0 { mix.with(Kind::Get) } else { mix },
            gap_min: plan.gap_min,
            interval: plan.interval,
            open_loop: plan.pace.is_some(),
        };
        let recorder = Arc::new(Mutex::new(Recorder::new(settings.clone())));
        Self { workload: workload(&plan), plan, wait, settings, recorder }
    }

    async fn connect(&self, options: Options) -> Result<(Cluster, Target), PrepareError> {
        let Plan { system, reads, certificate, login, clients, .. } = &self.plan;
        if !clients.is_empty() {
            let mut scripts = Scripts::new(&self.plan, &self.put(0), self.wait);
            let mut cluster = scripts.ready(self.wait).await.map_err(PrepareError::Clients)?;
            cluster.name = self.plan.cluster_name.clone().unwrap_or(cluster.name);
            return Ok((cluster, Target::Scripts(Arc::new(scripts))));
        }
        match system {
            System::Raft => {
                let connections = options.connections;
                let options =
                    Options { observer: Some(self.observer()), connections: 1, ..options };
                let client = Client::with_certificate(options, certificate.clone());
                let raft = Raft::new(client.with_login(login.clone()), connections, *reads);
                Ok((
                    raft.ready(self.wait).await.map_err(PrepareError::Cluster)?,
                    Target::Raft(raft),
                ))
            }
            System::Etcd => {
                let etcd = Etcd::new(options, certificate.clone(), login.clone(), *reads);
                Ok((
                    etcd.ready(self.wait).await.map_err(PrepareError::Cluster)?,
                    Target::Etcd(etcd),
                ))
            }
        }
    }

    /// Records the client's failed attempts.
    fn observer(&self) -> Observer {
        let recorder = Arc::clone(&self.recorder);
        Observer::new(move |attempt| {
            if attempt.fault.is_some() {
                recorder.lock().record_failed_attempt(Instant::now(), attempt.write, attempt.term);
            }
        })
    }

    async fn start(self, target: Target, cluster: Cluster) -> Result<Bench, PrepareError> {
        self.prepare_keys(&target).await.map_err(PrepareError::Keys)?;

        let Self { plan, workload, wait, mut settings, recorder } = self;
        let Cluster { leader, term, .. } = cluster;
        settings.leader_term = (term != 0).then_some(LeaderTerm { leader, term });
        let round_trips = calibrate(&target, plan.initial_workers(), plan.calibration).await;
        let mut shared = RunState {
            workload,
            target,
            round_trips,
            history_writer: None,
            recorder,
            started: settings.started,
            started_mono_us: 0,
            started_at: SystemTime::now(),
            stop: CancellationToken::new(),
            abort: CancellationToken::new(),
            reading_back: Arc::default(),
            read_counts: ReadCounts::default(),
            stop_read_back: CancellationToken::new(),
            saw_faults: AtomicBool::new(false),
            plan,
            wait,
        };
        let mut workers: Vec<Worker> = (0..shared.plan.workers()).map(Worker::new).collect();

        let warmup = shared.plan.warmup;
        let mut overrun = None;
        if !warmup.is_zero() {
            let arc = Arc::new(shared);
            let stage = Arc::new(Stage::warmup(&arc));
            workers = Bench::run_workers(&arc, &stage, workers).await;
            workers.iter_mut().for_each(Worker::end_warmup);
            let elapsed = stage.started.elapsed();
            overrun = (warmup + OVERRUN_TOLERANCE < elapsed).then_some((warmup, elapsed));
            shared = Arc::into_inner(arc).expect("the workers have finished");
            settings.leader_term = shared.recorder().leader_term().or(settings.leader_term);
        }

        // The measurement starts here, with new start times and an empty recorder.
        let counters_before = shared.target.counters();
        let reaches_leader = shared.target.reaches_leader();
        let meter = shared.target.meter().await;
        settings.started = Instant::now();
        shared.started = settings.started;
        shared.started_mono_us = monotonic_us();
        shared.started_at = SystemTime::now();
        *shared.recorder() = Recorder::new(settings);
        Ok(Bench {
            shared: Arc::new(shared),
            cluster,
            counters_before,
            meter,
            reaches_leader,
            workers,
            overrun,
        })
    }

    /// An unmeasured write of the key with this number.
    fn put(&self, number: u64) -> Operation {
        let workload = &self.workload;
        Operation::Put { key: workload.key(0, number), value: workload.payload(0, number) }
    }

    /// Starts tracking the run's keys. If the workload only reads, writes the keys first.
    async fn prepare_keys(&self, target: &Target) -> Result<(), String> {
        let Self { plan, workload, wait, .. } = self;
        let cluster = || Unmeasured::new(target, *wait, plan.shape.sizes.max);
        if let Some(written) = &plan.written {
            written.set_location(cluster(), workload.stored_prefix());
            if target.scripts().is_some_and(Scripts::probes_with_put) {
                written.record_start(&self.put(0));
            }
        }
        if plan.needs_new_keys() || !plan.shape.mix.kinds().all(Kind::is_read) {
            return Ok(());
        }

        let cluster = cluster();
        let last_key = workload.key(0, workload.keys().saturating_sub(1));
        if plan.key_set.is_some() && cluster.has_key(last_key).await? {
            return Ok(()); // An earlier run has written the set.
        }
        let mut puts = (0..workload.keys()).map(|number| self.put(number));
        // If the client may not write, no other write is in flight, so there is nothing to delete.
        cluster.execute_all(puts.next().into_iter(), plan.written.as_ref()).await?;
        cluster.execute_all(puts, plan.written.as_ref()).await
    }
}

fn workload(plan: &Plan) -> Workload {
    let sharing = if plan.write_once {
        Sharing::WriteOnce
    } else if plan.verify.is_some() {
        Sharing::Exclusive
    } else {
        Sharing::Workers
    };
    let run = rand::random();
    let mut workload = Workload::new(plan.shape.clone(), plan.workers(), sharing, run);
    match &plan.key_set {
        Some(name) if plan.needs_new_keys() => {
            workload.prefix = format!("bench/{name}/{run:08x}/");
        }
        Some(name) => workload.prefix = format!("bench/{name}/"),
        None => (),
    }
    workload.first_reader = plan.first_reader();
    workload.has_deletions = plan.has_deletions;
    workload.is_text = !plan.clients.is_empty();
    workload
}
