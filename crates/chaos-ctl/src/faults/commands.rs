//! Executes manual commands from another terminal or the dashboard. Process commands are handled
//! here, link and disk commands in `manual.rs`.
//!
//! A manual stop is not reported as a crash. The node stays down until the user starts it, unless
//! the command specifies a restart delay.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use chaos_files::fault::FaultKind;
use nix::sys::signal::Signal;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::{ActiveFault, Undo};
use super::bench_listener::BenchListener;
use super::cost::MeasuredFault;
use super::manual_numbers::ManualNumbers;
use crate::NodeId;
use crate::control::{CommandSocket, ControlCommand, ControlResponse, PendingCommand};
use crate::events::{Event, HumanMicros, micros, with_role};
use crate::exit::Failure;
use crate::observe::View;
use crate::plan::{Choice, Target};
use crate::record::{FaultRecord, names};
use crate::supervisor::{ExitCause, ExitedNode, Shutdown, Supervisor};

/// How long a command waits for a leader.
const LEADER_WAIT_TIMEOUT: Duration = Duration::from_secs(3);

/// The response to a command, as lines of text.
pub(super) type Lines = Result<Vec<String>, Failure>;

/// State for manual commands.
#[derive(Debug, Default)]
pub(super) struct ManualState {
    /// Receives commands, if they are accepted.
    socket: Option<CommandSocket>,
    /// Receives write-stall reports from load generators.
    pub(super) benches: Option<BenchListener>,
    /// The faults whose cost is being measured.
    pub(super) measured: Vec<MeasuredFault>,
    /// The number of commands that have selected a target.
    selections: u32,
    /// The nodes that the user stopped.
    stopped: BTreeSet<NodeId>,
    pub(super) numbers: ManualNumbers,
}

impl ManualState {
    /// Waits for the next command; forever, if no commands are accepted.
    pub(super) async fn next_command(&mut self) -> PendingCommand {
        match &mut self.socket {
            Some(socket) => socket.next().await,
            None => std::future::pending().await,
        }
    }
}

impl FaultInjector {
    /// Starts accepting commands. On failure, the supervisor reports the error and continues
    /// without them.
    pub(crate) fn accept_commands(&mut self) {
        self.listen_to_benches();
        match CommandSocket::listen(self.supervisor.cluster().run_dir()) {
            Ok(socket) => self.manual.socket = Some(socket),
            Err(error) => {
                let text = format!("cannot accept commands from other terminals: {error}");
                self.supervisor.journal().record(&Event::note(text));
            }
        }
    }

    /// Executes a command and responds. A cancelled command is skipped, because the client has
    /// already reported it as failed.
    pub(super) async fn serve(&mut self, pending: PendingCommand) {
        match pending.command.clone() {
            Ok(command) => {
                let description = command.to_string();
                if pending.is_cancelled() {
                    let reason = "the client closed the connection".to_owned();
                    self.supervisor
                        .journal()
                        .record(&Event::Refused { what: description, why: reason });
                    return;
                }
                self.supervisor.journal().record(&Event::Order { what: description });
                self.execute_and_respond(&command, pending).await;
            }
            Err(reason) => {
                self.respond(pending, ControlResponse::Refused { why: reason, hint: None }).await;
            }
        }
    }

    pub(super) async fn respond(&mut self, pending: PendingCommand, response: ControlResponse) {
        if let Ok(command) = &pending.command
            && let ControlResponse::Refused { why: reason, .. } = &response
        {
            let description = command.to_string();
            let reason = reason.clone();
            self.supervisor.journal().record(&Event::Refused { what: description, why: reason });
        }
        if let Some(socket) = &self.manual.socket {
            socket.respond(pending, &response).await;
        }
    }

    pub(super) async fn execute(&mut self, command: &ControlCommand) -> Lines {
        self.require_capabilities(command)?;
        // The random fault timer restarts once the cluster is healthy.
        self.supervisor.fault_timer.discard();
        match command {
            ControlCommand::Kill { target, signal, restart_after } => {
                let (view, running) = self.select_running(target).await?;
                let restart = restart_after.map(|delay| delay.0);
                self.handle_terminate(&running, signal.signal(), restart, &view).await
            }
            ControlCommand::Stop { target } => self.handle_stop(target).await,
            ControlCommand::Start { target } => self.handle_start(target).await,
            ControlCommand::Restart { target } => {
                let (view, running) = self.select_running(target).await?;
                let mut lines =
                    self.handle_terminate(&running, Signal::SIGTERM, None, &view).await?;
                // Drop the last line, which says that the nodes stay down.
                lines.pop();
                for id in running {
                    lines.push(self.supervisor.start_now(id).await?);
                }
                Ok(lines)
            }
            ControlCommand::Pause { target, duration } => {
                self.handle_pause(target, duration.map(|duration| duration.0)).await
            }
            ControlCommand::Resume { target } => self.handle_resume(target).await,
            ControlCommand::Partition { cut, one_way, refuse, duration } => {
                self.partition(cut, *one_way, *refuse, duration.map(|duration| duration.0)).await
            }
            ControlCommand::Link { links, effect, duration } => {
                self.handle_link(links, effect, duration.map(|duration| duration.0)).await
            }
            ControlCommand::Heal { what: scope } => self.heal(*scope).await,
            ControlCommand::PowerLoss { target, restart_after } => {
                let (view, running) = self.select_running(target).await?;
                self.handle_power_loss(&running, restart_after.map(|delay| delay.0), &view).await
            }
            ControlCommand::Disk { target, effect, duration } => {
                let (view, running) = self.select_running(target).await?;
                self.handle_disk(running, effect, duration.map(|duration| duration.0), &view).await
            }
        }
    }

