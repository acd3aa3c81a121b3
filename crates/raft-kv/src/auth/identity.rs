//! The sender of a command or a query, which the node encodes as a prefix.
//!
//! ```text
//! 23 · 0 · command                                a sender with full access
//! 23 · 1 · role bytes · command                   a listed client, with its permissions
//! 23 · 2 · name bytes · command                   a certificate name, if the cluster file has
//!                                                 no `access`
//! 23 · 3 · name bytes · serial u64 · command      a user; serial is 0 for a certificate
//! ```
//!
//! A command without this prefix is anonymous. A *listed* client gets its permissions from `access`
//! in the cluster file rather than from RBAC. A *serial* is the auth revision at which the user's
//! password was set.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;

use super::{Auth, AuthChange, Rights};
use crate::codec::{Reader, Writer};
use crate::messages::Role;
use crate::messages::permission::Type;
use crate::request::{Request, Revoke, StoreError};

const IDENTIFIED: u8 = 23;

const ALL: u8 = 0;
const LISTED: u8 = 1;
const CERTIFICATE: u8 = 2;
const USER: u8 = 3;

/// The encoded serial number of a user authenticated by certificate.
const NO_SERIAL: u64 = 0;

/// A client's identity, as far as its node has verified it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Identity {
    /// A client without credentials. It has full access while authentication is disabled, and none
    /// otherwise.
    Anonymous,
    /// The name in a certificate. The client is anonymous while authentication is disabled, and
    /// otherwise the user with this name.
    Certificate(Arc<str>),
    /// A user of the store.
    User {
        /// Its name.
        name: Arc<str>,
        /// The serial number of the user's password, if the client presented a token. `None` for
        /// certificate authentication.
        serial: Option<u64>,
    },
    /// A client whose permitted keys are listed in the cluster file.
    Listed(Rights),
    /// A node, or a client that the cluster file grants node permissions.
    Node,
    /// A client with invalid credentials. It has no permissions.
    Invalid,
}

/// The prefix of a command.
enum Sender<'a> {
    Anonymous,
    All,
    Listed(&'a [u8]),
    Certificate(&'a [u8]),
    User(&'a [u8], u64),
}

impl Identity {
    /// Whether the permissions come from the cluster file rather than from RBAC.
    pub fn is_listed(&self) -> bool {
        matches!(self, Self::Listed(_) | Self::Node)
    }

    /// The client's user name, or its certificate name, which is treated as a user name while
    /// authentication is enabled.
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Certificate(name) | Self::User { name, .. } => Some(name),
            Self::Anonymous | Self::Listed(_) | Self::Node | Self::Invalid => None,
        }
    }

    /// Prefixes a command with the identity.
    fn prefix(&self, command: Bytes) -> Bytes {
        let out = Writer::new(IDENTIFIED, command.len() + self.name().map_or(0, str::len));
        let out = match self {
            Self::Anonymous => return command,
            Self::Node | Self::Listed(Rights::All) => out.rest(&[ALL]),
            Self::Listed(rights) => {
                let key_permission = rights.permissions().cloned().collect();
                let role = Role { name: Bytes::new(), key_permission };
                out.rest(&[LISTED]).bytes(&role.encode_to_vec())
            }
            Self::Certificate(name) => out.rest(&[CERTIFICATE]).bytes(name.as_bytes()),
            Self::User { name, serial } => {
                out.rest(&[USER]).bytes(name.as_bytes()).u64(serial.unwrap_or(NO_SERIAL))
            }
            // A token for the empty user name, which cannot exist.
            Self::Invalid => out.rest(&[USER]).bytes(b"").u64(1),
        };
        out.rest(&command).finish()
    }

    /// Encodes an auth change as a command.
    pub fn change(&self, change: &AuthChange) -> Bytes {
        self.prefix(change.encode())
    }

    /// Prepares a query for the store. For a listed client, the node has already authorized it.
    pub fn query(&self, query: Bytes) -> Result<Bytes, StoreError> {
        reject_internal(&query)?;
        let sender = if self.is_listed() { &Self::Node } else { self };
        Ok(sender.prefix(query))
    }
}

