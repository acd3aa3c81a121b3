//! Operation tracing: reports each request, its outcome and each backoff to the application.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use raft_api::pb;
use tokio::time::Instant;

use crate::Fault;
use crate::identity::NodeIdentity;

/// A step of an operation, reported on completion.
#[derive(Clone, Debug)]
pub enum Step<'a> {
    /// The client sent a request to a node.
    Asked {
        /// The node's client address.
        addr: &'a str,
        /// A short name of the request.
        what: &'static str,
        /// How long the client waited for the response.
        took: Duration,
        /// The outcome.
        outcome: Outcome<'a>,
    },
    /// The client backs off for this long before the next attempt.
    Pause(Duration),
    /// A node redirected the client to the leader.
    Follow {
        /// The leader's ID.
        node: u64,
        /// The leader's client address.
        addr: &'a str,
    },
}

/// The outcome of a request to a node.
#[derive(Clone, Debug)]
pub enum Outcome<'a> {
    /// The node responded. Contains a summary of the response.
    Answered(String),
    /// The node did not respond, or rejected the request.
    Failed(&'a Fault),
    /// The client stopped waiting, because another node responded or the deadline passed.
    GivenUp,
}

/// A callback invoked after every step. It runs inline, so it must be fast.
#[derive(Clone)]
pub struct Tracer(Arc<dyn Fn(&Step<'_>) + Send + Sync>);

impl Tracer {
    /// Wraps a callback.
    pub fn new(trace: impl Fn(&Step<'_>) + Send + Sync + 'static) -> Self {
        Self(Arc::new(trace))
    }

    pub(crate) fn notify(&self, step: &Step<'_>) {
        (self.0)(step);
    }
}

impl fmt::Debug for Tracer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Tracer")
    }
}

/// An in-flight request. Dropping the span without ending it reports the request as abandoned.
pub(crate) struct Span<'a> {
    /// The tracer, and the start of the request. Without a tracer, the client does not read the
    /// clock.
    tracing: Option<(&'a Tracer, Instant)>,
    addr: &'a str,
    what: &'static str,
}

impl<'a> Span<'a> {
    pub(crate) fn start(tracer: Option<&'a Tracer>, addr: &'a str, what: &'static str) -> Self {
        Self { tracing: tracer.map(|tracer| (tracer, Instant::now())), addr, what }
    }

    pub(crate) fn end<T>(
        mut self,
        response: Result<&T, &Fault>,
        summary: impl FnOnce(&T) -> String,
    ) {
        if let Some((tracer, started_at)) = self.tracing.take() {
            let outcome = match response {
                Ok(response) => Outcome::Answered(summary(response)),
                Err(fault) => Outcome::Failed(fault),
            };
            self.notify(tracer, started_at, outcome);
        }
    }

    fn notify(&self, tracer: &Tracer, started_at: Instant, outcome: Outcome<'_>) {
        let took = started_at.elapsed();
        tracer.notify(&Step::Asked { addr: self.addr, what: self.what, took, outcome });
    }
}

impl Drop for Span<'_> {
    fn drop(&mut self) {
        if let Some((tracer, started_at)) = self.tracing {
            self.notify(tracer, started_at, Outcome::GivenUp);
        }
    }
}

/// Responses in which a node describes itself or its cluster.
pub(crate) trait TracedResponse {
    /// A short name of the request.
    const REQUEST_NAME: &'static str;

    /// A summary of the response.
    fn summary(&self) -> String;
}

impl TracedResponse for pb::GetLeaderResponse {
    const REQUEST_NAME: &'static str = "leader";

    fn summary(&self) -> String {
        let Self { leader_id, leader_addr, term, node_id, .. } = self;
        match *leader_id {
            _ if self.removed => format!("n{node_id} was removed"),
            0 => format!("n{node_id} has no leader, term {term}"),
            id if id == *node_id => format!("n{id} itself, term {term}"),
            id => format!("n{id} at {leader_addr}, term {term}"),
        }
    }
}

impl TracedResponse for pb::GetConfigurationResponse {
    const REQUEST_NAME: &'static str = "members";

    fn summary(&self) -> String {
        crate::internal::health::names(self.members.iter().map(|member| member.id))
    }
}

impl TracedResponse for pb::StatusResponse {
    const REQUEST_NAME: &'static str = "status";

    fn summary(&self) -> String {
        format!("n{} at index {}, term {}", self.node_id, self.applied_index, self.term)
    }
}

impl NodeIdentity {
    /// A summary of the identity.
    pub(crate) fn summary(&self) -> String {
        format!("n{} of {}", self.node, self.cluster)
    }
}
