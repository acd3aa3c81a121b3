//! Node settings that have no field in [`super::NodeConfig`]: `name` and `listen`.

use std::collections::BTreeMap;

use raft_core::NodeId;

use super::raw;
use crate::address;
use raft_console::yaml::Step::{Item, Key};
use raft_console::yaml::{ConfigError, Source};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NodeOptions {
    pub(super) name: String,
    pub(super) listen: ListenLists,
}

/// A node's listen addresses, as `host:port`. Internal to this workspace.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListenLists {
    /// For peers.
    pub peer: Vec<String>,
    /// For clients.
    pub client: Vec<String>,
    /// For health checks and monitoring.
    pub http: Vec<String>,
}

pub(super) fn default_name(id: NodeId) -> String {
    format!("n{}", id.0)
}

/// Validates each node's `name` and `listen`. `nodes` must be in file order, so that errors point
/// to the right line.
pub(super) fn check(
    source: &Source,
    nodes: &[raw::Node],
) -> Result<BTreeMap<NodeId, NodeOptions>, ConfigError> {
    let mut by_id = BTreeMap::<NodeId, NodeOptions>::new();
    for (position, node) in nodes.iter().enumerate() {
        let id = NodeId(node.id);
        let name = node.name.clone().unwrap_or_else(|| default_name(id));
        let location = [Key("nodes"), Item(position), Key("name")];
        if name.is_empty() || name.contains(char::is_control) {
            return Err(
                source.error(&location, "the name is empty or contains a control character")
            );
        }
        if let Some((other, _)) =
            by_id.iter().find(|(other, options)| options.name == name && **other != id)
        {
            let message = format!("nodes {} and {} are both named `{name}`", other.0, id.0);
            return Err(source.error(&location, message));
        }
        let list = |role, addresses: Option<Vec<String>>| {
            let addresses = addresses.unwrap_or_default();
            let location = [Key("nodes"), Item(position), Key("listen"), Key(role)];
            let checked = addresses.iter().try_for_each(|addr| address::check_listen(addr));
            checked.map(|()| addresses).map_err(|message| source.error(&location, message))
        };
        let raw::Listen { peer, client, http } = node.listen.clone().unwrap_or_default();
        let listen = ListenLists {
            peer: list("peer", peer)?,
            client: list("client", client)?,
            http: list("http", http)?,
        };
        by_id.insert(id, NodeOptions { name, listen });
    }
    Ok(by_id)
}
