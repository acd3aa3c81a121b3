//! Membership discovery: the peer port call through which a process learns whether it is a member.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use raft_api::pb::{ClusterMember, ClusterMembers, MemberRecord};
use raft_config::ClusterSpec;
use raft_core::{LogId, Membership, NodeId};
use raft_replica::driver::ServingState;
use raft_rpc::BidiStream;
use raft_rpc::dial::dial;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::codegen::http::uri::PathAndQuery;

use super::{RESPONSE_BYTES_MAX, committed_status};
use crate::service::{ServiceContext, peer};
use crate::transport::greeting;
use crate::transport::security::Security;

/// How long a node waits for the request, and then for its leader. The election timeout is used
/// instead if it is longer.
const SERVE_TIMEOUT: Duration = Duration::from_secs(1);

/// The minimum of [`fetch_timeout`].
const FETCH_TIMEOUT_MIN: Duration = Duration::from_secs(2);

/// The timeout for connecting to another node, and again for the call. Two election timeouts cover
/// six round trips.
pub(in crate::service) fn fetch_timeout(config: &ClusterSpec) -> Duration {
    FETCH_TIMEOUT_MIN.max(2 * config.raft.election_timeout.min())
}

/// Whether another member's list proves that this node was removed. The local log is not
/// authoritative: the node may have missed its removal, and a new member receives earlier
/// configurations that exclude it. A list from before the node was added proves nothing: its member
/// may have been restored.
pub(crate) async fn confirms_removal(context: &ServiceContext, list: &ClusterMembers) -> bool {
    let node = &context.node;
    let own_cluster_id = node.identity.probable_cluster_id();
    let is_id_unknown = own_cluster_id == 0;
    let is_own_cluster =
        list.cluster == node.config.name && (is_id_unknown || list.cluster_id == own_cluster_id);
    let is_listed = list.members.iter().any(|member| member.id == node.id.0);
    if !list.is_current || !is_own_cluster || is_listed {
        return false;
    }
    let Some(status) = context.handle.status().await else { return false };
    let added_at = status.membership.member_id(node.id).map_or_default(|it| it.since.index);
    added_at.0 <= list.as_of
}

/// Describes a possibly stale configuration.
pub(crate) fn describe(context: &ServiceContext, membership: &Membership) -> ClusterMembers {
    let member = |id: NodeId| ClusterMember {
        id: id.0,
        is_initial: membership.member_id(id).is_some_and(|member| member.since == LogId::ZERO),
        record: Some(MemberRecord::of(membership, id)),
    };
    ClusterMembers {
        cluster: context.node.config.name.clone(),
        cluster_id: context.node.identity.probable_cluster_id(),
        is_current: false,
        has_trouble: false,
        as_of: context.handle.view().members_as_of.0,
        members: membership.members().into_iter().map(member).collect(),
    }
}

/// Serves [`fetch_members`]. A node without a leader responds immediately, so as not to delay an
/// initial member's startup.
pub(in crate::service) async fn serve_list(context: ServiceContext, mut stream: BidiStream) {
    let limit = SERVE_TIMEOUT.max(context.election_timeout());
    drop(timeout(limit, stream.message()).await);
    let mut status = None;
    if context.handle.view().leader.is_some() {
        status = timeout(limit, committed_status(&context)).await.ok().flatten();
    }
    let is_current = status.is_some();
    if !is_current {
        status = context.handle.status().await;
    }
    // If all disks stall together, the first node to report that must find no healthy peer.
    let has_trouble = context.handle.view().serving.state != ServingState::Serving
        || status.as_ref().is_some_and(|status| status.disk_slow);
    let membership = status.map_or_default(|status| status.membership);
    stream.put(&ClusterMembers { is_current, has_trouble, ..describe(&context, &membership) });
    stream.finish(Ok(())).await;
}

/// Requests the member list from these addresses, preferring a current list to a stale one. Fails
/// if no node returns one.
pub(crate) async fn fetch_members(
    config: &ClusterSpec,
    security: &Security,
    addresses: &[String],
) -> Result<ClusterMembers, String> {
    let limit = fetch_timeout(config);
    let mut calls = FuturesUnordered::new();
    for address in addresses {
        calls.push(async move {
            match fetch_from(security, address, limit).await {
                Ok(cluster) if cluster.members.is_empty() => {
                    Err(format!("{address}: the node has no member list"))
                }
                response => response.map_err(|reason| format!("{address}: {reason}")),
            }
        });
    }
    let mut stale = None;
    let mut errors = Vec::new();
    while let Some(response) = calls.next().await {
        match response {
            Ok(cluster) if cluster.is_current => return Ok(cluster),
            Ok(cluster) => stale = Some(cluster),
            Err(reason) => errors.push(reason),
        }
    }
    stale.ok_or_else(|| errors.join("; "))
}

/// Requests one node's member list, which is empty if the node is waiting to join.
pub(in crate::service) async fn fetch_from(
    security: &Security,
    address: &str,
    limit: Duration,
) -> Result<ClusterMembers, String> {
    let stream = dial(address, limit).await.map_err(|error| error.to_string())?;
    let remote = stream.peer_addr().map_err(|error| error.to_string())?;
    let response = timeout(limit, request_list(security, stream, address)).await;
    response.map_err(|_elapsed| format!("the request to {remote} timed out"))?
}

async fn request_list(
    security: &Security,
    stream: TcpStream,
    address: &str,
) -> Result<ClusterMembers, String> {
    let socket = security.secure(stream, address, None).await.map_err(|error| error.to_string())?;
    let channel = greeting::channel(socket, address).await.map_err(|error| error.to_string())?;
    let path = PathAndQuery::from_static(peer::LIST_MEMBERS);
    let response = channel.unary(path, &(), RESPONSE_BYTES_MAX).await;
    response.map_err(|status| status.message().to_owned())
}
