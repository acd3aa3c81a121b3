//! CPU accounting for this process and the local servers.

use std::net::IpAddr;
use std::time::Duration;

use chaos_files::load_report::{Cpu, NodeCpu};
use nix::sys::resource::{UsageWho, getrusage};
use raft_console::process_stat::ProcessStat;

use super::other_processes::OtherProcesses;
use crate::target::Target;

/// Maximum difference between a server's reported uptime and its age according to the kernel.
const AGE_SLACK: Duration = Duration::from_secs(3);

/// CPU time used before the run.
#[derive(Debug)]
pub(crate) struct CpuMeter {
    client: Duration,
    /// `None` without client programs.
    scripts: Option<Duration>,
    nodes: Vec<(u64, ProcessStat)>,
    pub(crate) other_processes: OtherProcesses,
}

impl Target {
    /// Starts the measurement.
    pub(crate) async fn meter(&self) -> CpuMeter {
        let mut nodes = Vec::new();
        if let Self::Raft(raft) = self {
            for status in raft.status_all().await {
                let Ok(report) = status.status else { continue };
                let uptime = Duration::from_millis(report.uptime_ms);
                let process = ProcessStat::of(report.pid).filter(|process| {
                    is_loopback(&status.addr)
                        && process.age().is_some_and(|age| age.abs_diff(uptime) < AGE_SLACK)
                });
                nodes.extend(process.map(|process| (report.node_id, process)));
            }
        }
        let other_processes = match self {
            Self::Scripts(_) => OtherProcesses::before_load().await,
            Self::Raft(_) | Self::Etcd(_) => {
                OtherProcesses::during_load(nodes.iter().map(|(_, process)| process.pid).collect())
            }
        };
        let scripts = self.scripts().map(|_| descendants_cpu_time());
        CpuMeter { client: own_cpu_time(), scripts, nodes, other_processes }
    }
}

impl CpuMeter {
    /// CPU time used since the measurement started. `leader` is 0 if it is unknown.
    pub(crate) fn read(&self, leader: u64) -> Cpu {
        let nodes = self.nodes.iter().filter_map(|(node, before)| {
            let now = ProcessStat::of(before.pid).filter(|now| now.is_same(before))?;
            let cpu = now.cpu_time.saturating_sub(before.cpu_time);
            Some(NodeCpu { node: *node, leads: *node == leader, cpu })
        });
        let scripts =
            self.scripts.map_or_default(|then| descendants_cpu_time().saturating_sub(then));
        Cpu { client: own_cpu_time().saturating_sub(self.client), scripts, nodes: nodes.collect() }
    }
}

/// Whether the address is `localhost` or a loopback IP. Does not resolve names.
fn is_loopback(addr: &str) -> bool {
    let host = addr.rsplit_once(':').map_or(addr, |(host, _)| host).trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// The CPU time of this process's running descendants, and of the children that they have reaped.
fn descendants_cpu_time() -> Duration {
    let processes: Vec<ProcessStat> = ProcessStat::all().collect();
    let mut parents = vec![std::process::id().cast_signed()];
    let mut total = Duration::ZERO;
    while let Some(parent) = parents.pop() {
        for child in processes.iter().filter(|process| process.parent == parent) {
            total += child.cpu_time + child.children_cpu_time;
            parents.push(child.pid);
        }
    }
    total
}

/// This process's CPU time so far.
fn own_cpu_time() -> Duration {
    let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) else { return Duration::ZERO };
    let micros = [usage.user_time(), usage.system_time()]
        .map(|time| i128::from(time.tv_sec()) * 1_000_000 + i128::from(time.tv_usec()));
    Duration::from_micros(u64::try_from(micros.iter().sum::<i128>()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_addresses_are_recognised() {
        let here = ["127.0.0.1:1", "[::1]:1", "localhost:1", "127.9.0.1:80"];
        assert!(here.iter().all(|addr| is_loopback(addr)));
        assert!(!["10.0.0.1:1", "example.org:1", ""].iter().any(|addr| is_loopback(addr)));
    }
}
