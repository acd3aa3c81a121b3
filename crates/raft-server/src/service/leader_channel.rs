//! The connection over which a node forwards requests to the leader.
//!
//! It leads to the leader's port for peers, which every member can reach. A cluster that may still
//! have older programs uses the port for clients.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, select_ok};
use parking_lot::Mutex;
use raft_api::pb;
use raft_core::NodeId;
use raft_rpc::CallStream;
use raft_rpc::client::{self, Channel};
use tokio::time::{sleep, timeout};
use tonic::codegen::http::uri::{Authority, PathAndQuery};
use tonic::{Code, Status};

use super::owners::ForwardedRequest;
use super::{ServiceContext, peer};
use crate::handle::SMALL_MAX;
use crate::transport::{CONNECTION_WINDOW, KEEPALIVE, PIECE_BYTES_MAX, STREAM_WINDOW};

/// The methods for forwarding on one of the leader's ports.
#[derive(Debug)]
pub(super) struct ForwardPaths {
    pub(super) propose: PathAndQuery,
    /// The method for writes that share a stream. At the port for clients, older programs would not learn
    /// which clients the writes belong to.
    stream: Option<PathAndQuery>,
    pub(super) open_session: PathAndQuery,
    get_identity: PathAndQuery,
}

static AT_PEER_PORT: ForwardPaths = ForwardPaths {
    propose: PathAndQuery::from_static(peer::PROPOSE),
    stream: Some(PathAndQuery::from_static(peer::PROPOSE_STREAM)),
    open_session: PathAndQuery::from_static(peer::OPEN_SESSION),
    get_identity: PathAndQuery::from_static(peer::GET_IDENTITY),
};

static AT_CLIENT_PORT: ForwardPaths = ForwardPaths {
    propose: PathAndQuery::from_static("/raft.v1.ManagementRpc/Propose"),
    stream: None,
    open_session: PathAndQuery::from_static("/raft.v1.ManagementRpc/OpenSession"),
    get_identity: PathAndQuery::from_static("/raft.v1.ClusterRpc/GetIdentity"),
};

/// From this level on, all members serve forwarded writes on their ports for peers.
const LEVEL_OF_PEER_PORT: u32 = 4;

const GET_LEADER: PathAndQuery = PathAndQuery::from_static("/raft.v1.ManagementRpc/GetLeader");

/// The least time limit for connecting to the leader and checking its identity.
const CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// How long the node tries only the leader's first address. Then it also tries the other addresses,
/// and the IP address from which the leader has connected.
const FALLBACK_DELAY: Duration = Duration::from_millis(100);

/// A larger write is forwarded in a call of its own, whose cost is small beside that of its bytes.
const MEDIUM_MAX: usize = 32 << 10;

/// The maximum size of a response with a node's identity.
const IDENTITY_BYTES_MAX: usize = 1 << 20;

/// Holds at most one connection: to the current leader, or to the last known leader.
#[derive(Debug, Default)]
pub(super) struct LeaderChannel {
    current: Mutex<Option<(Target, Connecting)>>,
}

/// A node, and the port at which it accepts forwarded requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    PeerPort(NodeId),
    ClientPort(NodeId),
}

/// An attempt to connect, and then its result. All requests share this future, and any of them can
/// poll it. So the attempt can succeed even if it takes longer than any single request may wait.
type Connecting = Shared<BoxFuture<'static, Result<Arc<LeaderConnection>, String>>>;

/// A connection to a node whose identity has been checked.
#[derive(Debug)]
pub(super) struct LeaderConnection {
    pub(super) paths: &'static ForwardPaths,
    pub(super) channel: Channel,
    /// The streams for small and for medium writes. A stream keeps its order, so on a single stream
    /// a medium write that the leader delays would hold up the small writes.
    writes: Option<[CallStream<ForwardedRequest>; 2]>,
}

impl LeaderConnection {
    /// The stream that a command of this size shares with others, if there is one.
    pub(super) fn stream_for(&self, bytes: usize) -> Option<&CallStream<ForwardedRequest>> {
        if bytes > MEDIUM_MAX {
            return None;
        }
        let [small, medium] = self.writes.as_ref()?;
        Some(if bytes <= SMALL_MAX { small } else { medium })
    }
}

impl LeaderChannel {
    /// Returns the connection to this leader, and opens one if necessary. The error says why that
    /// failed.
    pub(super) async fn get(
        &self,
        context: &ServiceContext,
        leader: NodeId,
        message_bytes_max: usize,
    ) -> Result<Arc<LeaderConnection>, String> {
        let is_old = context.node.identity.used().level < LEVEL_OF_PEER_PORT;
        // After an upgrade, the port for clients may need a password.
        let target = if is_old && !context.node.security.separates_ports() {
            Target::ClientPort(leader)
        } else {
            Target::PeerPort(leader)
        };
        let connecting = {
            let mut current = self.current.lock();
            let usable = current.as_ref().filter(|(connected, _)| *connected == target);
            match usable.map(|(_, connecting)| (connecting, connecting.peek())) {
                Some((_, Some(Ok(open)))) => return Ok(Arc::clone(open)),
                Some((connecting, None)) => connecting.clone(),
                Some((_, Some(Err(_)))) | None => {
                    let connecting =
                        open(context.clone(), target, message_bytes_max).boxed().shared();
                    *current = Some((target, connecting.clone()));
                    connecting
                }
            }
        };
        connecting.await
    }

