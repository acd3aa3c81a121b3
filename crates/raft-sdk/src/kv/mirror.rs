//! A local cache of keys, kept current by list-and-watch.

use std::collections::BTreeMap;

use bytes::Bytes;
use tokio::time::sleep;

use crate::{Client, Event, Keys, StoreError, Watch};

/// An in-memory copy of a set of keys. It always reflects a single revision, and changes only in
/// [`Mirror::changed`].
///
/// ```no_run
/// # async fn example(kv: raft_sdk::Kv) -> Result<(), raft_sdk::StoreError> {
/// let mut config = kv.mirror(raft_sdk::Keys::prefix("config/")).await?;
/// loop {
///     println!("the mode is {:?}", config.get("config/mode"));
///     config.changed().await?;
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct Mirror {
    client: Client,
    keys: Keys,
    values: BTreeMap<Bytes, Bytes>,
    watch: Watch,
}

impl Mirror {
    pub(super) async fn read(client: &Client, keys: Keys) -> Result<Self, StoreError> {
        let listing = client.read(keys.clone()).await?;
        let watch = client.watch_after(keys.clone(), listing.revision).await?.retry_on_outage();
        let values = listing.pairs.into_iter().map(|pair| (pair.key, pair.value)).collect();
        Ok(Self { client: client.without_deadline(), keys, values, watch })
    }

    /// The value of a key.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Option<&Bytes> {
        self.values.get(key.as_ref())
    }

    /// All keys with their values, in ascending order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Bytes, &Bytes)> {
        self.values.iter()
    }

    /// Waits for a write to the keys, even across outages, and applies it to the copy. If the
    /// history has been compacted, the mirror rereads the keys and skips the intermediate states.
    /// This method is cancel-safe: dropping the future loses no changes.
    pub async fn changed(&mut self) -> Result<(), StoreError> {
        let events = loop {
            match self.watch.next().await {
                Err(StoreError::Compacted { .. }) => (),
                events => break events?,
            }
            match Self::read(&self.client, self.keys.clone()).await {
                Ok(newer) => {
                    let older = std::mem::replace(self, newer);
                    if older.values != self.values {
                        return Ok(());
                    }
                }
                Err(error)
                    if error.is_transient() || matches!(error, StoreError::Compacted { .. }) =>
                {
                    sleep(self.client.options().backoff_max).await;
                }
                Err(error) => return Err(error),
            }
        };
        for event in events {
            match event {
                Event::Put(pair) => self.values.insert(pair.key, pair.value),
                Event::Delete { key, .. } => self.values.remove(&key),
            };
        }
        Ok(())
    }
}
