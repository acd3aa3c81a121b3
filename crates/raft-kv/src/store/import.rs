//! Fills a new store with the keys and leases of another system.

use bytes::Bytes;

use super::Store;
use super::version::{Entry, KeyInfo};
use crate::key::Key;
use crate::messages::LeaseGrantRequest;
use crate::request::{Request, StoreError};
use crate::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// These methods change neither the revision nor the history. The caller ends with
/// [`Store::skip_revisions`], up to the highest revision of a key or beyond.
#[doc(hidden)]
impl Store {
    /// Adds a lease, if a client could have granted it.
    pub fn import_lease(&mut self, id: i64, ttl: i64) -> Result<(), StoreError> {
        self.check_upgraded()?;
        let grant = LeaseGrantRequest { ttl, id };
        Request::Grant(grant).check(0)?;
        self.grant(grant).map(drop)
    }

    /// Adds a copy of a new key and of its value. Its lease must exist.
    pub fn import_key(
        &mut self,
        key: &[u8],
        value: &[u8],
        info: KeyInfo,
    ) -> Result<(), StoreError> {
        self.check_upgraded()?;
        let refusals = [
            (key.is_empty(), StoreError::KeyEmpty),
            (KEY_BYTES_MAX < key.len(), StoreError::KeyTooLong),
            (VALUE_BYTES_MAX < value.len(), StoreError::ValueTooLong),
            (info.lease != 0 && self.lease(info.lease).is_none(), StoreError::LeaseNotFound),
            (self.entry(key).is_some(), StoreError::DuplicateKey),
        ];
        if let Some((_, error)) = refusals.into_iter().find(|(applies, _)| *applies) {
            return Err(error);
        }
        self.bytes += (key.len() + value.len()) as u64;
        let entry = Entry { value: Bytes::copy_from_slice(value), info };
        self.insert(Key::from_slice(key), entry);
        Ok(())
    }
}
