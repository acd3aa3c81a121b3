//! What every manual command works with, and how it selects its target nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use crate::NodeId;
use crate::events::{HumanMicros, micros};
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::list::FaultList;
use crate::faults::manual_numbers::ManualNumbers;
use crate::observe::View;
use crate::plan::{Choice, Target};
use crate::record::names;
use crate::supervisor::Supervisor;

/// How long a command waits for a leader.
const LEADER_WAIT_TIMEOUT: Duration = Duration::from_secs(3);

/// What earlier commands have done.
#[derive(Debug, Default)]
pub(in crate::faults) struct ManualState {
    /// The number of commands that have selected a target.
    selections: u32,
    /// The nodes that the user stopped.
    pub(in crate::faults) stopped: BTreeSet<NodeId>,
    pub(in crate::faults) numbers: ManualNumbers,
}

/// What a command may change.
pub(in crate::faults) struct Context<'a> {
    pub(in crate::faults) cluster: Cluster<'a>,
    pub(in crate::faults) list: &'a mut FaultList,
    pub(in crate::faults) state: &'a mut ManualState,
}

impl Context<'_> {
    /// Resolves a command's target. A role such as `any` selects only among the members for which
    /// `qualifies` returns true. Nodes specified by ID bypass this filter.
    pub(super) async fn select(
        &mut self,
        target: &Target,
        qualifies: impl Fn(&Supervisor, NodeId) -> bool,
    ) -> Result<(View, BTreeSet<NodeId>), Failure> {
        let mut nodes = self.cluster.nodes().members();
        if let Target::Nodes(named) = target
            && let Some(unknown) = named.iter().find(|id| !nodes.contains(id))
        {
            let all = names(&nodes.into_iter().collect());
            return Err(Failure::usage(format!("there is no node {unknown}; the nodes are {all}")));
        }
        let view = match target {
            Target::Leader | Target::Follower => self.await_leader().await?,
            _ => self.cluster.observe().await,
        };
        if matches!(target, Target::Any | Target::Follower | Target::Next) {
            nodes.retain(|id| qualifies(self.cluster.nodes(), *id));
        }
        let leader = view.leader().map(|(id, _)| id);
        let turn = u64::from(self.state.selections);
        self.state.selections = self.state.selections.wrapping_add(1);
        let random_bits = rand::random();
        let chosen = target.resolve(&Choice { nodes: &nodes, leader, turn, random_bits });
        if chosen.is_empty() {
            return Err(Failure::usage(format!("no node currently matches `{target}`")));
        }
        Ok((view, chosen))
    }

    /// Waits for a view with a leader. The error lists each node's last status.
    async fn await_leader(&mut self) -> Result<View, Failure> {
        if !self.cluster.capabilities().system.file.reports_leader() {
            let message = "the leader is unknown, because the client does not support `status`";
            return Err(Failure::usage(message).hint("specify a node, such as n1"));
        }
        let deadline = Instant::now() + LEADER_WAIT_TIMEOUT;
        let view = loop {
            let view = self.cluster.observe().await;
            if view.leader().is_some() {
                return Ok(view);
            }
            if deadline <= Instant::now() {
                break view;
            }
            self.cluster.wait(Duration::from_millis(50)).await?;
        };
        let responses =
            self.cluster.nodes().members().into_iter().map(|id| match view.nodes.get(&id) {
                Some(Ok(status)) => format!("{id}: {} in term {}", status.role, status.term),
                Some(Err(reason)) => format!("{id}: {reason}"),
                None => format!("{id}: down"),
            });
        let responses = responses.collect::<Vec<_>>().join("; ");
        Err(Failure::usage(format!("there is no leader ({responses})"))
            .hint("specify a node, or wait until `chaos-ctl status` shows a leader"))
    }

    /// Selects the target's running nodes. Fails if there are none.
    pub(super) async fn select_running(
        &mut self,
        target: &Target,
    ) -> Result<(View, BTreeSet<NodeId>), Failure> {
        let (view, chosen) = self.select(target, Supervisor::is_running).await?;
        let mut running = chosen.clone();
        running.retain(|id| self.cluster.nodes().is_running(*id));
        if running.is_empty() {
            return Err(Failure::usage(format!(
                "{} already down",
                format_nodes_with_verb(&chosen)
            ))
            .hint("`chaos-ctl start` starts stopped nodes"));
        }
        Ok((view, running))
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
pub(super) fn format_nodes_with_verb(nodes: &BTreeSet<NodeId>) -> String {
    format!("{} {}", names(nodes), if nodes.len() == 1 { "is" } else { "are" })
}
