//! Finishes a run: waits until the cluster is healthy, compares state hashes, and shuts down
//! gracefully.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use nix::sys::signal::Signal;
use raft_sdk::internal::health::StateHashes;
use tokio::time::{Instant, sleep_until};

use super::{Phase, Supervisor};
use crate::NodeId;
use crate::events::Summary;
use crate::events::{Event, HumanMicros, grouped, micros};
use crate::exit::{Failure, ProgramExit};
use crate::observe::{REQUEST_TIMEOUT, View};
use crate::process::node_process::Exit;
use crate::system::adapter::{Change, Hashes};

/// How long to search for an index at which all nodes can be compared.
pub(crate) const COMPARE_TIMEOUT: Duration = Duration::from_secs(15);
/// A node that has not exited this long after SIGTERM is considered hung. This is also the default
/// for `runner.stop.grace` in the cluster file.
const HANG_THRESHOLD: Duration = Duration::from_secs(5);
const SHORT_COMPARE_TIMEOUT: Duration = Duration::from_secs(1);
/// The length of a polling burst, after which the responses are evaluated.
const BURST_DURATION: Duration = Duration::from_millis(200);

/// Whether the cluster recovered at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    /// All nodes are running and have caught up, and there is a leader.
    Healthy,
    /// The cluster did not recover in time.
    TimedOut,
    /// The run was interrupted before the cluster recovered.
    Unknown,
}

/// The result of the final state hash comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HashComparison {
    /// These nodes had the same hash at `position`. `unit` says what the position counts, and is
    /// usually "index".
    Equal { nodes: Vec<NodeId>, unit: &'static str, position: u64 },
    /// Two nodes had different hashes at the same position.
    Different,
    /// There was no position at which every node's hash was known.
    NotCompared,
    /// The nodes do not report hashes.
    NotReported,
}

impl HashComparison {
    pub(crate) fn is_equal(&self) -> bool {
        matches!(self, Self::Equal { .. })
    }
}

impl fmt::Display for HashComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Equal { nodes, unit, position } => {
                let names: Vec<_> = nodes.iter().map(ToString::to_string).collect();
                write!(f, "hash {} @ {unit} {}", names.join("="), grouped(*position))
            }
            Self::Different => f.write_str("hash DIFFERS"),
            Self::NotCompared => f.write_str("hash not compared"),
            Self::NotReported => Ok(()),
        }
    }
}

/// The facts from the final hash comparison that the verdict depends on.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ComparisonResult {
    /// The index at which all nodes had the same state hash.
    pub(super) index: Option<u64>,
    /// Whether every node had applied all entries that were committed when the comparison started.
    pub(super) caught_up: bool,
    /// Whether there was nothing to compare, because the nodes do not report hashes.
    pub(super) hashes_unsupported: bool,
}

/// The state hashes and applied indexes sampled during the comparison.
#[derive(Debug, Default)]
struct HashSamples {
    hashes: StateHashes,
    /// The highest commit index when all nodes first responded and there was a leader.
    index_min: Option<u64>,
    applied: BTreeMap<NodeId, u64>,
}

impl HashSamples {
    fn record(&mut self, view: &View, nodes: usize) {
        if self.index_min.is_none() && view.leader().is_some() && view.responses().count() == nodes
        {
            let commits = view.responses().map(|(_, status)| status.commit_index);
            self.index_min = commits.max().filter(|commit| *commit > 0);
        }
        for (id, status) in view.responses() {
            self.hashes.record_hash(id.0, status.applied_index, status.state_hash);
            let applied = self.applied.entry(id).or_default();
            *applied = status.applied_index.max(*applied);
        }
    }

    fn common_index(&self, nodes: usize) -> Option<u64> {
        self.hashes.compared(nodes, self.index_min?)
    }

    fn caught_up(&self, nodes: &[NodeId]) -> bool {
        let Some(index_min) = self.index_min else { return false };
        nodes.iter().all(|id| self.applied.get(id).is_some_and(|applied| index_min <= *applied))
    }
}

