//! Leases and their attached keys. The store has no clock, so only a command can expire a lease.

use std::ops::Bound;

use bytes::Bytes;

use super::Store;
use crate::auth::Rights;
use crate::key::Key;
use crate::messages::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveResponse, LeaseRevokeResponse,
    ResponseHeader,
};
use crate::request::{KeyUse, NO_LEASE, Revoke, StoreError};
use crate::tree::Tree;

/// A lease in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    /// Its ID, which is not 0.
    pub id: i64,
    /// Its TTL in seconds, counted from the grant or last renewal.
    pub ttl: i64,
    /// The serial number of its grant or last renewal. All leases share one counter, which starts
    /// at 1.
    pub serial: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Leases {
    by_id: Tree<i64, Lease>,
    /// The ID for each serial number.
    by_serial: Tree<u64, i64>,
    /// The attached keys, ordered by lease ID.
    keys: Tree<(i64, Key), ()>,
    /// The highest serial number so far.
    pub(super) serial: u64,
}

impl Leases {
    /// Adds a lease, or replaces the lease with the same ID.
    pub(super) fn insert(&mut self, lease: Lease) {
        if let Some(old) = self.by_id.insert(lease.id, lease) {
            self.by_serial.remove(&old.serial);
        }
        self.by_serial.insert(lease.serial, lease.id);
    }

    fn renew(&mut self, id: i64, ttl: i64) {
        self.serial += 1;
        self.insert(Lease { id, ttl, serial: self.serial });
    }

    /// Moves a key from one lease to another. Either may be [`NO_LEASE`]. The key is not copied.
    #[inline]
    pub(super) fn reattach(&mut self, key: &Key, from: i64, to: i64) {
        if from != to && from != NO_LEASE {
            self.keys.remove(&(from, key.clone()));
        }
        if from != to && to != NO_LEASE {
            self.keys.insert((to, key.clone()), ());
        }
    }

    /// A lease's keys in ascending order, starting at `first`.
    fn keys_from(&self, id: i64, first: &[u8]) -> impl Iterator<Item = &Key> + use<'_> {
        let keys = self.keys.iter_from(&(id, Key::from_slice(first))).map(|(link, ())| link);
        keys.take_while(move |(lease, _)| *lease == id).map(|(_, key)| key)
    }

    /// The number of leases plus attached keys.
    pub(super) fn items(&self) -> usize {
        self.by_id.len() + self.keys.len()
    }
}

impl Store {
    /// The lease with this ID.
    pub fn lease(&self, id: i64) -> Option<Lease> {
        self.leases.by_id.get(&id).map(|&(_, lease)| lease)
    }

    /// The number of leases.
    pub fn lease_count(&self) -> usize {
        self.leases.by_id.len()
    }

    /// The leases granted or renewed after this serial number, in that order. Pass 0 for all
    /// leases.
    pub fn leases_after(&self, serial: u64) -> impl Iterator<Item = Lease> {
        let ids =
            self.leases.by_serial.iter_from(&serial).skip_while(move |(other, _)| *other == serial);
        ids.map(|&(_, id)| self.lease(id).expect("both trees have the same leases"))
    }

    /// The keys of a lease, in ascending order.
    pub fn lease_keys(&self, id: i64) -> impl Iterator<Item = &[u8]> {
        self.leases.keys_from(id, &[]).map(Key::as_slice)
    }

    /// Whether a client may access all keys attached to a lease. Takes one lookup per range in
    /// `rights`, regardless of the number of keys.
    pub fn allows_lease(&self, rights: &Rights, id: i64, key_use: KeyUse) -> bool {
        let mut next = self.leases.keys_from(id, &[]).next();
        while let Some(key) = next {
            next = match rights.end_after(key.as_slice(), key_use) {
                None => return false,
                Some(Bound::Excluded(end)) => self.leases.keys_from(id, end).next(),
                Some(_) => None,
            };
        }
        true
    }
}

impl Store {
    pub(super) fn grant(
        &mut self,
        LeaseGrantRequest { ttl, id }: LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, StoreError> {
        if self.lease(id).is_some() {
            return Err(StoreError::LeaseExists);
        }
        self.leases.renew(id, ttl);
        let header = ResponseHeader::at(self.revision);
        Ok(LeaseGrantResponse { header, id, ttl, error: String::new() })
    }

    pub(super) fn renew(&mut self, id: i64) -> Result<LeaseKeepAliveResponse, StoreError> {
        let Lease { ttl, .. } = self.lease(id).ok_or(StoreError::LeaseNotFound)?;
        self.leases.renew(id, ttl);
        Ok(LeaseKeepAliveResponse { header: ResponseHeader::at(self.revision), id, ttl })
    }

    /// Deletes up to `keys_max` of a lease's keys. If there were fewer, removes the lease and
    /// returns the response.
    pub(super) fn revoke(
        &mut self,
        revoke: &Revoke,
        keys_max: usize,
    ) -> Result<Option<LeaseRevokeResponse>, StoreError> {
        let lease = self.lease(revoke.id).ok_or(StoreError::LeaseNotFound)?;
        if revoke.serial.is_some_and(|serial| serial != lease.serial) {
            return Err(StoreError::LeaseRenewed);
        }
        let is_allowed =
            |key: &[u8]| revoke.prefixes.iter().any(|prefix: &Bytes| key.starts_with(prefix));
        let keys: Vec<Key> = self.leases.keys_from(lease.id, &[]).take(keys_max).cloned().collect();
        if !keys.iter().map(Key::as_slice).all(is_allowed) {
            return Err(StoreError::PermissionDenied);
        }
        for key in &keys {
            self.remove(key.as_slice());
        }
        if keys.len() == keys_max {
            return Ok(None);
        }
        self.leases.by_id.remove(&lease.id);
        self.leases.by_serial.remove(&lease.serial);
        Ok(Some(LeaseRevokeResponse { header: ResponseHeader::at(self.revision) }))
    }
}
