//! Finds out whether a database lacks the entries above its consistent index, by replaying them on
//! a copy of its content, as etcd would at startup.
//!
//! The type of an entry is not enough. etcd 3.4 saves the index only together with a changed key,
//! user or role, so it has usually applied these entries: lease grants, transactions whose
//! comparison failed, rejected requests, and so on.

use std::collections::BTreeSet;

use bytes::Bytes;
use raft_api::etcd::alarm_request::AlarmAction;
use raft_api::etcd::request_op::Request as Operation;
use raft_api::etcd::{AlarmRequest, AlarmType, Permission};
use raft_kv::Store;
use raft_kv::auth::{Auth, AuthChange, AuthError, ChangeKind, Identity, Rights};
use raft_kv::request::{KeyUse, Request, Response, Revoke, StoreError};

use super::messages::{AuthRequest, Command, V3Request};
use crate::snapshot::Imported;
use crate::snapshot::users::apply_change;

struct Replay {
    store: Store,
    alarms: BTreeSet<(AlarmType, u64)>,
    drops_auth: bool,
}

/// Whether the commands may change a key, a lease, a user or a role, or report corruption.
pub(super) fn changes<'a>(
    content: &Imported,
    commands: impl Iterator<Item = &'a Command>,
    drops_auth: bool,
) -> bool {
    let before = &content.store;
    let mut replay = Replay { store: before.clone(), alarms: content.alarms.clone(), drops_auth };
    for command in commands {
        let is_replayed = match command {
            Command::V3(request) => replay.apply(request),
            Command::Members(_) | Command::V2(_) => true,
            Command::Unreadable => false,
        };
        if !is_replayed || replay.store.revision() != before.revision() {
            return true;
        }
    }
    let mut new_alarms = replay.alarms.difference(&content.alarms);
    new_alarms.any(|(kind, _)| *kind == AlarmType::Corrupt)
        || !has_same_leases(before, &replay.store)
        || !has_same_users(before.auth(), replay.store.auth())
}

/// etcd raises a short TTL to its minimum, so a stored TTL can exceed the requested one.
fn has_same_leases(stored: &Store, replayed: &Store) -> bool {
    stored.lease_count() == replayed.lease_count()
        && replayed
            .leases_after(0)
            .all(|lease| stored.lease(lease.id).is_some_and(|stored| lease.ttl <= stored.ttl))
}

fn has_same_users(one: &Auth, other: &Auth) -> bool {
    one.is_enabled() == other.is_enabled()
        && one.users().eq(other.users())
        && one.roles().eq(other.roles())
}

impl Replay {
    /// Returns `false` if the store rejects a request that etcd may accept.
    fn apply(&mut self, request: &V3Request) -> bool {
        let user = request.header.as_ref().map_or("", |header| &header.user);
        let rights = self.store.auth().rights(&Identity::Certificate(user.into())).ok();
        if let Some(alarm) = &request.alarm {
            self.apply_alarm(alarm);
        }
        if let Some(change) = &request.auth
            && rights == Some(Rights::All)
            && !self.drops_auth
        {
            return self.apply_auth(change);
        }
        match store_request(request) {
            Some(request) if !is_denied(&request, rights.as_ref()) => self.apply_request(&request),
            _ => true,
        }
    }

    fn apply_alarm(&mut self, request: &AlarmRequest) {
        let alarm = (request.alarm(), request.member_id);
        match request.action() {
            AlarmAction::Activate => self.alarms.insert(alarm),
            AlarmAction::Deactivate => self.alarms.remove(&alarm),
            AlarmAction::Get => false,
        };
    }

    fn apply_request(&mut self, request: &Request) -> bool {
        use StoreError::{KeyNotFound, LeaseExists, LeaseNotFound, TtlTooLong};
        if needs_space(request) && self.alarms.iter().any(|(kind, _)| *kind == AlarmType::Nospace) {
            return true;
        }
        let command = self.store.auth().command_for(&Identity::Node, request.encode());
        let result = self.store.apply_bytes(&command.expect("a request is not internal"));
        matches!(
            Response::decode(&result),
            Some(Ok(_) | Err(KeyNotFound | LeaseExists | LeaseNotFound | TtlTooLong))
        )
    }

