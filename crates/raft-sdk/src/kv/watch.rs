//! Watches, which resume on another node after a failure.

use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::poll_fn;
use raft_api::etcd::watch_client::WatchClient;
use raft_kv::messages::event::EventType;
use raft_kv::messages::watch_request::RequestUnion;
use raft_kv::messages::{
    self, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use raft_rpc::client::Channel;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Status, Streaming};

use super::etcd::{EtcdReply, EtcdRequest};
use super::{KeyValue, Keys, Read, StoreError, header_revision};
use crate::Client;

/// The idle time after which a watch requests a progress notification. This lets an idle watch
/// resume from a recent revision that the next node has not compacted.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// The largest response, in bytes. A node sends all events of a revision in one response.
const RESPONSE_BYTES_MAX: usize = 1 << 30;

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
    client: Client,
    keys: Keys,
    /// The watch has returned all events up to this revision.
    revision: i64,
    stream: Option<Box<WatchStream>>,
    /// Whether the watch hides transient errors.
    retries_on_outage: bool,
}

impl Watch {
    /// Waits for a non-empty batch of events. A revision is never split across batches. This method
    /// is cancel-safe: dropping the future loses no events.
    ///
    /// After [`StoreError::Compacted`], events are lost: read the keys again, and start a new
    /// watch. A [`Mirror`](crate::Mirror) does this automatically.
    ///
    /// The watch survives cluster outages.
    pub async fn next(&mut self) -> Result<Vec<Event>, StoreError> {
        loop {
            match self.next_events().await {
                Err(error) if self.retries_on_outage && error.is_transient() => {
                    tracing::debug!(%error, "watch is waiting for the cluster");
                    sleep(self.client.options().backoff_max).await;
                }
                result => return result,
            }
        }
    }

    pub(crate) fn retry_on_outage(self) -> Self {
        Self { client: self.client.without_deadline(), retries_on_outage: true, ..self }
    }

    async fn next_events(&mut self) -> Result<Vec<Event>, StoreError> {
        loop {
            let Some(stream) = &mut self.stream else {
                sleep(self.client.options().backoff_min).await;
                // The result is unused, but the read refreshes the member list before reconnecting.
                self.client.current_revision(&self.keys).await?;
                self.open().await?;
                continue;
            };
            match stream.next().await {
                Ok(Some(response)) if !response.canceled => {
                    let events: Vec<Event> =
                        response.events.into_iter().map(Event::from_wire).collect();
                    let reached =
                        events.last().map_or(header_revision(response.header), Event::revision);
                    self.revision = self.revision.max(reached);
                    if !events.is_empty() {
                        return Ok(events);
                    }
                }
                ended => {
                    self.stream = None;
                    match ended {
                        Ok(Some(WatchResponse { compact_revision: oldest @ 1.., .. })) => {
                            return Err(StoreError::Compacted { oldest: Some(oldest) });
                        }
                        Err(status) if status.code() == Code::OutOfRange => {
                            return Err(StoreError::Invalid(status.message().to_owned()));
                        }
                        _ => tracing::debug!(?ended, self.revision, "resuming the watch"),
                    }
                }
            }
        }
    }

    /// The revision up to which the watch has returned all events. To continue in another process,
    /// watch from the next revision.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    async fn open(&mut self) -> Result<(), StoreError> {
        let Keys { key, range_end } = self.keys.clone();
        let start_revision = self.revision + 1;
        let create = WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
        match self.client.call(&EtcdRequest::Watch(create)).await? {
            EtcdReply::Watch(stream) => self.stream = Some(stream),
            other => return Err(other.into_error()),
        }
        Ok(())
    }
}

// Applications use these calls through `Kv`.
#[doc(hidden)]
impl Client {
    /// Watches for changes after this call. If no node serves the watch within the operation
    /// timeout, it returns a [transient](StoreError::is_transient) error, and the next call resumes
    /// where it left off.
    pub async fn watch(&self, keys: Keys) -> Result<Watch, StoreError> {
        let revision = self.current_revision(&keys).await?;
        self.watch_after(keys, revision).await
    }

    /// Watches for changes starting at this revision, which may be in the past.
    pub async fn watch_from(&self, keys: Keys, revision: i64) -> Result<Watch, StoreError> {
        self.current_revision(&keys).await?;
        self.watch_after(keys, revision.max(1) - 1).await
    }

    pub(crate) async fn watch_after(&self, keys: Keys, revision: i64) -> Result<Watch, StoreError> {
        let mut watch =
            Watch { client: self.clone(), keys, revision, stream: None, retries_on_outage: false };
        watch.open().await?;
        Ok(watch)
    }

    /// Reads the store's revision, using only the permissions needed to watch `keys`.
    async fn current_revision(&self, keys: &Keys) -> Result<i64, StoreError> {
        Ok(self.read(Read::new(Keys::one(keys.key.clone())).limit(0)).await?.revision)
    }
}

/// A watch stream to one node.
#[derive(Debug)]
pub(crate) struct WatchStream {
    requests: mpsc::Sender<RequestUnion>,
    responses: Streaming<WatchResponse>,
    progress_due: Instant,
    /// The connection closes when this channel is dropped.
    _channel: Channel,
}

impl WatchStream {
    /// Opens the stream and waits until the node has created the watcher.
    pub(super) async fn open(
        channel: &Channel,
        create: WatchCreateRequest,
    ) -> Result<Self, Status> {
        let (requests, mut queue) = mpsc::channel(1);
        requests.try_send(RequestUnion::CreateRequest(create)).expect("the queue is empty");
        let mut request = Request::new(poll_fn(move |context| {
            let next = queue.poll_recv(context);
            next.map(|next| Some(WatchRequest { request_union: Some(next?) }))
        }));
        // A node that is cut off from the leader then ends the stream, instead of falling silent.
        request.metadata_mut().insert("hasleader", MetadataValue::from_static("true"));
        let mut api =
            WatchClient::new(channel.clone()).max_decoding_message_size(RESPONSE_BYTES_MAX);
        let mut responses = api.watch(request).await?.into_inner();
        match responses.message().await? {
            Some(first) if first.canceled => Err(Status::invalid_argument(first.cancel_reason)),
            Some(first) if first.created => {
                let progress_due = Instant::now() + PROGRESS_INTERVAL;
                Ok(Self { requests, responses, progress_due, _channel: channel.clone() })
            }
            _ => Err(Status::unavailable("the node did not create the watcher")),
        }
    }

    async fn next(&mut self) -> Result<Option<WatchResponse>, Status> {
        loop {
            let response = timeout_at(self.progress_due, self.responses.message()).await;
            self.progress_due = Instant::now() + PROGRESS_INTERVAL;
            match response {
                Ok(response) => return response,
                // If the queue is full, the last request is still waiting.
                Err(_elapsed) => {
                    drop(
                        self.requests
                            .try_send(RequestUnion::ProgressRequest(WatchProgressRequest {})),
                    );
                }
            }
        }
    }
}
