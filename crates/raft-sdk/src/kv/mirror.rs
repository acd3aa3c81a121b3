//! A local cache of keys, kept current by list-and-watch.

use std::collections::BTreeMap;
use std::iter;

use bytes::Bytes;
use tokio::time::sleep;

use super::background::{Background, RETRY_DELAY, retry_during_outage};
use crate::{Client, Event, Keys, StoreError, Watch};

/// The maximum number of batches that one call applies, so that it returns even if events arrive
/// faster than the mirror applies them.
const BATCHES_MAX: usize = 1 << 16;

type Values = BTreeMap<Bytes, Bytes>;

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
    values: Values,
    /// `None` from a compaction until the keys have been read again.
    watch: Option<Watch>,
    rereading: Background<Result<(Values, Watch), StoreError>>,
}

impl Mirror {
    pub(super) async fn read(client: &Client, keys: Keys) -> Result<Self, StoreError> {
        let (values, watch) = list_and_watch(client, &keys).await?;
        let client = client.without_deadline();
        Ok(Self { client, keys, values, watch: Some(watch), rereading: Background::new() })
    }

    /// The value of a key.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Option<&Bytes> {
        self.values.get(key.as_ref())
    }

    /// All keys with their values, in ascending order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Bytes, &Bytes)> {
        self.values.iter()
    }

    /// Waits for a write to the keys, and applies all writes that have arrived. The copy may
    /// therefore skip intermediate states. Use a [`Watch`] to see each of them.
    ///
    /// The mirror survives cluster outages and compactions. It fails if the user loses permission
    /// to read the keys, or if the cluster is restored from a backup.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. The copy changes only when the call completes, and a
    /// reconnection continues in the background.
    pub async fn changed(&mut self) -> Result<(), StoreError> {
        loop {
            if let Some(watch) = &mut self.watch {
                match watch.next().await {
                    Ok(first) => {
                        let batches = iter::once(first).chain(iter::from_fn(|| watch.try_next()));
                        apply(&mut self.values, batches.take(BATCHES_MAX).flatten());
                        return Ok(());
                    }
                    Err(StoreError::Compacted { .. }) => self.watch = None,
                    Err(error) => return Err(error),
                }
            }
            let start = || reread(self.client.clone(), self.keys.clone());
            let (values, watch) = self.rereading.run(start).await?;
            self.watch = Some(watch);
            if values != self.values {
                self.values = values;
                return Ok(());
            }
        }
    }
}

fn apply(values: &mut Values, events: impl Iterator<Item = Event>) {
    for event in events {
        match event {
            Event::Put(pair) => values.insert(pair.key, pair.value),
            Event::Delete { key, .. } => values.remove(&key),
        };
    }
}

async fn list_and_watch(client: &Client, keys: &Keys) -> Result<(Values, Watch), StoreError> {
    let listing = client.list(keys.clone().into()).await?;
    let watch = client.watch_after(keys.clone(), listing.revision).await?;
    let values = listing.pairs.into_iter().map(|pair| (pair.key, pair.value)).collect();
    Ok((values, watch))
}

async fn reread(client: Client, keys: Keys) -> Result<(Values, Watch), StoreError> {
    loop {
        match retry_during_outage(|| list_and_watch(&client, &keys)).await {
            Err(StoreError::Compacted { .. }) => sleep(RETRY_DELAY).await,
            result => return result,
        }
    }
}
