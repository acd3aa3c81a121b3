//! The parts of a scenario that a system does not support, or that must be adapted to it.

use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::units::Count;

use super::{System, SystemFile};
use crate::exit::Failure;
use crate::plan::{Condition, Custom, Draw, Fault, LoadPlan, Scenario, Step, Target, Trigger};

/// The maximum operations per second with client scripts or fsync interception. At higher rates,
/// the harness would starve the nodes of CPU.
const RATE_MAX: u64 = 400;

/// The fallback duration of a fault that should last until its node needs a snapshot, if the nodes
/// do not report that.
const FALLBACK_DURATION: Duration = Duration::from_secs(5);

/// Adapts a scenario's workload to a system.
pub(crate) fn adapt_load(file: &SystemFile, scenario: &mut Scenario) {
    if file.load.rate.is_some() || file.filters_disks(scenario) {
        limit_rate(file, &mut scenario.load);
    }
    scenario.load.value.0 = file.value_bytes(scenario.load.value.0);
    file.adapter().adapt_load(file, &mut scenario.load);
}

/// Caps a workload's rate at the file's limit, which defaults to [`RATE_MAX`].
pub(super) fn limit_rate(file: &SystemFile, load: &mut LoadPlan) {
    let limit = file.load.rate.map_or(RATE_MAX, |rate| rate.0);
    load.rate = Some(Count(load.rate.map_or(limit, |rate| rate.0.min(limit))));
}

impl SystemFile {
    /// Caps a scenario's value size at the file's limit.
    pub(crate) fn value_bytes(&self, wanted: u64) -> u64 {
        self.load.value.map_or(wanted, |limit| limit.0.min(wanted))
    }

    /// Rejects a scenario whose custom faults do not suit this system.
    pub(crate) fn check_custom_faults(&self, scenario: &Scenario) -> Result<(), Failure> {
        for fault in scenario.faults() {
            let Fault::Custom(Custom { name, target, .. }) = fault else { continue };
            let Some(definition) = self.faults.get(name) else {
                let known: Vec<&str> = self.faults.keys().map(String::as_str).collect();
                let hint = match known[..] {
                    [] => "define it under `faults` in a system file".to_owned(),
                    _ => format!("its faults are {}", known.join(", ")),
                };
                let message = format!("the system {} has no fault `{name}`", self.name);
                return Err(Failure::usage(message).hint(hint));
            };
            for target in target.clone().unwrap_or_else(|| definition.target()).targets() {
                definition
                    .check_target(target, scenario.nodes)
                    .map_err(|reason| Failure::usage(format!("the fault {name}: {reason}")))?;
            }
        }
        Ok(())
    }

    /// Why this system cannot run a step or its sequence as planned. `None` if it can.
    pub(crate) fn step_skip_reason(&self, step: &Step) -> Option<&'static str> {
        step.sequence().find_map(|step| {
            if matches!(step.until, Some(Condition::SnapshotNeeded))
                && let Some(reason) = self.adapter().snapshot_wait_skip_reason()
            {
                return Some(reason);
            }
            match step.after {
                Some(Trigger::NewLeader | Trigger::FirstCommit) if !self.reports_leader() => {
                    Some("the client does not support `status`")
                }
                _ => self.adapter().unsupported_reason(&step.fault),
            }
        })
    }
}

impl System {
    /// Adds the definition to a custom fault, and replaces an end condition that the nodes do not
    /// report.
    pub(crate) fn adapt_fault(&self, mut draw: Draw) -> Draw {
        if let Fault::Custom(custom) = &mut draw.fault {
            custom.definition = self.file.faults[&custom.name].clone();
            custom.target.get_or_insert_with(|| custom.definition.target());
        }
        if draw.until.take_if(|until| !self.reports(*until)).is_some() {
            let planned = draw.fault.duration().map(|range| range.max().min(FALLBACK_DURATION));
            draw.fault = draw.fault.with_duration(planned.unwrap_or_default());
        }
        draw
    }

    fn reports(&self, condition: Condition) -> bool {
        match condition {
            Condition::SnapshotNeeded => self.adapter().snapshot_wait_skip_reason().is_none(),
            Condition::NewLeader => self.file.reports_leader(),
            Condition::NextStep | Condition::LastStep => true,
        }
    }

    /// Describes the parts of a scenario that cannot be checked.
    pub(crate) fn unchecked_parts(&self, scenario: &Scenario) -> Vec<String> {
        let mut targets = scenario.faults().filter_map(Fault::target);
        let has_roles = targets
            .any(|target| target.may_be(&Target::Leader) || target.may_be(&Target::Follower));
        let mut parts = Vec::new();
        if self.adapter().check_skip_reason(CheckId::NoWriteTwice).is_some() {
            parts.push("write retries: clients do not retry a write whose outcome is unknown");
        }
        if !self.file.reports_leader() && has_roles && scenario.nodes > 1 {
            parts.push(
                "leader faults: the client does not support `status`, so the nodes took turns as \
                 the target",
            );
        }
        parts.into_iter().map(str::to_owned).collect()
    }
}
