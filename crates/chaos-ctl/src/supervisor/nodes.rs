//! Takes nodes down, detects exits, and restarts crashed nodes with exponential backoff.

use std::collections::{BTreeSet, VecDeque};
use std::os::unix::process::ExitStatusExt as _;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use chaos_files::states::Role;
use nix::sys::signal::Signal;
use tokio::time::{Instant, timeout};

use super::{Election, ExpectedExits, MemberStatus, Node, Phase, Supervisor};
use crate::NodeId;
use crate::events::{Event, HumanMicros, micros};
use crate::exit::Failure;
use crate::observe::View;
use crate::process::node_process::Exit;
use crate::system::adapter::Change;

/// A node that crashes more often than this in a minute is not restarted.
const CRASHES_MAX: usize = 5;

/// Explains why a `kill -9` fails the run.
const KILLED_EXTERNALLY: &str = "a SIGKILL from elsewhere may be the OOM killer's, so it counts as \
     a crash (exit code 9); to inject one, use `chaos-ctl kill`";

/// How to terminate nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shutdown {
    pub(crate) signal: Signal,
    /// The delay from the signal to the restart. `None` if the nodes stay down.
    pub(crate) restart_after: Option<Duration>,
    /// The cause of the next election, if the leader is among the nodes.
    pub(crate) election: LeaderLoss,
}

impl Shutdown {
    /// Terminates the nodes with SIGKILL.
    pub(crate) fn kill(restart_after: Option<Duration>) -> Self {
        Self { signal: Signal::SIGKILL, restart_after, election: LeaderLoss::Kill }
    }

    /// The phase of a node that went down at this time.
    fn phase(self, since: Instant) -> Phase {
        Phase::Down {
            since,
            restart: self.restart_after.and_then(|after| since.checked_add(after)),
        }
    }
}

/// Why a node exited after the supervisor had sent it a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExitCause {
    /// The node exited because of that signal.
    Requested,
    /// The node did not exit within the grace period, and was killed.
    Timeout,
    /// Another injected fault made the node exit first.
    Fault,
    /// The node exited unexpectedly at the same moment, or did not shut down cleanly.
    Crash,
}

/// A terminated node.
#[derive(Clone, Debug)]
pub(crate) struct ExitedNode {
    pub(crate) id: NodeId,
    pub(crate) pid: i32,
    pub(crate) role: Role,
    /// The time from the signal to the exit.
    pub(crate) took: Duration,
    pub(crate) cause: ExitCause,
    /// The formatted exit code or signal.
    pub(crate) status_text: String,
    /// Whether the process returned an exit code. Otherwise it died of a signal.
    pub(crate) has_exit_code: bool,
}

impl Supervisor {
    /// Terminates those of `nodes` that are running. Signals all of them before waiting for any, so
    /// that they exit simultaneously.
    pub(crate) async fn terminate_nodes(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        shutdown: Shutdown,
        view: &View,
    ) -> Result<Vec<ExitedNode>, Failure> {
        let signal = shutdown.signal;
        let since = Instant::now();
        let running = nodes.iter().filter_map(|id| Some((*id, self.cluster.pid(*id)?)));
        let running: Vec<(NodeId, i32)> = running.collect();
        for &(id, _) in &running {
            self.cluster.signal(id, signal);
            if signal != Signal::SIGKILL && self.is_paused(id) {
                // A paused process cannot handle the signal until it is resumed.
                self.cluster.signal(id, Signal::SIGCONT);
            }
        }

        self.mark_down(&running, shutdown, since, view);

        let mut exited = Vec::new();
        for (id, pid) in running {
            let (exit, cause) = self.await_exit(id, signal, since).await?;
            exited.push(ExitedNode {
                id,
                pid,
                role: view.role_of(id),
                took: since.elapsed(),
                cause,
                status_text: exit.cause(),
                has_exit_code: exit.status.code().is_some(),
            });
            if cause == ExitCause::Crash {
                self.on_exit(exit);
                self.set_phase(id, shutdown.phase(since));
            }
        }
        Ok(exited)
    }

