//! Runs whole scenarios against a fake cluster on a paused clock. The supervisor, the probes, the
//! faults and the verdict are the real ones. Only processes, sockets and signals are replaced.

mod bit_flips;
mod custom;
mod data_loss;
mod failover;
mod fake_cluster;
mod fake_nodes;
mod fake_raft;
mod fake_shell;
mod fake_workload;
mod limits;
mod recovery;
mod schedule;
mod shutdown;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::events::{Event, EventLine};
use chaos_files::results::Results;
use futures_util::{StreamExt as _, stream};
use tokio::time::{Instant, sleep_until};

use self::fake_cluster::{Behavior, Defect, FakeCluster};
use self::fake_nodes::FakeNode;
use self::fake_raft::FakeRaft;
use self::fake_workload::FakeWorkload;
use super::Run;
use crate::events::Format;
use crate::exit::ProgramExit;
use crate::faults::FaultInjector;
use crate::faults::capabilities::Capabilities;
use crate::faults::machine::MachineLimits;
use crate::observe::StatusPoller;
use crate::plan::{Scenario, builtin};
use crate::process::signals::Signals;
use crate::supervisor::cluster::{Cluster, ClusterSetup};
use crate::supervisor::{ReadyNodes, Supervisor};
use crate::system::adapter::Observer;
use crate::system::scripted::probes::Probes;
use crate::system::{System, SystemFile, adapt_load};

/// The system under test, and what happens to the run from outside.
#[derive(Clone, Debug)]
struct Lab {
    behavior: Behavior,
    /// The end of the system file.
    system: &'static str,
    /// Whether the nodes report their status as `raft-server` does, and support its faults.
    is_raft: bool,
    /// The signals for `chaos-ctl`, each with its time in seconds.
    signals: Vec<(u64, &'static str)>,
    /// The share of the CPU time that other processes use.
    others_percent: Option<u32>,
}

impl Default for Lab {
    fn default() -> Self {
        let system = "operations: [put, get, status]";
        Self {
            behavior: Behavior::default(),
            system,
            is_raft: false,
            signals: Vec::new(),
            others_percent: None,
        }
    }
}

impl Lab {
    fn with(behavior: Behavior) -> Self {
        Self { behavior, ..Self::default() }
    }

    fn with_defect(defect: Defect) -> Self {
        Self::with(Behavior { defect: Some(defect), ..Behavior::default() })
    }

    /// Runs a scenario. `yaml` is its file without the header.
    async fn run(&self, yaml: &str) -> Outcome {
        let yaml = format!("version: 1\nname: test\nshows: Little.\n{yaml}");
        Box::pin(self.run_scenario(Scenario::parse(&yaml).unwrap())).await
    }

    /// Runs a scenario with a single fault.
    async fn run_fault(&self, fault: &str) -> Outcome {
        self.run(&format!("guards: {{max_down: all}}\nschedule: [{{at: 0s, {fault}}}]")).await
    }

    async fn run_builtin(&self, name: &str, rounds: u32) -> Outcome {
        let mut scenario = builtin(name).unwrap();
        scenario.expect = scenario.expect.without_limits();
        let rounds = scenario.rounds.map(|_| rounds);
        Box::pin(self.run_scenario(Scenario { rounds, ..scenario })).await
    }

    async fn run_scenario(&self, mut scenario: Scenario) -> Outcome {
        let dir = tempfile::tempdir().unwrap();
        let file =
            format!("version: 1\nname: fake\nports: [A]\nstart: a\nclient: b\n{}", self.system);
        let mut file = SystemFile::parse(Path::new("fake"), &file).unwrap();
        file.path = Some("fake.yaml".into());
        adapt_load(&file, &mut scenario);
        let run = Run::silent(scenario, file, MachineLimits::default(), None, dir.path().into());

        let started = Instant::now();
        let cluster = FakeCluster::new(self.behavior.clone(), run.scenario.nodes);
        let mut faults = self.start(&run, &cluster).await;
        let setup = run.client_setup("raft-client".into(), &faults.supervisor, dir.path());
        let costs = &faults.supervisor.journal().costs;
        let workload = Box::new(FakeWorkload::start(cluster.clone(), costs, setup));
        let finished = Box::pin(run.run_under_load(
            faults,
            workload,
            |_scripts| self.others_percent,
            dir.path(),
        ))
        .await;

        let log = std::fs::read_to_string(dir.path().join("events.jsonl")).unwrap();
        let event = |line| serde_json::from_str::<EventLine>(line).unwrap().event;
        assert_eq!(cluster.running(), 0, "a run must stop all nodes");
        Outcome {
            results: finished.unwrap().results,
            events: log.lines().map(event).collect(),
            elapsed: started.elapsed(),
            scripts: cluster.model().scripts.clone(),
        }
    }

