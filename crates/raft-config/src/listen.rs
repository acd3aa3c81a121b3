//! Listen addresses that differ from the advertised ones: a host for all nodes, or lists for one.

use std::net::Ipv6Addr;

use raft_api::address::{Address, check_host, check_listen};
use raft_console::yaml::Step::{Item, Key};
use raft_console::yaml::{ConfigError, Source};

use super::raw;

/// Returns `cluster.listen` formatted for use in `host:port`, with brackets for IPv6.
pub(super) fn host(source: &Source, cluster: &raw::Cluster) -> Result<Option<String>, ConfigError> {
    let Some(text) = &cluster.listen else { return Ok(None) };
    if let Ok(ip) = text.parse::<Ipv6Addr>() {
        return Ok(Some(format!("[{ip}]")));
    }
    let location = [Key("cluster"), Key("listen")];
    match (check_host(text), Address::parse(text)) {
        (Ok(()), _) => Ok(Some(text.clone())),
        (Err(_), Ok(_)) => Err(source
            .error(&location, format!("`{text}` includes a port; specify only the host"))
            .with_hint("each node listens on the ports of its addresses")),
        (Err(message), Err(_)) => {
            let hint = "use a local address, or 0.0.0.0 for all interfaces";
            Err(source.error(&location, message).with_hint(hint))
        }
    }
}

/// A node's listen addresses, as `host:port`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListenLists {
    /// For peers.
    pub peer: Vec<String>,
    /// For clients.
    pub client: Vec<String>,
    /// For health checks and monitoring.
    pub http: Vec<String>,
}

/// Validates the `listen` key of the node at `position`.
pub(super) fn lists(
    source: &Source,
    position: usize,
    listen: raw::Listen,
) -> Result<ListenLists, ConfigError> {
    let list = |role, addresses: Option<Vec<String>>| {
        let addresses = addresses.unwrap_or_default();
        let location = [Key("nodes"), Item(position), Key("listen"), Key(role)];
        let checked = addresses.iter().try_for_each(|address| check_listen(address));
        checked.map(|()| addresses).map_err(|message| source.error(&location, message))
    };
    Ok(ListenLists {
        peer: list("peer", listen.peer)?,
        client: list("client", listen.client)?,
        http: list("http", listen.http)?,
    })
}