impl Supervisor {
    /// Makes all scheduled restarts due immediately, and requires every node to catch up again.
    /// Responses received during the faults are disregarded.
    pub(crate) fn start_recovery(&mut self) {
        let all = self.nodes.keys().copied().collect();
        self.end_downtime(&all);
        self.forget_progress();
    }

    /// Reports the nodes that keep the cluster from being healthy.
    pub(crate) fn report_unhealthy_nodes(&mut self, view: &View) {
        let mut lines = Vec::new();
        let down = |id: &NodeId| matches!(self.nodes[id].phase, Phase::Down { .. });
        let members = self.members();
        let down = members.iter().filter(|id| down(id));
        lines.extend(down.map(|id| format!("{id} is down")));
        let lag_messages = match view.leader() {
            Some((_, claim)) => view.describe_lagging(claim.commit_index),
            None => vec!["there is no leader".to_owned()],
        };
        lines.extend(self.poller.observer.problems(&members, lag_messages));
        for text in lines {
            self.journal.record(&Event::note(text));
        }
    }

    /// Searches for an index at which the state hashes of all nodes are known. The index must not
    /// be below the commit index at the start of the search. If two nodes differ,
    /// this is also recorded as an event.
    pub(crate) async fn compare(&mut self, timeout: Duration) -> HashComparison {
        if self.poller.observer.hashes() != Hashes::Always {
            return self.compare_when_idle(timeout).await;
        }
        let nodes = self.members();
        let is_member = |id: NodeId| nodes.contains(&id);
        // If a node is unavailable, a long search is unlikely to succeed.
        let timeout = if self.is_healthy() { timeout } else { timeout.min(SHORT_COMPARE_TIMEOUT) };
        let deadline = Instant::now() + timeout;
        let mut comparison = HashSamples::default();
        while self.members_running() == nodes.len() && Instant::now() < deadline {
            self.detect_frozen_nodes();
            let view = self.poller.poll_nodes(is_member, REQUEST_TIMEOUT).await;
            self.compare_hashes(&view);
            comparison.record(&view, nodes.len());
            if comparison.common_index(nodes.len()).is_some()
                || self.journal.output_lost().is_some()
            {
                break;
            }
            let views = tokio::select! { biased;
                _signal = self.signals.next() => {
                    self.skip_grace = true;
                    break;
                }
                views = self.poller.poll_repeatedly(is_member, BURST_DURATION) => views,
            };
            for view in views {
                self.compare_hashes(&view);
                comparison.record(&view, nodes.len());
            }
        }
        let index = comparison.common_index(nodes.len());
        self.compared = ComparisonResult {
            index,
            caught_up: comparison.caught_up(&nodes),
            hashes_unsupported: false,
        };
        if self.journal.summary().diverged > 0 {
            return HashComparison::Different;
        }
        match index {
            Some(position) => HashComparison::Equal { nodes, unit: "index", position },
            None => HashComparison::NotCompared,
        }
    }

    /// The index at which all nodes had the same state hash. `None` if no such index was found.
    pub(crate) fn compared_at(&self) -> Option<u64> {
        self.compared.index
    }

    /// Explains a verdict that is neither a success nor a failure.
    fn explain_verdict(&mut self, code: ProgramExit) {
        let text = match code {
            ProgramExit::Inconclusive => {
                "INCONCLUSIVE  the nodes never reported the same index after the last fault"
            }
            ProgramExit::Degraded => "at the end, some nodes were down or had not caught up",
            _ => return,
        };
        self.journal.record(&Event::note(text.to_owned()));
    }

