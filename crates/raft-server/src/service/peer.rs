//! Serves the peer port: Raft streams, and requests forwarded to the leader.
//!
//! `proto/raft/internal.proto` declares `raft.v1.Forward`. Its write methods use the same messages
//! as their counterparts on the client port. The paths differ so that a client on the wrong port
//! still receives a helpful error.

use std::fmt::Display;

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use raft_api::pb;
use raft_etcd::{Backend, LeaderQuery, time_limit};
use raft_replica::{Outcome, Owner};
use raft_rpc::server::{Handler, Responder, ResponseBody, UnaryHandler};
use raft_rpc::{Overloaded, Permit, StreamHandler};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::HeaderMap;

use super::calls::{self, Method};
use super::owners::INTERNAL_OWNER;
use super::request_stream::RequestStream;
use super::{ServiceContext, members};
use crate::handle::{ReplyMessage, RequestError, Write};
use crate::transport::inbound::Inbound;
use crate::transport::security::Remote;

const STREAM: &str = "/raft.v1.PeerRpc/Stream";
pub(super) const PROPOSE: &str = "/raft.v1.Forward/Propose";
pub(super) const PROPOSE_STREAM: &str = "/raft.v1.Forward/ProposeStream";
pub(super) const OPEN_SESSION: &str = "/raft.v1.Forward/OpenSession";
pub(super) const GET_IDENTITY: &str = "/raft.v1.Forward/GetIdentity";
pub(super) const CHANGE_MEMBERS: &str = "/raft.v1.Forward/ChangeMembers";
pub(super) const LIST_MEMBERS: &str = "/raft.v1.Forward/ListMembers";
pub(super) const ASK_LEADER: &str = "/raft.v1.Forward/AskLeader";

/// The maximum message size for [`ASK_LEADER`].
pub(super) const QUERY_BYTES_MAX: usize = 1 << 10;

/// The services for one peer connection.
#[derive(Clone, Debug)]
pub(crate) struct PeerService {
    pub(crate) context: ServiceContext,
    pub(crate) inbound: Inbound,
    pub(crate) etcd: Option<Backend>,
    pub(crate) remote: Remote,
    /// Closes the stream, so that the peer reconnects.
    pub(crate) stop: CancellationToken,
}

/// A `raft.v1.Forward` method.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ForwardMethod {
    Write(Method),
    GetIdentity,
}

impl PeerService {
    fn sender(&self) -> Owner {
        if self.remote.certificate.is_some() { INTERNAL_OWNER } else { Owner::ANONYMOUS }
    }
}

impl Handler for PeerService {
    type Method = ForwardMethod;
    type Ended = ReplyMessage;
    /// The request's memory permit, or `None` if the call has already completed.
    type Held = Option<Permit>;

    fn talker(&self, path: &str) -> Option<StreamHandler> {
        if path == PROPOSE_STREAM {
            let service = self.clone();
            let access = self.context.access_of(&self.remote);
            let stop = async move {
                let Self { context, remote, stop, .. } = service;
                // The peer may have been removed since `permit`.
                if access.check_member().is_ok() {
                    stop.run_until_cancelled(context.access_changed(&remote, &access)).await;
                }
            };
            let context = self.context.clone();
            let sender = self.sender();
            return Some(StreamHandler::new(|stream| {
                RequestStream::<Write>::new(context, sender, None, stream, stop).serve()
            }));
        }
        if path == CHANGE_MEMBERS {
            let context = self.context.clone();
            return Some(StreamHandler::new(|stream| members::serve_change(context, stream)));
        }
        if path == LIST_MEMBERS {
            let context = self.context.clone();
            return Some(StreamHandler::new(|stream| members::serve_list(context, stream)));
        }
        (path == STREAM).then(|| {
            let Self { inbound, remote, stop, .. } = self.clone();
            StreamHandler::new(move |stream| inbound.receive(stream, remote, stop))
        })
    }

    fn unary_handler(&self, path: &str, headers: &HeaderMap) -> Option<UnaryHandler> {
        if path != ASK_LEADER {
            return None;
        }
        let etcd = self.etcd.clone()?;
        let deadline = Instant::now() + time_limit(headers);
        Some(UnaryHandler::new(QUERY_BYTES_MAX, async move |message, _permit, _budget| {
            let query = LeaderQuery::decode(message)
                .map_err(|error| Status::internal(error.to_string()))?;
            let response = etcd.answer_as_leader(query, deadline).await?;
            let mut out = BytesMut::new();
            raft_rpc::put(&response, &mut out);
            Ok(ResponseBody::Message(out.freeze()))
        }))
    }

    /// Any node of the cluster may open a stream and list the members, because it may have to learn
    /// that it was added or removed. Only a member may write.
    fn permit(&self, path: &str) -> Result<(), Status> {
        self.inbound.permit(&self.remote)?;
        if path == STREAM || path == LIST_MEMBERS {
            Ok(())
        } else {
            self.context.access_of(&self.remote).check_member()
        }
    }

    fn on_close(&self, reason: &dyn Display) {
        self.context.node.log_closed_connection(&self.remote, reason);
    }

    fn method(&self, path: &str) -> Option<ForwardMethod> {
        match path {
            PROPOSE => Some(ForwardMethod::Write(Method::Propose)),
            OPEN_SESSION => Some(ForwardMethod::Write(Method::ForwardedOpenSession)),
            GET_IDENTITY => Some(ForwardMethod::GetIdentity),
            _ => None,
        }
    }

    fn take_up(
        &self,
        method: ForwardMethod,
        message: Bytes,
        responder: Responder<ReplyMessage>,
    ) -> Result<Self::Held, Status> {
        let result = match method {
            ForwardMethod::Write(method) => match self.context.node.requests.admit(message.len()) {
                Ok(permit) => {
                    calls::submit(&self.context, &self.sender(), None, method, message, responder)?;
                    return Ok(Some(permit));
                }
                Err(Overloaded) => Err(RequestError::OVERLOADED),
            },
            ForwardMethod::GetIdentity => Ok(Outcome::Done),
        };
        responder.tell(ReplyMessage { result, applied: None });
        Ok(None)
    }

    fn answer(
        &self,
        method: ForwardMethod,
        reply: Option<ReplyMessage>,
        out: &mut BytesMut,
    ) -> Result<(), Status> {
        if let ForwardMethod::Write(method) = method {
            return calls::encode_response(&self.context, method, reply, out);
        }
        let node = &self.context.node;
        let identity = pb::GetIdentityResponse {
            cluster: node.config.name.clone(),
            cluster_id: node.identity.probable_cluster_id(),
            node_id: node.id.0,
            ..pb::GetIdentityResponse::default()
        };
        raft_rpc::put(&identity, out);
        Ok(())
    }
}
