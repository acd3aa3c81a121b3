//! Serves the most frequent calls of clients without tonic's server. The answers are the same, for
//! half of the cost.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use prost::Message as _;
use raft_api::pb;
use raft_etcd::{Backend, Client};
use raft_replica::{Owner, Refused, RequestKind};
use raft_rpc::StreamHandler;
use raft_rpc::server::{Handler, HttpHandler, MessageCheck, Responder, UnaryHandler};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::{Extensions, HeaderMap, Version};

use super::forwarding::Forwarder;
use super::lease_rights::LeaseRights;
use super::owners::{Forwarded, NODES};
use super::pages::{self, PageQueries};
use super::proposals::Proposals;
use super::{ServiceContext, command, consistency};
use crate::handle::{Operation, OperationKind, Rejection, ReplyMessage};
use crate::security::access::Access;
use crate::transport::security::Remote;

/// A client that has not read an answer after this time loses it if memory is short.
const SLOW_ANSWER: Duration = Duration::from_secs(1);

/// Serves the calls that only involve the replica.
#[derive(Clone, Debug)]
pub(crate) struct Calls {
    pub(crate) context: ServiceContext,
    pub(crate) remote: Remote,
    /// The rights of the client when it connected.
    pub(crate) access: Access,
    /// The owner of the client's sessions.
    pub(crate) client: Owner,
    /// Ends the streams when the node stops, because the listener waits for them.
    pub(crate) stop: CancellationToken,
    /// Serves the writes of clients that cannot reach the leader.
    pub(crate) forwarder: Arc<Forwarder>,
    /// Serves etcd's API, if the state machine is the key-value store.
    pub(crate) etcd: Option<Backend>,
    pub(crate) pages: PageQueries,
    /// The version of HTTP, if the TLS handshake has chosen one.
    pub(crate) http_version: Option<Version>,
}

/// A call of `raft.v1.ManagementRpc`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Method {
    Propose,
    Query,
    /// `OpenSession` from another node. Tonic would drop the client that the request names.
    ForwardedOpening,
}

impl Handler for Calls {
    type Method = Method;
    type Ended = ReplyMessage;
    /// The memory that the request occupies, or `None` if the call has already ended.
    type Held = Option<OwnedSemaphorePermit>;

    fn talker(&self, path: &str) -> Option<StreamHandler> {
        (path == "/raft.v1.ManagementRpc/ProposeStream").then(|| {
            let Self { context, client, stop, .. } = self.clone();
            let (stop, rights) = (stop.cancelled_owned(), self.lease_rights());
            StreamHandler::new(|it| Proposals::new(context, client, rights, it, stop).serve())
        })
    }

    fn permit(&self, path: &str) -> Result<(), Status> {
        self.access.check_method(path)?;
        self.etcd.as_ref().and_then(|_| raft_etcd::unsupported(path)).map_or(Ok(()), Err)
    }

    fn unary_handler(&self, path: &str, headers: &HeaderMap) -> Option<UnaryHandler> {
        self.etcd.as_ref()?.kv_handler(path, headers, self.access.rights()?)
    }

    fn http_handler(&self) -> Option<HttpHandler> {
        let shared = Arc::new((self.etcd.clone()?, self.clone()));
        Some(HttpHandler::new(self.http_version, move |request| {
            let shared = Arc::clone(&shared);
            async move { pages::respond(&shared.1, &shared.0, request).await }
        }))
    }

    fn message_check(&self, path: &str) -> Option<MessageCheck> {
        self.access.message_check(path)
    }

