//! Validates a scenario, and locates errors in its file.

use std::time::Duration;

use chaos_files::check::CheckId;
use chaos_files::fault::FaultKind;
use raft_console::numbers::counted;
use raft_console::units::DurationRange;
use raft_console::yaml;
use raft_console::yaml::Step::{Item, Key};

use super::fault::Fault;
use super::scenario::{LoadPlan, MaxDown, Scenario};
use super::step::Condition;
use super::target::{Target, TargetSelector};

/// A validation error and its location in the file.
#[derive(Debug)]
pub(super) struct ScenarioError {
    pub(super) at: Vec<yaml::Step>,
    pub(super) message: String,
}

impl ScenarioError {
    fn new(at: impl Into<Vec<yaml::Step>>, message: impl Into<String>) -> Self {
        Self { at: at.into(), message: message.into() }
    }
}

/// The limits that `raft-client bench` puts on weights and value sizes.
const WEIGHT_MAX: u32 = 1_000_000;

const KEYS_MAX: u64 = 1_000_000;
const VALUE_BYTES_MIN: u64 = 16;

/// The maximum number of nodes.
const NODES_MAX: u16 = 9;

/// A longer delay before a fault is an error, and could overflow the clock.
const WAIT_MAX: Duration = Duration::from_hours(24 * 365);

impl Scenario {
    pub(super) fn check(&self) -> Result<(), ScenarioError> {
        let error = |key, message: &str| Err(ScenarioError::new([Key(key)], message));
        if self.version != 1 {
            let message = format!("version {} is not supported; expected version 1", self.version);
            return error("version", &message);
        }
        let plain = |symbol: char| symbol.is_ascii_alphanumeric() || "-_".contains(symbol);
        if self.name.is_empty() || !self.name.chars().all(plain) {
            let message = format!("invalid name `{}`: use letters, digits, `-` and `_`", self.name);
            return error("name", &message);
        }
        if !(1..=NODES_MAX).contains(&self.nodes) {
            return error(
                "nodes",
                &format!("{} nodes: a scenario must have 1 to {NODES_MAX} nodes", self.nodes),
            );
        }
        if self.snapshot.0 < 20 {
            return error("snapshot", "`snapshot` must be 20 entries or more");
        }
        if self.rounds == Some(0) {
            return error("rounds", "`rounds` must be 1 or more");
        }
        match &self.random {
            Some(random) if random.faults.iter().all(|step| step.weight == 0) => {
                return error("random", "`random` has no fault with a weight above 0");
            }
            Some(_) if self.rounds.is_none() && self.duration.is_none() => {
                return error("random", "`random` needs `rounds` or `duration`");
            }
            Some(random) => {
                if let Some(index) = random.faults.iter().position(|step| step.at.is_some()) {
                    let at = [Key("random"), Key("faults"), Item(index), Key("at")];
                    return Err(ScenarioError::new(at, "`at` is only allowed in `schedule`"));
                }
            }
            None if self.schedule.is_empty() && self.duration.is_none() => {
                return Err(ScenarioError::new(
                    [],
                    "the scenario has no faults: add `random` or `schedule`",
                ));
            }
            None => (),
        }
        let mut steps = self.schedule.iter().enumerate();
        if let Some((index, step)) = steps.find(|(_, step)| step.at.is_none()) {
            let message = format!("the fault {} in `schedule` needs `at`", step.fault.kind());
            return Err(ScenarioError::new([Key("schedule"), Item(index)], message));
        }
        if self.nodes < 3 && self.faults().any(|fault| fault.kind() == FaultKind::DataLoss) {
            return error("nodes", "a cluster needs three nodes or more to survive a data loss");
        }
        if self.guards.max_down == MaxDown::Minority && self.nodes < 3 && self.takes_nodes_down() {
            let message = format!(
                "a cluster of {} cannot tolerate a node failure: use three nodes or more, or \
                 `guards: {{max_down: all}}`",
                counted(self.nodes, "node")
            );
            return error("nodes", &message);
        }
        if self.nodes == 1 && self.needs_follower() {
            return error("nodes", "a fault targets a follower, but a single node has none");
        }
        if self.expect.answers_within.is_some_and(|limit| limit.0.is_zero() || WAIT_MAX < limit.0) {
            let at = [Key("expect"), Key("answers_within")];
            return Err(ScenarioError::new(at, "the deadline must be above 0, and at most a year"));
        }
        self.check_steps()?;
        self.check_needs()?;
        self.load.check()
    }

