//! Tracks a client's permissions for the lifetime of a stream or a blocking call.
//!
//! Another thread can change the permissions at any time. A stream only sees the latest state, so
//! it can miss intermediate changes. It is therefore considered authorized as soon as it passes one
//! check. From then on, it must close if the latest permissions no longer cover the keys it
//! accesses.

#[cfg(test)]
mod tests;

use std::future::pending;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use raft_kv::KeyRange;
use raft_kv::auth::{Auth, Identity, Rights};
use raft_kv::request::{KeyUse, StoreError};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::errors::CallError;
use crate::{Backend, Client};

/// The permissions of a stream's client. All clones share one state, and only the stream's task
/// uses them.
#[derive(Clone, Debug)]
pub(crate) struct StreamPermissions(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    auth: watch::Receiver<Arc<Auth>>,
    extended: watch::Receiver<Option<Identity>>,
    client: Client,
    permissions: Result<Rights, StoreError>,
    /// Whether `access` reflects the current `permissions`.
    is_checked: bool,
    access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    /// No check has passed yet. The node's auth state may be stale, so the stream stays open and
    /// each request is checked individually.
    Undecided,
    Allowed,
    Revoked,
}

impl Client {
    /// The client's identity under `auth`. It can change while a stream is open, so a stream must
    /// not keep the result.
    pub(crate) fn identity_under(&self, auth: &Auth) -> Identity {
        let identity =
            if auth.is_enabled() { &self.identity } else { &self.identity_without_users };
        let extended = self.connection.extended_identity.borrow();
        extended.as_ref().filter(|_| identity.is_listed()).unwrap_or(identity).clone()
    }
}

impl Backend {
    /// Runs a write with the client's current identity. Retries it if it was denied because
    /// authentication was disabled or enabled before it was applied.
    pub(crate) async fn write_as<T, F: Future<Output = Result<T, CallError>>>(
        &self,
        client: &Client,
        deadline: Instant,
        write: impl Fn(Identity) -> F,
    ) -> Result<T, CallError> {
        loop {
            let identity = client.identity_under(&self.auth());
            let denial = match write(identity.clone()).await {
                Err(CallError::Store(error)) if error.is_denial() => error,
                result => return result,
            };
            if client.identity != client.identity_without_users {
                // A follower returns a renewal's result before it has applied the earlier entries.
                Box::pin(self.catch_up(deadline)).await.unwrap_or_default();
            }
            if client.identity_under(&self.auth()) == identity {
                return Err(denial.into());
            }
        }
    }

    /// Waits until the client's identity becomes invalid, or changes because authentication is
    /// disabled.
    pub fn identity_ends(&self, client: Client) -> impl Future<Output = ()> + Send + use<> {
        let mut auth = self.node().auth().clone();
        let is_invalidated = move |auth: &Arc<Auth>| {
            client.identity_under(auth) != client.identity || auth.rights(&client.identity).is_err()
        };
        async move {
            if auth.wait_for(is_invalidated).await.is_err() {
                pending::<()>().await;
            }
        }
    }
}

impl StreamPermissions {
    pub(crate) fn new(backend: &Backend, client: &Client) -> Self {
        let mut auth = backend.node().auth().clone();
        auth.mark_changed();
        Self(Arc::new(Mutex::new(State {
            auth,
            extended: client.connection.extended_identity.subscribe(),
            client: client.clone(),
            permissions: Err(StoreError::NoCredentials),
            is_checked: false,
            access: Access::Undecided,
        })))
    }

    /// Fails unless the client may currently read the whole range. On success, the stream is marked
    /// as authorized, so [`StreamPermissions::is_revoked`] reports a later revocation.
    pub(crate) fn check_read(&self, range: KeyRange<'_>) -> Result<(), StoreError> {
        let mut state = self.lock_and_refresh();
        state.permissions.as_ref().map_err(|error| *error)?.check(range, KeyUse::Read)?;
        if state.access == Access::Undecided {
            state.access = Access::Allowed;
        }
        Ok(())
    }

    /// Whether the client has lost a permission that the stream uses. If not, the stream may send
    /// any data that it read from the store before this call.
    ///
    /// `is_allowed` tests whether the permissions cover everything the stream uses. It only runs
    /// again when this client's permissions change.
    pub(crate) fn is_revoked(&self, is_allowed: impl FnOnce(&Rights) -> bool) -> bool {
        let mut state = self.lock_and_refresh();
        if !state.is_checked {
            state.is_checked = true;
            state.access = match (state.access, state.permissions.as_ref().is_ok_and(is_allowed)) {
                (Access::Undecided, false) => Access::Undecided,
                (Access::Undecided | Access::Allowed, true) => Access::Allowed,
                (Access::Allowed, false) | (Access::Revoked, _) => Access::Revoked,
            };
        }
        state.access == Access::Revoked
    }

    /// Waits until the permissions are no longer sufficient.
    pub(crate) async fn revoked(self, is_allowed: impl Fn(&Rights) -> bool) {
        let mut auth = self.0.lock().auth.clone();
        while !self.is_revoked(&is_allowed) {
            if auth.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    /// Locks the state, and reloads the client's permissions if the auth state has changed.
    fn lock_and_refresh(&self) -> MutexGuard<'_, State> {
        let mut state = self.0.lock();
        if state.auth.has_changed().unwrap_or(true) || state.extended.has_changed().unwrap_or(true)
        {
            state.extended.mark_unchanged();
            let auth = Arc::clone(&state.auth.borrow_and_update());
            let current = auth.rights(&state.client.identity_under(&auth));
            let is_unchanged = matches!((&state.permissions, &current), (Ok(old), Ok(new)) if old.is_identical(new));
            if !is_unchanged {
                state.is_checked = false;
            }
            state.permissions = current;
        }
        state
    }
}
