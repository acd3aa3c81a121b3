//! The host at which all nodes listen, if it is not the host of their addresses.

use std::net::Ipv6Addr;

use super::raw;
use crate::address::{Address, check_host};
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

/// Returns `cluster.listen` in the form that `host:port` needs: an IPv6 address is in brackets.
pub(super) fn host(source: &Source, cluster: &raw::Cluster) -> Result<Option<String>, ConfigError> {
    let Some(text) = &cluster.listen else { return Ok(None) };
    if let Ok(ip) = text.parse::<Ipv6Addr>() {
        return Ok(Some(format!("[{ip}]")));
    }
    let at = [Key("cluster"), Key("listen")];
    match (check_host(text), Address::parse(text)) {
        (Ok(()), _) => Ok(Some(text.clone())),
        (Err(_), Ok(_)) => Err(source
            .error(&at, format!("`{text}` has a port, and only the host belongs here"))
            .with_hint("each node listens on the ports of its addresses")),
        (Err(what), Err(_)) => {
            let hint = "write an address of the machine, or 0.0.0.0 for all of them";
            Err(source.error(&at, what).with_hint(hint))
        }
    }
}
