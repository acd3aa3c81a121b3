//! The clients of a run: two `raft-client bench` processes at the same time.
//!
//! The first client works on keys that all its workers share, and records every operation for the
//! linearizability check. The second client appends to lists, which keep a trace of every write,
//! and reads them back at the end. So it finds writes that were lost or took effect twice, whatever
//! was written later. Beside them, this process runs a [`StoreLoad`].

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::store_load::StoreLoad;
use crate::exit::Failure;
use crate::plan::LoadPlan;
use crate::process::bench::{Bench, Load};
use crate::supervisor::Supervisor;
use crate::verdict::findings::ClientResults;

/// The running clients.
#[derive(Debug)]
pub(crate) struct Clients {
    /// The client of the shared keys, and then the client of the lists.
    benches: [(Bench, PathBuf); 2],
    pub(crate) store: StoreLoad,
}

/// The options of the clients.
#[derive(Clone, Debug)]
pub(crate) struct ClientSetup {
    /// The path of the client program.
    pub(crate) program: PathBuf,
    /// The cluster file.
    pub(crate) config: PathBuf,
    /// The client addresses of an etcd cluster. `None` for our own system, where the cluster file
    /// has them.
    pub(crate) etcd: Option<String>,
    pub(crate) plan: LoadPlan,
    pub(crate) seed: u64,
    /// The directory for the files of the clients.
    pub(crate) dir: PathBuf,
}

/// The clients report times without an acknowledged write only from this length on.
pub(crate) const GAPS_FROM: Duration = Duration::from_millis(2);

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
        let config = supervisor.cluster().config();
        let store = StoreLoad::start(config, &supervisor.members(), self.seed, run_dir)?;
        let half = (self.plan.concurrency / 2).max(1);
        let others = self.plan.concurrency.saturating_sub(half).max(1);
        let spawner = supervisor.cluster().spawner();
        let load = |concurrency: u16, more: Vec<OsString>| Load {
            client: self.program.clone(),
            config: self.etcd.is_none().then(|| self.config.clone()),
            events: self.etcd.is_some().then(|| supervisor.cluster().run_dir().events()),
            concurrency: usize::from(concurrency),
            value_bytes: Some(self.plan.value.0),
            gaps_from: Some(GAPS_FROM),
            more,
        };
        let (registers, lists) = (dir.join("registers"), dir.join("lists"));
        let first = load(others, self.registers());
        let second = load(half, self.lists());
        let first = first.start(spawner, None, &registers).await?;
        let second = match second.start(spawner, None, &lists).await {
            Ok(second) => second,
            Err(failure) => {
                let mut first = first;
                first.kill().await;
                return Err(failure);
            }
        };
        Ok(Clients { benches: [(first, registers), (second, lists)], store })
    }

    fn registers(&self) -> Vec<OsString> {
        let plan = &self.plan;
        let mut args: Vec<OsString> = Vec::new();
        let mut add = |option: &str, value: &str| args.extend([option.into(), value.into()]);
        add("--mix", &plan.mix_text());
        add("--keys", &plan.keys.0.to_string());
        add("--seed", &self.seed.to_string());
        add("--read-from", &plan.read_from);
        add("--consistency", &plan.consistency);
        self.add_rate(&mut add);
        args.push("--final-reads".into());
        args.push("--history".into());
        args.push(self.dir.join("history.jsonl").into_os_string());
        args.push("--out".into());
        args.push(self.dir.join("bench").into_os_string());
        self.add_etcd(&mut args);
        args
    }

    fn add_etcd(&self, args: &mut Vec<OsString>) {
        if let Some(endpoints) = &self.etcd {
            args.extend(["--target", "etcd", "--endpoints", endpoints].map(Into::into));
        }
    }

    fn lists(&self) -> Vec<OsString> {
        // etcd has no lists. Puts still show the times without writes.
        let kind: &[&str] =
            if self.etcd.is_some() { &["--put"] } else { &["--append", "--verify"] };
        let mut args: Vec<OsString> = kind.iter().map(Into::into).collect();
        args.push("--no-files".into());
        self.add_etcd(&mut args);
        let mut add = |option: &str, value: &str| args.extend([option.into(), value.into()]);
        add("--seed", &self.seed.wrapping_add(1).to_string());
        self.add_rate(&mut add);
        args
    }

    /// Each client gets half of the rate.
    fn add_rate(&self, add: &mut impl FnMut(&str, &str)) {
        if let Some(rate) = self.plan.rate {
            add("--rate", &(rate.0 / 2).max(1).to_string());
        }
    }
}

impl Clients {
    /// The log of the list client, whose pauses decide what a fault cost.
    pub(crate) fn list_log(&self) -> PathBuf {
        self.benches[1].1.with_extension("log")
    }

    /// The pid of the list client.
    pub(crate) fn list_pid(&self) -> Option<i32> {
        self.benches[1].0.pid()
    }

    /// Whether a client has exited. Neither client exits by itself.
    pub(crate) fn have_ended(&mut self) -> bool {
        let [(one, _), (other, _)] = &mut self.benches;
        one.has_ended() || other.has_ended()
    }

    /// Describes how a client has exited, and why.
    pub(crate) fn why_ended(&self) -> String {
        let ended = self.benches.iter().find_map(|(bench, files)| bench.why_ended(files));
        ended.unwrap_or_else(|| "a load client exited early".to_owned())
    }

    /// Asks all clients to start no more operations, and to report.
    pub(crate) fn finish(&mut self) {
        for (bench, _) in &mut self.benches {
            bench.finish();
        }
        self.store.finish();
    }

    /// Waits until all clients have ended.
    pub(crate) async fn ended(&mut self) {
        for (bench, _) in &mut self.benches {
            if !bench.has_ended() {
                bench.ended().await;
            }
        }
        self.store.ended().await;
    }

    /// Kills all clients. The processes write no report.
    pub(crate) async fn kill(&mut self) {
        for (bench, _) in &mut self.benches {
            bench.kill().await;
        }
        self.store.abort();
        self.store.ended().await;
    }

    /// The reports of the clients. If a report is missing, also the reason. Writes the history of
    /// the store's load.
    pub(crate) fn results(&self) -> (ClientResults, Option<Failure>) {
        let [registers, lists] = self.benches.each_ref().map(|(bench, files)| bench.result(files));
        let (registers, no_registers) = split(registers);
        let (lists, no_lists) = split(lists);
        (ClientResults { registers, lists, store: self.store.save() }, no_registers.or(no_lists))
    }
}

fn split<T, E>(result: Result<T, E>) -> (Option<T>, Option<E>) {
    match result {
        Ok(value) => (Some(value), None),
        Err(error) => (None, Some(error)),
    }
}
