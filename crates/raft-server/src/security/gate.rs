//! The decision about each call at the port for clients: who the client is, and whether it may call the method.
//!
//! [`decide`] only reads its arguments. The keys of an admitted call are checked later: by the node for a client in the
//! cluster file, and by the store for a user.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use raft_etcd::{RootState, TokenState};
use raft_kv::auth::{Auth, Identity};
use raft_kv::request::StoreError;

use super::access::{Access, Need};

/// One view of the users.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Users<'a> {
    pub(crate) auth: &'a Auth,
    pub(crate) recency: Recency,
    /// Whether the node has tried to catch up for this call, and has reached no leader.
    pub(crate) lacks_leader: bool,
    pub(crate) root: RootState,
    /// Whether a certificate may name a user.
    pub(crate) trusts_certificates: bool,
}

/// How recent the node's view of the users is, from the oldest to the newest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recency {
    /// The node has not caught up since its start. Its snapshot may lack changes of the users that
    /// the node had applied before the restart.
    Outdated,
    /// The node has not caught up since its start, but has every change of the users that it had
    /// applied before the restart.
    Restarted,
    /// The node has caught up at some time, and may lag now.
    Running,
    /// The node has caught up since the call arrived.
    Current,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Admit(Identity),
    /// The node must get this first, and then decide again.
    CatchUp(Missing),
    Refuse(Refusal),
}

/// What a node lacks for a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// The password of root from `auth.root_password_file`, which enables authentication.
    RootPassword,
    /// The check of the signature of the call's token.
    TokenSignature,
    /// The latest changes of the users. Without a leader, the node decides with the users that it knows.
    ChangesIfPossible,
    /// The same, but the call waits for a leader.
    Changes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    ByFile,
    ByUsers(StoreError),
}

pub(crate) fn decide(
    access: &Access,
    token: &TokenState,
    users: &Users<'_>,
    need: &Need,
) -> Decision {
    if matches!(access, Access::None(..)) {
        return Decision::Refuse(Refusal::ByFile);
    }
    // The node postpones authentication while another member lacks the section `access`. That
    // member admits every certificate, so this node treats an unlisted client as unrestricted too.
    if let Access::Unlisted(name) = access
        && users.root == RootState::Postponed
        && !users.auth.is_enabled()
    {
        return decide(&Access::Open(Some(Arc::clone(name))), token, users, need);
    }
    let identity = identify(access, token, users);
    if users.recency == Recency::Outdated && depends_on_users(access, token, need) {
        return Decision::CatchUp(Missing::Changes);
    }
    if let Some(missing) = missing(&identity, token, users, need) {
        return Decision::CatchUp(missing);
    }
    if !users.auth.is_enabled() || identity.is_listed() {
        let is_allowed = file_allows(access, need);
        return if is_allowed {
            Decision::Admit(identity)
        } else {
            Decision::Refuse(Refusal::ByFile)
        };
    }
    match (check_user(&identity, users.auth, need), need) {
        // As in etcd, a client without valid credentials may open a stream for watches. The service
        // then refuses each watcher on that stream.
        (Ok(()), _) | (_, Need::Nothing | Need::KeysOfWatchers) => Decision::Admit(identity),
        (Err(error), _) => Decision::Refuse(Refusal::ByUsers(error)),
    }
}

/// Whether the decision could differ with another view of the users.
fn depends_on_users(access: &Access, token: &TokenState, need: &Need) -> bool {
    match (access, need) {
        (Access::Full | Access::Keys(_) | Access::Open(_), Need::Nothing) => false,
        (Access::Full | Access::Keys(_), _) => *token != TokenState::Absent,
        _ => true,
    }
}

/// Determines who the client is. A token has priority over the certificate, but counts only while
/// authentication is enabled.
fn identify(access: &Access, token: &TokenState, users: &Users<'_>) -> Identity {
    let is_enabled = users.auth.is_enabled();
    if is_enabled && *token != TokenState::Absent {
        return token.identity(users.auth).unwrap_or(Identity::Invalid);
    }
    match access {
        Access::Unlisted(name) if is_enabled && users.trusts_certificates => {
            // The certificate names the user. Only a token has the serial number of a password.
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
    need: &Need,
) -> Option<Missing> {
    let auth = users.auth;
    if matches!(need, Need::Nothing) {
        return None;
    }
    if users.root == RootState::Awaited && !auth.is_enabled() && !identity.is_listed() {
        return Some(Missing::RootPassword);
    }
    let token_counts = auth.is_enabled() || token.may_be_newer(auth);
    if token_counts && matches!(token, TokenState::Unchecked { .. }) {
        return Some(Missing::TokenSignature);
    }
    let is_in_doubt = if auth.is_enabled() {
        // The node may not know a new user, key or right yet.
        !identity.is_listed() && check_user(identity, auth, need).is_err()
    } else {
        // The node may not know that there are users, and would then write a command without its identity.
        let writes_identity = *identity != Identity::Anonymous && need.may_write();
        let has_caught_up = matches!(users.recency, Recency::Running | Recency::Current);
        token.may_be_newer(auth) || (writes_identity && !has_caught_up)
    };
    if !is_in_doubt || users.recency == Recency::Current {
        return None;
    }
    if !users.lacks_leader {
        return Some(Missing::ChangesIfPossible);
    }
    // Some clients never log in again, so a node must not call a token invalid that it cannot judge.
    let cannot_judge_token = token.may_be_newer(auth) && token.identity(auth).is_none();
    cannot_judge_token.then_some(Missing::Changes)
}

/// Whether the cluster file lets a client call a method at all.
pub(crate) fn file_allows(access: &Access, need: &Need) -> bool {
    match access {
        Access::Full | Access::Open(_) => true,
        Access::Unlisted(_) | Access::None(..) => false,
        Access::Keys(keys) => match need {
            Need::Everything => false,
            Need::SomeWrite => keys.rights.allows_some_write(),
            _ => true,
        },
    }
}

fn check_user(identity: &Identity, auth: &Auth, need: &Need) -> Result<(), StoreError> {
    let rights = auth.rights(identity)?;
    if matches!(need, Need::Everything) { rights.check_all() } else { Ok(()) }
}