    /// Starts the nodes, and waits until the cluster is ready.
    async fn start(&self, run: &Run, fake: &FakeCluster) -> FaultInjector {
        let config = run.write_cluster_file(&run.scenario, run.scenario.nodes).unwrap();
        let system = System::new(run.system.clone(), &config, None).unwrap();
        let observer: Arc<dyn Observer> = if self.is_raft {
            Arc::new(FakeRaft::new(fake.clone()))
        } else {
            Arc::new(Probes::new(&system, fake.clone()))
        };
        let poller = StatusPoller::with_observer(&config, observer);
        let setup = ClusterSetup { system: system.clone(), ..ClusterSetup::default() };
        let mut cluster = Cluster::prepare(config, &setup).await.unwrap();
        for id in cluster.ids() {
            let log = cluster.process(id).log().to_owned();
            cluster.substitute(
                id,
                FakeNode::new(id, fake.clone(), log, &system.layouts()[&id.0].data),
            );
        }

        let started = Instant::now();
        let signals = stream::iter(self.signals.clone()).then(move |(at, name)| async move {
            sleep_until(started + Duration::from_secs(at)).await;
            name
        });
        let signals = Signals::from_stream(signals);
        let mut supervisor = Supervisor::new(cluster, poller, signals, Format::Silent).unwrap();
        supervisor.start(None, ReadyNodes::All).await.unwrap();
        supervisor.record_states(&run.dir).unwrap();

        let mut capabilities = Capabilities::default();
        if !self.is_raft {
            capabilities.system = system;
        }
        capabilities.nets.push(Box::new(fake.clone()));
        capabilities.shell = Some(Box::new(fake.clone()));
        FaultInjector::new(supervisor, capabilities)
    }
}

/// A finished run.
#[derive(Debug)]
struct Outcome {
    results: Results,
    events: Vec<Event>,
    elapsed: Duration,
    /// See [`fake_cluster::Model::scripts`].
    scripts: Vec<String>,
}

impl Outcome {
    /// Asserts the verdict, and a part of its reason.
    #[track_caller]
    fn assert_verdict(&self, verdict: ProgramExit, reason: &str) {
        let Results { exit, why, faults, .. } = &self.results;
        assert!(*exit == verdict && why.contains(reason), "{exit:?}: {why}\n{faults:#?}");
    }

    #[track_caller]
    fn assert_pass(&self) {
        self.assert_verdict(ProgramExit::Done, "");
    }

    fn check(&self, id: CheckId) -> Option<CheckResult> {
        self.results.checks.iter().find(|check| check.id == id).map(|check| check.verdict)
    }

    /// The length of each fault, in whole seconds.
    fn fault_seconds(&self) -> Vec<u64> {
        let faults = self.results.faults.iter();
        faults.map(|fault| (fault.until_mono_us.unwrap() - fault.at_mono_us) / 1_000_000).collect()
    }

    /// The time between the starts of the only two faults, in whole seconds.
    fn seconds_between_faults(&self) -> u64 {
        let [first, second] = &self.results.faults[..] else { panic!("{self:#?}") };
        (second.at_mono_us - first.at_mono_us) / 1_000_000
    }

    fn leader_changes(&self) -> usize {
        self.events.iter().filter(|event| matches!(event, Event::Leader { .. })).count()
    }

    /// The notes in the event log, one per line.
    fn notes(&self) -> String {
        let notes = self.events.iter().filter_map(|event| match event {
            Event::Note { text, .. } => Some(text.as_str()),
            _ => None,
        });
        notes.collect::<Vec<_>>().join("\n")
    }
}
