//! Executes manual commands from another terminal or the dashboard.

mod context;
mod disks;
mod links;
mod nodes;
mod numbered;

use chaos_files::fault::FaultKind;
use raft_console::units::HumanDuration;

pub(super) use self::context::{Context, ManualState};
use super::active::ActiveFault;
use super::capabilities::Capabilities;
use super::lifecycle::Lines;
use crate::NodeId;
use crate::control::{ControlCommand, DiskEffect, Scope};
use crate::exit::Failure;
use crate::plan::Target;
use crate::supervisor::Supervisor;

/// Executes a command that [`require_capabilities`] has accepted.
pub(super) async fn execute(context: &mut Context<'_>, command: &ControlCommand) -> Lines {
    let time = |time: &Option<HumanDuration>| time.map(|time| time.0);
    match command {
        ControlCommand::Kill { target, signal, restart_after } => {
            let (view, running) = context.select_running(target).await?;
            nodes::terminate(context, &running, signal.signal(), time(restart_after), &view).await
        }
        ControlCommand::Stop { target } => nodes::stop(context, target).await,
        ControlCommand::Start { target } => nodes::start(context, target).await,
        ControlCommand::Restart { target } => nodes::restart(context, target).await,
        ControlCommand::Pause { target, duration } => {
            nodes::pause(context, target, time(duration)).await
        }
        ControlCommand::Resume { target } => nodes::resume(context, target).await,
        ControlCommand::Partition { cut, one_way, refuse, duration } => {
            links::partition(context, cut, *one_way, *refuse, time(duration)).await
        }
        ControlCommand::Link { links, effect, duration } => {
            links::link(context, links, effect, time(duration)).await
        }
        ControlCommand::Status => unreachable!("a query is not admitted as a command"),
        ControlCommand::Heal { what: scope } => heal(context, *scope).await,
        ControlCommand::PowerLoss { target, restart_after } => {
            let (view, running) = context.select_running(target).await?;
            nodes::power_loss(context, &running, time(restart_after), &view).await
        }
        ControlCommand::Disk { target, effect, duration } => {
            let (view, running) = context.select_running(target).await?;
            disks::disk(context, running, effect, time(duration), &view).await
        }
    }
}

/// Rejects a command that requires proxies or simulated disks if the cluster has none.
pub(super) fn require_capabilities(
    capabilities: &Capabilities,
    state: &ManualState,
    command: &ControlCommand,
) -> Result<(), Failure> {
    if let Some(reason) = unsupported_reason(capabilities, command) {
        return Err(Failure::usage(reason));
    }
    let Capabilities { nets, disks, .. } = capabilities;
    let missing = match command {
        ControlCommand::Partition { .. } | ControlCommand::Link { .. } if nets.is_empty() => {
            "link proxies"
        }
        ControlCommand::PowerLoss { .. } | ControlCommand::Disk { .. }
            if disks.is_none() || state.numbers.is_in_scenario() =>
        {
            "simulated disks that accept commands"
        }
        _ => return Ok(()),
    };
    let hint = if state.numbers.is_in_scenario() {
        "a scenario has proxies only if it has link faults, and it controls its disks itself"
    } else {
        "stop it, and add --lab to its `chaos-ctl up` command"
    };
    Err(Failure::usage(format!("this cluster has no {missing}")).hint(hint))
}

/// Why the system or the machine rules a command out. `None` if neither does.
fn unsupported_reason<'a>(
    capabilities: &'a Capabilities,
    command: &ControlCommand,
) -> Option<&'a str> {
    let Capabilities { machine, system, .. } = capabilities;
    match command {
        ControlCommand::Partition { .. } | ControlCommand::Link { .. } => machine.links.as_deref(),
        ControlCommand::Disk { effect: DiskEffect::SlowFsync(_), .. } => machine.syncs.as_deref(),
        ControlCommand::Disk { effect: DiskEffect::Full, .. } if system.file.has_opaque_files() => {
            Some("only raft-server can simulate a full disk")
        }
        ControlCommand::Disk { .. } | ControlCommand::PowerLoss { .. } => {
            machine.power_losses.as_deref()
        }
        _ => None,
    }
}

/// Heals manual faults.
async fn heal(context: &mut Context<'_>, scope: Scope) -> Lines {
    if let Scope::Node(id) = scope {
        context.select(&Target::Nodes([NodeId(id)].into()), Supervisor::is_running).await?;
    }
    let is_affected = |active: &ActiveFault| {
        let is_in_scope = match scope {
            Scope::All | Scope::Faults => true,
            Scope::Links => matches!(active.record().kind, FaultKind::Partition | FaultKind::Link),
            Scope::Node(id) => active.fault.singles_out(NodeId(id)),
        };
        is_in_scope && !active.is_from_scenario
    };
    let mut lines = context.list.heal_matching(&mut context.cluster, is_affected).await?;
    if scope == Scope::All {
        for id in context.cluster.nodes().members() {
            if context.cluster.nodes().is_down(id) {
                lines.push(nodes::start_node(context, id).await?);
            }
        }
    }
    if lines.is_empty() {
        lines.push(match scope {
            Scope::Node(id) => format!("no link fault singles out n{id}"),
            _ => "there are no faults to heal".to_owned(),
        });
    }
    Ok(lines)
}
