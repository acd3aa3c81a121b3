//! Reports the steps of operations to the application: each request to a node, its outcome, and the
//! pauses between requests.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use raft_api::pb;
use tokio::time::Instant;

use crate::cause::NodeFault;
use crate::{Fault, NodeIdentity};

/// A step of an operation. The client reports it when it ends.
#[derive(Clone, Debug)]
pub enum Step<'a> {
    /// The client sent a request to a node.
    Asked {
        /// The node's client address.
        addr: &'a str,
        /// A short name of the request.
        what: &'static str,
        /// How long the client waited for the answer.
        took: Duration,
        /// The outcome.
        outcome: Outcome<'a>,
    },
    /// The client waits for this time before the next attempt.
    Pause(Duration),
    /// A node refused the request and named the leader, which the client asks next.
    Follow {
        /// The leader's id.
        node: u64,
        /// The leader's client address.
        addr: &'a str,
    },
}

/// The outcome of a request to a node.
#[derive(Clone, Debug)]
pub enum Outcome<'a> {
    /// The node answered. Contains a summary of the answer.
    Answered(String),
    /// The node did not answer or refused.
    Failed(&'a Fault),
    /// The client stopped waiting, because another node had answered or the time limit had passed.
    GivenUp,
}

/// A function that the client calls after every step. It must be fast, because the operation waits
/// for it.
#[derive(Clone)]
pub struct Tracer(Arc<dyn Fn(&Step<'_>) + Send + Sync>);

impl Tracer {
    /// Calls this function.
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

/// A request to a node, until it ends. If the span is dropped earlier, the client has given up the
/// request.
pub(crate) struct Span<'a> {
    /// The tracer, and the start of the request. Without a tracer, the client does not read the
    /// clock.
    tracing: Option<(&'a Tracer, Instant)>,
    addr: &'a str,
    what: &'static str,
}

impl<'a> Span<'a> {
    pub(crate) fn begin(tracer: Option<&'a Tracer>, addr: &'a str, what: &'static str) -> Self {
        Self { tracing: tracer.map(|tracer| (tracer, Instant::now())), addr, what }
    }

    pub(crate) fn end<T>(
        mut self,
        answer: Result<&T, &NodeFault>,
        summary: impl FnOnce(&T) -> String,
    ) {
        if let Some((tracer, began)) = self.tracing.take() {
            let outcome = match answer {
                Ok(answer) => Outcome::Answered(summary(answer)),
                Err(fault) => Outcome::Failed(fault),
            };
            self.notify(tracer, began, outcome);
        }
    }

    fn notify(&self, tracer: &Tracer, began: Instant, outcome: Outcome<'_>) {
        let took = began.elapsed();
        tracer.notify(&Step::Asked { addr: self.addr, what: self.what, took, outcome });
    }
}

impl Drop for Span<'_> {
    fn drop(&mut self) {
        if let Some((tracer, began)) = self.tracing {
            self.notify(tracer, began, Outcome::GivenUp);
        }
    }
}

/// Answers in which a node describes itself or its cluster.
pub(crate) trait TracedAnswer {
    /// A short name of the request.
    const WHAT: &'static str;

    /// A summary of the answer.
    fn summary(&self) -> String;
}

impl TracedAnswer for pb::GetLeaderResponse {
    const WHAT: &'static str = "leader";

    fn summary(&self) -> String {
        let Self { leader_id, leader_addr, term, node_id, .. } = self;
        match *leader_id {
            _ if self.removed => format!("n{node_id} was removed"),
            0 => format!("n{node_id} knows no leader, term {term}"),
            id if id == *node_id => format!("n{id} itself, term {term}"),
            id => format!("n{id} at {leader_addr}, term {term}"),
        }
    }
}

impl TracedAnswer for pb::GetConfigurationResponse {
    const WHAT: &'static str = "members";

    fn summary(&self) -> String {
        crate::health::names(self.members.iter().map(|member| member.id))
    }
}

impl TracedAnswer for pb::StatusResponse {
    const WHAT: &'static str = "status";

    fn summary(&self) -> String {
        format!("n{} at index {}, term {}", self.node_id, self.applied_index, self.term)
    }
}

impl NodeIdentity {
    /// A summary of the identity.
    pub(crate) fn summary(&self) -> String {
        let Self { cluster, node, .. } = self;
        if cluster.is_empty() { "no identity".to_owned() } else { format!("n{node} of {cluster}") }
    }
}
