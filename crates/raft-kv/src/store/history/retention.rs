//! The parts of the history policy that depend on time. They never affect the shared window.
//!
//! * A large deletion is retained for an hour despite the size limit, so that it can be undone.
//! * Under a load that replaces the whole history within seconds, the history is of little use.
//!   Snapshots then omit it, and deletions are no longer retained.
//!
//! The time is log time, which is the same when a node replays its log.

use std::collections::VecDeque;

use super::{History, WINDOW_BYTES};

/// The minimum size of a large deletion. It must also remove more than one key.
const LARGE_DELETION_BYTES: u64 = 1 << 20;

/// How long a large deletion is retained.
const DELETION_RETAINED_MS: u64 = 60 * 60 * 1000;

/// A load is heavy if it fills the history within this time.
const HEAVY_TURNOVER_MS: u64 = 30_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Retention {
    now_ms: u64,
    /// The oldest comes first.
    deletions: VecDeque<LargeDeletion>,
    turnover: Turnover,
    is_under_heavy_load: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::store) struct LargeDeletion {
    pub(in crate::store) revision: i64,
    pub(in crate::store) time_ms: u64,
}

/// The start of a measurement of how long the load takes to fill the history.
#[derive(Clone, Copy, Debug, Default)]
struct Turnover {
    /// The position, plus the size of the large deletions since then.
    position: u64,
    time_ms: u64,
}

impl History {
    /// Catches up with the history from which this one was cloned for a long command.
    pub(in crate::store) fn copy_retention_from(&mut self, original: &Self) {
        self.retention = original.retention.clone();
    }

    /// Advances the clock. An earlier time is ignored.
    #[inline]
    pub(in crate::store) fn set_time(&mut self, now_ms: u64) {
        if self.retention.now_ms < now_ms {
            self.retention.now_ms = now_ms;
            self.measure_load();
            self.release_deletions(|deletion| {
                DELETION_RETAINED_MS <= now_ms.saturating_sub(deletion.time_ms)
            });
        }
    }

    fn measure_load(&mut self) {
        let Retention { now_ms, turnover, .. } = self.retention;
        let is_full = self.limits.bytes.max(WINDOW_BYTES) <= self.open.end - turnover.position;
        let is_overdue = HEAVY_TURNOVER_MS <= now_ms - turnover.time_ms;
        if is_full || is_overdue {
            self.retention.turnover = Turnover { position: self.open.end, time_ms: now_ms };
            self.retention.is_under_heavy_load = !is_overdue;
            if !is_overdue {
                self.release_deletions(|deletion| deletion.time_ms < turnover.time_ms);
            }
        }
    }

    /// Retains the newest revision if it is a large deletion. `bytes` is at least its size.
    #[inline]
    pub(in crate::store) fn retain_if_large_deletion(&mut self, revision: i64, bytes: u64) {
        if LARGE_DELETION_BYTES <= bytes && self.is_large_deletion(revision) {
            let Retention { now_ms, .. } = self.retention;
            self.retain_deletion(LargeDeletion { revision, time_ms: now_ms });
            let position = self.retention.turnover.position + self.size_from(revision);
            self.retention.turnover.position = position.min(self.open.end);
        }
    }

    fn is_large_deletion(&self, revision: i64) -> bool {
        let mut bytes = 0;
        let deletions = self.changes(revision).filter(|change| change.new.is_none());
        deletions.enumerate().any(|(index, change)| {
            bytes += change.size();
            index > 0 && LARGE_DELETION_BYTES <= bytes
        })
    }

    /// Retains a deletion that is newer than all retained ones.
    pub(in crate::store) fn retain_deletion(&mut self, deletion: LargeDeletion) {
        self.retention.deletions.push_back(deletion);
    }

    /// The retained deletions whose changes are all in the history.
    pub(in crate::store) fn large_deletions(&self) -> impl Iterator<Item = LargeDeletion> {
        let all = self.retention.deletions.iter().copied();
        all.filter(|deletion| self.complete_from <= deletion.revision)
    }

    /// Forgets the deletions whose values were compacted or dropped.
    #[inline]
    pub(super) fn release_lost_deletions(&mut self, compacted: i64) {
        let first = self.complete_from.max(compacted.saturating_add(1));
        self.release_deletions(|deletion| deletion.revision < first);
    }

    #[inline]
    fn release_deletions(&mut self, is_released: impl Fn(&LargeDeletion) -> bool) {
        while self.retention.deletions.pop_front_if(|deletion| is_released(deletion)).is_some() {}
    }

    /// Whether a read just before a retained deletion needs this revision. A node that cannot
    /// afford any history retains no deletions either.
    pub(super) fn is_needed_for_undo(&self, revision: i64) -> bool {
        let oldest = self.retention.deletions.front();
        self.limits.bytes != 0 && oldest.is_some_and(|deletion| deletion.revision - 1 <= revision)
    }

    /// How much of the history should survive a restart.
    pub(in crate::store) fn bytes_to_save(&self) -> u64 {
        if self.is_needed_for_undo(i64::MAX) {
            self.bytes()
        } else if self.retention.is_under_heavy_load {
            self.bytes().min(WINDOW_BYTES)
        } else {
            self.bytes().min(self.limits.bytes)
        }
    }
}
