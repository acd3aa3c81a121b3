//! Member discovery on the first start with etcd's flags. The process learns its identity from the
//! other nodes.

use std::sync::Arc;
use std::time::Duration;

use raft_admin::flags::{FirstStart, Flags};
use raft_api::pb::ClusterMembers;
use raft_config::{ClusterSpec, NodeConfig};
use raft_console::exit::Failure;
use raft_core::Incarnation;
use tokio::time::{Instant, sleep, timeout_at};

use super::checks;
use crate::error::ServerError;
use crate::identity::ClusterIdentity;
use crate::service::members;
use crate::transport::LocalNode;
use crate::transport::empty_port::{self, REDIAL_WINDOW};
use crate::transport::ports::Port;
use crate::transport::security::Security;

/// How long a process waits for a member with a leader, if its flags say that the cluster exists.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Determines how a process with an empty directory becomes a member. If the flags specify a new
/// cluster, it queries its peers only once, because other initial members may start later. If no
/// other member is listed, it queries the nodes that dial it.
pub(crate) fn first_start(flags: &Flags) -> Result<FirstStart, Failure> {
    let (draft, id) = flags.draft()?;
    let others = draft.nodes.iter().filter(|node| node.id != id);
    let addresses: Vec<_> = others.map(|node| node.peer.clone()).collect();
    let security = checks::security(&draft, id)?;
    let should_wait = flags.expects_cluster()?;
    if flags.is_restored() {
        tracing::info!(
            "waiting for the restored member whose name sorts first: it bootstraps the cluster"
        );
    } else if should_wait {
        tracing::info!("this member has no data: looking for a cluster with a leader");
    }
    let response = block_on(async {
        // No other machine dials the default address on localhost, so a single member with that
        // address does not wait for callers.
        if addresses.is_empty()
            && let [only_node] = draft.nodes.as_slice()
            && !only_node.peer.starts_with("localhost:")
        {
            return query_callers(&draft, only_node, security).await;
        }
        let deadline = Instant::now() + JOIN_TIMEOUT;
        loop {
            let response = members::fetch_members(&draft, &security, &addresses).await;
            let has_timed_out = deadline < Instant::now() && !flags.is_restored();
            if !should_wait
                || response.as_ref().is_ok_and(|cluster| cluster.is_current)
                || has_timed_out
            {
                return Ok(response);
            }
            sleep(RETRY_DELAY).await;
        }
    })?;
    flags.first_start(response?)
}

/// Queries the nodes at these addresses once for their membership. `config` provides the
/// certificates.
pub(crate) fn query_members(
    config: &ClusterSpec,
    addresses: &[String],
) -> Result<Option<ClusterMembers>, ServerError> {
    let security = checks::security(config, config.nodes[0].id)?;
    Ok(block_on(members::fetch_members(config, &security, addresses))?.ok())
}

fn block_on<T>(future: impl Future<Output = T>) -> Result<T, ServerError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(ServerError::Thread)?;
    let output = runtime.block_on(future);
    // A DNS lookup may still be running.
    runtime.shutdown_background();
    Ok(output)
}

/// Listens long enough for every running peer to dial. Returns the members of a caller whose
/// cluster has the same name as `draft`. The inner error says why no caller has provided them.
pub(super) async fn query_callers(
    draft: &ClusterSpec,
    node: &NodeConfig,
    security: Security,
) -> Result<Result<ClusterMembers, String>, ServerError> {
    let id = node.id;
    let addresses = draft.listen_lists(node).peer;
    let port = Port::bind("peers", &addresses, &[], id).await?.listen()?;
    let identity = Arc::new(ClusterIdentity::for_new_process());
    identity.set_machine_version_max(raft_kv::MACHINE_VERSION_MAX);
    let mut claimant = identity.claimant.subscribe();
    let me = LocalNode::new(draft, id, Incarnation(rand::random()), identity, security);

    let mut response = Err(String::new());
    let deadline = Instant::now() + REDIAL_WINDOW;
    let query = async {
        while response.is_err()
            && Instant::now() < deadline
            && timeout_at(deadline, claimant.changed()).await.is_ok()
        {
            let address = claimant.borrow_and_update().clone();
            response = members::fetch_members(draft, &me.security, &[address]).await;
        }
    };
    tokio::select! {
        () = query => (),
        () = empty_port::listen(&me, port) => (),
    }
    Ok(response)
}
