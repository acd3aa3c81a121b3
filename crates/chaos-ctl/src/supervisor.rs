//! Process supervision: starts, monitors, restarts and stops a cluster's nodes.
//!
//! A single task owns all state. It sleeps until an action is due, a process exits or a signal
//! arrives. It polls the nodes many times a second during an election or while a node is catching
//! up, and otherwise once a second.

pub(crate) mod certificates;
pub(crate) mod cluster;
mod expected_exit;
mod fault_timer;
mod final_hashes;
mod health;
mod members;
mod nodes;
mod panics;
mod polls;
mod power;
mod shutdown;
mod start;
mod states;
mod supervised;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use chaos_files::events::LeaderLoss;
use chaos_files::progress::Health;
use raft_config::ClusterSpec;
use raft_sdk::internal::health::StateHashes;
use tokio::time::{Instant, sleep, sleep_until};

use self::cluster::{Cluster, ClusterSetup};
use crate::NodeId;
use crate::events::{Event, EventSink, Format, Journal};
use crate::exit::{Failure, ProgramExit};
use crate::observe::{CatchUp, REQUEST_TIMEOUT, SILENT_NODE_TIMEOUT, StatusPoller, View};
use crate::output::Output;
use crate::process::signals::Signals;

pub(crate) use expected_exit::{ExpectedExit, ExpectedExits};
pub(crate) use fault_timer::FaultTimer;
pub(crate) use nodes::{ExitCause, ExitedNode, Shutdown};
pub(crate) use shutdown::{COMPARE_TIMEOUT, HashComparison, Recovery, describe_leftovers};
pub(crate) use supervised::Supervised;

/// The minimum of [`Supervisor::wait_limit`].
const WAIT_LIMIT_MIN: Duration = Duration::from_secs(30);

/// A cluster's nodes and their last known state.
#[derive(Debug)]
pub(crate) struct Supervisor {
    cluster: Cluster,
    poller: StatusPoller,
    journal: Journal,
    signals: Signals,
    nodes: BTreeMap<NodeId, Node>,
    /// The last known leader and its term.
    leader: Option<(NodeId, u64)>,
    election: Option<Election>,
    /// Since when the polls have found no leader.
    leaderless_since: Option<Instant>,
    /// Schedules random faults, if there are any.
    pub(crate) fault_timer: FaultTimer,
    hashes: StateHashes,
    catch_up: CatchUp,
    health: health::HealthTracker,
    compared: shutdown::ComparisonResult,
    /// The file to which the states of all nodes are written.
    states: Option<states::States>,
    /// Receives events and states, for example for display.
    sink: Option<Arc<dyn EventSink>>,
    polled_at: Instant,
    /// Whether the supervisor has stopped restarting a crash-looping node.
    has_crash_loop: bool,
    /// Whether a second signal has arrived, which skips any remaining waits.
    skip_grace: bool,
    /// Whether a node reported a debug build at startup.
    pub(crate) has_debug_build: bool,
}

/// The state of a node.
#[derive(Debug)]
struct Node {
    membership: MemberStatus,
    phase: Phase,
    /// The node's last reported applied index.
    applied: u64,
    /// The incarnation with which the node was last seen as a healthy voter.
    voter_incarnation: Option<u64>,
    /// The times of the crashes in the last minute.
    crashes: VecDeque<Instant>,
    /// When the node was paused with SIGSTOP.
    paused_since: Option<Instant>,
    expected_exits: ExpectedExits,
    /// When link faults cut the node off from a quorum.
    cut_off_since: Option<Instant>,
    steps: states::RecordedSteps,
    log_search: panics::LogSearch,
}

impl Node {
    fn new(membership: MemberStatus, phase: Phase) -> Self {
        Self {
            membership,
            phase,
            applied: 0,
            voter_incarnation: None,
            crashes: VecDeque::new(),
            paused_since: None,
            expected_exits: ExpectedExits::default(),
            cut_off_since: None,
            steps: states::RecordedSteps::default(),
            log_search: panics::LogSearch::default(),
        }
    }
}

/// A node's membership status. Only members are expected to keep up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MemberStatus {
    Member,
    /// The node is running and waiting to be added.
    Newcomer,
    /// The node was removed.
    Former,
}

#[derive(Debug)]
enum Phase {
    /// The node is running and has caught up.
    Up,
    /// The node is down. It is restarted only if `restart` is set.
    Down { since: Instant, restart: Option<Instant> },
    /// The node has restarted. It must apply the entries that were committed when it started, and
    /// regain its vote if it has lost state.
    Joining {
        since: Instant,
        /// The index that the node must apply. `None` until a leader has reported its commit index.
        target_index: Option<u64>,
        /// The applied index of the node before it went down.
        missed_from: u64,
        /// Whether the node has already been logged as lagging.
        is_reported_late: bool,
    },
}

/// The leader is gone, and no new leader has been seen.
#[derive(Debug)]
struct Election {
    since: Instant,
    term: u64,
    /// How the leader was lost, for example by a kill or a crash.
    cause: LeaderLoss,
}

