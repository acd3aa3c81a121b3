//! Fault target selection.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::NodeId;

/// The nodes that a fault targets, by current role or by ID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    /// Any node.
    Any,
    /// The leader.
    Leader,
    /// Any node but the leader.
    Follower,
    /// The largest number of nodes that leaves a quorum, chosen at random.
    Minority,
    /// The smallest number of nodes that forms a quorum, chosen at random.
    Majority,
    /// All nodes.
    All,
    /// Round-robin, in ID order.
    Next,
    /// The nodes with these IDs.
    Nodes(BTreeSet<NodeId>),
}

/// A target, or several targets with weights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a target: leader, follower, any, minority, majority, all, next, nodes as \
                 in 1,3 or n1, or weights as in {leader: 60, follower: 40}"
)]
pub(crate) enum TargetSelector {
    /// This target for every fault.
    One(Target),
    /// A random target for each fault, with weights: `{leader: 60, follower: 40}`.
    Weighted(BTreeMap<Target, u32>),
}

impl From<Target> for TargetSelector {
    fn from(target: Target) -> Self {
        Self::One(target)
    }
}

impl TargetSelector {
    /// Selects the target with a random number.
    pub(crate) fn pick(&self, random: u64) -> Target {
        match self {
            Self::One(target) => target.clone(),
            Self::Weighted(weights) => {
                let index = weighted(&weights.values().copied().collect::<Vec<_>>(), random);
                index.and_then(|index| weights.keys().nth(index)).cloned().unwrap_or(Target::Any)
            }
        }
    }

    /// Whether the selector can yield this target.
    pub(crate) fn may_be(&self, target: &Target) -> bool {
        self.targets().contains(&target)
    }

    /// The node IDs in the targets.
    pub(crate) fn named(&self) -> BTreeSet<NodeId> {
        let named = self.targets().into_iter().filter_map(|target| match target {
            Target::Nodes(nodes) => Some(nodes),
            _ => None,
        });
        named.flatten().copied().collect()
    }

    /// All targets that the selector lists.
    pub(crate) fn targets(&self) -> Vec<&Target> {
        match self {
            Self::One(target) => vec![target],
            Self::Weighted(weights) => weights.keys().collect(),
        }
    }

    /// Checks the weights.
    pub(crate) fn check(&self) -> Result<(), String> {
        match self {
            Self::Weighted(weights) if weights.values().all(|weight| *weight == 0) => {
                Err("no target has a weight above 0".to_owned())
            }
            _ => Ok(()),
        }
    }
}

/// Picks an index by weighted random selection. `None` if all weights are 0.
pub(crate) fn weighted(weights: &[u32], random: u64) -> Option<usize> {
    let total: u64 = weights.iter().copied().map(u64::from).sum();
    let mut remaining = random.checked_rem(total)?;
    for (index, weight) in weights.iter().copied().map(u64::from).enumerate() {
        if remaining < weight {
            return Some(index);
        }
        remaining -= weight;
    }
    None
}

/// The state of the cluster from which a target selects its nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Choice<'a> {
    /// The eligible nodes, in ID order.
    pub(crate) nodes: &'a [NodeId],
    /// The leader, if it is known.
    pub(crate) leader: Option<NodeId>,
    /// The zero-based fault number.
    pub(crate) turn: u64,
    /// The source of all random choices.
    pub(crate) random_bits: u64,
}

impl Target {
    /// Joins the targets of a command: several nodes, or a single role.
    pub(crate) fn join(mut targets: Vec<Self>) -> Result<Self, String> {
        if targets.len() == 1 {
            return Ok(targets.remove(0));
        }
        let mut nodes = BTreeSet::new();
        for target in targets {
            let Self::Nodes(more) = target else {
                return Err(format!("`{target}` cannot be combined with other targets"));
            };
            nodes.extend(more);
        }
        Ok(Self::Nodes(nodes))
    }

    /// Resolves this target to nodes. Empty if no node is eligible: without a leader, the followers
    /// are unknown too.
    pub(crate) fn resolve(&self, choice: &Choice<'_>) -> BTreeSet<NodeId> {
        let Choice { nodes, leader, turn, random_bits } = *choice;
        let one = |from: &[NodeId], number: u64| {
            let count = u64::try_from(from.len()).unwrap_or(u64::MAX);
            let index = number.checked_rem(count).and_then(|index| usize::try_from(index).ok());
            index.and_then(|index| from.get(index)).copied().into_iter().collect()
        };
        match self {
            Self::Any => one(nodes, random_bits),
            Self::Next => one(nodes, turn),
            Self::Leader => leader.into_iter().filter(|leader| nodes.contains(leader)).collect(),
            Self::Follower => match leader {
                Some(leader) => {
                    let rest: Vec<NodeId> =
                        nodes.iter().copied().filter(|node| *node != leader).collect();
                    one(&rest, random_bits)
                }
                None => BTreeSet::new(),
            },
            Self::Minority => sample(nodes, down_max(nodes.len()), random_bits),
            Self::Majority => sample(nodes, nodes.len() / 2 + 1, random_bits),
            Self::All => nodes.iter().copied().collect(),
            Self::Nodes(named) => {
                nodes.iter().copied().filter(|node| named.contains(node)).collect()
            }
        }
    }
}

/// The maximum number of nodes that may be down without losing quorum.
pub(crate) fn down_max(nodes: usize) -> usize {
    nodes.saturating_sub(1) / 2
}

