//! The steps of a node's startup that need neither its state machine nor its network code.

pub mod addresses;
pub mod bootstrap;
pub mod data_dir;
mod file_handle;
pub mod origin;
pub mod preflight;
pub mod quarantine;
pub mod set_aside;

use std::sync::Arc;

use raft_api::NodeAddresses;
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::NodeId;
use raft_replica::{Disk, OpenReport, ReadOnlyDisk, inspect};

use self::addresses::{BoundAddresses, describe};
use crate::error::ServerError;

/// Returns the configuration of this node, which need not be in the cluster file.
pub fn find_node(
    config: &ClusterSpec,
    id: NodeId,
    joins: bool,
    join_address: Option<&str>,
) -> Result<NodeConfig, ServerError> {
    if let Some(addr) = join_address {
        let error =
            |error| ServerError::Newcomer { id, addr: addr.to_owned(), error: Box::new(error) };
        return config.newcomer(id, Some(addr)).map_err(error);
    }
    match config.node(id).cloned().or_else(|| find_returning_node(config, id)) {
        Some(node) if node.client.is_empty() => Err(ServerError::Settings {
            reason: format!("the cluster file does not contain the client address of {id}"),
            hint: "replace `client: announced` with this node's address".to_owned(),
        }),
        Some(node) => Ok(node),
        None if joins => config.newcomer(id, None).map_err(|error| ServerError::Unplaced {
            id,
            file: config.path.clone(),
            error: error.into(),
        }),
        None => Err(unknown_node(config, id)),
    }
}

/// Returns the error for a node that is not in the cluster file.
pub(crate) fn unknown_node(config: &ClusterSpec, id: NodeId) -> ServerError {
    let known: Vec<_> = config.nodes.iter().map(|node| node.id.0.to_string()).collect();
    let file = config.path.display().to_string();
    let known = match known.as_slice() {
        [one] => format!("node {one} only"),
        several => format!("nodes {}", several.join(", ")),
    };
    ServerError::UnknownNode { id: id.0, file, known }
}

/// Logs that the node is serving. Operators and tools wait for this line.
pub fn log_ready(
    config: &ClusterSpec,
    node: &NodeConfig,
    bound: &BoundAddresses,
    report: &OpenReport,
    connection_threads: usize,
) {
    let build = if cfg!(debug_assertions) { "debug build" } else { "release build" };
    tracing::info!(
        node = %node.id,
        cluster = %config.name,
        peers = %describe(&node.peer, &bound.peers),
        clients = %describe(&node.client, &bound.clients),
        data_dir = %node.data_dir.display(),
        incarnation = %report.incarnation,
        last_index = %report.last,
        connection_threads,
        pid = std::process::id(),
        build,
        "ready"
    );
}

/// Tells the operator how to add a node that has never been a member.
pub fn log_waiting(node: &NodeConfig) {
    let id = node.id;
    let address = preflight::address_to_add(node);
    let address = shell_words::quote(&address);
    tracing::info!(
        node = %id,
        "waiting to join a cluster. The leader readmits a member that has lost its data. \
         `raft-client set-config --add {}={address}` adds a new node, and --bootstrap with --file \
         creates a cluster",
        id.0
    );
}

/// Returns the configuration of a node that has run here before but is not in the cluster file. Its
/// data directory, at the default path, must belong to this cluster and this node. Its log contains
/// its addresses.
fn find_returning_node(config: &ClusterSpec, id: NodeId) -> Option<NodeConfig> {
    let mut node = config.newcomer(id, None).ok()?;
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    // An error is ignored here. Opening the directory later reports it.
    let inspection = inspect(&disk, &node.data_dir).ok()?;
    let identity = inspection.identity.as_ref()?;
    if (identity.cluster, identity.node) != (config.cluster_id(), id) {
        return None;
    }
    let contact = inspection.membership().map(|membership| membership.contact(id));
    let NodeAddresses { peer, client, http } = NodeAddresses::decode(&contact.unwrap_or_default());
    let or = |known: String, derived: String| if known.is_empty() { derived } else { known };
    node.peer = or(peer, node.peer);
    node.client = or(client, node.client);
    node.http = or(http, node.http);
    Some(node)
}

/// The size of a WAL segment, which is lower on a small disk. In a debug build, the test harness
/// caps it, because tests that use etcd's flags or the default cluster have no file in which to set
/// it.
pub fn segment_bytes(config: &ClusterSpec, node: &NodeConfig) -> u64 {
    const SMALL: u64 = 1 << 20;
    let disk = crate::memory::disk::NodeDisk::new(config, node).wal_size();
    let configured = config.storage.segment_bytes.min(disk.segment_bytes_max());
    if cfg!(debug_assertions) && std::env::var_os("RAFT_TEST_SMALL_SEGMENTS").is_some() {
        return configured.min(SMALL);
    }
    configured
}
