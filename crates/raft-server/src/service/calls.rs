//! Serves a client connection according to the [route table](super::route_table). The fast path
//! for the most frequent calls bypasses tonic's server, and produces the same responses at half the
//! cost.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use futures_util::future::OptionFuture;
use prost::Message as _;
use raft_api::pb::{self, ForwardedRequest};
use raft_etcd::{Backend, Client, ConnectionInfo, TokenHash};
use raft_kv::auth::Identity;
use raft_replica::{Owner, Refused, RequestKind};
use raft_rpc::server::{Admission, Callbacks, Dispatch, Handler, HttpHandler, Responder, Target};
use raft_rpc::{Permit, StreamHandler};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::request::Parts;
use tonic::codegen::http::{Extensions, HeaderMap};

use super::clients::Registration;
use super::dismissal::Dismissal;
use super::forwarding::Forwarder;
use super::owners;
use super::pages::{self, PageQueries};
use super::rbac::{Sender, denial_status};
use super::request_stream::{Read, RequestStream, StreamedRequest};
use super::route_table::{Api, Audience, Budget, Limit, Route, ServedBy};
use super::{ServiceContext, consistency};
use crate::handle::{Operation, OperationKind, ReplyMessage, RequestError, Write};
use crate::memory::budget::MemoryBudget;
use crate::security::access::Access;
use crate::transport::security::Remote;
use crate::transport::socket::Socket;

/// Under memory pressure, a response that stays unread for this long is dropped.
const UNREAD_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Serves a connection's calls. A call with a token uses a clone with the token's identity.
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
    pub(crate) info: Arc<ConnectionInfo>,
    pub(crate) _registration: Registration,
    /// The client's permissions at connection time.
    pub(crate) access: Access,
    /// The owner of the client's sessions, unless it has a token.
    pub(crate) client: Owner,
    /// Closes the streams before the connection closes, which waits for them.
    pub(crate) stop: CancellationToken,
    /// Forwards writes for clients that cannot reach the leader.
    pub(crate) forwarder: Arc<Forwarder>,
    /// Serves etcd's API, if the state machine is the key-value store.
    pub(crate) etcd: Option<Backend>,
    pub(crate) pages: PageQueries,
    pub(crate) dismissal: Dismissal,
}

/// A `raft.v1.ManagementRpc` method.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Method {
    Propose,
    Query,
    OpenSession,
}

impl Handler for Calls {
    type Route = &'static Route;
    type Method = Method;
    type Outcome = ReplyMessage;

    fn admit(
        &self,
        path: &str,
        headers: &HeaderMap,
    ) -> Result<(Self::Route, Admission<Self>), Status> {
        let route = self.route(path)?;
        self.connection.count(route);
        Ok((route, self.admission(route, headers)?))
    }

    fn dispatch(&self, route: Self::Route, head: &mut Parts) -> Dispatch<Method> {
        let bytes_max = match route.limit {
            Limit::Port => None,
            Limit::Etcd => Some(self.connection.backend().message_bytes_max()),
            Limit::Short => Some(Backend::SHORT_MESSAGE_BYTES_MAX),
        };
        // This check is for the clients in the cluster file. For users, the store checks the keys.
        let check = if self.identity.is_listed() {
            self.connection.access.message_check(&route.requirement)
        } else {
            None
        };
        let is_exempt = matches!(route.budget, Budget::Exempt);
        Dispatch { target: self.target(route, head), bytes_max, is_exempt, check }
    }

    fn overloaded(&self, route: Self::Route) -> Result<Bytes, Status> {
        self.connection.overloaded(route)
    }

    fn start(
        &self,
        method: Method,
        message: Bytes,
        _permit: &mut Permit,
        responder: Responder<ReplyMessage>,
    ) -> Result<(), Status> {
        submit(
            &self.connection.context,
            &self.owner(),
            Some(Sender { identity: &self.identity, connection: &self.connection.info }),
            method,
            message,
            responder,
        )
    }

    fn respond(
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
}

impl ClientConnection {
    /// The backend for an admitted call to an etcd method.
    pub(super) fn backend(&self) -> &Backend {
        self.etcd.as_ref().expect("without the store, no etcd method is admitted")
    }

    /// Counts a call, unless it only observes or manages the cluster, as `usage` itself does.
    fn count(&self, route: &Route) {
        if route.audience == Audience::Applications || route.api == Api::Etcd {
            self.info.count_requests(1);
        }
        if route.path == "/etcdserverpb.Lease/LeaseGrant" {
            self.info.leases.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        }
    }

    /// Follows the client's entry in the cluster file, until it loses a permission.
    async fn permission_lost(&self) {
        let Self { context, remote, .. } = self;
        let mut former = self.access.clone();
        loop {
            context.access_changed(remote, &former).await;
            let access = context.access_of(remote);
            if context.node.security.is_stale(remote) || !access.includes(&former) {
                return;
            }
            let identity = access.identity(context.node.config.auth.trusts_certificates);
            self.info.extended_identity.send_replace(Some(identity));
            former = access;
        }
    }

    /// Resolves once the client has gained a permission in the cluster file.
    fn permission_gained(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut extended = self.info.extended_identity.subscribe();
        async move { drop(extended.wait_for(Option::is_some).await) }
    }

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

