//! Starts the nodes of a cluster, watches them, starts them again, and ends them.
//!
//! A single task owns the whole state. It sleeps until an action is due, a process exits or a
//! signal arrives. It asks the nodes for their status: many times a second during an election or
//! while a node catches up, and otherwise once a second.

pub(crate) mod certificates;
pub(crate) mod cluster;
mod expected_exit;
mod fault_timer;
mod final_hashes;
mod members;
mod nodes;
mod shutdown;
mod states;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use chaos_files::events::LeaderLoss;
use raft_api::cluster::ClusterSpec;
use raft_console::units::HumanDuration;
use raft_sdk::health::StateHashes;
use tokio::time::{sleep, sleep_until};

use self::cluster::{Cluster, ClusterSetup};
use crate::NodeId;
use crate::events::{Event, EventSink, Format, Journal, micros};
use crate::exit::{Failure, ProgramExit};
use crate::observe::{CatchUp, StatusPoller, View};
use crate::output::Output;
use crate::process::node_process::Exit;
use crate::process::signals::Signals;
use crate::system::adapter::Change;

pub(crate) use expected_exit::ExpectedExit;
pub(crate) use fault_timer::FaultTimer;
pub(crate) use nodes::{EndedNode, ExitCause, Shutdown};
pub(crate) use shutdown::{COMPARE_MAX, HashComparison, Recovery, left_over};

/// How long a node may take to answer when all nodes are asked at once.
const TIME_LIMIT: Duration = Duration::from_millis(100);

/// The same during the start, and before a command is refused. A busy machine must not make the nodes look dead.
pub(crate) const PATIENCE: Duration = Duration::from_secs(1);

/// The nodes of a cluster, and what is known of them.
#[derive(Debug)]
pub(crate) struct Supervisor {
    cluster: Cluster,
    watch: StatusPoller,
    journal: Journal,
    signals: Signals,
    nodes: BTreeMap<NodeId, Node>,
    /// The last known leader and its term.
    leader: Option<(NodeId, u64)>,
    election: Option<Election>,
    /// Since when the polls have found no leader.
    leaderless: Option<Instant>,
    /// Decides when random faults begin, if there are any.
    pub(crate) fault_timer: FaultTimer,
    hashes: StateHashes,
    catch_up: CatchUp,
    compared: shutdown::ComparisonResult,
    /// The file to which the states of all nodes are written.
    states: Option<states::States>,
    /// Receives the events and the states, for example to show them.
    sink: Option<Arc<dyn EventSink>>,
    polled: Instant,
    gave_up: bool,
    /// Whether a second signal has arrived. Then the supervisor does not wait any longer.
    skip_grace: bool,
}

/// The state of a node.
#[derive(Debug)]
struct Node {
    membership: MemberStatus,
    phase: Phase,
    /// The applied index of the node when it last answered.
    applied: u64,
    /// The times of the crashes in the last minute.
    crashes: VecDeque<Instant>,
    /// Since when the node has been suspended with SIGSTOP.
    paused: Option<Instant>,
    /// The injected fault that may make the node exit, if there is one.
    expected_exit: Option<ExpectedExit>,
    /// Since when faults of links keep the node from a majority.
    cut_off: Option<Instant>,
    steps: states::RecordedSteps,
}

impl Node {
    fn new(membership: MemberStatus, phase: Phase) -> Self {
        Self {
            membership,
            phase,
            applied: 0,
            crashes: VecDeque::new(),
            paused: None,
            expected_exit: None,
            cut_off: None,
            steps: states::RecordedSteps::default(),
        }
    }
}

/// The relation of a node to the cluster. Only members are expected to keep up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MemberStatus {
    Member,
    /// The node runs and waits until it is added.
    Newcomer,
    /// The node was removed.
    Former,
}

#[derive(Debug)]
enum Phase {
    /// The node runs and has caught up.
    Up,
    /// The node is down. It is started again only if `restart` has a time.
    Down { since: Instant, restart: Option<Instant> },
    /// The node was started again. It must apply the entries that were committed when it started.
    Joining { since: Instant, goal: Option<u64>, missed_from: u64, complained: bool },
}