    fn apply_auth(&mut self, request: &AuthRequest) -> bool {
        use AuthError::{
            Invalid, PermissionNotGranted, RoleExists, RoleNameEmpty, RoleNotFound, RoleNotGranted,
            RootLacksRole, RootMissing, UserExists, UserNameEmpty, UserNotFound,
        };
        matches!(
            apply_change(&mut self.store, &auth_change(request)),
            Ok(())
                | Err(Invalid
                    | RootMissing
                    | RootLacksRole
                    | PermissionNotGranted
                    | UserNameEmpty
                    | UserExists
                    | UserNotFound
                    | RoleNameEmpty
                    | RoleExists
                    | RoleNotFound
                    | RoleNotGranted)
        )
    }
}

/// Whether the client may write none of the request's keys. The store's own check rejects more
/// than etcd's, which would hide a write.
fn is_denied(request: &Request, rights: Option<&Rights>) -> bool {
    let mut written = request.keys();
    written.retain(|(_, key_use)| *key_use == KeyUse::Write);
    let is_allowed = |range| rights.is_some_and(|rights| rights.allows(range, KeyUse::Write));
    !written.is_empty() && !written.into_iter().any(|(range, _)| is_allowed(range))
}

/// Whether etcd rejects the request during a `NOSPACE` alarm.
fn needs_space(request: &Request) -> bool {
    match request {
        Request::Put(_) | Request::Grant(_) => true,
        Request::Txn(txn) => {
            let mut operations = txn.success.iter().chain(&txn.failure);
            operations.any(|operation| matches!(operation.request, Some(Operation::RequestPut(_))))
        }
        _ => false,
    }
}

fn store_request(request: &V3Request) -> Option<Request> {
    match request {
        V3Request { put: Some(put), .. } => Some(Request::Put(put.clone())),
        V3Request { delete_range: Some(delete), .. } => Some(Request::DeleteRange(delete.clone())),
        V3Request { txn: Some(txn), .. } => Some(Request::Txn(txn.clone())),
        V3Request { lease_grant: Some(grant), .. } => Some(Request::Grant(*grant)),
        V3Request { lease_revoke: Some(revoke), .. } => {
            Some(Request::Revoke(Revoke::new(revoke.id)))
        }
        _ => None,
    }
}

/// Passwords are left out. Setting one changes the user's serial number, which is enough here.
fn auth_change(request: &AuthRequest) -> AuthChange {
    let of_user = |kind, name: &str| AuthChange::new(kind, name, "");
    let of_role = |kind, name: &str| AuthChange::new(kind, "", name);
    match request {
        AuthRequest::Enable(_) => AuthChange::new(ChangeKind::Enable, "", ""),
        AuthRequest::Disable(_) => AuthChange::new(ChangeKind::Disable, "", ""),
        AuthRequest::AddUser(add) => of_user(ChangeKind::AddUser, &add.name),
        AuthRequest::DeleteUser(delete) => of_user(ChangeKind::DeleteUser, &delete.name),
        AuthRequest::ChangePassword(change) => of_user(ChangeKind::ChangePassword, &change.name),
        AuthRequest::GrantRole(grant) => {
            AuthChange::new(ChangeKind::GrantRole, &grant.user, &grant.role)
        }
        AuthRequest::RevokeRole(revoke) => {
            AuthChange::new(ChangeKind::RevokeRole, &revoke.name, &revoke.role)
        }
        AuthRequest::AddRole(add) => of_role(ChangeKind::AddRole, &add.name),
        AuthRequest::DeleteRole(delete) => of_role(ChangeKind::DeleteRole, &delete.role),
        AuthRequest::GrantPermission(grant) => AuthChange {
            permission: grant.perm.clone(),
            ..of_role(ChangeKind::GrantPermission, &grant.name)
        },
        AuthRequest::RevokePermission(revoke) => {
            let [key, range_end] = [&revoke.key, &revoke.range_end].map(Bytes::clone);
            let permission = Some(Permission { key, range_end, ..Permission::default() });
            AuthChange { permission, ..of_role(ChangeKind::RevokePermission, &revoke.role) }
        }
    }
}
