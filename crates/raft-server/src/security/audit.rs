//! Audit logging for user and role changes, large deletions, backups and failed logins.
//!
//! People sometimes enter a password as the user name. Only existing names are therefore logged,
//! and rejected changes are not logged at all.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};

use raft_core::NodeId;
use raft_kv::auth::{AuthChange, ChangeKind, without_identity};
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{DeleteRangeRequest, Permission, TxnRequest};
use raft_kv::request::{Author, LARGE_DELETION_KEYS, Request, Response};
use raft_kv::{KeyRange, prefix_end};
use raft_replica::AuditedCommand;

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

/// Logs the applied commands that an operator may have to trace.
#[derive(Debug, Default)]
pub(crate) struct AuditLog {
    /// Keyed by the author, the digits in the number of keys, and a slot. One client's routine
    /// deletions then hide neither another client's, nor a much larger one.
    deletions: LogThrottle<(Author, u32, u8)>,
    /// The large deletions since the last one that was logged.
    suppressed: AtomicU64,
}

/// The number of ranges that a line names.
const RANGES_MAX: usize = 10;

/// The lines per minute for one author's deletions of a similar size.
const DELETIONS_PER_MINUTE: u8 = 10;

impl AuditLog {
    /// `is_replayed` means that the command was already in the Raft log at startup.
    pub(crate) fn log(&self, node: NodeId, applied: &AuditedCommand, is_replayed: bool) {
        if LARGE_DELETION_KEYS <= applied.deleted {
            self.log_deletion(node, applied, is_replayed);
        } else {
            log_change(node, applied, is_replayed);
        }
    }

    fn log_deletion(&self, node: NodeId, applied: &AuditedCommand, is_replayed: bool) {
        let command = applied.command.slice_ref(without_identity(&applied.command));
        let author = Author::of(&command).unwrap_or_default();
        let has_slot =
            |slot| self.deletions.allows((author.clone(), applied.deleted.ilog10(), slot));
        if !(0..DELETIONS_PER_MINUTE).any(has_slot) {
            self.suppressed.fetch_add(1, Ordering::Relaxed);
            return;
        }
        let Ok(request) = Request::decode(&command) else { return };
        let Some(Ok((header, _))) = Response::split_header(&applied.result) else { return };
        let is_expiry = matches!(&request, Request::Revoke(revoke) if revoke.serial.is_some());
        tracing::warn!(
            %node,
            keys = %deleted_keys(&request),
            revision = header.revision,
            by = if is_expiry { "lease expiry".to_owned() } else { name_of(&author) },
            from = address_of(&author),
            suppressed = Some(self.suppressed.swap(0, Ordering::Relaxed)).filter(|count| *count > 0),
            replayed = is_replayed.then_some(true),
            "deleted {} keys, which revision {} still has",
            applied.deleted,
            header.revision - 1
        );
    }
}

/// Logs that a client has requested a backup, which has all keys and users.
pub(crate) fn log_backup(node: NodeId, author: &Author) {
    tracing::info!(%node, by = name_of(author), from = address_of(author), "sending a backup");
}

/// The lease, or the first ranges, in the terms of `raft-client dump`.
fn deleted_keys(request: &Request) -> String {
    let mut ranges = Vec::new();
    match request {
        Request::Revoke(revoke) => return format!("lease({:x})", revoke.id),
        Request::DeleteRange(deletion) => ranges.push(deletion),
        Request::Txn(txn) => collect_deletions(txn, &mut ranges),
        _ => (),
    }
    let quoted = |key: &[u8]| raft_etcd::describe_keys(KeyRange::new(key, &[]));
    let describe = |DeleteRangeRequest { key, range_end, .. }: &_| match (&**key, &**range_end) {
        ([0], [0]) => "all".to_owned(),
        (_, []) => format!("key({})", quoted(key)),
        (_, end) if end == prefix_end(key) => format!("prefix({})", quoted(key)),
        (_, [0]) => format!("from({})", quoted(key)),
        _ => format!("from({})to({})", quoted(key), quoted(range_end)),
    };
    let mut words: Vec<String> = ranges.iter().copied().take(RANGES_MAX).map(describe).collect();
    words.extend((RANGES_MAX < ranges.len()).then(|| "…".to_owned()));
    words.join(",")
}

/// The deletions in both branches.
fn collect_deletions<'a>(txn: &'a TxnRequest, found: &mut Vec<&'a DeleteRangeRequest>) {
    for op in txn.success.iter().chain(&txn.failure) {
        match &op.request {
            Some(Op::RequestDeleteRange(deletion)) => found.push(deletion),
            Some(Op::RequestTxn(nested)) => collect_deletions(nested, found),
            _ => (),
        }
    }
}

fn name_of(author: &Author) -> String {
    if author.name.is_empty() { "anonymous".to_owned() } else { redacted(&author.name) }
}

fn address_of(author: &Author) -> Option<&str> {
    Some(&*author.address).filter(|address| !address.is_empty())
}

/// Logs an applied command if it changed the auth state.
fn log_change(node: NodeId, applied: &AuditedCommand, is_replayed: bool) {
    let AuditedCommand { index, command, result, .. } = applied;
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
        by = change.author.as_ref().map(name_of),
        from = change.author.as_ref().and_then(address_of),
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
