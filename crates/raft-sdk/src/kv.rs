//! The application-facing key-value API.
//!
//! Each function that boxes or spawns an operation is generic or `#[inline]`. Like an `async fn`,
//! it is then compiled only by the crates that call it, and so is the retry loop behind it.

mod background;
pub mod commands;
mod error;
pub(crate) mod etcd;
mod keep_alive;
mod keys;
mod lease;
mod lock;
mod mirror;
mod range_stream;
mod read;
mod scan;
mod txn;
mod update;
mod watch;
mod watch_stream;

use std::time::Duration;

use bytes::Bytes;
use raft_kv::messages::ResponseHeader;
use tokio::time::timeout;

pub(crate) use self::commands::{undecodable_response, undecodable_result};
pub use self::error::StoreError;
pub use self::keep_alive::KeepAlive;
pub use self::keys::{KeyValue, Keys};
pub use self::lease::{Lease, LeaseId, LeaseStatus};
pub use self::lock::Lock;
pub use self::mirror::Mirror;
pub use self::read::{Listing, Pages, Read};
pub use self::scan::Scan;
pub use self::txn::{Condition, Op, OpResult, Relation, Txn, TxnResult};
pub(crate) use self::update::UpdateQueues;
pub use self::watch::{Event, Watch, report_outages};
use crate::{Call, Client, Consistency, ReadCall};

/// The key-value store of a cluster. Clones share their connections.
///
/// Keys and values are strings or bytes. Each call can have its own timeout, and each read its own
/// consistency:
///
/// ```no_run
/// # use std::time::Duration;
/// # async fn example() -> Result<(), raft_sdk::StoreError> {
/// let kv = raft_sdk::connect(["127.0.0.1:7101"]).await?.kv();
/// kv.put("greeting", "hello").await?;
/// assert_eq!(kv.get("greeting").await?.unwrap(), "hello");
/// let cached = kv.get("greeting").stale().within(Duration::from_millis(100)).await?;
/// # Ok(())
/// # }
/// ```
///
/// Writes are deduplicated, so retries never apply them twice. [`StoreError::Unknown`] is the only
/// error after which a write may have been applied.
#[derive(Clone, Debug)]
pub struct Kv(Client);

impl Client {
    /// The handle for the key-value store.
    pub fn kv(&self) -> Kv {
        Kv(self.clone())
    }
}

impl Kv {
    /// The underlying client, which also provides cluster management.
    pub fn client(&self) -> &Client {
        &self.0
    }

