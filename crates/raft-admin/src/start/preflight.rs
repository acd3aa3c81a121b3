//! Preflight checks: the settings are valid, peers can reach this node, and it is not exposed by
//! accident.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::BoxFuture;
use raft_api::status_warnings::{REQUIRE_TLS, USE_TLS};
use raft_config::{ClusterSpec, NodeConfig, PortTls, StorageConfig, TlsMode};
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_etcd::{SigningKey, read_root_password};
use raft_replica::{LockError, OpenError, ReadOnlyDisk};
use raft_rpc::dial::resolve;
use tokio::time::{Instant, sleep, timeout};

use super::addresses::{self, BoundAddresses};
use crate::error::ServerError;
use crate::program;

/// The DNS lookup timeout. A name that times out is assumed to be remote.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// How long to wait for a locked data directory. The node's previous process may still be exiting.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until no other process uses the data directory, and fails after a short timeout.
pub fn wait_for_data_dir(node: &NodeConfig) -> BoxFuture<'_, Result<(), ServerError>> {
    Box::pin(async move {
        let deadline = Instant::now() + EXIT_TIMEOUT;
        let mut is_reported = false;
        // Opening the directory later reports every other error.
        while let Ok(Some(user)) = ReadOnlyDisk::user(&node.data_dir) {
            let held = LockError::Held { dir: node.data_dir.clone(), pid: user.pid };
            if deadline <= Instant::now() {
                return Err(OpenError::Lock(held).into());
            }
            if !is_reported {
                tracing::info!(node = %node.id, "{held}: waiting for it to exit");
                is_reported = true;
            }
            sleep(EXIT_POLL_INTERVAL).await;
        }
        Ok(())
    })
}

/// Rejects a joining node whose address is only derived from its ID, if other nodes are on other
/// machines. Such an address is on the loopback interface, and the node would announce it to all
/// members.
pub fn check_address<'a>(
    config: &'a ClusterSpec,
    node: &'a NodeConfig,
) -> BoxFuture<'a, Result<(), ServerError>> {
    Box::pin(async move {
        if config.node(node.id).is_some() || !is_local(&node.peer).await {
            return Ok(());
        }
        let Some(remote) = find_remote(config, node).await else { return Ok(()) };
        let id = node.id;
        let other = remote.id;
        Err(ServerError::Preflight {
            address: node.peer.clone(),
            reason: format!(
                "{id} is not in the cluster file, and {other} at {} could not connect to this address",
                remote.peer
            ),
            hint: "set this node's address with --addr HOST:PORT".to_owned(),
        })
    })
}

/// Rejects a plaintext port that other machines can reach, unless the operator has asked for it.
pub fn check_exposure(config: &ClusterSpec, bound: &BoundAddresses) -> Result<(), ServerError> {
    if config.etcd.is_from_flags {
        return Ok(());
    }
    let ports = [
        ("peers", config.tls.peer_scheme(), &bound.peers),
        ("clients", config.tls.client_scheme(), &bound.clients),
    ];
    for (whom, scheme, addresses) in ports {
        let exposed = addresses.iter().find(|address| !is_loopback(address.ip()));
        let Some(address) = exposed.filter(|_| scheme == "http") else { continue };
        let (enable, disable) = match &config.tls {
            TlsMode::Unset => {
                let enable = format!(
                    "for a new cluster, run `{} certs` to enable TLS. For a running one, see \
                     docs/guides/tls.md#enable-tls-on-a-running-cluster",
                    program::name()
                );
                (enable, "`tls: off`".to_owned())
            }
            TlsMode::Ports(ports) if !ports.is_other_port_off => {
                (format!("set certificates in `tls.{whom}`"), format!("`{whom}: off` under `tls`"))
            }
            _ => continue,
        };
        return Err(ServerError::Settings {
            reason: format!(
                "cannot listen for {whom} on {address} without TLS: any machine that reaches this \
                 address could read and delete all data"
            ),
            hint: format!(
                "{enable}. On a trusted network, add {disable} to the cluster file instead"
            ),
        });
    }
    Ok(())
}

/// Logs the warnings about the cluster file.
pub fn warn_about_settings(config: &ClusterSpec, node: NodeId) {
    for warning in config.warnings() {
        tracing::warn!(%node, "{warning}");
    }
}

