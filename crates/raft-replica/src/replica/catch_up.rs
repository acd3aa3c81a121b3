//! Lets a peer catch up although the leader has little memory for its log.
//!
//! A peer that receives a snapshot needs all later entries afterwards. If the leader had to remove
//! them meanwhile, the peer would need the next snapshot, and so on for as long as the load lasts. So
//! the leader takes no snapshot during a transfer, and lets its log use the free memory only as fast
//! as the transfer proceeds. A peer that is too slow does not get this help, because it would delay
//! all writes.

use std::time::Duration;

use raft_core::{Input, Instant, LogId};

use super::Replica;
use crate::state_machine::StateMachine;

/// The slowest transfer for which the leader waits, in bytes per millisecond: about 16 MiB/s.
const RATE_MIN: u64 = 16 << 10;

/// After the leader has given up on a slow transfer, it stops waiting for transfers. This pause
/// is as long as the time that it has waited, multiplied by this factor.
const BACKOFF_FACTOR: u32 = 4;

/// The leader's help for a peer that receives a snapshot.
#[derive(Debug, Default)]
pub(super) struct CatchUp {
    awaited: Option<AwaitedTransfer>,
    backoff_until: Instant,
}

/// The transfer for which the leader waits.
#[derive(Clone, Copy, Debug)]
struct AwaitedTransfer {
    /// The last entry of the snapshot.
    last: LogId,
    since: Instant,
    /// The memory of the log at the beginning.
    log_bytes_at_start: u64,
    /// The memory that the log may use now.
    log_limit: u64,
}

impl CatchUp {
    /// The memory that the log may use now, if the leader waits for a transfer.
    pub(super) fn log_limit(&self) -> Option<u64> {
        self.awaited.map(|awaited| awaited.log_limit)
    }
}

impl<S: StateMachine> Replica<S> {
    /// Sets how much memory the log may use during a transfer. The leader waits for the transfer of
    /// the oldest snapshot whose following entries are still in the log. The log may use a quarter
    /// of its remaining memory at once, and the rest in step with the transfer.
    pub(super) fn pace_log_by_transfer(&mut self) {
        let now = self.node.now();
        let base = self.node.first_index().prev();
        let useful = self.node.live_transfers().filter(|(meta, _)| base <= meta.last.index);
        let oldest = useful.min_by_key(|(meta, offset)| (meta.last.index, *offset));
        let earlier = self.catch_up.awaited.take();
        let Some((meta, offset)) = oldest else { return };
        let used = self.memory_use().log;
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
        let awaited = earlier.filter(|awaited| awaited.last == meta.last).unwrap_or(new);
        let waited = now.since(awaited.since);
        let offset_at_min_rate = millis(waited).saturating_mul(RATE_MIN);
        if meta.size < offset_at_min_rate {
            self.catch_up.backoff_until = now.after(waited.saturating_mul(BACKOFF_FACTOR));
            return;
        }

        // A transfer that is behind the minimum rate counts as if it had kept this rate.
        let paced_bytes = limit.saturating_sub(awaited.log_bytes_at_start) / 4 * 3;
        let missing = meta.size.saturating_sub(offset.max(offset_at_min_rate));
        let withheld = u128::from(paced_bytes) * u128::from(missing) / u128::from(meta.size.max(1));
        let log_limit = limit - u64::try_from(withheld).unwrap_or(paced_bytes);
        self.catch_up.awaited = Some(AwaitedTransfer { log_limit, ..awaited });
    }

    /// Restarts outdated transfers with the snapshot that was just built. A transfer is outdated if
    /// its peer has no bytes yet, and the log no longer has the entries after its snapshot.
    pub(super) fn renew_transfers(&mut self, now: Instant) {
        let base = self.node.first_index().prev();
        let transfers = self.node.live_transfers();
        let outdated = transfers.filter(|(meta, offset)| *offset == 0 && meta.last.index < base);
        for last in outdated.map(|(meta, _)| meta.last).collect::<Vec<_>>() {
            self.node.step(now, Input::SnapshotFailed { last });
        }
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
