//! etcd's `KV` service. This is the hot path, so raft-rpc serves it without tonic.

mod range;
mod slow;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use prost::{Message, encoding};
use raft_kv::auth::{Identity, Rights};
use raft_kv::messages::TxnRequest;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::request::{
    Request, Response, StoreError, check_txn, decode_txn, is_read_only, keys_of_txn,
};
use raft_kv::{ReadBudget, Store};
use raft_rpc::server::{ResponseBody, UnaryHandler, is_ours};
use raft_rpc::{Permit, Reservation, ResponseBudget};
use tokio::time::{Instant, timeout_at};
use tonic::codegen::http::HeaderMap;
use tonic::{Code, Status};

use self::range::Scan;
use self::slow::Stopwatch;
pub use self::slow::{SlowRequest, describe_keys};
use crate::caller::{WriteDeadline, requires_leader, send_timeout, time_limit};
use crate::errors::CallError;
use crate::{Backend, ConnectionInfo, Freshness, NodeError};

/// The memory overhead of a decoded comparison or operation, excluding keys and values.
pub(crate) const OPERATION_BYTES: usize = 256;

/// Larger responses are charged to the node's large-response budget. In the connection's budget,
/// they would block its other calls.
const CONNECTION_RESPONSE_MAX: usize = 2 << 20;

/// Why a queued read timed out. It is only logged, because clients match on etcd's timeout message.
const UNREAD_RESPONSES: &str = "timed out, because unread responses fill their share of \
                                `storage.memory`: look for stalled clients, or raise this setting";

/// The field number of `header` in every response.
const HEADER_TAG: u32 = 1;

/// A method of the `KV` service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KvMethod {
    Range,
    RangeStream,
    Put,
    DeleteRange,
    Txn,
    Compact,
}

/// A `KV` call whose headers have arrived.
#[derive(Debug)]
pub(crate) struct StartedCall {
    backend: Backend,
    method: KvMethod,
    identity: Identity,
    client: Arc<ConnectionInfo>,
    started_at: Instant,
    deadline: Instant,
    send_timeout: Option<Duration>,
    requires_leader: bool,
    /// The consistency level used when this client sets `serializable`.
    serializable_freshness: Freshness,
}

/// A `KV` call, without its message.
#[derive(Debug)]
struct KvCall {
    encoder: Encoder,
    identity: Identity,
    client: Arc<ConnectionInfo>,
    deadline: WriteDeadline,
    requires_leader: bool,
    /// The consistency level used when this client sets `serializable`.
    serializable_freshness: Freshness,
}

/// Encodes responses within their memory budgets.
#[derive(Clone, Debug)]
struct Encoder {
    backend: Backend,
    connection: ResponseBudget,
    /// The memory that the call has already reserved.
    reserved: Option<Reservation>,
}

/// The result of a call.
#[derive(Debug)]
enum Reply {
    /// A message with gRPC's prefix.
    Message(Bytes),
    Scan(Box<Scan>),
}

/// A response, unless there is currently not enough memory.
type Encoded<T> = Result<T, Shortage>;

/// The memory that a response must wait for.
#[derive(Debug)]
struct Shortage {
    budget: ResponseBudget,
    bytes: usize,
}

impl Reply {
    fn bytes(&self) -> usize {
        match self {
            Self::Message(message) => message.len(),
            Self::Scan(scan) => scan.encoded_len(),
        }
    }
}

impl KvMethod {
    pub(crate) const ALL: [Self; 6] =
        [Self::Range, Self::RangeStream, Self::Put, Self::DeleteRange, Self::Txn, Self::Compact];

    pub(crate) fn from_path(path: &str) -> Option<Self> {
        Some(match path.strip_prefix("/etcdserverpb.KV/")? {
            "Range" => Self::Range,
            "RangeStream" => Self::RangeStream,
            "Put" => Self::Put,
            "DeleteRange" => Self::DeleteRange,
            "Txn" => Self::Txn,
            "Compact" => Self::Compact,
            _ => return None,
        })
    }
}

impl Backend {
    /// Returns the handler for a `KV` call.
    pub fn kv_handler(
        &self,
        method: KvMethod,
        headers: &HeaderMap,
        identity: &Identity,
        client: &Arc<ConnectionInfo>,
        admission_delay: Duration,
    ) -> UnaryHandler {
        let call = self.kv_call(method, headers, identity, client, admission_delay);
        UnaryHandler::new(|message, permit, connection| call.serve(message, permit, connection))
    }

