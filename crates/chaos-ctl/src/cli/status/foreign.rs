//! The status of a third-party system. Only its supervisor has clients for the nodes.

use chaos_files::foreign::ForeignCluster;
use chaos_files::states::Role;
use raft_config::ClusterSpec;

use super::{NodeRow, StatusReport};
use crate::cli::active_faults::ActiveFaults;
use crate::control::{ControlCommand, ControlResponse, SupervisorView, send_command};
use crate::events::monotonic_us;
use crate::exit::{Failure, ProgramExit};
use crate::process::run_dir::RunDir;

pub(super) async fn poll(
    config: &ClusterSpec,
    foreign: &ForeignCluster,
) -> Result<(StatusReport, ProgramExit), Failure> {
    let run_dir = RunDir::for_cluster(config);
    let faults = ActiveFaults::read(&run_dir);
    let view = match faults.supervisor {
        None => SupervisorView::default(),
        Some(_) => match send_command(&run_dir, &config.name, &ControlCommand::Status).await? {
            ControlResponse::Status(view) => view,
            other => return Err(Failure::usage(other.lines()?.join("; "))),
        },
    };
    let rows = config.nodes.iter().zip(&foreign.addresses).map(|(node, address)| {
        let seen = view.nodes.iter().find(|seen| seen.id == node.id.0);
        let role = match seen.map(|seen| seen.role) {
            Some(Role::Unknown) => "serving".to_owned(),
            Some(role) => role.to_string(),
            None => faults.state_label(node.id).unwrap_or_else(|| "down".to_owned()),
        };
        NodeRow {
            node: node.id.0,
            configured: true,
            pid: faults.pid(node.id),
            role,
            is_voter: true,
            has_responded: seen.is_some(),
            term: seen.and_then(|seen| seen.term),
            commit: seen.and_then(|seen| seen.commit),
            applied: seen.and_then(|seen| seen.applied),
            client: address.clone(),
        }
    });
    let nodes: Vec<NodeRow> = rows.collect();
    let have_responded = nodes.iter().all(|row| row.has_responded);
    let report = StatusReport {
        cluster: config.name.clone(),
        runner: faults.supervisor,
        leader: view.leader,
        healthy: view.is_healthy && have_responded && view.problems.is_empty(),
        problems: view.problems,
        nodes,
        leaderless_us: faults.leader_lost_us.map(|lost| monotonic_us().saturating_sub(lost)),
        hides_leader: faults.supervisor.is_some() && !foreign.supports("status"),
        in_force: faults.in_force,
    };
    let code = match (report.runner, report.healthy) {
        (None, _) => ProgramExit::NotReady,
        (Some(_), true) => ProgramExit::Done,
        (Some(_), false) => ProgramExit::Degraded,
    };
    Ok((report, code))
}
