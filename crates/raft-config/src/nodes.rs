//! The `cluster` and `nodes` sections: the cluster name and node addresses.

use std::collections::BTreeMap;
use std::path::PathBuf;

use raft_api::address::{Address, check_host};
use raft_console::yaml::Step::{Item, Key};
use raft_console::yaml::{ConfigError, Source};
use raft_core::NodeId;

use super::{NodeConfig, listen, raw, settings};

/// The offsets of a node's other ports from its peer port.
const CLIENT_PORT_OFFSET: u64 = 100;
const HTTP_PORT_OFFSET: u64 = 200;

const NAME_LEN_MAX: usize = 64;

/// Whether a node votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "lowercase")]
pub enum NodeRole {
    /// It counts towards the quorum, and can lead.
    Voter,
    /// It receives all entries and serves clients, but does not vote.
    Learner,
}

/// The validated `cluster` section.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ClusterSection {
    pub(super) name: String,
    host: String,
    base_port: u64,
}

impl ClusterSection {
    pub(super) fn check(source: &Source, cluster: raw::Cluster) -> Result<Self, ConfigError> {
        let name = cluster.name.unwrap_or_else(|| settings::NAME.to_owned());
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
        let has_valid_start = |name: &str| !name.starts_with(['.', '-']);
        if name.is_empty()
            || name.len() > NAME_LEN_MAX
            || !name.bytes().all(is_allowed)
            || !has_valid_start(&name)
        {
            let message = format!("invalid cluster name `{name}`");
            let error = source.error(&[Key("cluster"), Key("name")], message);
            return Err(error.with_hint(
                "use 1 to 64 letters, digits, `_`, `.` or `-`, not starting with `.` or `-`: the \
                 name becomes part of a path",
            ));
        }
        let host = cluster.host.unwrap_or_else(|| settings::HOST.to_owned());
        let location = [Key("cluster"), Key("host")];
        check_host(&host).map_err(|message| match Address::parse(&host) {
            Ok(_) => source
                .error(&location, format!("`{host}` includes a port; specify only the host"))
                .with_hint("node ports are derived from `base_port`"),
            Err(_) => source.error(&location, message),
        })?;
        let base_port = cluster.base_port.unwrap_or(settings::BASE_PORT.into());
        if u64::from(u16::MAX) < base_port {
            let location = [Key("cluster"), Key("base_port")];
            let message = format!("{base_port} is not a port: the maximum is {}", u16::MAX);
            return Err(source.error(&location, message));
        }
        Ok(Self { name, host, base_port })
    }

