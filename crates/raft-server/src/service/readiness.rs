//! Keeps load-balancing gRPC clients away from a node that has not caught up since it started.
//!
//! As in etcd, such a node does not complete the HTTP/2 handshake, so the clients use their other
//! endpoints. If no other node is serving either, it completes the handshake, because operators
//! then need its status.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use futures_util::stream::{self, Stream};
use raft_core::NodeId;
use raft_rpc::dial::dial;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{ServiceContext, etcd, members};
use crate::handle::Handle;

/// How often a leaderless node probes the other nodes while clients are waiting.
pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// A node that does not respond within this time may be serving on the other side of a partition.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether the node completes the handshake of clients that wait for it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Readiness {
    /// Each waiting connection holds a receiver.
    is_ready: watch::Sender<bool>,
    withdrawn: Arc<Notify>,
    /// Cancelled once the node has caught up.
    pub(super) caught_up: CancellationToken,
}

impl Readiness {
    /// Returns a future that resolves once the node is ready, or `None` if it already is.
    pub(super) fn wait(&self) -> Option<BoxFuture<'static, ()>> {
        if *self.is_ready.borrow() {
            return None;
        }
        let mut is_ready = self.is_ready.subscribe();
        Some(Box::pin(async move { drop(is_ready.wait_for(|is_ready| *is_ready).await) }))
    }

    /// Yields when the node is no longer ready, such as when the cluster recovers before this node
    /// has caught up. The clients must then reconnect.
    pub(super) fn withdrawals(&self) -> impl Stream<Item = ()> + use<> {
        stream::unfold(Arc::clone(&self.withdrawn), |withdrawn| async move {
            withdrawn.notified().await;
            Some(((), withdrawn))
        })
    }

    /// Updates the readiness until the node has caught up.
    pub(super) async fn run(self, context: ServiceContext) {
        tokio::select! {
            biased;
            () = catch_up(context.handle.clone()) => (),
            () = self.track_outage(&context) => (),
        }
        self.caught_up.cancel();
        self.is_ready.send_replace(context.handle.signals().shedding.borrow().is_none());
    }

    /// Closes the streams, and holds back new connections.
    pub(super) fn withdraw(&self) {
        self.is_ready.send_replace(false);
        self.withdrawn.notify_one();
    }

    /// Ends a withdrawal.
    pub(super) fn restore(&self) {
        self.is_ready.send_replace(self.caught_up.is_cancelled());
    }

    /// Keeps the node ready whenever no other node is serving. Never returns.
    async fn track_outage(&self, context: &ServiceContext) {
        let mut is_logged = false;
        loop {
            sleep(PROBE_INTERVAL).await;
            let was_ready = *self.is_ready.borrow();
            if was_ready || self.is_ready.receiver_count() > 0 {
                let is_ready = is_cluster_down(context).await;
                self.is_ready.send_replace(is_ready);
                if !is_ready && !std::mem::replace(&mut is_logged, true) {
                    tracing::info!(
                        node = %context.node.id,
                        "gRPC clients such as etcdctl cannot connect until this node has caught \
                         up; `raft-client status` works"
                    );
                }
                if was_ready && !is_ready {
                    // A node that catches up quickly keeps its connections.
                    sleep(PROBE_INTERVAL).await;
                    self.withdrawn.notify_one();
                }
            }
        }
    }
}

/// Waits until the node is up to date and, if it is meant to, votes. `etcdctl endpoint health`
/// passes on any node that accepts its connection.
async fn catch_up(handle: Handle) {
    let mut view = handle.watch();
    etcd::catch_up(handle).await;
    drop(view.wait_for(|view| !view.awaits_promotion).await);
}

/// Whether every other node is known to be stopped or leaderless.
async fn is_cluster_down(context: &ServiceContext) -> bool {
    let me = context.node.id;
    if context.handle.view().leader.is_some_and(|leader| leader != me) {
        return false;
    }
    let address_book = &context.node.address_book;
    let mut others = address_book.members();
    if others.is_empty() {
        // A joining node knows only its cluster file.
        others.extend(context.node.config.nodes.iter().map(|node| node.id));
    }
    others.remove(&me);
    !join_all(others.into_iter().map(|id| is_down(context, id))).await.contains(&false)
}

async fn is_down(context: &ServiceContext, id: NodeId) -> bool {
    let node = &context.node;
    let mut addresses = node.address_book.peer_addresses(id);
    for address in &addresses {
        if let Ok(list) = members::fetch_from(&node.security, address, PROBE_TIMEOUT).await {
            return !list.is_current;
        }
    }
    // A firewall or a proxy may refuse peer connections to a node that still serves its clients.
    let client_address = node.address_book.client_address(id);
    if !client_address.is_empty() {
        addresses = vec![client_address];
    }
    let attempts = join_all(addresses.iter().map(|address| dial(address, PROBE_TIMEOUT))).await;
    attempts.into_iter().all(|attempt| attempt.is_err_and(|error| error.is_refused()))
}