    pub(crate) fn kv_call(
        &self,
        method: KvMethod,
        headers: &HeaderMap,
        identity: &Identity,
        client: &Arc<ConnectionInfo>,
        admission_delay: Duration,
    ) -> StartedCall {
        let started_at = Instant::now();
        // This project's own clients use `serializable` for stale reads, which do not require a
        // leader.
        let serializable_freshness =
            if is_ours(headers) { Freshness::Stale } else { Freshness::Serializable };
        StartedCall {
            backend: self.clone(),
            method,
            identity: identity.clone(),
            client: Arc::clone(client),
            started_at,
            deadline: started_at + time_limit(headers),
            send_timeout: send_timeout(headers, self.settings().election_timeout, admission_delay),
            requires_leader: requires_leader(headers),
            serializable_freshness,
        }
    }
}

impl StartedCall {
    /// Not an `async fn`, because its future would also store `self`.
    pub(crate) fn serve(
        self,
        message: Bytes,
        mut permit: Permit,
        connection: ResponseBudget,
    ) -> impl Future<Output = Result<ResponseBody, Status>> {
        let Self {
            backend,
            method,
            identity,
            client,
            started_at,
            deadline,
            send_timeout,
            requires_leader,
            serializable_freshness,
        } = self;
        let deadline = WriteDeadline::new(deadline, send_timeout);
        let encoder = Encoder { backend, connection, reserved: None };
        let call =
            KvCall { encoder, identity, client, deadline, requires_leader, serializable_freshness };
        async move {
            let backend = &call.encoder.backend;
            let stopwatch =
                Stopwatch::new(backend, method, message.clone(), call.client.address, started_at);
            let reply = call.serve(method, message, &mut permit).await;
            let duration = stopwatch.stop(reply.as_ref().ok().map(Reply::bytes));
            call.finish(method, duration, reply)
        }
    }
}

impl KvCall {
    /// Converts the result into a response, and records the call's metrics.
    fn finish(
        self,
        method: KvMethod,
        duration: Duration,
        reply: Result<Reply, CallError>,
    ) -> Result<ResponseBody, Status> {
        let backend = self.encoder.backend;
        let response = match reply {
            Ok(Reply::Message(message)) => Ok(ResponseBody::Message(message)),
            Ok(Reply::Scan(scan)) => {
                return Ok(ResponseBody::Chunks(Box::pin(scan.spawn(backend, duration))));
            }
            Err(error) => Err(Status::from(error)),
        };
        let code = response.as_ref().map_or_else(Status::code, |_| Code::Ok);
        backend.counters().count_kv(method, code, duration);
        response
    }

    async fn serve(
        &self,
        method: KvMethod,
        message: Bytes,
        permit: &mut Permit,
    ) -> Result<Reply, CallError> {
        let backend = &self.encoder.backend;
        // Box the rare paths, so that they do not enlarge the future of every call.
        if self.requires_leader && (backend.view().leader.is_none() || backend.view().is_behind) {
            Box::pin(backend.require_leader(self.deadline.response)).await?;
        }
        let request = match method {
            KvMethod::Range | KvMethod::RangeStream => {
                return self.range(method, decode(message)?)?.await;
            }
            KvMethod::Put => Request::Put(decode(message)?),
            KvMethod::DeleteRange => Request::DeleteRange(decode(message)?),
            KvMethod::Compact => Request::Compact(decode(message)?),
            KvMethod::Txn => {
                let txn = decode_txn(message)?;
                permit
                    .grow(OPERATION_BYTES * operation_count(&txn))
                    .or(Err(NodeError::Overloaded))?;
                if is_read_only(&txn) {
                    return Box::pin(self.read_txn(txn)).await.map(Reply::Message);
                }
                Request::Txn(txn)
            }
        };
        let author = || self.client.author(&self.identity);
        let result = backend.write_encoded(&self.identity, author, &request, self.deadline).await?;
        self.encode_write_response(result, permit).await.map(Reply::Message)
    }

    async fn read_txn(&self, txn: TxnRequest) -> Result<Bytes, CallError> {
        check_txn(&txn, self.encoder.backend.settings().operations_max)?;
        let is_serializable = is_serializable(&txn);
        let read = move |store: &Store, permissions: &Rights, budget, encoder: &Encoder| {
            if *permissions != Rights::All {
                keys_of_txn(&txn)
                    .into_iter()
                    .try_for_each(|(range, key_use)| permissions.check(range, key_use))?;
            }
            let mut response = store.read_txn(&txn, budget)?;
            encoder.backend.fill_header(&mut response.header);
            Ok(encoder.encode(response.encoded_len(), |out| response.encode_raw(out)))
        };
        self.read(is_serializable, &Arc::new(read)).await
    }

