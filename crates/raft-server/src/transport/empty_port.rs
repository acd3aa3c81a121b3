//! The peer port of a process that has no data directory yet. It only records who dials it.

use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use raft_api::pb;
use raft_rpc::server::{Handler, Options, Responder, serve};
use raft_rpc::{BidiStream, StreamHandler};
use tonic::Status;
use tonic::service::Routes;

use super::accept::{LimitedPort, accepted};
use super::greeting::{GREETING_BYTES_MAX, STREAM};
use super::ports::OpenPort;
use super::security::{PortRole, Remote};
use super::socket::Socket;
use super::{CONNECTION_WINDOW, H2_FRAME_BYTES_MAX, KEEPALIVE, LocalNode, STREAM_WINDOW, outbound};

/// A running node redials an absent peer within this time.
pub(crate) const REDIAL_WINDOW: Duration =
    outbound::BACKOFF_MAX.saturating_add(Duration::from_millis(100));

const CONNECTIONS_MAX: usize = 64;

const OPTIONS: Options = Options {
    stream_window: STREAM_WINDOW,
    connection_window: CONNECTION_WINDOW,
    streams_max: 4,
    resets_max: 4,
    pending_resets_max: 4,
    frame_bytes_max: H2_FRAME_BYTES_MAX,
    message_bytes_max: GREETING_BYTES_MAX,
    unfinished_bytes_max: CONNECTIONS_MAX * GREETING_BYTES_MAX,
    keepalive: KEEPALIVE,
};

/// Records in `me.identity.claimant` the address of each caller whose cluster has the same name as
/// this one. Never returns.
pub(crate) async fn listen(me: &LocalNode, port: OpenPort) {
    let port = LimitedPort::new(port, CONNECTIONS_MAX);
    let incoming = accepted(port, PortRole::Peers, &me.security);
    let handler = |socket: &Socket| Connection { me: me.clone(), remote: socket.remote().clone() };
    serve(incoming, (handler, Routes::default()), OPTIONS, pending()).await;
}

struct Connection {
    me: LocalNode,
    remote: Remote,
}

impl Handler for Connection {
    type Method = Infallible;
    type Ended = ();
    type Held = ();

    fn permit(&self, _path: &str) -> Result<(), Status> {
        self.me.security.check_node(&self.remote).map_err(Status::permission_denied)
    }

    fn talker(&self, path: &str) -> Option<StreamHandler> {
        let me = self.me.clone();
        (STREAM == path).then(|| StreamHandler::new(|stream| record_caller(me, stream)))
    }

    fn method(&self, _path: &str) -> Option<Infallible> {
        None
    }

    fn take_up(&self, method: Infallible, _: Bytes, _: Responder<()>) -> Result<(), Status> {
        match method {}
    }

    fn answer(&self, method: Infallible, _: Option<()>, _: &mut BytesMut) -> Result<(), Status> {
        match method {}
    }
}

/// Closes the stream without rejecting it. A rejected caller would back off for seconds, and miss
/// the next startup.
async fn record_caller(me: LocalNode, mut stream: BidiStream) {
    stream.put(&me.greeting());
    if stream.flush().await.is_ok()
        && let Some(Ok(first)) = stream.message().await
        && let Ok(pb::PeerFrame { cluster, contact: Some(contact), .. }) =
            pb::PeerFrame::decode(first)
        && cluster == me.cluster.0
    {
        me.identity.claimant.send_replace(contact.peer);
    }
    stream.finish(Ok(())).await;
}
