//! The options of a client.

use std::time::Duration;

use crate::{Observer, Tracer};

/// The addresses of the cluster, and the time limits.
#[derive(Clone, Debug)]
pub struct Options {
    /// Some of the cluster's client addresses, as `host:port`. The client learns the other
    /// addresses.
    pub endpoints: Vec<String>,
    /// The cluster's name. The client ignores nodes of other clusters. Without a name, the client
    /// accepts any cluster.
    pub cluster: Option<String>,
    /// Connections to each node. All small requests share the first connection, and large requests use
    /// the others.
    pub connections: usize,
    /// The time without an answer after which the client begins the next attempt. It still accepts a late
    /// answer to the earlier attempt. The time doubles after each such attempt at the leader, so that the
    /// client does not send a slow cluster more and more repeated requests.
    pub attempt_timeout: Duration,
    /// Time limit for an operation with all its attempts, unless the call sets another limit.
    pub operation_timeout: Duration,
    /// Time limit for opening a TCP connection. It must be longer than a round trip, and should be shorter
    /// than `attempt_timeout`: a write then ends as failed, and not as unknown, if no connection opens.
    pub connect_timeout: Duration,
    /// Pause before the second attempt. The later pauses double, with jitter. A client that has just
    /// lost its leader searches five times as often for a moment.
    pub backoff_min: Duration,
    /// The longest pause between two attempts.
    pub backoff_max: Duration,
    /// Whether writes of more than 4 KiB share the stream of their connection, too. Smaller writes
    /// always do. The guarantees of a write stay the same, but a small write may then wait behind
    /// large ones.
    pub pipelined: bool,
    /// Receives every attempt.
    pub observer: Option<Observer>,
    /// Receives every step, including the search for the leader.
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
}