    /// Stops all nodes: sends SIGTERM, and escalates to SIGKILL after the grace period or on the
    /// next signal. Returns the number of processes that are still alive.
    pub(crate) async fn stop(&mut self, reason: &str) -> Result<usize, Failure> {
        let started = Instant::now();
        self.journal.record(&Event::Stop { reason: reason.to_owned() });
        self.poller.observer.notify(Change::Stopping);
        self.kill_frozen(&self.cluster.ids().into_iter().collect()).await?;
        let names = self.running_node_names();
        self.cluster.signal_all(self.cluster.system().adapter().stop_signal());
        // A paused node cannot handle SIGTERM until it is resumed.
        self.cluster.signal_all(Signal::SIGCONT);

        let kill_deadline = started + self.cluster.config().runner.stop_grace;
        let mut killed = false;
        while self.cluster.running() > 0 {
            let must_kill = self.skip_grace
                || tokio::select! { biased;
                    _signal = self.signals.next() => true,
                    exit = self.cluster.next_exit() => {
                        self.on_shutdown_exit(exit?);
                        false
                    }
                    () = sleep_until(kill_deadline), if !killed => true,
                };
            if must_kill && !killed {
                for id in self.cluster.ids() {
                    self.record_hung(id, started);
                }
                killed = true;
                self.skip_grace = false;
                let remaining = self.running_node_names();
                let text =
                    format!("{remaining} killed after {}", HumanMicros(micros(started.elapsed())));
                self.journal.record(&Event::note(text));
                self.cluster.signal_all(Signal::SIGKILL);
            }
        }

        self.search_logs();
        let leftovers = self.cluster.kill_leftovers().await.len();
        self.cluster.run_dir().clear_state().map_err(anyhow::Error::from)?;
        let took_us = micros(started.elapsed());
        self.journal.record(&Event::Stopped { took_us, leftovers });
        let took = HumanMicros(took_us);
        let remaining = describe_leftovers(leftovers);
        if !names.is_empty() || leftovers > 0 {
            self.journal.print_text(&format!("stopped {names} in {took}; {remaining}"));
        }
        Ok(leftovers)
    }

    fn running_node_names(&self) -> String {
        let running = self.cluster.ids().into_iter();
        let running = running.filter(|id| self.cluster.process(*id).is_running());
        running.map(|id| id.to_string()).collect::<Vec<_>>().join(" ")
    }

    /// Records a node as hung if it is still running [`HANG_THRESHOLD`] after SIGTERM. A node that
    /// is killed sooner may just have been slow: the configured grace period can be short, and a
    /// second signal skips it.
    pub(super) fn record_hung(&mut self, id: NodeId, since: Instant) {
        if let Some(pid) = self.cluster.pid(id)
            && since.elapsed() >= HANG_THRESHOLD
        {
            let after_us = micros(since.elapsed());
            self.journal.record(&Event::Hung { node: id.0, pid, after_us });
        }
    }

    /// Records a crash if a node did not exit cleanly after SIGTERM, and no fault explains it.
    pub(super) fn on_shutdown_exit(&mut self, exit: Exit) {
        if !exit.is_expected() && !exit.status.success() && self.attribute_exit(&exit).is_none() {
            self.journal.record(&Event::Crash {
                node: exit.id.0,
                pid: exit.identity.pid,
                uptime_us: micros(exit.uptime),
                cause: exit.cause(),
                tail: exit.tail,
                restart_us: None,
            });
        }
    }

    /// Returns the run's verdict. If the run was not interrupted, all nodes must have reported the
    /// same state. If it was interrupted, all nodes must at least have caught up.
    pub(crate) fn verdict(&mut self, recovery: Recovery, leftovers: usize) -> ProgramExit {
        let code = evaluate(self.journal.summary(), leftovers, recovery, self.compared);
        self.explain_verdict(code);
        code
    }
}

/// Describes the processes left after the nodes were stopped.
pub(crate) fn describe_leftovers(processes: usize) -> String {
    match processes {
        0 => "all processes exited".to_owned(),
        1 => "1 process is still running".to_owned(),
        _ => format!("{processes} processes are still running"),
    }
}

