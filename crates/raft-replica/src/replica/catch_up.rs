//! Lets a peer catch up although the leader has little memory for its log.
//!
//! A peer that receives a snapshot needs all later entries afterwards. If the leader had to remove
//! them meanwhile, the peer would need the next snapshot, and so on for as long as the load lasts. So
//! the leader takes no snapshot during a transfer, and lets its log use the free memory only as fast
//! as the transfer proceeds. A peer that is too slow gets no such help, because it would delay all
//! writes.

use std::time::Duration;

use raft_core::{Input, Instant, LogId};

use super::Replica;
use crate::state_machine::StateMachine;

/// The slowest transfer for which the leader waits, in bytes per millisecond: about 16 MiB/s.
const RATE_MIN: u64 = 16 << 10;

/// After a transfer that was too slow, the leader waits for no peer for this multiple of the time
/// that it has waited.
const REST_FACTOR: u32 = 4;

/// The leader's help for a peer that receives a snapshot.
#[derive(Debug, Default)]
pub(super) struct CatchUp {
    awaited: Option<Awaited>,
    rests_until: Instant,
}

/// The transfer for which the leader waits.
#[derive(Clone, Copy, Debug)]
struct Awaited {
    last: LogId,
    since: Instant,
    /// The memory of the log at the beginning.
    before: u64,
    /// The memory that the log may use now.
    allowed: u64,
}

impl CatchUp {
    /// The memory that the log may use now, if the leader waits for a transfer.
    pub(super) fn allowed(&self) -> Option<u64> {
        self.awaited.map(|awaited| awaited.allowed)
    }
}

impl<S: StateMachine> Replica<S> {
    /// Follows the oldest transfer that the log continues. The log may use a quarter of its remaining
    /// memory at once, and the rest in step with the transfer.
    pub(super) fn follow_transfer(&mut self) {
        let (now, base) = (self.node.now(), self.node.first_index().prev());
        let useful = self.node.live_transfers().filter(|(meta, _)| base <= meta.last.index);
        let oldest = useful.min_by_key(|(meta, offset)| (meta.last.index, *offset));
        let earlier = self.catch_up.awaited.take();
        let Some((meta, offset)) = oldest else { return };
        let (used, most) = (self.memory_use().log, self.log_memory_max());
        if self.is_frozen() || now < self.catch_up.rests_until || most < used {
            return;
        }
        let new = Awaited { last: meta.last, since: now, before: used, allowed: used };
        let awaited = earlier.filter(|awaited| awaited.last == meta.last).unwrap_or(new);
        let waited = now.since(awaited.since);
        let expected = millis(waited).saturating_mul(RATE_MIN);
        if meta.size < expected {
            self.catch_up.rests_until = now.after(waited.saturating_mul(REST_FACTOR));
            return;
        }
        let rest = most.saturating_sub(awaited.before) / 4 * 3;
        let missing = meta.size.saturating_sub(offset.max(expected));
        let withheld = u128::from(rest) * u128::from(missing) / u128::from(meta.size.max(1));
        let allowed = most - u64::try_from(withheld).unwrap_or(rest);
        self.catch_up.awaited = Some(Awaited { allowed, ..awaited });
    }

    /// Begins again with the newest snapshot, if a transfer has waited for this snapshot to be
    /// written, and the log no longer continues the older snapshot.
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
