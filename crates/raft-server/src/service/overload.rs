//! The request budget of a node: its size, and the response to a call that does not fit.
//!
//! raft-rpc gives each call on the client port a permit, before any service sees the call. The peer
//! port has its own budget for partial messages, so that clients cannot starve Raft. A forwarded
//! write therefore takes its permit when its message is complete.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raft_config::ClusterSpec;
use raft_rpc::RequestBudget;
use tokio::time::Instant;
use tonic::Status;

use super::calls::{ClientConnection, encode_response};
use super::route_table::{Api, Budget, Route};
use crate::handle::{ReplyMessage, RequestError};
use crate::memory::budget::MemoryBudget;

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
    /// Rejects a call in the form that the clients of its API expect.
    pub(super) fn overloaded(&self, route: &Route) -> Result<Bytes, Status> {
        let method = match (route.budget, route.api) {
            (Budget::Refusable(method), _) => method,
            (_, Api::Etcd) => return Err(self.backend().overloaded(route.path)),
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
