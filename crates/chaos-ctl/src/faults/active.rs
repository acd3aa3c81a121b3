//! A fault between its injection and its end, and the rules that apply to every type of fault.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::cluster::Cluster;
use super::effect::{AwaitedEffect, Extension, PLANNED_DURATION_MIN};
use super::lifecycle::{InjectedFault, Lines, Progress};
use crate::NodeId;
use crate::events::{HumanMicros, monotonic_us};
use crate::exit::Failure;
use crate::plan::{Draw, Fault};
use crate::record::FaultRecord;

/// A fault that has been injected and not yet healed.
#[derive(Debug)]
pub(super) struct ActiveFault {
    pub(super) progress: Progress,
    pub(super) fault: Box<dyn InjectedFault>,
    /// Members that are unavailable while the fault is active.
    pub(super) missing_members: BTreeSet<NodeId>,
    /// Whether the fault belongs to a scenario, which waits for it to end and keeps its record.
    pub(super) is_from_scenario: bool,
}

impl ActiveFault {
    /// A fault that lasts for the duration chosen in `draw`.
    pub(super) fn planned(draw: &Draw, record: FaultRecord, fault: Box<dyn InjectedFault>) -> Self {
        let missing_members = match fault.cut_off() {
            Some(members) => members.clone(),
            None if draw.fault.takes_down() => record.nodes.clone(),
            None => BTreeSet::new(),
        };
        let duration = fault.time_limit().unwrap_or(draw.duration());
        let progress = Progress { until: draw.until, ..Progress::new(record, Some(duration)) };
        Self { progress, fault, missing_members, is_from_scenario: false }
    }

    /// A manual fault. Without a duration, it lasts until a command heals it.
    pub(super) fn manual(
        record: FaultRecord,
        duration: Option<Duration>,
        fault: Box<dyn InjectedFault>,
    ) -> Self {
        let progress = Progress::new(record, duration);
        Self { progress, fault, missing_members: BTreeSet::new(), is_from_scenario: false }
    }

    pub(super) fn record(&self) -> &FaultRecord {
        &self.progress.record
    }

    /// Decides what a fault that has just been injected must wait for.
    pub(super) fn await_effect(
        &mut self,
        cluster: &mut Cluster<'_>,
        draw: &Draw,
        extension: Extension,
    ) {
        let Some(takeover) = self.fault.takeover() else { return };
        let destroys_data = draw.fault.destroys_data(cluster.nodes().members().len());
        if draw.duration() < PLANNED_DURATION_MIN && !destroys_data && !self.fault.has_phases() {
            return;
        }
        // Once the other nodes have acknowledged new writes, a quorum of them has every earlier
        // write. Until then, a node without its data could help to elect a stale leader.
        let awaits_writes = match extension {
            Extension::Nothing => return,
            Extension::Failover => destroys_data,
            Extension::FailoverAndWrites => destroys_data || draw.until.is_none(),
        };
        let writes_min = if awaits_writes { takeover.writes() } else { 0 };
        self.progress.effect = AwaitedEffect::of(cluster, self.record(), writes_min);
        if self.progress.effect.is_some() {
            self.fault.extend(cluster, &self.progress.record);
        }
    }

    /// Whether the fault is waiting for its effect after its planned end, or has no planned end
    /// because it has phases.
    pub(super) fn is_extending(&self) -> bool {
        self.fault.has_phases()
            || (self.progress.effect.is_some() && self.progress.is_due(Instant::now()))
    }

    /// Whether another fault must wait until this one has ended.
    pub(super) fn excludes(&self, other: &Fault, victims: &BTreeSet<NodeId>) -> bool {
        let overlaps = !self.record().nodes.is_disjoint(victims);
        // A node that exits before it has repaired its files cannot start again.
        (overlaps && other.needs_repair()) || self.fault.excludes(self.record(), other, overlaps)
    }

    /// Advances the fault, and returns whether it is over.
    pub(super) async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        now: Instant,
    ) -> Result<bool, Failure> {
        if !self.fault.has_phases() {
            if self.progress.is_condition_met(cluster).await {
                self.progress.end_early();
                return Ok(true);
            }
            if self.progress.is_awaiting_effect(cluster, now).await {
                return Ok(false);
            }
        }
        self.fault.poll(cluster, &mut self.progress, now).await
    }

    /// Heals the fault, and decides from the evidence whether it took effect. Returns its record,
    /// and a description for the user.
    pub(super) async fn heal(self, cluster: &mut Cluster<'_>) -> (FaultRecord, Lines) {
        let mut record = self.progress.record;
        let mut result = self.fault.heal(cluster, &mut record).await;
        if let Ok(lines) = &mut result {
            let until_us = *record.until_us.get_or_insert(monotonic_us());
            record.conclude("its counters stayed at 0");
            cluster.report_end(&record);
            cluster.forget_progress();
            if lines.is_empty() {
                let took = HumanMicros(until_us.saturating_sub(record.at_us));
                let evidence = record.evidence_text();
                lines.push(format!("{} ended after {took}: {evidence}", record.name()));
            }
        }
        (record, result)
    }
}