/// The readiness condition for cluster startup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadyNodes {
    /// All nodes must be ready.
    All,
    /// No node may exit. After the ready timeout, a quorum is enough. Nodes that are not ready are
    /// reported.
    AllRunning,
    /// After the ready timeout, a quorum is enough. Nodes that are not ready are reported.
    Majority,
}

/// Why the supervisor stopped driving the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndReason {
    /// The awaited event has happened.
    Done,
    /// A signal arrived, or the output can no longer be written.
    Stopped(&'static str),
    /// A node is crash-looping.
    CrashLoop,
}

/// Why [`Supervisor::turn`] returned.
#[derive(Debug)]
pub(crate) enum Turn<T> {
    /// The awaited event has happened.
    Happened(T),
    /// The run must end.
    Ended(EndReason),
    /// The awaited event has not happened yet, but the supervisor handled something else or a
    /// deadline was reached.
    Again,
}

impl Supervisor {
    /// Prepares a cluster, without starting its nodes.
    pub(crate) async fn prepare(
        config: ClusterSpec,
        setup: &ClusterSetup,
        format: Format,
    ) -> Result<Self, Failure> {
        let signals = Signals::listen().context("could not listen for signals")?;
        let poller = StatusPoller::new(&config, &setup.system)?;
        Self::new(Cluster::prepare(config, setup).await?, poller, signals, format)
    }

    /// Creates the supervisor of a cluster whose nodes have not been started.
    pub(crate) fn new(
        cluster: Cluster,
        poller: StatusPoller,
        signals: Signals,
        format: Format,
    ) -> Result<Self, Failure> {
        let events = cluster.run_dir().events();
        let journal = Journal::open(&events, format, Output::live()).map_err(|error| {
            Failure::usage(format!("could not open {}: {error}", events.display()))
        })?;
        let node = |id| (id, Node::new(MemberStatus::Member, Phase::Up));
        Ok(Self {
            nodes: cluster.ids().into_iter().map(node).collect(),
            cluster,
            poller,
            journal,
            signals,
            leader: None,
            election: None,
            leaderless_since: None,
            fault_timer: FaultTimer::default(),
            hashes: StateHashes::default(),
            catch_up: CatchUp::default(),
            health: health::HealthTracker::default(),
            compared: shutdown::ComparisonResult::default(),
            states: None,
            sink: None,
            polled_at: Instant::now(),
            has_crash_loop: false,
            skip_grace: false,
            has_debug_build: false,
        })
    }

    /// The processes of the cluster.
    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// How long the cluster may take to become healthy. For `raft-server`, that is at least 25 of
    /// its election timeouts.
    pub(crate) fn timeout(&self) -> Duration {
        let file = &self.cluster.system().file;
        let elections = 25 * self.cluster.config().raft.election_timeout.max();
        file.custom_timeout().unwrap_or(file.timeout.max(elections))
    }

    /// The limit of every other wait for the cluster, such as for a failover or a final read. These
    /// waits include the time that the clients need, so a short timeout does not shorten them.
    pub(crate) fn wait_limit(&self) -> Duration {
        self.timeout().max(WAIT_LIMIT_MIN)
    }

    /// Counts an injected random fault and reports if it was the last one.
    pub(crate) fn count_random_fault(&mut self) -> Result<(), Failure> {
        self.fault_timer.record_fault();
        if self.fault_timer.is_over() {
            self.cluster.end_random_faults()?;
            self.journal.record(&Event::note("that was the last fault; the cluster keeps running"));
        }
        Ok(())
    }

    /// The event log of the run.
    pub(crate) fn journal(&mut self) -> &mut Journal {
        &mut self.journal
    }

    /// The error for a run that was stopped early: the output's write error if there is one, and
    /// otherwise an interrupt by the user.
    pub(crate) fn early_stop_error(&self, interrupted: &str) -> Failure {
        let write_error = self.journal.write_error();
        write_error.unwrap_or_else(|| Failure::new(ProgramExit::Interrupted, interrupted))
    }

    /// Whether the nodes report terms. Otherwise terms are synthetic, and only number the
    /// leadership claims.
    pub(crate) fn has_terms(&self) -> bool {
        self.poller.observer.has_terms()
    }

    /// A term as recorded in the run's files: 0 if the nodes do not report terms.
    pub(crate) fn reported_term(&self, term: u64) -> u64 {
        if self.has_terms() { term } else { 0 }
    }

    /// The last known leader and its term.
    pub(crate) fn leader(&self) -> Option<(NodeId, u64)> {
        self.leader
    }

