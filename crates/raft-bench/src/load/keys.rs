//! Key and value size distributions.

use std::fmt;
use std::str::FromStr;

use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use rand_distr::{Distribution as _, Zipf};

/// The key distribution.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum KeyChoice {
    /// All keys have the same probability.
    Uniform,
    /// The probability of key number `n`, counted from 1, is proportional to `n` to the power of
    /// the negated exponent.
    Zipf(f64),
    /// Keys are used in order, wrapping around at the end.
    Sequential,
}

impl fmt::Display for KeyChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Uniform => f.write_str("uniform"),
            Self::Zipf(exponent) => write!(f, "zipf:{exponent}"),
            Self::Sequential => f.write_str("seq"),
        }
    }
}

/// The default exponent for `zipf`, as in YCSB.
const DEFAULT_ZIPF_EXPONENT: f64 = 0.99;

impl FromStr for KeyChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, exponent) = text.split_once(':').unzip();
        match (name.unwrap_or(text), exponent) {
            ("uniform", None) => Ok(Self::Uniform),
            ("seq", None) => Ok(Self::Sequential),
            ("zipf", None) => Ok(Self::Zipf(DEFAULT_ZIPF_EXPONENT)),
            ("zipf", Some(exponent)) => match exponent.parse() {
                Ok(exponent) if (0.0..=10.0).contains(&exponent) => Ok(Self::Zipf(exponent)),
                _ => Err(format!("invalid exponent `{exponent}`: use a number from 0 to 10")),
            },
            _ => Err("use uniform, zipf, zipf:EXPONENT or seq".to_owned()),
        }
    }
}

/// A workload's keys and their distribution.
#[derive(Clone, Debug)]
pub(crate) struct KeySpace {
    pub(crate) keys: u64,
    choice: KeyChoice,
    zipf: Option<Zipf<f64>>,
}

impl KeySpace {
    /// `keys` must be at least 1.
    pub(crate) fn new(keys: u64, choice: KeyChoice) -> Self {
        let zipf = match choice {
            KeyChoice::Zipf(exponent) => Some(
                Zipf::new(as_float(keys), exponent)
                    .expect("there is a key, and the exponent is not negative"),
            ),
            KeyChoice::Uniform | KeyChoice::Sequential => None,
        };
        Self { keys, choice, zipf }
    }

    /// Chooses a key, and returns its number, counted from 0. `random` is a random number, and
    /// `op_number` is the number of the operation.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the distribution yields whole numbers from 1 to the number of keys"
    )]
    pub(crate) fn choose(&self, random: u64, op_number: u64) -> u64 {
        match (self.choice, &self.zipf) {
            (KeyChoice::Sequential, _) => op_number % self.keys,
            (_, Some(zipf)) => {
                let rank = zipf.sample(&mut SmallRng::seed_from_u64(random));
                (rank as u64 - 1).min(self.keys - 1)
            }
            _ => random % self.keys,
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "no store holds 2^53 keys")]
fn as_float(keys: u64) -> f64 {
    keys as f64
}

/// Value sizes, uniformly distributed over an inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sizes {
    /// The smallest size in bytes.
    pub min: usize,
    /// The largest size in bytes.
    pub max: usize,
}

impl Sizes {
    /// Chooses a size with a random number.
    pub(crate) fn choose(self, random: u64) -> usize {
        let span = (self.max - self.min) as u64 + 1;
        self.min + usize::try_from(random % span).expect("fits in a usize")
    }
}

impl fmt::Display for Sizes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { min, max } = self;
        if min == max { write!(f, "{min}") } else { write!(f, "{min}-{max}") }
    }
}

impl FromStr for Sizes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let size = |text: &str| -> Result<usize, String> {
            let size: raft_console::units::ByteSize = text
                .trim()
                .parse()
                .map_err(|error: raft_console::units::UnitError| error.to_string())?;
            usize::try_from(size.0).map_err(|_too_large| "the size is too large".to_owned())
        };
        let (min, max) = match text.split_once('-') {
            Some((min, max)) => (size(min)?, size(max)?),
            None => (size(text)?, size(text)?),
        };
        if max < min {
            return Err("the smaller size must come first, for example 64-1024".to_owned());
        }
        Ok(Self { min, max })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Draws 10 000 of 100 keys, and returns how often the first key and the last key were drawn.
    fn drawn(choice: &str) -> (usize, usize) {
        let space = KeySpace::new(100, choice.parse().unwrap());
        let keys: Vec<u64> = (0..10_000_u64)
            .map(|op_number| space.choose(op_number.wrapping_mul(0x9e37_79b9_7f4a_7c15), op_number))
            .collect();
        assert!(keys.iter().all(|key| *key < 100));
        let count = |wanted| keys.iter().filter(|key| **key == wanted).count();
        (count(0), count(99))
    }

    #[test]
    fn keys_follow_their_distribution() {
        assert_eq!(drawn("seq"), (100, 100));
        let (first, last) = drawn("uniform");
        assert!((60..140).contains(&first) && (60..140).contains(&last), "{first} {last}");
        // With exponent 1, the first of 100 keys has 1 / 5.19 of the total probability, and the
        // last key has a hundredth of that.
        let (first, last) = drawn("zipf:1");
        assert!((1700..2200).contains(&first) && (5..40).contains(&last), "{first} {last}");
    }

    #[test]
    fn choices_and_sizes_are_read_and_shown() {
        for text in ["uniform", "seq", "zipf:0.99", "zipf:1.2"] {
            assert_eq!(text.parse::<KeyChoice>().unwrap().to_string(), text);
        }
        for text in ["", "zipf:", "zipf:-1", "zipf:nan", "seq:1", "hot"] {
            text.parse::<KeyChoice>().unwrap_err();
        }
        assert_eq!("1k".parse::<Sizes>().unwrap().to_string(), "1024");
        assert_eq!("64-128".parse::<Sizes>().unwrap().to_string(), "64-128");
        for text in ["", "x", "9-8", "1-2-3"] {
            text.parse::<Sizes>().unwrap_err();
        }
        let sizes: Sizes = "3-5".parse().unwrap();
        let drawn: Vec<usize> = (0..6).map(|random| sizes.choose(random)).collect();
        assert_eq!(drawn, [3, 4, 5, 3, 4, 5]);
    }
}