    /// Closes a broken connection. The next request opens a new connection.
    pub(super) fn discard(&self, broken: &Arc<LeaderConnection>) {
        self.current.lock().take_if(|(_, connecting)| {
            matches!(connecting.peek(), Some(Ok(open)) if Arc::ptr_eq(open, broken))
        });
    }
}

async fn open(
    context: ServiceContext,
    target: Target,
    message_bytes_max: usize,
) -> Result<Arc<LeaderConnection>, String> {
    let (leader, paths, addresses) = match target {
        Target::PeerPort(id) => (id, &AT_PEER_PORT, context.node.address_book.peer_addresses(id)),
        Target::ClientPort(id) => (id, &AT_CLIENT_PORT, vec![context.client_address(Some(id))]),
    };
    let channel = Box::pin(reach(&context, leader, &addresses, paths)).await;
    let channel = channel.map_err(|why| format!("{leader} at {}: {why}", addresses.join(", ")))?;
    let stream = |path| CallStream::new(channel.clone(), path, message_bytes_max);
    let writes = paths.stream.clone().map(|path| [path.clone(), path].map(stream));
    Ok(Arc::new(LeaderConnection { paths, channel, writes }))
}

/// Opens a separate connection to the leader's port for peers.
pub(super) async fn at_peer_port(context: &ServiceContext, leader: NodeId) -> Option<Channel> {
    let addresses = context.node.address_book.peer_addresses(leader);
    Box::pin(reach(context, leader, &addresses, &AT_PEER_PORT)).await.ok()
}

/// Connects to the leader at one of its addresses, even if DNS does not know its present IP address.
async fn reach(
    context: &ServiceContext,
    leader: NodeId,
    addresses: &[String],
    paths: &ForwardPaths,
) -> Result<Channel, String> {
    let known = addresses.iter().filter(|address| !address.is_empty());
    let detours = known.clone().filter_map(|it| context.node.address_book.detour(leader, it));
    let all = known.cloned().chain(detours.map(|(detour, _)| detour.to_string()));
    let attempts: Vec<_> = (all.enumerate())
        .map(|(rank, address)| {
            Box::pin(async move {
                if rank > 0 {
                    sleep(FALLBACK_DELAY).await;
                }
                connect(context, leader, &address, paths).await
            })
        })
        .collect();
    if attempts.is_empty() {
        return Err("the address is unknown".to_owned());
    }
    // TCP, TLS and the check take up to four round trips.
    let limit = CONNECT_TIMEOUT_MIN.max(2 * context.election_timeout());
    let first = timeout(limit, select_ok(attempts)).await.or(Err("timeout"))?;
    first.map(|(channel, _slower)| channel)
}

async fn connect(
    context: &ServiceContext,
    leader: NodeId,
    address: &str,
    paths: &ForwardPaths,
) -> Result<Channel, String> {
    let own = context.node.address_book.watch().borrow().certified_address(leader, address);
    let connecting = context.node.security.connect(address, Some((leader, &own)));
    let socket = connecting.await.map_err(|error| error.to_string())?;
    let authority = Authority::try_from(address).map_err(|error| error.to_string())?;
    let options = client::Options {
        stream_window: STREAM_WINDOW,
        connection_window: CONNECTION_WINDOW,
        frame_bytes_max: PIECE_BYTES_MAX,
        keepalive: KEEPALIVE,
    };
    let channel = Channel::open(socket, authority, options).await;
    let channel = channel.map_err(|error| error.to_string())?;
    check(context, leader, &channel, paths).await?;
    Ok(channel)
}

/// Checks that the process at the leader's address is the leader. Another node, or a node of
/// another cluster, may have taken over the address.
async fn check(
    context: &ServiceContext,
    leader: NodeId,
    channel: &Channel,
    paths: &ForwardPaths,
) -> Result<(), String> {
    let request = pb::GetIdentityRequest {};
    let answer = channel.unary(paths.get_identity.clone(), &request, IDENTITY_BYTES_MAX).await;
    let (node_id, cluster, cluster_id) = match answer {
        Ok(pb::GetIdentityResponse { node_id, cluster, cluster_id, .. }) => {
            (node_id, cluster, cluster_id)
        }
        // The leader runs an older version, which does not have this call. The cluster's random id
        // then stays 0, for unknown.
        Err(status) if status.code() == Code::Unimplemented => {
            let request = pb::GetLeaderRequest {};
            let answer: Result<pb::GetLeaderResponse, Status> =
                channel.unary(GET_LEADER, &request, IDENTITY_BYTES_MAX).await;
            let answer = answer.map_err(|status| status.message().to_owned())?;
            (answer.node_id, answer.cluster, 0)
        }
        Err(status) => return Err(status.message().to_owned()),
    };
    if context.node.identity.is_other_cluster(cluster_id) || cluster != context.node.config.name {
        return Err("a node of another cluster answers there".to_owned());
    }
    if node_id != leader.0 {
        return Err(format!("{} answers there", NodeId(node_id)));
    }
    Ok(())
}
