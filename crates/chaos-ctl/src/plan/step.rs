//! Scenario steps: faults with their times or weights, and their YAML syntax. A step and the
//! follow-up steps in its `then` list form a *sequence*.

use std::time::Duration;

use raft_console::units::{DurationRange, HumanDuration};
use serde::{Deserialize, Serialize};

use super::fault::Fault;
use super::spec::{self, with_fault_types};

/// A fault with its time or its weight.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Step {
    /// The weight of the fault among the random faults.
    pub(crate) weight: u32,
    /// For a scheduled fault, the time since the end of the warm-up.
    pub(crate) at: Option<Duration>,
    /// A condition that ends the fault early.
    pub(crate) until: Option<Condition>,
    pub(crate) fault: Fault,
    /// The remaining steps of the sequence that starts with this step.
    pub(crate) then: Vec<Self>,
    /// For a later step in a sequence, its trigger and the delay after it.
    pub(crate) after: Option<Trigger>,
    pub(crate) wait: Option<DurationRange>,
}

impl Step {
    /// This step and the rest of its sequence.
    pub(crate) fn sequence(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(&self.then)
    }
}

/// An event since the previous step of a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Trigger {
    /// A node has won an election, so its voters have just voted.
    NewLeader,
    /// A new leader has applied its first entries.
    FirstCommit,
    /// The target has completed an fsync.
    Sync,
}

impl Trigger {
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::NewLeader => "a new leader",
            Self::FirstCommit => "a new leader's commit",
            Self::Sync => "an fsync",
        }
    }
}

/// A condition that ends a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Condition {
    /// The target needs a snapshot, because the other nodes have compacted the log entries that it
    /// is missing.
    SnapshotNeeded,
    /// There is a new leader.
    NewLeader,
    /// The next step of the sequence has started.
    NextStep,
    /// The last step of the sequence has started.
    LastStep,
}

/// Defines [`Entry`], with a key and a variant of [`Fault`] for each fault type.
macro_rules! entry {
    ($($(#[$attribute:meta])* $key:ident: $variant:ident($spec:ident $_fields:tt) $_type:tt)*) => {
        /// A step as written in the file. Exactly one fault must be present.
        #[derive(Default, Serialize, Deserialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[serde(deny_unknown_fields, expecting = "a step such as {kill: {target: leader}}")]
        pub(super) struct Entry {
            /// The relative probability that this fault is chosen.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            weight: Option<u32>,
            /// The time since the end of the warm-up.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            at: Option<HumanDuration>,
            /// A condition that ends the fault early.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[cfg_attr(test, schemars(with = "Condition"))]
            until: Option<Condition>,
            /// In `then`: the event that the step waits for.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[cfg_attr(test, schemars(with = "Trigger"))]
            after: Option<Trigger>,
            /// In `then`: the delay after the event or, without one, after the previous step.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            wait: Option<DurationRange>,
            $(
                #[serde(default, skip_serializing_if = "Option::is_none")]
                $key: Option<spec::$spec>,
            )*
            /// Steps that start in sequence, once this step has started.
            #[serde(default, skip_serializing_if = "Vec::is_empty")]
            then: Vec<Step>,
        }

        impl Entry {
            fn faults(self) -> impl Iterator<Item = Fault> {
                [$(self.$key.map(Fault::$variant)),*].into_iter().flatten()
            }

            fn from_fault(fault: Fault) -> Self {
                let mut entry = Self::default();
                match fault {
                    $(Fault::$variant(parameters) => entry.$key = Some(parameters),)*
                }
                entry
            }
        }
    };
}

with_fault_types!(entry);

impl Serialize for Step {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut entry = Entry::from_fault(self.fault.clone());
        entry.weight = (self.weight != 1).then_some(self.weight);
        entry.at = self.at.map(HumanDuration);
        entry.until = self.until;
        entry.after = self.after;
        entry.wait = self.wait;
        entry.then.clone_from(&self.then);
        entry.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut entry = Entry::deserialize(deserializer)?;
        let then = std::mem::take(&mut entry.then);
        if then.iter().any(|step| step.at.is_some() || step.weight != 1 || !step.then.is_empty()) {
            return Err(serde::de::Error::custom(
                "a step in `then` cannot have `at`, `weight` or `then`",
            ));
        }
        let Entry { at, until, after, wait, .. } = entry;
        let weight = entry.weight.unwrap_or(1);
        let faults: Vec<Fault> = entry.faults().collect();
        let Ok([fault]) = <[Fault; 1]>::try_from(faults) else {
            return Err(serde::de::Error::custom(
                "a step must have exactly one fault, such as `kill: {target: leader}`",
            ));
        };
        fault.check().map_err(serde::de::Error::custom)?;
        Ok(Self { weight, at: at.map(|at| at.0), until, fault, then, after, wait })
    }
}