    /// Records that these nodes, given with their PIDs, went down at this time. It does not wait
    /// for their exits, because a large process takes a while to exit.
    pub(super) fn mark_down(
        &mut self,
        nodes: &[(NodeId, i32)],
        shutdown: Shutdown,
        since: Instant,
        view: &View,
    ) {
        let mut remaining = self.members_responsive();
        remaining.retain(|id| !nodes.iter().any(|(down, _)| down == id));
        for &(id, pid) in nodes {
            let node = id.0;
            let role = view.role_of(id);
            let event = if shutdown.signal == Signal::SIGTERM {
                Event::Terminate { node, role, pid }
            } else {
                Event::Kill {
                    node,
                    role,
                    pid,
                    signal: shutdown.signal.as_str().to_owned(),
                    running: remaining.len(),
                    nodes: self.members().len(),
                    power_loss: shutdown.election == LeaderLoss::PowerLoss,
                }
            };
            self.journal.record(&event);
            self.set_phase(id, shutdown.phase(since));
            self.node(id).paused_since = None;
            self.expect_election(id, since, shutdown.election);
        }
        self.update_health();
    }

    /// Waits until a signalled node has exited. After the grace period, the node is killed.
    pub(super) async fn await_exit(
        &mut self,
        id: NodeId,
        signal: Signal,
        since: Instant,
    ) -> Result<(Exit, ExitCause), Failure> {
        let grace = self.cluster.config().runner.stop_grace;
        let Ok(exit) = timeout(grace, self.cluster.wait_for_exit(id)).await else {
            if signal == Signal::SIGTERM {
                self.record_hung(id, since);
            }
            self.cluster.signal(id, Signal::SIGKILL);
            return Ok((self.cluster.wait_for_exit(id).await?, ExitCause::Timeout));
        };
        let exit = exit?;
        // After other signals, such as SIGSEGV, any exit status is acceptable.
        let is_clean = !matches!(signal, Signal::SIGTERM | Signal::SIGKILL) || exit.is_expected();
        let cause = if is_clean {
            ExitCause::Requested
        } else if self.attribute_exit(&exit).is_some() {
            ExitCause::Fault
        } else {
            ExitCause::Crash
        };
        Ok((exit, cause))
    }

    /// Pauses a node with SIGSTOP. Returns whether it was running and not already paused.
    pub(crate) fn pause(&mut self, id: NodeId, role: Role) -> bool {
        let Some(pid) = self.cluster.pid(id) else { return false };
        if self.is_paused(id) {
            return false;
        }
        let since = Instant::now();
        self.node(id).paused_since = Some(since);
        self.cluster.signal(id, Signal::SIGSTOP);
        self.journal.record(&Event::Pause { node: id.0, role, pid });
        self.expect_election(id, since, LeaderLoss::Pause);
        self.update_health();
        true
    }

    /// Resumes a paused node with SIGCONT. Returns how long it was paused.
    pub(crate) fn resume(&mut self, id: NodeId) -> Option<Duration> {
        let paused = self.node(id).paused_since.take()?.elapsed();
        if self.is_running(id) {
            self.cluster.signal(id, Signal::SIGCONT);
            self.journal.record(&Event::Resume { node: id.0, paused_us: micros(paused) });
        }
        self.forget_progress();
        Some(paused)
    }

    /// Starts a node that is down, cutting its downtime short. Returns a description for the user.
    pub(crate) async fn start_now(&mut self, id: NodeId) -> Result<String, Failure> {
        let now = Instant::now();
        let since = match self.nodes[&id].phase {
            Phase::Down { since, .. } => since,
            Phase::Up | Phase::Joining { .. } => now,
        };
        self.set_phase(id, Phase::Down { since, restart: Some(now) });
        self.restart_due(now).await?;
        let pid = self.cluster.pid(id).unwrap_or_default();
        Ok(format!("{id} started, pid {pid}; was down for {}", HumanMicros(micros(now - since))))
    }

    /// Makes the scheduled restarts of these nodes due immediately. Nodes without a scheduled
    /// restart stay down.
    pub(crate) fn end_downtime(&mut self, nodes: &BTreeSet<NodeId>) {
        let now = Instant::now();
        for id in nodes {
            if let Some(Phase::Down { restart: Some(due), .. }) =
                self.nodes.get_mut(id).map(|node| &mut node.phase)
            {
                *due = now.min(*due);
            }
        }
    }

    /// Postpones the scheduled restarts of these nodes.
    pub(crate) fn extend_downtime(&mut self, nodes: &BTreeSet<NodeId>, extension: Duration) {
        for id in nodes {
            if let Phase::Down { restart: Some(due), .. } = &mut self.node(*id).phase {
                *due += extension;
            }
        }
    }