    /// The hooks of this handler's connection.
    pub(super) fn callbacks(&self, socket: &Socket) -> Callbacks {
        let ClientConnection { context, remote, etcd, dismissal, .. } = &*self.connection;
        let connection = Arc::clone(&self.connection);
        let renewal = async move {
            tokio::select! {
                () = connection.dismissal.drain() => (),
                () = connection.permission_gained() => (),
            }
        };
        let connection = Arc::clone(&self.connection);
        let revocation = async move {
            // Permissions in the cluster file only apply to clients with a certificate.
            tokio::select! {
                biased;
                () = connection.dismissal.close() => (),
                () = connection.permission_lost(), if connection.remote.certificate.is_some() => (),
            }
            // The streams must not wait for the connection to drain.
            connection.stop.cancel();
        };
        let http = etcd.is_some().then(|| {
            let calls = self.clone();
            HttpHandler::new(socket.http_version(), move |request| {
                pages::respond(calls.clone(), request)
            })
        });
        let budget = Arc::clone(&context.node.budget);
        let response_budget = Arc::clone(&budget);
        Callbacks {
            // The clients of a custom state machine look for the leader instead of balancing.
            readiness: etcd.as_ref().and_then(|_| dismissal.handshake(context)),
            renewal: Some(renewal.boxed()),
            revocation: Some(revocation.boxed()),
            eviction: Some(Box::pin(async move { budget.gauge.eviction().await })),
            response_eviction: Some(Box::new(move || {
                response_eviction(Arc::clone(&response_budget)).boxed()
            })),
            on_close: Some(context.node.close_logger(remote)),
            http,
            thread: socket.thread(),
        }
    }

    fn target(&self, route: &Route, head: &mut Parts) -> Target<Method> {
        match route.served_by {
            ServedBy::FastPath(method)
                if raft_rpc::header(&head.headers, pb::FORWARD).is_none() =>
            {
                Target::Method { method, is_read: matches!(method, Method::Query) }
            }
            ServedBy::WriteStream => Target::Stream(self.stream_handler::<Write>()),
            ServedBy::ReadStream => Target::Stream(self.stream_handler::<Read>()),
            ServedBy::EtcdKv(method) => Target::Unary(self.connection.backend().kv_handler(
                method,
                &head.headers,
                &self.identity,
                &self.connection.info,
                self.admission_delay,
            )),
            ServedBy::FastPath(_) | ServedBy::Tonic => {
                self.describe(&mut head.extensions);
                Target::Tonic
            }
            ServedBy::TonicStream => {
                self.describe(&mut head.extensions);
                Target::TonicStream
            }
        }
    }

    /// Tells a tonic service about the client.
    fn describe(&self, call: &mut Extensions) {
        call.insert(self.owner());
        call.insert(Arc::clone(&self.connection.forwarder));
        call.insert(self.client());
        if let Some(etcd) = &self.connection.etcd {
            call.insert(etcd.clone());
        }
    }

    /// Serves a request stream until the node stops or the client's identity becomes invalid.
    fn stream_handler<R: StreamedRequest>(&self) -> StreamHandler {
        let ClientConnection { context, stop, etcd, .. } = &*self.connection;
        let context = context.clone();
        let client = self.owner();
        let sender = (self.identity.clone(), Arc::clone(&self.connection.info));
        let stop = stop.clone();
        // The stream checks each request against the permissions that it has started with.
        let outdated = self.connection.permission_gained();
        let lost = etcd.as_ref().map(|etcd| etcd.identity_ends(self.client()));
        let token = etcd.clone().zip(self.token);
        let stop = async move {
            tokio::select! {
                () = stop.cancelled() => (),
                () = outdated => (),
                Some(()) = OptionFuture::from(lost) => (),
            }
        };
        StreamHandler::new(|stream| {
            RequestStream::<R>::new(context, client, Some(sender), stream, stop)
                .with_token(token)
                .serve()
        })
    }

    fn client(&self) -> Client {
        Client {
            identity: self.identity.clone(),
            identity_without_users: self.connection.identity(),
            token: self.token,
            connection: Arc::clone(&self.connection.info),
            stop: self.connection.stop.clone(),
            admission_delay: self.admission_delay,
        }
    }

    fn owner(&self) -> Owner {
        owners::from_token(&self.identity).unwrap_or_else(|| self.connection.client.clone())
    }
}

/// Resolves when an unread response must be dropped.
async fn response_eviction(budget: Arc<MemoryBudget>) {
    sleep(UNREAD_RESPONSE_TIMEOUT).await;
    while budget.gauge.free() > 0 {
        sleep(UNREAD_RESPONSE_TIMEOUT / 4).await;
    }
}

/// Submits a call from `sender` to the event loop. Calls on the peer port have no `identity`.
pub(super) fn submit(
    context: &ServiceContext,
    sender: &Owner,
    identity: Option<Sender<'_>>,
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
        Method::OpenSession => {
            let request =
                ForwardedRequest::decode(message).map_err(|error| decode_error(&error))?;
            let client = owners::from_request(&request, sender);
            Ok(Write {
                client,
                kind: RequestKind::OpenSession,
                delay_max: owners::delay_max(&request),
            }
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
        Method::OpenSession => raft_rpc::put(&context.open_session_response(result)?, out),
        Method::Query => raft_rpc::put(&context.query_response(result)?, out),
    }
    Ok(())
}

fn decode_error(error: &prost::DecodeError) -> Status {
    Status::internal(error.to_string())
}
