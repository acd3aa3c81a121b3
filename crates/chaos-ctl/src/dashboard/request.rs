//! Translates dashboard button presses into commands.

use std::collections::BTreeMap;

use chaos_files::states::NodeState;
use serde::{Deserialize, Serialize};

use crate::control::{ControlCommand, KillSignal, Scope};
use crate::plan::Target;

/// The body of a request.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FaultRequest {
    #[serde(rename = "do")]
    act: Action,
    target: String,
}

/// What a button does to its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Kill,
    PowerLoss,
    Pause,
    Resume,
    Partition,
    Heal,
    Start,
}

impl FaultRequest {
    /// The command for this request. `nodes` has the last known state of each node.
    pub(super) fn command(
        &self,
        nodes: &BTreeMap<u64, NodeState>,
    ) -> Result<ControlCommand, String> {
        let target = || self.target.parse::<Target>();
        Ok(match self.act {
            Action::Kill => ControlCommand::Kill {
                target: target()?,
                signal: KillSignal::Kill,
                restart_after: None,
            },
            Action::PowerLoss => {
                ControlCommand::PowerLoss { target: target()?, restart_after: None }
            }
            Action::Pause => ControlCommand::Pause { target: target()?, duration: None },
            Action::Resume => ControlCommand::Resume { target: target()? },
            Action::Partition => {
                let cut = match target()? {
                    Target::Minority => cut_off_a_minority(nodes)?,
                    other => other.to_string(),
                };
                ControlCommand::Partition { cut, one_way: None, refuse: false, duration: None }
            }
            Action::Heal => heal(target()?, nodes)?,
            Action::Start => ControlCommand::Start { target: target()? },
        })
    }
}

/// The command that heals a target. For a single node, it depends on the state: a running node can
/// only have link faults.
fn heal(target: Target, nodes: &BTreeMap<u64, NodeState>) -> Result<ControlCommand, String> {
    let id = match &target {
        Target::All => return Ok(ControlCommand::Heal { what: Scope::All }),
        Target::Nodes(named) if named.len() == 1 => named.first().copied(),
        _ => None,
    };
    let id = id.ok_or("heal needs `all` or one node")?.0;
    match nodes.get(&id) {
        Some(NodeState::Down) => Ok(ControlCommand::Start { target }),
        Some(NodeState::Paused) => Ok(ControlCommand::Resume { target }),
        Some(_) => Ok(ControlCommand::Heal { what: Scope::Node(id) }),
        None => Err(format!("{target} has not responded yet")),
    }
}

/// A partition that isolates a random minority of maximum size.
fn cut_off_a_minority(nodes: &BTreeMap<u64, NodeState>) -> Result<String, String> {
    let mut ids: Vec<u64> = nodes.keys().copied().collect();
    ids.sort_by_cached_key(|_id| rand::random::<u64>());
    let (minority, majority) = ids.split_at(ids.len().saturating_sub(1) / 2);
    if minority.is_empty() {
        return Err(format!("a {}-node cluster has no minority to cut off", ids.len()));
    }
    let listed = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
    Ok(format!("{}/{}", listed(minority), listed(majority)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(request: &str) -> Result<String, String> {
        let nodes =
            BTreeMap::from([(1, NodeState::Up), (2, NodeState::Down), (3, NodeState::Paused)]);
        let request: FaultRequest =
            serde_json::from_str(request).map_err(|error| error.to_string())?;
        request.command(&nodes).map(|order| order.to_string())
    }

    #[test]
    fn every_button_has_a_command() {
        let orders = [
            ("kill", "leader", "kill leader"),
            ("power_loss", "leader", "power-loss leader"),
            ("pause", "n1", "pause n1"),
            ("resume", "n3", "resume n3"),
            ("partition", "leader", "partition leader"),
            ("partition", "n1", "partition n1"),
            ("heal", "all", "heal all"),
            ("heal", "n1", "heal --node n1"),
            ("heal", "n2", "start n2"),
            ("heal", "n3", "resume n3"),
            ("start", "n2", "start n2"),
        ];
        for (act, target, order) in orders {
            let request = format!("{{\"do\":\"{act}\",\"target\":\"{target}\"}}");
            assert_eq!(typed(&request).as_deref(), Ok(order), "{request}");
        }
        let cut = typed("{\"do\":\"partition\",\"target\":\"minority\"}").unwrap();
        let (minority, majority) = cut.trim_start_matches("partition ").split_once('/').unwrap();
        assert_eq!((minority.len(), majority.len()), (1, 3), "{cut}");
    }

    #[test]
    fn invalid_request_is_refused() {
        let wrong = [
            "{}",
            "[]",
            "{\"do\":\"dance\",\"target\":\"n1\"}",
            "{\"do\":\"kill\",\"target\":\"everybody\"}",
            "{\"do\":\"heal\",\"target\":\"leader\"}",
            "{\"do\":\"heal\",\"target\":\"n9\"}",
            "{\"do\":\"kill\",\"target\":\"n1\",\"more\":1}",
        ];
        for request in wrong {
            assert!(typed(request).is_err(), "{request}");
        }
    }
}
