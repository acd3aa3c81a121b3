//! Exposes the key-value store to the etcd services and to monitoring. An *inspection* is a
//! read-only closure that the event loop runs against the store on behalf of a service.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use raft_kv::Store;
use raft_replica::{Answer, KvStore, Outcome, StateMachine};

use super::{EventLoop, HistoryLoss};

/// Key-value store gauges. All are 0 for other state machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoreGauges {
    pub(crate) revision: u64,
    pub(crate) oldest_revision: u64,
    /// The revision of the last compaction, or 0.
    pub(crate) compacted: u64,
    pub(crate) keys: usize,
    pub(crate) leases: usize,
}

impl<S: StateMachine> EventLoop<S> {
    /// Runs the inspection waiting for this response, if any.
    pub(super) fn inspect(&mut self, response: &Answer) {
        if matches!(response.outcome, Outcome::Read { .. })
            && let Some(inspection) = self.outputs.requests.take_inspection(response.token)
        {
            let store = self.store().expect("the replica serves reads only when it has its state");
            let awaits_version = self.driver.replica().awaits_version();
            self.inbox.channels.signals.awaits_version.store(awaits_version, Ordering::Relaxed);
            inspection(store);
        }
    }

    /// Retains the history that watchers need. Must be called after a turn's inspections.
    pub(super) fn retain_watched_history(&mut self) {
        self.driver.keep_history_from(
            self.inbox.channels.signals.required_revision_min.load(Ordering::Relaxed),
        );
        if self.history_loss.is_some() {
            self.log_history_loss();
        }
    }

    /// Makes the event loop warn, once, when a limit drops history before its compaction.
    pub(crate) fn with_history_warning(self, history_loss: Option<HistoryLoss>) -> Self {
        Self { history_loss, ..self }
    }

    fn log_history_loss(&mut self) {
        let Some(mut loss) = self.history_loss.take() else { return };
        if let Some(store) = self.store()
            && let Some(setting) = loss.check(store, self.driver.replica().history_bytes_max())
        {
            tracing::warn!(
                node = %self.me, oldest_revision = store.oldest_revision(),
                "{setting} is too low to retain the history until it is compacted: watchers and \
                 reads at older revisions get a \"compacted\" error"
            );
        } else {
            self.history_loss = Some(loss);
        }
    }

    /// Publishes the auth state at startup, and whether it is fresh enough for permission checks.
    /// Must be called before the node serves its first request.
    pub(crate) fn publish_initial_state(&self) {
        self.publish_applied();
        let has_current_auth =
            self.store().is_some() && !self.driver.replica().has_unapplied_permissions();
        if self.store().is_some() && !has_current_auth {
            tracing::info!(node = %self.me, "the users may have changed since the last snapshot: clients must wait until there is a leader");
        }
        self.inbox.channels.signals.has_current_auth.store(has_current_auth, Ordering::Release);
    }

    /// Publishes the auth state and the applied index. Must be called before responses are sent.
    pub(super) fn publish_applied(&self) {
        let signals = &self.inbox.channels.signals;
        if let Some(auth) = self.store().map(Store::auth)
            && !Arc::ptr_eq(auth, &signals.auth.borrow())
        {
            signals.auth.send_replace(Arc::clone(auth));
        }
        // Only now, because a node that has caught up trusts the published auth state.
        if self.driver.has_caught_up() {
            signals.has_caught_up.store(true, Ordering::Release);
        }
        let has_subscribers = signals.publish_applied(self.driver.replica().applied().0);
        self.outputs.identity.set_has_watchers(has_subscribers);
    }

    /// Logs the last turn's large deletions, and its user and role changes.
    pub(super) fn write_audit_log(&self) {
        for applied in self.driver.replica().audited_commands() {
            self.audit_log.log(self.me, applied, applied.index <= self.last_index_at_startup);
        }
    }

    /// The current store gauges, or the last known ones while a snapshot is loading.
    pub(super) fn store_gauges(&mut self) -> StoreGauges {
        if let Some(store) = self.store() {
            self.store_gauges = StoreGauges {
                revision: store.revision().unsigned_abs(),
                oldest_revision: store.oldest_revision().max(1).unsigned_abs(),
                compacted: store.compacted().max(0).unsigned_abs(),
                keys: store.len(),
                leases: store.lease_count(),
            };
        }
        self.store_gauges
    }

    /// The key-value store. `None` for another state machine, and while a snapshot is replacing the
    /// state.
    fn store(&self) -> Option<&Store> {
        if self.driver.replica().is_loading() {
            return None;
        }
        let machine: &dyn Any = self.driver.replica().machine();
        machine.downcast_ref().map(KvStore::store)
    }
}
