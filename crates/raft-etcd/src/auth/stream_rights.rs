//! Follows the rights of a client while its stream is open, or its call waits.
//!
//! Another thread can change the rights at any time, and a stream may not see each change. So a stream that passes a
//! check counts as allowed from then on, and every later change is compared with what the stream uses.

#[cfg(test)]
mod tests;

use std::future::pending;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use raft_kv::KeyRange;
use raft_kv::auth::{Auth, Rights};
use raft_kv::request::{KeyUse, StoreError};
use tokio::sync::watch;

use crate::{Backend, Client};

/// The rights of a stream's client. Its clones share one state, and only the stream's own task uses them.
#[derive(Clone, Debug)]
pub(crate) struct StreamRights(Arc<Mutex<Seen>>);

#[derive(Debug)]
struct Seen {
    auth: watch::Receiver<Arc<Auth>>,
    client: Client,
    rights: Result<Rights, StoreError>,
    /// Whether `standing` takes the present `rights` into account.
    is_checked: bool,
    standing: Standing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Standing {
    /// The rights have never sufficed. The node may lag, so the store decides.
    Undecided,
    Allowed,
    Lost,
}

impl Backend {
    /// Waits until the identity of a client has become invalid, or counts no longer because authentication has ended.
    pub fn identity_ends(&self, client: Client) -> impl Future<Output = ()> + Send + use<> {
        let mut auth = self.node().auth().clone();
        let has_ended = move |auth: &Arc<Auth>| {
            *client.identity_in(auth) != client.identity || auth.rights(&client.identity).is_err()
        };
        async move {
            if auth.wait_for(has_ended).await.is_err() {
                pending::<()>().await;
            }
        }
    }
}

impl StreamRights {
    pub(crate) fn new(backend: &Backend, client: &Client) -> Self {
        let mut auth = backend.node().auth().clone();
        auth.mark_changed();
        Self(Arc::new(Mutex::new(Seen {
            auth,
            client: client.clone(),
            rights: Err(StoreError::NoCredentials),
            is_checked: false,
            standing: Standing::Undecided,
        })))
    }

    /// Fails unless the client may read the whole range now. A later loss of this right is noticed.
    pub(crate) fn check_read(&self, range: KeyRange<'_>) -> Result<(), StoreError> {
        let mut seen = self.updated();
        seen.rights.as_ref().map_err(|error| *error)?.check(range, KeyUse::Read)?;
        if seen.standing == Standing::Undecided {
            seen.standing = Standing::Allowed;
        }
        Ok(())
    }

    /// Whether the client has lost a right that the stream uses. If not, the stream may send all its data that the node
    /// has shown before this call. `suffice` runs only after a change of this client's rights.
    pub(crate) fn has_lost(&self, suffice: impl FnOnce(&Rights) -> bool) -> bool {
        let mut seen = self.updated();
        if !std::mem::replace(&mut seen.is_checked, true) {
            seen.standing = match (seen.standing, seen.rights.as_ref().is_ok_and(suffice)) {
                (Standing::Undecided, false) => Standing::Undecided,
                (Standing::Undecided | Standing::Allowed, true) => Standing::Allowed,
                (Standing::Allowed, false) | (Standing::Lost, _) => Standing::Lost,
            };
        }
        seen.standing == Standing::Lost
    }

    /// Waits until the rights no longer suffice.
    pub(crate) async fn loss(self, suffice: impl Fn(&Rights) -> bool) {
        let mut auth = self.0.lock().auth.clone();
        while !self.has_lost(&suffice) {
            if auth.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    fn updated(&self) -> MutexGuard<'_, Seen> {
        let mut seen = self.0.lock();
        if seen.auth.has_changed().unwrap_or(true) {
            let auth = Arc::clone(&seen.auth.borrow_and_update());
            let now = auth.rights(seen.client.identity_in(&auth));
            seen.is_checked &=
                matches!((&seen.rights, &now), (Ok(old), Ok(new)) if old.is_identical(new));
            seen.rights = now;
        }
        seen
    }
}
