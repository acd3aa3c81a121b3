//! The format of scenario files.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use chaos_files::check::CheckId;
use chaos_files::fault::FaultKind;
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};
use raft_console::yaml::{ConfigError, Source};
use serde::{Deserialize, Serialize};

use super::check::ScenarioError;
use super::fault::{Fault, Requirement};
use super::percent::Percent;
use super::step::{Step, Trigger};
use super::target::Target;

/// A snapshot threshold that no run reaches. It fits into a signed 32-bit integer.
pub(crate) const NO_SNAPSHOTS: u64 = 100_000_000;

/// The faults, workload and expected results of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(
    deny_unknown_fields,
    expecting = "a mapping with version, name, shows, and random or schedule"
)]
pub(crate) struct Scenario {
    /// The file format version: 1.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    pub(crate) version: u32,
    /// A name consisting of letters, digits, `-` and `_`.
    pub(crate) name: String,
    /// One sentence that states the property under test.
    pub(crate) shows: String,
    /// The number of nodes.
    #[serde(default = "three")]
    #[cfg_attr(test, schemars(range(min = 1, max = 9)))]
    pub(crate) nodes: u16,
    /// The number of entries between two snapshots. It is small, so that nodes recover both from
    /// snapshots and from the log.
    #[serde(default = "default_snapshot")]
    pub(crate) snapshot: Count,
    /// The random seed. By default, each run uses a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seed: Option<u64>,
    /// The number of random faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rounds: Option<u32>,
    /// How long to keep injecting random faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) duration: Option<HumanDuration>,
    /// How long the workload runs before the first fault. A slow workload runs longer, until it has
    /// completed enough operations for a verdict or stops making progress.
    #[serde(default = "warmup")]
    pub(crate) warmup: HumanDuration,
    #[serde(default, skip_serializing_if = "Needs::is_empty")]
    pub(crate) needs: Needs,
    /// Whether a power loss also reverts unsynced directory changes, regardless of the system file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) strict_names: bool,
    /// Like `strict_names`, but a new file keeps its name once the file itself is synced, as on
    /// ext4.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) strict_renames: bool,
    #[serde(default)]
    pub(crate) guards: Guards,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Random"))]
    pub(crate) random: Option<Random>,
    /// Faults to inject at fixed times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(transform = super::schema::with_time))]
    pub(crate) schedule: Vec<Step>,
    #[serde(default)]
    pub(crate) load: LoadPlan,
    #[serde(default)]
    pub(crate) expect: Expect,
}

/// What must happen for a run to test the property in `shows`. Otherwise the run is inconclusive.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: faults, checks")]
pub(crate) struct Needs {
    /// The fault types that must take effect. Defaults to all types selected for the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(crate) faults: Vec<FaultKind>,
    /// The checks that must not be skipped, such as `one leader per term`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(crate) checks: Vec<CheckId>,
}

impl Needs {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Limits on fault injection.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: max_down, healthy_first")]
pub(crate) struct Guards {
    /// How many nodes may be down, paused or cut off at the same time.
    #[serde(default)]
    pub(crate) max_down: MaxDown,
    /// Whether a fault waits until the cluster has recovered from the previous fault. Otherwise
    /// faults can overlap.
    #[serde(default = "yes")]
    pub(crate) healthy_first: bool,
}

impl Default for Guards {
    fn default() -> Self {
        Self { max_down: MaxDown::default(), healthy_first: true }
    }
}

/// How many nodes may be unavailable at the same time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MaxDown {
    /// The others must still form a quorum.
    #[default]
    Minority,
    /// All nodes may be unavailable.
    All,
}

/// Random faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: every, faults, in_order, second_crash")]
pub(crate) struct Random {
    /// The delay before each fault. It starts when the cluster is healthy again or, if faults may
    /// overlap, with the previous fault.
    pub(crate) every: DurationRange,
    /// The steps to choose from at random. Each step has exactly one fault.
    #[cfg_attr(test, schemars(transform = super::schema::without_time))]
    pub(crate) faults: Vec<Step>,
    /// Whether the steps take turns in the listed order, regardless of their weights.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_order: bool,
    /// The probability that the targets of a fault crash just after they have recovered from it.
    /// They lose power if the scenario has power losses, and are killed otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) second_crash: Option<Percent>,
}

