//! Random numbers for session and cluster IDs.

use std::fmt;

/// A replica's random number source.
pub(crate) struct Random(Box<dyn FnMut() -> u64 + Send>);

impl Random {
    /// Takes the numbers from `next`.
    pub(crate) fn new(next: impl FnMut() -> u64 + Send + 'static) -> Self {
        Self(Box::new(next))
    }

    /// A seeded, non-cryptographic generator. It is good enough to distinguish clusters and
    /// sessions, but an attacker who sees some outputs can predict the rest.
    pub(crate) fn seeded(mut seed: u64) -> Self {
        Self::new(move || {
            seed = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
            mix(seed)
        })
    }

    /// Returns the next number. It is never 0, which means "no ID".
    pub(crate) fn next(&mut self) -> u64 {
        (self.0)().max(1)
    }
}

impl fmt::Debug for Random {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Random")
    }
}

/// The finaliser of `SplitMix64`. Every bit of the input affects every bit of the output.
pub(crate) fn mix(mut z: u64) -> u64 {
    z = z.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
