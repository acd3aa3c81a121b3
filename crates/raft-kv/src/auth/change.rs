//! Changes to users and roles.
//!
//! ```text
//! command  24 · Protobuf message
//! result   24 · store revision u64 · on error: code u8
//! ```

use bytes::Bytes;
use prost::Message;

use super::{
    Auth, NAME_BYTES_MAX, NAMES_MAX, PERMISSIONS_MAX, ROOT, TokenKey, USER_ROLES_MAX, User,
};
use crate::codec::Writer;
use crate::messages::Permission;
use crate::messages::permission::Type;
use crate::{KEY_BYTES_MAX, KeyRange};

const CHANGE: u8 = 24;

/// Maximum number of keys kept per member. A member generates a new ephemeral key at every startup.
const MEMBER_KEYS_MAX: usize = 4;

/// Maximum number of keys across all members, including former ones.
const TOKEN_KEYS_MAX: usize = 256;

/// A change. Each kind uses only some fields.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct AuthChange {
    /// What changes.
    #[prost(enumeration = "ChangeKind", tag = "1")]
    pub kind: i32,
    /// The name of the user.
    #[prost(string, tag = "2")]
    pub user: String,
    /// The name of the role.
    #[prost(string, tag = "3")]
    pub role: String,
    /// The password hash.
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub hash: Option<Bytes>,
    /// The permission. Its type does not matter for a revocation.
    #[prost(message, optional, tag = "5")]
    pub permission: Option<Permission>,
    /// The new token key.
    #[prost(message, optional, tag = "6")]
    pub token_key: Option<TokenKey>,
    /// For [`ChangeKind::SetUpRoot`]: the expected auth revision.
    #[prost(uint64, tag = "7")]
    pub revision: u64,
    /// Who requested the change. It is only logged.
    #[prost(message, optional, tag = "8")]
    pub author: Option<crate::request::Author>,
}

/// The type of a change. Most correspond to methods of etcd's `Auth` service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum ChangeKind {
    Unknown = 0,
    Enable = 1,
    Disable = 2,
    AddUser = 3,
    DeleteUser = 4,
    ChangePassword = 5,
    GrantRole = 6,
    RevokeRole = 7,
    AddRole = 8,
    DeleteRole = 9,
    GrantPermission = 10,
    RevokePermission = 11,
    AddTokenKey = 12,
    /// Creates the root user if needed, grants it the root role, sets its password, and enables
    /// authentication.
    SetUpRoot = 13,
}

/// Why an auth change failed. The discriminants are the error codes in results. Errors that also
/// exist in etcd use etcd's message, because clients match on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, prost::Enumeration)]
#[repr(i32)]
pub enum AuthError {
    #[error("invalid auth management")]
    Invalid = 0,
    #[error("user name is empty")]
    UserNameEmpty = 1,
    #[error("user name already exists")]
    UserExists = 2,
    #[error("user name not found")]
    UserNotFound = 3,
    #[error("role name is empty")]
    RoleNameEmpty = 4,
    #[error("role name already exists")]
    RoleExists = 5,
    #[error("role name not found")]
    RoleNotFound = 6,
    #[error("root user does not exist")]
    RootMissing = 7,
    #[error("root user does not have root role")]
    RootLacksRole = 8,
    #[error("role is not granted to the user")]
    RoleNotGranted = 9,
    #[error("permission not given")]
    PermissionMissing = 10,
    #[error("permission is not granted to the role")]
    PermissionNotGranted = 11,
    #[error("revision of auth store is old")]
    OldRevision = 12,
    #[error("user or role name is too long: the limit is {NAME_BYTES_MAX} bytes")]
    NameTooLong = 13,
    #[error("permission key is too long: the limit is {KEY_BYTES_MAX} bytes")]
    KeyTooLong = 14,
    #[error("a cluster can have at most {NAMES_MAX} users")]
    TooManyUsers = 15,
    #[error("a cluster can have at most {NAMES_MAX} roles")]
    TooManyRoles = 16,
    #[error("a user can have at most {USER_ROLES_MAX} roles")]
    TooManyRolesOfUser = 17,
    #[error("a role can have at most {PERMISSIONS_MAX} permissions")]
    TooManyPermissions = 18,
    #[error("users and roles are unavailable until `raft-client upgrade` has run")]
    NotUpgraded = 19,
}