/// The client workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping such as {concurrency: 10, keys: 64}")]
pub(crate) struct LoadPlan {
    /// The number of concurrent operations.
    #[serde(default = "ten")]
    #[cfg_attr(test, schemars(with = "u32", range(min = 1)))]
    pub(crate) concurrency: u16,
    /// The total number of operations per second. Unlimited by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rate: Option<Count>,
    /// The size of each value.
    #[serde(default = "value")]
    pub(crate) value: ByteSize,
    /// The number of keys that the operations share.
    #[serde(default = "keys")]
    pub(crate) keys: Count,
    /// The weight of each operation type.
    #[serde(default = "mix")]
    #[cfg_attr(test, schemars(with = "super::schema::Mix"))]
    pub(crate) mix: BTreeMap<String, u32>,
    /// The nodes that serve reads. The default is `leader`, or `any` for stale reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String", extend("enum" = ["leader", "follower", "any"])))]
    pub(crate) read_from: Option<String>,
    /// The read consistency: `linearizable` or `stale`. With stale reads, the linearizability check
    /// may fail.
    #[serde(default = "linearizable")]
    #[cfg_attr(test, schemars(extend("enum" = ["linearizable", "stale"])))]
    pub(crate) consistency: String,
    /// Whether writes pause for two seconds in every four, while reads continue. Unless faults
    /// overlap, every other random fault waits for such a pause. Applies only to client scripts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) rests: bool,
    /// Whether to send only requests that every store supports: no lists, deletions, transactions,
    /// watches, leases or locks. `chaos-ctl compare` sets it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) portable: bool,
}

impl Default for LoadPlan {
    fn default() -> Self {
        Self {
            concurrency: ten(),
            rate: None,
            value: value(),
            keys: keys(),
            mix: mix(),
            read_from: None,
            consistency: linearizable(),
            rests: false,
            portable: false,
        }
    }
}

/// Timing expectations. They are checked in addition to the guarantees that always apply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(
    deny_unknown_fields,
    expecting = "a mapping: median_gap, longest_gap, recovered_within, answers_within"
)]
pub(crate) struct Expect {
    /// The limit on the median time without an acknowledged write, over all faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) median_gap: Option<HumanDuration>,
    /// The maximum time without an acknowledged write, or without a successful read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) longest_gap: Option<HumanDuration>,
    /// The maximum time until the cluster is healthy again after a fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) recovered_within: Option<HumanDuration>,
    /// The deadline for additional clients, which read and write on every node through the etcd
    /// API. The run fails if any of their requests fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) answers_within: Option<HumanDuration>,
}

impl Expect {
    /// Removes the limits on outages and recovery times. The clients of `answers_within` are part
    /// of the workload, so they stay.
    pub(crate) fn without_limits(self) -> Self {
        Self { answers_within: self.answers_within, ..Self::default() }
    }
}

fn three() -> u16 {
    3
}

pub(crate) fn default_snapshot() -> Count {
    Count(10_000)
}

fn ten() -> u16 {
    10
}

fn yes() -> bool {
    true
}

fn warmup() -> HumanDuration {
    HumanDuration(Duration::from_millis(1500))
}

fn value() -> ByteSize {
    ByteSize(128)
}

fn keys() -> Count {
    Count(64)
}

fn mix() -> BTreeMap<String, u32> {
    [("put", 45), ("get", 40), ("cas", 15)].map(|(kind, share)| (kind.to_owned(), share)).into()
}

fn linearizable() -> String {
    "linearizable".to_owned()
}

impl Scenario {
    /// Reads a scenario from text.
    pub(crate) fn parse(text: &str) -> Result<Self, ConfigError> {
        Self::read(&Source::of_bytes(Path::new("scenario"), text.as_bytes())?)
    }

    /// Reads a scenario file.
    pub(crate) fn load(path: &Path) -> Result<Self, ConfigError> {
        Self::read(&Source::read(path)?)
    }

    fn read(source: &Source) -> Result<Self, ConfigError> {
        let scenario: Self = source.parse()?;
        scenario.check().map_err(|ScenarioError { at, message }| source.error(&at, message))?;
        Ok(scenario)
    }

    /// The scenario as YAML text, which [`Scenario::parse`] reads.
    pub(crate) fn to_yaml(&self) -> String {
        serde_yaml::to_string(self).expect("plain data serialises to YAML")
    }

    /// Revalidates a scenario after command-line overrides.
    pub(crate) fn revalidate(&self) -> Result<(), String> {
        self.check().map_err(|error| error.message)
    }

    /// All steps that can occur, excluding the later steps of sequences.
    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        let random = self.random.iter().flat_map(|random| &random.faults);
        random.filter(|step| step.weight > 0).chain(&self.schedule)
    }

    /// All faults that can occur.
    pub(crate) fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.steps().flat_map(Step::sequence).map(|step| &step.fault)
    }

    /// Whether the scenario is fault-free.
    pub(crate) fn is_fault_free(&self) -> bool {
        self.faults().next().is_none()
    }

    /// Whether every fault targets the leader.
    pub(crate) fn attacks_only_leader(&self) -> bool {
        self.faults().all(|fault| fault.target() == Some(&Target::Leader.into()))
    }

    /// The baseline: the same cluster and workload without faults, for this long after the warm-up.
    pub(crate) fn calm(&self, duration: Duration) -> Self {
        Self {
            shows: "The same workload runs without faults.".to_owned(),
            rounds: None,
            duration: Some(HumanDuration(duration)),
            random: None,
            schedule: Vec::new(),
            needs: Needs::default(),
            expect: self.expect.without_limits(),
            ..self.clone()
        }
    }

    /// Whether any fault has this requirement.
    pub(crate) fn requires(&self, part: Requirement) -> bool {
        let counts_syncs =
            self.steps().flat_map(Step::sequence).any(|step| step.after == Some(Trigger::Sync));
        if counts_syncs && part == Requirement::Disk {
            return true;
        }
        self.faults().any(|fault| fault.needs() == part)
    }
}

