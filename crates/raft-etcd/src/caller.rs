//! Per-call context: client identity, deadline and metadata.

use std::net::SocketAddr;
use std::time::Duration;

use raft_kv::auth::{Auth, Identity};
use raft_rpc::{Received, header, timeout_of};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::HeaderMap;

use crate::TokenHash;

/// The default request timeout. It is long enough for a disk stall and the subsequent election.
/// Without it, the client of a partitioned member would never try another member. etcd waits 5 s
/// plus two election timeouts.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// The cap on request timeouts.
const TIMEOUT_MAX: Duration = Duration::from_hours(1);

/// A node abandons a request shortly before its deadline, so that the client still receives the
/// reason. The margin is a tenth of the timeout, up to this maximum.
const DEADLINE_MARGIN_MAX: Duration = Duration::from_millis(100);

/// The client making a call. The node adds it to the request extensions.
#[derive(Clone, Debug)]
pub struct Client {
    /// The client's identity.
    pub identity: Identity,
    /// The client's identity while authentication is disabled.
    pub identity_without_users: Identity,
    /// The token that authenticated the client.
    pub token: Option<TokenHash>,
    /// The remote address, for a TCP connection.
    pub address: Option<SocketAddr>,
    /// Cancels streams and blocking calls on shutdown, and when certificates or the cluster file
    /// change.
    pub stop: CancellationToken,
}

/// The context of a call.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) client: Client,
    /// The deadline of a unary call. Requests on a stream need separate deadlines.
    pub(crate) deadline: Instant,
    /// Whether the call carries etcd's `hasleader` metadata, which asks the node to fail the call
    /// if it has no leader.
    pub(crate) requires_leader: bool,
}

impl Client {
    /// The client's identity under `auth`, which can change while a stream is open.
    pub(crate) fn identity_in(&self, auth: &Auth) -> &Identity {
        if auth.is_enabled() { &self.identity } else { &self.identity_without_users }
    }

    /// A client without a token. Its identity is the same whether or not authentication is enabled.
    pub(crate) fn new(identity: Identity, stop: CancellationToken) -> Self {
        Self {
            identity_without_users: identity.clone(),
            identity,
            token: None,
            address: None,
            stop,
        }
    }
}

impl Caller {
    /// Extracts the caller from a tonic request. An unknown client has no permissions.
    pub(crate) fn from_request<T>(request: &tonic::Request<T>) -> Self {
        let unknown = || Client::new(Identity::Invalid, CancellationToken::new());
        Self {
            client: request.extensions().get().cloned().unwrap_or_else(unknown),
            deadline: until_of(request),
            requires_leader: requires_leader(request.metadata().as_ref()),
        }
    }
}

/// The server-side deadline of a tonic request.
pub fn until_of<T>(request: &tonic::Request<T>) -> Instant {
    let received = request.extensions().get::<Received>();
    let received = received.map_or_else(Instant::now, |received| received.0.into());
    received + time_limit(request.metadata().as_ref())
}

/// The server-side timeout of a call with these headers.
pub fn time_limit(headers: &HeaderMap) -> Duration {
    let Some(timeout) = timeout_of(headers) else { return DEFAULT_TIMEOUT };
    let timeout = timeout.min(TIMEOUT_MAX);
    timeout.saturating_sub(DEADLINE_MARGIN_MAX.min(timeout / 10))
}

pub(crate) fn requires_leader(headers: &HeaderMap) -> bool {
    header(headers, "hasleader").is_some_and(|value| value == "true")
}
