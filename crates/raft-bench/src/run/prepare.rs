//! Prepares a run: finds the system, creates the workers, and runs the warm-up.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use chaos_files::clock::monotonic_us;
use chaos_files::load_report::Cluster;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use raft_console::exit::Failure;
use raft_sdk::internal::capped;
use raft_sdk::{Client, ClientCertificate, ClientError, Observer, Options};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::stage::Stage;
use super::{Bench, RunState};
use crate::check::final_reads::ReadCounts;
use crate::check::worker::Worker;
use crate::load::operation::Kind;
use crate::load::workload::{Sharing, Workload};
use crate::measure::outages::LeaderTerm;
use crate::measure::recorder::{Recorder, RecorderSettings};
use crate::target::calibration::calibrate;
use crate::target::etcd::Etcd;
use crate::target::extras::Extras;
use crate::target::plan::{Plan, System};
use crate::target::scripts::Scripts;
use crate::target::{Raft, Target};

/// The warm-up may exceed its planned duration by this time without a message.
const OVERRUN_TOLERANCE: Duration = Duration::from_millis(100);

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
    ) -> BoxFuture<'static, Result<Self, ClientError>> {
        Box::pin(Self::connect(Setup::new(plan, extras, wait), options.capped(), certificate))
    }

    async fn connect(
        setup: Setup,
        options: Options,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, ClientError> {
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
        Ok(setup.start(target, cluster).await)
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
        Ok(setup.start(target, cluster).await)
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

    async fn start(self, target: Target, cluster: Cluster) -> Bench {
        let Self { plan, extras, wait, mut settings, recorder } = self;
        let Cluster { leader, term, .. } = cluster;
        settings.leader_term = (term != 0).then_some(LeaderTerm { leader, term });
        let round_trips = calibrate(&target, extras.initial_workers(&plan), plan.calibration).await;
        let mut shared = RunState {
            workload: workload(&plan, &extras),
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
        Bench {
            shared: Arc::new(shared),
            cluster,
            counters_before,
            meter,
            reaches_leader,
            workers,
            overrun,
        }
    }
}

fn workload(plan: &Plan, extras: &Extras) -> Workload {
    let sharing = if extras.write_once {
        Sharing::WriteOnce
    } else if plan.verify.is_some() {
        Sharing::Exclusive
    } else if plan.history.is_some() {
        Sharing::Workers
    } else {
        Sharing::Runs
    };
    let mut workload = Workload::new(plan.shape.clone(), plan.workers(), sharing, rand::random());
    workload.first_reader = extras.first_reader(plan);
    workload.has_deletions = extras.has_deletions;
    workload.is_text = !extras.clients.is_empty();
    workload
}
