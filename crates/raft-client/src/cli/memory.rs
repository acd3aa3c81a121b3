//! Node memory usage: `status --memory`, and a note if the quota is nearly exhausted.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use raft_console::numbers::binary_size;
use raft_console::table::table;
use raft_sdk::Client;
use raft_sdk::internal::{NodeMemory, NodeStatus};
use serde_json::{Value, json};

use super::format::{Format, line};
use super::survey::{Survey, name};
use super::{CommandOutput, Context, Failure};

/// The quota usage, in percent, at which `status` starts to mention it.
const QUOTA_WARN_PERCENT: u64 = 90;

pub(super) const QUOTA_HINT: &str = "delete keys (`raft-client usage` shows the largest prefixes), or make room for a larger quota. It is at most a sixth of \
     the available disk space, so remove other files or grow the disks. Otherwise raise \
     `storage.quota` and `storage.memory`, and restart the nodes";

const COLUMNS: [&str; 9] =
    ["NODE", "PROCESS", "STATE", "HISTORY", "LOG", "SNAPSHOT", "BUDGET", "REQUESTS", "QUOTA"];

/// Memory usage by address, for the nodes that report it.
#[derive(Default)]
pub(super) struct Memory(BTreeMap<String, NodeMemory>);

impl Memory {
    /// Queries the nodes that have responded.
    pub(super) async fn fetch(client: &Client, nodes: &[NodeStatus]) -> Self {
        let responded = nodes.iter().filter(|node| node.status.is_ok());
        let memory = responded.map(async |node| {
            let memory = client.memory(&node.addr).await.ok()?;
            Some((node.addr.clone(), memory))
        });
        Self(join_all(memory).await.into_iter().flatten().collect())
    }

    /// A note if the state is close to the quota. Exceeding the quota is reported as a problem
    /// instead.
    pub(super) fn note(&self) -> Option<String> {
        let under_quota = self.0.values().filter(|memory| memory.state <= memory.quota);
        let fullest = under_quota.max_by_key(|memory| percent(memory.state, memory.quota))?;
        (percent(fullest.state, fullest.quota) >= QUOTA_WARN_PERCENT).then(|| {
            let used = used_quota(fullest);
            format!(
                "the state uses {used}. The cluster rejects writes that would exceed the quota: \
                 {QUOTA_HINT}\n"
            )
        })
    }

    /// Returns an error message if the node at this address exceeds its quota. This can happen
    /// because only the leader's quota limits writes.
    pub(super) fn over_quota(&self, id: u64, addr: &str) -> Option<String> {
        let memory = self.0.get(addr).filter(|memory| memory.quota < memory.state)?;
        let used = used_quota(memory);
        Some(format!("n{id} exceeds its quota: the state uses {used}; {QUOTA_HINT}"))
    }

    /// Names the node whose disk limits the quota of the leader at this address, if a disk does.
    fn limit_note(&self, leader: &str) -> Option<String> {
        let NodeMemory { quota, quota_disk_node, .. } = *self.0.get(leader)?;
        let id = quota_disk_node?;
        let quota = binary_size(quota);
        Some(format!("the disk of n{id} limits the cluster's quota to {quota}"))
    }

    /// Whether the node at this address has no space for its next snapshot.
    pub(super) fn snapshot_needs_space(&self, addr: &str) -> bool {
        self.0.get(addr).is_some_and(|memory| memory.snapshot_needs_space)
    }

    /// The fields of a node in JSON, or null if the node does not report them.
    pub(super) fn json(&self, addr: &str) -> Value {
        let Some(memory) = self.0.get(addr) else { return Value::Null };
        json!({
            "process": memory.process,
            "state": memory.state,
            "history": memory.history,
            "log": memory.log,
            "snapshot": memory.snapshot,
            "budget": memory.budget,
            "requests": memory.requests,
            "data": memory.data,
            "quota": memory.quota,
            "quota_disk_node": memory.quota_disk_node,
            "snapshot_needs_space": memory.snapshot_needs_space,
        })
    }

