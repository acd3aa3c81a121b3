//! The processor time of a run: of this process, and of the servers on this machine.

use std::fs;
use std::net::IpAddr;
use std::time::Duration;

use chaos_files::load_report::Micros;
use nix::sys::resource::{UsageWho, getrusage};
use serde::Serialize;

use crate::measure::outages::LeaderTerm;
use crate::target::Target;

/// Processor time that was used during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cpu {
    /// Processor time of this program.
    #[serde(rename = "client_us", with = "Micros")]
    pub client: Duration,
    /// Processor time of the nodes that ran on this machine during the whole run.
    pub nodes: Vec<NodeCpu>,
}

/// Processor time of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NodeCpu {
    /// The node's id.
    pub node: u64,
    /// Whether the node was the leader at the end.
    pub leads: bool,
    /// Processor time that the node used during the run.
    #[serde(rename = "cpu_us", with = "Micros")]
    pub cpu: Duration,
}

impl Cpu {
    pub(crate) fn with_leader(mut self, leader_term: Option<LeaderTerm>) -> Self {
        for node in &mut self.nodes {
            node.leads = leader_term.is_some_and(|leader_term| leader_term.leader == node.node);
        }
        self
    }
}

/// Processor time that was used before the run.
#[derive(Debug)]
pub(crate) struct Meter {
    client: Duration,
    nodes: Vec<(u64, Process)>,
}

/// A process on this machine, with the processor time that it had used.
#[derive(Debug)]
struct Process {
    pid: u64,
    /// Start of the process in ticks since the start of the machine. A later process with the same
    /// pid has another start.
    born: u64,
    used: Duration,
}

/// Maximum difference between the age that a server reports and its age according to the system.
const AGE_SLACK: Duration = Duration::from_secs(3);

impl Target {
    /// Starts the measurement.
    pub(crate) async fn meter(&self) -> Meter {
        let mut nodes = Vec::new();
        if let Self::Raft(raft) = self {
            for status in raft.client().status_all().await {
                let Ok(report) = status.status else { continue };
                let process = Process::of(report.pid).filter(|process| {
                    is_here(&status.addr)
                        && process.has_age(Duration::from_millis(report.uptime_ms))
                });
                nodes.extend(process.map(|process| (report.node_id, process)));
            }
        }
        Meter { client: own_time(), nodes }
    }
}

impl Meter {
    /// The processor time that was used since the start of the measurement.
    pub(crate) fn read(&self) -> Cpu {
        let nodes = self.nodes.iter().filter_map(|(node, before)| {
            let now = Process::of(before.pid).filter(|now| now.born == before.born)?;
            let cpu = now.used.saturating_sub(before.used);
            Some(NodeCpu { node: *node, leads: false, cpu })
        });
        Cpu { client: own_time().saturating_sub(self.client), nodes: nodes.collect() }
    }
}

impl Process {
    /// Reads the data of a process from `/proc`. Returns `None` if the process or `/proc` does not
    /// exist.
    fn of(pid: u64) -> Option<Self> {
        let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The name of the process stands in parentheses and may contain any character.
        let (_, rest) = text.rsplit_once(')')?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        let number = |place: usize| fields.get(place)?.parse::<u64>().ok();
        // proc(5) counts the fields from 1. The pid and the name are the first two fields.
        let (user, system, born) = (number(14 - 3)?, number(15 - 3)?, number(22 - 3)?);
        Some(Self { pid, born, used: ticks(user + system) })
    }

    /// Whether the process has about this age.
    fn has_age(&self, age: Duration) -> bool {
        let uptime = fs::read_to_string("/proc/uptime").unwrap_or_default();
        let uptime = uptime.split_whitespace().next().and_then(|it| it.parse().ok());
        let uptime = uptime.and_then(|it| Duration::try_from_secs_f64(it).ok()).unwrap_or_default();
        uptime.saturating_sub(ticks(self.born)).abs_diff(age) < AGE_SLACK
    }
}

fn ticks(count: u64) -> Duration {
    let per_second = rustix::param::clock_ticks_per_second().max(1);
    Duration::from_millis(count.saturating_mul(1000) / per_second)
}

/// Whether the address belongs to this machine, as far as its text shows.
fn is_here(addr: &str) -> bool {
    let host = addr.rsplit_once(':').map_or(addr, |(host, _)| host).trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Processor time of this process so far.
fn own_time() -> Duration {
    let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) else { return Duration::ZERO };
    let micros = [usage.user_time(), usage.system_time()]
        .map(|time| i128::from(time.tv_sec()) * 1_000_000 + i128::from(time.tv_usec()));
    Duration::from_micros(u64::try_from(micros.iter().sum::<i128>()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_of_this_process_is_read() {
        let me = Process::of(u64::from(std::process::id())).expect("it runs");
        assert!(me.born > 0);
        let again = Process::of(me.pid).expect("it still runs");
        assert!(again.born == me.born && me.used <= again.used);
        assert!(Process::of(u64::MAX).is_none());
    }

    #[test]
    fn local_addresses_are_recognised() {
        let here = ["127.0.0.1:1", "[::1]:1", "localhost:1", "127.9.0.1:80"];
        assert!(here.iter().all(|addr| is_here(addr)));
        assert!(!["10.0.0.1:1", "example.org:1", ""].iter().any(|addr| is_here(addr)));
    }
}
