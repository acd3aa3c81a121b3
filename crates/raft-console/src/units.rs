//! Human-readable quantities: durations, duration ranges, byte sizes and counts.
//!
//! `cluster.yaml`, scenarios and all command lines use the same formats. Every quantity round-trips
//! through its display format.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;
use std::time::Duration;

use serde::de::{Deserializer, Visitor};
use serde::{Deserialize, Serialize, Serializer};

/// A duration, such as `15s`, `500ms`, `1m 30s` or `1.5s`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HumanDuration(pub Duration);

/// A range of durations, such as `15-30s` or `500ms-2s`, or a single duration, such as `20s`. If
/// the lower bound has no unit, it has the unit of the upper bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct DurationRange {
    min: Duration,
    max: Duration,
}

/// A size in bytes, such as `64MiB`, `4k`, `1MB` or `512`. `k`, `M` and `G` are powers of 1024,
/// with or without `iB`. With `B` they are powers of 1000.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByteSize(pub u64);

/// A count, such as `10k`, `1m`, `1.5m`, `2g` or `10_000`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Count(pub u64);

/// An error from parsing a quantity. The message contains the input and the reason.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not {noun}: {reason}")]
pub struct UnitError {
    text: String,
    noun: &'static str,
    reason: String,
}

/// Parses a duration, for command lines that need a plain [`Duration`].
pub fn parse_duration(text: &str) -> Result<Duration, UnitError> {
    text.parse::<HumanDuration>().map(Duration::from)
}

/// Units of time with their lengths in nanoseconds, the longest first.
const TIME_UNITS: [(&str, u128); 7] = [
    ("d", 86_400_000_000_000),
    ("h", 3_600_000_000_000),
    ("m", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("ns", 1),
];

/// Units for the display of sizes, the largest first.
const SIZE_UNITS: [(&str, u64); 4] =
    [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// Units of counts, the largest first.
const COUNT_UNITS: [(&str, u64); 3] = [("g", 1_000_000_000), ("m", 1_000_000), ("k", 1_000)];

impl DurationRange {
    /// Creates a range from `min` to `max`, or returns `None` if `max` is shorter than `min`.
    pub const fn new(min: Duration, max: Duration) -> Option<Self> {
        if min.as_nanos() <= max.as_nanos() { Some(Self { min, max }) } else { None }
    }

    /// Creates a range that contains a single duration.
    pub fn exactly(duration: Duration) -> Self {
        Self { min: duration, max: duration }
    }

    /// The lower bound.
    pub fn min(self) -> Duration {
        self.min
    }

    /// The upper bound.
    pub fn max(self) -> Duration {
        self.max
    }

    /// The difference between the bounds.
    pub fn width(self) -> Duration {
        self.max.saturating_sub(self.min)
    }
}

impl FromStr for HumanDuration {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let text = text.trim();
        let fail = |reason: String| UnitError::new(text, "a duration", reason);
        if text.is_empty() {
            return Err(fail("it is empty; try 15s or 500ms".to_owned()));
        }
        if text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
            return Err(fail(format!("it needs a unit, as in {text}s or {text}ms")));
        }
        match humantime::parse_duration(text) {
            Ok(duration) => Ok(Self(duration)),
            Err(humantime::DurationError::UnknownUnit { unit, .. }) if !unit.is_empty() => {
                Err(fail(format!("unknown unit `{unit}`; valid units are ns, us, ms, s, m, h, d")))
            }
            Err(humantime::DurationError::NumberOverflow) => {
                Err(fail("the number is too large or too precise".to_owned()))
            }
            Err(_) => Err(fail("try 15s, 500ms or 1m 30s".to_owned())),
        }
    }
}

impl FromStr for DurationRange {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let text = text.trim();
        let fail = |reason: String| UnitError::new(text, "a range of durations", reason);
        // Word processors turn the hyphen into a dash.
        let Some((low, high)) = text.split_once(['-', '–']) else {
            return text.parse::<HumanDuration>().map(|only| Self::exactly(only.0));
        };
        let low = low.trim();
        let high = high.trim();
        if low.is_empty() || high.is_empty() {
            return Err(fail("a bound is missing; try 15-30s or 500ms-2s".to_owned()));
        }
        let max: HumanDuration = high.parse()?;
        let is_unitless = low.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        let min: HumanDuration = if is_unitless {
            let digits = |ch: char| ch.is_ascii_digit() || ch == '.';
            let unit = high.trim_start_matches(digits).trim_start();
            if unit.contains(digits) {
                return Err(fail(format!("`{low}` needs a unit of its own")));
            }
            format!("{low}{unit}").parse()?
        } else {
            low.parse()?
        };
        Self::new(min.0, max.0)
            .ok_or_else(|| fail("the lower bound exceeds the upper bound".to_owned()))
    }
}

impl FromStr for ByteSize {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let scale = |unit: &str| {
            Some(match unit {
                "" | "b" => 1,
                "k" | "ki" | "kib" => 1 << 10,
                "m" | "mi" | "mib" => 1 << 20,
                "g" | "gi" | "gib" => 1 << 30,
                "t" | "ti" | "tib" => 1 << 40,
                "kb" => 1_000,
                "mb" => 1_000_000,
                "gb" => 1_000_000_000,
                "tb" => 1_000_000_000_000,
                _ => return None,
            })
        };
        parse_scaled(text, scale)
            .map(Self)
            .map_err(|reason| UnitError::new(text, "a size", format!("{reason}; try 64MiB or 4k")))
    }
}

