//! The commands that stop, start, pause and resume nodes, or cut their power.
//!
//! A manual stop is not reported as a crash. The node stays down until the user starts it, unless
//! the command specifies a restart delay.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use chaos_files::fault::FaultKind;
use nix::sys::signal::Signal;

use super::context::{Context, describe_duration, format_nodes_with_verb};
use crate::NodeId;
use crate::events::{Event, HumanMicros, counted, grouped, micros, with_role};
use crate::exit::Failure;
use crate::faults::active::ActiveFault;
use crate::faults::kinds::pause::Pause;
use crate::faults::kinds::power_loss::{PowerLoss, hang_syncs};
use crate::faults::lifecycle::Lines;
use crate::observe::View;
use crate::plan::Target;
use crate::record::{FaultRecord, names};
use crate::supervisor::{ExitCause, ExitedNode, Shutdown, Supervisor};

/// Terminates nodes with a signal. Without a restart delay, they stay down.
pub(super) async fn terminate(
    context: &mut Context<'_>,
    nodes: &BTreeSet<NodeId>,
    signal: Signal,
    restart_after: Option<Duration>,
    view: &View,
) -> Lines {
    let election = if signal == Signal::SIGKILL { LeaderLoss::Kill } else { LeaderLoss::Order };
    let shutdown = Shutdown { signal, restart_after, election };
    let exited = context.cluster.terminate(nodes, shutdown, view).await?;
    Ok(report_exits(context, &exited, shutdown))
}

/// Describes the nodes that a command terminated.
fn report_exits(
    context: &mut Context<'_>,
    exited: &[ExitedNode],
    shutdown: Shutdown,
) -> Vec<String> {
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
            context.cluster.log(&event);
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
    lines.push(report_stopped(context, &nodes, shutdown.restart_after));
    lines
}

/// Records that the user took these nodes down, and says when they return.
fn report_stopped(
    context: &mut Context<'_>,
    stopped: &BTreeSet<NodeId>,
    restart_after: Option<Duration>,
) -> String {
    context.state.stopped.extend(stopped);
    context.list.forget_pauses_of(stopped);
    let responsive = context.cluster.nodes().members_responsive().len();
    let nodes = context.cluster.nodes().members().len();
    let restart_hint = match restart_after {
        Some(after) => format!("restarting {} after the fault", HumanMicros(micros(after))),
        None => format!("down until `chaos-ctl start {}`", names(stopped)),
    };
    format!("{responsive} of {nodes} nodes up; {restart_hint}")
}

pub(super) async fn stop(context: &mut Context<'_>, target: &Target) -> Lines {
    let (view, chosen) = context.select(target, Supervisor::is_running).await?;
    let (running, down): (BTreeSet<NodeId>, BTreeSet<NodeId>) =
        chosen.into_iter().partition(|id| context.cluster.nodes().is_running(*id));
    let mut lines = Vec::new();
    for id in down {
        context.cluster.keep_down(id);
        context.state.stopped.insert(id);
        lines.push(format!("{id} is already down, and will stay down"));
    }
    if !running.is_empty() {
        lines.extend(terminate(context, &running, Signal::SIGTERM, None, &view).await?);
    }
    Ok(lines)
}

pub(super) async fn start(context: &mut Context<'_>, target: &Target) -> Lines {
    let (_, chosen) = context.select(target, |supervisor, id| !supervisor.is_running(id)).await?;
    let mut lines = Vec::new();
    for id in chosen {
        lines.push(match context.cluster.pid(id) {
            Some(pid) => format!("{id} is already running, pid {pid}"),
            None => start_node(context, id).await?,
        });
    }
    Ok(lines)
}