    /// Reads the value of a key.
    pub fn get(&self, key: impl AsRef<[u8]>) -> ReadCall<'static, Option<Bytes>> {
        let key = copy(key);
        ReadCall::new(&self.0, |client, consistency| async move {
            Ok(commands::get(&client, key, consistency).await?.value)
        })
    }

    /// Reads any number of keys with their revisions, from a consistent snapshot.
    ///
    /// ```no_run
    /// use raft_sdk::{Keys, Kv, Read, StoreError};
    ///
    /// # async fn example(kv: &Kv) -> Result<(), StoreError> {
    /// let now = kv.read(Keys::prefix("config/")).await?;
    /// let before = Read::new(Keys::prefix("config/")).at(now.revision - 1).keys_only();
    /// println!("{} keys, {} before the last write", now.count, kv.read(before).await?.count);
    /// # Ok(())
    /// # }
    /// ```
    pub fn read(&self, read: impl Into<Read>) -> ReadCall<'static, Listing> {
        let read = read.into();
        ReadCall::new(&self.0, |client, consistency| async move {
            client.list(if consistency == Consistency::Stale { read.stale() } else { read }).await
        })
    }

    /// Like [`Kv::read`], but returns pages of up to a few MiB. See [`Pages`].
    pub fn read_pages(&self, read: impl Into<Read>) -> Pages {
        Pages::new(&self.0, read.into())
    }

    /// Counts keys.
    #[inline]
    pub fn count(&self, keys: Keys) -> Call<'static, u64> {
        Call::new(&self.0, |client| async move {
            Ok(client.list(Read::new(keys).limit(0)).await?.count)
        })
    }

    /// Streams the keys that start with the prefix, which must not be empty.
    pub fn scan(&self, prefix: impl AsRef<[u8]>) -> Scan {
        Scan::new(&self.0, Keys::prefix(prefix))
    }

    /// Sets a key, and detaches it from its lease.
    pub fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Call<'static, ()> {
        let key = copy(key);
        let value = copy(value);
        Call::new(&self.0, |client| async move {
            Ok(commands::put(&client, key, value).await.map(drop)?)
        })
    }

    /// Removes a key. Returns whether the key existed.
    pub fn delete(&self, key: impl AsRef<[u8]>) -> Call<'static, bool> {
        let key = copy(key);
        Call::new(&self.0, |client| async move { Ok(commands::delete(&client, key).await?.value) })
    }

    /// Deletes keys atomically. Returns how many were deleted.
    #[inline]
    pub fn delete_keys(&self, keys: Keys) -> Call<'static, u64> {
        Call::new(
            &self.0,
            |client| async move { Ok(commands::delete_keys(&client, keys).await?.value) },
        )
    }

    /// Appends to the value of a key, and returns the new length. The key keeps its lease, unless
    /// the cluster uses a state machine version before 4.
    pub fn append(&self, key: impl AsRef<[u8]>, data: impl AsRef<[u8]>) -> Call<'static, u64> {
        let key = copy(key);
        let data = copy(data);
        Call::new(
            &self.0,
            |client| async move { Ok(commands::append(&client, key, data).await?.value) },
        )
    }

    /// Atomically replaces a key's value with the result of `change`, and returns the new value.
    /// `None` means absent, so returning it deletes the key. This is a compare-and-swap loop: after
    /// a concurrent write, `change` runs again with the newer value. If it returns the old value,
    /// nothing is written. The key keeps its lease.
    ///
    /// A client and its clones update a key in FIFO order, so a call that is neither polled nor
    /// dropped blocks the later ones. The default timeout restarts whenever an earlier call in
    /// this queue succeeds. [`Call::within`] limits the whole call. A timeout in the queue is
    /// always [`StoreError::Failed`].
    ///
    /// ```no_run
    /// # async fn example(kv: raft_sdk::Kv) -> Result<(), raft_sdk::StoreError> {
    /// let number = |text: &[u8]| str::from_utf8(text).ok()?.parse::<u64>().ok();
    /// kv.update("visits", |old| Some((old.and_then(number).unwrap_or(0) + 1).to_string())).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Cancel safety
    ///
    /// A dropped call leaves the queue. If `change` has already run, its last result may still be
    /// written.
    pub fn update<'a, V: AsRef<[u8]>>(
        &self,
        key: impl AsRef<[u8]>,
        mut change: impl FnMut(Option<&[u8]>) -> Option<V> + Send + 'a,
    ) -> Call<'a, Option<Bytes>> {
        let key = copy(key);
        let client = self.0.clone();
        Call::with_timeout_fn(move |timeout, _| {
            update::update(client, key, timeout, move |old| change(old).map(copy))
        })
    }

    /// Runs a transaction.
    #[inline]
    pub fn txn(&self, txn: Txn) -> Call<'static, TxnResult> {
        Call::new(
            &self.0,
            |client| async move { Ok(commands::transact(&client, txn).await?.value) },
        )
    }

    /// Watches for changes after this call. The watch survives cluster outages. The timeout applies
    /// only to its creation.
    #[inline]
    pub fn watch(&self, keys: Keys) -> Call<'static, Watch> {
        Call::new(&self.0, |client| async move {
            let revision = client.current_revision(&keys).await?;
            client.watch_after(keys, revision).await
        })
    }

    /// Like [`Kv::watch`], but starts at this revision, which may be in the past.
    #[inline]
    pub fn watch_from(&self, keys: Keys, revision: i64) -> Call<'static, Watch> {
        Call::new(&self.0, move |client| async move {
            client.current_revision(&keys).await?;
            client.watch_after(keys, revision.max(1) - 1).await
        })
    }

    /// Creates a local copy of the keys that tracks their changes.
    #[inline]
    pub fn mirror(&self, keys: Keys) -> Call<'static, Mirror> {
        Call::new(&self.0, |client| async move { Mirror::read(&client, keys).await })
    }

    /// Creates a lease that renews itself until it is dropped. The client rounds the TTL up to
    /// whole seconds, and the cluster raises it to at least 1.5 election timeouts.
    #[inline]
    pub fn lease(&self, ttl: Duration) -> Call<'static, KeepAlive> {
        Call::new(&self.0, move |client| async move {
            Ok(KeepAlive::start(&client, client.grant_lease(ttl).await?))
        })
    }

    /// Like [`Kv::lease`], but without automatic renewal, so its keys expire after `ttl`.
    #[inline]
    pub fn grant(&self, ttl: Duration) -> Call<'static, Lease> {
        Call::new(&self.0, move |client| async move { client.grant_lease(ttl).await })
    }

    /// Renews a lease, resetting its TTL.
    #[inline]
    pub fn renew(&self, lease: LeaseId) -> Call<'static, Lease> {
        Call::new(&self.0, move |client| async move { client.renew_lease(lease).await })
    }

    /// Renews a lease now, and then in the background until the returned handle is dropped.
    #[inline]
    pub fn keep_alive(&self, lease: LeaseId) -> Call<'static, KeepAlive> {
        Call::new(&self.0, move |client| async move {
            Ok(KeepAlive::start(&client, client.renew_lease(lease).await?))
        })
    }

    /// Reads a lease's remaining TTL and attached keys.
    #[inline]
    pub fn lease_status(&self, lease: LeaseId) -> Call<'static, LeaseStatus> {
        Call::new(&self.0, move |client| async move { client.lease_status(lease).await })
    }

    /// Lists all leases.
    #[inline]
    pub fn leases(&self) -> Call<'static, Vec<LeaseId>> {
        Call::new(&self.0, |client| async move { client.leases().await })
    }

    /// Sets a key and attaches it to a lease. It is deleted when the lease expires or is revoked.
    pub fn put_with_lease(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        lease: LeaseId,
    ) -> Call<'static, ()> {
        let txn = Txn::new().then(Op::put_with_lease(key, value, lease));
        Call::new(&self.0, |client| async move { commands::transact(&client, txn).await.map(drop) })
    }

    /// Revokes a lease and deletes its keys.
    #[inline]
    pub fn revoke(&self, lease: LeaseId) -> Call<'static, ()> {
        Call::new(&self.0, move |client| async move { client.revoke_lease(lease).await })
    }

    /// Acquires the lock. Waiters are served in FIFO order. If a holder dies, the lock is released
    /// after about `ttl`. The prefix `name` plus a slash is reserved for the lock's keys.
    ///
    /// Waits indefinitely, unless [`Call::within`] sets a timeout. In that case, it can fail with
    /// [`StoreError::LockTimeout`].
    pub fn lock(&self, name: impl AsRef<[u8]>, ttl: Duration) -> Call<'static, Lock> {
        self.acquire(copy(name), None, ttl)
    }

    /// Waits until this client wins an election. An election is a [lock](Kv::lock) whose holder
    /// publishes a value, such as its address.
    pub fn campaign(
        &self,
        name: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        ttl: Duration,
    ) -> Call<'static, Lock> {
        self.acquire(copy(name), Some(copy(value)), ttl)
    }

    /// The election winner's key and value, if there is a candidate.
    pub fn elected(&self, name: impl AsRef<[u8]>) -> Call<'static, Option<KeyValue>> {
        let name = copy(name);
        Call::new(&self.0, |client| async move { client.elected(&name).await })
    }

    /// Waits for a lock until the caller's timeout. Dropping the future leaves the wait queue.
    #[inline]
    fn acquire(&self, name: Bytes, value: Option<Bytes>, ttl: Duration) -> Call<'static, Lock> {
        let client = self.0.clone();
        Call::with_timeout_fn(move |limit, _| async move {
            let lock = Box::pin(client.acquire(name, value, ttl));
            timeout(limit.unwrap_or(Duration::MAX), lock)
                .await
                .unwrap_or(Err(StoreError::LockTimeout))
        })
    }
}

fn copy(bytes: impl AsRef<[u8]>) -> Bytes {
    Bytes::copy_from_slice(bytes.as_ref())
}

fn header_revision(header: Option<ResponseHeader>) -> i64 {
    header.map_or(0, |header| header.revision)
}
