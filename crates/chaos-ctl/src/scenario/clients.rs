//! The clients of a run: `raft-client bench` processes that run at the same time.
//!
//! The first bench works on keys that all its workers share, and records every operation for the
//! linearizability check. The writes of the second bench leave a trace, whatever is written later: it
//! appends to lists, or writes each key once. At the end it reads all of them back. A system with a
//! single list has only the second bench. Beside them, this process runs a [`StoreLoad`] if the client
//! of the system is built in.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::outage::SHORT_PAUSE_US;

use crate::NodeId;
use crate::events::cost::CostTracker;
use crate::exit::Failure;
use crate::plan::LoadPlan;
use crate::process::bench::{Bench, Load};
use crate::store_load::StoreLoad;
use crate::supervisor::Supervisor;
use crate::system::Operation;
use crate::system::benches::Benches;
use crate::verdict::findings::ClientResults;

/// The running clients.
#[derive(Debug)]
pub(crate) struct Clients {
    /// The bench of the shared keys.
    registers: Option<RunningBench>,
    /// The bench whose writes are read back.
    lists: RunningBench,
    store: Option<StoreLoad>,
}

#[derive(Debug)]
struct RunningBench {
    bench: Bench,
    /// The path of the bench's report and log, without the extension.
    files: PathBuf,
}

/// The options of the clients.
#[derive(Clone, Debug)]
pub(crate) struct ClientSetup {
    /// The path of the client program.
    pub(crate) program: PathBuf,
    pub(crate) plan: LoadPlan,
    /// The deadline of the clients whose requests must all succeed. `None` without such clients.
    pub(crate) answers_within: Option<Duration>,
    pub(crate) seed: u64,
    /// The directory for the files of the clients.
    pub(crate) dir: PathBuf,
}

/// The clients report times without an acknowledged write only from this length on.
pub(crate) const GAPS_FROM: Duration = Duration::from_micros(SHORT_PAUSE_US);

impl ClientSetup {
    /// Starts all clients. `run_dir` is the directory of the run.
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
        let store = match system.adapter().store() {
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

        let target = system.file.adapter().bench_args(system, config)?;
        let start = async |name: &str, concurrency: usize, args: Vec<OsString>| {
            let load = Load {
                client: self.program.clone(),
                events: cluster.run_dir().events(),
                concurrency,
                value_bytes: Some(self.plan.value.0),
                gaps_from: Some(GAPS_FROM),
                more: [args, target.clone()].concat(),
            };
            let files = dir.join(name);
            let bench = load.start(cluster.spawner(), None, &files).await?;
            Ok::<_, Failure>(RunningBench { bench, files })
        };
        let benches = system.adapter().benches(&system.file, &self.plan, members.len());
        if system.offers(Operation::Append) {
            let args = [vec!["--append".into()], self.history(), self.pace(0)].concat();
            return Ok(Clients {
                registers: None,
                lists: start("lists", benches.shared_workers, args).await?,
                store,
            });
        }
        let mut registers =
            start("registers", benches.shared_workers, self.registers(&benches)).await?;
        let args = benches.traced.args.iter().chain(&["--no-files"]).map(Into::into);
        match start("lists", benches.traced_workers, args.chain(self.pace(1)).collect()).await {
            Ok(lists) => Ok(Clients { registers: Some(registers), lists, store }),
            Err(failure) => {
                registers.bench.kill().await;
                Err(failure)
            }
        }
    }

    fn registers(&self, benches: &Benches) -> Vec<OsString> {
        let plan = &self.plan;
        let mut args: Vec<OsString> = vec!["--final-reads".into()];
        let mut add = |option: &str, value: &str| args.extend([option.into(), value.into()]);
        add("--mix", &plan.mix_text());
        add("--keys", &plan.keys.0.to_string());
        args.extend(benches.read_args.iter().map(Into::into));
        [args, self.history(), self.pace(0)].concat()
    }

    fn history(&self) -> Vec<OsString> {
        let history = self.dir.join("history.jsonl").into();
        let out = self.dir.join("bench").into();
        vec!["--history".into(), history, "--out".into(), out]
    }

    /// The arguments for the bench with this number: its seed, its half of the rate, and `--rests`.
    fn pace(&self, bench: u64) -> Vec<OsString> {
        let mut args = vec!["--seed".into(), self.seed.wrapping_add(bench).to_string().into()];
        if let Some(rate) = self.plan.rate {
            args.extend(["--rate".into(), (rate.0 / 2).max(1).to_string().into()]);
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

    /// The number of benches.
    pub(crate) fn benches(&self) -> usize {
        1 + usize::from(self.registers.is_some())
    }

    /// Whether a bench still starts its clients, and has sent no load yet.
    pub(crate) fn are_starting(&mut self, costs: &CostTracker) -> bool {
        self.failure().is_none() && costs.benches_with(0) < self.benches()
    }

    /// The pid of the list client, whose pauses decide what a fault cost.
    pub(crate) fn list_pid(&self) -> Option<i32> {
        self.lists.bench.pid()
    }

    /// Lets the [`StoreLoad`] begin its calls.
    pub(crate) fn begin_store_load(&self, zero_us: u64) {
        self.store.iter().for_each(|store| store.begin(zero_us));
    }

    /// Ends the [`StoreLoad`] at once.
    pub(crate) fn abort_store_load(&self) {
        self.store.iter().for_each(StoreLoad::abort);
    }

    /// Directs later calls of the [`StoreLoad`] to these nodes.
    pub(crate) fn set_members(&self, members: &[NodeId]) {
        self.store.iter().for_each(|store| store.set_members(members));
    }

    /// The error if a bench has exited. No bench exits by itself.
    pub(crate) fn failure(&mut self) -> Option<Failure> {
        for RunningBench { bench, files } in self.all_benches() {
            if bench.has_ended() {
                return bench.failure(files);
            }
        }
        None
    }

    /// Asks all clients to start no more operations, and to report.
    pub(crate) fn finish(&mut self) {
        self.all_benches().for_each(|it| it.bench.finish());
        self.store.iter().for_each(StoreLoad::finish);
    }

    /// Waits until all clients have ended.
    pub(crate) async fn ended(&mut self) {
        for RunningBench { bench, .. } in self.all_benches() {
            if !bench.has_ended() {
                bench.ended().await;
            }
        }
        if let Some(store) = &mut self.store {
            store.ended().await;
        }
    }

    /// Kills all clients. The processes write no report.
    pub(crate) async fn kill(&mut self) {
        for RunningBench { bench, .. } in self.all_benches() {
            bench.kill().await;
        }
        if let Some(store) = &mut self.store {
            store.abort();
            store.ended().await;
        }
    }

    /// The reports of the clients. If a report is missing, also the reason. Writes the history of
    /// the store's load.
    pub(crate) fn results(&self) -> (ClientResults, Option<Failure>) {
        let result = |it: &RunningBench| match it.bench.result(&it.files) {
            Ok(report) => (Some(report), None),
            Err(failure) => (None, Some(failure)),
        };
        let (registers, no_registers) = self.registers.as_ref().map(result).unwrap_or_default();
        let (lists, no_lists) = result(&self.lists);
        let store = self.store.as_ref().map(StoreLoad::save);
        let requests = self.store.as_ref().and_then(StoreLoad::requests);
        let failure = no_lists.into_iter().chain(no_registers).max_by_key(|it| it.code);
        (ClientResults { registers, lists, store, requests }, failure)
    }
}