    /// Runs one event loop iteration: performs due actions, and waits until `event` completes,
    /// something else happens, or `due` is reached.
    pub(crate) async fn turn<T>(
        &mut self,
        due: Option<Instant>,
        event: impl Future<Output = T>,
    ) -> Result<Turn<T>, Failure> {
        if let Some(reason) = self.journal.output_lost() {
            return Ok(Turn::Ended(EndReason::Stopped(reason)));
        }
        self.journal.report_missing_output();
        if self.has_crash_loop {
            return Ok(Turn::Ended(EndReason::CrashLoop));
        }
        self.run_due_actions(REQUEST_TIMEOUT).await?;
        let wake = due.into_iter().fold(self.next_wake(), Instant::min);
        tokio::select! { biased;
            signal = self.signals.next() => Ok(Turn::Ended(EndReason::Stopped(signal))),
            exit = self.cluster.next_exit() => {
                self.on_exit(exit?);
                Ok(Turn::Again)
            }
            event = event => Ok(Turn::Happened(event)),
            () = sleep_until(wake) => Ok(Turn::Again),
        }
    }

    /// Runs the cluster until the condition holds or the timeout expires. Meanwhile, no fault is
    /// injected or healed. Returns early on a signal, which [`Supervisor::turn`] then reports.
    pub(crate) async fn wait_until(
        &mut self,
        timeout: Duration,
        condition: impl Fn(&Self) -> bool,
    ) -> Result<(), Failure> {
        let deadline = Instant::now() + timeout;
        while !condition(self) && self.wait_briefly(deadline).await? {}
        Ok(())
    }

    /// One iteration of [`Self::wait_until`]. Returns false if the wait must end.
    pub(crate) async fn wait_briefly(&mut self, deadline: Instant) -> Result<bool, Failure> {
        let remaining = deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() || self.signals.has_arrived() {
            return Ok(false);
        }
        self.run_due_actions(remaining.clamp(SILENT_NODE_TIMEOUT, REQUEST_TIMEOUT)).await?;
        tokio::select! { biased;
            exit = self.cluster.next_exit() => self.on_exit(exit?),
            () = sleep(Duration::from_millis(2)) => (),
        }
        Ok(true)
    }

    /// Waits until a signal is pending. [`Supervisor::turn`] then reports it.
    pub(crate) async fn pending_signal(&mut self) {
        while !self.signals.has_arrived() {
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Whether a signal is pending. [`Supervisor::turn`] then reports it.
    pub(crate) fn has_signal(&mut self) -> bool {
        self.signals.has_arrived()
    }

    /// Performs any due restarts and polls. A poll waits at most `wait_max`.
    async fn run_due_actions(&mut self, wait_max: Duration) -> Result<(), Failure> {
        let now = Instant::now();
        self.poller.observer.check_clients()?;
        self.restart_due(now).await?;
        self.update_health();
        if self.poll_due() <= now {
            self.observe_within(wait_max).await;
        }
        if self.is_healthy() {
            self.fault_timer.start();
        }
        Ok(())
    }

    /// When the next poll is due.
    fn poll_due(&self) -> Instant {
        let joining = self.nodes.values().any(|node| matches!(node.phase, Phase::Joining { .. }));
        let is_catching_up = joining || self.health.current() == Health::CatchingUp;
        let pause = match (&self.election, is_catching_up) {
            (Some(_), _) => Duration::from_millis(20),
            (None, true) => Duration::from_millis(50),
            (None, false) if self.is_observed() => Duration::from_millis(100),
            (None, false) => Duration::from_secs(1),
        };
        self.polled_at + pause
    }

    fn next_wake(&self) -> Instant {
        let startable = self.nodes.iter().filter(|(id, _)| !self.is_frozen(**id));
        let restarts = startable.filter_map(|(_, node)| match node.phase {
            Phase::Down { restart, .. } => restart,
            Phase::Up | Phase::Joining { .. } => None,
        });
        restarts.chain(self.fault_timer.due()).fold(self.poll_due(), Instant::min)
    }

    /// Whether the cluster is healthy: all members are running and have caught up, and there is a
    /// leader.
    pub(crate) fn is_healthy(&self) -> bool {
        let now = Instant::now();
        let mut members =
            self.nodes.iter().filter(|(_, node)| node.membership == MemberStatus::Member);
        let up = members.all(|(id, node)| {
            matches!(node.phase, Phase::Up)
                && node.paused_since.is_none()
                && self.is_keeping_up(*id, now)
        });
        let rivals = self.poller.observer.has_multiple_leaders(now);
        let has_leader = self.election.is_none() && self.leader.is_some() && !rivals;
        up && (has_leader || !self.cluster.system().file.reports_leader())
    }

    fn is_keeping_up(&self, id: NodeId, now: Instant) -> bool {
        self.poller.observer.is_serving(id, now, self.catch_up.is_keeping_up(id, now))
    }

    /// A counter that increases with each write acknowledged by a node outside `absent`.
    pub(crate) fn writes_without(&self, absent: &BTreeSet<NodeId>, view: &View) -> u64 {
        let others = self.members().into_iter().filter(|id| !absent.contains(id));
        let others: Vec<_> = others.collect();
        let commit_index =
            others.iter().filter_map(|id| Some(view.status(*id)?.commit_index)).max();
        self.poller.observer.writes(&others, commit_index.unwrap_or(0))
    }
}
