//! The gRPC stream that carries one watcher.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::poll_fn;
use raft_api::etcd::watch_client::WatchClient;
use raft_kv::messages::watch_request::RequestUnion;
use raft_kv::messages::{WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse};
use raft_rpc::client::Channel;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tonic::metadata::MetadataValue;
use tonic::{Request, Status, Streaming};

use super::StoreError;
use super::etcd::{EtcdReply, EtcdRequest};
use crate::Client;
use crate::link::{Link, Sharing};

/// The idle time after which a watch requests a progress notification. This lets an idle watch
/// resume from a recent revision that the next node has not compacted.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// The largest response, in bytes. A node sends all events of a revision in one response.
const RESPONSE_BYTES_MAX: usize = 1 << 30;

/// A watch stream to one node.
#[derive(Debug)]
pub(crate) struct WatchStream {
    requests: mpsc::Sender<RequestUnion>,
    responses: Streaming<WatchResponse>,
    progress_due: Instant,
    /// Keeps the connection open.
    _link: Arc<Link>,
}

impl WatchStream {
    /// Opens the stream and waits until the node has created the watcher.
    pub(super) async fn open(
        link: Arc<Link>,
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
                Ok(Self { requests, responses, progress_due, _link: link })
            }
            _ => Err(Status::unavailable("the node did not create the watcher")),
        }
    }

    /// Waits for the next response. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Option<WatchResponse>, Status> {
        self.responses.message().await
    }

    /// Like [`Self::next`], but requests progress notifications while the stream is idle.
    pub(super) async fn next_with_progress(&mut self) -> Result<Option<WatchResponse>, Status> {
        loop {
            let response = timeout_at(self.progress_due, self.next()).await;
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

impl Client {
    /// Creates a watcher on any member.
    pub(super) async fn open_watch(
        &self,
        create: WatchCreateRequest,
        sharing: Sharing,
    ) -> Result<Box<WatchStream>, StoreError> {
        match self.call(&EtcdRequest::Watch(create, sharing)).await? {
            EtcdReply::Watch(stream) => Ok(stream),
            other => Err(other.into_error()),
        }
    }
}
