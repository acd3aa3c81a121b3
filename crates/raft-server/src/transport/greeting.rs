//! The peer handshake: opens streams, and identifies the process at an address.
//!
//! The dialled node sends `PeerNotice` messages on a stream: a hello message (the *greeting*) that
//! identifies it, empty ones while a frame is arriving slowly, and a rejection if it does not
//! accept the caller.

use std::error::Error;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};

use prost::Message as _;
use raft_api::pb;
use raft_core::{ClusterId, Incarnation, NodeId, ProcessId, Speaker};
use raft_rpc::client::{self, Channel};
use raft_rpc::{BidiStream, dial};
use tokio::time::timeout;
use tonic::Status;
use tonic::codegen::http::uri::{Authority, PathAndQuery};

use super::socket::Socket;
use super::{CONNECTION_WINDOW, H2_FRAME_BYTES_MAX, KEEPALIVE, LocalNode, STREAM_WINDOW};
use crate::identity::Versions;

/// The maximum size of a hello message.
pub(super) const GREETING_BYTES_MAX: usize = 64 << 10;

pub(super) const STREAM: PathAndQuery = PathAndQuery::from_static("/raft.v1.PeerRpc/Stream");

/// What a remote process has announced about itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct PeerProcess {
    pub(super) speaker: Speaker,
    /// The newest versions that it supports.
    pub(super) versions: Versions,
    /// Its cluster's random ID, or 0 if it does not know that yet.
    pub(super) cluster_id: u64,
}

impl From<&pb::PeerFrame> for PeerProcess {
    fn from(frame: &pb::PeerFrame) -> Self {
        let speaker = Speaker {
            node: NodeId(frame.from),
            incarnation: Incarnation(frame.incarnation),
            process: ProcessId(frame.process),
        };
        let versions = Versions { format_version: frame.level, machine_version: frame.rules };
        Self { speaker, versions, cluster_id: frame.cluster_id }
    }
}

impl From<&pb::PeerNotice> for PeerProcess {
    fn from(notice: &pb::PeerNotice) -> Self {
        let speaker = Speaker {
            node: NodeId(notice.node_id),
            incarnation: Incarnation(notice.incarnation),
            process: ProcessId(notice.process),
        };
        let versions = Versions { format_version: notice.level, machine_version: notice.rules };
        Self { speaker, versions, cluster_id: notice.cluster_id }
    }
}

/// The process that responded to a probe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProbeResponse {
    pub(crate) cluster: ClusterId,
    pub(crate) speaker: Speaker,
    /// The resolved remote address.
    pub(crate) address: SocketAddr,
}

/// Opens a stream on a connection to the node at `address`.
pub(super) async fn open(
    socket: Socket,
    address: &str,
    message_bytes_max: usize,
) -> Result<BidiStream, Box<dyn Error + Send + Sync>> {
    let channel = channel(socket, address).await?;
    Ok(channel.open_stream(STREAM, message_bytes_max).await?)
}

/// Performs the HTTP/2 handshake with the node at `address`.
pub(crate) async fn channel(
    socket: Socket,
    address: &str,
) -> Result<Channel, Box<dyn Error + Send + Sync>> {
    let options = client::Options {
        stream_window: STREAM_WINDOW,
        connection_window: CONNECTION_WINDOW,
        frame_bytes_max: H2_FRAME_BYTES_MAX,
        keepalive: KEEPALIVE,
    };
    let authority = Authority::try_from(address)?;
    Ok(Channel::open(socket, authority, options).await?)
}

/// Identifies the process at `address` without announcing this node. Returns `None` if no node
/// responds in time. The DNS lookup does not count towards the timeout.
pub(crate) async fn probe(me: &LocalNode, address: &str) -> Option<ProbeResponse> {
    let resolved = dial::resolve(address).await.ok()?;
    let response = async {
        let stream = dial::connect(&resolved, me.probe_timeout()).await.ok()?;
        let socket = me.security.secure(stream, address, None).await.ok()?;
        let remote = socket.peer_addr().ok()?;
        let mut stream = open(socket, address, GREETING_BYTES_MAX).await.ok()?;
        let greeting = next_notice(&mut stream).await?.ok()?;
        let speaker = PeerProcess::from(&greeting).speaker;
        Some(ProbeResponse { cluster: ClusterId(greeting.cluster), speaker, address: remote })
    };
    timeout(me.probe_timeout(), response).await.ok().flatten()
}

/// Returns the next notice from the peer.
pub(super) async fn next_notice(stream: &mut BidiStream) -> Option<Result<pb::PeerNotice, Status>> {
    poll_fn(|context| poll_notice(stream, context)).await
}

pub(super) fn poll_notice(
    stream: &mut BidiStream,
    context: &mut Context<'_>,
) -> Poll<Option<Result<pb::PeerNotice, Status>>> {
    let message = ready!(stream.poll_message(context));
    Poll::Ready(message.map(|message| {
        pb::PeerNotice::decode(message?).map_err(|error| Status::internal(error.to_string()))
    }))
}
