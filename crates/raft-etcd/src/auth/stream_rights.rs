//! Follows the rights of a client while its stream is open.
//!
//! Another thread can change the rights at any time, and a stream may not see each change. So the rights that
//! allow a request are also those with which later rights are compared.

#[cfg(test)]
mod tests;

use std::future::pending;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use raft_kv::KeyRange;
use raft_kv::auth::{Auth, Identity, Rights};
use raft_kv::request::{KeyUse, StoreError};
use tokio::sync::watch;

use crate::Backend;

/// The rights of a stream's client. Its clones share one state.
#[derive(Clone, Debug)]
pub(crate) struct StreamRights(Arc<Mutex<Seen>>);

#[derive(Debug)]
struct Seen {
    auth: watch::Receiver<Arc<Auth>>,
    identity: Identity,
    rights: Result<Rights, StoreError>,
    /// Whether `rights` has ever lacked one of the earlier rights.
    has_lost_any: bool,
}

impl Backend {
    /// Waits until a client has lost any of the rights that it has now, or gets later.
    pub fn rights_lost(&self, identity: &Identity) -> impl Future<Output = ()> + Send + use<> {
        StreamRights::new(self, identity).loss()
    }
}

impl StreamRights {
    pub(crate) fn new(backend: &Backend, identity: &Identity) -> Self {
        let (mut auth, identity) = (backend.node().auth().clone(), identity.clone());
        let rights = auth.borrow_and_update().rights(&identity);
        Self(Arc::new(Mutex::new(Seen { auth, identity, rights, has_lost_any: false })))
    }

    /// Fails unless the client may read the whole range now. A later loss of this right is noticed.
    pub(crate) fn check_read(&self, range: KeyRange<'_>) -> Result<(), StoreError> {
        self.updated().rights.as_ref().map_err(|error| *error)?.check(range, KeyUse::Read)
    }

    /// Whether the client has lost a right. If not, it may get all data that the node has shown before this call.
    pub(crate) fn has_lost_any(&self) -> bool {
        self.updated().has_lost_any
    }

    /// Waits until the client has lost a right.
    pub(crate) async fn loss(self) {
        let mut auth = self.0.lock().auth.clone();
        while !self.has_lost_any() {
            if auth.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    fn updated(&self) -> MutexGuard<'_, Seen> {
        let mut seen = self.0.lock();
        if seen.auth.has_changed().unwrap_or(true) {
            let auth = Arc::clone(&seen.auth.borrow_and_update());
            let now = auth.rights(&seen.identity);
            // A user must connect again when authentication ends, because its certificate then decides.
            let has_ended = matches!(seen.identity, Identity::User { .. }) && !auth.is_enabled();
            let is_kept = |before| !has_ended && now.as_ref().is_ok_and(|now| now.includes(before));
            seen.has_lost_any |= seen.rights.as_ref().is_ok_and(|before| !is_kept(before));
            seen.rights = now;
        }
        seen
    }
}
