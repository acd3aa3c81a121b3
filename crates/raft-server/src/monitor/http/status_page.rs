//! The status of this node in JSON.

use raft_api::pb::{Role, StatusResponse};
use serde_json::{Value, json};

use crate::event_loop::NodeHealth;
use crate::handle::NodeView;
use crate::monitor::metrics::Instruments;
use crate::service::management::Management;

/// Returns the fields that `raft-client status -o json` shows for a node, except those that only
/// the client can know.
pub(super) async fn status_page(instruments: &Instruments, health: &NodeHealth) -> Value {
    let management = Management { context: instruments.context.clone() };
    let status = management.status_response(&health.status);
    let memory = management.memory();
    let cluster_id = Some(instruments.context.node.identity.probable_cluster_id());
    let diagnostics = management.diagnostics(health).await;
    json!({
        "id": status.node_id,
        "addr": instruments.context.client_address(Some(health.status.id)),
        "role": role(&status, instruments.context.handle.view()),
        "state": status.state().name(),
        "term": status.term,
        "leader": status.leader_id,
        "commit": status.commit_index,
        "applied": status.applied_index,
        "lag": health.committed.0.saturating_sub(status.applied_index),
        "last": status.last_index,
        "durable": status.durable_index,
        "snapshot": status.snapshot_index,
        // A string, because a double cannot hold all 64 bits.
        "state_hash": format!("{:016x}", status.state_hash),
        "keys": status.keys,
        "sessions": status.sessions,
        "priority": status.priority,
        "uptime_ms": status.uptime_ms,
        "pid": status.pid,
        "version": status.version,
        "debug_build": status.debug_build,
        "data_dir": status.data_dir,
        "in_doubt": status.is_in_doubt,
        "disputed": status.is_disputed,
        "readmitting": status.readmitting,
        "waiting_for": diagnostics.waiting_for,
        "readmissions": diagnostics.readmissions,
        "storage_repairs": diagnostics.storage_repairs,
        "set_aside": diagnostics.set_aside,
        "memory": {
            "process": memory.process_bytes,
            "state": memory.state_bytes,
            "history": management.context.node.budget.history(),
            "log": memory.log_bytes,
            "snapshot": memory.snapshot_bytes,
            "budget": memory.budget_bytes,
            "requests": memory.request_bytes,
            "data": memory.data_bytes,
            "quota": memory.quota_bytes,
            "quota_disk_node": Some(memory.quota_disk_node).filter(|&id| id != 0),
            "snapshot_needs_space": memory.snapshot_needs_space,
        },
        "cluster_id": cluster_id.filter(|&id| id != 0).map(|id| format!("{id:016x}")),
    })
}

fn role(status: &StatusResponse, view: NodeView) -> &'static str {
    match status.role() {
        _ if status.removed => "removed",
        _ if view.is_joining() => "joining",
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
        Role::Learner => "learner",
    }
}