pub(super) async fn pause(
    context: &mut Context<'_>,
    target: &Target,
    duration: Option<Duration>,
) -> Lines {
    let can_pause =
        |supervisor: &Supervisor, id| supervisor.is_running(id) && !supervisor.is_paused(id);
    let (view, chosen) = context.select(target, can_pause).await?;
    let paused = context.cluster.pause(&chosen, &view).await?;
    if paused.is_empty() {
        return Err(Failure::usage(format!(
            "{} down, or already paused",
            format_nodes_with_verb(&chosen)
        )));
    }
    let until = describe_duration(duration, &format!("resume {}", names(&paused)));
    let line = |id: &NodeId| {
        let pid = context.cluster.pid(*id).unwrap_or_default();
        let is_confirmed = context.cluster.nodes().is_pause_confirmed(*id);
        let confirmation = if is_confirmed { "seen stopped" } else { "stop not confirmed" };
        let node = with_role(id.0, view.role_of(*id));
        format!("{node}, pid {pid}, SIGSTOP, {confirmation}; {until}")
    };
    let lines = paused.iter().map(line).collect();
    let record = FaultRecord::new(None, FaultKind::Pause, paused);
    context.list.add_active(ActiveFault::manual(record, duration, Box::new(Pause)));
    Ok(lines)
}

pub(super) async fn resume(context: &mut Context<'_>, target: &Target) -> Lines {
    let (_, chosen) = context.select(target, Supervisor::is_paused).await?;
    let mut paused = chosen.clone();
    paused.retain(|id| context.cluster.nodes().is_paused(*id));
    if paused.is_empty() && *target != Target::All {
        return Err(Failure::usage(format!("{} not paused", format_nodes_with_verb(&chosen))));
    }
    if paused.is_empty() {
        return Ok(vec!["no node is paused".to_owned()]);
    }
    context.list.forget_pauses_of(&paused);
    Ok(context.cluster.resume(&paused))
}

pub(super) async fn restart(context: &mut Context<'_>, target: &Target) -> Lines {
    let (view, running) = context.select_running(target).await?;
    let mut lines = terminate(context, &running, Signal::SIGTERM, None, &view).await?;
    // Drop the last line, which says that the nodes stay down.
    lines.pop();
    for id in running {
        lines.push(context.cluster.start_now(id).await?);
    }
    Ok(lines)
}

/// Cuts the power of nodes. Each node gets its own fault, because the user may start the nodes one
/// by one.
pub(super) async fn power_loss(
    context: &mut Context<'_>,
    nodes: &BTreeSet<NodeId>,
    restart_after: Option<Duration>,
    view: &View,
) -> Lines {
    hang_syncs(&mut context.cluster, nodes, Duration::ZERO).await?;
    let mut lines = Vec::new();
    for (id, pid) in context.cluster.cut_power(nodes, restart_after, view)? {
        let record = FaultRecord::new(None, FaultKind::PowerLoss, [id].into());
        let fault = Box::new(PowerLoss::now());
        context.list.add_active(ActiveFault::manual(record, restart_after, fault));
        let node = with_role(id.0, view.role_of(id));
        lines.push(format!("{node}, pid {pid}, lost power; its connections go silent"));
    }
    lines.push(report_stopped(context, nodes, restart_after));
    for (id, disk) in context.cluster.ledgers(nodes) {
        let bytes = grouped(disk.unsynced_bytes);
        let names = counted(disk.unsynced_names, "directory entry");
        let text = format!("{id} lost its unsynced data: {bytes} bytes, {names}");
        context.cluster.log(&Event::note(text.clone()));
        lines.push(text);
    }
    Ok(lines)
}

/// Starts a node that is down, and returns a description for the user. This ends its power loss,
/// if it has one.
pub(super) async fn start_node(context: &mut Context<'_>, id: NodeId) -> Result<String, Failure> {
    let cuts_power = |active: &ActiveFault| {
        active.record().kind == FaultKind::PowerLoss && active.record().nodes.contains(&id)
    };
    context.list.heal_matching(&mut context.cluster, cuts_power).await?;
    context.cluster.start_now(id).await
}