    /// Runs a read, checking permissions against the same state, and encodes the response. If the
    /// response does not fit, waits for memory and retries.
    async fn read<T: Send + 'static, R>(
        &self,
        is_serializable: bool,
        read: &Arc<R>,
    ) -> Result<T, CallError>
    where
        R: Fn(&Store, &Rights, ReadBudget, &Encoder) -> Result<Encoded<T>, StoreError>
            + Send
            + Sync
            + 'static,
    {
        let freshness =
            if is_serializable { self.serializable_freshness } else { Freshness::Linearizable };
        let mut encoder = self.encoder.clone();
        loop {
            let read = Arc::clone(read);
            let identity = self.identity.clone();
            let attempt = move |store: &Store, budget| {
                read(store, &store.rights(&identity)?, budget, &encoder)
            };
            encoder = match self
                .encoder
                .backend
                .read(freshness, self.deadline.response, attempt)
                .await?
            {
                Ok(response) => return Ok(response),
                // Reserve an eighth extra, because the response may grow before the next attempt.
                Err(Shortage { budget, bytes }) => {
                    let reserved = Box::pin(self.reserve(&budget, bytes + bytes / 8)).await;
                    reserved.inspect_err(|_timed_out| {
                        self.encoder.backend.node().report_failed_read(UNREAD_RESPONSES);
                    })?
                }
            };
        }
    }

    /// Encodes a write's response. A write cannot be rerun, so its result waits for memory. The
    /// fields after the header keep the store's encoding, because decoding many keys would delay
    /// heartbeats.
    async fn encode_write_response(
        &self,
        result: Bytes,
        permit: &mut Permit,
    ) -> Result<Bytes, CallError> {
        let (header, other_fields) =
            Response::split_header(&result).ok_or(NodeError::TimedOut)??;
        let header = self.encoder.backend.header(header.revision);
        let bytes = encoding::message::encoded_len(HEADER_TAG, &header) + other_fields.len();
        let write = |out: &mut BytesMut| {
            encoding::message::encode(HEADER_TAG, &header, out);
            out.extend_from_slice(&other_fields);
        };
        // If memory is too low for the response, report a timeout, which means that the outcome is
        // unknown. The write has been applied, so the error must not suggest that it was rejected.
        if CONNECTION_RESPONSE_MAX < bytes
            && self.encoder.backend.node().free_memory() < bytes as u64
        {
            return Err(NodeError::TimedOut.into());
        }
        if let Ok(encoded) = self.encoder.encode(bytes, write) {
            return Ok(encoded);
        }
        permit.grow(bytes).or(Err(NodeError::TimedOut))?;
        let encoder = Box::pin(self.reserve(self.encoder.budget_for(bytes), bytes)).await?;
        Ok(encoder.encode(bytes, write).expect("the reservation is large enough"))
    }

    /// Waits to reserve `bytes` for a response.
    async fn reserve(&self, budget: &ResponseBudget, bytes: usize) -> Result<Encoder, NodeError> {
        let reserving = budget.take(bytes);
        let reserved =
            timeout_at(self.deadline.response, reserving).await.or(Err(NodeError::TimedOut))?;
        Ok(Encoder { reserved: Some(reserved), ..self.encoder.clone() })
    }
}

impl Encoder {
    /// Encodes a response of `bytes`, which `write` appends. Its memory stays reserved until it is
    /// sent.
    fn encode(&self, bytes: usize, write: impl FnOnce(&mut BytesMut)) -> Encoded<Bytes> {
        let reserved = if Reservation::is_needed(bytes) {
            Some(self.try_reserve(self.budget_for(bytes), bytes)?)
        } else {
            None
        };
        let mut out = BytesMut::new();
        raft_rpc::put_with(bytes, &mut out, write);
        Ok(match reserved {
            Some(reserved) => reserved.hold(out.freeze()),
            None => out.freeze(),
        })
    }

    /// Uses the call's reservation if it is large enough, or else tries to make a new one.
    fn try_reserve(&self, budget: &ResponseBudget, bytes: usize) -> Result<Reservation, Shortage> {
        let reserved = self.reserved.clone().filter(|reserved| reserved.fits(bytes));
        reserved
            .or_else(|| budget.try_take(bytes))
            .ok_or_else(|| Shortage { budget: budget.clone(), bytes })
    }

    fn budget_for(&self, bytes: usize) -> &ResponseBudget {
        if bytes > CONNECTION_RESPONSE_MAX {
            self.backend.large_responses()
        } else {
            &self.connection
        }
    }
}

fn decode<M: Message + Default>(message: Bytes) -> Result<M, StoreError> {
    M::decode(message).or(Err(StoreError::Malformed))
}

/// Whether the transaction has operations, and all of them are serializable ranges.
fn is_serializable(txn: &TxnRequest) -> bool {
    let mut ops = txn.success.iter().chain(&txn.failure).peekable();
    ops.peek().is_some()
        && ops.all(|op| matches!(&op.request, Some(Op::RequestRange(range)) if range.serializable))
}

fn operation_count(txn: &TxnRequest) -> usize {
    let counts = txn.success.iter().chain(&txn.failure).map(|op| match &op.request {
        Some(Op::RequestTxn(nested)) => 1 + operation_count(nested),
        _ => 1,
    });
    txn.compare.len() + counts.sum::<usize>()
}
