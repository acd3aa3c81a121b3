//! The request budget of a node: its size, the calls that it covers, and their errors.
//!
//! raft-rpc gives each call on the client port a permit, before any service sees the call. The peer
//! port has its own budget for partial messages, so that clients cannot starve Raft. A forwarded
//! write therefore takes its permit when its message is complete.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raft_api::cluster::ClusterSpec;
use raft_rpc::RequestBudget;
use raft_rpc::server::UnaryRoute;
use tokio::time::Instant;
use tonic::Status;

use super::calls::{ClientConnection, Method, encode_response};
use crate::handle::{ReplyMessage, RequestError};
use crate::memory::budget::MemoryBudget;
use crate::security::access::is_etcd;

/// The maximum size of the budget, and of its reserve for small requests.
const BYTES_MAX: usize = 384 << 20;
const RESERVE_BYTES_MAX: usize = 16 << 20;

/// Requests may use 3/16 of `storage.memory`, and small ones another 1/16. The largest valid call
/// always fits, also into the two thirds that uploads may use.
pub(crate) fn request_budget(memory: &Arc<MemoryBudget>, config: &ClusterSpec) -> RequestBudget {
    let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
    let command_max = config.raft.command_bytes_max;
    let etcd_max = size(config.etcd.request_bytes_max.unwrap_or(command_max));
    let min = raft_etcd::call_bytes_max(etcd_max).max(3 * size(command_max));
    let buffer = memory.buffer_limit();
    RequestBudget::new(
        buffer.map(move |bytes| (bytes / 2 * 3).min(BYTES_MAX).max(min)),
        buffer.map(|bytes| (bytes / 2).min(RESERVE_BYTES_MAX)),
    )
}

impl ClientConnection {
    /// See [`raft_rpc::server::Handler::unary_route`].
    pub(super) fn unary_route(&self, path: &str) -> Option<UnaryRoute> {
        let is_exempt = match path.strip_prefix('/')?.split_once('/')? {
            // Their services accept only short messages.
            (_, "LeaseKeepAlive" | "ServerReflectionInfo") | ("etcdserverpb.Watch", _) => {
                return None;
            }
            (_, "OpenSession" | "Propose" | "Query") => false,
            // Operators and health checks need these services most during an overload.
            (
                "raft.v1.ManagementRpc"
                | "raft.v1.ClusterRpc"
                | "grpc.health.v1.Health"
                | "etcdserverpb.Maintenance"
                | "etcdserverpb.Cluster",
                _,
            )
            // A waiter can stay forever, so it has a budget like that of the streams.
            | (_, "Lock" | "Campaign") => true,
            _ => false,
        };
        let etcd = self.etcd.as_ref().filter(|_| is_etcd(path));
        Some(UnaryRoute { bytes_max: etcd.map(|etcd| etcd.message_bytes_max(path)), is_exempt })
    }

    /// Rejects a call in the form that the clients of its API expect.
    pub(super) fn overloaded(&self, path: &str) -> Result<Bytes, Status> {
        let method = match (path.strip_prefix("/raft.v1.ManagementRpc/"), &self.etcd) {
            (Some("Propose"), _) => Method::Propose,
            (Some("Query"), _) => Method::Query,
            (Some("OpenSession"), _) => Method::ForwardedOpenSession,
            (_, Some(etcd)) if is_etcd(path) => return Err(etcd.overloaded(path)),
            _ => {
                let error = self.forwarder.rejection(RequestError::OVERLOADED);
                return Err(error.into_status(Instant::now()));
            }
        };
        let reply = ReplyMessage { result: Err(RequestError::OVERLOADED), applied: None };
        let mut response = BytesMut::new();
        encode_response(&self.context, method, Some(reply), &mut response)?;
        Ok(response.freeze())
    }
}
