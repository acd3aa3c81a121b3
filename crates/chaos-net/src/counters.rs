//! Per-link counters, which provide evidence that a fault took effect.

use std::iter::Sum;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A link's activity since it was added. All counters are monotonic, except for the two
        /// gauges that end in `_now`.
        ///
        /// Every byte is accounted for: `bytes_read` = `bytes_towards` + `bytes_back` +
        /// `bytes_held_now` + `bytes_discarded`, whenever no byte is being moved.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Counters {
            $($(#[$doc])* pub $name: u64,)*
        }

        /// The live counters of a running link.
        #[derive(Debug, Default)]
        pub(crate) struct AtomicCounters {
            $(pub(crate) $name: AtomicU64,)*
        }

        impl AtomicCounters {
            pub(crate) fn snapshot(&self) -> Counters {
                Counters { $($name: self.$name.load(Ordering::Relaxed),)* }
            }
        }

        impl Counters {
            /// The activity since `before`. The gauges that end in `_now` keep their current
            /// values.
            #[must_use]
            pub fn since(&self, before: &Self) -> Self {
                Self {
                    connections_now: self.connections_now,
                    bytes_held_now: self.bytes_held_now,
                    ..Self { $($name: self.$name.saturating_sub(before.$name),)* }
                }
            }

            /// The names and values, for a report.
            pub fn rows(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name),)*]
            }
        }

        /// Sums the counters of several links.
        impl Sum for Counters {
            fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
                all.fold(Self::default(), |sum, link| Self { $($name: sum.$name + link.$name,)* })
            }
        }
    };
}

counters! {
    /// Accepted connections.
    connections,
    /// Currently open connections.
    connections_now,
    /// Connections accepted silently while the link was hanging.
    connections_hung,
    /// How many times the port was closed, because of the shape or because the target refused
    /// connections.
    closures,
    /// How many times the port was closed because the target refused connections.
    closures_mirrored,
    /// How many times the link dialled its own closed port and was refused.
    refusals_seen,
    /// Connections that the link accepted but the target then refused.
    target_refused,
    /// Connections that were reset because the link started refusing connections or was removed.
    resets_by_cut,
    /// Connections that were reset at random (`resets_per_second`).
    resets_by_chance,
    /// Connections that were reset because a chunk was lost too many times.
    resets_by_loss,
    /// Connections that were reset on one side because the other side had reset them.
    resets_mirrored,
    /// Half-closes that the link forwarded.
    closes_mirrored,
    /// Bytes that the link read from either side.
    bytes_read,
    /// Bytes that the link wrote to the target.
    bytes_towards,
    /// Bytes that the link wrote to the client.
    bytes_back,
    /// Bytes currently buffered in the link.
    bytes_held_now,
    /// Bytes held back while the link was hanging, counted once per cut.
    bytes_held_total,
    /// Bytes still buffered when their connection terminated.
    bytes_discarded,
    /// Chunks that were delayed by delay, jitter or loss.
    chunks_delayed,
    /// Losses, including lost retransmissions.
    chunks_lost,
    /// Chunks delayed by the rate limit.
    chunks_limited,
    /// Chunks delayed by a stall.
    chunks_stalled,
    /// Errors not caused by an injected fault, such as a failure to open the port, or a dial error
    /// other than "connection refused". The link's `Status` reports the last one.
    errors,
}

impl AtomicCounters {
    pub(crate) fn add(counter: &AtomicU64, count: usize) {
        counter.fetch_add(count as u64, Ordering::Relaxed);
    }

    pub(crate) fn subtract(counter: &AtomicU64, count: usize) {
        let before = counter.fetch_sub(count as u64, Ordering::Relaxed);
        assert!(before >= count as u64, "counter underflow: {before} - {count}");
    }

    pub(crate) fn increment(counter: &AtomicU64) {
        Self::add(counter, 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `since` returns the delta of each monotonic counter, and the current value of each gauge.
    #[test]
    fn counters_are_compared_and_added() {
        let before = Counters { connections: 3, bytes_held_now: 9, ..Counters::default() };
        let after = Counters { connections: 5, bytes_held_now: 2, ..Counters::default() };
        let since = after.since(&before);
        assert_eq!((since.connections, since.bytes_held_now), (2, 2));
        let sum: Counters = [before, after].into_iter().sum();
        assert_eq!((sum.connections, sum.bytes_held_now), (8, 11));
        assert!(sum.rows().contains(&("connections", 8)));
    }
}
