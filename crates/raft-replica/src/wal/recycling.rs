//! Decides when to retire a segment, how many to keep for recycling, and when to prepare a spare.

use std::path::PathBuf;
use std::sync::Arc;

use super::spare::{PrepareJob, Prepared, RetiredSegment, Spare};
use super::trailer::frame_capacity;
use super::{SegmentInfo, Wal, spare_path};
use crate::error::DiskError;

/// Bounds on the number of retired segments kept for recycling. A snapshot retires several segments
/// together, and the WAL needs about as many before the next snapshot. It keeps up to twice that,
/// because the snapshot interval varies and removing a segment can delay fsyncs. It keeps the
/// newest, because segment numbers must be contiguous.
const RETIRED_KEPT_MIN: u64 = 2;
const RETIRED_KEPT_MAX: u64 = 32;

/// After a frame of at least this size, the WAL expects more large frames. A new spare is then
/// allocated but not zero-filled; see [`super::spare`].
const LARGE_FRAME_BYTES: usize = 256 << 10;

impl Wal {
    /// Returns a background job that preallocates a spare or removes retired segments, if either is
    /// needed. Call this after every [`Wal::run`]. At most one job is outstanding at a time.
    pub fn prepare(&mut self) -> Option<PrepareJob> {
        // Recycling a retired segment takes no extra space, and removing one frees space.
        let is_out_of_space = self.full && self.retired.is_empty() && !self.should_retry;
        let needs_spare = self.spare.is_none() && !is_out_of_space && self.is_spare_due();
        let surplus = self.retired.len().saturating_sub(self.retired_to_keep());
        // Removing a corrupt segment must not leave a gap.
        let corrupt = self.retired.iter().rposition(|segment| segment.is_corrupt);
        let surplus = surplus.max(corrupt.map_or(0, |position| position + 1));
        if self.preparing || (!needs_spare && surplus == 0) {
            return None;
        }

        self.preparing = true;
        self.should_retry = false;
        // Give the job the surplus segments, and at least one to recycle if a spare is needed.
        let retired_count = surplus.max(usize::from(needs_spare)).min(self.retired.len());
        let retired = self.retired.drain(..retired_count).collect();
        let spare = needs_spare.then(|| self.next_spare_path());
        Some(PrepareJob {
            disk: Arc::clone(&self.disk),
            retired,
            spare,
            len: self.new_segment_bytes,
            len_max: self.segment_bytes,
            reserved_len: self.reserved_len(),
        })
    }

    /// The number of retired segments to keep for recycling.
    fn retired_to_keep(&self) -> usize {
        if self.full {
            return 0;
        }
        let kept = (2 * self.rolls_per_retirement).clamp(RETIRED_KEPT_MIN, RETIRED_KEPT_MAX);
        usize::try_from(kept).unwrap_or(usize::MAX)
    }

    /// Whether to prepare a spare now. Recycling is free, but zero-filling a new file costs as much
    /// disk and CPU time as writing the WAL itself. The WAL therefore waits for a segment to
    /// recycle until the active one is half full. It does not wait if the active segment is
    /// undersized, because that would fill up too soon.
    fn is_spare_due(&self) -> bool {
        let SegmentInfo { len, .. } = self.active.segment_info;
        let is_urgent =
            self.full || len < self.new_segment_bytes || frame_capacity(len) / 2 <= self.active.end;
        is_urgent || !self.retired.is_empty() || self.is_corrupt(&self.active.segment_info)
    }

    /// See [`PrepareJob::reserved_len`].
    pub(super) fn reserved_len(&self) -> Option<u64> {
        (self.frame.len() >= LARGE_FRAME_BYTES).then_some(self.new_segment_bytes)
    }

    /// Takes the result of the job that [`Wal::prepare`] returned.
    pub fn prepared(&mut self, prepared: Prepared) {
        self.preparing = false;
        self.full = prepared.full.is_some();
        self.store_spare(prepared.spare);
    }

    /// Takes the spare. If there is none, creates a small segment.
    pub(super) fn take_spare(&mut self, needed: u64) -> Result<Spare, DiskError> {
        if let Some(spare) = self.spare.take_if(|spare| needed <= spare.len) {
            return Ok(spare);
        }
        self.stats.rolls_inline += 1;
        let spare = self
            .prepare_inline(needed, usize::MAX)
            .execute(|_len| ())?
            .expect("a spare was requested");
        self.full = false;
        Ok(spare)
    }

    /// Retires the oldest segments whose entries are no longer needed. Only call this once the
    /// compact or install record that made them obsolete is durable. That record's effect survives
    /// in a later segment, which holds either the record itself or a log summary that reflects it.
    pub(super) fn retire(&mut self) {
        while let Some(old) = self
            .sealed
            .pop_front_if(|segment_info| segment_info.last <= self.log_metadata.base.index)
        {
            let is_corrupt = self.is_corrupt(&old);
            self.retired.push(RetiredSegment { path: old.path, len: old.len, is_corrupt });
            if self.rolls_at_retirement != self.stats.rolls {
                self.rolls_per_retirement = self.stats.rolls - self.rolls_at_retirement;
                self.rolls_at_retirement = self.stats.rolls;
            }
        }
    }

    pub(super) fn next_spare_path(&mut self) -> PathBuf {
        self.last_spare_number += 1;
        spare_path(&self.dir, self.last_spare_number)
    }
}
