//! Per-call context: client identity, deadline and metadata.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use raft_kv::auth::Identity;
use raft_kv::request::Author;
use raft_rpc::{Received, header, timeout_of};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::HeaderMap;

use crate::{ConnectionInfo, TokenHash};

/// The default request timeout. It is long enough for a disk stall and the subsequent election.
/// Without it, the client of a partitioned member would never try another member.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// etcd's request timeout is this long, plus two election timeouts.
const ETCD_TIMEOUT_BASE: Duration = Duration::from_secs(5);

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
    /// The call's connection.
    pub connection: Arc<ConnectionInfo>,
    /// Cancels streams and blocking calls before their connection closes.
    pub stop: CancellationToken,
    /// How long the call waited to be authorized.
    pub admission_delay: Duration,
}

/// The deadlines of a write. They only differ if the client has set no deadline.
///
/// Such a client may have given up unnoticed, and written a newer value through another member. A
/// node therefore sends the write no later than etcd would. This includes retries, because the
/// earlier attempts may have been lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteDeadline {
    /// The deadline for sending the write to a leader.
    pub send: Instant,
    /// The deadline for the response of a leader that has the write.
    pub response: Instant,
}

/// The context of a call.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) client: Client,
    /// The deadline of a unary call. Requests on a stream need separate deadlines.
    pub(crate) deadline: Instant,
    pub(crate) write_deadline: WriteDeadline,
    /// Whether the call carries etcd's `hasleader` metadata, which asks the node to fail the call
    /// if it has no leader.
    pub(crate) requires_leader: bool,
}

impl Client {
    /// A client without a token. Its identity is the same whether or not authentication is enabled.
    pub(crate) fn new(identity: Identity, stop: CancellationToken) -> Self {
        Self {
            identity_without_users: identity.clone(),
            identity,
            token: None,
            connection: Arc::default(),
            stop,
            admission_delay: Duration::ZERO,
        }
    }

    /// The client of a tonic request. An unknown client has no permissions.
    pub fn of<T>(request: &tonic::Request<T>) -> Self {
        let unknown = || Self::new(Identity::Invalid, CancellationToken::new());
        request.extensions().get().cloned().unwrap_or_else(unknown)
    }

    /// The author of the client's commands.
    pub fn author(&self) -> Author {
        self.connection.author(&self.identity)
    }
}

impl WriteDeadline {
    /// The deadlines of a tonic request whose message has just arrived.
    pub fn from_request<T>(request: &tonic::Request<T>, election_timeout: Duration) -> Self {
        let client = request.extensions().get::<Client>();
        let admission_delay = client.map_or(Duration::ZERO, |client| client.admission_delay);
        let timeout = send_timeout(request.metadata().as_ref(), election_timeout, admission_delay);
        Self::new(until_of(request), timeout)
    }

    /// Starts the [`send_timeout`]. As in etcd, it excludes the time to upload the message.
    pub fn new(response: Instant, send_timeout: Option<Duration>) -> Self {
        let send = send_timeout.map_or(response, |timeout| response.min(Instant::now() + timeout));
        Self { send, response }
    }

    /// The deadlines of a write that has just arrived on a stream.
    pub(crate) fn for_stream(election_timeout: Duration) -> Self {
        Self::new(Instant::now() + DEFAULT_TIMEOUT, Some(etcd_timeout(election_timeout)))
    }
}

impl From<Instant> for WriteDeadline {
    fn from(deadline: Instant) -> Self {
        Self { send: deadline, response: deadline }
    }
}

impl Caller {
    /// Extracts the caller from a tonic request.
    pub(crate) fn from_request<T>(request: &tonic::Request<T>, election_timeout: Duration) -> Self {
        let write_deadline = WriteDeadline::from_request(request, election_timeout);
        Self {
            client: Client::of(request),
            deadline: write_deadline.response,
            write_deadline,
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

/// The time left to send a write to a leader, or `None` if the client has set its own deadline.
pub fn send_timeout(
    headers: &HeaderMap,
    election_timeout: Duration,
    admission_delay: Duration,
) -> Option<Duration> {
    let remaining = etcd_timeout(election_timeout).saturating_sub(admission_delay);
    timeout_of(headers).is_none().then_some(remaining)
}

fn etcd_timeout(election_timeout: Duration) -> Duration {
    ETCD_TIMEOUT_BASE + 2 * election_timeout
}

pub(crate) fn requires_leader(headers: &HeaderMap) -> bool {
    header(headers, "hasleader").is_some_and(|value| value == "true")
}