/// Returns the most severe verdict that applies.
fn evaluate(
    summary: &Summary,
    leftovers: usize,
    recovery: Recovery,
    compared: ComparisonResult,
) -> ProgramExit {
    let no_common_index = compared.index.is_none() && !compared.hashes_unsupported;
    let verdicts = [
        (summary.diverged > 0, ProgramExit::Unsafe),
        (summary.crashes + summary.hung > 0, ProgramExit::Crashed),
        (leftovers > 0, ProgramExit::Internal),
        (recovery == Recovery::TimedOut, ProgramExit::NotRecovered),
        (recovery == Recovery::Healthy && no_common_index, ProgramExit::Inconclusive),
        (!compared.caught_up, ProgramExit::Degraded),
    ];
    let verdicts = verdicts.into_iter().filter_map(|(applies, verdict)| applies.then_some(verdict));
    verdicts.max().unwrap_or(ProgramExit::Done)
}

#[cfg(test)]
mod tests {
    use raft_api::pb::{Role, StatusResponse};

    use super::*;

    /// A view of a leader and two followers with these applied indexes.
    fn view(applied: [u64; 3]) -> View {
        let nodes = (1..).zip(applied).map(|(id, index)| {
            let role = if id == 1 { Role::Leader } else { Role::Follower }.into();
            let status = StatusResponse {
                node_id: id,
                role,
                commit_index: index,
                applied_index: index,
                state_hash: index * 7,
                ..Default::default()
            };
            (NodeId(id), Ok(status.into()))
        });
        View { at: Instant::now(), nodes: nodes.collect() }
    }

    const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    #[test]
    fn comparison_starts_at_the_commit_index() {
        let mut comparison = HashSamples::default();
        comparison.record(&view([20, 18, 19]), 3);
        assert!(!comparison.caught_up(&NODES));
        comparison.record(&view([23, 19, 20]), 3);
        comparison.record(&view([25, 20, 22]), 3);
        assert_eq!(comparison.common_index(3), Some(20), "seen at different moments");
        assert!(comparison.caught_up(&NODES));
    }

    #[test]
    fn comparison_with_a_node_at_index_0() {
        let mut comparison = HashSamples::default();
        comparison.record(&view([0, 0, 0]), 3);
        for index in [1, 20, 20] {
            comparison.record(&view([index, 0, index]), 3);
        }
        assert_eq!(comparison.common_index(3), None);
        assert!(!comparison.caught_up(&NODES));
    }

    /// Each row has a finding, its verdict, and the exit code of `up`.
    #[test]
    fn cluster_verdict_for_each_finding() {
        let ok = ComparisonResult { index: Some(5), caught_up: true, hashes_unsupported: false };
        let no_common_index = ComparisonResult { index: None, ..ok };
        let behind = ComparisonResult::default();
        let clean = Summary::default();
        let crashed = Summary { crashes: 1, ..clean.clone() };
        let hung = Summary { hung: 1, ..clean.clone() };
        let diverged = Summary { diverged: 1, crashes: 1, ..clean.clone() };
        let healthy = Recovery::Healthy;
        let late = Recovery::TimedOut;
        let stopped = Recovery::Unknown;
        let table = [
            ("all is well", evaluate(&clean, 0, healthy, ok), 0),
            (
                "the nodes were never at the same index",
                evaluate(&clean, 0, healthy, no_common_index),
                10,
            ),
            ("a node is behind as well", evaluate(&clean, 0, healthy, behind), 10),
            ("the cluster never recovered", evaluate(&clean, 0, late, ok), 6),
            ("nor were the nodes compared", evaluate(&clean, 0, late, behind), 6),
            ("Ctrl-C", evaluate(&clean, 0, stopped, no_common_index), 0),
            ("Ctrl-C while a node was down", evaluate(&clean, 0, stopped, behind), 8),
            ("a process was leaked", evaluate(&clean, 1, healthy, behind), 1),
            ("a node exited unexpectedly", evaluate(&crashed, 1, late, behind), 9),
            ("a node hung during shutdown", evaluate(&hung, 0, healthy, ok), 9),
            ("two nodes diverged", evaluate(&diverged, 1, late, behind), 5),
        ];
        for (message, verdict, code) in table {
            assert_eq!(verdict.exit_code(), code, "{message}");
        }
    }
}
