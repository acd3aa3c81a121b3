//! The fast path for the most frequent client calls. It bypasses tonic's server, and produces the
//! same responses at half the cost.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::{BoxFuture, OptionFuture};
use prost::Message as _;
use raft_api::pb;
use raft_etcd::{Backend, Client, TokenHash};
use raft_kv::auth::Identity;
use raft_replica::{Owner, Refused, RequestKind};
use raft_rpc::StreamHandler;
use raft_rpc::server::{
    Admission, ConnectionThread, Handler, HttpHandler, MessageCheck, Responder, UnaryHandler,
    UnaryRoute,
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::{Extensions, HeaderMap, Version};

use super::forwarding::Forwarder;
use super::owners::{self, ForwardedRequest, INTERNAL_OWNER};
use super::pages::{self, PageQueries};
use super::rbac::denial_status;
use super::readiness::Readiness;
use super::request_stream::{Read, RequestStream, StreamedRequest};
use super::{ServiceContext, consistency};
use crate::handle::{Operation, OperationKind, ReplyMessage, RequestError, Write};
use crate::security::access::Access;
use crate::transport::security::Remote;

/// Under memory pressure, a response that stays unread for this long is dropped.
const UNREAD_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Serves the calls that only involve the replica. A call with a token uses a clone with the
/// token's identity.
#[derive(Clone, Debug)]
pub(crate) struct Calls {
    pub(super) connection: Arc<ClientConnection>,
    pub(super) identity: Identity,
    pub(super) token: Option<TokenHash>,
    /// How long the call waited to be authorized.
    pub(super) admission_delay: Duration,
}

/// State shared by all calls on a connection.
#[derive(Debug)]
pub(crate) struct ClientConnection {
    pub(crate) context: ServiceContext,
    pub(crate) remote: Remote,
    /// The client's permissions at connection time.
    pub(crate) access: Access,
    /// The owner of the client's sessions, unless it has a token.
    pub(crate) client: Owner,
    /// Closes the streams on shutdown, because the listener waits for them.
    pub(crate) stop: CancellationToken,
    /// Forwards writes for clients that cannot reach the leader.
    pub(crate) forwarder: Arc<Forwarder>,
    /// Serves etcd's API, if the state machine is the key-value store.
    pub(crate) etcd: Option<Backend>,
    pub(crate) pages: PageQueries,
    pub(crate) readiness: Readiness,
    /// The HTTP version, if negotiated through ALPN.
    pub(crate) http_version: Option<Version>,
    pub(crate) thread: Option<ConnectionThread>,
}

/// A `raft.v1.ManagementRpc` method.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Method {
    Propose,
    Query,
    /// `OpenSession` from another node. Tonic would drop the request's `client` field.
    ForwardedOpenSession,
}

impl Handler for Calls {
    type Method = Method;
    type Ended = ReplyMessage;
    type Held = ();

    fn talker(&self, path: &str) -> Option<StreamHandler> {
        match path {
            "/raft.v1.ManagementRpc/ProposeStream" => Some(self.stream_handler::<Write>()),
            pb::QUERY_STREAM => Some(self.stream_handler::<Read>()),
            _ => None,
        }
    }

    fn admit(&self, path: &str, headers: &HeaderMap) -> Admission<Self> {
        self.admission(path, headers)
    }

    fn unary_handler(&self, path: &str, headers: &HeaderMap) -> Option<UnaryHandler> {
        self.connection.etcd.as_ref()?.kv_handler(
            path,
            headers,
            &self.identity,
            self.connection.remote.address,
            self.admission_delay,
        )
    }

    fn unary_route(&self, path: &str) -> Option<UnaryRoute> {
        self.connection.unary_route(path)
    }

    fn overloaded(&self, path: &str) -> Result<Bytes, Status> {
        self.connection.overloaded(path)
    }

    fn on_close(&self, reason: &dyn Display) {
        self.connection.context.node.log_closed_connection(&self.connection.remote, reason);
    }

