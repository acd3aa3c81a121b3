//! The connection over which a node forwards requests to the leader.
//!
//! It uses the leader's peer port, which every member can reach.

mod monitor;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, select_ok};
use parking_lot::Mutex;
use raft_api::pb::{self, ForwardedRequest};
use raft_core::NodeId;
use raft_rpc::client::Channel;
use raft_rpc::{CallStream, dial};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tonic::codegen::http::uri::PathAndQuery;

pub(crate) use self::monitor::ForwardingLink;
pub(super) use self::monitor::monitor_forwarding;
use super::{ServiceContext, peer};
use crate::handle::SMALL_REQUEST_BYTES_MAX;
use crate::transport::greeting;

/// The minimum timeout for connecting to the leader, and again for verifying its identity.
const CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// The head start for the leader's first address. After it, the node also tries the other
/// addresses, and the IP address that the leader connected from.
const FALLBACK_DELAY: Duration = Duration::from_millis(100);

/// Larger writes are forwarded as unary calls, whose overhead is negligible at that size.
const MEDIUM_WRITE_BYTES_MAX: usize = 32 << 10;

/// The maximum size of an identity response.
const IDENTITY_BYTES_MAX: usize = 1 << 20;

/// Holds at most one connection: to the current leader, or to the last known leader.
#[derive(Debug, Default)]
pub(super) struct LeaderChannel {
    current: Mutex<Option<(NodeId, ConnectFuture)>>,
}

/// A connection attempt and its cached result. All requests share this future and any of them can
/// poll it, so the attempt can outlive the deadline of any single request.
type ConnectFuture = Shared<BoxFuture<'static, Result<Arc<LeaderConnection>, String>>>;

/// A connection to a node whose identity has been checked.
#[derive(Debug)]
pub(super) struct LeaderConnection {
    pub(super) channel: Channel,
    /// Separate streams for small and medium writes, so that a delayed medium write does not cause
    /// head-of-line blocking for small ones.
    writes: [CallStream<ForwardedRequest>; 2],
}

impl LeaderConnection {
    /// The shared stream for a command of this size, if any.
    pub(super) fn stream_for(&self, bytes: usize) -> Option<&CallStream<ForwardedRequest>> {
        if bytes > MEDIUM_WRITE_BYTES_MAX {
            return None;
        }
        let [small, medium] = &self.writes;
        Some(if bytes <= SMALL_REQUEST_BYTES_MAX { small } else { medium })
    }
}

impl LeaderChannel {
    /// Returns the connection to this leader, opening one if necessary.
    pub(super) async fn get(
        &self,
        context: &ServiceContext,
        leader: NodeId,
        message_bytes_max: usize,
    ) -> Result<Arc<LeaderConnection>, String> {
        let connecting = {
            let mut current = self.current.lock();
            let usable = current.as_ref().filter(|(connected, _)| *connected == leader);
            match usable.map(|(_, connecting)| (connecting, connecting.peek())) {
                Some((_, Some(Ok(open)))) => return Ok(Arc::clone(open)),
                Some((connecting, None)) => connecting.clone(),
                Some((_, Some(Err(_)))) | None => {
                    let connecting =
                        open(context.clone(), leader, message_bytes_max).boxed().shared();
                    *current = Some((leader, connecting.clone()));
                    connecting
                }
            }
        };
        connecting.await
    }

    fn is_connected_to(&self, leader: NodeId) -> bool {
        self.current.lock().as_ref().is_some_and(|(connected, connecting)| {
            *connected == leader
                && matches!(connecting.peek(), Some(Ok(open)) if !open.channel.is_closed())
        })
    }

    /// Closes a broken connection. The next request opens a new connection. Returns false if
    /// another request has already closed it.
    pub(super) fn discard(&self, broken: &Arc<LeaderConnection>) -> bool {
        let discarded = self.current.lock().take_if(|(_, connecting)| {
            matches!(connecting.peek(), Some(Ok(open)) if Arc::ptr_eq(open, broken))
        });
        discarded.is_some()
    }
}

