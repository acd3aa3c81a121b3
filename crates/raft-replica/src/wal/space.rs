//! Handles a full disk.
//!
//! Segments are preallocated, so writing to one takes no extra space. The WAL therefore detects a
//! full disk long before it needs a new segment. Its owner can then stop accepting requests,
//! reserve the rest of the segment for votes and other hard state, and resume once space is
//! available.

use std::sync::Arc;
use std::time::Duration;

use raft_core::Persist;

use super::format::{FIRST_FRAME, padded};
use super::spare::{PrepareJob, Prepared, RetiredSegment, Spare};
use super::trailer::{frame_capacity, len_with_trailer};
use super::{SMALL_SEGMENT_BYTES, Wal, record};
use crate::DiskBudget;
use crate::error::DiskError;

/// If there is no space for another segment, this fraction (1/4) of the current segment is reserved
/// for votes and other hard state.
const RESERVE_DIVISOR: u64 = 4;

/// How often to call [`Wal::try_again`] while the WAL [needs it](Wal::needs_retry), whether or not
/// the writer is busy.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(250);

impl Wal {
    /// Fits new segments to the available space. Longer ones are still recycled, because other
    /// files could take the space that their removal frees.
    pub fn limit_segments(&mut self, available: DiskBudget) {
        self.new_segment_bytes = self.segment_bytes.min(available.segment_bytes_max());
    }

    /// Ensures that there is space for these jobs before [`Wal::run`] writes them. If [the disk is
    /// full](DiskError::is_full), nothing has been written, the WAL remains valid, and the caller
    /// can retry.
    pub fn make_room(&mut self, jobs: &[Persist]) -> Result<(), DiskError> {
        // Encoding the jobs is only necessary near the end of a segment.
        if self.has_room(jobs) {
            return Ok(());
        }
        let remaining = self.remaining();
        let records = self.encode(jobs);
        if records == 0 || padded(self.frame.len() as u64) <= remaining {
            return Ok(());
        }
        let mut head = Vec::new();
        record::put_head(&mut head, &self.log_metadata);
        let needed = len_with_trailer(FIRST_FRAME + head.len() as u64 + self.frame.len() as u64);
        self.discard_corrupt_spare();
        if self.spare.as_ref().is_some_and(|spare| needed <= spare.len) {
            return Ok(());
        }
        // Removing old segments takes time, so the writer removes all of them only on a full disk.
        let mut prepared = self.prepare_inline(needed, 1).run()?;
        if prepared.full.is_some() && !self.retired.is_empty() {
            prepared = self.prepare_inline(needed, usize::MAX).run()?;
        }
        let Prepared { spare, full } = prepared;
        self.full = full.is_some();
        if let Some(error) = full {
            return Err(error);
        }
        self.stats.rolls_inline += 1;
        self.store_spare(spare);
        Ok(())
    }

    /// Whether these jobs are guaranteed to fit in the active segment, so that [`Wal::run`] needs
    /// only one write and one fsync.
    pub fn has_room(&self, jobs: &[Persist]) -> bool {
        record::frame_len_max(jobs) <= self.remaining()
    }

    /// Bytes left in the current segment.
    fn remaining(&self) -> u64 {
        frame_capacity(self.active.segment_info.len).saturating_sub(self.active.end)
    }

    /// Whether there is no space for the next segment, and the current segment is nearly full. The
    /// rest should then be kept for votes and other hard state.
    pub fn is_short_of_space(&self) -> bool {
        let capacity = frame_capacity(self.active.segment_info.len);
        self.full && self.spare.is_none() && self.remaining() <= capacity / RESERVE_DIVISOR
    }

    /// Whether the disk had no space for another segment, or the replacement of `IDENTITY` has
    /// failed. The WAL does not retry either until [`Wal::try_again`].
    pub fn needs_retry(&self) -> bool {
        self.full || self.is_identity_corrupt()
    }

    /// Allows the next [`Wal::repair`] and [`Wal::prepare`] to retry their failed work.
    pub fn try_again(&mut self) {
        self.should_retry = true;
        self.allow_identity_retry();
    }

    /// Keeps a spare. If there are two, the shorter spare is removed like an old segment.
    pub(super) fn store_spare(&mut self, spare: Option<Spare>) {
        let surplus = match (&self.spare, spare) {
            (_, None) => None,
            (Some(old), Some(new)) if new.len < old.len => Some(new),
            (_, Some(new)) => self.spare.replace(new),
        };
        if let Some(Spare { path, len, .. }) = surplus {
            self.retired.push(RetiredSegment { path, len, is_corrupt: false });
        }
    }

    /// Prepares a spare quickly, because the writer is blocked on it. `retired_count` is the
    /// maximum number of retired segments to recycle or remove.
    pub(super) fn prepare_inline(&mut self, needed: u64, retired_count: usize) -> PrepareJob {
        // An in-flight job is removing older segments, and those must be removed first.
        let retired_count = if self.preparing { 0 } else { retired_count.min(self.retired.len()) };
        PrepareJob {
            disk: Arc::clone(&self.disk),
            retired: self.retired.drain(..retired_count).collect(),
            spare: Some(self.next_spare_path()),
            len: needed.max(self.new_segment_bytes.min(SMALL_SEGMENT_BYTES)),
            len_max: self.segment_bytes,
            reserved_len: self.reserved_len(),
        }
    }
}
