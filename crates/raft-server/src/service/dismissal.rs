//! Applies the node's [`ClientPolicy`] to a client connection.
//!
//! A failed connection is the only signal on which every client moves to another member. Some retry
//! an error at the same member, and some wait for a handshake forever.
//!
//! Most gRPC libraries send nothing before the server's half of the HTTP/2 handshake, so a node
//! that does not accept applications closes their connections. `raft-client` and HTTP/1 clients
//! send their request at once, so the node can tell whether they are operators.
//!
//! A node that only discourages clients delays the handshake. A library with several addresses
//! tries the next one after 250 ms (Happy Eyeballs), and one with a single address gets through.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use raft_replica::driver::ClientPolicy;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::ServiceContext;
use super::route_table::{Api, Audience, Route};

/// How long a new connection may wait for the node to accept it, and has to send a request. Before
/// the node closes it, that is at least an election timeout.
const HANDSHAKE_GRACE: Duration = Duration::from_secs(1);

/// Decides when a connection must close because of the node's state.
#[derive(Debug)]
pub(crate) struct Dismissal {
    policy: watch::Receiver<ClientPolicy>,
    /// The policy when the connection was accepted.
    initial: ClientPolicy,
    has_application_calls: AtomicBool,
    /// Cancelled when a call is turned away.
    rejected: CancellationToken,
}

impl Dismissal {
    pub(crate) fn new(context: &ServiceContext) -> Self {
        let policy = context.handle.signals().clients.subscribe();
        let initial = *policy.borrow();
        Self {
            policy,
            initial,
            has_application_calls: AtomicBool::new(false),
            rejected: CancellationToken::new(),
        }
    }

    /// Resolves to whether a client that waits for the handshake gets it. `None`: at once.
    pub(super) fn handshake(&self, context: &ServiceContext) -> Option<BoxFuture<'static, bool>> {
        let grace = match self.initial {
            ClientPolicy::Accept => return None,
            ClientPolicy::Discourage => HANDSHAKE_GRACE,
            _ => HANDSHAKE_GRACE.max(context.election_timeout()),
        };
        let mut policy = self.policy.clone();
        let accepted = async move {
            drop(timeout(grace, policy.wait_for(|policy| *policy == ClientPolicy::Accept)).await);
            *policy.borrow() <= ClientPolicy::Discourage
        };
        Some(accepted.boxed())
    }

    /// Fails if the call is turned away. The connection then drains.
    pub(super) fn admit(&self, context: &ServiceContext, route: &Route) -> Result<(), Status> {
        if route.audience == Audience::Operators {
            return Ok(());
        }
        self.has_application_calls.store(true, Ordering::SeqCst);
        // The driver redirects the general API's calls, whose clients follow the leader.
        if route.api == Api::General || *self.policy.borrow() != ClientPolicy::TurnAway {
            return Ok(());
        }
        self.rejected.cancel();
        let node = context.node.id;
        let reason = context.handle.view().serving.reason();
        Err(Status::unavailable(format!(
            "{node} is not serving, because {reason}: use another node"
        )))
    }

    /// Resolves when the client should reconnect for its next call. An operator's open calls, such
    /// as a backup or this node's own removal, continue.
    pub(super) async fn drain(&self) {
        let worsened = self.next_change(|before, after| before < after);
        self.rejected.run_until_cancelled(worsened).await;
    }

    /// Resolves when the connection must close, with all its calls and streams.
    pub(super) async fn close(&self) {
        self.next_change(|before, after| {
            before < after
                && after == ClientPolicy::TurnAway
                && self.has_application_calls.load(Ordering::SeqCst)
        })
        .await;
    }

    /// Waits until the policy changes in a way that satisfies `condition`.
    async fn next_change(&self, condition: impl Fn(ClientPolicy, ClientPolicy) -> bool) {
        let mut policy = self.policy.clone();
        let mut last = self.initial;
        let changed =
            policy.wait_for(|&after| condition(std::mem::replace(&mut last, after), after));
        if changed.await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}