async fn open(
    context: ServiceContext,
    leader: NodeId,
    message_bytes_max: usize,
) -> Result<Arc<LeaderConnection>, String> {
    let channel = Box::pin(connect_any(&context, leader)).await.map_err(|reason| {
        context.node.forwarding.request_failed.notify_one();
        let addresses = context.node.address_book.peer_addresses(leader);
        format!("{leader} at {}: {reason}", addresses.join(", "))
    })?;
    let path = PathAndQuery::from_static(peer::PROPOSE_STREAM);
    let stream = || CallStream::new(channel.clone(), path.clone(), message_bytes_max);
    Ok(Arc::new(LeaderConnection { writes: [stream(), stream()], channel }))
}

/// Opens a separate connection to the leader's peer port.
pub(super) async fn connect_to_peer_port(
    context: &ServiceContext,
    leader: NodeId,
) -> Option<Channel> {
    Box::pin(connect_any(context, leader)).await.ok()
}

/// Connects to the leader at one of its addresses, even if its DNS record is stale.
async fn connect_any(context: &ServiceContext, leader: NodeId) -> Result<Channel, String> {
    let addresses = context.node.address_book.peer_addresses(leader);
    context.node.forwarding.resolver.retain(&addresses);
    let known = addresses.iter().filter(|address| !address.is_empty());
    let fallbacks = known
        .clone()
        .filter_map(|address| context.node.address_book.fallback_address(leader, address));
    let all =
        known.cloned().chain(fallbacks.map(|(fallback_address, _)| fallback_address.to_string()));
    let attempts: Vec<_> = (all.enumerate())
        .map(|(rank, address)| {
            Box::pin(async move {
                if rank > 0 {
                    sleep(FALLBACK_DELAY).await;
                }
                connect(context, leader, &address).await
            })
        })
        .collect();
    if attempts.is_empty() {
        return Err("the address is unknown".to_owned());
    }
    select_ok(attempts).await.map(|(channel, _slower)| channel)
}

async fn connect(
    context: &ServiceContext,
    leader: NodeId,
    address: &str,
) -> Result<Channel, String> {
    let limit = CONNECT_TIMEOUT_MIN.max(2 * context.election_timeout());
    let resolved = context.node.forwarding.resolver.resolve(address).await;
    let resolved = resolved.map_err(|error| error.to_string())?;
    let stream = dial::connect(&resolved, limit).await.map_err(|error| error.to_string())?;
    let remote = stream.peer_addr().map_err(|error| error.to_string())?;

    let channel = timeout(limit, handshake(context, leader, stream, address)).await;
    let channel = channel.unwrap_or_else(|_elapsed| Err("timed out".to_owned()));
    channel.map_err(|reason| format!("handshake with {remote}: {reason}"))
}

async fn handshake(
    context: &ServiceContext,
    leader: NodeId,
    stream: TcpStream,
    address: &str,
) -> Result<Channel, String> {
    let tls_verify_address =
        context.node.address_book.watch().borrow().tls_verify_address(leader, address);
    let securing =
        context.node.security.secure(stream, address, Some((leader, &tls_verify_address)));
    let socket = securing.await.map_err(|error| error.to_string())?;
    // Otherwise the kernel would keep retransmitting after a keepalive timeout, and deliver
    // abandoned writes when the network recovers.
    socket.reset_on_close().map_err(|error| error.to_string())?;
    let channel = greeting::channel(socket, address).await.map_err(|error| error.to_string())?;
    verify_identity(context, leader, &channel).await?;
    Ok(channel)
}

/// Checks that the process at the leader's address is the leader. Another node, or a node of
/// another cluster, may have taken over the address.
async fn verify_identity(
    context: &ServiceContext,
    leader: NodeId,
    channel: &Channel,
) -> Result<(), String> {
    let path = PathAndQuery::from_static(peer::GET_IDENTITY);
    let response = channel.unary(path, &pb::GetIdentityRequest {}, IDENTITY_BYTES_MAX).await;
    let pb::GetIdentityResponse { node_id, cluster, cluster_id, .. } =
        response.map_err(|status| status.message().to_owned())?;
    if context.node.identity.is_other_cluster(cluster_id) || cluster != context.node.config.name {
        return Err("the address belongs to a node of another cluster".to_owned());
    }
    if node_id != leader.0 {
        return Err(format!("the address belongs to {}", NodeId(node_id)));
    }
    Ok(())
}