/// Samples this many nodes without replacement.
fn sample(nodes: &[NodeId], count: usize, random_bits: u64) -> BTreeSet<NodeId> {
    let mut remaining = nodes.to_vec();
    let mut random_bits = random_bits;
    let mut chosen = BTreeSet::new();
    while chosen.len() < count && !remaining.is_empty() {
        let length = u64::try_from(remaining.len()).unwrap_or(u64::MAX);
        let index = usize::try_from(random_bits % length).unwrap_or_default();
        random_bits /= length;
        chosen.insert(remaining.remove(index));
    }
    chosen
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("any"),
            Self::Leader => f.write_str("leader"),
            Self::Follower => f.write_str("follower"),
            Self::Minority => f.write_str("minority"),
            Self::Majority => f.write_str("majority"),
            Self::All => f.write_str("all"),
            Self::Next => f.write_str("next"),
            Self::Nodes(nodes) => {
                let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
                f.write_str(&names.join(","))
            }
        }
    }
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(match text.trim() {
            "any" => Self::Any,
            "leader" => Self::Leader,
            "follower" => Self::Follower,
            "minority" => Self::Minority,
            "majority" => Self::Majority,
            "all" => Self::All,
            "next" => Self::Next,
            list => {
                let parts = list.split(',').map(str::trim);
                let ids = parts.map(|part| {
                    let digits = part.strip_prefix('n').unwrap_or(part);
                    digits.parse::<u64>().ok().filter(|id| *id > 0).map(NodeId).ok_or_else(|| {
                        format!(
                            "`{part}` is not a target: use leader, follower, any, minority, \
                             majority, all, next, or nodes such as 1,3 or n1"
                        )
                    })
                });
                Self::Nodes(ids.collect::<Result<_, _>>()?)
            }
        })
    }
}

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "expected a target such as leader, 3 or n1")]
        enum RawTarget {
            Number(u64),
            Text(String),
        }
        let text = match RawTarget::deserialize(deserializer)? {
            RawTarget::Number(number) => number.to_string(),
            RawTarget::Text(text) => text,
        };
        text.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: &[u64]) -> BTreeSet<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn target_parses_its_display() {
        let all = ["any", "leader", "follower", "minority", "majority", "all", "next", "n1,n3"];
        for text in all {
            assert_eq!(text.parse::<Target>().unwrap().to_string(), text);
        }
        assert_eq!("1, n3".parse(), Ok(Target::Nodes(ids(&[1, 3]))));
        for wrong in ["", "n0", "first", "1,,2", "n-1"] {
            assert!(wrong.parse::<Target>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn several_nodes_are_one_target() {
        let join =
            |names: &[&str]| Target::join(names.iter().map(|name| name.parse().unwrap()).collect());
        assert_eq!(join(&["leader"]), Ok(Target::Leader));
        assert_eq!(join(&["n1", "2,n3"]), Ok(Target::Nodes(ids(&[1, 2, 3]))));
        let error = "`leader` cannot be combined with other targets".to_owned();
        assert_eq!(join(&["n1", "leader"]), Err(error));
    }

    #[test]
    fn target_resolves_to_its_nodes() {
        let nodes: Vec<NodeId> = (1..=5).map(NodeId).collect();
        for random_bits in 0..200 {
            let choice = |leader: Option<u64>| Choice {
                nodes: &nodes,
                leader: leader.map(NodeId),
                turn: random_bits,
                random_bits,
            };
            let led = choice(Some(2));
            assert_eq!(Target::Leader.resolve(&led), ids(&[2]));
            assert_eq!(Target::Leader.resolve(&choice(None)), ids(&[]));
            assert_eq!(Target::Follower.resolve(&choice(None)), ids(&[]));
            assert!(!Target::Follower.resolve(&led).contains(&NodeId(2)));
            assert_eq!(Target::Follower.resolve(&led).len(), 1);
            assert_eq!(Target::Minority.resolve(&led).len(), 2);
            assert_eq!(Target::Majority.resolve(&led).len(), 3);
            assert_eq!(Target::All.resolve(&led).len(), 5);
            assert_eq!(Target::Next.resolve(&led), ids(&[random_bits % 5 + 1]));
        }
        let minorities: BTreeSet<_> = (0..200)
            .map(|random_bits| {
                Target::Minority.resolve(&Choice {
                    nodes: &nodes,
                    leader: None,
                    turn: 0,
                    random_bits,
                })
            })
            .collect();
        assert_eq!(minorities.len(), 10, "every pair of five is drawn");
    }

    #[test]
    fn weights_are_shares() {
        let selector: TargetSelector = serde_yaml::from_str("{leader: 60, follower: 40}").unwrap();
        let leaders = (0..100).filter(|random| selector.pick(*random) == Target::Leader).count();
        assert_eq!(leaders, 60);
        assert!(serde_yaml::from_str::<TargetSelector>("{leader: 0}").unwrap().check().is_err());
        assert_eq!(
            serde_yaml::from_str::<TargetSelector>("3").unwrap(),
            Target::Nodes(ids(&[3])).into()
        );
    }

    #[test]
    fn a_majority_always_stays() {
        let allowed = [(0, 0), (1, 0), (2, 0), (3, 1), (4, 1), (5, 2), (7, 3)];
        for (nodes, down) in allowed {
            assert_eq!(down_max(nodes), down, "of {nodes}");
        }
    }
}
