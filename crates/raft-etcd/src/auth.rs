//! Token-based authentication. Authorization (RBAC) is left to the store in `raft-kv`.
//!
//! A client logs in with a name and a password (`service`, `passwords`). The node returns a signed
//! token (`tokens`, `key`), which the client sends with subsequent calls. A stream outlives its
//! initial check, so `stream_permissions` closes it when its client loses a permission.
//!
//! Users and roles are replicated through the log, so a node's copy can be stale.
//! [`Backend::catch_up`] brings the copy up to date with a linearizable read.

mod clocks;
mod key;
mod passwords;
mod published_key;
pub(crate) mod root;
mod service;
mod stream_permissions;
#[cfg(test)]
mod tests;
mod tokens;

use std::sync::Arc;

use raft_kv::Store;
use raft_kv::auth::{Auth, AuthChange, Identity, Rights};
use raft_kv::request::StoreError;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::codegen::http::{HeaderMap, HeaderValue};

pub use self::clocks::MemberClocks;
pub use self::key::SigningKey;
pub(crate) use self::passwords::{Passwords, is_password_hash};
pub(crate) use self::published_key::KeyPublication;
pub(crate) use self::service::AuthService;
pub(crate) use self::stream_permissions::StreamPermissions;
pub use self::tokens::{TokenHash, TokenState, Tokens};
use crate::caller::Caller;
use crate::errors::CallError;
use crate::lease::UNEXPECTED_RESPONSE;
use crate::{Backend, Freshness, NodeError, WriteDeadline};

/// Returns the auth token from a call's headers, if there is one.
pub fn token_of(headers: &HeaderMap) -> Option<&HeaderValue> {
    let has_token = |name: &str| name == "token" || name == "authorization";
    headers
        .iter()
        .find(|(name, value)| has_token(name.as_str()) && !value.is_empty())
        .map(|(_, value)| value)
}

impl Backend {
    /// The users and roles that this node has applied. The result holds a read lock that blocks the
    /// node from publishing changes, so drop it promptly.
    pub fn auth(&self) -> watch::Ref<'_, Arc<Auth>> {
        self.node().auth().borrow()
    }

    /// Whether the node has applied every entry that was committed before it started.
    pub fn has_caught_up(&self) -> bool {
        self.node().has_caught_up()
    }

    /// See [`Node::has_current_auth`](crate::Node::has_current_auth).
    pub fn has_current_auth(&self) -> bool {
        self.node().has_current_auth()
    }

    /// Verifies a token's signature.
    pub async fn verify(
        &self,
        token: &HeaderValue,
        deadline: Instant,
    ) -> Result<TokenState, NodeError> {
        self.tokens().verify(token, deadline, |key| self.is_published(key)).await
    }

    /// Tries to catch up on all acknowledged auth changes, for a caller that can fall back on the
    /// node's possibly stale copy. Gives up if there is no leader, or after half the remaining
    /// time, which leaves the other half for the call itself.
    pub async fn catch_up(&self, deadline: Instant) -> Result<(), NodeError> {
        let timeout = deadline.saturating_duration_since(Instant::now()) / 2;
        tokio::select! {
            biased;
            error = self.leader_lost() => Err(error),
            caught_up = self.await_auth_state(Instant::now() + timeout) => caught_up,
        }
    }

    /// Like [`Backend::catch_up`], for a caller that must not act on stale auth state.
    ///
    /// etcd clients do not retry most errors, so their calls wait for a leader until the deadline.
    /// Calls from this project's own clients (`is_native`) fail fast: these clients try other
    /// nodes, and report the reasons if all nodes fail.
    pub async fn require_users(&self, deadline: Instant, is_native: bool) -> Result<(), NodeError> {
        if is_native {
            self.catch_up(deadline).await
        } else {
            self.await_auth_state(deadline).await
        }
    }

    /// Waits until the node has applied all acknowledged auth changes.
    async fn await_auth_state(&self, deadline: Instant) -> Result<(), NodeError> {
        self.run(Freshness::Linearizable, deadline, |_| ()).await
    }

    /// Confirms with a linearizable read that the client has full permissions.
    pub(crate) async fn confirm_admin(&self, caller: &Caller) -> Result<(), CallError> {
        let identity = caller.client.identity.clone();
        if identity == Identity::Node {
            return Ok(());
        }
        let check = move |store: &Store| check_admin(store, &identity);
        Ok(self.run(Freshness::Linearizable, caller.deadline, check).await??)
    }

    /// Appends a user or role change to the log. Returns the store revision, not the auth revision.
    pub(crate) async fn change_auth(
        &self,
        identity: &Identity,
        change: &AuthChange,
        deadline: WriteDeadline,
    ) -> Result<i64, CallError> {
        let result = self.node().write(identity.change(change), deadline).await?;
        if let Some(denial) = StoreError::denial_in(&result) {
            return Err(denial.into());
        }
        Ok(AuthChange::decode_result(&result).ok_or(UNEXPECTED_RESPONSE)??)
    }

    /// Encodes a request that the node makes on its own behalf.
    pub(crate) fn encode_as_node(&self, request: &raft_kv::request::Request) -> bytes::Bytes {
        let command = self.auth().command_for(&Identity::Node, request.encode());
        command.expect("a request is not internal")
    }
}

/// Fails unless the client has full permissions in this state.
pub fn check_admin(store: &Store, identity: &Identity) -> Result<(), StoreError> {
    store.rights(identity).and_then(|permissions: Rights| permissions.check_all())
}