    /// Continues without the crash-looping nodes. Returns false if no node is running or due to
    /// restart.
    pub(crate) fn continue_without_crashed_nodes(&mut self) -> bool {
        let has_nodes_left =
            self.nodes.keys().any(|id| self.is_running(*id) || self.will_restart(*id));
        self.has_crash_loop = !has_nodes_left;
        has_nodes_left
    }

    /// Cancels a node's scheduled restart.
    pub(crate) fn keep_down(&mut self, id: NodeId) {
        if let Phase::Down { restart, .. } = &mut self.node(id).phase {
            *restart = None;
        }
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).expect("IDs come from the configuration")
    }

    pub(crate) fn is_running(&self, id: NodeId) -> bool {
        self.cluster.process(id).is_running()
    }

    pub(crate) fn is_down(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| matches!(node.phase, Phase::Down { .. }))
    }

    /// Whether a node is running, and has caught up and regained any lost vote since it started.
    pub(crate) fn has_rejoined(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_none_or(|node| matches!(node.phase, Phase::Up))
    }

    pub(crate) fn is_paused(&self, id: NodeId) -> bool {
        self.nodes[&id].paused_since.is_some()
    }

    /// Whether a node is down and will be restarted.
    pub(crate) fn will_restart(&self, id: NodeId) -> bool {
        self.nodes
            .get(&id)
            .is_some_and(|node| matches!(node.phase, Phase::Down { restart: Some(_), .. }))
    }

    /// Members that are down or paused.
    pub(crate) fn absent(&self) -> BTreeSet<NodeId> {
        let absent = self.nodes.iter().filter(|(_, node)| {
            node.membership == MemberStatus::Member
                && (matches!(node.phase, Phase::Down { .. }) || node.paused_since.is_some())
        });
        absent.map(|(id, _)| *id).collect()
    }

    /// Nodes that are down, paused or cut off from a quorum.
    pub(crate) fn unavailable(&self) -> BTreeSet<NodeId> {
        let cut_off = self.nodes.iter().filter(|(_, node)| node.cut_off_since.is_some());
        cut_off.map(|(id, _)| *id).chain(self.absent()).collect()
    }

    /// A node's last reported applied index.
    pub(crate) fn applied(&self, id: NodeId) -> u64 {
        self.nodes.get(&id).map_or(0, |node| node.applied)
    }

    /// Requires every node to catch up again before the cluster is considered healthy. A fault may
    /// have held back other nodes than its targets.
    pub(crate) fn forget_progress(&mut self) {
        self.catch_up.restart();
        self.poller.observer.notify(Change::RecheckHealth);
    }

    /// Whether the kernel reports the process of a node as stopped.
    pub(crate) fn is_pause_confirmed(&self, id: NodeId) -> bool {
        self.cluster.process(id).is_suspended()
    }

    /// Records which nodes cannot reach a quorum. `is_cut` returns whether messages from one node
    /// to another are dropped.
    pub(crate) fn record_cuts(&mut self, is_cut: impl Fn(u64, u64) -> bool) {
        let members = self.members();
        for (id, node) in &mut self.nodes {
            let reached = members.iter().filter(|to| !is_cut(id.0, to.0) && !is_cut(to.0, id.0));
            let is_cut_off = 2 * reached.count() <= members.len();
            if !is_cut_off {
                node.cut_off_since = None;
            } else if node.cut_off_since.is_none() {
                node.cut_off_since = Some(Instant::now());
            }
        }
        let links = members.iter().flat_map(|from| members.iter().map(|to| (*from, *to)));
        let cuts = links.filter(|(from, to)| is_cut(from.0, to.0)).collect();
        if self.health.cuts != cuts {
            self.health.cuts = cuts;
            let links = self.health.cuts.iter().map(|(from, to)| (from.0, to.0)).collect();
            self.journal.record(&Event::Cuts { links });
        }
        self.update_health();
    }

    /// The faults that may make this node exit. Such an exit is not a crash.
    pub(crate) fn expected_exits(&mut self, id: NodeId) -> &mut ExpectedExits {
        &mut self.node(id).expected_exits
    }

    /// If an injected fault explains an exit, records the exit and returns the node's downtime.
    pub(super) fn attribute_exit(&mut self, exit: &Exit) -> Option<Duration> {
        let downtime = self.expected_exits(exit.id).attribute(exit, Instant::now())?;
        self.journal.record(&Event::Ended {
            node: exit.id.0,
            pid: exit.identity.pid,
            cause: exit.cause(),
            is_signal: exit.status.code().is_none(),
        });
        Some(downtime)
    }

    /// Handles an exit that the supervisor did not request.
    pub(super) fn on_exit(&mut self, exit: Exit) {
        let now = Instant::now();
        self.node(exit.id).paused_since = None;
        if let Some(downtime) = self.attribute_exit(&exit) {
            self.set_phase(exit.id, Phase::Down { since: now, restart: now.checked_add(downtime) });
            self.expect_election(exit.id, now, LeaderLoss::Fault);
            return;
        }
        let node = self.node(exit.id);
        let delay = backoff(&mut node.crashes, now);
        node.phase = Phase::Down { since: now, restart: delay.map(|delay| now + delay) };
        self.has_crash_loop |= delay.is_none();
        // A process cannot log a SIGKILL, so its last lines are unrelated.
        let was_killed = exit.status.signal() == Some(Signal::SIGKILL as i32);
        self.journal.record(&Event::Crash {
            node: exit.id.0,
            pid: exit.identity.pid,
            uptime_us: micros(exit.uptime),
            cause: exit.cause(),
            tail: if was_killed { Vec::new() } else { exit.tail },
            restart_us: delay.map(micros),
        });
        if was_killed {
            self.journal.record(&Event::note(KILLED_EXTERNALLY));
        }
        // The fault timer restarts once the cluster is healthy.
        self.fault_timer.discard();
        self.expect_election(exit.id, now, LeaderLoss::Crash);
    }

    pub(super) fn expect_election(&mut self, lost: NodeId, since: Instant, cause: LeaderLoss) {
        self.poller.expect_silence(lost);
        if let Some((_, term)) = self.leader.filter(|(leader, _)| *leader == lost) {
            self.election = Some(Election { since, term, cause });
        }
    }

    pub(super) fn set_phase(&mut self, id: NodeId, phase: Phase) {
        self.node(id).phase = phase;
    }

    /// Restarts the nodes whose downtime has elapsed. A node without power must wait for
    /// [`Self::kill_frozen`].
    pub(super) async fn restart_due(&mut self, now: Instant) -> Result<(), Failure> {
        for id in self.node_ids() {
            let node = &self.nodes[&id];
            let Phase::Down { since, restart: Some(due) } = node.phase else {
                continue;
            };
            if now < due || self.is_frozen(id) {
                continue;
            }
            let missed_from = node.applied;
            // Starting the node may rotate its log.
            self.search_logs();
            let pid = self.cluster.start(id).await?;
            self.journal.record(&Event::Start {
                node: id.0,
                pid,
                down_us: micros(since.elapsed()),
            });
            let since = Instant::now();
            self.poller.expect_silence(id);
            self.set_phase(
                id,
                Phase::Joining { since, target_index: None, missed_from, is_reported_late: false },
            );
        }
        Ok(())
    }
}