    /// Resolves a command's target. A role such as `any` selects only among the members for which
    /// `qualifies` returns true. Nodes specified by ID bypass this filter.
    pub(super) async fn select(
        &mut self,
        target: &Target,
        qualifies: impl Fn(&Supervisor, NodeId) -> bool,
    ) -> Result<(View, BTreeSet<NodeId>), Failure> {
        let mut nodes = self.supervisor.members();
        if let Target::Nodes(named) = target
            && let Some(unknown) = named.iter().find(|id| !nodes.contains(id))
        {
            let all = names(&nodes.into_iter().collect());
            return Err(Failure::usage(format!("there is no node {unknown}; the nodes are {all}")));
        }
        let view = match target {
            Target::Leader | Target::Follower => self.await_leader().await?,
            _ => self.supervisor.observe().await,
        };
        if matches!(target, Target::Any | Target::Follower | Target::Next) {
            nodes.retain(|id| qualifies(&self.supervisor, *id));
        }
        let leader = view.leader().map(|(id, _)| id);
        let turn = u64::from(self.manual.selections);
        self.manual.selections = self.manual.selections.wrapping_add(1);
        let random_bits = rand::random();
        let chosen = target.resolve(&Choice { nodes: &nodes, leader, turn, random_bits });
        if chosen.is_empty() {
            return Err(Failure::usage(format!("no node currently matches `{target}`")));
        }
        Ok((view, chosen))
    }

    /// Waits for a view with a leader. The error lists each node's last status.
    async fn await_leader(&mut self) -> Result<View, Failure> {
        let deadline = Instant::now() + LEADER_WAIT_TIMEOUT;
        let view = loop {
            let view = self.supervisor.observe().await;
            if view.leader().is_some() {
                return Ok(view);
            }
            if deadline <= Instant::now() {
                break view;
            }
            self.supervisor.wait_until(Duration::from_millis(50), |_| false).await?;
        };
        let responses = self.supervisor.members().into_iter().map(|id| match view.nodes.get(&id) {
            Some(Ok(status)) => format!("{id}: {} in term {}", status.role, status.term),
            Some(Err(reason)) => format!("{id}: {reason}"),
            None => format!("{id}: down"),
        });
        let responses = responses.collect::<Vec<_>>().join("; ");
        Err(Failure::usage(format!("there is no leader ({responses})"))
            .hint("specify a node, or wait until `chaos-ctl status` shows a leader"))
    }

    /// Selects the target's running nodes. Fails if there are none.
    async fn select_running(
        &mut self,
        target: &Target,
    ) -> Result<(View, BTreeSet<NodeId>), Failure> {
        let (view, chosen) = self.select(target, Supervisor::is_running).await?;
        let mut running = chosen.clone();
        running.retain(|id| self.supervisor.is_running(*id));
        if running.is_empty() {
            return Err(Failure::usage(format!(
                "{} already down",
                format_nodes_with_verb(&chosen)
            ))
            .hint("`chaos-ctl start` starts stopped nodes"));
        }
        Ok((view, running))
    }

    /// Terminates nodes with a signal. Without a restart delay, they stay down.
    async fn handle_terminate(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        signal: Signal,
        restart_after: Option<Duration>,
        view: &View,
    ) -> Lines {
        let election = if signal == Signal::SIGKILL { LeaderLoss::Kill } else { LeaderLoss::Order };
        let shutdown = Shutdown { signal, restart_after, election };
        let exited = self.supervisor.terminate_nodes(nodes, shutdown, view).await?;
        Ok(self.report_exits(&exited, shutdown))
    }

    /// Describes the nodes that a command terminated.
    fn report_exits(&mut self, exited: &[ExitedNode], shutdown: Shutdown) -> Vec<String> {
        let mut lines = Vec::new();
        for node in exited {
            let ExitedNode { id, pid, role, took, cause, status_text, has_exit_code } = node;
            // The supervisor has recorded the other exits.
            if matches!(cause, ExitCause::Requested | ExitCause::Timeout) {
                let event = Event::Ended {
                    node: id.0,
                    pid: *pid,
                    cause: status_text.clone(),
                    is_signal: !has_exit_code,
                };
                self.supervisor.journal().record(&event);
            }
            let timeout_suffix =
                if *cause == ExitCause::Timeout { " timed out, then SIGKILL" } else { "" };
            let signal = shutdown.signal;
            let took = HumanMicros(micros(*took));
            let node = with_role(id.0, *role);
            lines.push(format!(
                "{node}, pid {pid}, {signal}{timeout_suffix}; exited after {took}: {status_text}"
            ));
        }
        let nodes = exited.iter().map(|node| node.id).collect();
        lines.push(self.report_stopped(&nodes, shutdown.restart_after));
        lines
    }

