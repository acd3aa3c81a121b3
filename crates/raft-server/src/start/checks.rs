//! The preflight checks that use the transport.

use raft_api::NodeAddresses;
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Membership, NodeId};

use crate::error::ServerError;
use crate::transport::security::Security;
use crate::transport::{LocalNode, copies};

/// Reads the certificates of this node if the cluster uses TLS.
pub(super) fn security(config: &ClusterSpec, id: NodeId) -> Result<Security, ServerError> {
    let security = Security::new(config, id).map_err(|error| ServerError::Tls {
        reason: error.to_string(),
        hint: error.hint(&config.tls, id),
    })?;
    // This is only a warning, because a single member works without peers.
    if let Some(node) = config.node(id).filter(|node| !security.covers_address(&node.peer)) {
        tracing::warn!(
            node = %id, address = node.peer,
            "peers will reject this node: its peer certificate does not cover its advertised host"
        );
    }
    Ok(security)
}

/// Rejects a copied data directory if the original node is running.
pub(super) async fn check_no_duplicate(
    me: &LocalNode,
    node: &NodeConfig,
    membership: &Membership,
) -> Result<(), ServerError> {
    let logged_address = NodeAddresses::decode(&membership.contact(node.id)).peer;
    if logged_address.is_empty() || logged_address == node.peer {
        return Ok(());
    }
    let Some(address) = copies::find_original(me, &logged_address).await else { return Ok(()) };
    Err(ServerError::Preflight {
        address: node.peer.clone(),
        reason: copies::duplicate_message(me, address),
        hint: copies::duplicate_hint(),
    })
}
