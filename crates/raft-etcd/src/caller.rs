//! What the services know about a call besides its message.

use std::net::SocketAddr;
use std::time::Duration;

use raft_kv::auth::{Auth, Identity};
use raft_rpc::{Received, header, timeout_of};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::HeaderMap;

use crate::TokenHash;

/// How long a node tries a request that has no timeout. The limit outlasts a disk stall and the
/// following election. Without a limit, the client of a partitioned member would never try another
/// member. etcd waits 5 s plus two election timeouts.
pub(crate) const TIME_LIMIT: Duration = Duration::from_secs(30);

/// A longer timeout of a request is cut to this time.
const TIMEOUT_MAX: Duration = Duration::from_hours(1);

/// A node gives up a request shortly before its timeout, so that the client still learns the
/// reason. The margin is a tenth of the timeout, up to this maximum.
const MARGIN_MAX: Duration = Duration::from_millis(100);

/// The client of a call. The node adds it to the extensions of the call.
#[derive(Clone, Debug)]
pub struct Client {
    /// Who the client is.
    pub identity: Identity,
    /// Who the client is while authentication is disabled.
    pub identity_without_users: Identity,
    /// The token that has identified the client.
    pub token: Option<TokenHash>,
    /// The other end of the connection, if it uses TCP.
    pub address: Option<SocketAddr>,
    /// Ends streams and waiting calls when the node stops, and when certificates or the cluster file change.
    pub stop: CancellationToken,
}

/// The properties of a call.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) client: Client,
    /// When the node gives up a unary call. The requests of a stream need deadlines of their own.
    pub(crate) deadline: Instant,
    /// Whether the call has the metadata `hasleader`.
    pub(crate) requires_leader: bool,
}

impl Client {
    /// The client's identity under `auth`, which can change while a stream is open.
    pub(crate) fn identity_in(&self, auth: &Auth) -> &Identity {
        if auth.is_enabled() { &self.identity } else { &self.identity_without_users }
    }

    /// A client without a token, which is the same with and without authentication.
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
    /// The caller of a call that tonic serves. An unknown client has no rights.
    pub(crate) fn of<T>(request: &tonic::Request<T>) -> Self {
        let unknown = || Client::new(Identity::Invalid, CancellationToken::new());
        Self {
            client: request.extensions().get().cloned().unwrap_or_else(unknown),
            deadline: until_of(request),
            requires_leader: requires_leader(request.metadata().as_ref()),
        }
    }
}

/// The time at which a node gives up a call that tonic serves.
pub fn until_of<T>(request: &tonic::Request<T>) -> Instant {
    let received = request.extensions().get::<Received>();
    let received = received.map_or_else(Instant::now, |received| received.0.into());
    received + time_limit(request.metadata().as_ref())
}

/// How long a node tries a call with these headers.
pub fn time_limit(headers: &HeaderMap) -> Duration {
    let Some(timeout) = timeout_of(headers) else { return TIME_LIMIT };
    let timeout = timeout.min(TIMEOUT_MAX);
    timeout.saturating_sub(MARGIN_MAX.min(timeout / 10))
}

pub(crate) fn requires_leader(headers: &HeaderMap) -> bool {
    header(headers, "hasleader").is_some_and(|value| value == "true")
}