    fn http_handler(&self) -> Option<HttpHandler> {
        let shared = Arc::new((self.connection.etcd.clone()?, self.clone()));
        Some(HttpHandler::new(self.connection.http_version, move |request| {
            let shared = Arc::clone(&shared);
            async move {
                let (etcd, calls) = &*shared;
                pages::respond(calls, etcd, request).await
            }
        }))
    }

    fn message_check(&self, path: &str) -> Option<MessageCheck> {
        // This check is for the clients in the cluster file. For users, the store checks the keys.
        if !self.identity.is_listed() {
            return None;
        }
        self.connection.access.message_check(path)
    }

    fn readiness(&self) -> Option<BoxFuture<'static, ()>> {
        // The clients of a custom state machine look for the leader instead of balancing.
        self.connection.etcd.as_ref()?;
        self.connection.readiness.wait()
    }

    fn revocation(&self) -> Option<BoxFuture<'static, ()>> {
        // Permissions in the cluster file only apply to clients with a certificate.
        self.connection.remote.certificate.as_ref()?;
        let connection = Arc::clone(&self.connection);
        Some(Box::pin(async move {
            connection.context.access_changed(&connection.remote, &connection.access).await;
        }))
    }

    fn eviction(&self) -> Option<BoxFuture<'static, ()>> {
        let budget = Arc::clone(&self.connection.context.node.budget);
        Some(Box::pin(async move { budget.gauge.eviction().await }))
    }

    fn answer_eviction(&self) -> Option<BoxFuture<'static, ()>> {
        let budget = Arc::clone(&self.connection.context.node.budget);
        Some(Box::pin(async move {
            sleep(UNREAD_RESPONSE_TIMEOUT).await;
            while budget.gauge.free() > 0 {
                sleep(UNREAD_RESPONSE_TIMEOUT / 4).await;
            }
        }))
    }

    fn thread(&self) -> Option<ConnectionThread> {
        self.connection.thread.clone()
    }

    fn describe(&self, call: &mut Extensions) {
        call.insert(self.owner());
        call.insert(Arc::clone(&self.connection.forwarder));
        call.insert(self.client());
    }

    fn leaves_to_routes(&self, headers: &HeaderMap) -> bool {
        raft_rpc::header(headers, pb::FORWARD).is_some()
    }

    fn method(&self, path: &str) -> Option<Method> {
        match path {
            "/raft.v1.ManagementRpc/Propose" => Some(Method::Propose),
            "/raft.v1.ManagementRpc/Query" => Some(Method::Query),
            "/raft.v1.ManagementRpc/OpenSession" if self.owner() == INTERNAL_OWNER => {
                Some(Method::ForwardedOpenSession)
            }
            _ => None,
        }
    }

    fn take_up(
        &self,
        method: Method,
        message: Bytes,
        responder: Responder<ReplyMessage>,
    ) -> Result<(), Status> {
        submit(
            &self.connection.context,
            &self.owner(),
            Some(&self.identity),
            method,
            message,
            responder,
        )
    }

    fn answer(
        &self,
        method: Method,
        reply: Option<ReplyMessage>,
        out: &mut BytesMut,
    ) -> Result<(), Status> {
        let context = &self.connection.context;
        if let Some(reply) = &reply {
            context.check_denial(&reply.result)?;
        }
        encode_response(context, method, reply, out)
    }

    fn is_read(&self, method: Method) -> bool {
        matches!(method, Method::Query)
    }
}

impl ClientConnection {
    /// The client's identity while authentication is disabled.
    fn identity(&self) -> Identity {
        self.access.identity(self.context.node.config.auth.trusts_certificates)
    }
}

impl Calls {
    pub(crate) fn new(connection: ClientConnection) -> Self {
        let identity = connection.identity();
        Self {
            connection: Arc::new(connection),
            identity,
            token: None,
            admission_delay: Duration::ZERO,
        }
    }