    fn check_needs(&self) -> Result<(), ScenarioError> {
        let error =
            |key, message: String| Err(ScenarioError::new([Key("needs"), Key(key)], message));
        let is_planned = |kind: &&FaultKind| self.faults().any(|fault| fault.kind() == **kind);
        if let Some(kind) = self.needs.faults.iter().find(|kind| !is_planned(kind)) {
            return error("faults", format!("the scenario has no fault of type `{kind}`"));
        }
        if let Some(id) = self.needs.checks.iter().find(|id| !CheckId::OPTIONAL.contains(id)) {
            let known = CheckId::OPTIONAL.map(CheckId::name).join(", ");
            return error("checks", format!("`{id}` is not an optional check: use {known}"));
        }
        Ok(())
    }

    /// Validates the sequences and checks that all target nodes exist. Otherwise a fault would wait
    /// for its node, and be skipped.
    fn check_steps(&self) -> Result<(), ScenarioError> {
        let has_fixed_nodes = self.faults().all(|fault| fault.membership_change().is_none());
        let random = self.random.iter().flat_map(|random| &random.faults).enumerate();
        let random = random.filter(|(_, step)| 0 < step.weight);
        let random =
            random.map(|(index, step)| (vec![Key("random"), Key("faults"), Item(index)], step));
        let schedule = self.schedule.iter().enumerate();
        let schedule = schedule.map(|(index, step)| (vec![Key("schedule"), Item(index)], step));
        for (at, step) in random.chain(schedule) {
            if step.after.is_some() || step.wait.is_some() {
                return Err(ScenarioError::new(
                    at,
                    "`after` and `wait` are only allowed in `then`",
                ));
            }
            let last = step.then.last().unwrap_or(step);
            if matches!(last.until, Some(Condition::NextStep | Condition::LastStep)) {
                return Err(ScenarioError::new(
                    at,
                    "`until` refers to a later step, but no step follows",
                ));
            }
            let waits = step.sequence().filter_map(|step| step.wait.map(DurationRange::max));
            if waits.chain(step.at).any(|time| WAIT_MAX < time) {
                return Err(ScenarioError::new(at, "the step would wait for more than a year"));
            }
            let targets = step.sequence().filter_map(|step| step.fault.target());
            let mut named = targets.flat_map(TargetSelector::named).filter(|_| has_fixed_nodes);
            if let Some(id) = named.find(|id| u64::from(self.nodes) < id.0) {
                let message = format!(
                    "a fault targets {id}, but the cluster has {}",
                    counted(self.nodes, "node")
                );
                return Err(ScenarioError::new(
                    [at, vec![Key(step.fault.kind().name()), Key("target")]].concat(),
                    message,
                ));
            }
        }
        Ok(())
    }

    /// A random step without a target is merely skipped, but steps in order must all run.
    fn needs_follower(&self) -> bool {
        let is_follower = |target: &TargetSelector| *target == Target::Follower.into();
        self.random.as_ref().is_some_and(|random| random.in_order)
            && self.faults().filter_map(Fault::target).any(is_follower)
    }

    fn takes_nodes_down(&self) -> bool {
        self.faults().any(Fault::takes_down)
    }
}

