//! Detects CPU contention from unrelated processes.

use std::time::Duration;

use chaos_files::check::BusyMachine;
use chaos_files::cpu_time::CpuTime;
use raft_console::process_stat::ProcessStat;
use tokio::time::{Instant, sleep};

/// The binaries that run, load or inject faults into a cluster. Their CPU time is attributed to the
/// run, as is that of their descendants: any system's nodes, and its client scripts.
const PARTICIPANTS: [&str; 4] = ["raft-server", "etcd", "raft-client", "chaos-ctl"];

/// The kernel accounts per-process CPU time in 10 ms ticks, so a shorter run cannot be measured.
const RUN_DURATION_MIN: Duration = Duration::from_millis(500);

/// Duration of the sample taken before the workload.
const SAMPLE_DURATION: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(crate) enum OtherProcesses {
    /// The result of a sample taken before the workload.
    Sampled(Option<BusyMachine>),
    /// A measurement that spans the workload.
    Running { servers: Vec<i32>, start: Option<Snapshot> },
}

/// A sample of cumulative CPU time.
#[derive(Debug)]
pub(crate) struct Snapshot {
    at: Instant,
    time: CpuTime,
    /// The processes that belong to the run, except this process.
    participants: Vec<ProcessStat>,
}

impl OtherProcesses {
    /// Samples while the system is idle. Used when the system's processes cannot be identified.
    pub(crate) async fn before_load() -> Self {
        let start = Snapshot::now(&[]);
        sleep(SAMPLE_DURATION).await;
        Self::Sampled(start.and_then(|start| Snapshot::now(&[])?.busy_since(&start)))
    }

    /// Starts measuring. `servers` are PIDs that belong to the run, regardless of process name.
    pub(crate) fn during_load(servers: Vec<i32>) -> Self {
        Self::Running { start: Snapshot::now(&servers), servers }
    }

    /// `None` if the machine was not busy, or if that is unknown.
    pub(crate) fn read(&self) -> Option<BusyMachine> {
        match self {
            Self::Sampled(busy) => *busy,
            Self::Running { servers, start } => {
                let start =
                    start.as_ref().filter(|start| RUN_DURATION_MIN <= start.at.elapsed())?;
                Snapshot::now(servers)?.busy_since(start)
            }
        }
    }
}

impl Snapshot {
    fn now(servers: &[i32]) -> Option<Self> {
        let mut participants = participants(ProcessStat::all().collect(), servers);
        participants.retain(|process| process.pid.unsigned_abs() != std::process::id());
        let cpu_time =
            participants.iter().map(|process| process.cpu_time + process.children_cpu_time).sum();
        Some(Self { at: Instant::now(), time: CpuTime::now()?.including(cpu_time), participants })
    }

    fn busy_since(&self, start: &Self) -> Option<BusyMachine> {
        // An exited process's CPU time is only visible through its parent.
        let is_counted = |old: &ProcessStat| {
            self.participants
                .iter()
                .any(|process| process.is_same(old) || process.pid == old.parent)
        };
        if !start.participants.iter().all(is_counted) {
            return None;
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        BusyMachine::of(self.time.others_since(&start.time), cores, self.participants.len())
    }
}

/// The processes that belong to the run.
fn participants(mut others: Vec<ProcessStat>, servers: &[i32]) -> Vec<ProcessStat> {
    let mut found: Vec<ProcessStat> = Vec::new();
    loop {
        let belongs = |process: &mut ProcessStat| {
            PARTICIPANTS.contains(&&*process.name)
                || servers.contains(&process.pid)
                || found.iter().any(|parent| parent.pid == process.parent)
        };
        let generation: Vec<ProcessStat> = others.extract_if(.., belongs).collect();
        if generation.is_empty() {
            return found;
        }
        found.extend(generation);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nodes_of_a_supervisor_are_not_other_processes() {
        let process = |pid: i32, name: &str, parent: i32| ProcessStat {
            pid,
            name: name.into(),
            parent,
            ..ProcessStat::all().next().unwrap()
        };
        let all = vec![
            process(12, "java", 11),
            process(10, "chaos-ctl", 1),
            process(11, "sh", 10),
            process(20, "java", 1),
        ];
        let pids: Vec<i32> = participants(all, &[]).iter().map(|process| process.pid).collect();
        assert_eq!(pids, [10, 11, 12]);
    }
}
