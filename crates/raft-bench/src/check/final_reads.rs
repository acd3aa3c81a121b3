//! Reads keys after the workload, through any responsive node.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::load::operation::{OpError, Operation};
use crate::target::scripts::{PAUSE, Scripts};
use crate::target::{OpResponse, Target};

/// The per-attempt timeout is the overall timeout divided by this number, so that an unresponsive
/// node leaves time to try others.
pub(crate) const ATTEMPTS_MIN: u32 = 3;

/// The state of a round of reads.
#[derive(Debug)]
pub(crate) struct FinalReads<'a> {
    target: &'a Target,
    /// Timeout per key.
    within: Duration,
    stop_read_back: &'a CancellationToken,
    /// With client programs, whether each node's last read failed. Such nodes are tried last, so
    /// that an unresponsive node does not delay every key.
    is_failing: Vec<AtomicBool>,
    has_given_up: AtomicBool,
}

impl<'a> FinalReads<'a> {
    pub(crate) fn new(
        target: &'a Target,
        within: Duration,
        stop_read_back: &'a CancellationToken,
    ) -> Self {
        let nodes = target.scripts().map_or(0, |scripts| scripts.nodes);
        let is_failing = (0..nodes).map(|_| AtomicBool::new(false)).collect();
        Self { target, within, stop_read_back, is_failing, has_given_up: AtomicBool::new(false) }
    }

    /// Whether any key could not be read in time.
    pub(crate) fn has_given_up(&self) -> bool {
        self.has_given_up.load(Ordering::Relaxed)
    }

    /// Reads a key. `turn` distributes the keys over the nodes. The nodes in `asked` have already
    /// responded for this key, so other nodes take precedence.
    pub(crate) async fn read(
        &self,
        get: &Operation,
        turn: usize,
        asked: &[u64],
    ) -> Result<OpResponse, OpError> {
        let ended = match self.target.scripts() {
            Some(scripts) => self.read_at_any_node(scripts, get, turn, asked).await,
            // The built-in clients try the other nodes themselves.
            None => self.target.execute(0, get, self.within, self.stop_read_back.cancelled()).await,
        };
        self.has_given_up.fetch_or(ended.is_err(), Ordering::Relaxed);
        ended
    }

    async fn read_at_any_node(
        &self,
        scripts: &Scripts,
        get: &Operation,
        turn: usize,
        asked: &[u64],
    ) -> Result<OpResponse, OpError> {
        let deadline = Instant::now() + self.within;
        let attempt_timeout = self.within / ATTEMPTS_MIN;
        let mut last_error = OpError::Failed("no client could read an earlier key".to_owned());
        while !self.has_given_up() {
            let mut order: Vec<usize> = (0..scripts.nodes).collect();
            order.rotate_left(turn % scripts.nodes);
            order.sort_by_cached_key(|position| {
                let is_failing = self.is_failing[*position].load(Ordering::Relaxed);
                let is_busy = scripts.idle_client(*position).is_none();
                (is_failing, asked.contains(&scripts.node_of(*position)), is_busy)
            });
            for position in order {
                let client = scripts.client_of(position);
                let ended = self
                    .target
                    .execute(client, get, attempt_timeout, self.stop_read_back.cancelled())
                    .await;
                self.is_failing[position].store(ended.is_err(), Ordering::Relaxed);
                match ended {
                    Ok(response) => return Ok(response),
                    Err(error) => last_error = error,
                }
            }
            let must_end = self.stop_read_back.is_cancelled() || scripts.has_protocol_violation();
            if must_end || deadline <= Instant::now() {
                break;
            }
            sleep(PAUSE).await;
        }
        Err(last_error)
    }
}