impl AuthError {
    /// Fails with the first error whose condition holds.
    pub(super) fn check_all<const COUNT: usize>(checks: [(bool, Self); COUNT]) -> Result<(), Self> {
        for (has_failed, error) in checks {
            if has_failed {
                return Err(error);
            }
        }
        Ok(())
    }
}

impl AuthChange {
    /// Creates a change for the given user and role. Either name may be empty.
    pub fn new(kind: ChangeKind, user: impl Into<String>, role: impl Into<String>) -> Self {
        Self { kind: kind.into(), user: user.into(), role: role.into(), ..Self::default() }
    }

    /// Whether a command without an identity has the tag of a change.
    pub fn has_tag(command: &[u8]) -> bool {
        command.first() == Some(&CHANGE)
    }

    pub(super) fn encode(&self) -> Bytes {
        Writer::new(CHANGE, self.encoded_len()).rest(&self.encode_to_vec()).finish()
    }

    /// Decodes a command without an identity. The fields are copied, because the store retains
    /// them.
    pub fn of_command(command: &[u8]) -> Option<Self> {
        Self::decode(command.strip_prefix(&[CHANGE])?).ok()
    }

    /// Whether the change adds an item to the table. Other changes must succeed even if the quota
    /// is exhausted.
    pub(crate) fn adds_item(&self) -> bool {
        use ChangeKind::{AddRole, AddUser, GrantPermission, GrantRole};
        matches!(self.kind(), AddUser | GrantRole | AddRole | GrantPermission)
    }

    pub(crate) fn encode_result(revision: i64, outcome: Result<(), AuthError>) -> Bytes {
        let code = outcome.err().map(|error| error as u8);
        Writer::new(CHANGE, 0).u64(revision.cast_unsigned()).rest(code.as_slice()).finish()
    }

    /// Decodes the result of a change, which is the store revision. Returns `None` if the bytes are
    /// not a valid result.
    pub fn decode_result(result: &[u8]) -> Option<Result<i64, AuthError>> {
        match result.strip_prefix(&[CHANGE])?.split_first_chunk()? {
            (revision, []) => Some(Ok(i64::from_le_bytes(*revision))),
            (_, &[code]) => AuthError::try_from(i32::from(code)).ok().map(Err),
            _ => None,
        }
    }
}

pub(super) fn is_too_long(permission: &Permission) -> bool {
    permission.key.len().max(permission.range_end.len()) > KEY_BYTES_MAX
}

impl Auth {
    /// Applies a change. On error, the table is unchanged.
    pub(crate) fn apply(&mut self, change: AuthChange) -> Result<(), AuthError> {
        let kind = change.kind();
        let AuthChange { user: name, role, hash, permission, token_key, revision, .. } = change;
        let user = self.user(&name).cloned();
        let serial = self.revision + 1;
        let is_root = |name: &str| self.is_enabled && name == ROOT;
        match kind {
            ChangeKind::Unknown => return Err(AuthError::Invalid),
            // As in etcd, these changes do not bump the revision.
            ChangeKind::Enable => return self.enable(),
            ChangeKind::AddTokenKey => return self.add_token_key(token_key),
            ChangeKind::Disable if !self.is_enabled => return Ok(()),
            ChangeKind::GrantRole
                if user.as_ref().is_some_and(|user| user.roles.contains(&role)) =>
            {
                return Ok(());
            }
            ChangeKind::Disable => self.is_enabled = false,
            ChangeKind::AddUser if user.is_some() => return Err(AuthError::UserExists),
            ChangeKind::AddUser => self.put_user(User { name, hash, roles: Vec::new(), serial })?,
            ChangeKind::DeleteUser if is_root(&name) => return Err(AuthError::Invalid),
            ChangeKind::DeleteUser => self.remove_user(&name).ok_or(AuthError::UserNotFound)?,
            ChangeKind::ChangePassword => {
                let user = user.ok_or(AuthError::UserNotFound)?;
                // A user without a password stays without one.
                self.put_user(User { hash: user.hash.and(hash), serial, ..user })?;
            }
            ChangeKind::GrantRole => {
                let mut user = user.ok_or(AuthError::UserNotFound)?;
                if role != ROOT && self.role(&role).is_none() {
                    return Err(AuthError::RoleNotFound);
                }
                user.roles.push(role);
                self.put_user(user)?;
            }
            ChangeKind::RevokeRole if is_root(&name) && role == ROOT => {
                return Err(AuthError::Invalid);
            }
            ChangeKind::RevokeRole => {
                self.revoke_role(user.ok_or(AuthError::UserNotFound)?, &role)?;
            }
            ChangeKind::AddRole if self.role(&role).is_some() => return Err(AuthError::RoleExists),
            ChangeKind::AddRole => self.put_role(&role, Vec::new())?,
            ChangeKind::DeleteRole if is_root(&role) => return Err(AuthError::Invalid),
            ChangeKind::DeleteRole => self.delete_role(&role)?,
            ChangeKind::GrantPermission => self.grant(&role, permission)?,
            ChangeKind::RevokePermission => self.revoke(&role, &permission.unwrap_or_default())?,
            ChangeKind::SetUpRoot if revision != self.revision => {
                return Err(AuthError::OldRevision);
            }
            ChangeKind::SetUpRoot => {
                let mut roles = self.user(ROOT).map_or_default(|root| root.roles.clone());
                roles.push(ROOT.to_owned());
                self.put_user(User { name: ROOT.to_owned(), hash, roles, serial })?;
                self.is_enabled = true;
            }
        }
        self.revision = serial;
        Ok(())
    }

