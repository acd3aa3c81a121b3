//! Logs the changes of users and roles, and failed logins.
//!
//! People sometimes type a password where a name belongs. So the log contains only names that
//! exist, and refused changes are not logged.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};

use raft_core::{Index, NodeId};
use raft_kv::auth::{AuthChange, ChangeKind, sender_name, without_identity};
use raft_kv::messages::Permission;

use crate::logging::throttle::LogThrottle;

/// The logins that have failed at a node.
#[derive(Debug, Default)]
pub(crate) struct FailedLogins {
    count: AtomicU64,
    throttle: LogThrottle<(Option<String>, Option<IpAddr>)>,
}

impl FailedLogins {
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Counts a failed login, and logs it once a minute for each user and host. `user` is `None` for an unknown name.
    pub(crate) fn report(&self, node: NodeId, user: Option<&str>, from: Option<SocketAddr>) {
        self.count.fetch_add(1, Ordering::Relaxed);
        if self.throttle.allows((user.map(str::to_owned), from.map(|it| it.ip()))) {
            let why = if user.is_some() { "wrong password" } else { "unknown user" };
            let from = from.map(tracing::field::display);
            tracing::warn!(%node, user = user.map(redacted), from, "a login has failed: {why}");
        }
    }
}

/// Logs an applied command, if it has changed the users. `is_replayed` marks one that the node's log had at its start.
pub(crate) fn log_change(
    node: NodeId,
    index: Index,
    command: &[u8],
    result: &[u8],
    is_replayed: bool,
) {
    let Some(change) = AuthChange::of_command(without_identity(command)) else { return };
    let Some(what) = describe(change.kind()) else { return };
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
        keys = permission.map(keys_of),
        access = granted.map(|it| it.perm_type().as_str_name()),
        by = sender_name(command).map(redacted),
        %index,
        replayed = is_replayed.then_some(true),
        "{what}"
    );
}

fn describe(kind: ChangeKind) -> Option<&'static str> {
    Some(match kind {
        ChangeKind::Enable => "enabled authentication",
        ChangeKind::Disable => "disabled authentication: clients need no credentials",
        ChangeKind::AddUser => "added a user",
        ChangeKind::DeleteUser => "deleted a user",
        ChangeKind::ChangePassword => "changed the password of a user",
        ChangeKind::GrantRole => "gave a user a role",
        ChangeKind::RevokeRole => "took a role from a user",
        ChangeKind::AddRole => "added a role",
        ChangeKind::DeleteRole => "deleted a role",
        ChangeKind::GrantPermission => "gave a role a permission",
        ChangeKind::RevokePermission => "took a permission from a role",
        ChangeKind::SetUpRoot => "set the password of root from a file, and enabled authentication",
        ChangeKind::AddTokenKey | ChangeKind::Unknown => return None,
    })
}

/// Hides the part of a name after a colon, because clients write `name:password`.
fn redacted(name: &str) -> String {
    name.split_once(':').map_or_else(|| name.to_owned(), |(name, _)| format!("{name}:***"))
}

fn keys_of(permission: &Permission) -> String {
    let key = String::from_utf8_lossy(&permission.key);
    if permission.range_end.is_empty() {
        return key.into_owned();
    }
    format!("[{key}, {})", String::from_utf8_lossy(&permission.range_end))
}
