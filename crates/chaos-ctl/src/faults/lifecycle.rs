//! The interface between the injector and a fault: it is injected, polled until it is over, and
//! healed.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::cluster::Cluster;
use super::effect::{AwaitedEffect, Takeover};
use crate::NodeId;
use crate::events::{monotonic_us, with_role};
use crate::exit::Failure;
use crate::observe::View;
use crate::plan::{Condition, Fault};
use crate::record::{Evidence, FaultRecord};

/// Lines of text for the user.
pub(super) type Lines = Result<Vec<String>, Failure>;

/// The result of an injection. `None` if there is nothing to heal, because the fault has already
/// ended or was skipped.
pub(super) type Injected = Result<Option<Box<dyn InjectedFault>>, Failure>;

/// A request to inject a planned fault.
pub(super) struct Request<'a> {
    /// Lists the target nodes. The fault describes itself here.
    pub(super) record: &'a mut FaultRecord,
    /// The status of the nodes just before the fault.
    pub(super) view: &'a View,
    /// The planned duration or downtime.
    pub(super) duration: Duration,
    /// The source of the fault's random choices.
    pub(super) random_bits: u64,
    pub(super) is_in_sequence: bool,
}

impl Request<'_> {
    /// The target nodes with their roles: `n1 leader, n2 follower`.
    pub(super) fn targets(&self) -> String {
        with_roles(&self.record.nodes, self.view)
    }

    /// Describes a fault that lasts for the planned duration, and records its start.
    pub(super) fn announce(&mut self, cluster: &mut Cluster<'_>, title: String) {
        self.record.title = title;
        self.record.set_length(self.duration);
        cluster.announce(self.record);
    }
}

/// Formats nodes with their roles: `n1 leader, n2 follower`.
pub(super) fn with_roles(nodes: &BTreeSet<NodeId>, view: &View) -> String {
    let labels = nodes.iter().map(|id| with_role(id.0, view.role_of(*id)));
    labels.collect::<Vec<_>>().join(", ")
}

/// A fault that has been injected and not yet healed.
#[async_trait(?Send)]
pub(super) trait InjectedFault: Debug {
    /// Advances the fault, and returns whether it is over. Unless the fault [has
    /// phases](Self::has_phases), it is not polled while it waits for its [`Takeover`].
    async fn poll(
        &mut self,
        _cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        Ok(progress.is_due(now))
    }

    /// Undoes the fault, and counts its evidence. It may describe the result for the user.
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines;

    /// Counts the evidence so far.
    fn measure(&self, _cluster: &Cluster<'_>, _record: &mut FaultRecord) {}

    /// How long the fault may last, if its plan does not say.
    fn time_limit(&self) -> Option<Duration> {
        None
    }

    /// What the other nodes must do before the fault may end. `None` if it is never extended.
    fn takeover(&self) -> Option<Takeover> {
        None
    }

    /// Notifies the fault that it may outlast its planned duration.
    fn extend(&mut self, _cluster: &mut Cluster<'_>, _record: &FaultRecord) {}

    /// Whether the fault decides itself when to wait for its takeover and its end condition.
    fn has_phases(&self) -> bool {
        false
    }

    /// Whether the fault is nothing more than nodes that are down or paused.
    fn stops_nodes(&self) -> bool {
        false
    }

    /// The members that cannot be part of a quorum, if they are not the fault's targets.
    fn cut_off(&self) -> Option<&BTreeSet<NodeId>> {
        None
    }

    /// Whether this is a link fault that affects no node more than this one.
    fn singles_out(&self, _node: NodeId) -> bool {
        false
    }

    /// Whether another fault must wait until this one has ended. `overlaps` is true if they have a
    /// target in common.
    fn excludes(&self, record: &FaultRecord, other: &Fault, overlaps: bool) -> bool {
        overlaps && record.kind == other.kind()
    }
}

/// The record of an active fault, and what must happen for the fault to end.
#[derive(Debug)]
pub(super) struct Progress {
    pub(super) record: FaultRecord,
    /// The planned end. The fault may be healed earlier. `None` if only a command heals it.
    pub(super) ends_at: Option<Instant>,
    pub(super) until: Option<Condition>,
    /// Whether the sequence has reached the step in `until`.
    pub(super) has_reached_step: bool,
    /// The fault is extended until it has had this effect.
    pub(super) effect: Option<AwaitedEffect>,
}

impl Progress {
    pub(super) fn new(record: FaultRecord, duration: Option<Duration>) -> Self {
        let ends_at = duration.and_then(|duration| Instant::now().checked_add(duration));
        Self { record, ends_at, until: None, has_reached_step: false, effect: None }
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.ends_at.is_some_and(|ends_at| ends_at <= now)
    }

    /// Whether the fault has an end condition, and it is met.
    pub(super) async fn is_condition_met(&self, cluster: &mut Cluster<'_>) -> bool {
        match self.until {
            None => false,
            Some(Condition::NextStep | Condition::LastStep) => self.has_reached_step,
            Some(Condition::NewLeader) => {
                let before = self.record.before.map_or(0, |(_, term)| term);
                cluster.nodes().leader().is_some_and(|(_, term)| before < term)
            }
            Some(Condition::SnapshotNeeded) => {
                let nodes = &self.record.nodes;
                let view = cluster.observe().await;
                let applied = nodes.iter().map(|id| cluster.nodes().applied(*id)).min();
                let applied = applied.unwrap_or(0);
                let mut others = view.details().filter(|(id, _)| !nodes.contains(id)).peekable();
                others.peek().is_some() && others.all(|(_, node)| applied + 1 < node.first_index)
            }
        }
    }

    /// Records that the end condition has ended the fault.
    pub(super) fn end_early(&mut self) {
        match self.until {
            Some(Condition::SnapshotNeeded) => {
                self.record.count(Evidence::Observed("snapshots needed"), 1);
            }
            Some(Condition::NewLeader) => self.record.count(Evidence::Observed("new leaders"), 1),
            Some(Condition::NextStep | Condition::LastStep) | None => (),
        }
        self.record_duration();
    }

    /// Whether the fault must continue because it has not had its effect yet.
    pub(super) async fn is_awaiting_effect(
        &mut self,
        cluster: &mut Cluster<'_>,
        now: Instant,
    ) -> bool {
        let Some((effect, ends_at)) = self.effect.as_mut().zip(self.ends_at) else { return false };
        if effect.is_pending(cluster, &mut self.record, ends_at, now).await {
            return true;
        }
        self.record_duration();
        self.effect = None;
        false
    }

    /// Updates the description with the actual duration.
    fn record_duration(&mut self) {
        if !self.record.length.is_empty() {
            let real_us = monotonic_us().saturating_sub(self.record.at_us);
            self.record.set_length(Duration::from_micros(real_us));
        }
    }
}
