//! Decides whether the outages of two runs differ by more than chance. Both tests only use the order
//! of the outages, because their lengths have no known distribution.

use super::Trend;
use crate::text::real;

/// With fewer outages, the range below would not cover the median often enough. If both runs are
/// alike, the longest six of many outages are in the second run in one of 64 cases.
const OUTAGES_MIN: usize = 6;

/// Compares the medians of two sorted lists. They differ if the ranges that contain them with a
/// probability of 95 % do not overlap.
pub(super) fn medians(before: &[u64], after: &[u64]) -> Trend {
    let (Some(before), Some(after)) = (median_range(before), median_range(after)) else {
        return Trend::TooFew;
    };
    if before.1 < after.0 {
        Trend::Worse
    } else if after.1 < before.0 {
        Trend::Better
    } else {
        Trend::Same
    }
}

/// The range that contains the median with a probability of 95 %. `None` for too few values.
fn median_range(sorted: &[u64]) -> Option<(u64, u64)> {
    let count = sorted.len();
    if count < OUTAGES_MIN {
        return None;
    }
    let count_real = real(count as u64);
    // The normal approximation of the binomial distribution.
    let rank = f64::midpoint(count_real, 1.0) - 0.98 * count_real.sqrt();
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "at least 1 and below the count"
    )]
    let rank = rank as usize;
    Some((sorted[rank - 1], sorted[count - rank]))
}

/// Compares the longest outages of two sorted lists. They differ if several outages of one run are
/// longer than all outages of the other.
pub(super) fn longest(before: &[u64], after: &[u64]) -> Trend {
    if before.len().min(after.len()) < OUTAGES_MIN {
        return Trend::TooFew;
    }
    let longer = |these: &[u64], others: &[u64]| {
        let most = others.last().copied().unwrap_or_default();
        these.iter().filter(|it| most < **it).count() >= OUTAGES_MIN
    };
    if longer(after, before) {
        Trend::Worse
    } else if longer(before, after) {
        Trend::Better
    } else {
        Trend::Same
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_outages_tell_nothing() {
        let (short, long) = ([1, 2, 3, 4, 5], [100, 101, 102, 103, 104, 105]);
        assert_eq!(medians(&short, &long), Trend::TooFew);
        assert_eq!(longest(&long, &short), Trend::TooFew);
        assert_eq!(medians(&[1, 2, 3, 4, 5, 6], &long), Trend::Worse);
        assert_eq!(longest(&long, &[1, 2, 3, 4, 5, 6]), Trend::Better);
    }

    #[test]
    fn a_difference_within_the_spread_is_none() {
        let before: Vec<u64> = (10..30).collect();
        let after: Vec<u64> = (13..33).collect();
        assert_eq!(medians(&before, &after), Trend::Same);
        assert_eq!(longest(&before, &after), Trend::Same, "three outages may be chance");
        // Ranks 6 and 15 of 20 enclose the median in 96 % of all cases.
        assert_eq!(median_range(&before), Some((15, 24)));
    }
}
