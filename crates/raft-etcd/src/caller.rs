//! What the services know about a call besides its message.

use std::time::Duration;

use raft_kv::auth::Identity;
use raft_rpc::{Received, header, timeout_of};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::HeaderMap;

/// How long a node tries a request without a timeout. This outlasts a stall of the disks and the election after it. Without
/// any limit, the client of a member that is cut off would never ask another. etcd waits 5 s and two election timeouts.
pub(crate) const TIME_LIMIT: Duration = Duration::from_secs(30);

/// The maximum time for a request with a longer timeout.
const TIMEOUT_MAX: Duration = Duration::from_hours(1);

/// A node gives up a request this time before its timeout, or a tenth of the timeout before it, so that
/// the caller still learns the reason.
const MARGIN_MAX: Duration = Duration::from_millis(100);

/// The client of a call. The node adds it to the extensions of the call.
#[derive(Clone, Debug)]
pub struct Client {
    /// Who the client is.
    pub identity: Identity,
    /// Ends streams and waiting calls when the node stops, and when certificates or the cluster file change.
    pub stop: CancellationToken,
}

/// The properties of a call.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) identity: Identity,
    /// See [`Client::stop`].
    pub(crate) stop: CancellationToken,
    /// When the node gives up a unary call. The requests of a stream need deadlines of their own.
    pub(crate) until: Instant,
    /// Whether the call has the metadata `hasleader`.
    pub(crate) requires_leader: bool,
}

impl Caller {
    /// The caller of a call that tonic serves. An unknown client has no rights.
    pub(crate) fn of<T>(request: &tonic::Request<T>) -> Self {
        let Client { identity, stop } = request.extensions().get().cloned().unwrap_or_else(|| {
            Client { identity: Identity::Invalid, stop: CancellationToken::new() }
        });
        let headers = request.metadata().as_ref();
        Self { identity, stop, until: until_of(request), requires_leader: requires_leader(headers) }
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
    timeout_of(headers).map_or(TIME_LIMIT, |timeout| {
        let timeout = timeout.min(TIMEOUT_MAX);
        timeout.saturating_sub(MARGIN_MAX.min(timeout / 10))
    })
}

pub(crate) fn requires_leader(headers: &HeaderMap) -> bool {
    header(headers, "hasleader").is_some_and(|value| value == "true")
}
