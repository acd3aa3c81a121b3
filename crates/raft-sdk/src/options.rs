//! Client options.

use std::time::Duration;

use crate::Observer;
use crate::trace::Tracer;

/// The longest duration that the client uses. A much longer one would overflow the clock.
const DURATION_MAX: Duration = Duration::from_hours(365 * 24);

/// Caps a caller's duration, so that it is safe to multiply and to add to the clock.
pub fn capped(duration: Duration) -> Duration {
    duration.min(DURATION_MAX)
}

/// Endpoints, timeouts and retry settings.
///
/// The client caps these durations and all other timeouts at one year, so [`Duration::MAX`]
/// effectively disables a timeout.
///
/// Set fields with `Options { connections: 2, ..Options::new(endpoints) }`, because later versions
/// may add more.
#[derive(Clone, Debug)]
pub struct Options {
    /// Some of the cluster's client addresses, as `host:port`. The client discovers the rest.
    pub endpoints: Vec<String>,
    /// The cluster's name. The client ignores nodes of other clusters. Without a name, the client
    /// accepts any cluster.
    pub cluster: Option<String>,
    /// Connections to each node. All small requests share the first connection, and large requests
    /// use the others.
    pub connections: usize,
    /// How long to wait for a response before retrying. A late response to the earlier attempt is
    /// still accepted. The timeout doubles each time an attempt on the leader times out, to avoid a
    /// retry storm on a slow cluster.
    pub attempt_timeout: Duration,
    /// The default timeout for an operation, including retries.
    pub operation_timeout: Duration,
    /// The TCP connect timeout. It must exceed a round trip, and should be shorter than
    /// `attempt_timeout`, so that a write that cannot connect is reported as failed rather than
    /// unknown.
    pub connect_timeout: Duration,
    /// The initial backoff. Later delays double, with jitter. Right after losing the leader, the
    /// client briefly searches five times as often.
    pub backoff_min: Duration,
    /// The maximum backoff between attempts.
    pub backoff_max: Duration,
    /// Whether writes over 4 KiB are also multiplexed on their connection's shared stream. Smaller
    /// writes always are. This does not affect any guarantees, but small writes may be queued
    /// behind large ones.
    pub pipelined: bool,
    /// Receives every attempt.
    pub observer: Option<Observer>,
    /// Receives every step, including the search for the leader.
    #[doc(hidden)]
    pub tracer: Option<Tracer>,
}

impl Options {
    /// The defaults, for these endpoints.
    pub fn new(endpoints: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            cluster: None,
            connections: 1,
            attempt_timeout: Duration::from_secs(1),
            operation_timeout: Duration::from_secs(5),
            connect_timeout: Duration::from_millis(750),
            backoff_min: Duration::from_millis(5),
            backoff_max: Duration::from_millis(100),
            pipelined: false,
            observer: None,
            tracer: None,
        }
    }

    /// Caps all durations.
    #[doc(hidden)]
    #[must_use]
    pub fn capped(self) -> Self {
        Self {
            attempt_timeout: capped(self.attempt_timeout),
            operation_timeout: capped(self.operation_timeout),
            connect_timeout: capped(self.connect_timeout),
            backoff_min: capped(self.backoff_min),
            backoff_max: capped(self.backoff_max),
            ..self
        }
    }
}
