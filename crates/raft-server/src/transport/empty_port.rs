//! The peer port of a process that has no data directory yet. It only records who dials it.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use raft_api::pb;
use raft_rpc::server::{
    Admission, Callbacks, Dispatch, Handler, Options, Responder, Server, Target, serve,
};
use raft_rpc::{BidiStream, Overloaded, Permit, RequestBudget, StreamHandler};
use tonic::Status;
use tonic::codegen::http::HeaderMap;
use tonic::codegen::http::request::Parts;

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
    unsent_bytes_max: CONNECTIONS_MAX * GREETING_BYTES_MAX,
    keepalive: KEEPALIVE,
};

/// Records in `me.identity.claimant` the address of each caller whose cluster has the same name as
/// this one. Never returns.
pub(crate) async fn listen(me: &LocalNode, port: OpenPort) {
    let port = LimitedPort::new(port, CONNECTIONS_MAX);
    let incoming = accepted(port, PortRole::Peers, &me.security);
    let connect = |socket: &Socket| {
        (Connection { me: me.clone(), remote: socket.remote().clone() }, Callbacks::default())
    };
    let requests = RequestBudget::for_uploads(CONNECTIONS_MAX * GREETING_BYTES_MAX);
    serve(Server::new(OPTIONS, requests), incoming, connect).await;
}

struct Connection {
    me: LocalNode,
    remote: Remote,
}

impl Handler for Connection {
    type Route = ();
    type Method = !;
    type Outcome = ();

    fn admit(&self, path: &str, _: &HeaderMap) -> Result<((), Admission<Self>), Status> {
        let deny = |reason| pb::Reason::PeerPort.attach(Status::permission_denied(reason));
        self.me.security.check_node(&self.remote).map_err(deny)?;
        if STREAM == path { Ok(((), Admission::Usual)) } else { Err(Status::unimplemented("")) }
    }

    fn dispatch(&self, (): (), _: &mut Parts) -> Dispatch<!> {
        let me = self.me.clone();
        Target::Stream(StreamHandler::new(|stream| record_caller(me, stream))).into()
    }

    fn overloaded(&self, (): ()) -> Result<Bytes, Status> {
        Err(Overloaded.into())
    }

    fn start(&self, method: !, _: Bytes, _: &mut Permit, _: Responder<()>) -> Result<(), Status> {
        match method {}
    }

    fn respond(&self, method: !, _: Option<()>, _: &mut BytesMut) -> Result<(), Status> {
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
