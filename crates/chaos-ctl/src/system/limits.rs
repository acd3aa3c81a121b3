//! The parts of a scenario that a system does not support, or that must be adapted to it.

use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::numbers::counted;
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

/// Adapts a built-in scenario to a system. Its limits are meant for `raft-server`.
pub(crate) fn adapt_builtin(file: &SystemFile, scenario: &mut Scenario) {
    adapt_load(file, scenario);
    if file.custom_timeout().is_some() {
        scenario.expect = scenario.expect.without_limits();
    }
}

/// Adapts the defaults in a user's scenario to a system. What the user has chosen is kept, within
/// the limits of the system file, or rejected.
pub(crate) fn adapt_defaults(file: &SystemFile, scenario: &mut Scenario) -> Result<(), Failure> {
    let chosen = scenario.load.clone();
    let default = LoadPlan::default();
    adapt_load(file, scenario);
    let load = &mut scenario.load;
    if chosen.keys != default.keys {
        load.keys = chosen.keys;
    }
    if chosen.rate.is_some() && file.load.rate.is_none() {
        load.rate = chosen.rate;
    }

    let rejected = |reason: &str| {
        let message =
            format!("the scenario {} cannot run on {}: {reason}", scenario.name, file.name);
        Err(Failure::usage(message))
    };
    let has_reads = chosen.mix.iter().any(|(kind, share)| kind != "put" && *share > 0);
    if chosen.mix != default.mix && file.is_write_only() && has_reads {
        return rejected("`load.mix` has reads, which the client does not support");
    }
    if chosen.mix != default.mix && chosen.mix_text() != load.mix_text() {
        return rejected("`load.mix` has `cas`, which the client does not support");
    }
    if chosen.rests && !load.rests {
        return rejected("`load.rests` needs a client script");
    }
    if chosen.consistency != default.consistency
        && file.adapter().check_consistency_option(file).is_err()
    {
        return rejected("`load.consistency` needs a built-in client");
    }
    Ok(())
}

/// Caps a workload's rate at the file's limit, which defaults to [`RATE_MAX`].
pub(super) fn limit_rate(file: &SystemFile, load: &mut LoadPlan) {
    let limit = file.load.rate.map_or(RATE_MAX, |rate| rate.0);
    load.rate = Some(Count(load.rate.map_or(limit, |rate| rate.0.min(limit))));
}

impl SystemFile {
    /// Describes the offered rate, and says so if it is this system's limit. `None` in a closed
    /// loop.
    pub(crate) fn rate_text(&self, scenario: &Scenario) -> Option<String> {
        let rate = scenario.load.rate?.0;
        let mut unlimited = scenario.clone();
        unlimited.load.rate = None;
        adapt_load(self, &mut unlimited);
        let remark = match self.load.rate {
            _ if unlimited.load.rate != scenario.load.rate => "",
            Some(_) => ", the limit in the system file",
            None if scenario.load.portable => "",
            None => ", the default limit for this system; `load.rate` in a scenario file raises it",
        };
        Some(format!("{} per second{remark}", counted(rate, "request")))
    }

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
        parts.into_iter().map(str::to_owned).chain(self.file.write_only_notice()).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::plan::builtin;

    fn scripted(more: &str) -> SystemFile {
        let text = format!("version: 1\nname: x\nports: [A]\nstart: a\nclient: b\n{more}");
        SystemFile::parse(Path::new("x"), &text).unwrap()
    }

    fn adapted(file: &SystemFile, load: &str) -> Result<LoadPlan, String> {
        let yaml = format!("version: 1\nname: own\nshows: X.\nduration: 1s\nload: {load}");
        let mut scenario = Scenario::parse(&yaml).unwrap();
        adapt_defaults(file, &mut scenario).map_err(|failure| failure.error)?;
        Ok(scenario.load)
    }

    #[test]
    fn only_raft_server_keeps_the_limits_of_a_builtin_scenario() {
        let etcd = SystemFile::load("etcd", &[]).unwrap();
        for (file, keeps) in [(SystemFile::default(), true), (etcd, false), (scripted(""), false)] {
            let mut scenario = builtin("kill-leader").unwrap();
            adapt_builtin(&file, &mut scenario);
            assert_eq!(scenario.expect.longest_gap.is_some(), keeps, "{}", file.name);
        }
    }

    #[test]
    fn a_capped_rate_names_its_limit() {
        let etcd = SystemFile::load("etcd", &[]).unwrap();
        for (file, expected) in [
            (SystemFile::default(), "1 500 requests per second"),
            (scripted("load: {rate: 50}"), "50 requests per second, the limit in the system file"),
            (
                etcd,
                "400 requests per second, the default limit for this system; `load.rate` in a scenario file raises it",
            ),
        ] {
            let mut scenario = builtin("failure-modes").unwrap();
            adapt_builtin(&file, &mut scenario);
            assert_eq!(file.rate_text(&scenario).unwrap(), expected);
        }
    }

    #[test]
    fn the_workload_that_a_user_has_chosen_is_kept() {
        let numbers = |file, load| {
            let load = adapted(&scripted(file), load).unwrap();
            (load.rate.unwrap().0, load.keys.0)
        };
        assert_eq!(numbers("", "{}"), (RATE_MAX, 8));
        assert_eq!(numbers("", "{rate: 1500, keys: 100}"), (1500, 100));
        assert_eq!(numbers("load: {rate: 50}", "{rate: 1500}"), (50, 8));
    }

    #[test]
    fn a_workload_that_the_client_cannot_run_is_rejected() {
        for (file, load, key) in [
            (scripted(""), "{mix: {put: 1, cas: 1}}", "load.mix"),
            (scripted(""), "{consistency: stale}", "load.consistency"),
            (SystemFile::default(), "{rests: true}", "load.rests"),
        ] {
            assert!(adapted(&file, load).unwrap_err().contains(key), "{load}");
        }
        assert!(adapted(&scripted(""), "{mix: {put: 1, cas: 0}, rests: true}").is_ok());
    }
}