    /// Serves a request stream until the node stops or the client's identity becomes invalid.
    fn stream_handler<R: StreamedRequest>(&self) -> StreamHandler {
        let ClientConnection { context, stop, etcd, .. } = &*self.connection;
        let context = context.clone();
        let client = self.owner();
        let identity = self.identity.clone();
        let stop = stop.clone();
        let lost = etcd.as_ref().map(|etcd| etcd.identity_ends(self.client()));
        let token = etcd.clone().zip(self.token);
        let stop = async move {
            tokio::select! {
                () = stop.cancelled() => (),
                Some(()) = OptionFuture::from(lost) => (),
            }
        };
        StreamHandler::new(|stream| {
            RequestStream::<R>::new(context, client, Some(identity), stream, stop)
                .with_token(token)
                .serve()
        })
    }

    fn client(&self) -> Client {
        Client {
            identity: self.identity.clone(),
            identity_without_users: self.connection.identity(),
            token: self.token,
            address: self.connection.remote.address,
            stop: self.connection.stop.clone(),
            admission_delay: self.admission_delay,
        }
    }

    fn owner(&self) -> Owner {
        owners::from_token(&self.identity).unwrap_or_else(|| self.connection.client.clone())
    }
}

/// Submits a call from `sender` to the event loop. Calls on the peer port have no `identity`.
pub(super) fn submit(
    context: &ServiceContext,
    sender: &Owner,
    identity: Option<&Identity>,
    method: Method,
    message: Bytes,
    responder: Responder<ReplyMessage>,
) -> Result<(), Status> {
    let operation = match method {
        Method::Propose => {
            let request =
                ForwardedRequest::decode(message).map_err(|error| decode_error(&error))?;
            Write::from_message(request, context, sender, identity).map(Operation::from)
        }
        Method::ForwardedOpenSession => {
            let request =
                ForwardedRequest::decode(message).map_err(|error| decode_error(&error))?;
            let client = request.owner(sender);
            Ok(Write { client, kind: RequestKind::OpenSession, delay_max: request.delay_max() }
                .into())
        }
        Method::Query => {
            let request =
                pb::QueryRequest::decode(message).map_err(|error| decode_error(&error))?;
            let consistency = consistency(request.consistency);
            Read::from_message(request, context, sender, identity)
                .map(|Read(query)| Operation::query(query, consistency))
        }
    };
    match operation {
        Ok(operation) => context.handle.call(operation, responder),
        Err(RequestError::Denied(reason, message)) => return Err(denial_status(reason, message)),
        Err(error) => responder.tell(ReplyMessage { result: Err(error), applied: None }),
    }
    Ok(())
}

/// Encodes the response to a call submitted by [`submit`].
pub(super) fn encode_response(
    context: &ServiceContext,
    method: Method,
    reply: Option<ReplyMessage>,
    out: &mut BytesMut,
) -> Result<(), Status> {
    // If the replica's response is lost, the outcome of a write is unknown.
    let (kind, lost) = match method {
        Method::Query => (OperationKind::Read, RequestError::Stopping),
        _ => (OperationKind::Write, RequestError::Replica(Refused::OutcomeUnknown)),
    };
    let ReplyMessage { result, applied } =
        reply.unwrap_or(ReplyMessage { result: Err(lost), applied: None });
    context.handle.responses().count(kind, result.as_ref().err());
    match method {
        Method::Propose => {
            raft_rpc::put(&context.propose_response(result)?, out);
            if let Some(applied) = applied {
                context.node.stages.reply.record(applied.elapsed());
            }
        }
        Method::ForwardedOpenSession => raft_rpc::put(&context.open_session_response(result)?, out),
        Method::Query => raft_rpc::put(&context.query_response(result)?, out),
    }
    Ok(())
}

fn decode_error(error: &prost::DecodeError) -> Status {
    Status::internal(error.to_string())
}