/// Logs a warning if other machines cannot reach the node, or if they can without a certificate.
/// Returns whether they can connect without one.
pub fn warn_about_ports<'a>(
    config: &'a ClusterSpec,
    node: &'a NodeConfig,
    bound: &'a BoundAddresses,
) -> BoxFuture<'a, bool> {
    Box::pin(async move {
        warn_if_unreachable(config, node, &bound.peers).await;
        warn_if_open(config, node, bound)
    })
}

fn warn_if_open(config: &ClusterSpec, node: &NodeConfig, bound: &BoundAddresses) -> bool {
    let is_remote = |address: &SocketAddr| !is_loopback(address.ip());
    let is_closed =
        |tls: &PortTls| tls.ca.is_some() && tls.plain.iter().all(|at| is_loopback_literal(at));
    let (open, advice) = match &config.tls {
        TlsMode::Unset => ([true; 2], USE_TLS),
        TlsMode::On(files) if files.optional => ([true; 2], REQUIRE_TLS),
        TlsMode::Ports(ports) => {
            // Like `tls: off`, `off` for one port confirms that it is meant to be open.
            let is_open =
                |port: &Option<PortTls>| !port.as_ref().map_or(ports.is_other_port_off, is_closed);
            ([&ports.peers, &ports.clients].map(is_open), REQUIRE_TLS)
        }
        _ => return false,
    };
    let mut open = [&bound.peers, &bound.clients]
        .into_iter()
        .zip(open)
        .filter(|(_, is_open)| *is_open)
        .flat_map(|(addresses, _)| addresses);
    let Some(address) = open.find(|address| is_remote(address)) else { return false };
    tracing::warn!(
        node = %node.id, %address,
        "other machines can connect without a certificate, and change all data: {advice}"
    );
    true
}

/// Logs a warning if other machines cannot reach the node, because it advertises 0.0.0.0 or listens
/// only on loopback.
async fn warn_if_unreachable(config: &ClusterSpec, node: &NodeConfig, bound: &[SocketAddr]) {
    let is_unspecified = is_wildcard(&node.peer);
    if !is_unspecified && !bound.iter().all(|address| is_loopback(address.ip())) {
        return;
    }
    let Some(remote) = find_remote(config, node).await else { return };
    let id = node.id;
    let address = &node.peer;
    let other = &remote.peer;
    if is_unspecified {
        tracing::warn!(
            node = %id, %address, %other,
            "other machines cannot connect to this address: put this machine's host name or IP \
             address in the cluster file. To listen on all interfaces, set `cluster.listen`"
        );
    } else {
        let cause = if config.listen_host.is_some() {
            "`cluster.listen` is a loopback address"
        } else if is_loopback_literal(address) {
            "this node's address is a loopback address"
        } else {
            "the host name resolves to a loopback address (see /etc/hosts)"
        };
        tracing::warn!(
            node = %id, %address, bound = %addresses::list(bound), %other,
            "listening for peers on loopback only, so other machines cannot connect: {cause}"
        );
    }
}

/// Rejects invalid settings from a `ServerBuilder`, which bypass the
/// validation of the cluster file.
pub fn check_settings(config: &ClusterSpec) -> Result<(), ServerError> {
    if config.access.is_some() && !config.tls.identifies_clients() {
        let reason = "client permissions require TLS, which identifies the clients".to_owned();
        return Err(ServerError::Settings { reason, hint: "enable TLS".to_owned() });
    }
    check_memory(config)
}

/// Prevents a node from starting empty when an older version left its data in the working
/// directory.
pub fn check_former_data_dir(config: &ClusterSpec, node: &NodeConfig) -> Result<(), ServerError> {
    config.check_former_data_dir(node).map_err(|error| ServerError::Settings {
        reason: error.reason().to_owned(),
        hint: error.hint().unwrap_or_default().to_owned(),
    })
}

