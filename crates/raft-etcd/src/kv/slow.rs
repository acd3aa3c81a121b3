//! Reports slow calls, so that an operator can find the client that overloads a cluster.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use raft_kv::KeyRange;
use raft_kv::messages::{DeleteRangeRequest, PutRequest, RangeRequest};
use raft_kv::request::{decode_txn, keys_of_txn};
use tokio::time::Instant;

use super::{KvMethod, decode};
use crate::Backend;

/// The log shows at most this much of a key.
const KEY_BYTES_MAX: usize = 256;

/// A `KV` call that has taken at least [`crate::Settings::slow_request`].
#[derive(Debug)]
pub struct SlowRequest {
    method: KvMethod,
    message: Bytes,
    /// The remote address, for a TCP connection.
    pub client: Option<SocketAddr>,
    /// The time until the response was ready, or until the call was cancelled.
    pub duration: Duration,
    /// `None` if the call failed or was cancelled.
    pub response_bytes: Option<usize>,
}

/// Reports a slow call when it is dropped, because its client often gives up first.
pub(super) struct Stopwatch<'a> {
    backend: &'a Backend,
    started_at: Instant,
    request: SlowRequest,
}

impl SlowRequest {
    /// The name of the method.
    pub fn method(&self) -> String {
        format!("{:?}", self.method)
    }

    /// The size of the request message.
    pub fn request_bytes(&self) -> usize {
        self.message.len()
    }

    /// The escaped key or key range. For a transaction, this is its first one.
    pub fn keys(&self) -> Option<String> {
        let message = self.message.clone();
        Some(match self.method {
            KvMethod::Range | KvMethod::RangeStream => {
                let RangeRequest { key, range_end, .. } = decode(message).ok()?;
                describe_keys(KeyRange::new(&key, &range_end))
            }
            KvMethod::DeleteRange => {
                let DeleteRangeRequest { key, range_end, .. } = decode(message).ok()?;
                describe_keys(KeyRange::new(&key, &range_end))
            }
            KvMethod::Put => {
                describe_keys(KeyRange::new(&decode::<PutRequest>(message).ok()?.key, &[]))
            }
            KvMethod::Txn => describe_keys(keys_of_txn(&decode_txn(message).ok()?).first()?.0),
            KvMethod::Compact => return None,
        })
    }
}

/// A key or a range for the log, quoted, escaped and shortened.
pub fn describe_keys(KeyRange { key, range_end }: KeyRange<'_>) -> String {
    let quote = |key: &[u8]| {
        let ellipsis = if KEY_BYTES_MAX < key.len() { "…" } else { "" };
        format!("\"{}\"{ellipsis}", key[..key.len().min(KEY_BYTES_MAX)].escape_ascii())
    };
    if range_end.is_empty() { quote(key) } else { format!("{}..{}", quote(key), quote(range_end)) }
}

impl<'a> Stopwatch<'a> {
    pub(super) fn new(
        backend: &'a Backend,
        method: KvMethod,
        message: Bytes,
        client: Option<SocketAddr>,
        started_at: Instant,
    ) -> Self {
        let request =
            SlowRequest { method, message, client, duration: Duration::ZERO, response_bytes: None };
        Self { backend, started_at, request }
    }

    /// Records the end of the call, and returns its duration.
    pub(super) fn stop(mut self, response_bytes: Option<usize>) -> Duration {
        self.request.response_bytes = response_bytes;
        self.request.duration = self.started_at.elapsed();
        self.request.duration
    }
}

impl Drop for Stopwatch<'_> {
    fn drop(&mut self) {
        if self.request.duration.is_zero() {
            self.request.duration = self.started_at.elapsed();
        }
        if self.backend.settings().slow_request <= self.request.duration {
            self.backend.node().report_slow_request(&self.request);
        }
    }
}