    fn row(&self, survey: &Survey, node: &NodeStatus) -> [String; COLUMNS.len()] {
        let id = name(survey.id(node));
        let Some(memory) = self.0.get(&node.addr) else {
            let mut row = [const { String::new() }; COLUMNS.len()];
            row[0] = id;
            row[1] = if node.status.is_ok() { "unknown".to_owned() } else { "DOWN".to_owned() };
            return row;
        };
        let NodeMemory { process, state, history, log, snapshot, budget, requests, quota, .. } =
            *memory;
        let [process, state, history, log, snapshot, budget, requests, quota] =
            [process, state, history, log, snapshot, budget, requests, quota].map(short_size);
        [id, process, state, history, log, snapshot, budget, requests, quota]
    }
}

/// A size without a space, so that the table fits in 80 columns.
fn short_size(bytes: u64) -> String {
    binary_size(bytes).replace(' ', "")
}

fn used_quota(&NodeMemory { state, quota, quota_disk_node, .. }: &NodeMemory) -> String {
    let used = percent(state, quota);
    let cause = quota_disk_node.map_or_default(|id| format!(" that the disk of n{id} allows"));
    format!("{}, {used} % of the {} quota{cause}", binary_size(state), binary_size(quota))
}

fn percent(part: u64, whole: u64) -> u64 {
    part.saturating_mul(100) / whole.max(1)
}

/// Shows a breakdown of each node's memory usage.
pub(super) async fn run(context: &Context) -> Result<CommandOutput, Failure> {
    let mut survey = Survey::prepare(context).await;
    survey.sort();
    let data = match context.format {
        Format::Json => {
            let node = |node: &NodeStatus| {
                json!({
                    "id": survey.id(node),
                    "addr": node.addr,
                    "memory": survey.memory.json(&node.addr),
                })
            };
            let nodes: Vec<Value> = survey.nodes.iter().map(node).collect();
            line(&json!({ "schema": "raft-memory/1", "nodes": nodes }))
        }
        Format::Table | Format::Raw | Format::Text => {
            let rows = survey.nodes.iter().map(|node| survey.memory.row(&survey, node));
            table(COLUMNS, rows).into_bytes()
        }
    };
    let verdict = survey.verdict();
    let leader = verdict
        .leader
        .and_then(|(id, _term)| survey.nodes.iter().find(|node| survey.id(node) == Some(id)));
    let note = leader.and_then(|node| survey.memory.limit_note(&node.addr));
    Ok(CommandOutput { code: verdict.health.code(), note, ..CommandOutput::from_data(data) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_fits_into_80_columns() {
        let mut row = COLUMNS.map(|_| short_size(1500 << 20));
        row[0] = "n12".to_owned();
        let shown = table(COLUMNS, [row]);
        assert!(shown.lines().all(|line| line.len() <= 80), "{shown}");
    }

    #[test]
    fn a_nearly_full_quota_is_mentioned() {
        let note = |state, quota| {
            let memory = NodeMemory { state, quota, ..NodeMemory::default() };
            Memory([(String::new(), memory)].into()).note()
        };
        assert_eq!(note(89, 100), None);
        let message = note(94 << 20, 100 << 20).unwrap();
        assert!(
            message.starts_with("the state uses 94.0 MiB, 94 % of the 100 MiB quota."),
            "{message}"
        );
        assert_eq!(Memory::default().note(), None);
    }

    #[test]
    fn a_state_above_the_quota_is_a_problem() {
        let mut memory = NodeMemory { state: 100, quota: 100, ..NodeMemory::default() };
        assert_eq!(Memory([(String::new(), memory)].into()).over_quota(2, ""), None);
        memory.state = 1500;
        let memory = Memory([(String::new(), memory)].into());
        let message = memory.over_quota(2, "").unwrap();
        assert!(
            message.starts_with("n2 exceeds its quota") && message.contains("1500 %"),
            "{message}"
        );
        assert_eq!(memory.note(), None);
    }
}
