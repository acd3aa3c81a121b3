//! The textual part of the dashboard: the cluster state, the latest fault and its cost, the nodes,
//! and the available buttons.

use std::collections::BTreeSet;

use chaos_files::fault::FaultOutcome;
use chaos_files::outage::WriteEffect;
use chaos_files::states::StateLine;
use serde::Serialize;

use super::cluster_view::{ClusterView, Headline, NodeControls, Tone};
use super::event_text;
use super::feed::RunKind;
use super::slow_motion::SlowMotion;
use crate::events::cost::CostTracker;
use crate::events::{Event, Traces};

/// Tracks events and node states, and describes them.
#[derive(Debug, Default)]
pub(super) struct StatusBoard {
    /// The name of the scenario, or else of the cluster.
    pub(super) name: String,
    pub(super) cluster: ClusterView,
    pub(super) costs: CostTracker,
    /// Whether the dashboard's workload is running. `None` if it cannot start one.
    pub(super) own_load: Option<bool>,
    pub(super) slow: Option<SlowMotion>,
}

/// The status as it is sent to the browser.
#[derive(Debug, Serialize)]
struct Status {
    cluster: Headline,
    fault: Option<Headline>,
    nodes: Vec<NodeControls>,
    acts: BTreeSet<&'static str>,
    own_load: Option<bool>,
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    slow: Option<serde_json::Value>,
}

impl StatusBoard {
    pub(super) fn new(kind: RunKind) -> Self {
        let slow = (kind == RunKind::SlowMotion).then(SlowMotion::default);
        Self { own_load: (kind == RunKind::Cluster).then_some(false), slow, ..Self::default() }
    }

    /// Processes an event. Returns its description, if the dashboard lists it.
    pub(super) fn on_event(&mut self, event: &Event) -> Option<String> {
        let text = match event {
            Event::Over { number, fault, outcome, evidence } => {
                match (self.cluster.faults.get(number), *outcome) {
                    (Some(description), FaultOutcome::Installed) => {
                        Some(format!("fault healed: {description}"))
                    }
                    (Some(description), _) => {
                        Some(format!("{description}: not confirmed: {evidence}"))
                    }
                    // Kills and pauses have events of their own.
                    (None, FaultOutcome::Installed) => None,
                    (None, outcome) => Some(format!("{fault} {outcome}: {evidence}")),
                }
            }
            _ => event_text::event(event),
        };
        self.cluster.on_event(event);
        if let Some(slow) = &mut self.slow {
            slow.on_event(event, text.as_deref());
        }
        text
    }

    pub(super) fn on_states(&mut self, now_us: u64, states: &[StateLine], traces: &Traces) {
        self.cluster.on_states(now_us, states);
        if let Some(slow) = &mut self.slow {
            slow.on_states(now_us, states, traces);
        }
    }

    /// The cost of the latest fault.
    fn latest_fault(&self) -> Option<Headline> {
        let cost = self.costs.latest()?;
        let is_stopped = matches!(cost.writes, Some(WriteEffect::StillStopped(_)));
        let end = if self.costs.has_faults() { "" } else { "; the fault has ended" };
        let tone = if is_stopped { Tone::Bad } else { Tone::Neutral };
        Some(Headline { tone, text: format!("{cost}{end}") })
    }

    fn title(&self) -> String {
        match &self.cluster.foreign {
            // `up` names the cluster after its system.
            Some(system) if system.split(' ').next() == Some(&self.name) => system.clone(),
            Some(system) => format!("{} on {system}", self.name),
            None => self.name.clone(),
        }
    }

    /// The status as JSON.
    pub(super) fn to_json(&self) -> String {
        let status = Status {
            cluster: self.cluster.headline(),
            fault: self.latest_fault(),
            nodes: self.cluster.rows(),
            acts: self.cluster.acts(),
            own_load: self.own_load,
            name: self.title(),
            slow: self.slow.as_ref().map(SlowMotion::json),
        };
        serde_json::to_string(&status).expect("plain data serialises to JSON")
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::cost::Leadership;
    use chaos_files::fault::FaultKind;
    use chaos_files::states::Role;

    use super::*;
    use crate::events::cost::tests::kill;

    #[test]
    fn the_cost_says_when_the_fault_has_ended() {
        let board = StatusBoard::default();
        assert_eq!(board.latest_fault(), None);
        board.costs.record(1, &kill(1, Role::Follower));
        let has_ended = || board.latest_fault().unwrap().text.ends_with("; the fault has ended");
        assert!(!has_ended());
        board.costs.set_cluster_state(Leadership::Leader(2), false);
        assert!(has_ended());
    }

    #[test]
    fn the_end_of_a_fault_names_the_fault() {
        let mut board = StatusBoard::default();
        let description = "n3 cut off from all others, until `chaos-ctl heal`".to_owned();
        let title = "n3 cut off from all others".to_owned();
        let fault = FaultKind::Partition;
        let text = board.on_event(&Event::Fault { number: 1, fault, what: description, title });
        assert_eq!(text.unwrap(), "n3 cut off from all others");
        let mut over = |number, outcome| {
            let evidence = "8 bytes held back".to_owned();
            board.on_event(&Event::Over { number, fault, outcome, evidence })
        };
        assert_eq!(
            over(1, FaultOutcome::Installed).unwrap(),
            "fault healed: n3 cut off from all others"
        );
        assert_eq!(over(2, FaultOutcome::Installed), None);
        assert_eq!(over(3, FaultOutcome::Skipped).unwrap(), "partition skipped: 8 bytes held back");
    }
}
