//! A seeded PRNG with independent streams. One component's draws never affect another's, so two
//! runs that differ in one detail stay otherwise similar.

/// A stream of random numbers (xoshiro256**, seeded by `SplitMix64`).
#[derive(Clone, Debug)]
pub struct Rng {
    state: [u64; 4],
}

impl Rng {
    /// The stream with this name for this seed.
    pub fn stream(seed: u64, name: &str) -> Self {
        let mut x = fnv(FNV_START, name.as_bytes()) ^ mix(seed);
        let state = std::array::from_fn(|_| {
            x = x.wrapping_add(0x9e37_79b9_7f4a_7c15);
            mix(x)
        });
        Self { state }
    }

    /// A random 64-bit number.
    pub fn draw(&mut self) -> u64 {
        let [_, second, _, _] = self.state;
        let result = second.wrapping_mul(5).rotate_left(7).wrapping_mul(9);
        let [a, b, c, d] = &mut self.state;
        let shifted = *b << 17;
        *c ^= *a;
        *d ^= *b;
        *b ^= *c;
        *a ^= *d;
        *c ^= shifted;
        *d = d.rotate_left(45);
        result
    }

    /// A number from `low` to `high`, inclusive.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        assert!(low <= high, "empty range {low}..={high}");
        let span = u128::from(high - low) + 1;
        // Multiplying and shifting has a bias of 2^-64, which does not matter here.
        let scaled = (u128::from(self.draw()) * span) >> 64;
        low + u64::try_from(scaled).expect("less than the span, which fits")
    }

    /// A number in an inclusive range.
    pub fn within(&mut self, (low, high): (u64, u64)) -> u64 {
        self.between(low, high)
    }

    /// A number below `count`.
    pub fn below(&mut self, count: usize) -> usize {
        let count = u64::try_from(count).expect("a length fits");
        usize::try_from(self.between(0, count - 1)).expect("less than a length")
    }

    /// Returns true with probability `permille` / 1000.
    pub fn chance(&mut self, permille: u64) -> bool {
        self.between(0, 999) < permille
    }

    /// A random element of `choices`.
    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

/// The initial value for [`fnv`].
pub const FNV_START: u64 = 0xcbf2_9ce4_8422_2325;

/// Adds bytes to a hash (FNV-1a, 64 bits).
pub fn fnv(hash: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(hash, |hash, &byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// The finaliser of `SplitMix64`.
fn mix(mut z: u64) -> u64 {
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
