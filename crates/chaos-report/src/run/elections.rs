//! Splits the election steps of a run into elections, and attributes each to its fault. The replays
//! and the close-ups share this attribution.

use chaos_files::fault::FaultResult;
use chaos_files::step::{ElectionStep, StepKind};

use super::Run;

/// An election, from its cause to the first commit of the new leader.
pub(crate) struct Election<'a> {
    pub(crate) fault: Option<&'a FaultResult>,
    /// The time of the fault or, without one, of the first step.
    pub(crate) from_us: u64,
    pub(crate) steps: &'a [ElectionStep],
    pub(crate) commit: &'a ElectionStep,
}

/// The completed elections of a run, in chronological order.
pub(crate) fn all(run: &Run) -> Vec<Election<'_>> {
    let Ok(events) = &run.events else { return Vec::new() };
    let mut previous = ElectionStep::default();
    let mut elections = Vec::new();
    for steps in events.steps.split_inclusive(|step| step.kind == StepKind::FirstCommit) {
        elections.extend(Election::from_steps(steps, previous, &run.results.faults));
        previous = steps.last().copied().unwrap_or(previous);
    }
    elections
}

impl<'a> Election<'a> {
    /// Builds an election from the steps since `previous`, the first commit of the previous leader.
    /// `None` unless they end with a new leader's first commit.
    fn from_steps(
        steps: &'a [ElectionStep],
        previous: ElectionStep,
        faults: &'a [FaultResult],
    ) -> Option<Self> {
        let commit = steps.last().filter(|step| step.kind == StepKind::FirstCommit)?;
        let elected = steps.iter().rfind(|step| step.kind == StepKind::Leader)?;
        let fault = faults.iter().rfind(|fault| {
            let is_in_time = (previous.mono_us..=elected.mono_us).contains(&fault.at_mono_us);
            fault.has_evidence() && is_in_time && !has_recovered(fault, elected.mono_us)
        });
        let starts_election = |step: &ElectionStep| match fault {
            Some(fault) => fault.at_mono_us <= step.mono_us,
            // A healed link delivers late messages of the previous election.
            None => step.term > previous.term,
        };
        let first = steps.iter().position(starts_election)?;
        let from_us = fault.map_or(steps[first].mono_us, |fault| fault.at_mono_us);
        Some(Self { fault, from_us, steps: &steps[first..], commit })
    }
}

/// Whether the fault had ended by this time, and the cluster was healthy again. An election may
/// follow the end of its fault: without a quorum, it has to.
fn has_recovered(fault: &FaultResult, mono_us: u64) -> bool {
    let healthy_us = fault.whole_us.map(|whole_us| fault.at_mono_us.saturating_add(whole_us));
    [fault.until_mono_us, healthy_us]
        .into_iter()
        .all(|end_us| end_us.is_some_and(|us| us < mono_us))
}
