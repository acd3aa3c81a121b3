//! Random numbers for jitter, node selection and lease IDs.

use std::hash::{BuildHasher as _, RandomState};

/// A random number. The standard library seeds the hash key from the OS and changes it on each
/// call, so other processes can neither reproduce nor guess the result.
pub(crate) fn next_u64() -> u64 {
    RandomState::new().hash_one(())
}

/// A random number below `end`.
pub(crate) fn below(end: usize) -> usize {
    usize::try_from(next_u64() % end as u64).expect("it is less than `end`")
}

/// A random number from 0 to 1.
pub(crate) fn fraction() -> f64 {
    let bits = u32::try_from(next_u64() >> 32).expect("32 bits remain");
    f64::from(bits) / f64::from(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Two clients with the same lease ID would share a lease.
    #[test]
    fn numbers_differ_between_calls_and_threads() {
        let draw = || std::thread::spawn(|| [(); 100].map(|()| next_u64())).join().unwrap();
        let numbers: BTreeSet<u64> = [draw(), draw()].into_iter().flatten().collect();
        assert_eq!(numbers.len(), 200);
    }
}