    fn enable(&mut self) -> Result<(), AuthError> {
        let root = self.user(ROOT).ok_or(AuthError::RootMissing)?;
        if !root.roles.iter().any(|role| role == ROOT) {
            return Err(AuthError::RootLacksRole);
        }
        self.is_enabled = true;
        Ok(())
    }

    fn add_token_key(&mut self, key: Option<TokenKey>) -> Result<(), AuthError> {
        let key = key.ok_or(AuthError::Invalid)?;
        let keys = &mut self.token_keys;
        keys.retain(|other| *other != key);
        let member_positions: Vec<_> =
            (0..keys.len()).filter(|&index| keys[index].member == key.member).collect();
        // At a limit, evict this member's oldest key, or else the oldest key overall.
        if member_positions.len() >= MEMBER_KEYS_MAX {
            keys.remove(member_positions[0]);
        } else if keys.len() >= TOKEN_KEYS_MAX {
            keys.remove(0);
        }
        keys.push(key);
        Ok(())
    }

    fn revoke_role(&mut self, mut user: User, role: &str) -> Result<(), AuthError> {
        let index =
            user.roles.iter().position(|name| name == role).ok_or(AuthError::RoleNotGranted)?;
        user.roles.remove(index);
        self.put_user(user)
    }

    /// Deletes a role and revokes it from its users, so that they do not inherit a later role with
    /// the same name.
    fn delete_role(&mut self, role: &str) -> Result<(), AuthError> {
        self.remove_role(role).ok_or(AuthError::RoleNotFound)?;
        let holders = self.users().filter(|user| user.roles.iter().any(|name| name == role));
        let holders: Vec<_> = holders.cloned().collect();
        holders.into_iter().try_for_each(|user| self.revoke_role(user, role))
    }

    /// Adds a permission, or replaces the permission for the same range.
    fn grant(&mut self, role: &str, permission: Option<Permission>) -> Result<(), AuthError> {
        let new = permission.ok_or(AuthError::PermissionMissing)?;
        let is_empty = new.key.is_empty() || KeyRange::new(&new.key, &new.range_end).is_empty();
        if is_empty || Type::try_from(new.perm_type).is_err() {
            return Err(AuthError::Invalid);
        }
        let mut permissions = self.permissions_except(role, &new)?;
        permissions.insert(permissions.partition_point(|other| other.key <= new.key), new);
        self.put_role(role, permissions)
    }

    fn revoke(&mut self, role: &str, range: &Permission) -> Result<(), AuthError> {
        let others = self.permissions_except(role, range)?;
        if self.role(role).is_some_and(|all| all.len() == others.len()) {
            return Err(AuthError::PermissionNotGranted);
        }
        self.put_role(role, others)
    }

    /// A role's permissions, except the one for `range`.
    fn permissions_except(
        &self,
        role: &str,
        range: &Permission,
    ) -> Result<Vec<Permission>, AuthError> {
        let all = self.role(role).ok_or(AuthError::RoleNotFound)?.iter();
        let is_other =
            |other: &&Permission| other.key != range.key || other.range_end != range.range_end;
        Ok(all.filter(is_other).cloned().collect())
    }
}
