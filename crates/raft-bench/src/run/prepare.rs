//! Prepares a run: finds the system, writes the keys that it reads, and runs the warm-up.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use chaos_files::clock::monotonic_us;
use chaos_files::load_report::Cluster;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use raft_console::exit::{Failure, ProgramExit};
use raft_sdk::internal::capped;
use raft_sdk::{Client, ClientCertificate, ClientError, Observer, Options};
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
use crate::target::extras::Extras;
use crate::target::plan::{Plan, System};
use crate::target::scripts::Scripts;
use crate::target::unmeasured::Unmeasured;
use crate::target::{Raft, Target};

/// The warm-up may exceed its planned duration by this time without a message.
const OVERRUN_TOLERANCE: Duration = Duration::from_millis(100);

/// The reason why a run could not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PrepareError {
    /// The cluster is not available to this client.
    #[error(transparent)]
    Cluster(#[from] ClientError),
    /// A read-only run could not write its keys.
    #[error("could not write the keys that the benchmark reads: {0}")]
    Keys(String),
}

/// The parts of a run that do not depend on the system.
struct Setup {
    plan: Plan,
    extras: Extras,
    wait: Duration,
    settings: RecorderSettings,
    recorder: Arc<Mutex<Recorder>>,
}

impl Bench {
    /// Prepares a run: finds the cluster within `wait`, opens the session and the connections, and
    /// runs the warm-up. The measurement starts when this function returns. The workers are spread
    /// evenly over the connections of `options`.
    pub async fn prepare(
        options: Options,
        plan: Plan,
        wait: Duration,
    ) -> Result<Self, PrepareError> {
        Self::prepare_with(options, None, plan, wait).await
    }

    /// Like [`Bench::prepare`], for a cluster that uses TLS.
    pub async fn prepare_with(
        options: Options,
        certificate: Option<ClientCertificate>,
        plan: Plan,
        wait: Duration,
    ) -> Result<Self, PrepareError> {
        Self::prepare_with_extras(options, certificate, plan, Extras::default(), wait).await
    }

    /// Like [`Bench::prepare_with`], with extra settings, but without client programs. Internal.
    /// The future is boxed so that it is compiled and optimized as part of this crate.
    #[doc(hidden)]
    pub fn prepare_with_extras(
        options: Options,
        certificate: Option<ClientCertificate>,
        plan: Plan,
        extras: Extras,
        wait: Duration,
    ) -> BoxFuture<'static, Result<Self, PrepareError>> {
        Box::pin(Self::connect(Setup::new(plan, extras, wait), options.capped(), certificate))
    }

    async fn connect(
        setup: Setup,
        options: Options,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, PrepareError> {
        let recorder = Arc::clone(&setup.recorder);
        let reads = setup.plan.reads;
        let observer = Observer::new(move |attempt| {
            if attempt.fault.is_some() {
                recorder.lock().record_failed_attempt(Instant::now(), attempt.write, attempt.term);
            }
        });
        let (cluster, target) = match setup.plan.system {
            System::Raft => {
                let connections = options.connections;
                let options = Options { observer: Some(observer), connections: 1, ..options };
                let client = Client::with_certificate(options, certificate);
                let client = client.with_login(setup.extras.login.clone());
                let raft = Raft::new(client, connections, reads);
                (raft.ready(setup.wait).await?, Target::Raft(raft))
            }
            System::Etcd => {
                let etcd = Etcd::new(options, certificate, setup.extras.login.clone(), reads);
                (etcd.ready(setup.wait).await?, Target::Etcd(etcd))
            }
        };
        setup.start(target, cluster).await
    }

    /// Like [`Bench::prepare`], for the clients in `extras`. Internal.
    #[doc(hidden)]
    pub async fn prepare_clients(
        plan: Plan,
        extras: Extras,
        wait: Duration,
    ) -> Result<Self, Failure> {
        let setup = Setup::new(plan, extras, wait);
        let mut scripts = Scripts::new(&setup.plan, &setup.extras);
        let cluster = scripts.ready(setup.wait).await?;
        let target = Target::Scripts(Arc::new(scripts));
        let bench = setup.start(target, cluster).await;
        bench.map_err(|error| Failure::new(ProgramExit::NotAllDone, error.to_string()))
    }
}

impl Setup {
    fn new(plan: Plan, extras: Extras, wait: Duration) -> Self {
        let plan = plan.clamped();
        let wait = capped(wait);
        let mix = plan.shape.mix.clone();
        let settings = RecorderSettings {
            started: Instant::now(),
            leader_term: None,
            mix: if extras.readers > 0 { mix.with(Kind::Get) } else { mix },
            gap_min: plan.gap_min,
            interval: plan.interval,
            open_loop: plan.pace.is_some(),
        };
        let recorder = Arc::new(Mutex::new(Recorder::new(settings.clone())));
        Self { plan, extras, wait, settings, recorder }
    }

    async fn start(self, target: Target, cluster: Cluster) -> Result<Bench, PrepareError> {
        let workload = workload(&self.plan, &self.extras);
        self.prepare_keys(&target, &workload).await.map_err(PrepareError::Keys)?;

        let Self { plan, extras, wait, mut settings, recorder } = self;
        let Cluster { leader, term, .. } = cluster;
        settings.leader_term = (term != 0).then_some(LeaderTerm { leader, term });
        let round_trips = calibrate(&target, extras.initial_workers(&plan), plan.calibration).await;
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
            extras,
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

    /// Starts tracking the run's keys. If the workload only reads, writes the keys first.
    async fn prepare_keys(&self, target: &Target, workload: &Workload) -> Result<(), String> {
        let Self { plan, extras, wait, .. } = self;
        let cluster = || Unmeasured::new(target, *wait, plan.shape.sizes.max);
        if let Some(written) = &extras.written {
            written.set_location(cluster(), workload.stored_prefix());
        }
        if extras.needs_new_keys(plan) || !plan.shape.mix.kinds().all(Kind::is_read) {
            return Ok(());
        }

        let cluster = cluster();
        let last_key = workload.key(0, workload.keys().saturating_sub(1));
        if extras.key_set.is_some() && cluster.has_key(last_key).await? {
            return Ok(()); // An earlier run has written the set.
        }
        let mut puts = (0..workload.keys()).map(|number| Operation::Put {
            key: workload.key(0, number),
            value: workload.payload(0, number),
        });
        // If the client may not write, no other write is in flight, so there is nothing to delete.
        cluster.execute_all(puts.next().into_iter(), extras.written.as_ref()).await?;
        cluster.execute_all(puts, extras.written.as_ref()).await
    }
}

fn workload(plan: &Plan, extras: &Extras) -> Workload {
    let sharing = if extras.write_once {
        Sharing::WriteOnce
    } else if plan.verify.is_some() {
        Sharing::Exclusive
    } else {
        Sharing::Workers
    };
    let run = rand::random();
    let mut workload = Workload::new(plan.shape.clone(), plan.workers(), sharing, run);
    match &extras.key_set {
        Some(name) if extras.needs_new_keys(plan) => {
            workload.prefix = format!("bench/{name}/{run:08x}/");
        }
        Some(name) => workload.prefix = format!("bench/{name}/"),
        None => (),
    }
    workload.first_reader = extras.first_reader(plan);
    workload.has_deletions = extras.has_deletions;
    workload.is_text = !extras.clients.is_empty();
    workload
}
