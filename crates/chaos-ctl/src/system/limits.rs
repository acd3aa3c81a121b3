//! The parts of a scenario that a system cannot take, or takes only in another form.

use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::units::Count;

use super::System;
use crate::plan::{Condition, Draw, Fault, Requirement, Scenario, Step, Target, Trigger};
use crate::system::{Operation, SystemFile};

/// The maximum number of operations per second if client scripts send them, or if each sync is
/// intercepted. With more, the laboratory would take the processors from the nodes.
const RATE_MAX: u64 = 400;

/// The maximum number of shared keys at this rate. With more, a read would seldom meet a recent write.
const KEYS_MAX: u64 = 8;

/// The length of a fault that should last until its node needs a snapshot, if nodes do not tell that.
const WITHOUT_CONDITION: Duration = Duration::from_secs(5);

/// Adapts the load of a scenario to a system.
pub(crate) fn fit_load(file: &SystemFile, scenario: &mut Scenario) {
    let is_script = file.features().has_user_client;
    let has_slow_syncs =
        !file.features().reads_cluster_file && scenario.requires(Requirement::Disk);
    let load = &mut scenario.load;
    let usual_max = (is_script || has_slow_syncs).then_some(RATE_MAX);
    if let Some(most) = file.load.rate.map(|rate| rate.0).or(usual_max) {
        load.rate = Some(Count(load.rate.map_or(most, |rate| rate.0.min(most))));
    }
    load.value.0 = file.value_bytes(load.value.0);
    load.rests &= is_script;
    if is_script {
        // The search of the checker needs a key for every two clients.
        load.keys.0 = load.keys.0.min(KEYS_MAX).max(u64::from(load.concurrency / 4));
        load.mix.retain(|kind, _| kind != "cas" || file.operations.contains(&Operation::Cas));
    }
}

impl SystemFile {
    /// The size of values, if a scenario wants this size.
    pub(crate) fn value_bytes(&self, wanted: u64) -> u64 {
        self.load.value.map_or(wanted, |most| most.0.min(wanted))
    }

    /// Why a step or its sequence cannot have its meaning for this system. `None` if it can.
    pub(crate) fn cannot_take(&self, step: &Step) -> Option<&'static str> {
        step.sequence().find_map(|step| match (step.until, step.after) {
            (Some(Condition::SnapshotNeeded), _) if !self.features().has_full_status => {
                Some("the nodes do not report whether one needs a snapshot")
            }
            (_, Some(Trigger::NewLeader | Trigger::FirstCommit)) if !self.reports_leader() => {
                Some("the client has no `status`")
            }
            _ => self.adapter().cannot(&step.fault),
        })
    }

    /// The errors that the operations of the client cannot show, each with the reason.
    pub(crate) fn blind_spots(&self) -> Vec<(&'static str, &'static str)> {
        let spots = [
            (Operation::Get, "stale reads", "the client has no `put` and `get`"),
            (Operation::Delete, "deletions", "the client has no `delete`"),
            (Operation::Cas, "compare-and-swap", "the client has no `cas`"),
            (
                Operation::Append,
                CheckId::NoWriteTwice.title(),
                "the client has no `append` and `list`",
            ),
        ];
        let lacks = |it| self.features().has_user_client && !self.operations.contains(&it);
        let spots = spots.into_iter().filter(|(it, ..)| lacks(*it));
        let watches = (CheckId::Watches.title(), "only a built-in client has this load");
        let watches = self.features().store.is_none().then_some(watches);
        spots.map(|(_, what, why)| (what, why)).chain(watches).collect()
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
            Condition::SnapshotNeeded => self.features().has_full_status,
            Condition::NewLeader => self.file.reports_leader(),
            Condition::NextStep | Condition::LastStep => true,
        }
    }

    /// Describes the parts of a scenario that cannot be checked.
    pub(crate) fn unseen(&self, scenario: &Scenario) -> Vec<String> {
        let mut targets = scenario.faults().filter_map(Fault::target);
        let has_roles =
            targets.any(|it| it.may_be(&Target::Leader) || it.may_be(&Target::Follower));
        let parts = [
            (
                !self.features().has_sessions,
                "retries of writes: clients do not repeat a write whose outcome is unknown",
            ),
            (
                !self.file.reports_leader() && has_roles && scenario.nodes > 1,
                "faults of the leader: the client has no `status`, so the nodes took turns as the target",
            ),
        ];
        parts.into_iter().filter(|(is_so, _)| *is_so).map(|(_, text)| text.to_owned()).collect()
    }
}
