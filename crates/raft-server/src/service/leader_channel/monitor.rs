//! Checks that a follower can forward writes, even while it receives none.
//!
//! A working Raft stream does not prove this: a firewall may keep established connections and drop
//! new ones. A check closes its connection again. Requests open their own, which then runs on their
//! thread instead of the event loop's.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::pb::{LinkError, LinkState};
use raft_core::NodeId;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::connect_any;
use crate::handle::NodeView;
use crate::service::forwarding::Forwarder;
use crate::transport::flapping::FlapDetector;
use crate::transport::resolver::Resolver;

/// The delay before each check. If the leader has exited, it is usually replaced by then.
const CHECK_DELAY: Duration = Duration::from_millis(500);

/// The interval between checks while nothing fails.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The state of the link to the leader that outlives its connections.
#[derive(Debug, Default)]
pub(crate) struct ForwardingLink {
    pub(super) resolver: Resolver,
    /// Notified when a request fails to connect, or its connection breaks.
    pub(super) request_failed: Notify,
    /// The breaks since the last leader change, and the reason for the latest.
    breaks: Mutex<(FlapDetector, String)>,
    error: Mutex<Option<LinkError>>,
}

impl ForwardingLink {
    /// Why this node cannot forward writes to the current leader, if it cannot.
    pub(crate) fn error(&self) -> Option<LinkError> {
        self.error.lock().clone()
    }

    /// Records that an established connection has broken.
    pub(in crate::service) fn record_break(&self, reason: &str) {
        let (flaps, last_reason) = &mut *self.breaks.lock();
        flaps.record_break();
        reason.clone_into(last_reason);
        self.request_failed.notify_one();
    }

    /// Fails if connections keep breaking, which a check without a large write cannot reveal.
    fn check_stable(&self) -> Result<(), String> {
        let (flaps, reason) = &*self.breaks.lock();
        if flaps.is_flapping() {
            Err(format!("the connection keeps breaking: {reason}"))
        } else {
            Ok(())
        }
    }

    /// Records the result of a check, and logs it if it has changed.
    fn record(&self, node: NodeId, leader: NodeId, error: Option<&LinkError>) {
        let previous = std::mem::replace(&mut *self.error.lock(), error.cloned());
        if previous.as_ref() == error {
            return;
        }
        if let Some(LinkError { address, error, .. }) = error {
            tracing::warn!(%node, %leader, %address, why = error, "cannot forward writes to the leader");
        } else {
            tracing::info!(%node, %leader, "can forward writes to the leader again");
        }
    }
}

/// Keeps [`ForwardingLink::error`] current until the node stops.
pub(in crate::service) async fn monitor_forwarding(forwarder: Arc<Forwarder>) {
    let node = &forwarder.context.node;
    let followed = |view: &NodeView| view.leader.filter(|&id| id != node.id && view.is_member());
    let mut view = forwarder.context.handle.watch();
    loop {
        let leader = followed(&view.borrow_and_update());
        let checks = async {
            match leader {
                Some(leader) => check_repeatedly(&forwarder, leader).await,
                None => pending().await,
            }
        };
        tokio::select! {
            () = checks => (),
            changed = view.wait_for(|view| followed(view) != leader) => if changed.is_err() { return },
        }
        *node.forwarding.error.lock() = None;
        *node.forwarding.breaks.lock() = Default::default();
    }
}

async fn check_repeatedly(forwarder: &Forwarder, leader: NodeId) {
    let context = &forwarder.context;
    let link = &context.node.forwarding;
    loop {
        sleep(CHECK_DELAY).await;
        let mut result = link.check_stable();
        if result.is_ok() && !forwarder.leader.is_connected_to(leader) {
            result = connect_any(context, leader).await.map(drop);
        }
        if let Err(reason) = result {
            let address = context.node.address_book.peer_addresses(leader).join(", ");
            let error = LinkError::new(leader.0, LinkState::NotForwarding, &address, &reason);
            link.record(context.node.id, leader, Some(&error));
        } else {
            link.record(context.node.id, leader, None);
            _ = timeout(CHECK_INTERVAL, link.request_failed.notified()).await;
        }
    }
}
