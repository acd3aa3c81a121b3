//! Role-based access control (RBAC), added in state machine version 3.
//!
//! A node only authenticates a client, and prefixes its command with the resulting [`Identity`].
//! The store authorizes the command at apply time. A lagging node therefore can neither use a
//! revoked permission nor miss a new one.

mod change;
mod identity;
mod permissions;

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use prost::Message;

pub use self::change::{AuthChange, AuthError, ChangeKind};
pub use self::identity::{Identity, without_identity};
pub use self::permissions::{Decision, Grants, Rights};
use crate::messages::{Permission, Role};
use crate::request::StoreError;

/// The name of the superuser role, and of the user that must have it.
pub const ROOT: &str = "root";

/// Maximum number of users, and of roles.
pub const NAMES_MAX: usize = 10_000;

/// Maximum length of a user or role name.
pub const NAME_BYTES_MAX: usize = 256;

/// Maximum number of roles per user.
pub const USER_ROLES_MAX: usize = 128;

/// Maximum number of permissions per role.
pub const PERMISSIONS_MAX: usize = 4096;

/// A restored cluster jumps to a random auth revision in this range, which invalidates the old
/// cluster's tokens. All of these revisions are exactly representable as JSON numbers.
const RESTORED_REVISION_MIN: u64 = 1 << 32;
const RESTORED_REVISIONS: u64 = 1 << 48;

/// The users and roles of a store. Cloning takes constant time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Auth {
    pub(crate) is_enabled: bool,
    /// Incremented whenever a user or role changes. 0 in older state machine versions.
    pub(crate) revision: u64,
    users: OrdMap<String, Arc<User>>,
    roles: OrdMap<String, Arc<Grants>>,
    /// The public keys for verifying tokens, oldest first.
    pub(crate) token_keys: Vec<TokenKey>,
    /// The total length of all names, hashes and permission keys.
    bytes: u64,
    /// The number of users, roles, permissions and role assignments.
    items: usize,
}

/// A user, as represented in the store and its image.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct User {
    /// The name, which is not empty.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The password hash. `None` if the user cannot log in.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub hash: Option<Bytes>,
    /// The names of its roles, in ascending order.
    #[prost(string, repeated, tag = "3")]
    pub roles: Vec<String>,
    /// The revision at which the password was set. Older tokens are invalid.
    #[prost(uint64, tag = "4")]
    pub serial: u64,
}

/// The public key that verifies a member's tokens.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct TokenKey {
    /// The member ID.
    #[prost(uint64, tag = "1")]
    pub member: u64,
    /// The key.
    #[prost(bytes = "bytes", tag = "2")]
    pub public_key: Bytes,
}

impl Auth {
    /// Creates an auth table without any users or roles.
    pub fn at_revision(revision: u64, is_enabled: bool) -> Self {
        Self { is_enabled, revision: revision.max(1), ..Self::default() }
    }

    /// Whether the state machine version supports users.
    pub fn is_supported(&self) -> bool {
        self.revision > 0
    }