    /// Records that the user took these nodes down, and says when they return.
    pub(super) fn report_stopped(
        &mut self,
        stopped: &BTreeSet<NodeId>,
        restart_after: Option<Duration>,
    ) -> String {
        self.manual.stopped.extend(stopped);
        self.list.forget_pauses_of(stopped);
        let responsive = self.supervisor.members_responsive().len();
        let nodes = self.supervisor.members().len();
        let restart_hint = match restart_after {
            Some(after) => format!("restarting {} after the fault", HumanMicros(micros(after))),
            None => format!("down until `chaos-ctl start {}`", names(stopped)),
        };
        format!("{responsive} of {nodes} nodes up; {restart_hint}")
    }

    async fn handle_stop(&mut self, target: &Target) -> Lines {
        let (view, chosen) = self.select(target, Supervisor::is_running).await?;
        let (running, down): (BTreeSet<NodeId>, BTreeSet<NodeId>) =
            chosen.into_iter().partition(|id| self.supervisor.is_running(*id));
        let mut lines = Vec::new();
        for id in down {
            self.supervisor.keep_down(id);
            self.manual.stopped.insert(id);
            lines.push(format!("{id} is already down, and will stay down"));
        }
        if !running.is_empty() {
            lines.extend(self.handle_terminate(&running, Signal::SIGTERM, None, &view).await?);
        }
        Ok(lines)
    }

    async fn handle_start(&mut self, target: &Target) -> Lines {
        let (_, chosen) = self.select(target, |supervisor, id| !supervisor.is_running(id)).await?;
        let mut lines = Vec::new();
        for id in chosen {
            lines.push(match self.supervisor.cluster().pid(id) {
                Some(pid) => format!("{id} is already running, pid {pid}"),
                None => self.start_node(id).await?,
            });
        }
        Ok(lines)
    }

    async fn handle_pause(&mut self, target: &Target, duration: Option<Duration>) -> Lines {
        let can_pause =
            |supervisor: &Supervisor, id| supervisor.is_running(id) && !supervisor.is_paused(id);
        let (view, chosen) = self.select(target, can_pause).await?;
        let paused = self.suspend(&chosen, &view).await?;
        if paused.is_empty() {
            return Err(Failure::usage(format!(
                "{} down, or already paused",
                format_nodes_with_verb(&chosen)
            )));
        }
        let until = describe_duration(duration, &format!("resume {}", names(&paused)));
        let line = |id: &NodeId| {
            let pid = self.supervisor.cluster().pid(*id).unwrap_or_default();
            let is_confirmed = self.supervisor.is_pause_confirmed(*id);
            let confirmation = if is_confirmed { "seen stopped" } else { "stop not confirmed" };
            let node = with_role(id.0, view.role_of(*id));
            format!("{node}, pid {pid}, SIGSTOP, {confirmation}; {until}")
        };
        let lines = paused.iter().map(line).collect();
        let record = FaultRecord::new(None, FaultKind::Pause, paused);
        self.list.add_active(ActiveFault::manual(record, duration, Undo::Pause));
        Ok(lines)
    }

    async fn handle_resume(&mut self, target: &Target) -> Lines {
        let (_, chosen) = self.select(target, Supervisor::is_paused).await?;
        let mut paused = chosen.clone();
        paused.retain(|id| self.supervisor.is_paused(*id));
        if paused.is_empty() && *target != Target::All {
            return Err(Failure::usage(format!("{} not paused", format_nodes_with_verb(&chosen))));
        }
        if paused.is_empty() {
            return Ok(vec!["no node is paused".to_owned()]);
        }
        self.list.forget_pauses_of(&paused);
        Ok(self.resume(&paused))
    }

    /// Starts the nodes that the user stopped, before the cluster is checked.
    pub(super) async fn start_stopped_nodes(&mut self) -> Result<(), Failure> {
        for id in std::mem::take(&mut self.manual.stopped) {
            if self.supervisor.is_down(id) {
                self.supervisor.start_now(id).await?;
            }
        }
        Ok(())
    }
}

/// Describes how long a fault lasts. Without a duration, it lasts until `command`.
pub(super) fn describe_duration(duration: Option<Duration>, command: &str) -> String {
    match duration {
        Some(time) => format!("for {}", HumanMicros(micros(time))),
        None => format!("until `chaos-ctl {command}`"),
    }
}

/// `n1 is`, or `n1 n2 are`.
fn format_nodes_with_verb(nodes: &BTreeSet<NodeId>) -> String {
    format!("{} {}", names(nodes), if nodes.len() == 1 { "is" } else { "are" })
}
