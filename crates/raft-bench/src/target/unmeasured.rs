//! Idempotent requests before and after the measurement. They are retried until they succeed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::clean::WrittenKeys;
use super::scripts::{RETRY_BACKOFF, Scripts};
use super::{Raft, Reads, Target};
use crate::load::operation::{OpError, OpResult, Operation};

/// Limits on the requests in flight with a built-in client: their number, and their values' size.
const IN_FLIGHT_MAX: usize = 128;
const IN_FLIGHT_BYTES_MAX: usize = 8 << 20;

/// An attempt takes at most this part of the timeout, which leaves time to try other nodes.
const ATTEMPT_DIVISOR: u32 = 3;

/// The cluster under test, without the workload's timeouts, which may be deliberately short.
#[derive(Clone, Debug)]
pub(crate) struct Unmeasured {
    pub(super) target: Target,
    /// Timeout of a request, including all attempts.
    pub(super) timeout: Duration,
    value_bytes_max: usize,
}

impl Unmeasured {
    pub(crate) fn new(target: &Target, timeout: Duration, value_bytes_max: usize) -> Self {
        let reads = Reads::default();
        let target = match target {
            Target::Raft(raft) => {
                Target::Raft(Raft::new(raft.client().with_timeout(timeout), 1, reads))
            }
            Target::Etcd(etcd) => {
                Target::Etcd(etcd.with_reads(reads).with_attempt_timeout(timeout / ATTEMPT_DIVISOR))
            }
            Target::Scripts(scripts) => Target::Scripts(Arc::clone(scripts)),
        };
        Self { target, timeout, value_bytes_max }
    }

    pub(crate) async fn has_key(&self, key: Bytes) -> Result<bool, String> {
        let outcome = self.execute(&mut 0, &Operation::Get { key }, None).await?;
        Ok(outcome != OpResult::Value(None))
    }

    /// Runs the operations concurrently, and records their keys in `written`. Stops at the first
    /// error.
    pub(crate) async fn execute_all(
        &self,
        operations: impl Iterator<Item = Operation> + Send,
        written: Option<&WrittenKeys>,
    ) -> Result<(), String> {
        let built_in = (IN_FLIGHT_BYTES_MAX / self.value_bytes_max.max(1)).clamp(1, IN_FLIGHT_MAX);
        let concurrency = self.target.scripts().map_or(built_in, Scripts::running);
        let operations = Mutex::new(operations);
        let next = || operations.lock().next();
        let workers = (0..concurrency).map(|mut client| async move {
            while let Some(operation) = next() {
                self.execute(&mut client, &operation, written).await?;
            }
            Ok(())
        });
        try_join_all(workers).await.map(drop)
    }

    /// Some nodes may never serve a client program, so `client` moves on until one does.
    async fn execute(
        &self,
        client: &mut usize,
        operation: &Operation,
        written: Option<&WrittenKeys>,
    ) -> Result<OpResult, String> {
        let scripts = self.target.scripts();
        let deadline = Instant::now() + self.timeout;
        let never = CancellationToken::new();
        let mut attempts = 0_usize;
        loop {
            written.inspect(|keys| keys.record_start(operation));
            let timeout = self.timeout / ATTEMPT_DIVISOR;
            let result = self.target.request(*client, operation, timeout, &never).await;
            written.inspect(|keys| keys.record_result(operation, &result));
            let reason = match result {
                Ok(response) => return Ok(response.outcome),
                Err(OpError::Rejected(reason) | OpError::Denied(reason)) => return Err(reason),
                Err(OpError::Failed(reason) | OpError::Unknown(reason)) => reason,
            };
            if deadline <= Instant::now() || scripts.is_some_and(Scripts::has_protocol_violation) {
                return Err(reason);
            }

            *client = (*client + 1) % scripts.map_or(1, Scripts::running);
            attempts += 1;
            if attempts.is_multiple_of(scripts.map_or(1, |scripts| scripts.nodes)) {
                sleep(RETRY_BACKOFF).await;
            }
        }
    }
}
