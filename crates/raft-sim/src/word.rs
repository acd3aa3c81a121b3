//! Formats and parses the values in a plan.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use raft_core::NodeId;

/// A value that appears in a plan as a single word.
pub trait Word: Sized {
    /// Formats the value.
    fn show(&self) -> String;
    /// Parses a word. The error says what is wrong with it.
    fn read(word: &str) -> Result<Self, String>;
}

/// A duration in simulated time, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub u64);

/// A seed for derived random decisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Salt(pub u64);

macro_rules! plain {
    ($($type:ty = $what:literal,)+) => {
        $(impl Word for $type {
            fn show(&self) -> String {
                self.to_string()
            }

            fn read(word: &str) -> Result<Self, String> {
                word.parse().ok().ok_or_else(|| format!("invalid {} `{word}`", $what))
            }
        })+
    };
}

plain! {
    u32 = "number",
    u64 = "number",
    usize = "number",
    bool = "boolean (true or false)",
}

/// Seconds with six decimal places.
impl Word for Span {
    fn show(&self) -> String {
        format!("{}.{:06}", self.0 / 1_000_000, self.0 % 1_000_000)
    }

    fn read(word: &str) -> Result<Self, String> {
        let invalid = || format!("invalid time `{word}`: expected seconds, such as 1.250000");
        let (seconds, rest) = word.split_once('.').unwrap_or((word, "0"));
        let digits =
            |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        if !digits(seconds) || !digits(rest) || rest.len() > 6 {
            return Err(invalid());
        }
        let micros: u64 = format!("{rest:0<6}").parse().expect("six digits always parse");
        let seconds: Option<u64> = seconds.parse().ok();
        let whole = seconds.and_then(|seconds| seconds.checked_mul(1_000_000)?.checked_add(micros));
        whole.filter(|&total_us| total_us < TIME_MAX_US).map(Self).ok_or_else(invalid)
    }
}

/// Every run is shorter than this, in microseconds.
const TIME_MAX_US: u64 = 1 << 50;

impl Word for Duration {
    fn show(&self) -> String {
        Span(u64::try_from(self.as_micros()).unwrap_or(u64::MAX)).show()
    }

    fn read(word: &str) -> Result<Self, String> {
        Span::read(word).map(|Span(micros)| Self::from_micros(micros))
    }
}

impl Word for Salt {
    fn show(&self) -> String {
        format!("{:x}", self.0)
    }

    fn read(word: &str) -> Result<Self, String> {
        let number = u64::from_str_radix(word, 16).ok();
        number.map(Self).ok_or_else(|| format!("invalid hexadecimal number `{word}`"))
    }
}

impl Word for NodeId {
    fn show(&self) -> String {
        self.to_string()
    }

    fn read(word: &str) -> Result<Self, String> {
        let number = word.strip_prefix('n').and_then(|number| number.parse().ok());
        number.map(Self).ok_or_else(|| format!("invalid node `{word}`: expected a name such as n1"))
    }
}

/// An inclusive range, such as `50..300`.
impl Word for (u64, u64) {
    fn show(&self) -> String {
        let (low, high) = self;
        format!("{low}..{high}")
    }

    fn read(word: &str) -> Result<Self, String> {
        let bounds = word.split_once("..").and_then(|(low, high)| {
            let low: u64 = low.parse().ok()?;
            let high: u64 = high.parse().ok()?;
            (low <= high).then_some((low, high))
        });
        bounds
            .ok_or_else(|| format!("invalid range `{word}`: expected two numbers, such as 50..300"))
    }
}

/// A comma-separated list, or `-` for an empty set.
impl<T: Word + Ord> Word for BTreeSet<T> {
    fn show(&self) -> String {
        let words: Vec<_> = self.iter().map(T::show).collect();
        if words.is_empty() { "-".to_owned() } else { words.join(",") }
    }

    fn read(word: &str) -> Result<Self, String> {
        if word == "-" {
            return Ok(Self::new());
        }
        word.split(',').map(T::read).collect()
    }
}

/// Finds a variant by its `Debug` name.
pub(crate) fn named<T: Copy + Debug>(all: &[T], word: &str) -> Result<T, String> {
    let found = all.iter().copied().find(|value| format!("{value:?}").eq_ignore_ascii_case(word));
    found.ok_or_else(|| {
        let names: Vec<_> = all.iter().map(|value| format!("{value:?}")).collect();
        format!("invalid name `{word}`: expected one of {}", names.join(", "))
    })
}
