//! Gives the etcd services read access to the event loop's key-value store.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64};

use parking_lot::Mutex;
use raft_etcd::{Inspection, View};
use raft_kv::auth::Auth;
use raft_replica::driver::ClientPolicy;
use tokio::sync::watch;

use super::NodeView;

/// A read-only closure that the event loop runs against the store at most once.
///
/// The caller keeps a clone to retry after a rejection.
#[derive(Clone)]
pub(crate) struct SharedInspection(Arc<Mutex<Option<Inspection>>>);

/// State shared between the event loop and the etcd services.
#[derive(Debug)]
pub(crate) struct StoreSignals {
    /// The index of the last applied entry.
    pub(crate) applied: watch::Sender<u64>,
    pub(crate) view: watch::Sender<View>,
    /// A copy from the [`NodeView`]. Every connection waits for it, and it changes less often.
    pub(crate) clients: watch::Sender<ClientPolicy>,
    /// The users and roles of the store.
    pub(crate) auth: watch::Sender<Arc<Auth>>,
    /// Whether the replica was waiting for a newer state machine version at the last inspection.
    pub(crate) awaits_version: AtomicBool,
    /// Whether a linearizable read has succeeded. Until then, the state may be that of an old
    /// snapshot.
    pub(crate) has_caught_up: AtomicBool,
    /// Whether the node started up with all the auth changes that it had previously applied.
    pub(crate) has_current_auth: AtomicBool,
    /// The first revision that the watchers have yet to read. `i64::MAX` if there is none.
    pub(crate) required_revision_min: AtomicI64,
}

impl SharedInspection {
    pub(crate) fn new(inspection: Inspection) -> Self {
        Self(Arc::new(Mutex::new(Some(inspection))))
    }

    /// Removes the inspection from all clones.
    pub(crate) fn take(&self) -> Option<Inspection> {
        self.0.lock().take()
    }
}

impl fmt::Debug for SharedInspection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedInspection")
    }
}

impl From<NodeView> for View {
    fn from(view: NodeView) -> Self {
        let leader = view.leader.map(|id| id.0);
        Self { leader, term: view.term.0, is_behind: view.serving.is_behind }
    }
}

impl StoreSignals {
    pub(super) fn new(view: NodeView) -> Self {
        Self {
            applied: watch::Sender::new(0),
            view: watch::Sender::new(view.into()),
            clients: watch::Sender::new(view.serving.clients),
            auth: watch::Sender::default(),
            awaits_version: AtomicBool::new(false),
            has_caught_up: AtomicBool::new(false),
            has_current_auth: AtomicBool::new(false),
            required_revision_min: AtomicI64::new(i64::MAX),
        }
    }

    /// Publishes the parts of the view that have changed.
    pub(crate) fn publish_view(&self, current: NodeView) {
        let view = View::from(current);
        self.view.send_if_modified(|old| std::mem::replace(old, view) != view);
        let clients = current.serving.clients;
        self.clients.send_if_modified(|old| std::mem::replace(old, clients) != clients);
    }

    /// Publishes the applied index. Returns whether there are any subscribers.
    pub(crate) fn publish_applied(&self, index: u64) -> bool {
        let has_subscribers = || self.applied.receiver_count() > 0;
        self.applied
            .send_if_modified(|old| std::mem::replace(old, index) != index && has_subscribers());
        has_subscribers()
    }
}