/// Rejects commands that only a node may create: those with an identity prefix, and auth changes.
fn reject_internal(command: &[u8]) -> Result<(), StoreError> {
    let is_internal = command.first() == Some(&IDENTIFIED) || AuthChange::has_tag(command);
    if is_internal { Err(StoreError::PermissionDenied) } else { Ok(()) }
}

/// Splits a command into its sender and the rest.
#[inline]
fn split(command: &[u8]) -> Option<(Sender<'_>, &[u8])> {
    let [IDENTIFIED, kind, rest @ ..] = command else { return Some((Sender::Anonymous, command)) };
    let mut reader = Reader::new(rest);
    let sender = match *kind {
        ALL => Sender::All,
        LISTED => Sender::Listed(reader.bytes().ok()?),
        CERTIFICATE => Sender::Certificate(reader.bytes().ok()?),
        USER => Sender::User(reader.bytes().ok()?, reader.u64().ok()?),
        _ => return None,
    };
    Some((sender, &rest[rest.len() - reader.remaining()..]))
}

/// A command without its identity, if it has one.
#[inline]
pub fn without_identity(command: &[u8]) -> &[u8] {
    if command.first() != Some(&IDENTIFIED) {
        return command;
    }
    split(command).map_or(command, |(_, rest)| rest)
}

impl Auth {
    /// Adds the client's identity to a command where needed. This table may be older than the one
    /// that the store will check the command against. For a listed client, the node has already
    /// authorized the command, except for the keys attached to its leases.
    pub fn command_for(&self, identity: &Identity, command: Bytes) -> Result<Bytes, StoreError> {
        reject_internal(&command)?;
        if let Identity::Listed(rights @ Rights::Limited(_)) = identity
            && let Ok(request) = Request::decode(&command)
            && !request.leases().is_empty()
        {
            return Ok(match request {
                _ if self.is_supported() => identity.prefix(command),
                // At state machine version 2, the store's only permission check is on the keys that
                // a lease revocation deletes.
                Request::Revoke(revoke) => {
                    let writable =
                        rights.permissions().filter(|grant| grant.perm_type() != Type::Read);
                    let prefixes = writable.map(|grant| grant.key.clone()).collect();
                    Request::Revoke(Revoke { prefixes, ..revoke }).encode()
                }
                _ => command,
            });
        }

        // Authentication cannot be enabled without the root user, so a cluster without users can
        // omit the prefix.
        let has_users = self.is_enabled || !self.users.is_empty();
        Ok(match identity {
            Identity::Listed(_) | Identity::Node if has_users => Identity::Node.prefix(command),
            Identity::Listed(_) | Identity::Node | Identity::Certificate(_) if !has_users => {
                command
            }
            _ => identity.prefix(command),
        })
    }

    /// Whether the store must check the sender of this command or query.
    #[inline]
    pub(crate) fn requires_check(&self, command: &[u8]) -> bool {
        self.is_enabled || command.first() == Some(&IDENTIFIED)
    }

    /// Returns the sender's permissions, and the command or query without its identity.
    pub(crate) fn resolve_sender<'a>(
        &self,
        command: &'a [u8],
    ) -> Result<(Rights, &'a [u8]), StoreError> {
        let (sender, rest) = split(command).ok_or(StoreError::Malformed)?;
        let text = |name| str::from_utf8(name).or(Err(StoreError::Malformed));
        let rights = match sender {
            Sender::Anonymous => self.permissions_without_token(None)?,
            Sender::All => Rights::All,
            Sender::Listed(role) => Rights::from_permissions(
                Role::decode(role).or(Err(StoreError::Malformed))?.key_permission,
            ),
            Sender::Certificate(name) => self.permissions_without_token(Some(text(name)?))?,
            Sender::User(name, serial) => {
                self.user_permissions(text(name)?, (serial != NO_SERIAL).then_some(serial))?
            }
        };
        Ok((rights, rest))
    }
}
