//! Schedules the random faults of `chaos-ctl up`.

use std::time::Duration;

use tokio::time::Instant;

use crate::events::micros;
use crate::plan::{Draw, RandomFaults};

/// The retry delay if the cluster cannot currently tolerate a fault.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The random faults, and the time of the next one. A fault is drawn only while the cluster is
/// healthy, and its delay counts from then.
#[derive(Debug, Default)]
pub(crate) struct FaultTimer {
    faults: Option<RandomFaults>,
    next: Option<(Instant, Draw)>,
    /// When the random faults stop, if known. A fault that is due later is not injected.
    end: Option<Instant>,
    /// Whether another fault is active. Until it has ended, no fault is drawn.
    is_blocked: bool,
}

impl FaultTimer {
    /// Schedules faults for `duration`, or indefinitely.
    pub(crate) fn new(faults: RandomFaults, duration: Option<Duration>) -> Self {
        let end = duration.and_then(|duration| Instant::now().checked_add(duration));
        Self { faults: Some(faults), next: None, end, is_blocked: false }
    }

    /// Draws the next fault, if there is none yet. The cluster must be healthy.
    pub(super) fn start(&mut self) {
        if self.next.is_none()
            && !self.is_blocked
            && let Some(draw) = self.faults.as_mut().and_then(RandomFaults::draw)
        {
            self.next = Some((Instant::now() + draw.delay, draw));
        }
    }

    /// Stops or resumes drawing faults. Another fault must end before the next one is drawn.
    pub(crate) fn defer(&mut self, is_deferred: bool) {
        self.is_blocked = is_deferred;
    }

    /// When the next fault is due.
    pub(super) fn due(&self) -> Option<Instant> {
        self.next.as_ref().map(|(due, _)| *due)
    }

    /// The time until the next fault, if it will be injected.
    pub(super) fn remaining_us(&self) -> Option<u64> {
        let due = self.due().filter(|due| self.end.is_none_or(|end| *due < end))?;
        Some(micros(due.duration_since(Instant::now())))
    }

    /// The next fault, if it is due.
    pub(crate) fn take_due(&mut self) -> Option<Draw> {
        let now = Instant::now();
        self.next.take_if(|(due, _)| *due <= now).map(|(_, draw)| draw)
    }

    /// Retries a fault later, because the cluster has changed.
    pub(crate) fn postpone(&mut self, draw: Draw) {
        self.next = Some((Instant::now() + RETRY_DELAY, draw));
    }

    /// Discards the next fault. Another is drawn once the cluster is healthy.
    pub(crate) fn discard(&mut self) {
        self.next = None;
    }

    /// Counts an injected fault.
    pub(crate) fn record_fault(&mut self) {
        if let Some(faults) = &mut self.faults {
            faults.record_fault();
        }
    }

    /// Whether the fault limit has been reached.
    pub(crate) fn is_over(&self) -> bool {
        self.faults.as_ref().is_some_and(RandomFaults::is_over)
    }
}