impl FromStr for Count {
    type Err = UnitError;

    fn from_str(text: &str) -> Result<Self, UnitError> {
        let scale = |unit: &str| match unit {
            "" => Some(1),
            unit => COUNT_UNITS.iter().find(|(name, _)| *name == unit).map(|(_, scale)| *scale),
        };
        parse_scaled(text, scale)
            .map(Self)
            .map_err(|reason| UnitError::new(text, "a count", format!("{reason}; try 10k or 500")))
    }
}

impl UnitError {
    fn new(text: &str, noun: &'static str, reason: String) -> Self {
        Self { text: text.trim().to_owned(), noun, reason }
    }
}

/// Parses a number, with or without a decimal point, and multiplies it by the scale of its unit.
fn parse_scaled(text: &str, scale: impl Fn(&str) -> Option<u64>) -> Result<u64, String> {
    let text = text.trim();
    let end = text.find(|ch: char| !ch.is_ascii_digit() && !"._".contains(ch));
    let (number, unit) = text.split_at(end.unwrap_or(text.len()));
    let unit = unit.trim();
    let scale =
        scale(&unit.to_ascii_lowercase()).ok_or_else(|| format!("unknown unit `{unit}`"))?;
    let number = number.replace('_', "");
    let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
    if whole.is_empty() || fraction.contains('.') {
        return Err("it does not start with a number".to_owned());
    }
    // The number is `digits / divisor`. With 19 digits and any scale, the product fits in 128
    // bits.
    let too_large = || "the number is too large or too precise".to_owned();
    let digits: u64 = format!("{whole}{fraction}").parse().ok().ok_or_else(too_large)?;
    let divisor = u32::try_from(fraction.len()).ok().and_then(|len| 10_u128.checked_pow(len));
    let divisor = divisor.ok_or_else(too_large)?;
    let total = u128::from(digits) * u128::from(scale);
    if total % divisor != 0 {
        return Err("it is not a whole number".to_owned());
    }
    u64::try_from(total / divisor).ok().ok_or_else(too_large)
}

/// Expresses the duration as a whole number in the largest possible unit.
fn to_largest_unit(duration: Duration) -> (u128, &'static str) {
    let nanos = duration.as_nanos();
    let fits = |(_, size): &&(&str, u128)| nanos.is_multiple_of(*size);
    match TIME_UNITS.iter().find(fits) {
        Some((name, size)) if nanos != 0 => (nanos / size, name),
        Some(_) | None => (0, "s"),
    }
}

/// Writes the number in the largest unit that divides it.
fn write_scaled(f: &mut fmt::Formatter<'_>, number: u64, units: &[(&str, u64)]) -> fmt::Result {
    let fits = |(_, size): &&(&str, u64)| number != 0 && number.is_multiple_of(*size);
    match units.iter().find(fits) {
        Some((name, size)) => write!(f, "{}{name}", number / size),
        None => write!(f, "{number}"),
    }
}

impl fmt::Display for HumanDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (number, unit) = to_largest_unit(self.0);
        write!(f, "{number}{unit}")
    }
}

impl fmt::Display for DurationRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.min == self.max {
            return HumanDuration(self.max).fmt(f);
        }
        let (min, min_unit) = to_largest_unit(self.min);
        let (max, max_unit) = to_largest_unit(self.max);
        if min_unit == max_unit || min == 0 {
            write!(f, "{min}-{max}{max_unit}")
        } else {
            write!(f, "{min}{min_unit}-{max}{max_unit}")
        }
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_scaled(f, self.0, &SIZE_UNITS)
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_scaled(f, self.0, &COUNT_UNITS)
    }
}

impl From<HumanDuration> for Duration {
    fn from(duration: HumanDuration) -> Self {
        duration.0
    }
}

impl From<ByteSize> for u64 {
    fn from(size: ByteSize) -> Self {
        size.0
    }
}

impl From<Count> for u64 {
    fn from(count: Count) -> Self {
        count.0
    }
}

/// Parses a quantity during deserialization, so that errors contain its line and column.
struct TextVisitor<T> {
    expecting: &'static str,
    /// Converts a number without a unit. `None` if the quantity needs a unit.
    from_integer: Option<fn(u64) -> T>,
    quantity: PhantomData<T>,
}

impl<T: FromStr<Err = UnitError>> Visitor<'_> for TextVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expecting)
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<T, E> {
        match self.from_integer {
            Some(from_integer) => Ok(from_integer(number)),
            // The parser of the quantity gives the best explanation of a missing unit.
            None => self.visit_str(&number.to_string()),
        }
    }
}

/// Implements serde's traits using the quantity's string representation.
macro_rules! impl_serde_as_string {
    ($type:ty, $expecting:literal, $from_integer:expr) => {
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let expecting = $expecting;
                let from_integer: Option<fn(u64) -> Self> = $from_integer;
                deserializer.deserialize_any(TextVisitor {
                    expecting,
                    from_integer,
                    quantity: PhantomData,
                })
            }
        }

        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }
    };
}

impl_serde_as_string!(HumanDuration, "a duration such as 15s or 500ms", None);
impl_serde_as_string!(DurationRange, "a range of durations such as 15-30s", None);
impl_serde_as_string!(ByteSize, "a size such as 64MiB or 4k", Some(ByteSize));
impl_serde_as_string!(Count, "a count such as 10k or 500", Some(Count));
