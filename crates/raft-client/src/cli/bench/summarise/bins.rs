//! Sorts latencies into the bins of a chart.

use chaos_files::load_report::Bin;
use hdrhistogram::Histogram;
use raft_bench::NANOS_PER_MICRO;

/// Upper bounds of the bins in microseconds, five for each power of ten. Each bound is about 1.6
/// times the bound before it. With bins of equal width, a single outage would push all other values
/// into the first bin.
const DECADE: [u64; 5] = [10, 16, 25, 40, 63];

/// Sorts the values into bins, and leaves out the empty bins at both ends.
pub(crate) fn bins(nanos: &Histogram<u64>) -> Vec<Bin> {
    let mut bounds = vec![0];
    let mut scale = 1;
    while *bounds.last().unwrap_or(&0) <= nanos.max() / NANOS_PER_MICRO {
        bounds.extend(DECADE.iter().map(|step| step * scale));
        scale *= 10;
    }
    let bins = bounds.windows(2).map(|pair| {
        let from = pair[0];
        let to = pair[1];
        // The histogram keeps three significant digits, so a value near a bound may land in the
        // neighbouring bin.
        let count = nanos.count_between(from * NANOS_PER_MICRO, to * NANOS_PER_MICRO - 1);
        Bin { from_us: from, to_us: to, count }
    });
    let bins: Vec<Bin> = bins.collect();
    let first = bins.iter().position(|bin| bin.count > 0).unwrap_or(0);
    let last = bins.iter().rposition(|bin| bin.count > 0).map_or(0, |last| last + 1);
    bins.get(first..last).map_or_default(<[Bin]>::to_vec)
}

#[cfg(test)]
mod tests {
    use raft_bench::histogram;

    use super::*;

    #[test]
    fn bins_hold_every_value_once() {
        let mut latencies = histogram();
        let mut nanos = 3_000;
        let mut all = 0;
        while nanos < 3_000_000_000 {
            latencies.record(nanos).unwrap();
            nanos += nanos / 7 + 1;
            all += 1;
        }
        let bins = bins(&latencies);
        let counted: u64 = bins.iter().map(|bin| bin.count).sum();
        assert!(counted.abs_diff(all) <= 2, "{counted} of {all}, allowing for values on a bound");
        assert_eq!((bins[0].from_us, bins[0].to_us), (0, 10));
        assert!(bins.windows(2).all(|pair| pair[0].to_us == pair[1].from_us));
        assert_eq!(super::bins(&histogram()), []);
    }
}
