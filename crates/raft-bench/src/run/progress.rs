//! The progress of a run, for live views.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use crate::measure::outages::LeaderTerm;
use crate::measure::recorder::SLOT;
use crate::run::RunState;

/// The progress of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// Time since the start of the run. It does not grow between the end of the last operation and
    /// the start of `reading_back`.
    pub elapsed: Duration,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of writes with unknown outcome.
    pub unknown: u64,
    /// Number of operations that no worker could send in time.
    pub dropped: u64,
    /// Number of attempts that followed a failed attempt.
    pub retries: u64,
    /// Number of operations in flight.
    pub in_flight: u64,
    /// The leader of the latest known term, and this term.
    pub leader: Option<(u64, u64)>,
    /// How long operations have been pending without any success.
    pub silence: Duration,
    /// Median, p99 and maximum latency in the last complete interval, in nanoseconds, for the first
    /// operation type in the mix.
    pub recent: Option<[u64; 3]>,
    /// Number of successful operations in each tenth of a second since the start. During read-back,
    /// the slots end with the last operation.
    pub slots: Vec<u32>,
    /// Whether the run is draining: it starts no new operations, and waits for those in flight.
    pub ending: bool,
    /// Whether all operations have completed and the run is reading its writes back.
    pub reading_back: bool,
}

impl RunState {
    pub(crate) fn progress(&self) -> Progress {
        let mut recorder = self.recorder();
        let now = Instant::now();
        recorder.roll(now);
        let silence = recorder.pending_for(now);
        let last = recorder.intervals.done.last();
        let row = last.and_then(|interval| interval.rows.first());
        let reading_back = self.reading_back.load(Ordering::Relaxed);
        let mut slots = recorder.slots.clone();
        if reading_back {
            let all = recorder.elapsed().as_millis() / SLOT.as_millis();
            slots.resize(slots.len().max(usize::try_from(all).unwrap_or(0)), 0);
        }
        Progress {
            elapsed: if reading_back {
                now.saturating_duration_since(self.started)
            } else {
                recorder.elapsed_until(now)
            },
            ok: recorder.sum(|stats| stats.ok),
            failed: recorder.sum(|stats| stats.failed),
            unknown: recorder.sum(|stats| stats.unknown),
            dropped: recorder.dropped,
            retries: recorder.retries,
            in_flight: recorder.in_flight,
            leader: recorder
                .leader_term()
                .filter(LeaderTerm::has_leader)
                .map(|leader_term| (leader_term.leader, leader_term.term)),
            silence,
            recent: row.filter(|row| row.ok > 0).map(|row| [row.p50, row.p99, row.max]),
            slots,
            ending: self.stop.is_cancelled(),
            reading_back,
        }
    }
}