/// The exponential backoff before a crashed node is restarted. `None` if it has crashed too often
/// within a minute.
fn backoff(crashes: &mut VecDeque<Instant>, now: Instant) -> Option<Duration> {
    const DELAY_MIN: Duration = Duration::from_millis(200);
    const DELAY_MAX: Duration = Duration::from_secs(5);
    crashes.retain(|crash| now.duration_since(*crash) < Duration::from_mins(1));
    crashes.push_back(now);
    let doublings = u32::try_from(crashes.len() - 1).unwrap_or(u32::MAX);
    let delay = DELAY_MIN.saturating_mul(2_u32.saturating_pow(doublings)).min(DELAY_MAX);
    (crashes.len() <= CRASHES_MAX).then_some(delay)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crash_limit_counts_the_last_minute() {
        let mut crashes = VecDeque::new();
        let start = Instant::now();
        let second = Duration::from_secs(1);
        let delays: Vec<_> = (0..6).map(|n| backoff(&mut crashes, start + second * n)).collect();
        let expected = [200, 400, 800, 1600, 3200].map(|ms| Some(Duration::from_millis(ms)));
        assert_eq!(delays[..5], expected);
        assert_eq!(delays[5], None);
        assert_eq!(backoff(&mut crashes, start + second * 120), expected[0]);
    }
}
