//! Key range permissions: what a client may read and write, and what each command requires.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use smallvec::SmallVec;

use crate::command::CommandRef;
use crate::messages::Permission;
use crate::messages::permission::Type;
use crate::request::{KeyUse, Request, StoreError};
use crate::{Command, KeyRange, Query, prefix_end};

/// A client's permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rights {
    /// The client has full access.
    All,
    /// The client may access the keys of all these roles. Adjacent ranges are combined.
    Limited(SmallVec<Arc<Grants>, 2>),
}

/// The permissions of a role, or of a client in the cluster file.
#[derive(Debug, PartialEq, Eq)]
pub struct Grants {
    permissions: Vec<Permission>,
    /// The permitted keys, as sorted ranges that neither overlap nor touch.
    read: Vec<(Bytes, End)>,
    write: Vec<(Bytes, End)>,
}

/// The end of a range.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Before(Bytes),
    Open,
}

/// An authorization decision. The error describes what was denied.
pub type Decision = Result<(), &'static str>;

impl Grants {
    /// Indexes the permissions for lookup. A permission of an unknown type grants nothing.
    pub(super) fn new(permissions: Vec<Permission>) -> Self {
        let [read, write] = [Type::Read, Type::Write].map(|kind| {
            let grants_kind = |grant: &&Permission| {
                [kind, Type::Readwrite].map(i32::from).contains(&grant.perm_type)
            };
            merge_ranges(permissions.iter().filter(grants_kind).map(permission_range).collect())
        });
        Self { permissions, read, write }
    }

    pub(super) fn permissions(&self) -> &[Permission] {
        &self.permissions
    }

    fn ranges(&self, key_use: KeyUse) -> &[(Bytes, End)] {
        if key_use == KeyUse::Read { &self.read } else { &self.write }
    }

    /// The end of the range that contains the key.
    fn end_after(&self, key: &[u8], key_use: KeyUse) -> Option<&End> {
        let ranges = self.ranges(key_use);
        let (_, end) = ranges[..ranges.partition_point(|(first, _)| **first <= *key)].last()?;
        end.is_after(key).then_some(end)
    }
}

fn permission_range(permission: &Permission) -> (Bytes, End) {
    let Permission { key, range_end, .. } = permission;
    match (&**key, &**range_end) {
        // etcd's notation for all keys. Proposals and unbounded ranges in `raft.v1` also need the
        // empty key.
        ([0], [0]) => (Bytes::new(), End::Open),
        (_, [0]) => (key.clone(), End::Open),
        // A single key. The next possible key has one more zero byte.
        (_, []) => (key.clone(), End::Before([key, &[0][..]].concat().into())),
        _ => (key.clone(), End::Before(range_end.clone())),
    }
}

fn merge_ranges(mut ranges: Vec<(Bytes, End)>) -> Vec<(Bytes, End)> {
    ranges.retain(|(first, end)| end.is_after(first));
    ranges.sort_unstable();
    ranges.dedup_by(|(first, end), (_, earlier_end)| {
        let is_joined = End::Before(first.clone()) <= *earlier_end;
        if is_joined && *earlier_end < *end {
            std::mem::swap(end, earlier_end);
        }
        is_joined
    });
    ranges
}

impl End {
    fn is_after(&self, key: &[u8]) -> bool {
        match self {
            Self::Before(end) => key < &**end,
            Self::Open => true,
        }
    }

    fn as_bound(&self) -> Bound<&[u8]> {
        match self {
            Self::Before(end) => Bound::Excluded(end),
            Self::Open => Bound::Unbounded,
        }
    }
}

impl Rights {
    /// Permissions for the given key prefixes.
    pub fn limited(read: &[impl AsRef<[u8]>], write: &[impl AsRef<[u8]>]) -> Self {
        let for_prefix = |kind: Type, prefix: &[u8]| Permission {
            perm_type: kind.into(),
            key: Bytes::copy_from_slice(prefix),
            range_end: prefix_end(prefix),
        };
        let read = read.iter().map(|prefix| for_prefix(Type::Read, prefix.as_ref()));
        Self::from_permissions(
            read.chain(write.iter().map(|prefix| for_prefix(Type::Write, prefix.as_ref())))
                .collect(),
        )
    }

    pub(super) fn from_permissions(permissions: Vec<Permission>) -> Self {
        Self::Limited(SmallVec::from([Arc::new(Grants::new(permissions))]))
    }

    /// The permissions of all roles.
    pub(super) fn permissions(&self) -> impl Iterator<Item = &Permission> {
        self.roles().iter().flat_map(|grants| grants.permissions())
    }

    fn roles(&self) -> &[Arc<Grants>] {
        match self {
            Self::All => &[],
            Self::Limited(roles) => roles,
        }
    }

