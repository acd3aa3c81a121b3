//! Authentication and method-level authorization for calls on the client port.
//!
//! [`decide`] is a pure function. Key permissions are checked after admission: by the node for a
//! client listed in the cluster file, and by the store for an RBAC user.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use raft_etcd::{RootState, TokenState};
use raft_kv::auth::{Auth, Identity};
use raft_kv::request::StoreError;

use super::access::{Access, Requirement};

/// A node's view of the auth state, which may lag behind the leader's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Users<'a> {
    pub(crate) auth: &'a Auth,
    pub(crate) freshness: AuthFreshness,
    /// Whether the node tried to catch up for this call, but could not reach a leader.
    pub(crate) lacks_leader: bool,
    pub(crate) root: RootState,
    /// Whether a certificate can authenticate a user.
    pub(crate) trusts_certificates: bool,
}

/// How fresh the node's auth state is, from stalest to freshest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AuthFreshness {
    /// The node has not caught up since startup. Its snapshot may be missing auth changes that it
    /// had applied before the restart.
    Stale,
    /// The node has not caught up since startup, but has every auth change that it had applied
    /// before the restart.
    Restarted,
    /// The node has caught up at least once, but may be lagging now.
    Running,
    /// The node has caught up since the call arrived.
    Current,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Admit(Identity),
    /// The node must obtain what is missing, and then decide again.
    CatchUp(Missing),
    Deny(GateError),
}

/// What the node still needs before it can admit or deny a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// The root password from `auth.root_password_file`, which enables authentication.
    RootPassword,
    /// Verification of the token's signature.
    TokenSignature,
    /// The latest auth changes. Without a leader, the node falls back to its local state.
    ChangesIfPossible,
    /// The latest auth changes, even if the call has to wait for a leader.
    Changes,
}

/// Why the gate denied a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GateError {
    /// The client's certificate or its entry in the cluster file does not allow the call.
    ClusterFile,
    /// The credentials are invalid, or the user's roles do not allow the call.
    Rbac(StoreError),
}

pub(crate) fn decide(
    access: &Access,
    token: &TokenState,
    users: &Users<'_>,
    requirement: &Requirement,
) -> Decision {
    if matches!(access, Access::None(..)) {
        return Decision::Deny(GateError::ClusterFile);
    }
    let identity = identify(access, token, users);
    if users.freshness == AuthFreshness::Stale && depends_on_users(access, token, requirement) {
        return Decision::CatchUp(Missing::Changes);
    }
    if let Some(missing) = missing(&identity, token, users, requirement) {
        return Decision::CatchUp(missing);
    }
    if !users.auth.is_enabled() || identity.is_listed() {
        let is_allowed = file_allows(access, requirement);
        return if is_allowed {
            Decision::Admit(identity)
        } else {
            Decision::Deny(GateError::ClusterFile)
        };
    }
    match (check_user(&identity, users.auth, requirement), requirement) {
        // As in etcd, a client without valid credentials may open a watch stream. The service then
        // rejects each watcher on it.
        (Ok(()), _) | (_, Requirement::Nothing | Requirement::WatcherKeys) => {
            Decision::Admit(identity)
        }
        (Err(error), _) => Decision::Deny(GateError::Rbac(error)),
    }
}

/// Whether the decision depends on the auth state.
fn depends_on_users(access: &Access, token: &TokenState, requirement: &Requirement) -> bool {
    match (access, requirement) {
        (Access::Full | Access::Keys(_) | Access::Open(_), Requirement::Nothing) => false,
        (Access::Full | Access::Keys(_), _) => *token != TokenState::Absent,
        _ => true,
    }
}

/// Identifies the client. While authentication is enabled, a token takes precedence over the
/// certificate. Otherwise it is ignored.
fn identify(access: &Access, token: &TokenState, users: &Users<'_>) -> Identity {
    let is_enabled = users.auth.is_enabled();
    if is_enabled && *token != TokenState::Absent {
        return token.identity(users.auth).unwrap_or(Identity::Invalid);
    }
    match access {
        Access::Unlisted(name) if is_enabled && users.trusts_certificates => {
            // The certificate identifies the user. Only tokens carry a password serial number.
            Identity::User { name: Arc::clone(name), serial: None }
        }
        _ => access.identity(users.trusts_certificates),
    }
}

/// What the node must learn before it decides.
fn missing(
    identity: &Identity,
    token: &TokenState,
    users: &Users<'_>,
    requirement: &Requirement,
) -> Option<Missing> {
    let auth = users.auth;
    if matches!(requirement, Requirement::Nothing) {
        return None;
    }
    if users.root == RootState::Awaited && !auth.is_enabled() && !identity.is_listed() {
        return Some(Missing::RootPassword);
    }
    let is_token_relevant = auth.is_enabled() || token.may_be_newer(auth);
    if is_token_relevant && matches!(token, TokenState::Unchecked { .. }) {
        return Some(Missing::TokenSignature);
    }
    let may_be_stale = if auth.is_enabled() {
        // The node may not have seen a new user, key or permission yet.
        !identity.is_listed() && check_user(identity, auth, requirement).is_err()
    } else {
        // The node may not know that authentication is enabled, and would then propose a command
        // without the client's identity.
        let writes_identity = *identity != Identity::Anonymous && requirement.may_write();
        let has_caught_up =
            matches!(users.freshness, AuthFreshness::Running | AuthFreshness::Current);
        token.may_be_newer(auth) || (writes_identity && !has_caught_up)
    };
    if !may_be_stale || users.freshness == AuthFreshness::Current {
        return None;
    }
    if !users.lacks_leader {
        return Some(Missing::ChangesIfPossible);
    }
    // Some clients never reauthenticate, so a node must not reject a token that it cannot yet
    // verify.
    let cannot_verify_token = token.may_be_newer(auth) && token.identity(auth).is_none();
    cannot_verify_token.then_some(Missing::Changes)
}

/// Whether the cluster file allows a client to call a method at all.
pub(crate) fn file_allows(access: &Access, requirement: &Requirement) -> bool {
    match access {
        Access::Full | Access::Open(_) => true,
        Access::Unlisted(_) | Access::None(..) => false,
        Access::Keys(keys) => match requirement {
            Requirement::FullAccess => false,
            Requirement::SomeWrite => keys.rights.allows_some_write(),
            _ => true,
        },
    }
}

fn check_user(
    identity: &Identity,
    auth: &Auth,
    requirement: &Requirement,
) -> Result<(), StoreError> {
    let rights = auth.rights(identity)?;
    if matches!(requirement, Requirement::FullAccess) { rights.check_all() } else { Ok(()) }
}
