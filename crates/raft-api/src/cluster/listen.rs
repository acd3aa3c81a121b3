//! The host that all nodes listen on, if it differs from their advertised host.

use std::net::Ipv6Addr;

use super::raw;
use crate::address::{Address, check_host};
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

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
