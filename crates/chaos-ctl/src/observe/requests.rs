//! Status requests with adaptive timeouts, which distinguish a slow node from a silent
//! (unresponsive) one.
//!
//! On a busy machine, a healthy node may take a second to respond, and a poll must wait for it. A
//! paused node never responds, and must not delay every poll that long. Polls therefore use a short
//! timeout for nodes known to be silent. The request stays in flight after the poll, and a late
//! response shows that the node is back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::NodeId;
use crate::system::status::NodeReport;

/// The status request timeout. A node that exceeds it is marked as silent.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a poll waits for a silent node.
pub(crate) const SILENT_NODE_TIMEOUT: Duration = Duration::from_millis(100);

/// The in-flight requests, and the silent nodes.
#[derive(Debug, Default)]
pub(super) struct Requests {
    open: Mutex<JoinSet<()>>,
    silence: Arc<Mutex<Silence>>,
}

/// Whether each node is silent, and as of when.
#[derive(Debug, Default)]
struct Silence(BTreeMap<NodeId, (bool, Instant)>);

impl Silence {
    /// Ignores an observation that is older than the recorded one.
    fn record(&mut self, id: NodeId, is_silent: bool, as_of: Instant) {
        if self.0.get(&id).is_none_or(|(_, known_as_of)| *known_as_of <= as_of) {
            self.0.insert(id, (is_silent, as_of));
        }
    }

    fn contains(&self, id: NodeId) -> bool {
        self.0.get(&id).is_some_and(|(is_silent, _)| *is_silent)
    }
}

impl Requests {
    /// Treats a node as silent until it responds to a later request.
    pub(super) fn expect_silence(&self, id: NodeId) {
        self.silence.lock().record(id, true, Instant::now());
    }

    /// Sends a request to a node, and waits at most `wait_max` for its response. The error says why
    /// there is none.
    pub(super) async fn send(
        &self,
        id: NodeId,
        request: impl Future<Output = Result<NodeReport, tonic::Status>> + Send + 'static,
        wait_max: Duration,
    ) -> Result<NodeReport, String> {
        let wait =
            if self.silence.lock().contains(id) { SILENT_NODE_TIMEOUT } else { REQUEST_TIMEOUT };
        let wait = wait.min(wait_max);
        let response = self.spawn(id, request);
        let response = if wait < REQUEST_TIMEOUT {
            timeout(wait, response).await.ok().and_then(Result::ok)
        } else {
            // No timeout is needed here: the request has its own, and marks the node as silent
            // before the next poll.
            response.await.ok()
        };
        match response {
            Some(Ok(report)) => Ok(report),
            Some(Err(status)) if status.code() == tonic::Code::Unavailable => {
                Err("not reachable".into())
            }
            Some(Err(status)) => Err(status.message().to_owned()),
            None => Err(format!("no response within {} ms", wait.as_millis())),
        }
    }

    /// Starts a request. The channel closes without a response if the request times out.
    fn spawn(
        &self,
        id: NodeId,
        request: impl Future<Output = Result<NodeReport, tonic::Status>> + Send + 'static,
    ) -> oneshot::Receiver<Result<NodeReport, tonic::Status>> {
        let (sender, receiver) = oneshot::channel();
        let silence = Arc::clone(&self.silence);
        let sent = Instant::now();
        let mut open = self.open.lock();
        while open.try_join_next().is_some() {}
        open.spawn(async move {
            let Ok(response) = timeout(REQUEST_TIMEOUT, request).await else {
                return silence.lock().record(id, true, sent);
            };
            // An error, such as a refused connection, does not show that the node is serving.
            if response.is_ok() {
                silence.lock().record(id, false, sent);
            }
            drop(sender.send(response));
        });
        receiver
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use chaos_files::states::Role;
    use test_support::until;

    use super::*;

    const NODE: NodeId = NodeId(1);

    async fn slow_response() -> Result<NodeReport, tonic::Status> {
        tokio::time::sleep(2 * SILENT_NODE_TIMEOUT).await;
        Ok(NodeReport::with_role(Role::Leader))
    }

    async fn poll_without_response(requests: &Requests) -> String {
        requests.send(NODE, pending(), Duration::MAX).await.unwrap_err()
    }

    #[tokio::test(start_paused = true)]
    async fn a_poll_waits_for_a_slow_node() {
        let requests = Requests::default();
        requests.send(NODE, slow_response(), Duration::MAX).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_hangs_delays_only_one_poll() {
        let requests = Requests::default();
        assert_eq!(poll_without_response(&requests).await, "no response within 2000 ms");
        assert_eq!(poll_without_response(&requests).await, "no response within 100 ms");
    }

    #[tokio::test(start_paused = true)]
    async fn a_late_response_ends_the_silence() {
        let requests = Requests::default();
        requests.expect_silence(NODE);
        until("a poll that gets the response", async || {
            requests.send(NODE, slow_response(), Duration::MAX).await
        })
        .await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_response_from_before_a_pause_does_not_end_the_silence() {
        let requests = Requests::default();
        let response = requests.spawn(NODE, slow_response());
        tokio::time::sleep(Duration::from_millis(1)).await;
        requests.expect_silence(NODE);
        response.await.unwrap().unwrap();
        assert_eq!(poll_without_response(&requests).await, "no response within 100 ms");
    }
}
