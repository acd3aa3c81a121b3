//! The clients of a run: concurrent `raft-client bench` processes.
//!
//! The first benchmark uses keys shared by all its workers, and records every operation for the
//! linearizability check. The second, called the *list client*, never overwrites a write: it
//! appends to lists, or writes each key once, and reads everything back at the end. A system whose
//! client has no `get` uses only the second. If the system's client is built in, this process
//! also runs a [`StoreLoad`].

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::outage::SHORT_PAUSE_US;
use futures_util::future::LocalBoxFuture;
use raft_console::units::HumanDuration;

use super::workload::Workload;
use crate::NodeId;
use crate::events::cost::CostTracker;
use crate::exit::Failure;
use crate::plan::LoadPlan;
use crate::process::bench::{Bench, Load, ReadCounts, read_counts};
use crate::store_load::StoreLoad;
use crate::supervisor::Supervisor;
use crate::system::benches::Benches;
use crate::verdict::findings::ClientResults;

/// The running clients.
#[derive(Debug)]
pub(crate) struct Clients {
    /// The benchmark on shared keys.
    registers: Option<RunningBench>,
    /// The benchmark whose writes are read back.
    lists: RunningBench,
    store: Option<StoreLoad>,
}

#[derive(Debug)]
struct RunningBench {
    bench: Bench,
    /// The path of the benchmark's report and log, without the extension.
    files: PathBuf,
}

/// The client options.
#[derive(Clone, Debug)]
pub(crate) struct ClientSetup {
    /// The path of the client binary.
    pub(crate) program: PathBuf,
    pub(crate) plan: LoadPlan,
    /// The deadline of the clients whose requests must all succeed. `None` without such clients.
    pub(crate) answers_within: Option<Duration>,
    /// How long the cluster may take to serve each final read.
    pub(crate) read_timeout: Duration,
    pub(crate) seed: u64,
    /// The directory for the clients' files.
    pub(crate) dir: PathBuf,
}

/// The shortest gap between acknowledged writes that the clients report.
pub(crate) const GAP_THRESHOLD: Duration = Duration::from_micros(SHORT_PAUSE_US);

impl ClientSetup {
    /// Starts all clients for the run in `run_dir`.
    pub(crate) async fn start(
        &self,
        supervisor: &Supervisor,
        run_dir: &Path,
    ) -> Result<Clients, Failure> {
        let dir = &self.dir;
        std::fs::create_dir_all(dir).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", dir.display()))
        })?;
        let cluster = supervisor.cluster();
        let members = supervisor.members();
        let config = cluster.config();
        let system = cluster.system();
        let store = match system.adapter().store().filter(|_| !self.plan.portable) {
            Some(promises) => Some(StoreLoad::start(
                promises,
                config,
                &members,
                self.seed,
                run_dir,
                self.answers_within,
            )?),
            None => None,
        };

        let start = async |name: &str, concurrency: usize, args: Vec<OsString>| {
            let load = self.load(supervisor, concurrency, args);
            let files = dir.join(name);
            let bench = load.start(cluster.spawner(), None, &files).await?;
            Ok::<_, Failure>(RunningBench { bench, files })
        };
        let benches = system.adapter().benches(&system.file, &self.plan, members.len());
        if system.file.has_one_workload() {
            let keys = vec!["--keys".into(), self.plan.keys.0.to_string().into()];
            let args = [keys, self.history(), self.pacing_args(0, 1)].concat();
            return Ok(Clients {
                registers: None,
                lists: start("lists", benches.shared_workers, args).await?,
                store,
            });
        }
        let mut registers =
            start("registers", benches.shared_workers, self.registers(&benches)).await?;
        let args = benches.traced.args.iter().chain(&["--no-files"]).map(Into::into);
        match start("lists", benches.traced_workers, args.chain(self.pacing_args(1, 2)).collect())
            .await
        {
            Ok(lists) => Ok(Clients { registers: Some(registers), lists, store }),
            Err(failure) => {
                registers.bench.kill().await;
                Err(failure)
            }
        }
    }

    /// A benchmark against the supervisor's cluster.
    pub(super) fn load(
        &self,
        supervisor: &Supervisor,
        concurrency: usize,
        args: Vec<OsString>,
    ) -> Load {
        let cluster = supervisor.cluster();
        let mut extra_args = args;
        extra_args.extend(["--wait".into(), HumanDuration(self.read_timeout).to_string().into()]);
        // The final checks compare the nodes' states, which proves nothing if they are empty.
        extra_args.push("--keep-keys".into());
        Load {
            client: self.program.clone(),
            config: cluster.config().path.clone(),
            has_script: cluster.system().file.client.is_from_user(),
            warmup: Duration::ZERO, // The first fault may start immediately.
            concurrency,
            value_bytes: Some(self.plan.value.0),
            gap_threshold: Some(GAP_THRESHOLD),
            extra_args,
        }
    }

    fn registers(&self, benches: &Benches) -> Vec<OsString> {
        let plan = &self.plan;
        let mut args: Vec<OsString> = vec!["--final-reads".into()];
        let mut add = |option: &str, value: &str| args.extend([option.into(), value.into()]);
        add("--mix", &plan.mix_text());
        add("--keys", &plan.keys.0.to_string());
        args.extend(benches.read_args.iter().map(Into::into));
        [args, self.history(), self.pacing_args(0, 2)].concat()
    }

    fn history(&self) -> Vec<OsString> {
        let history = self.dir.join("history.jsonl").into();
        let out = self.dir.join("bench").into();
        vec!["--history".into(), history, "--out".into(), out]
    }

    /// The arguments for the benchmark with this index: its seed, its share of the rate, and
    /// `--rests`.
    fn pacing_args(&self, bench: u64, benches: u64) -> Vec<OsString> {
        let mut args = vec!["--seed".into(), self.seed.wrapping_add(bench).to_string().into()];
        if let Some(rate) = self.plan.rate {
            args.extend(["--rate".into(), (rate.0 / benches).max(1).to_string().into()]);
        }
        if self.plan.rests {
            args.push("--rests".into());
        }
        args
    }
}

