//! The faults that a system file defines as shell commands, and their syntax in scenario files.

use std::time::Duration;

use raft_console::units::DurationRange;
use serde::{Deserialize, Serialize};

use super::target::{Target, TargetSelector};

/// A fault's definition in a system file.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping such as {run: my-admin compact}")]
pub(crate) struct FaultDefinition {
    /// A script that injects the fault into one node, and exits with 0 within the `timeout`.
    pub(crate) run: String,
    /// A script that ends the fault. It also runs if `run` fails, and after Ctrl-C.
    pub(crate) undo: Option<String>,
    /// The nodes that the fault hits, such as `leader`, unless the scenario names others. Default:
    /// `any`.
    target: Option<String>,
    /// Whether the node is killed before each script, and restarted afterwards. Default: `false`.
    #[serde(default)]
    pub(crate) stopped: bool,
    /// Whether the node loses data. A majority of the nodes then stays intact and available until
    /// the node has caught up. Requires `stopped`. Default: `false`.
    #[serde(default)]
    pub(crate) destroys_data: bool,
    /// Whether the node may exit or refuse to start until `undo` has run. Requires `undo`. Default:
    /// `false`.
    #[serde(default)]
    pub(crate) may_exit: bool,
}

impl FaultDefinition {
    /// The default target. It is parsed late, so that its error can name its line.
    pub(crate) fn parse_target(&self) -> Result<Target, String> {
        self.target.as_deref().map_or(Ok(Target::Any), str::parse)
    }

    pub(crate) fn target(&self) -> TargetSelector {
        self.parse_target().expect("the file was validated").into()
    }
}

/// See [`Fault::Custom`](super::Fault::Custom).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: name, target, for")]
pub(crate) struct Custom {
    /// The fault's name under `faults` in the system file.
    pub(crate) name: String,
    /// The target nodes. Default: the fault's `target` in the system file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) target: Option<TargetSelector>,
    /// The time between the fault's `run` and its `undo`. Default: `1s-3s`.
    #[serde(rename = "for", default = "default_duration")]
    pub(crate) duration: DurationRange,
    /// Empty until the fault is due, because a scenario is independent of the system.
    #[serde(skip)]
    pub(crate) definition: FaultDefinition,
}

impl Custom {
    /// The fault with this name, and the defaults for a scenario.
    pub(crate) fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            target: None,
            duration: default_duration(),
            definition: FaultDefinition::default(),
        }
    }
}

fn default_duration() -> DurationRange {
    DurationRange::new(Duration::from_secs(1), Duration::from_secs(3))
        .expect("the minimum is below the maximum")
}
