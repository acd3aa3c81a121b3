//! Requests to the cluster that run in the background, through the client library.

use std::future::Future;
use std::time::Duration;

use raft_sdk::{Client, Options};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::cluster::Cluster;
use crate::exit::Failure;
use crate::plan::Fault;
use crate::system::channel;

/// An in-flight request to the cluster.
#[derive(Debug)]
pub(super) struct ClusterRequest {
    started: Instant,
    task: JoinSet<Result<(), String>>,
    /// How long the request took to succeed, or why it failed.
    outcome: Option<Result<Duration, String>>,
}

impl ClusterRequest {
    pub(super) fn spawn(
        duration: Duration,
        request: impl Future<Output = Result<(), String>> + Send + 'static,
    ) -> Self {
        let mut task = JoinSet::new();
        task.spawn(async move {
            let done = timeout(duration, request).await;
            done.unwrap_or_else(|_elapsed| Err(format!("timed out after {duration:?}")))
        });
        Self { started: Instant::now(), task, outcome: None }
    }

    /// Whether the request has succeeded or failed.
    pub(super) fn is_done(&mut self) -> bool {
        if self.outcome.is_none()
            && let Some(result) = self.task.try_join_next()
        {
            let outcome = result.unwrap_or_else(|error| Err(error.to_string()));
            self.outcome = Some(outcome.map(|()| self.started.elapsed()));
        }
        self.outcome.is_some()
    }

    pub(super) fn outcome(self) -> Result<Duration, String> {
        self.outcome.unwrap_or_else(|| Err("it did not complete".to_owned()))
    }
}

/// Whether a fault sends such a request. Only one may be in flight.
pub(super) fn sends_request(fault: &Fault) -> bool {
    matches!(fault, Fault::Membership(_) | Fault::Transfer(_))
}

/// A client with the endpoints of all members.
pub(super) fn client(cluster: &Cluster<'_>) -> Result<Client, Failure> {
    let members = cluster.nodes().members().into_iter();
    let addresses: Result<Vec<String>, _> =
        members.map(|id| cluster.node_config(id).map(|node| node.client)).collect();
    let certificate = channel::certificate(cluster.config())?;
    Ok(Client::with_certificate(Options::new(addresses?), certificate))
}
