//! Follows the rights of a client while its stream is open, or its call waits.
//!
//! Another thread can change the rights at any time, and a stream sees only the latest state, so it
//! can miss a change in between. Therefore a stream counts as allowed as soon as it passes one
//! check. From then on, it must end if the latest rights do not cover what it uses.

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

/// The rights of a stream's client. All clones share one state, and only the stream's own task uses
/// them.
#[derive(Clone, Debug)]
pub(crate) struct StreamRights(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    auth: watch::Receiver<Arc<Auth>>,
    client: Client,
    rights: Result<Rights, StoreError>,
    /// Whether `access` takes the present `rights` into account.
    is_checked: bool,
    access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    /// The rights have not sufficed so far. The node's users may be stale, so the stream stays
    /// open, and each request is checked by itself.
    Undecided,
    Allowed,
    Lost,
}

impl Backend {
    /// Waits until the client's identity becomes invalid, or changes because authentication is
    /// disabled.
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
        Self(Arc::new(Mutex::new(State {
            auth,
            client: client.clone(),
            rights: Err(StoreError::NoCredentials),
            is_checked: false,
            access: Access::Undecided,
        })))
    }

    /// Fails unless the client may read the whole range now. After a success, the stream counts as
    /// allowed, so [`StreamRights::has_lost`] reports a later loss.
    pub(crate) fn check_read(&self, range: KeyRange<'_>) -> Result<(), StoreError> {
        let mut state = self.updated();
        state.rights.as_ref().map_err(|error| *error)?.check(range, KeyUse::Read)?;
        if state.access == Access::Undecided {
            state.access = Access::Allowed;
        }
        Ok(())
    }

    /// Whether the client has lost a right that the stream uses. If not, the stream may send the
    /// data that it got from the store before this call.
    ///
    /// `suffice` says whether rights cover all that the stream uses. It does not run again while
    /// this client's rights stay the same.
    pub(crate) fn has_lost(&self, suffice: impl FnOnce(&Rights) -> bool) -> bool {
        let mut state = self.updated();
        if !state.is_checked {
            state.is_checked = true;
            state.access = match (state.access, state.rights.as_ref().is_ok_and(suffice)) {
                (Access::Undecided, false) => Access::Undecided,
                (Access::Undecided | Access::Allowed, true) => Access::Allowed,
                (Access::Allowed, false) | (Access::Lost, _) => Access::Lost,
            };
        }
        state.access == Access::Lost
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

    /// Locks the state, and reads the client's rights again if the users have changed.
    fn updated(&self) -> MutexGuard<'_, State> {
        let mut state = self.0.lock();
        if state.auth.has_changed().unwrap_or(true) {
            let auth = Arc::clone(&state.auth.borrow_and_update());
            let current = auth.rights(state.client.identity_in(&auth));
            let is_unchanged =
                matches!((&state.rights, &current), (Ok(old), Ok(new)) if old.is_identical(new));
            if !is_unchanged {
                state.is_checked = false;
            }
            state.rights = current;
        }
        state
    }
}
