//! Watches, which resume on another node after a failure.

use bytes::Bytes;
use futures_util::FutureExt as _;
use raft_kv::messages::event::EventType;
use raft_kv::messages::{self, WatchCreateRequest, WatchResponse};
use tokio::time::sleep;
use tonic::Code;

use super::background::{Background, RETRY_DELAY, retry_during_outage};
use super::watch_stream::WatchStream;
use super::{KeyValue, Keys, Read, StoreError, header_revision};
use crate::Client;
use crate::link::Sharing;

/// A change to a key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The key was set.
    Put(KeyValue),
    /// The key was deleted, or its lease expired or was revoked.
    #[non_exhaustive]
    Delete {
        /// The key.
        key: Bytes,
        /// The revision of the deletion.
        revision: i64,
    },
}

impl Event {
    /// The key that has changed.
    pub fn key(&self) -> &Bytes {
        match self {
            Self::Put(KeyValue { key, .. }) | Self::Delete { key, .. } => key,
        }
    }

    /// The revision of the change.
    pub fn revision(&self) -> i64 {
        match self {
            Self::Put(KeyValue { mod_revision: revision, .. }) | Self::Delete { revision, .. } => {
                *revision
            }
        }
    }

    fn from_wire(event: messages::Event) -> Self {
        let kind = event.r#type();
        let pair = event.kv.unwrap_or_default();
        match kind {
            EventType::Put => Self::Put(KeyValue::from_wire(pair)),
            EventType::Delete => Self::Delete { key: pair.key, revision: pair.mod_revision },
        }
    }
}

/// A stream of key changes in revision order, without gaps or duplicates, even if nodes fail.
///
/// Each watch has its own connection, so an unread watch delays no other request. Watch a prefix
/// instead of many single keys.
#[derive(Debug)]
pub struct Watch {
    position: Position,
    stream: Option<Box<WatchStream>>,
    reopening: Background<Result<Box<WatchStream>, StoreError>>,
}

/// Everything needed to resume a watch.
#[derive(Clone, Debug)]
struct Position {
    client: Client,
    keys: Keys,
    /// The watch has returned all events up to this revision.
    revision: i64,
    /// Whether the watch hides transient errors.
    retries_on_outage: bool,
}

impl Watch {
    /// Waits for a non-empty batch of events. A revision is never split across batches.
    ///
    /// The watch survives cluster outages. It fails if the user loses permission to read the keys,
    /// or if the cluster is restored from a backup. After [`StoreError::Compacted`], events are
    /// lost: read the keys again, and start a new watch. A [`Mirror`](crate::Mirror) does this
    /// automatically.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. No events are lost, and a reconnection continues in the
    /// background.
    pub async fn next(&mut self) -> Result<Vec<Event>, StoreError> {
        loop {
            if let Some(events) = self.receive().await? {
                return Ok(events);
            }
            self.stream = Some(self.reopening.run(|| self.position.clone().reopen()).await?);
        }
    }

    /// Returns the next batch if it has already arrived. If the stream has failed, [`Self::next`]
    /// resumes at the same revision, and so reports the error.
    pub(super) fn try_next(&mut self) -> Option<Vec<Event>> {
        self.receive().now_or_never()?.ok()?
    }

    /// Waits for events on the current stream. Returns `None` if the stream must be reopened.
    async fn receive(&mut self) -> Result<Option<Vec<Event>>, StoreError> {
        let Some(stream) = &mut self.stream else { return Ok(None) };
        let ended = loop {
            let response = match stream.next_with_progress().await {
                Ok(Some(response)) if !response.canceled => response,
                ended => break ended,
            };
            let events: Vec<Event> = response.events.into_iter().map(Event::from_wire).collect();
            let reached = events.last().map_or(header_revision(response.header), Event::revision);
            self.position.revision = self.position.revision.max(reached);
            if !events.is_empty() {
                return Ok(Some(events));
            }
        };

        self.stream = None;
        match ended {
            Ok(Some(WatchResponse { compact_revision: oldest @ 1.., .. })) => {
                Err(StoreError::Compacted { oldest: Some(oldest) })
            }
            Err(status) if status.code() == Code::OutOfRange => {
                Err(StoreError::Invalid(status.message().to_owned()))
            }
            _ => {
                tracing::debug!(?ended, revision = self.revision(), "resuming the watch");
                Ok(None)
            }
        }
    }

    /// The revision up to which the watch has returned all events. To continue in another process,
    /// watch from the next revision.
    pub fn revision(&self) -> i64 {
        self.position.revision
    }
}

/// Makes a watch return a [transient](StoreError::is_transient) error if no node serves it within
/// the operation timeout. The next call resumes where it left off.
pub fn report_outages(watch: &mut Watch) {
    watch.position.retries_on_outage = false;
}

impl Position {
    async fn open(&self) -> Result<Box<WatchStream>, StoreError> {
        let Keys { key, range_end } = self.keys.clone();
        let start_revision = self.revision + 1;
        let create = WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
        self.client.open_watch(create, Sharing::Dedicated).await
    }

    async fn reopen(self) -> Result<Box<WatchStream>, StoreError> {
        sleep(self.client.options().backoff_min.min(RETRY_DELAY)).await;
        let attempt = || async {
            // The result is unused, but the read refreshes the member list before reconnecting.
            self.client.current_revision(&self.keys).await?;
            self.open().await
        };
        if self.retries_on_outage { retry_during_outage(attempt).await } else { attempt().await }
    }
}

impl Client {
    /// Watches for the changes after this revision. The deadline applies only to this call.
    pub(super) async fn watch_after(&self, keys: Keys, revision: i64) -> Result<Watch, StoreError> {
        let mut position =
            Position { client: self.clone(), keys, revision, retries_on_outage: true };
        let stream = Some(position.open().await?);
        position.client = self.without_deadline();
        Ok(Watch { position, stream, reopening: Background::new() })
    }

    /// Reads the store's revision, using only the permissions needed to watch `keys`.
    pub(super) async fn current_revision(&self, keys: &Keys) -> Result<i64, StoreError> {
        Ok(self.list(Read::new(Keys::one(keys.key.clone())).limit(0)).await?.revision)
    }
}
