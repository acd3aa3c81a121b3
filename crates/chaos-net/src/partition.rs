//! Chooses the links to cut for each type of network partition.
//!
//! The link from A to B carries the messages that A sends to B. If it is cut, B stops receiving
//! messages from A, but still receives them from all other nodes.

use std::collections::BTreeSet;

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use crate::net::Link;

/// A set of nodes that can reach each other.
pub type Group = BTreeSet<u64>;

/// Which half of a partition a node is placed in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// Placement is random.
    Anywhere,
    /// This node is in the smaller half.
    Minority(u64),
    /// This node is in the larger half.
    Majority(u64),
}

/// Why a list of groups is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupsError {
    /// A node ID that is not a number.
    #[error("invalid node `{0}`: expected groups such as 1,2/3,4,5")]
    Malformed(String),
    /// A node that does not exist.
    #[error("unknown node {0}")]
    Unknown(u64),
    /// A node that occurs twice.
    #[error("node {0} is listed twice")]
    Twice(u64),
    /// A node that is not in any group.
    #[error("node {0} is not in any group")]
    Missing(u64),
    /// All nodes are in a single group.
    #[error("a partition needs at least two groups")]
    One,
}

/// All links between the nodes.
pub fn all(nodes: &Group) -> BTreeSet<Link> {
    links_where(nodes, |_| true)
}

/// All links between nodes of different groups. A node outside all groups is cut off from every
/// other node.
pub fn between(nodes: &Group, groups: &[Group]) -> BTreeSet<Link> {
    let is_in_one_group = |link: Link| {
        groups.iter().any(|group| group.contains(&link.from) && group.contains(&link.to))
    };
    links_where(nodes, |link| !is_in_one_group(link))
}

/// Parses groups like `1,2/3,4,5`. Every node must be in exactly one group.
pub fn groups(text: &str, nodes: &Group) -> Result<Vec<Group>, GroupsError> {
    let mut groups = Vec::new();
    let mut seen = Group::new();
    for part in text.split('/') {
        let mut group = Group::new();
        for name in part.split(',').map(str::trim) {
            let node = match name.parse::<u64>() {
                // `parse` alone would accept a leading `+`.
                Ok(node) if name.bytes().all(|byte| byte.is_ascii_digit()) => node,
                _ => return Err(GroupsError::Malformed(name.to_owned())),
            };
            if !nodes.contains(&node) {
                return Err(GroupsError::Unknown(node));
            }
            if !seen.insert(node) {
                return Err(GroupsError::Twice(node));
            }
            group.insert(node);
        }
        groups.push(group);
    }
    if let Some(node) = nodes.difference(&seen).next() {
        return Err(GroupsError::Missing(*node));
    }
    if groups.len() < 2 { Err(GroupsError::One) } else { Ok(groups) }
}

/// Cuts a node off from all other nodes, in both directions.
pub fn isolate(nodes: &Group, node: u64) -> BTreeSet<Link> {
    links_where(nodes, |link| link.from == node || link.to == node)
}

/// Cuts a node's inbound links. The node can send messages, but cannot receive any.
pub fn deaf(nodes: &Group, node: u64) -> BTreeSet<Link> {
    links_where(nodes, |link| link.to == node)
}

/// Cuts a node's outbound links. The node can receive messages, but cannot send any.
pub fn mute(nodes: &Group, node: u64) -> BTreeSet<Link> {
    links_where(nodes, |link| link.from == node)
}

/// Splits the nodes into two random halves, with the smaller half first. With an even number of
/// nodes, neither half has a quorum.
pub fn halves(nodes: &Group, place: Place, seed: u64) -> [Group; 2] {
    let mut order = shuffled(nodes, seed);
    let minority_len = order.len() / 2;
    match place {
        Place::Anywhere => (),
        Place::Minority(node) => move_to(&mut order, node, 0),
        Place::Majority(node) => move_to(&mut order, node, minority_len),
    }
    let majority = order.split_off(minority_len);
    [order.into_iter().collect(), majority.into_iter().collect()]
}

/// Splits the nodes into two random halves that are connected only through the node `bridge`, which
/// is in neither half.
pub fn bridge(nodes: &Group, bridge: u64, seed: u64) -> BTreeSet<Link> {
    let others: Group = nodes.iter().copied().filter(|node| *node != bridge).collect();
    let mut groups = halves(&others, Place::Anywhere, seed);
    for group in &mut groups {
        group.insert(bridge);
    }
    between(nodes, &groups)
}

/// Arranges the nodes in a random ring in which each node receives messages from a different
/// majority, itself included.
///
/// With five nodes, each node reaches its two neighbours. If the quorum size is even, as with three
/// nodes, a node receives from one more predecessor than successors, so some links are one-way.
pub fn ring(nodes: &Group, seed: u64) -> BTreeSet<Link> {
    let order = shuffled(nodes, seed);
    let count = order.len();
    let majority = order.len() / 2 + 1;
    let mut cut = BTreeSet::new();
    for (at, to) in order.iter().enumerate() {
        for step in majority..count {
            // The window of senders starts majority / 2 positions before the node itself.
            let from = order[(at + count - majority / 2 + step) % count];
            cut.insert(Link::new(from, *to));
        }
    }
    cut
}

/// Links that are cut in one order and healed in another order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Swizzle {
    /// The links, in the order in which they are cut.
    pub cut: Vec<Link>,
    /// The same links, in the order in which they are healed.
    pub heal: Vec<Link>,
}

/// Picks a random subset of the links, and random cut and heal orders. Picks at least one link if
/// there are any.
pub fn swizzle(links: &BTreeSet<Link>, seed: u64) -> Swizzle {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut cut: Vec<Link> = links.iter().copied().collect();
    cut.shuffle(&mut rng);
    if !cut.is_empty() {
        cut.truncate(rand::RngExt::random_range(&mut rng, 1..=cut.len()));
    }
    let mut heal = cut.clone();
    heal.shuffle(&mut rng);
    Swizzle { cut, heal }
}

fn links_where(nodes: &Group, is_cut: impl Fn(Link) -> bool) -> BTreeSet<Link> {
    let from = nodes.iter().flat_map(|from| nodes.iter().map(|to| Link::new(*from, *to)));
    from.filter(|link| link.from != link.to && is_cut(*link)).collect()
}

fn shuffled(nodes: &Group, seed: u64) -> Vec<u64> {
    let mut order: Vec<u64> = nodes.iter().copied().collect();
    order.shuffle(&mut ChaCha8Rng::seed_from_u64(seed));
    order
}

fn move_to(order: &mut [u64], node: u64, to: usize) {
    if let Some(at) = order.iter().position(|id| *id == node) {
        order.swap(at, to);
    }
}
