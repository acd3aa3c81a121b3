//! Finds out whether other programs take the processor time that a run needs.

use std::time::Duration;

use chaos_files::check::BusyMachine;
use chaos_files::cpu_time::CpuTime;
use tokio::time::{Instant, sleep};

use super::process::Process;

/// The programs that serve, load or disturb a cluster. Their processor time belongs to the run.
const PARTICIPANTS: [&str; 4] = ["raft-server", "etcd", "raft-client", "chaos-ctl"];

/// The system counts processor time in steps of 10 ms for each process, so a shorter run shows nothing.
const RUN_MIN: Duration = Duration::from_millis(500);

/// Duration of a measurement before the load.
const SAMPLE: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(crate) enum OtherPrograms {
    /// The result of a measurement before the load.
    Sampled(Option<BusyMachine>),
    /// A measurement that lasts as long as the load.
    Running { servers: Vec<u64>, start: Option<Snapshot> },
}

/// The processor time that was used until a moment.
#[derive(Debug)]
pub(crate) struct Snapshot {
    at: Instant,
    time: CpuTime,
    /// The processes that belong to the run, except this process.
    participants: Vec<Process>,
}

impl OtherPrograms {
    /// Measures while the system is idle. This is for a system whose processes the bench does not know.
    pub(crate) async fn before_load() -> Self {
        let start = Snapshot::now(&[]);
        sleep(SAMPLE).await;
        Self::Sampled(start.and_then(|start| Snapshot::now(&[])?.busy_since(&start)))
    }

    /// Begins to measure. `servers` are pids that belong to the run, whatever the name of their program.
    pub(crate) fn during_load(servers: Vec<u64>) -> Self {
        Self::Running { start: Snapshot::now(&servers), servers }
    }

    /// `None` if the machine was not busy, or if that is unknown.
    pub(crate) fn read(&self) -> Option<BusyMachine> {
        match self {
            Self::Sampled(busy) => *busy,
            Self::Running { servers, start } => {
                let start = start.as_ref().filter(|start| RUN_MIN <= start.at.elapsed())?;
                Snapshot::now(servers)?.busy_since(start)
            }
        }
    }
}

impl Snapshot {
    fn now(servers: &[u64]) -> Option<Self> {
        let takes_part = |process: &Process| {
            let is_known = PARTICIPANTS.contains(&&*process.name) || servers.contains(&process.pid);
            is_known && process.pid != u64::from(std::process::id())
        };
        let participants: Vec<Process> = Process::all().filter(takes_part).collect();
        let used = participants.iter().map(|it| it.used + it.used_by_children).sum();
        Some(Self { at: Instant::now(), time: CpuTime::now()?.including(used), participants })
    }

    fn busy_since(&self, start: &Self) -> Option<BusyMachine> {
        // The time of a process that has ended is known only through its parent.
        let is_counted = |old: &Process| {
            self.participants.iter().any(|process| process.is(old) || process.pid == old.parent)
        };
        if !start.participants.iter().all(is_counted) {
            return None;
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        BusyMachine::of(self.time.others_since(&start.time), cores, self.participants.len())
    }
}
