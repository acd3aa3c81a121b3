//! Clients with long deadlines, for `expect.answers_within`.
//!
//! Each member has one client per request type. Clients never retry or fail over, because either
//! would mask a member that is not serving.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use chaos_files::outage::Window;
use futures_util::future::join_all;
use parking_lot::Mutex;
use raft_api::NodeId;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{PutRequest, RangeRequest};
use raft_console::units::{ByteSize, HumanDuration};
use tokio::time::{Instant, timeout};
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::calls::{LoadPhase, LoadState};
use crate::events::monotonic_us;

const SMALL_BYTES: usize = 1 << 10;
/// Large enough that the pending writes of three members exceed 1 MiB.
const LARGE_BYTES: usize = 384 << 10;

/// The type of request that a client sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RequestKind {
    Get,
    SmallPut,
    LargePut,
}

impl RequestKind {
    pub(crate) const ALL: [Self; 3] = [Self::Get, Self::SmallPut, Self::LargePut];

    /// The size of the value. `None` for a read.
    fn value_bytes(self) -> Option<usize> {
        match self {
            Self::Get => None,
            Self::SmallPut => Some(SMALL_BYTES),
            Self::LargePut => Some(LARGE_BYTES),
        }
    }

    /// The think time between a response and the next request.
    fn pause(self) -> Duration {
        match self {
            Self::Get | Self::SmallPut => Duration::from_millis(20),
            Self::LargePut => Duration::from_millis(500),
        }
    }
}

impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.value_bytes() {
            None => f.write_str("linearizable get"),
            Some(bytes) => write!(f, "put of {}", ByteSize(bytes as u64)),
        }
    }
}

/// A failed request.
#[derive(Clone, Debug)]
pub(crate) struct FailedRequest {
    pub(crate) node: NodeId,
    pub(crate) kind: RequestKind,
    /// When the client sent it, on the monotonic clock.
    pub(crate) sent_us: u64,
    pub(crate) error: String,
}

/// The outcomes of all requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct RequestLog {
    /// The times of the successful requests. Each client that has sent a request has an entry.
    pub(crate) succeeded: BTreeMap<(NodeId, RequestKind), Vec<Window>>,
    pub(crate) failed: u64,
    pub(crate) first_failed: Option<FailedRequest>,
    /// Whether all clients have waited for the outcome of their last request.
    pub(crate) is_complete: bool,
}

/// The clients of all members.
#[derive(Debug)]
pub(super) struct DeadlineClients {
    deadline: Duration,
    log: Mutex<RequestLog>,
}

impl DeadlineClients {
    pub(super) fn new(deadline: Duration) -> Self {
        Self { deadline, log: Mutex::default() }
    }

    pub(super) fn log(&self) -> RequestLog {
        self.log.lock().clone()
    }

    /// Sends requests from the start of the workload until all faults have been healed.
    pub(super) async fn run(&self, state: &LoadState) {
        state.reached(LoadPhase::Running).await;
        let clients = (0..state.member_count())
            .flat_map(|position| RequestKind::ALL.map(|kind| self.repeat(state, position, kind)));
        join_all(clients).await;
        self.log.lock().is_complete = true;
    }

    /// Runs the client for one request type against the member at `position`.
    async fn repeat(&self, state: &LoadState, position: usize, kind: RequestKind) {
        while !state.is_finishing() {
            let (node, channel) = state.member(position);
            self.log.lock().succeeded.entry((node, kind)).or_default();
            let key = state.unwatched_key(&node.to_string());
            let sent_us = monotonic_us();
            let outcome = self.request(channel, key, kind).await;
            self.record(node, kind, sent_us, outcome);
            _ = timeout(kind.pause(), state.reached(LoadPhase::Finishing)).await;
        }
    }

    async fn request(
        &self,
        channel: Channel,
        key: String,
        kind: RequestKind,
    ) -> Result<(), String> {
        let due = Instant::now() + self.deadline;
        match timeout(self.deadline, Box::pin(self.send(channel, key, kind))).await {
            Ok(Ok(())) => Ok(()),
            // The deadline is propagated to the member, which may report its expiry just before the
            // client does.
            Ok(Err(status)) if Instant::now() < due => {
                Err(format!("{} ({:?})", status.message(), status.code()))
            }
            Ok(Err(_)) | Err(_) => {
                Err(format!("no response within {}", HumanDuration(self.deadline)))
            }
        }
    }

    async fn send(&self, channel: Channel, key: String, kind: RequestKind) -> Result<(), Status> {
        let mut client = KvClient::new(channel);
        let key = key.into();
        match kind.value_bytes() {
            None => {
                let get = RangeRequest { key, keys_only: true, ..RangeRequest::default() };
                client.range(self.with_deadline(get)).await.map(drop)
            }
            Some(bytes) => {
                let value = vec![b'x'; bytes].into();
                let put = PutRequest { key, value, ..PutRequest::default() };
                client.put(self.with_deadline(put)).await.map(drop)
            }
        }
    }

    fn with_deadline<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.set_timeout(self.deadline);
        request
    }

    fn record(&self, node: NodeId, kind: RequestKind, sent_us: u64, outcome: Result<(), String>) {
        let mut log = self.log.lock();
        match outcome {
            Ok(()) => {
                let time = Window { from_us: sent_us, to_us: monotonic_us() };
                log.succeeded.entry((node, kind)).or_default().push(time);
            }
            Err(error) => {
                log.failed += 1;
                log.first_failed.get_or_insert(FailedRequest { node, kind, sent_us, error });
            }
        }
    }
}