/// Rejects `auth` settings that cannot protect the cluster.
pub fn check_auth(config: &ClusterSpec, has_kv_store: bool) -> Result<(), ServerError> {
    let Some(file) = &config.auth.root_password_file else { return token_key(config).map(drop) };
    let (reason, hint) = match read_root_password(file) {
        _ if !has_kv_store => (
            "only the key-value store has users and passwords".to_owned(),
            "remove `auth.root_password_file`, and grant permissions to certificates in the \
             `access` section",
        ),
        Err(reason) => (
            reason,
            "`auth.root_password_file` must be a single-line file that the node's user can read",
        ),
        Ok(_) => return token_key(config).map(drop),
    };
    Err(ServerError::Settings { reason, hint: hint.to_owned() })
}

/// Reads the key that signs tokens, or generates an ephemeral key.
pub fn token_key(config: &ClusterSpec) -> Result<SigningKey, ServerError> {
    SigningKey::new(config.auth.jwt.as_ref()).map_err(|cause| ServerError::Settings {
        reason: format!("cannot use the token signing key: {cause}"),
        hint: "correct `auth.jwt` or --auth-token. Without them, no key is needed".to_owned(),
    })
}

/// Rejects a memory limit that is too low for any node.
pub(crate) fn check_memory(config: &ClusterSpec) -> Result<(), ServerError> {
    if config.storage.memory.is_some_and(|bytes| bytes < StorageConfig::MEMORY_MIN) {
        let hint = format!("give the node at least {}", ByteSize(StorageConfig::MEMORY_MIN));
        let reason = "the memory limit is too low".to_owned();
        return Err(ServerError::Settings { reason, hint });
    }
    Ok(())
}

/// Returns the address with which this node must be added to a cluster.
pub(super) fn address_to_add(node: &NodeConfig) -> String {
    match node.peer.rsplit_once(':') {
        Some((_, port)) if is_wildcard(&node.peer) => format!("HOST:{port}"),
        _ => node.peer.clone(),
    }
}

/// Returns another node from the cluster file whose address is not on this machine.
async fn find_remote<'a>(config: &'a ClusterSpec, node: &NodeConfig) -> Option<&'a NodeConfig> {
    for other in config.nodes.iter().filter(|other| other.id != node.id) {
        if !is_local(&other.peer).await {
            return Some(other);
        }
    }
    None
}

/// Whether an address resolves only to this machine. False if it does not resolve.
async fn is_local(address: &str) -> bool {
    if is_loopback_literal(address) || is_wildcard(address) {
        return true;
    }
    let Ok(Ok(resolved)) = timeout(LOOKUP_TIMEOUT, resolve(address)).await else {
        return false;
    };
    !resolved.is_empty() && resolved.iter().all(|address| is_loopback(address.ip()))
}

/// Whether all nodes of the cluster are on this machine.
pub fn is_on_loopback(config: &ClusterSpec) -> bool {
    config.nodes.iter().all(|node| is_loopback_literal(&node.peer))
}

/// Whether an address is literally a loopback address, without a DNS lookup.
fn is_loopback_literal(address: &str) -> bool {
    let (host, ip) = host(address);
    host.eq_ignore_ascii_case("localhost") || ip.is_some_and(is_loopback)
}

/// Whether this is a wildcard address such as 0.0.0.0. A process can listen on it, but another
/// machine that dials it reaches itself.
fn is_wildcard(address: &str) -> bool {
    let (_, ip) = host(address);
    ip.is_some_and(|ip| ip.to_canonical().is_unspecified())
}

/// Returns an address's host, and its parsed form if it is an IP literal.
fn host(address: &str) -> (&str, Option<IpAddr>) {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    (host, host.trim_matches(['[', ']']).parse().ok())
}

fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_unspecified_addresses_are_recognised() {
        for (address, is_on_loopback, is_unspecified) in [
            ("localhost:7001", true, false),
            ("127.0.1.1:7001", true, false),
            ("[::1]:7001", true, false),
            ("[::ffff:127.0.0.1]:7001", true, false),
            ("0.0.0.0:7001", false, true),
            ("[::]:7001", false, true),
            ("10.0.0.1:7001", false, false),
            ("n1.example:7001", false, false),
        ] {
            let resolved = (is_loopback_literal(address), is_wildcard(address));
            assert_eq!(resolved, (is_on_loopback, is_unspecified), "{address}");
        }
    }
}
