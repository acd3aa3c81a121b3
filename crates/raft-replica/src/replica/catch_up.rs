//! Throttles writes during a snapshot transfer, so that a peer can catch up even if the leader has
//! little memory for its log.
//!
//! After installing a snapshot, a peer needs all later entries. If the leader had compacted them in
//! the meantime, the peer would need another snapshot, and so on for as long as the load lasts. The
//! leader therefore defers snapshots during a transfer, and only lets its log fill the free memory
//! as fast as the transfer progresses. It does not do this for a peer that is too slow, because
//! that would delay all writes.

use std::time::Duration;

use raft_core::{Input, Instant, LogId};

use super::Replica;
use crate::state_machine::StateMachine;

/// The minimum transfer rate worth waiting for, in bytes per millisecond: about 16 MiB/s.
const BYTES_PER_MS_MIN: u64 = 16 << 10;

/// After giving up on a slow transfer, the leader stops waiting for transfers for this multiple of
/// the time it spent waiting.
const BACKOFF_FACTOR: u32 = 4;

/// The leader's throttling state for snapshot transfers.
#[derive(Debug, Default)]
pub(super) struct CatchUp {
    awaited: Option<AwaitedTransfer>,
    backoff_until: Instant,
}

/// The transfer that the leader is waiting for.
#[derive(Clone, Copy, Debug)]
struct AwaitedTransfer {
    /// The last entry of the snapshot.
    last: LogId,
    since: Instant,
    /// The log's memory usage when the wait started.
    log_bytes_at_start: u64,
    /// The log's current memory limit.
    log_limit: u64,
}

impl CatchUp {
    /// The log's current memory limit, if the leader is waiting for a transfer.
    pub(super) fn log_limit(&self) -> Option<u64> {
        self.awaited.map(|awaited| awaited.log_limit)
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets the log's memory limit during a transfer. The leader waits for the transfer of the
    /// oldest snapshot whose subsequent entries are still in the log. A quarter of the remaining
    /// memory is available immediately, and the rest in proportion to the transfer's progress.
    pub(super) fn throttle_log_for_transfer(&mut self) {
        let now = self.node.now();
        let base = self.node.first_index().prev();
        let useful = self.node.live_transfers().filter(|(meta, _)| base <= meta.last.index);
        let oldest = useful.min_by_key(|(meta, offset)| (meta.last.index, *offset));
        let previous = self.catch_up.awaited.take();
        let Some((meta, offset)) = oldest else { return };
        let used = self.budgeted_log_bytes();
        let limit = self.log_memory_max();
        if self.is_frozen() || now < self.catch_up.backoff_until || limit < used {
            return;
        }

        let new = AwaitedTransfer {
            last: meta.last,
            since: now,
            log_bytes_at_start: used,
            log_limit: used,
        };
        let awaited = previous.filter(|awaited| awaited.last == meta.last).unwrap_or(new);
        let waited = now.since(awaited.since);
        let offset_at_min_rate = millis(waited).saturating_mul(BYTES_PER_MS_MIN);
        if meta.size < offset_at_min_rate {
            self.catch_up.backoff_until = now.after(waited.saturating_mul(BACKOFF_FACTOR));
            return;
        }

        // A transfer below the minimum rate is treated as running at that rate.
        let paced_bytes = limit.saturating_sub(awaited.log_bytes_at_start) / 4 * 3;
        let missing = meta.size.saturating_sub(offset.max(offset_at_min_rate));
        let withheld = u128::from(paced_bytes) * u128::from(missing) / u128::from(meta.size.max(1));
        let log_limit = limit - u64::try_from(withheld).unwrap_or(paced_bytes);
        self.catch_up.awaited = Some(AwaitedTransfer { log_limit, ..awaited });
    }

    /// Restarts stale transfers with the newly built snapshot. A transfer is stale if its peer has
    /// received nothing yet and the entries after its snapshot have been compacted.
    pub(super) fn restart_stale_transfers(&mut self, now: Instant) {
        let base = self.node.first_index().prev();
        let transfers = self.node.live_transfers();
        let stale = transfers.filter(|(meta, offset)| *offset == 0 && meta.last.index < base);
        for last in stale.map(|(meta, _)| meta.last).collect::<Vec<_>>() {
            self.node.step(now, Input::SnapshotFailed { last });
        }
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
