//! Serves the streams of peers.

use std::convert::Infallible;

use bytes::{Bytes, BytesMut};
use raft_rpc::StreamHandler;
use raft_rpc::server::{Handler, Responder};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use crate::transport::inbound::Inbound;
use crate::transport::security::Remote;

/// `raft.v1.PeerRpc` for one connection.
#[derive(Clone, Debug)]
pub(crate) struct PeerService {
    pub(crate) inbound: Inbound,
    pub(crate) remote: Remote,
    /// Ends the stream, so that the peer opens a new connection.
    pub(crate) stop: CancellationToken,
}

/// The stream is the only call of this service, so the other methods are never called.
impl Handler for PeerService {
    type Method = Infallible;
    type Ended = Infallible;
    type Held = Infallible;

    fn talker(&self, path: &str) -> Option<StreamHandler> {
        (path == "/raft.v1.PeerRpc/Stream").then(|| {
            let Self { inbound, remote, stop } = self.clone();
            StreamHandler::new(move |stream| inbound.receive(stream, remote, stop))
        })
    }

    fn permit(&self, _path: &str) -> Result<(), Status> {
        self.inbound.permit(&self.remote)
    }

    fn method(&self, _path: &str) -> Option<Infallible> {
        None
    }

    fn take_up(
        &self,
        method: Infallible,
        _message: Bytes,
        _responder: Responder<Infallible>,
    ) -> Result<Infallible, Status> {
        match method {}
    }

    fn answer(
        &self,
        method: Infallible,
        _ended: Option<Infallible>,
        _out: &mut BytesMut,
    ) -> Result<(), Status> {
        match method {}
    }
}
