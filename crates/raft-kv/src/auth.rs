//! Users, roles and rights, which version 3 of the rules adds. Internal.
//!
//! A node only finds out who a client is, and writes this [`Identity`] before the client's command. The store
//! decides about the rights when it applies the command. So a node that lags can neither use a revoked right
//! nor miss a new one.

mod change;
mod identity;
mod rights;

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use prost::Message;

pub use self::change::{AuthChange, AuthError, ChangeKind};
pub use self::identity::{Identity, sender_name, without_identity};
pub use self::rights::{Decision, Grants, Rights};
use crate::messages::{Permission, Role};
use crate::request::StoreError;

/// The name of the role that has all rights, and of the user that must have this role.
pub const ROOT: &str = "root";

/// Maximum number of users, and of roles.
pub const NAMES_MAX: usize = 10_000;

/// Maximum length of the name of a user or a role.
pub const NAME_BYTES_MAX: usize = 256;

/// Maximum number of roles of a user.
pub const USER_ROLES_MAX: usize = 128;

/// Maximum number of permissions of a role.
pub const PERMISSIONS_MAX: usize = 4096;

/// The users of a restored cluster continue at a random revision in this range. A JSON number can
/// represent each of these revisions exactly.
const RESTORED_REVISION_MIN: u64 = 1 << 32;
const RESTORED_REVISIONS: u64 = 1 << 48;

/// The users and roles of a store. Cloning takes constant time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Auth {
    pub(crate) is_enabled: bool,
    /// Rises with each change of a user or a role. It is 0 under older rules.
    pub(crate) revision: u64,
    users: OrdMap<String, Arc<User>>,
    roles: OrdMap<String, Arc<Grants>>,
    /// The oldest key comes first.
    pub(crate) token_keys: Vec<TokenKey>,
    /// The length of all names, hashes and keys of permissions.
    bytes: u64,
    /// The number of users, roles, permissions, and roles of users.
    items: usize,
}

/// A user, as the store and its image have it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct User {
    /// The name, which is not empty.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The hash of the password. `None` for a user that cannot log in.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub hash: Option<Bytes>,
    /// The names of its roles, in ascending order.
    #[prost(string, repeated, tag = "3")]
    pub roles: Vec<String>,
    /// The revision at which the user got its password. Older tokens are invalid.
    #[prost(uint64, tag = "4")]
    pub serial: u64,
}

/// The public half of a key with which a member signs tokens.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct TokenKey {
    /// The id of the member.
    #[prost(uint64, tag = "1")]
    pub member: u64,
    /// The key.
    #[prost(bytes = "bytes", tag = "2")]
    pub public_key: Bytes,
}

impl Auth {
    /// The table of a store that has no users yet.
    pub fn at_revision(revision: u64, is_enabled: bool) -> Self {
        Self { is_enabled, revision: revision.max(1), ..Self::default() }
    }

    /// Whether the rules of the store have users.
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

    /// All users, in the order of their names.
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

    /// All roles, in the order of their names.
    pub fn roles(&self) -> impl ExactSizeIterator<Item = Role> {
        self.roles.iter().map(|(name, grants)| Role {
            name: name.clone().into(),
            key_permission: grants.permissions().to_vec(),
        })
    }

    /// The keys that check tokens.
    pub fn token_keys(&self) -> &[TokenKey] {
        &self.token_keys
    }

    /// The length of all names, hashes and keys of permissions.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The number of things that need memory besides their data.
    pub fn items(&self) -> usize {
        self.items
    }

    /// The identity of a token that was issued at `revision`. `None` if the user is gone or has a
    /// newer password, or if the revision is later than this table, which then cannot judge the
    /// token.
    pub fn identify(&self, name: &Arc<str>, revision: u64) -> Option<Identity> {
        let serial = self.user(name).map(|user| user.serial)?;
        let is_valid = (serial..=self.revision).contains(&revision);
        is_valid.then(|| Identity::User { name: Arc::clone(name), serial: Some(serial) })
    }

    /// Makes the tokens of all other clusters invalid, even of clusters with the same key and from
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

    /// The present rights of a client. All routes to the store take the rights from here.
    pub fn rights(&self, identity: &Identity) -> Result<Rights, StoreError> {
        match identity {
            Identity::Node => Ok(Rights::All),
            Identity::Invalid => Err(StoreError::InvalidToken),
            Identity::Listed(rights) => Ok(rights.clone()),
            Identity::Anonymous => self.rights_of_unknown(None),
            Identity::Certificate(name) => self.rights_of_unknown(Some(name)),
            Identity::User { name, serial } => self.rights_of_user(name, *serial),
        }
    }

    /// The rights of a client that has no token, and that the cluster file does not restrict.
    fn rights_of_unknown(&self, name: Option<&str>) -> Result<Rights, StoreError> {
        if !self.is_enabled {
            return Ok(Rights::All);
        }
        self.rights_of_user(name.ok_or(StoreError::NoCredentials)?, None)
    }

    fn rights_of_user(&self, name: &str, serial: Option<u64>) -> Result<Rights, StoreError> {
        let user = self.user(name);
        let has_token = serial.is_some();
        if has_token && serial != user.map(|user| user.serial) {
            return Err(StoreError::InvalidToken);
        }
        let roles = &user.ok_or(StoreError::PermissionDenied)?.roles;
        if roles.iter().any(|role| role == ROOT) {
            return Ok(Rights::All);
        }
        Ok(Rights::Limited(roles.iter().filter_map(|it| self.roles.get(it).cloned()).collect()))
    }

    /// Adds a user, or replaces the user with its name. It does not change the revision.
    pub fn put_user(&mut self, mut user: User) -> Result<(), AuthError> {
        user.roles.sort_unstable();
        user.roles.dedup();
        let is_full = self.users.len() == NAMES_MAX && !self.users.contains_key(&user.name);
        AuthError::first_of([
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

    /// Adds a role, or replaces the role with its name. It does not change the revision.
    pub fn put_role(&mut self, name: &str, permissions: Vec<Permission>) -> Result<(), AuthError> {
        let is_full = self.roles.len() == NAMES_MAX && !self.roles.contains_key(name);
        AuthError::first_of([
            (name.is_empty(), AuthError::RoleNameEmpty),
            (name.len() > NAME_BYTES_MAX, AuthError::NameTooLong),
            (permissions.len() > PERMISSIONS_MAX, AuthError::TooManyPermissions),
            (permissions.iter().any(change::is_too_long), AuthError::KeyTooLong),
            (is_full, AuthError::TooManyRoles),
        ])?;
        self.remove_role(name);
        let (bytes, items) = size_of_role(name, &permissions);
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
        let (bytes, items) = size_of_role(name, self.roles.remove(name)?.permissions());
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

fn size_of_role(name: &str, permissions: &[Permission]) -> (u64, usize) {
    let keys = permissions.iter().map(|it| it.key.len() + it.range_end.len()).sum::<usize>();
    ((name.len() + keys) as u64, 1 + permissions.len())
}
