//! The faults that a system file defines as shell commands, and their syntax in scenario files.

use std::time::Duration;

use raft_console::numbers::counted;
use raft_console::units::DurationRange;
use serde::{Deserialize, Serialize};

use super::target::{Choice, Target, TargetSelector, down_max};
use crate::NodeId;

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

    /// Checks that the fault can ever hit this target in a cluster of this size.
    pub(crate) fn check_target(&self, target: &Target, nodes: u16) -> Result<(), String> {
        let ids: Vec<NodeId> = (1..=nodes.into()).map(NodeId).collect();
        let choice = Choice { nodes: &ids, leader: ids.first().copied(), turn: 0, random_bits: 0 };
        let victims = target.resolve(&choice);
        let is_missing = matches!(target, Target::Nodes(named) if *named != victims);
        if victims.is_empty() || is_missing {
            Err(format!("a cluster of {} has no target `{target}`", counted(nodes, "node")))
        } else if self.destroys_data && nodes < 3 {
            Err("a system needs three nodes to survive the loss of a node's data".to_owned())
        } else if self.destroys_data && down_max(ids.len()) < victims.len() {
            Err("a fault that destroys data must spare a majority of the nodes".to_owned())
        } else {
            Ok(())
        }
    }

    pub(crate) fn target(&self) -> TargetSelector {
        self.parse_target().expect("the file was validated").into()
    }
}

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
