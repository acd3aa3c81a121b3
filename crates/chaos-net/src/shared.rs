//! State shared by a link's tasks.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};

use crate::counters::AtomicCounters;
use crate::hold::Hold;
use crate::lag::{LagScheduler, Route};
use crate::shape::{Direction, Shape};
use crate::throttle::Throttle;

/// A link's desired configuration, with a generation that increases on each shape change.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct LinkConfig {
    pub(crate) generation: u64,
    pub(crate) shape: Shape,
    pub(crate) hold: Option<Hold>,
    /// The duration of lags, and the route towards the target.
    pub(crate) lag: Option<(Hold, Route)>,
}

/// The state of a link's port, and its last applied configuration.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PortState {
    /// The generation of the last applied configuration.
    pub(crate) generation: u64,
    /// Whether the port accepts connections.
    pub(crate) open: bool,
    /// Whether the shape forces the port open or closed, regardless of the target.
    pub(crate) is_forced: bool,
    /// Whether the target accepted connections when it was last dialled, or `None` if it was never
    /// dialled.
    pub(crate) target_accepts: Option<bool>,
    /// Whether the port should be open, but could not be opened.
    pub(crate) failed: bool,
}

/// State shared by a link's tasks.
#[derive(Debug)]
pub(crate) struct LinkContext {
    pub(crate) target: SocketAddr,
    pub(crate) counters: AtomicCounters,
    pub(crate) lags: Arc<Mutex<LagScheduler>>,
    towards: Mutex<Throttle>,
    back: Mutex<Throttle>,
    last_error: Mutex<Option<String>>,
    /// Requests a new probe from the task that watches the target. Senders wait if the channel is
    /// full, but the task responds quickly.
    probes: mpsc::Sender<oneshot::Sender<bool>>,
    state: watch::Receiver<PortState>,
}

impl LinkContext {
    pub(crate) fn new(
        target: SocketAddr,
        seed: u64,
        lags: Arc<Mutex<LagScheduler>>,
        probes: mpsc::Sender<oneshot::Sender<bool>>,
        state: watch::Receiver<PortState>,
    ) -> Self {
        let now = Instant::now();
        Self {
            target,
            counters: AtomicCounters::default(),
            lags,
            towards: Mutex::new(Throttle::new(seed ^ 1, now)),
            back: Mutex::new(Throttle::new(seed ^ 2, now)),
            last_error: Mutex::new(None),
            probes,
            state,
        }
    }

    pub(crate) fn throttle(&self, direction: Direction) -> MutexGuard<'_, Throttle> {
        let throttle = if direction == Direction::Towards { &self.towards } else { &self.back };
        throttle.lock()
    }

    /// Records an error that was not caused by an injected fault.
    pub(crate) fn record_error(&self, context: &str, error: &std::io::Error) {
        AtomicCounters::increment(&self.counters.errors);
        let mut last_error = self.last_error.lock();
        *last_error = Some(format!("{context}: {error}"));
    }

    pub(crate) fn last_error(&self) -> Option<String> {
        self.last_error.lock().clone()
    }

    pub(crate) fn state(&self) -> PortState {
        *self.state.borrow()
    }

    /// Waits until the port mirrors the target, which has closed a connection and may have exited.
    /// A client that sees the close and reconnects immediately must get the same result as without
    /// the proxy.
    pub(crate) async fn sync_with_target(&self) {
        let settled = async {
            let (probe_sender, response) = oneshot::channel();
            if self.probes.send(probe_sender).await.is_err() || response.await != Ok(false) {
                return;
            }
            let mut state = self.state.clone();
            // An error means that the link is being removed.
            drop(state.wait_for(|state| !state.open || state.is_forced).await);
        };
        // A target with a full backlog does not respond. The timeout keeps the connection from
        // waiting forever.
        drop(timeout(SETTLE_TIMEOUT, settled).await);
    }
}

const SETTLE_TIMEOUT: Duration = Duration::from_secs(1);