impl Clients {
    fn all_benches(&mut self) -> impl Iterator<Item = &mut RunningBench> {
        self.registers.iter_mut().chain([&mut self.lists])
    }

    /// Whether a benchmark is still starting its clients, and has not sent any requests.
    pub(crate) fn are_starting(&mut self, costs: &CostTracker) -> bool {
        self.failure().is_none() && costs.responses().len() < self.benches()
    }
}

impl Workload for Clients {
    fn benches(&self) -> usize {
        1 + usize::from(self.registers.is_some())
    }

    fn list_pid(&self) -> Option<i32> {
        self.lists.bench.pid()
    }

    fn start_store_load(&self, zero_us: u64) {
        self.store.iter().for_each(|store| store.begin(zero_us));
    }

    fn abort_store_load(&self) {
        self.store.iter().for_each(StoreLoad::abort);
    }

    fn set_members(&self, members: &[NodeId]) {
        self.store.iter().for_each(|store| store.set_members(members));
    }

    fn failure(&mut self) -> Option<Failure> {
        for RunningBench { bench, files } in self.all_benches() {
            if bench.has_exited() {
                return bench.failure(files);
            }
        }
        None
    }

    fn finish(&mut self) {
        self.all_benches().for_each(|running| running.bench.finish());
        self.store.iter().for_each(StoreLoad::finish);
    }

    fn read_counts(&self) -> Option<ReadCounts> {
        read_counts(&self.lists.files)
    }

    fn wait(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(async {
            for RunningBench { bench, .. } in self.all_benches() {
                if !bench.has_exited() {
                    bench.wait().await;
                }
            }
            if let Some(store) = &mut self.store {
                store.wait().await;
            }
        })
    }

    fn kill(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(async {
            for RunningBench { bench, .. } in self.all_benches() {
                bench.kill().await;
            }
            if let Some(store) = &mut self.store {
                store.abort();
                store.wait().await;
            }
        })
    }

    fn results(&self) -> (ClientResults, Option<Failure>) {
        let result = |running: &RunningBench| match running.bench.result(&running.files) {
            Ok(report) => (Some(report), None),
            Err(failure) => (None, Some(failure)),
        };
        let (registers, no_registers) = self.registers.as_ref().map_or_default(result);
        let (lists, no_lists) = result(&self.lists);
        let store = self.store.as_ref().map(StoreLoad::save);
        let requests = self.store.as_ref().and_then(StoreLoad::requests);
        let failure = no_lists.into_iter().chain(no_registers).max_by_key(|failure| failure.code);
        (ClientResults { registers, lists, store, requests }, failure)
    }
}