    fn revocation(&self) -> Option<BoxFuture<'static, ()>> {
        // Without a certificate, the rights never change.
        self.remote.certificate.as_ref()?;
        let Self { context, remote, access, .. } = self.clone();
        Some(Box::pin(async move { context.access_ends(&remote, &access).await }))
    }

    fn eviction(&self) -> Option<BoxFuture<'static, ()>> {
        let budget = Arc::clone(&self.context.node.budget);
        Some(Box::pin(async move { budget.gauge.eviction().await }))
    }

    fn answer_eviction(&self) -> Option<BoxFuture<'static, ()>> {
        let budget = Arc::clone(&self.context.node.budget);
        Some(Box::pin(async move {
            sleep(SLOW_ANSWER).await;
            while budget.gauge.free() > 0 {
                sleep(SLOW_ANSWER / 4).await;
            }
        }))
    }

    fn describe(&self, call: &mut Extensions) {
        call.insert(self.client.clone());
        call.insert(Arc::clone(&self.forwarder));
        if let Some(rights) = self.lease_rights() {
            call.insert(rights);
        }
        if let Some(rights) = self.access.rights().cloned() {
            call.insert(Client { rights, stop: self.stop.clone() });
        }
    }

    fn leaves_to_routes(&self, headers: &HeaderMap) -> bool {
        raft_rpc::header(headers, pb::FORWARD).is_some()
    }

    fn method(&self, path: &str) -> Option<Method> {
        match path {
            // The check of leases must wait, which only tonic's services can do.
            "/raft.v1.ManagementRpc/Propose" if self.lease_rights().is_none() => {
                Some(Method::Propose)
            }
            "/raft.v1.ManagementRpc/Query" => Some(Method::Query),
            "/raft.v1.ManagementRpc/OpenSession" if self.client == NODES => {
                Some(Method::ForwardedOpening)
            }
            _ => None,
        }
    }

    fn take_up(
        &self,
        method: Method,
        message: Bytes,
        responder: Responder<ReplyMessage>,
    ) -> Result<Self::Held, Status> {
        take_up(&self.context, &self.client, method, message, responder)
    }

    fn answer(
        &self,
        method: Method,
        reply: Option<ReplyMessage>,
        out: &mut BytesMut,
    ) -> Result<(), Status> {
        answer(&self.context, method, reply, out)
    }

    fn is_read(&self, method: Method) -> bool {
        matches!(method, Method::Query)
    }
}

impl Calls {
    fn lease_rights(&self) -> Option<LeaseRights> {
        let Access::Keys(keys) = &self.access else { return None };
        Some(LeaseRights { etcd: self.etcd.clone()?, rights: keys.rights.clone() })
    }
}

/// Passes a call of this sender to the replica. The port for peers uses this too.
pub(super) fn take_up(
    context: &ServiceContext,
    sender: &Owner,
    method: Method,
    message: Bytes,
    responder: Responder<ReplyMessage>,
) -> Result<Option<OwnedSemaphorePermit>, Status> {
    let operation = match method {
        Method::Propose => {
            let request = Forwarded::decode(message).map_err(|error| unreadable(&error))?;
            let client = request.owner(sender);
            command(request.data, request.session).map(|kind| Operation::write(kind, client))
        }
        Method::ForwardedOpening => {
            let request = Forwarded::decode(message).map_err(|error| unreadable(&error))?;
            Ok(Operation::write(RequestKind::OpenSession, request.owner(sender)))
        }
        Method::Query => {
            let pb::QueryRequest { data, consistency: wire } =
                pb::QueryRequest::decode(message).map_err(|error| unreadable(&error))?;
            Ok(Operation::Query { query: data, consistency: consistency(wire) })
        }
    };
    Ok(match operation {
        Ok(operation) => context.handle.call(operation, responder),
        Err(rejection) => {
            responder.tell(ReplyMessage { ended: Err(rejection), applied: None });
            None
        }
    })
}

/// Encodes the answer to a call of [`take_up`].
pub(super) fn answer(
    context: &ServiceContext,
    method: Method,
    reply: Option<ReplyMessage>,
    out: &mut BytesMut,
) -> Result<(), Status> {
    // If the answer of the replica is lost, it is unknown whether a write takes effect.
    let (kind, lost) = match method {
        Method::Query => (OperationKind::Read, Rejection::Stopping),
        _ => (OperationKind::Write, Rejection::Replica(Refused::OutcomeUnknown)),
    };
    let ReplyMessage { ended, applied } =
        reply.unwrap_or(ReplyMessage { ended: Err(lost), applied: None });
    context.handle.answers().count(kind, ended.as_ref().err());
    match method {
        Method::Propose => {
            raft_rpc::put(&context.proposed(ended)?, out);
            if let Some(applied) = applied {
                context.node.stages.reply.record(applied.elapsed());
            }
        }
        Method::ForwardedOpening => raft_rpc::put(&context.opened(ended)?, out),
        Method::Query => raft_rpc::put(&context.queried(ended)?, out),
    }
    Ok(())
}

fn unreadable(error: &prost::DecodeError) -> Status {
    Status::internal(error.to_string())
}