    /// Whether clients need credentials.
    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// The revision of the users and roles.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The user with this name.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name).map(|user| &**user)
    }

    /// All users, sorted by name.
    pub fn users(&self) -> impl ExactSizeIterator<Item = &User> {
        self.users.values().map(|user| &**user)
    }

    /// The permissions of the role with this name.
    pub fn role(&self, name: &str) -> Option<&[Permission]> {
        self.roles.get(name).map(|grants| grants.permissions())
    }

    /// The names of all roles, in ascending order.
    pub fn role_names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.roles.keys().map(String::as_str)
    }

    /// All roles, sorted by name.
    pub fn roles(&self) -> impl ExactSizeIterator<Item = Role> {
        self.roles.iter().map(|(name, grants)| Role {
            name: name.clone().into(),
            key_permission: grants.permissions().to_vec(),
        })
    }

    /// The token verification keys.
    pub fn token_keys(&self) -> &[TokenKey] {
        &self.token_keys
    }

    /// The total length of all names, hashes and permission keys.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The number of items that incur memory overhead.
    pub fn items(&self) -> usize {
        self.items
    }

    /// The identity for a token issued at `revision`. `None` if the user was deleted or has a newer
    /// password, or if the token is newer than this table and so cannot be validated.
    pub fn identify(&self, name: &Arc<str>, revision: u64) -> Option<Identity> {
        let serial = self.user(name).map(|user| user.serial)?;
        let is_valid = (serial..=self.revision).contains(&revision);
        is_valid.then(|| Identity::User { name: Arc::clone(name), serial: Some(serial) })
    }

    /// Invalidates the tokens of all other clusters, even those with the same key and restored from
    /// the same backup. The table and all passwords move to a random revision, so a foreign token
    /// is either older than its user's password or newer than the table.
    pub(crate) fn end_tokens(&mut self, random: u64) {
        self.token_keys.clear();
        if self.is_supported() {
            let serial = RESTORED_REVISION_MIN + random % RESTORED_REVISIONS;
            let renewed =
                |user: &User| (user.name.clone(), Arc::new(User { serial, ..user.clone() }));
            self.users = self.users().map(renewed).collect();
            self.revision = serial;
        }
    }

    /// A client's current permissions. Every access path to the store uses this method.
    pub fn rights(&self, identity: &Identity) -> Result<Rights, StoreError> {
        match identity {
            Identity::Node => Ok(Rights::All),
            Identity::Invalid => Err(StoreError::InvalidToken),
            Identity::Listed(rights) => Ok(rights.clone()),
            Identity::Anonymous => self.permissions_without_token(None),
            Identity::Certificate(name) => self.permissions_without_token(Some(name)),
            Identity::User { name, serial } => self.user_permissions(name, *serial),
        }
    }

    /// The permissions of a client that has no token and is not restricted by the cluster file.
    fn permissions_without_token(&self, name: Option<&str>) -> Result<Rights, StoreError> {
        if !self.is_enabled {
            return Ok(Rights::All);
        }
        self.user_permissions(name.ok_or(StoreError::NoCredentials)?, None)
    }

    fn user_permissions(&self, name: &str, serial: Option<u64>) -> Result<Rights, StoreError> {
        let user = self.user(name);
        let has_token = serial.is_some();
        if has_token && serial != user.map(|user| user.serial) {
            return Err(StoreError::InvalidToken);
        }
        let roles = &user.ok_or(StoreError::PermissionDenied)?.roles;
        if roles.iter().any(|role| role == ROOT) {
            return Ok(Rights::All);
        }
        Ok(Rights::Limited(roles.iter().filter_map(|role| self.roles.get(role).cloned()).collect()))
    }

    /// Adds or replaces a user, without changing the revision.
    pub fn put_user(&mut self, mut user: User) -> Result<(), AuthError> {
        user.roles.sort_unstable();
        user.roles.dedup();
        let is_full = self.users.len() == NAMES_MAX && !self.users.contains_key(&user.name);
        AuthError::check_all([
            (user.name.is_empty(), AuthError::UserNameEmpty),
            (user.name.len() > NAME_BYTES_MAX, AuthError::NameTooLong),
            (user.roles.len() > USER_ROLES_MAX, AuthError::TooManyRolesOfUser),
            (is_full, AuthError::TooManyUsers),
        ])?;
        self.remove_user(&user.name);
        let (bytes, items) = user.size();
        self.bytes += bytes;
        self.items += items;
        self.users.insert(user.name.clone(), Arc::new(user));
        Ok(())
    }

    /// Adds or replaces a role, without changing the revision.
    pub fn put_role(&mut self, name: &str, permissions: Vec<Permission>) -> Result<(), AuthError> {
        let is_full = self.roles.len() == NAMES_MAX && !self.roles.contains_key(name);
        AuthError::check_all([
            (name.is_empty(), AuthError::RoleNameEmpty),
            (name.len() > NAME_BYTES_MAX, AuthError::NameTooLong),
            (permissions.len() > PERMISSIONS_MAX, AuthError::TooManyPermissions),
            (permissions.iter().any(change::is_too_long), AuthError::KeyTooLong),
            (is_full, AuthError::TooManyRoles),
        ])?;
        self.remove_role(name);
        let (bytes, items) = role_size(name, &permissions);
        self.bytes += bytes;
        self.items += items;
        self.roles.insert(name.to_owned(), Arc::new(Grants::new(permissions)));
        Ok(())
    }

    fn remove_user(&mut self, name: &str) -> Option<()> {
        let (bytes, items) = self.users.remove(name)?.size();
        self.bytes -= bytes;
        self.items -= items;
        Some(())
    }

    fn remove_role(&mut self, name: &str) -> Option<()> {
        let (bytes, items) = role_size(name, self.roles.remove(name)?.permissions());
        self.bytes -= bytes;
        self.items -= items;
        Some(())
    }
}

impl User {
    /// Its share of [`Auth::bytes`] and of [`Auth::items`].
    fn size(&self) -> (u64, usize) {
        let names = self.roles.iter().chain([&self.name]).map(String::len).sum::<usize>();
        ((names + self.hash.as_ref().map_or(0, Bytes::len)) as u64, 1 + self.roles.len())
    }
}

fn role_size(name: &str, permissions: &[Permission]) -> (u64, usize) {
    let keys =
        permissions.iter().map(|range| range.key.len() + range.range_end.len()).sum::<usize>();
    ((name.len() + keys) as u64, 1 + permissions.len())
}