impl LoadPlan {
    /// The nodes that serve reads. A leader's stale reads would hardly ever be stale.
    pub(crate) fn read_from(&self) -> &str {
        let default = if self.consistency == "stale" { "any" } else { "leader" };
        self.read_from.as_deref().unwrap_or(default)
    }

    /// The weights in the format of `raft-client bench`: `cas=15,get=40,put=45`.
    pub(crate) fn mix_text(&self) -> String {
        let parts = self.mix.iter().filter(|(_, share)| 0 < **share);
        parts.map(|(kind, share)| format!("{kind}={share}")).collect::<Vec<_>>().join(",")
    }
}

/// An example for tests.
#[cfg(test)]
pub(super) const STORM: &str = "
version: 1
name: storm
shows: Whoever leads is hit.
nodes: 5
duration: 5m
guards: {healthy_first: false}
random:
  every: 2-4s
  faults:
    - {weight: 5, kill: {target: {leader: 60, follower: 40}, downtime: 1-5s}}
    - {weight: 2, pause: {for: 1-4s}}
    - {partition: {shape: [isolate, ring], for: 3-10s}}
    - {link: {delay: 50-110ms, loss: 10%, for: 5-15s}}
schedule:
  - {at: 10s, power_loss: {target: all}}
  - {at: 25s, until: snapshot_needed, partition: {target: 3, for: 1m}}
";

#[cfg(test)]
mod tests {
    use super::super::Target;
    use super::super::step::Condition;
    use super::super::target::TargetSelector;
    use super::*;

    #[test]
    fn scenario_survives_yaml() {
        let scenario = Scenario::parse(STORM).unwrap();
        assert_eq!(Scenario::parse(&scenario.to_yaml()).unwrap(), scenario);
        assert_eq!(scenario.schedule.len(), 2);
        assert_eq!(scenario.schedule[1].until, Some(Condition::SnapshotNeeded));
        let Fault::PowerLoss(kill) = &scenario.schedule[0].fault else { panic!() };
        assert_eq!(kill.target, TargetSelector::One(Target::All));
        assert!(scenario.requires(Requirement::Net) && scenario.requires(Requirement::Disk));
        assert!(!scenario.requires(Requirement::Clock));
    }

    /// The errors must be clear to users who do not know the source code.
    #[test]
    fn scenario_wrong_type_is_rejected() {
        let cases = [
            (STORM, "- 1", "this is a list, expected a mapping with version, name"),
            (
                "nodes: 5",
                "nodes: 5\nrounds: 1k",
                "this is the text \"1k\", expected a whole number",
            ),
            ("nodes: 5", "nodes: -5", "this is the number `-5`, expected a whole number"),
            ("nodes: 5", "nodes: 5\nload: [put]", "expected a mapping such as {concurrency: 10"),
            (
                "nodes: 5",
                "nodes: 5\nload: {mix: put}",
                "this is the text \"put\", expected a mapping",
            ),
            ("nodes: 5", "nodes: 5\nrounds: 0", "`rounds` must be 1 or more"),
            ("guards: {healthy_first: false}", "guards: no", "expected a mapping: max_down"),
            ("healthy_first: false", "healthy_first: 0", "expected true or false"),
            (
                "healthy_first: false",
                "max_down: two",
                "unknown value `two`, expected `minority` or",
            ),
            (
                "{partition: {shape: [isolate, ring], for: 3-10s}}",
                "partition",
                "expected a step such",
            ),
            ("[isolate, ring]", "circle", "expected a shape: isolate, halves, ring"),
            ("target: 3", "target: [1, 2]", "expected a target: leader, follower"),
            ("target: 3", "target: nobody", "expected a target: leader, follower"),
            ("{leader: 60, follower: 40}", "{leader: most}", "expected a target: leader, follower"),
            ("{target: all}", "all", "expected a mapping: target, downtime"),
            ("name: storm", "\tname: storm", "a tab: YAML must be indented with spaces"),
            ("name: storm", "name:\u{a0}storm", "a no-break space"),
        ];
        for (from, to, message) in cases {
            assert!(STORM.contains(from), "{from}");
            let error = Scenario::parse(&STORM.replacen(from, to, 1)).unwrap_err();
            assert!(error.reason().contains(message), "{to}: {error}");
            for word in ["struct", "enum", "variant", "u16", "u32", "i64", "invalid type", "field"]
            {
                assert!(!error.reason().contains(word), "{error}");
            }
        }
    }
}
