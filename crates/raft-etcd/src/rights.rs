//! The keys that a client may read and write.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use raft_kv::KeyRange;
use raft_kv::request::{KeyUse, Request, StoreError};

/// The rights of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rights {
    /// The client may do everything.
    All,
    /// The client may use the keys with these prefixes.
    Limited {
        /// The prefixes for reads.
        read: Arc<[Bytes]>,
        /// The prefixes for writes.
        write: Arc<[Bytes]>,
    },
}

static DENIALS: AtomicU64 = AtomicU64::new(0);

/// The number of requests that the services of this process have denied.
pub fn denials() -> u64 {
    DENIALS.load(Ordering::Relaxed)
}

impl Rights {
    /// The rights for the keys with these prefixes.
    pub fn limited(read: &[impl AsRef<[u8]>], write: &[impl AsRef<[u8]>]) -> Self {
        let read = read.iter().map(|it| Bytes::copy_from_slice(it.as_ref())).collect();
        let write = write.iter().map(|it| Bytes::copy_from_slice(it.as_ref())).collect();
        Self::Limited { read, write }
    }

    /// Whether one prefix of the client covers the whole range.
    pub fn allows(&self, range: KeyRange<'_>, key_use: KeyUse) -> bool {
        let Self::Limited { read, write } = self else { return true };
        let prefixes = if key_use == KeyUse::Read { read } else { write };
        prefixes.iter().any(|prefix| range.lies_in(prefix))
    }

    /// Whether the client may write any key at all.
    pub fn allows_some_write(&self) -> bool {
        !matches!(self, Self::Limited { write, .. } if write.is_empty())
    }

    /// Whether the client may append this request to the log, apart from [`Rights::leases_to_check`].
    pub fn allows_request(&self, request: &Request) -> bool {
        let Self::Limited { write, .. } = self else { return true };
        // Each entry takes space on every node, even if it changes no key.
        self.allows_some_write()
            && match request {
                Request::Put(_) | Request::DeleteRange(_) | Request::Txn(_) => {
                    request.keys().into_iter().all(|(range, key_use)| self.allows(range, key_use))
                }
                Request::Grant(_) | Request::Renew(_) => true,
                // Only a leader may let a lease expire.
                Request::Revoke(revoke) => {
                    let is_own = |prefix: &Bytes| write.iter().any(|own| prefix.starts_with(own));
                    revoke.serial.is_none() && revoke.prefixes.iter().all(is_own)
                }
                Request::Compact(_) => false,
            }
    }

    /// The leases of a request for which the client needs the right to write all their keys, as for a
    /// revocation. Otherwise it could keep the keys of others alive, or prevent their revocation.
    pub fn leases_to_check(&self, request: &Request) -> Vec<i64> {
        if *self == Self::All { Vec::new() } else { request.leases() }
    }

    /// Fails unless the client may use the whole range.
    pub fn check(&self, range: KeyRange<'_>, key_use: KeyUse) -> Result<(), StoreError> {
        require(self.allows(range, key_use))
    }

    /// Fails unless the client may do everything.
    pub(crate) fn check_all(&self) -> Result<(), StoreError> {
        require(*self == Self::All)
    }

    /// Fails unless the client may append this request to the log.
    pub fn check_request(&self, request: &Request) -> Result<(), StoreError> {
        require(self.allows_request(request))
    }

    /// The prefixes for the client's [`raft_kv::request::Revoke`].
    pub fn write_prefixes(&self) -> Vec<Bytes> {
        match self {
            Self::All => vec![Bytes::new()],
            Self::Limited { write, .. } => write.to_vec(),
        }
    }
}

pub(crate) fn require(is_allowed: bool) -> Result<(), StoreError> {
    if is_allowed {
        return Ok(());
    }
    DENIALS.fetch_add(1, Ordering::Relaxed);
    Err(StoreError::PermissionDenied)
}