    /// Returns the end of the permitted range starting at `key`, or `None` if access to `key` is
    /// denied.
    pub(crate) fn end_after(&self, key: &[u8], key_use: KeyUse) -> Option<Bound<&[u8]>> {
        let Self::Limited(roles) = self else { return Some(Bound::Unbounded) };
        roles.iter().filter_map(|grants| grants.end_after(key, key_use)).max().map(End::as_bound)
    }

    /// Whether the client may access the start key and every other key in the range.
    pub fn allows(&self, range: KeyRange<'_>, key_use: KeyUse) -> bool {
        self.covers(range.key, range.end(), key_use)
    }

    /// Whether these permissions allow everything that the others do.
    pub fn includes(&self, other: &Self) -> bool {
        let allows_all = |grants: &Grants, key_use| {
            let ranges = grants.ranges(key_use);
            ranges.iter().all(|(key, end)| self.covers(key, end.as_bound(), key_use))
        };
        match other {
            Self::All => *self == Self::All,
            Self::Limited(roles) => roles.iter().all(|grants| {
                allows_all(grants, KeyUse::Read) && allows_all(grants, KeyUse::Write)
            }),
        }
    }

    fn covers<'a>(&'a self, mut key: &'a [u8], end: Bound<&[u8]>, key_use: KeyUse) -> bool {
        loop {
            match (self.end_after(key, key_use), end) {
                (None, _) => return false,
                (Some(Bound::Excluded(next)), Bound::Unbounded) => key = next,
                (Some(Bound::Excluded(next)), Bound::Excluded(end)) if next < end => key = next,
                (Some(_), _) => return true,
            }
        }
    }

    /// Whether both values come from the same versions of the same roles. Compares pointers, not
    /// permissions.
    pub fn is_identical(&self, other: &Self) -> bool {
        let pointers =
            |rights: &Self| rights.roles().iter().map(Arc::as_ptr).collect::<SmallVec<_, 2>>();
        matches!(self, Self::All) == matches!(other, Self::All) && pointers(self) == pointers(other)
    }

    /// Whether the client may write any key at all.
    pub fn allows_some_write(&self) -> bool {
        *self == Self::All || self.roles().iter().any(|grants| !grants.write.is_empty())
    }

    /// Fails unless the client may access the whole range.
    pub fn check(&self, range: KeyRange<'_>, key_use: KeyUse) -> Result<(), StoreError> {
        if self.allows(range, key_use) { Ok(()) } else { Err(StoreError::PermissionDenied) }
    }

    /// Fails unless the client has full access.
    pub fn check_all(&self) -> Result<(), StoreError> {
        if *self == Self::All { Ok(()) } else { Err(StoreError::PermissionDenied) }
    }

    /// Whether the client may make this request, apart from the keys of its
    /// [leases](Request::leases).
    pub fn allows_request(&self, request: &Request) -> bool {
        match request {
            _ if *self == Self::All => true,
            Request::Put(_) | Request::DeleteRange(_) | Request::Txn(_) => {
                request.keys().into_iter().all(|(range, key_use)| self.allows(range, key_use))
            }
            Request::Grant(_) | Request::Renew(_) => true,
            // A revocation with a serial number is an expiry, which only a leader may request.
            Request::Revoke(revoke) => revoke.serial.is_none(),
            Request::Compact(_) => false,
        }
    }

    /// Authorizes a command.
    pub fn decide_command(&self, command: &Command) -> Decision {
        self.authorize(command.view())
    }

    pub(crate) fn authorize(&self, command: CommandRef<'_>) -> Decision {
        match command {
            CommandRef::Put { key, .. }
            | CommandRef::Delete { key }
            | CommandRef::Append { key, .. } => self.authorize_write(key),
            CommandRef::Cas { key, .. } => self.authorize_cas(key),
            // A proposal has no key, so it requires write permission on the empty key.
            CommandRef::Propose { .. } => self.authorize_write(b""),
        }
    }

    /// Authorizes a query.
    pub fn decide_query(&self, query: &Query) -> Decision {
        let range = match query {
            Query::Get { key } => KeyRange::new(key, &[]),
            Query::Range { start, end, .. } => match &**end {
                [] => KeyRange::new(start, KeyRange::ALL.range_end),
                // An end key of `[0]` is meant literally here, but `KeyRange` would treat it as
                // unbounded.
                [0] => KeyRange::new(start, &[]),
                end => KeyRange::new(start, end),
            },
        };
        self.check(range, KeyUse::Read).or(Err("may not read these keys"))
    }

    fn authorize_write(&self, key: &[u8]) -> Decision {
        self.check(KeyRange::new(key, &[]), KeyUse::Write).or(Err("may not write this key"))
    }

    /// A compare-and-swap response can reveal the current value.
    fn authorize_cas(&self, key: &[u8]) -> Decision {
        self.authorize_write(key)?;
        let read = self.check(KeyRange::new(key, &[]), KeyUse::Read);
        read.or(Err("may not read this key, which `cas` needs"))
    }
}