    /// Returns a node with its addresses. The caller sets its data directory.
    pub(super) fn node(
        &self,
        source: &Source,
        position: usize,
        node: raw::Node,
    ) -> Result<NodeConfig, ConfigError> {
        let location = |key| [Key("nodes"), Item(position), Key(key)];
        let id = node.id;
        if id == 0 {
            let error = source.error(&location("id"), "0 is not a valid node ID");
            return Err(error.with_hint("IDs start at 1"));
        }
        if node.addr.is_some() && node.peer.is_some() {
            let message = format!("node {id} has both `addr` and `peer`, which are synonyms");
            return Err(source.error(&location("peer"), message).with_hint("keep one of them"));
        }
        let peer_key = if node.addr.is_some() { "addr" } else { "peer" };
        let parse_address = |key, address: Option<String>| match address {
            Some(text) => Address::parse(&text)
                .map(Some)
                .map_err(|message| source.error(&location(key), message)),
            None => Ok(None),
        };
        let derive_address = |role, host: &str, port: u64| {
            Address::new(host, port).map_err(|message| {
                let message = format!("the {role} address of node {id}: {message}");
                let hint = "omitted addresses are derived: peer is base_port + id, client is peer + 100, \
                     http is peer + 200";
                source
                    .error(&location(if role == "peer" { "id" } else { peer_key }), message)
                    .with_hint(hint)
            })
        };
        let peer = match parse_address(peer_key, node.addr.or(node.peer))? {
            Some(peer) => peer,
            None => derive_address("peer", &self.host, self.base_port.saturating_add(id))?,
        };
        let or_derived = |role, text: Option<String>, offset, unset_keyword| {
            if text.as_deref() == Some(unset_keyword) {
                return Ok(String::new());
            }
            let address = match parse_address(role, text)? {
                Some(address) => address,
                None => derive_address(role, &peer.host, u64::from(peer.port) + offset)?,
            };
            Ok::<_, ConfigError>(address.to_string())
        };
        let client = or_derived("client", node.client, CLIENT_PORT_OFFSET, "announced")?;
        let http = or_derived("http", node.http, HTTP_PORT_OFFSET, "off")?;
        let env = node.env.unwrap_or_default();
        if let Some(name) = env.keys().find(|name| name.is_empty() || name.contains(['=', '\0'])) {
            return Err(source.error(&location("env"), format!("invalid variable name `{name}`")));
        }
        let name = node.name.unwrap_or_else(|| NodeId(id).to_string());
        if name.is_empty() || name.contains(char::is_control) {
            let message = "the name is empty or contains a control character";
            return Err(source.error(&location("name"), message));
        }
        Ok(NodeConfig {
            id: NodeId(id),
            peer: peer.to_string(),
            client,
            http,
            name,
            role: node.role,
            priority: node.priority.unwrap_or(0),
            listen: listen::lists(source, position, node.listen.unwrap_or_default())?,
            env,
            args: node.args.unwrap_or_default(),
            data_dir: PathBuf::new(),
        })
    }
}

pub(super) fn addresses_by_role(
    node: &NodeConfig,
) -> impl Iterator<Item = (&'static str, &String)> {
    let all = [("peer", &node.peer), ("client", &node.client), ("http", &node.http)];
    all.into_iter().filter(|(_, address)| !address.is_empty())
}

/// Checks that all IDs and addresses are unique. `nodes` is in file order.
pub(super) fn reject_duplicates(source: &Source, nodes: &[NodeConfig]) -> Result<(), ConfigError> {
    let mut ids = BTreeMap::new();
    let mut addresses = BTreeMap::new();
    for (position, node) in nodes.iter().enumerate() {
        if let Some(first) = ids.insert(node.id, position) {
            let line = source.line(&[Key("nodes"), Item(first), Key("id")]).unwrap_or_default();
            let message = format!("node {} is already defined on line {line}", node.id.0);
            let error = source.error(&[Key("nodes"), Item(position), Key("id")], message);
            return Err(error.with_hint("node IDs must be unique"));
        }
        for (role, address) in addresses_by_role(node) {
            let normalized = address.to_ascii_lowercase().replace("localhost:", "127.0.0.1:");
            let Some((other, other_role)) = addresses.insert(normalized, (node.id, role)) else {
                continue;
            };
            let message = format!(
                "{address} is the {role} address of node {} and the {other_role} address of node {}",
                node.id.0, other.0
            );
            let location = [Key("nodes"), Item(position), Key(role)];
            return Err(source.error(&location, message).with_hint(
                "addresses must be unique; omitted ones are derived from the peer port: client is \
                 +100, http is +200",
            ));
        }
    }
    Ok(())
}

/// `nodes` must be in file order, so that the error points to the right line.
pub(super) fn reject_duplicate_names(
    source: &Source,
    nodes: &[NodeConfig],
) -> Result<(), ConfigError> {
    for (position, NodeConfig { id, name, .. }) in nodes.iter().enumerate() {
        if let Some(other) = nodes[..position].iter().find(|other| other.name == *name) {
            let message = format!("nodes {} and {} are both named `{name}`", other.id.0, id.0);
            return Err(source.error(&[Key("nodes"), Item(position), Key("name")], message));
        }
    }
    Ok(())
}
