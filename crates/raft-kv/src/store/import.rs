//! Imports keys and leases from another system into a new store.

use bytes::Bytes;

use super::Store;
use super::version::{Entry, KeyInfo};
use crate::key::Key;
use crate::messages::LeaseGrantRequest;
use crate::request::{NO_LEASE, OPERATIONS_MAX, Request, StoreError};
use crate::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// These methods change neither the revision nor the history. Afterwards, call
/// [`Store::skip_revisions`] to advance to at least the highest key revision.
#[doc(hidden)]
impl Store {
    /// Adds a lease, if a client could have granted it.
    pub fn import_lease(&mut self, id: i64, ttl: i64) -> Result<(), StoreError> {
        self.check_upgraded()?;
        let grant = LeaseGrantRequest { ttl, id };
        Request::Grant(grant).check(OPERATIONS_MAX)?;
        self.grant(grant).map(drop)
    }

    /// Copies a new key and its value into the store. Its lease must exist.
    pub fn import_key(
        &mut self,
        key: &[u8],
        value: &[u8],
        info: KeyInfo,
    ) -> Result<(), StoreError> {
        self.check_upgraded()?;
        if key.is_empty() {
            return Err(StoreError::KeyEmpty);
        }
        if key.len() > KEY_BYTES_MAX {
            return Err(StoreError::KeyTooLong);
        }
        if value.len() > VALUE_BYTES_MAX {
            return Err(StoreError::ValueTooLong);
        }
        if info.lease != NO_LEASE && self.lease(info.lease).is_none() {
            return Err(StoreError::LeaseNotFound);
        }
        if self.entry(key).is_some() {
            return Err(StoreError::DuplicateKey);
        }
        self.bytes += (key.len() + value.len()) as u64;
        let entry = Entry { value: Bytes::copy_from_slice(value), info };
        self.insert(Key::from_slice(key), entry);
        Ok(())
    }
}
