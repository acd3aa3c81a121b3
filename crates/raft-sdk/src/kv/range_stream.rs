//! The gRPC stream that carries the rest of a large read.
//!
//! The node serves it from a copy-on-write snapshot, so compactions and leader changes do not
//! affect it.

use std::sync::Arc;
use std::time::Duration;

use raft_api::etcd::RangeStreamResponse;
use raft_api::etcd::kv_client::KvClient;
use raft_kv::messages::{RangeRequest, RangeResponse};
use raft_rpc::client::Channel;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use crate::connect::MESSAGE_BYTES_MAX;
use crate::link::Link;

/// A `RangeStream` call to one node.
#[derive(Debug)]
pub(crate) struct RangeStream {
    parts: Streaming<RangeStreamResponse>,
    /// Keeps the connection open.
    _link: Arc<Link>,
}

impl RangeStream {
    /// Opens the stream. The node has taken its snapshot when this returns.
    pub(super) async fn open(
        link: Arc<Link>,
        channel: &Channel,
        range: RangeRequest,
    ) -> Result<Self, Status> {
        let mut api = KvClient::new(channel.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        Ok(Self { parts: api.range_stream(range).await?.into_inner(), _link: link })
    }

    /// Waits for the next part, whose `more` says whether another follows. Returns `None` if the
    /// stream has failed or stalled.
    pub(super) async fn next(&mut self, wait_max: Duration) -> Option<RangeResponse> {
        match timeout(wait_max, self.parts.message()).await {
            // Only the last part has a header.
            Ok(Ok(Some(RangeStreamResponse { range_response: Some(part) }))) => {
                Some(RangeResponse { more: part.header.is_none(), ..part })
            }
            ended => {
                tracing::debug!(?ended, "resuming the read");
                None
            }
        }
    }
}
