//! Audit logging for user and role changes, and for failed logins.
//!
//! People sometimes enter a password as the user name. Only existing names are therefore logged,
//! and rejected changes are not logged at all.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};

use raft_core::{Index, NodeId};
use raft_kv::auth::{AuthChange, ChangeKind, sender_name, without_identity};
use raft_kv::messages::Permission;

use crate::logging::throttle::LogThrottle;

/// Tracks failed logins on this node.
#[derive(Debug, Default)]
pub(crate) struct FailedLogins {
    count: AtomicU64,
    throttle: LogThrottle<(Option<String>, Option<IpAddr>)>,
}

impl FailedLogins {
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Counts a failed login, and logs at most once a minute per user and host. `user` is `None`
    /// for an unknown name.
    pub(crate) fn report(&self, node: NodeId, user: Option<&str>, from: Option<SocketAddr>) {
        self.count.fetch_add(1, Ordering::Relaxed);
        if self.throttle.allows((user.map(str::to_owned), from.map(|address| address.ip()))) {
            let reason = if user.is_some() { "wrong password" } else { "unknown user" };
            let from = from.map(tracing::field::display);
            tracing::warn!(%node, user = user.map(redacted), from, "login failed: {reason}");
        }
    }
}

/// Logs an applied command if it changed the auth state. `is_replayed` means that it was already in
/// the Raft log at startup.
pub(crate) fn log_change(
    node: NodeId,
    index: Index,
    command: &[u8],
    result: &[u8],
    is_replayed: bool,
) {
    let Some(change) = AuthChange::of_command(without_identity(command)) else { return };
    let Some(description) = describe(change.kind()) else { return };
    if !matches!(AuthChange::decode_result(result), Some(Ok(_))) {
        return;
    }
    let user = (!change.user.is_empty()).then(|| redacted(&change.user));
    let role = (!change.role.is_empty()).then(|| redacted(&change.role));
    let permission = change.permission.as_ref();
    let granted = if change.kind() == ChangeKind::GrantPermission { permission } else { None };
    tracing::info!(
        %node,
        user,
        role,
        keys = permission.map(format_key_range),
        access = granted.map(|permission| permission.perm_type().as_str_name()),
        by = sender_name(command).map(redacted),
        %index,
        replayed = is_replayed.then_some(true),
        "{description}"
    );
}

fn describe(kind: ChangeKind) -> Option<&'static str> {
    Some(match kind {
        ChangeKind::Enable => "enabled authentication",
        ChangeKind::Disable => "disabled authentication: clients no longer need credentials",
        ChangeKind::AddUser => "added a user",
        ChangeKind::DeleteUser => "deleted a user",
        ChangeKind::ChangePassword => "changed a user's password",
        ChangeKind::GrantRole => "granted a role to a user",
        ChangeKind::RevokeRole => "revoked a role from a user",
        ChangeKind::AddRole => "added a role",
        ChangeKind::DeleteRole => "deleted a role",
        ChangeKind::GrantPermission => "granted a permission to a role",
        ChangeKind::RevokePermission => "revoked a permission from a role",
        ChangeKind::SetUpRoot => "set the root password from a file, and enabled authentication",
        ChangeKind::AddTokenKey | ChangeKind::Unknown => return None,
    })
}

/// Redacts everything after a colon, because clients use the `name:password` syntax.
fn redacted(name: &str) -> String {
    name.split_once(':').map_or_else(|| name.to_owned(), |(name, _)| format!("{name}:***"))
}

fn format_key_range(permission: &Permission) -> String {
    let key = String::from_utf8_lossy(&permission.key);
    if permission.range_end.is_empty() {
        return key.into_owned();
    }
    format!("[{key}, {})", String::from_utf8_lossy(&permission.range_end))
}