impl LoadPlan {
    fn check(&self) -> Result<(), ScenarioError> {
        let error = |key, message: &str| Err(ScenarioError::new([Key("load"), Key(key)], message));
        let known = ["put", "get", "cas"];
        if let Some(kind) = self.mix.keys().find(|kind| !known.contains(&kind.as_str())) {
            let message = format!("`{kind}` is not a supported operation: use put, get or cas");
            return error("mix", &message);
        }
        if self.mix.get("put").is_none_or(|share| *share == 0) {
            return error("mix", "the workload must contain puts, or the run is inconclusive");
        }
        if let Some((kind, _)) = self.mix.iter().find(|(_, share)| WEIGHT_MAX < **share) {
            return error("mix", &format!("the weight of {kind} must be at most {WEIGHT_MAX}"));
        }
        if self.value.0 < VALUE_BYTES_MIN {
            let message = format!(
                "values of {} are too short to be unique: use {VALUE_BYTES_MIN} bytes or more",
                counted(self.value.0, "byte")
            );
            return error("value", &message);
        }
        if self.keys.0 == 0 {
            return error("keys", "the workload needs at least 1 key");
        }
        if self.rate.is_some_and(|rate| rate.0 == 0) {
            return error("rate", "the rate must be above 0: omit it for an unlimited rate");
        }
        if KEYS_MAX < self.keys.0 {
            return error("keys", &format!("a run reads each key back: use at most {KEYS_MAX}"));
        }
        if self.concurrency == 0 {
            return error("concurrency", "the workload needs at least 1 concurrent operation");
        }
        if !["leader", "follower", "any"].contains(&self.read_from()) {
            let message =
                format!("read_from must be leader, follower or any, not `{}`", self.read_from());
            return error("read_from", &message);
        }
        if !["linearizable", "stale"].contains(&self.consistency.as_str()) {
            let message =
                format!("consistency must be linearizable or stale, not `{}`", self.consistency);
            return error("consistency", &message);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::scenario::STORM;
    use super::*;

    #[test]
    fn scenario_invalid_values_are_rejected() {
        let cases = [
            ("version: 1", "version: 2", "version 2 is not supported"),
            ("duration: 5m\n", "", "needs `rounds` or `duration`"),
            ("{target: all}}", "{target: all}, kill: {}}", "exactly one fault"),
            ("at: 10s, ", "", "needs `at`"),
            ("{weight: 2, pause", "{at: 2s, pause", "`at` is only allowed"),
            ("delay: 50-110ms, loss: 10%, ", "", "needs delay"),
            ("loss: 10%", "loss: 10", "not a percentage"),
            ("downtime: 1-5s", "downtme: 1-5s", "downtme"),
            ("leader: 60, follower: 40", "leader: 0", "weight above 0"),
            ("nodes: 5", "nodes: 2", "cannot tolerate a node failure"),
            ("nodes: 5", "nodes: 0", "0 nodes"),
            ("name: storm", "name: ../storm", "invalid name"),
            ("nodes: 5", "nodes: 5\nload: {mix: {append: 1}}", "append"),
            ("nodes: 5", "nodes: 5\nload: {mix: {put: 1000001}}", "the weight of put"),
            ("nodes: 5", "nodes: 5\nload: {rate: 0}", "the rate must be above 0"),
            ("nodes: 5", "nodes: 5\nload: {keys: 1000001}", "reads each key back"),
            ("nodes: 5", "nodes: 5\nload: {value: 8B}", "are too short to be unique"),
            ("nodes: 5", "nodes: 5\nexpect: {answers_within: 0s}", "the deadline must be above 0"),
            ("nodes: 5", "nodes: 5\nneeds: {faults: [clock]}", "no fault of type `clock`"),
            ("nodes: 5", "nodes: 5\nneeds: {checks: [votes]}", "one leader per term"),
            ("at: 10s, ", "at: 10s, then: [{wait: 999999999s, kill: {}}], ", "more than a year"),
            ("at: 10s, ", "at: 10s, then: [{until: next_step, kill: {}}], ", "no step follows"),
            ("at: 10s, ", "at: 10s, after: sync, ", "only allowed in `then`"),
            ("at: 10s, ", "at: 10s, then: [{at: 1s, kill: {}}], ", "cannot have `at`"),
            ("at: 10s, ", "at: 10s, then: [{kill: {target: 8}}], ", "targets n8"),
            ("target: 3,", "target: 6,", "a fault targets n6, but the cluster has 5 nodes"),
            ("leader: 60, follower: 40", "leader: 60, n7: 40", "a fault targets n7"),
        ];
        for (from, to, message) in cases {
            assert!(STORM.contains(from), "{from}");
            let error = Scenario::parse(&STORM.replacen(from, to, 1)).unwrap_err();
            assert!(error.reason().contains(message), "{to}: {error}");
            assert!(error.position().is_some(), "{error}");
        }
    }
}
