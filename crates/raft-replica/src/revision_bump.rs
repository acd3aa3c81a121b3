//! Chooses the first revision of a restored or recovered cluster.
//!
//! Clients may have seen revisions that the restored data lacks: those of the lost cluster, and
//! those of any cluster that was restored since. A lock's fencing token is such a revision, so none
//! may be used again.

use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The clock's revisions start in 2026, and grow by one per tick. No cluster sustains that rate.
/// Until 2032 they have at most 14 digits, which is all that Lua's JSON encoder keeps by default.
const EPOCH: Duration = Duration::from_hours(490_896);
const TICK: Duration = Duration::from_micros(2);

/// Other values come from a wrong clock. The end leaves 2^52 revisions that JavaScript still
/// represents exactly.
const PLAUSIBLE_TICKS: Range<i64> = 1 << 40..1 << 52;

/// The bump if the clock is of no use.
const FIXED_BUMP: i64 = 1_000_000_000;

/// How far the revision jumps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RevisionBump {
    /// By this many revisions.
    By(i64),
    /// To a revision that depends only on this time. It is above those of every earlier cluster,
    /// whichever backup is restored.
    ToTime(SystemTime),
}

impl RevisionBump {
    /// Keeps the revision, and thus the history.
    pub const NONE: Self = Self::By(0);

    /// The default.
    pub fn to_now() -> Self {
        Self::ToTime(SystemTime::now())
    }

    /// How many revisions a store at `revision` skips.
    pub fn count(self, revision: i64) -> i64 {
        match self {
            Self::By(count) => count,
            Self::ToTime(time) => plausible_ticks(time)
                .filter(|&ticks| ticks > revision)
                .map_or(FIXED_BUMP, |ticks| ticks - revision),
        }
    }
}

fn plausible_ticks(time: SystemTime) -> Option<i64> {
    let ticks = time.duration_since(UNIX_EPOCH + EPOCH).ok()?.as_micros() / TICK.as_micros();
    i64::try_from(ticks).ok().filter(|ticks| PLAUSIBLE_TICKS.contains(ticks))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MONDAY: u64 = 1_800_000_000;

    fn restored_at(seconds: u64, revision: i64) -> i64 {
        revision + RevisionBump::ToTime(UNIX_EPOCH + Duration::from_secs(seconds)).count(revision)
    }

    #[test]
    fn later_restore_starts_above_an_earlier_one_whatever_the_backup() {
        let first = restored_at(MONDAY, 500);
        let last_used = first + 400_000;
        for backup in [0, 400, 500, first, last_used] {
            assert!(restored_at(MONDAY + 1, backup) > last_used, "{backup}");
        }
        // A backup of the restored cluster must not push the revision ahead of the clock.
        assert!(restored_at(MONDAY + 1, first) < restored_at(MONDAY + 2, 400));
    }

    #[test]
    fn revisions_have_at_most_14_digits_until_2032() {
        let year_2032 = 1_956_528_000;
        assert_eq!(restored_at(year_2032, 500), 94_651_200_000_000);
    }

    #[test]
    fn wrong_clock_gives_a_fixed_bump() {
        let year_3000 = 32_503_680_000;
        for seconds in [0, 60, EPOCH.as_secs() + 60, year_3000] {
            assert_eq!(restored_at(seconds, 500), 1_000_000_500);
        }
        let ahead = restored_at(MONDAY + 60, 500);
        assert_eq!(restored_at(MONDAY, ahead), ahead + 1_000_000_000);
    }
}
