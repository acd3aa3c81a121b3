//! Apply-time authorization and changes to users and roles, added in state machine version 3.

use std::sync::Arc;

use bytes::Bytes;

use super::Store;
use crate::auth::{Auth, AuthChange, AuthError, Identity, Rights, without_identity};
use crate::command::CommandRef;
use crate::request::{KeyUse, Request, StoreError};

impl Store {
    /// The users and roles. A caller that keeps a clone of the `Arc` can detect a change by
    /// comparing the pointers.
    pub fn auth(&self) -> &Arc<Auth> {
        &self.auth
    }

    /// A client's current permissions.
    pub fn rights(&self, identity: &Identity) -> Result<Rights, StoreError> {
        self.auth.rights(identity)
    }

    /// Replaces the users and roles of a new store.
    pub fn import_auth(&mut self, auth: Auth) {
        assert!(self.auth.is_supported() && auth.is_supported(), "both must support users");
        self.auth = Arc::new(auth);
    }

    /// Invalidates the previous cluster's tokens. `random` must differ for each new cluster.
    pub fn end_tokens(&mut self, random: u64) {
        Arc::make_mut(&mut self.auth).end_tokens(random);
    }
}

impl Store {
    /// Whether the command must pass [`Store::authorize`]. Older state machine versions must behave
    /// as if identities did not exist.
    #[inline]
    pub(super) fn needs_authorization(&self, command: &[u8]) -> bool {
        self.auth.requires_check(command) && self.auth.is_supported()
    }

    /// Strips the command's identity, if the current state machine version supports identities.
    #[inline]
    pub(super) fn strip_identity<'a>(&self, command: &'a [u8]) -> &'a [u8] {
        if self.needs_authorization(command) { without_identity(command) } else { command }
    }

    /// Returns the command without its identity, if its sender is currently permitted to run it.
    pub(super) fn authorize(&self, command: &Bytes) -> Result<Bytes, StoreError> {
        let (rights, rest) = self.auth.resolve_sender(command)?;
        let command = command.slice_ref(rest);
        let is_allowed = if rights == Rights::All {
            true
        } else if let Ok(command) = CommandRef::parse(rest) {
            rights.authorize(command).is_ok()
        } else if let Ok(request) = Request::decode(&command) {
            // The client needs write permission on all keys attached to each lease. Otherwise it
            // could keep other clients' keys alive, delete them, or prevent their deletion.
            let is_writable = |id| self.allows_lease(&rights, id, KeyUse::Write);
            rights.allows_request(&request) && request.leases().into_iter().all(is_writable)
        } else {
            false
        };
        if is_allowed { Ok(command) } else { Err(StoreError::PermissionDenied) }
    }

    /// Whether a command without an identity changes users or roles.
    #[inline]
    pub(super) fn is_auth_change(&self, command: &[u8]) -> bool {
        AuthChange::has_tag(command) && self.auth.is_supported()
    }

    pub(super) fn change_auth(&mut self, command: &[u8]) -> Bytes {
        let change = AuthChange::of_command(command).ok_or(AuthError::Invalid);
        let outcome = change.and_then(|change| Arc::make_mut(&mut self.auth).apply(change));
        AuthChange::encode_result(self.revision, outcome)
    }
}
