//! The time range that the page covers, and its division into bins.

use chaos_files::results::Results;

/// Maximum number of points in a series.
pub(crate) const POINTS_MAX: u64 = 4_000;

/// The possible bin widths, finest first.
const BINS_MS: [u64; 13] = [
    100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 60_000, 120_000, 300_000, 600_000,
    3_600_000,
];

/// The time from the start of a run to its end, on the machine's monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_field_names, reason = "the suffix is the unit")]
pub(crate) struct Span {
    pub(crate) from_us: u64,
    pub(crate) length_us: u64,
    pub(crate) bin_us: u64,
}

impl Span {
    /// Takes the start and the end from the results. If these times are missing or contradict each
    /// other, the span covers the known faults.
    pub(crate) fn from_results(results: &Results) -> Self {
        let timestamps =
            results.faults.iter().flat_map(|fault| [Some(fault.at_mono_us), fault.until_mono_us]);
        let timestamps: Vec<u64> = timestamps.flatten().collect();
        let first = timestamps.iter().min().copied().unwrap_or_default();
        let last = timestamps.iter().max().copied().unwrap_or_default();
        let mut from_us = results.begun_mono_us;
        let mut to_us = results.ended_mono_us;
        if to_us <= from_us {
            from_us = first.saturating_sub(1_000_000);
            to_us = last.saturating_add(5_000_000);
        }
        Self::new(from_us, to_us - from_us)
    }

    pub(crate) fn new(from_us: u64, length_us: u64) -> Self {
        let longest_us = POINTS_MAX * 3_600_000 * 1_000;
        let length_us = length_us.clamp(1_000, longest_us);
        let fits = |bin_ms: &u64| length_us.div_ceil(bin_ms * 1_000) <= POINTS_MAX;
        let bin_ms = BINS_MS.into_iter().find(fits).unwrap_or(3_600_000);
        // Leave headroom, so that callers can add offsets to `from_us` without overflow.
        let from_us = from_us.min(u64::MAX / 2);
        Self { from_us, length_us, bin_us: bin_ms * 1_000 }
    }

    pub(crate) fn bins(self) -> usize {
        usize::try_from(self.length_us.div_ceil(self.bin_us)).expect("at most POINTS_MAX")
    }

    /// Microseconds from the start of the run to `mono_us`, clamped to the span.
    pub(crate) fn offset(self, mono_us: u64) -> u64 {
        mono_us.saturating_sub(self.from_us).min(self.length_us)
    }

    /// Clamps an instant to the span.
    pub(crate) fn clamped(self, mono_us: u64) -> u64 {
        self.from_us + self.offset(mono_us)
    }

    /// The bin of an instant, or `None` if the instant is outside the span.
    pub(crate) fn bin(self, mono_us: u64) -> Option<usize> {
        let offset = mono_us.checked_sub(self.from_us)?;
        let bin = usize::try_from(offset / self.bin_us).ok()?;
        (bin < self.bins()).then_some(bin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longer_the_run_the_wider_the_bins() {
        let minute = 60_000_000;
        let table =
            [(minute, 100_000, 600), (60 * minute, 1_000_000, 3600), (5 * minute, 100_000, 3000)];
        for (length_us, bin_us, bins) in table {
            let span = Span::new(7, length_us);
            assert_eq!((span.bin_us, span.bins()), (bin_us, bins));
        }
        let endless = Span::new(0, u64::MAX);
        assert_eq!(endless.bins(), 4_000);
        let short = Span::new(1_000_000, 250_000);
        let bins = [999_999, 1_000_000, 1_249_999, 1_299_999, 1_300_000].map(|us| short.bin(us));
        assert_eq!(bins, [None, Some(0), Some(2), Some(2), None], "the last bin is not truncated");
    }
}
