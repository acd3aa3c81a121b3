//! The parts of a scenario that a system cannot take, or takes only in another form.

use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::units::Count;

use super::{System, SystemFile};
use crate::plan::{Condition, Draw, Fault, LoadPlan, Scenario, Step, Target, Trigger};

/// The maximum number of operations per second if client scripts send them, or if each sync is
/// intercepted. With more, the laboratory would take the processors from the nodes.
const RATE_MAX: u64 = 400;

/// The length of a fault that should last until its node needs a snapshot, if nodes do not tell that.
const WITHOUT_CONDITION: Duration = Duration::from_secs(5);

/// Adapts the load of a scenario to a system.
pub(crate) fn fit_load(file: &SystemFile, scenario: &mut Scenario) {
    if file.load.rate.is_some() || file.filters_disks(scenario) {
        limit_rate(file, &mut scenario.load);
    }
    scenario.load.value.0 = file.value_bytes(scenario.load.value.0);
    file.adapter().fit_load(file, &mut scenario.load);
}

/// Limits the rate of a load to that of the file, or else to [`RATE_MAX`].
pub(super) fn limit_rate(file: &SystemFile, load: &mut LoadPlan) {
    let most = file.load.rate.map_or(RATE_MAX, |rate| rate.0);
    load.rate = Some(Count(load.rate.map_or(most, |rate| rate.0.min(most))));
}

impl SystemFile {
    /// The size of values, if a scenario wants this size.
    pub(crate) fn value_bytes(&self, wanted: u64) -> u64 {
        self.load.value.map_or(wanted, |most| most.0.min(wanted))
    }

    /// Why this system cannot run a step or its sequence as planned. `None` if it can.
    pub(crate) fn cannot_take(&self, step: &Step) -> Option<&'static str> {
        step.sequence().find_map(|step| {
            if matches!(step.until, Some(Condition::SnapshotNeeded))
                && let Some(why) = self.adapter().cannot_await_snapshot()
            {
                return Some(why);
            }
            match step.after {
                Some(Trigger::NewLeader | Trigger::FirstCommit) if !self.reports_leader() => {
                    Some("the client has no `status`")
                }
                _ => self.adapter().cannot(&step.fault),
            }
        })
    }
}

impl System {
    /// Replaces an end condition that the nodes do not report.
    pub(crate) fn fit_fault(&self, mut draw: Draw) -> Draw {
        if draw.until.take_if(|until| !self.reports(*until)).is_some() {
            let planned = draw.fault.lasts().map(|range| range.max().min(WITHOUT_CONDITION));
            draw.fault = draw.fault.lasting(planned.unwrap_or_default());
        }
        draw
    }

    fn reports(&self, condition: Condition) -> bool {
        match condition {
            Condition::SnapshotNeeded => self.adapter().cannot_await_snapshot().is_none(),
            Condition::NewLeader => self.file.reports_leader(),
            Condition::NextStep | Condition::LastStep => true,
        }
    }

    /// Describes the parts of a scenario that cannot be checked.
    pub(crate) fn unchecked_parts(&self, scenario: &Scenario) -> Vec<String> {
        let mut targets = scenario.faults().filter_map(Fault::target);
        let has_roles =
            targets.any(|it| it.may_be(&Target::Leader) || it.may_be(&Target::Follower));
        let mut parts = Vec::new();
        if self.adapter().cannot_check(CheckId::NoWriteTwice).is_some() {
            parts.push("retries of writes: clients do not repeat a write whose outcome is unknown");
        }
        if !self.file.reports_leader() && has_roles && scenario.nodes > 1 {
            parts.push(
        "faults of the leader: the client has no `status`, so the nodes took turns as the target",
        );
        }
        parts.into_iter().map(str::to_owned).collect()
    }
}
