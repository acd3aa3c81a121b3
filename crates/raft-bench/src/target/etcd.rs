//! Runs the same workload against etcd for comparison, with the same workers, connections and gRPC
//! implementation.
//!
//! etcd has no sessions, so a write without a response must not be retried, and its outcome is
//! unknown. The client retries on the next endpoint in three cases: reads, writes that it could not
//! send, and writes that etcd rejected before processing them.
//!
//! Requests go to the leader if it is among the endpoints, because followers would only forward
//! them. Reads can optionally go to other nodes. Like etcd's own clients, this client uses only its
//! configured endpoints, because the members' advertised addresses may be unreachable.
//!
//! In the history, an operation's log index is an etcd revision: the one that a write created, or
//! that a read saw.

mod endpoint;
mod errors;
mod leader;
mod requests;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use raft_sdk::internal::{Authenticator, Tally};
use raft_sdk::{ClientCertificate, Consistency, Counters, FaultCause, Login, Options, ReadFrom};
use tokio::time::{Instant, sleep};

use self::endpoint::{Credentials, Endpoint};
use self::errors::{EtcdError, is_request_error};
use self::leader::KnownLeader;
use crate::load::operation::{OpError, Operation};
use crate::target::{OpResponse, Reads};

/// Backoff between attempts.
const RETRY_BACKOFF: Duration = Duration::from_millis(10);

/// An etcd cluster. Clones share the connections and the known leader.
#[derive(Clone, Debug)]
pub(crate) struct Etcd {
    shared: Arc<Shared>,
    reads: Reads,
    attempt_timeout: Duration,
}

#[derive(Debug)]
struct Shared {
    endpoints: Vec<Endpoint>,
    /// Position of the endpoint that receives the requests.
    current: AtomicUsize,
    /// The round-robin counter for reads that do not go to the leader.
    reader: AtomicUsize,
    known: Mutex<KnownLeader>,
    options: Options,
    counters: Tally,
}

impl Etcd {
    pub(crate) fn new(
        options: Options,
        certificate: Option<ClientCertificate>,
        login: Option<Login>,
        reads: Reads,
    ) -> Self {
        let authenticator = login.map(Authenticator::new);
        let credentials = Arc::new(Credentials { certificate, authenticator });
        let endpoint = |addr: &String| Endpoint::new(addr, &options, Arc::clone(&credentials));
        let attempt_timeout = options.attempt_timeout;
        let shared = Shared {
            endpoints: options.endpoints.iter().map(endpoint).collect(),
            current: AtomicUsize::new(0),
            reader: AtomicUsize::new(0),
            known: Mutex::new(KnownLeader::new(options.endpoints.len())),
            options,
            counters: Tally::default(),
        };
        Self { shared: Arc::new(shared), reads, attempt_timeout }
    }

    /// The same client with other settings for reads.
    pub(crate) fn with_reads(&self, reads: Reads) -> Self {
        Self { reads, ..self.clone() }
    }

    /// The same client with another timeout for each attempt.
    pub(crate) fn with_attempt_timeout(self, attempt_timeout: Duration) -> Self {
        Self { attempt_timeout, ..self }
    }

    pub(crate) fn counters(&self) -> Counters {
        self.shared.counters.read()
    }

    pub(crate) fn connections(&self) -> usize {
        self.shared.options.connections
    }

    /// Runs an operation, retrying if necessary until `timeout` elapses.
    pub(crate) async fn execute(
        &self,
        client: usize,
        operation: &Operation,
        timeout: Duration,
    ) -> Result<OpResponse, OpError> {
        let Shared { endpoints, counters, .. } = &*self.shared;
        let deadline = Instant::now() + timeout;
        let is_read = operation.kind().is_read();
        let serializable = self.reads.consistency == Consistency::Stale;
        let mut reader = if is_read { self.next_read_endpoint() } else { None };
        let mut attempts = 0;
        loop {
            let position = reader.unwrap_or_else(|| self.current());
            let endpoint = &endpoints[position];
            attempts += 1;
            if attempts > 1 {
                counters.retry();
            }
            let attempt_deadline = deadline.min(Instant::now() + self.attempt_timeout);
            let attempt =
                endpoint.execute(client, operation.clone(), serializable, attempt_deadline);
            let EtcdError { fault, maybe_applied } = match attempt.await {
                Ok((outcome, header)) => {
                    let index = header.as_ref().and_then(|header| header.revision.try_into().ok());
                    let leader_term = self.leader_for(header).await;
                    let node = Some(position as u64 + 1);
                    return Ok(OpResponse { outcome, leader_term, attempts, index, node });
                }
                Err(error) => error,
            };

            counters.fault(fault.kind);
            let message = format!("{}: {fault}", endpoint.addr);
            if fault.cause == Some(FaultCause::Denied) {
                return Err(OpError::Denied(message));
            }
            if is_request_error(fault.kind) {
                return Err(OpError::Rejected(message));
            }
            match &mut reader {
                Some(reader) => *reader = (position + 1) % endpoints.len(),
                None => self.move_to_next_endpoint(position),
            }
            if maybe_applied && !is_read {
                return Err(OpError::Unknown(format!(
                    "the write may or may not have been applied ({message})"
                )));
            }
            // Do not retry just before the deadline: the attempt would time out, and turn a
            // definite failure into an unknown outcome.
            if deadline <= Instant::now() + 2 * RETRY_BACKOFF {
                return Err(OpError::Failed(format!(
                    "no node served the request in time ({message})"
                )));
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Deletes all keys with a prefix, and returns their number. Deletion is idempotent, so the
    /// client retries until `timeout` elapses.
    pub(crate) async fn delete_prefix(
        &self,
        prefix: &str,
        timeout: Duration,
    ) -> Result<u64, String> {
        let deadline = Instant::now() + timeout;
        loop {
            let position = self.current();
            let endpoint = &self.shared.endpoints[position];
            let attempt = endpoint.delete_prefix(prefix, Instant::now() + self.attempt_timeout);
            let fault = match attempt.await {
                Ok(count) => return Ok(count),
                Err(EtcdError { fault, .. }) => fault,
            };
            if is_request_error(fault.kind) || deadline <= Instant::now() {
                return Err(format!("{}: {fault}", endpoint.addr));
            }
            self.move_to_next_endpoint(position);
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Position of the endpoint that receives the requests.
    fn current(&self) -> usize {
        self.shared.current.load(Ordering::Relaxed)
    }

    /// Moves all later requests to the next endpoint, unless another failed request has done so.
    fn move_to_next_endpoint(&self, position: usize) {
        let next = (position + 1) % self.shared.endpoints.len();
        let order = Ordering::Relaxed;
        self.shared.current.compare_exchange(position, next, order, order).ok();
    }

    /// The endpoint for the next read. `None` if reads go to the leader.
    fn next_read_endpoint(&self) -> Option<usize> {
        let count = self.shared.endpoints.len();
        let index = self.shared.reader.fetch_add(1, Ordering::Relaxed) % count;
        let leader = self.shared.known.lock().position();
        match self.reads.from {
            ReadFrom::Leader => None,
            ReadFrom::Followers if leader == Some(index) => Some((index + 1) % count),
            _ => Some(index),
        }
    }
}