/// The leader is gone, and no new leader has been seen.
#[derive(Debug)]
struct Election {
    since: Instant,
    term: u64,
    /// How the leader was lost, for example by a kill or a crash.
    cause: LeaderLoss,
}

/// The condition for the end of a cluster's start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadyNodes {
    /// All nodes must be ready.
    All,
    /// No node may exit. After the ready timeout, it is enough if a majority is ready. Nodes that are
    /// not ready are reported.
    AllRunning,
    /// After the ready timeout, a majority is enough. Nodes that are not ready are reported.
    Majority,
}

/// Why the cluster does not run any longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndReason {
    /// The awaited event has happened.
    Done,
    /// A signal arrived, or the output can no longer be written.
    Stopped(&'static str),
    /// A node crashes again and again.
    GaveUp,
}

/// What ended a turn of [`Supervisor::turn`].
#[derive(Debug)]
pub(crate) enum Turn<T> {
    /// The awaited event has happened.
    Happened(T),
    /// The run must end.
    Ended(EndReason),
    /// Something else has happened, or something is due.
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
        let watch = StatusPoller::new(&config, &setup.system)?;
        let cluster = Cluster::prepare(config, setup).await?;
        let events = cluster.run_dir().events();
        let journal = Journal::open(&events, format, Output::live()).map_err(|error| {
            Failure::usage(format!("could not open {}: {error}", events.display()))
        })?;
        let node = |id| (id, Node::new(MemberStatus::Member, Phase::Up));
        Ok(Self {
            nodes: cluster.ids().into_iter().map(node).collect(),
            cluster,
            watch,
            journal,
            signals,
            leader: None,
            election: None,
            leaderless: None,
            fault_timer: FaultTimer::default(),
            hashes: StateHashes::default(),
            catch_up: CatchUp::default(),
            compared: shutdown::ComparisonResult::default(),
            states: None,
            sink: None,
            polled: Instant::now(),
            gave_up: false,
            skip_grace: false,
        })
    }

    /// The processes of the cluster.
    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Counts a random fault that took place, and announces if it was the last one.
    pub(crate) fn count_random_fault(&mut self) -> Result<(), Failure> {
        if self.fault_timer.count() {
            self.cluster.end_random_faults()?;
            self.journal.record(&Event::note("that was the last fault; the cluster keeps running"));
        }
        Ok(())
    }

    /// The event log of the run.
    pub(crate) fn journal(&mut self) -> &mut Journal {
        &mut self.journal
    }

    /// The error for a run that was stopped before its end. If the output cannot be written, this is
    /// the cause. Otherwise the user has interrupted the run.
    pub(crate) fn stopped_early(&self, interrupted: &str) -> Failure {
        let unwritten = self.journal.write_error();
        unwritten.unwrap_or_else(|| Failure::new(ProgramExit::Interrupted, interrupted))
    }

    /// Whether the terms come from the nodes. Otherwise they only number the claims to lead.
    pub(crate) fn has_terms(&self) -> bool {
        self.watch.observer.has_terms()
    }

    /// A term as the files of the run record it: 0 if the nodes report none.
    pub(crate) fn shown_term(&self, term: u64) -> u64 {
        if self.has_terms() { term } else { 0 }
    }

    /// The last known leader and its term.
    pub(crate) fn leader(&self) -> Option<(NodeId, u64)> {
        self.leader
    }

    /// Starts all nodes and waits until the cluster is ready: all nodes answer, agree on a leader,
    /// and have applied all entries that its log contained when it was first seen. `enough` may allow
    /// less. If the start fails, all nodes are ended.
    pub(crate) async fn start(
        &mut self,
        seed: Option<u64>,
        enough: ReadyNodes,
    ) -> Result<Duration, Failure> {
        let config = self.cluster.config();
        let (cluster, nodes) = (config.name.clone(), config.nodes.len());
        let config = config.path.display().to_string();
        self.journal.record(&Event::Begin {
            cluster,
            config,
            nodes,
            seed,
            pid: std::process::id(),
        });
        let begun = Instant::now();
        let problems = match self.bring_up(enough).await {
            Ok(problems) => problems,
            Err(failure) => {
                self.stop("it did not become ready").await?;
                return Err(failure);
            }
        };
        for text in &problems {
            self.journal.record(&Event::note(text.clone()));
        }
        // Node 0 stands for the leader of a system that does not report it.
        let (leader, term) = self.leader.unwrap_or((NodeId(0), 0));
        let term = self.shown_term(term);
        self.cluster.set_ready((leader, term), problems)?;
        self.journal.restart_clock(Duration::ZERO);
        let took_us = micros(begun.elapsed());
        self.journal.record(&Event::Ready { took_us, node: leader.0, term });
        Ok(begun.elapsed())
    }

    /// Returns the problems of single nodes.
    async fn bring_up(&mut self, enough: ReadyNodes) -> Result<Vec<String>, Failure> {
        let mut problems = Vec::new();
        let observer = Arc::clone(&self.watch.observer);
        let system = self.cluster.system().clone();
        let config = self.cluster.config().clone();
        self.while_starting(observer.try_client_alone(&system, &config)).await??;
        for id in self.cluster.ids() {
            self.cluster.start(id).await?;
        }
        observer.notify(Change::NodesStarted);
        let deadline =
            Instant::now() + system.file.own_timeout().unwrap_or(config.runner.ready_timeout);
        // The leader, its term, and the end of its log when it was first seen. This includes the
        // no-op entry at the start of its term.
        let mut opening: Option<(NodeId, u64, u64)> = None;
        loop {
            let view = self.watch.poll(PATIENCE).await;
            self.check_identities(&view)?;
            if self.shows_messages() {
                self.record(&view, PATIENCE).await;
            }
            let leader = view.leader().map(|(leader, claim)| (leader, claim.term));
            let end = view.leader().map_or(0, |(leader, claim)| {
                let known = opening.filter(|(id, term, _)| (*id, *term) == (leader, claim.term));
                opening.insert(known.unwrap_or((leader, claim.term, claim.last_index))).2
            });
            let has_caught_up = view.is_agreed() && end > 0 && view.short_of(end).is_empty();
            let has_leader = leader.is_some() || !system.file.reports_leader();
            if has_leader && observer.has_started(view.at, has_caught_up) {
                self.leader = leader;
                self.catch_up.note(&view);
                problems.extend(self.mark_removed_nodes(&view));
                self.while_starting(observer.try_client(&system, &config)).await??;
                return Ok(problems);
            }
            if deadline < Instant::now() && enough != ReadyNodes::All && view.serves() {
                self.leader = leader;
                problems.extend(self.mark_removed_nodes(&view));
                problems.extend(view.short_of(end));
                return Ok(problems);
            }
            if deadline < Instant::now() {
                let has_client_problems = !self.client_problems().is_empty();
                return Err(if has_client_problems {
                    self.not_serving()
                } else {
                    self.not_ready(&view)
                });
            }
            tokio::select! { biased;
                signal = self.signals.next() => {
                    return Err(Failure::new(ProgramExit::Interrupted, format!("{signal} before it was ready")));
                }
                exit = self.cluster.next_exit() => {
                    let exit = exit?;
                    let failure = self.died_early(&exit);
                    let down = |node: &&Node| matches!(node.phase, Phase::Down { .. });
                    let left = self.nodes.len() - self.nodes.values().filter(down).count() - 1;
                    if enough != ReadyNodes::Majority || 2 * left <= self.nodes.len() {
                        return Err(failure);
                    }
                    self.set_phase(exit.id, Phase::Down { since: Instant::now(), restart: None });
                    problems.push(failure.error);
                }
                () = sleep(Duration::from_millis(20)) => (),
            }
            // A node that has exited explains the errors of its client, so it was looked at first.
            observer.check_clients()?;
        }
    }

    /// Waits for a future. A signal, or the exit of a node, ends the start of the cluster.
    async fn while_starting<T>(&mut self, future: impl Future<Output = T>) -> Result<T, Failure> {
        let exit = tokio::select! {
            biased;
            signal = self.signals.next() => {
                let what = format!("{signal} before it was ready");
                return Err(Failure::new(ProgramExit::Interrupted, what));
            }
            exit = self.cluster.next_exit() => exit?,
            done = future => return Ok(done),
        };
        Err(self.died_early(&exit))
    }

    /// The errors of clients that keep the cluster from being healthy.
    pub(crate) fn client_problems(&self) -> Vec<String> {
        self.watch.observer.client_problems(&self.members())
    }

    fn not_serving(&self) -> Failure {
        let time = HumanDuration(self.cluster.system().file.timeout);
        let mut lines = vec![format!("the cluster is not ready after {time}")];
        lines.extend(self.client_problems().iter().map(|line| format!("  {line}")));
        let now = Instant::now();
        if let Some(id) =
            self.members().into_iter().find(|id| !self.watch.observer.serves(*id, now, true))
        {
            let tail = self.cluster.process(id).tail();
            let latest = tail.iter().skip(tail.len().saturating_sub(5));
            lines.extend(latest.map(|line| format!("  {id} | {line}")));
        }
        let logs = self.cluster.config().runner.logs_dir.display();
        Failure::usage(lines.join("\n")).hint(format!(
            "the logs are in {logs}; if the nodes need more time, increase `timeout`"
        ))
    }

    /// Records the nodes that were removed from the cluster. They are no longer expected to keep
    /// up.
    fn mark_removed_nodes(&mut self, view: &View) -> Vec<String> {
        let removed = |id: &NodeId| view.is_removed(*id);
        let removed: Vec<NodeId> = self.nodes.keys().copied().filter(removed).collect();
        for id in &removed {
            self.nodes.entry(*id).and_modify(|node| node.membership = MemberStatus::Former);
        }
        let what = "was removed from the cluster; remove it from the cluster file too";
        removed.into_iter().map(|id| format!("{id} {what}")).collect()
    }

    /// Checks that every answer comes from a node of this cluster. Another server at the same
    /// address would hide that a node is down.
    fn check_identities(&self, view: &View) -> Result<(), Failure> {
        for (id, status) in view.details() {
            let ours = self.cluster.pid(id).and_then(|pid| u64::try_from(pid).ok());
            let right_pid = status.pid == 0 || Some(status.pid) == ours;
            if status.node_id != id.0 || !right_pid {
                let (node, pid) = (status.node_id, status.pid);
                let what = format!("process {pid} answers as n{node} at the address of {id}");
                return Err(Failure::new(ProgramExit::NotReady, what).hint("stop that process"));
            }
        }
        Ok(())
    }

    fn not_ready(&self, view: &View) -> Failure {
        let timeout = self.cluster.config().runner.ready_timeout;
        let timeout = HumanDuration(timeout);
        let mut lines = vec![format!("the cluster is not ready after {timeout}")];
        for (id, answer) in &view.nodes {
            lines.push(match answer {
                Ok(status) => {
                    let (role, term) = (status.role, status.term);
                    let (leader, commit) = (status.leader_id, status.commit_index);
                    format!("  {id}  {role}, term {term}, leader n{leader}, commit {commit}")
                }
                Err(reason) => format!("  {id}  {reason}"),
            });
            let tail = self.cluster.process(*id).tail();
            let latest = tail.iter().skip(tail.len().saturating_sub(5));
            lines.extend(latest.map(|line| format!("      | {line}")));
        }
        if let Some((_, claim)) = view.leader() {
            lines.extend(view.short_of(claim.commit_index));
        }
        let file = self.cluster.config().path.display();
        let hint = format!("if it needs more time, increase runner.ready_timeout in {file}");
        let hint = self.cluster.system().file.own_timeout().is_none().then_some(hint);
        Failure::new(self.failed_start(), lines.join("\n")).maybe_hint(hint)
    }

    /// The error for a node that exits during the start of the cluster.
    fn died_early(&self, exit: &Exit) -> Failure {
        let mut lines = vec![format!("{} exited before it was ready: {}", exit.id, exit.cause())];
        lines.extend(exit.tail.iter().map(|line| format!("  | {line}")));
        let hint = self.cluster.system().start_hint(exit.id.0, exit.status.success());
        Failure::new(self.failed_start(), lines.join("\n")).maybe_hint(hint)
    }

    /// The verdict if the cluster does not start. The cause is usually in the user's system file.
    fn failed_start(&self) -> ProgramExit {
        if self.cluster.system().file.path.is_some() {
            ProgramExit::Usage
        } else {
            ProgramExit::NotReady
        }
    }

    /// Does what is due, and waits until `event` is ready, something else happens, or it is `due`.
    pub(crate) async fn turn<T>(
        &mut self,
        due: Option<Instant>,
        event: impl Future<Output = T>,
    ) -> Result<Turn<T>, Failure> {
        if let Some(reason) = self.journal.output_lost() {
            return Ok(Turn::Ended(EndReason::Stopped(reason)));
        }
        self.journal.report_missing_output();
        if self.gave_up {
            return Ok(Turn::Ended(EndReason::GaveUp));
        }
        self.do_what_is_due().await?;
        let wake = due.into_iter().fold(self.next_wake(), Instant::min);
        tokio::select! { biased;
            signal = self.signals.next() => Ok(Turn::Ended(EndReason::Stopped(signal))),
            exit = self.cluster.next_exit() => {
                self.on_exit(exit?);
                Ok(Turn::Again)
            }
            event = event => Ok(Turn::Happened(event)),
            () = sleep_until(wake.into()) => Ok(Turn::Again),
        }
    }

    /// Runs the cluster until this condition holds or the time is over. Meanwhile, no fault begins
    /// or ends. Returns early after a signal, which [`Supervisor::turn`] then reports.
    pub(crate) async fn wait_until(
        &mut self,
        within: Duration,
        holds: impl Fn(&Self) -> bool,
    ) -> Result<(), Failure> {
        let deadline = Instant::now() + within;
        while !holds(self) && Instant::now() < deadline && !self.signals.has_arrived() {
            self.do_what_is_due().await?;
            tokio::select! { biased;
                exit = self.cluster.next_exit() => self.on_exit(exit?),
                () = sleep(Duration::from_millis(2)) => (),
            }
        }
        Ok(())
    }

    /// Whether a signal has arrived that nobody has handled yet. It counts as handled then.
    pub(crate) fn take_signal(&mut self) -> bool {
        self.signals.take().is_some()
    }

    async fn do_what_is_due(&mut self) -> Result<(), Failure> {
        let now = Instant::now();
        self.watch.observer.check_clients()?;
        self.restart_due(now).await?;
        if self.poll_due() <= now {
            self.observe().await;
        }
        if self.is_healthy() {
            self.fault_timer.start();
        }
        Ok(())
    }

    /// When the nodes must be asked again.
    fn poll_due(&self) -> Instant {
        let joining = self.nodes.values().any(|node| matches!(node.phase, Phase::Joining { .. }));
        let pause = match (&self.election, joining) {
            (Some(_), _) => Duration::from_millis(20),
            (None, true) => Duration::from_millis(50),
            (None, false) if self.is_observed() => Duration::from_millis(100),
            (None, false) => Duration::from_secs(1),
        };
        self.polled + pause
    }

    fn next_wake(&self) -> Instant {
        let restarts = self.nodes.values().filter_map(|node| match node.phase {
            Phase::Down { restart, .. } => restart,
            Phase::Up | Phase::Joining { .. } => None,
        });
        restarts.chain(self.fault_timer.due()).fold(self.poll_due(), Instant::min)
    }

    /// Whether the cluster is healthy: all members run and have caught up, and there is a leader.
    pub(crate) fn is_healthy(&self) -> bool {
        let now = Instant::now();
        let mut members =
            self.nodes.iter().filter(|(_, node)| node.membership == MemberStatus::Member);
        let up = members.all(|(id, node)| {
            matches!(node.phase, Phase::Up) && node.paused.is_none() && self.keeps_up(*id, now)
        });
        let rivals = self.watch.observer.has_rival_leaders(now);
        let has_leader = self.election.is_none() && self.leader.is_some() && !rivals;
        up && (has_leader || !self.cluster.system().file.reports_leader())
    }

    fn keeps_up(&self, id: NodeId, now: Instant) -> bool {
        self.watch.observer.serves(id, now, self.catch_up.keeps_up(id, now))
    }

    /// A number that grows with each write that the nodes acknowledge, apart from the absent ones.
    pub(crate) fn writes_without(&self, absent: &BTreeSet<NodeId>, view: &View) -> u64 {
        let others = self.members().into_iter().filter(|id| !absent.contains(id));
        let others: Vec<_> = others.collect();
        let commit_index = others.iter().filter_map(|id| Some(view.of(*id)?.commit_index)).max();
        self.watch.observer.writes(&others, commit_index.unwrap_or(0))
    }
}
