//! Serves the peer port: Raft streams, and requests forwarded to the leader.
//!
//! `proto/raft/internal.proto` declares `raft.v1.Forward`. Its write methods use the same messages
//! as their counterparts on the client port. The paths differ so that a client on the wrong port
//! still receives a helpful error.

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use raft_api::pb::{self, LeaderQuery};
use raft_etcd::{Backend, time_limit};
use raft_replica::{Outcome, Owner};
use raft_rpc::server::{
    Admission, Dispatch, Handler, Responder, ResponseBody, Target, UnaryHandler,
};
use raft_rpc::{Overloaded, Permit, StreamHandler};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::HeaderMap;
use tonic::codegen::http::request::Parts;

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

/// A method of the peer port.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PeerRoute {
    Raft,
    ListMembers,
    ChangeMembers,
    ProposeStream,
    AskLeader,
    Method(ForwardMethod),
}

/// A `raft.v1.Forward` method on the fast path.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ForwardMethod {
    Write(Method),
    GetIdentity,
}

impl PeerRoute {
    pub(super) fn lookup(path: &str) -> Option<Self> {
        Some(match path {
            STREAM => Self::Raft,
            LIST_MEMBERS => Self::ListMembers,
            CHANGE_MEMBERS => Self::ChangeMembers,
            PROPOSE_STREAM => Self::ProposeStream,
            ASK_LEADER => Self::AskLeader,
            PROPOSE => Self::Method(ForwardMethod::Write(Method::Propose)),
            OPEN_SESSION => Self::Method(ForwardMethod::Write(Method::OpenSession)),
            GET_IDENTITY => Self::Method(ForwardMethod::GetIdentity),
            _ => return None,
        })
    }
}

impl PeerService {
    fn sender(&self) -> Owner {
        if self.remote.certificate.is_some() { INTERNAL_OWNER } else { Owner::ANONYMOUS }
    }

    /// Serves writes until the node stops or the peer's permissions change.
    fn write_stream(self) -> StreamHandler {
        let sender = self.sender();
        let context = self.context.clone();
        let access = context.access_of(&self.remote);
        let stop = async move {
            let Self { context, remote, stop, .. } = self;
            // The peer may have been removed since `admit`.
            if access.check_member().is_ok() {
                stop.run_until_cancelled(context.access_changed(&remote, &access)).await;
            }
        };
        StreamHandler::new(|stream| {
            RequestStream::<Write>::new(context, sender, None, stream, stop).serve()
        })
    }

    fn leader_query(&self, headers: &HeaderMap) -> UnaryHandler {
        let etcd = self.etcd.clone();
        let deadline = Instant::now() + time_limit(headers);
        UnaryHandler::new(async move |message, _permit, _budget| {
            let etcd = etcd.ok_or_else(unknown_method)?;
            let query = LeaderQuery::decode(message)
                .map_err(|error| Status::internal(error.to_string()))?;
            let response = etcd.answer_as_leader(query, deadline).await?;
            let mut out = BytesMut::new();
            raft_rpc::put(&response, &mut out);
            Ok(ResponseBody::Message(out.freeze()))
        })
    }
}

fn unknown_method() -> Status {
    Status::unimplemented("")
}

impl Handler for PeerService {
    type Route = PeerRoute;
    type Method = ForwardMethod;
    type Outcome = ReplyMessage;

    /// Any node of the cluster may open a stream and list the members, because it may have to learn
    /// that it was added or removed. Only a member may write.
    fn admit(&self, path: &str, _: &HeaderMap) -> Result<(PeerRoute, Admission<Self>), Status> {
        self.inbound.permit(&self.remote)?;
        let route = PeerRoute::lookup(path);
        if !matches!(route, Some(PeerRoute::Raft | PeerRoute::ListMembers)) {
            self.context.access_of(&self.remote).check_member()?;
        }
        Ok((route.ok_or_else(unknown_method)?, Admission::Usual))
    }

    fn dispatch(&self, route: PeerRoute, head: &mut Parts) -> Dispatch<ForwardMethod> {
        let target = match route {
            PeerRoute::Raft => {
                let Self { inbound, remote, stop, .. } = self.clone();
                Target::Stream(StreamHandler::new(move |stream| {
                    inbound.receive(stream, remote, stop)
                }))
            }
            PeerRoute::ListMembers => {
                let context = self.context.clone();
                Target::Stream(StreamHandler::new(|stream| members::serve_list(context, stream)))
            }
            PeerRoute::ChangeMembers => {
                let context = self.context.clone();
                Target::Stream(StreamHandler::new(|stream| members::serve_change(context, stream)))
            }
            PeerRoute::ProposeStream => Target::Stream(self.clone().write_stream()),
            PeerRoute::AskLeader => Target::Unary(self.leader_query(&head.headers)),
            PeerRoute::Method(method) => Target::Method { method, is_read: false },
        };
        let bytes_max = matches!(route, PeerRoute::AskLeader).then_some(QUERY_BYTES_MAX);
        Dispatch { target, bytes_max, is_exempt: true, check: None }
    }

    fn overloaded(&self, _: PeerRoute) -> Result<Bytes, Status> {
        Err(Overloaded.into())
    }

    /// A write moves from the peer port's budget to the clients', so that it cannot starve Raft
    /// while it waits.
    fn start(
        &self,
        method: ForwardMethod,
        message: Bytes,
        permit: &mut Permit,
        responder: Responder<ReplyMessage>,
    ) -> Result<(), Status> {
        let result = match method {
            ForwardMethod::Write(method) => match self.context.node.requests.admit(message.len()) {
                Ok(client_permit) => {
                    *permit = client_permit;
                    return calls::submit(
                        &self.context,
                        &self.sender(),
                        None,
                        method,
                        message,
                        responder,
                    );
                }
                Err(Overloaded) => Err(RequestError::OVERLOADED),
            },
            ForwardMethod::GetIdentity => Ok(Outcome::Done),
        };
        responder.tell(ReplyMessage { result, applied: None });
        Ok(())
    }

    fn respond(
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
