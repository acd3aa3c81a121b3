//! Reads keys back after the workload, failing over to any responsive node.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::load::operation::{OpError, Operation};
use crate::target::scripts::{RETRY_BACKOFF, Scripts};
use crate::target::{OpResponse, Target};

/// The per-attempt timeout is the overall timeout divided by this number, so that an unresponsive
/// node leaves time to try others.
pub(crate) const ATTEMPTS_MIN: u32 = 3;

/// The progress of the reads after the workload. Each round adds to the planned reads.
#[derive(Debug, Default)]
pub(crate) struct ReadCounts {
    done: AtomicU64,
    planned: AtomicU64,
}

impl ReadCounts {
    pub(crate) fn plan(&self, reads: u64) {
        self.planned.fetch_add(reads, Ordering::Relaxed);
    }

    pub(crate) fn record(&self, reads: u64) {
        self.done.fetch_add(reads, Ordering::Relaxed);
    }

    /// The completed and the planned reads. `None` if none are planned yet.
    pub(crate) fn get(&self) -> Option<[u64; 2]> {
        let counts = [&self.done, &self.planned].map(|count| count.load(Ordering::Relaxed));
        Some(counts).filter(|[_, planned]| *planned > 0)
    }
}

/// The state of a round of reads.
#[derive(Debug)]
pub(crate) struct FinalReads<'a> {
    target: &'a Target,
    /// Timeout per key.
    timeout: Duration,
    stop_read_back: &'a CancellationToken,
    /// With client programs, whether each node's last read failed. Such nodes are tried last, so
    /// that an unresponsive node does not delay every key.
    is_failing: Vec<AtomicBool>,
    has_given_up: AtomicBool,
}

impl<'a> FinalReads<'a> {
    pub(crate) fn new(
        target: &'a Target,
        timeout: Duration,
        stop_read_back: &'a CancellationToken,
    ) -> Self {
        let nodes = target.scripts().map_or(0, |scripts| scripts.nodes);
        let is_failing = (0..nodes).map(|_| AtomicBool::new(false)).collect();
        Self { target, timeout, stop_read_back, is_failing, has_given_up: AtomicBool::new(false) }
    }

    /// Whether any key could not be read in time.
    pub(crate) fn has_given_up(&self) -> bool {
        self.has_given_up.load(Ordering::Relaxed)
    }

    /// Reads a key. `rotation` distributes the keys over the nodes. The nodes in `queried` have
    /// already responded for this key, so other nodes take precedence.
    pub(crate) async fn read(
        &self,
        get: &Operation,
        rotation: usize,
        queried: &[u64],
    ) -> Result<OpResponse, OpError> {
        let result = match self.target.scripts() {
            Some(scripts) => self.read_at_any_node(scripts, get, rotation, queried).await,
            // The built-in clients try the other nodes themselves.
            None => self.target.request(0, get, self.timeout, self.stop_read_back).await,
        };
        self.has_given_up.fetch_or(result.is_err(), Ordering::Relaxed);
        result
    }

    async fn read_at_any_node(
        &self,
        scripts: &Scripts,
        get: &Operation,
        rotation: usize,
        queried: &[u64],
    ) -> Result<OpResponse, OpError> {
        let deadline = Instant::now() + self.timeout;
        let attempt_timeout = self.timeout / ATTEMPTS_MIN;
        // The distinct errors of the last round. A follower's error must not hide the leader's.
        let mut errors = BTreeSet::from(["no client could read an earlier key".to_owned()]);
        while !self.has_given_up() {
            errors.clear();
            let mut order: Vec<usize> = (0..scripts.nodes).collect();
            order.rotate_left(rotation % scripts.nodes);
            order.sort_by_cached_key(|index| {
                let is_failing = self.is_failing[*index].load(Ordering::Relaxed);
                let is_busy = scripts.idle_client(*index).is_none();
                (is_failing, queried.contains(&scripts.node_of(*index)), is_busy)
            });
            for index in order {
                let client = scripts.client_of(index);
                let result =
                    self.target.request(client, get, attempt_timeout, self.stop_read_back).await;
                self.is_failing[index].store(result.is_err(), Ordering::Relaxed);
                match result {
                    Ok(response) => return Ok(response),
                    Err(error) => errors.insert(error.text().to_owned()),
                };
            }
            let should_stop =
                self.stop_read_back.is_cancelled() || scripts.has_protocol_violation();
            if should_stop || deadline <= Instant::now() {
                break;
            }
            sleep(RETRY_BACKOFF).await;
        }
        Err(OpError::Failed(Vec::from_iter(errors).join("; ")))
    }
}
