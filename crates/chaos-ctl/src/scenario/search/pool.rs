//! The worker processes of a search: starts, monitors and stops them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Output};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::capacity::{Capacity, Sample};
use super::worker::Task;
use crate::exit::Failure;
use crate::plan::Scenario;
use crate::process::spawner::Spawner;
use crate::process::usage::{ProcessTable, ProcessUsage};

/// How often a stopping worker is signalled. Each signal aborts one phase of its run.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(400);

/// A worker that takes longer than this to stop is killed, and its processes with it.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// A run that a worker executes.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) number: u64,
    pub(super) scenario: Scenario,
    /// Whether this job repeats a failed one. Nothing else runs meanwhile.
    pub(super) is_repeat: bool,
    /// Whether the search has ruled out that other jobs overlap with this one.
    pub(super) is_alone: bool,
}

/// A job whose worker has exited.
#[derive(Debug)]
pub(super) struct FinishedJob {
    pub(super) job: Job,
    pub(super) status: ExitStatus,
    pub(super) output: String,
}

#[derive(Debug)]
struct Worker {
    job: Job,
    /// The files outside the search's directory that its processes were seen writing.
    outside_files: BTreeSet<PathBuf>,
}

pub(super) struct Pool {
    /// The workers by PID.
    workers: BTreeMap<i32, Worker>,
    exits: FuturesUnordered<BoxFuture<'static, (i32, io::Result<Output>)>>,
    capacity: Capacity,
    /// The canonical path of the search's directory.
    dir: PathBuf,
    spawner: Spawner,
}

impl Pool {
    pub(super) fn new(dir: &Path) -> Result<Self, Failure> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Ok(Self {
            workers: BTreeMap::new(),
            exits: FuturesUnordered::new(),
            capacity: Capacity::new(u32::try_from(cores).unwrap_or(u32::MAX)),
            dir: dir.canonicalize().with_context(|| format!("could not open {}", dir.display()))?,
            spawner: Spawner::start(Handle::current()).context("could not start a thread")?,
        })
    }

    pub(super) fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.workers.values().map(|worker| &worker.job)
    }

    pub(super) fn count(&self) -> u32 {
        u32::try_from(self.workers.len()).expect("a search has few jobs")
    }

    /// Whether the machine can carry another job.
    pub(super) fn has_capacity(&self) -> bool {
        self.capacity.allows(self.count() + 1)
    }

    pub(super) async fn start(&mut self, job: Job, task: &Task) -> Result<(), Failure> {
        let child = self.spawner.spawn(task.launch()?).await.context("could not start a run")?;
        let pid = child.id().expect("the child has not been reaped").cast_signed();
        self.workers.insert(pid, Worker { job, outside_files: BTreeSet::new() });
        self.exits.push(Box::pin(async move { (pid, child.wait_with_output().await) }));
        Ok(())
    }

    /// Waits until a worker exits. `None` if there are none. This method is cancel safe.
    pub(super) async fn next_finished(&mut self) -> Result<Option<FinishedJob>, Failure> {
        let Some((pid, output)) = self.exits.next().await else { return Ok(None) };
        let Worker { job, .. } = self.workers.remove(&pid).expect("a worker exits once");
        let Output { status, stdout, .. } = output.context("could not wait for a run")?;
        Ok(Some(FinishedJob { job, status, output: String::from_utf8_lossy_owned(stdout) }))
    }

    /// Interrupts all workers, and waits until they have exited.
    pub(super) async fn stop(&mut self) -> Result<Vec<FinishedJob>, Failure> {
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut finished = Vec::new();
        while !self.workers.is_empty() {
            let signal = if Instant::now() < deadline { Signal::SIGTERM } else { Signal::SIGKILL };
            for pid in self.workers.keys() {
                // The worker may have just exited.
                kill(Pid::from_raw(*pid), signal).ok();
            }
            if let Ok(job) = timeout(SIGNAL_INTERVAL, self.next_finished()).await {
                finished.extend(job?);
            }
        }
        Ok(finished)
    }

    /// Measures the resource usage, and notes which files the jobs are writing.
    pub(super) fn sample(&mut self) {
        let table = ProcessTable::read();
        let processes = table.tree(std::process::id().cast_signed());
        if let Some(sample) = Sample::take(&processes) {
            self.capacity.record(sample, self.count());
        }

        // Every job inherits the search's own files, such as its standard error.
        let inherited: Vec<PathBuf> =
            processes.iter().take(1).flat_map(ProcessUsage::writable_files).collect();
        for (pid, worker) in &mut self.workers {
            let processes = table.tree(*pid);
            let files = processes.iter().skip(1).flat_map(ProcessUsage::writable_files);
            let is_outside =
                |file: &PathBuf| !file.starts_with(&self.dir) && !inherited.contains(file);
            worker.outside_files.extend(files.filter(is_outside));
        }
    }

    /// A file that two of the jobs have written.
    pub(super) fn shared_file(&self) -> Option<&PathBuf> {
        let mut seen = BTreeSet::new();
        let mut files = self.workers.values().flat_map(|worker| &worker.outside_files);
        files.find(|file| !seen.insert(*file))
    }
}
