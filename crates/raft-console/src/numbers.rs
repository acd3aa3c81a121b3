//! Human-readable numbers and durations.

use std::fmt;
use std::time::Duration;

/// Formats a number with spaces as thousands separators.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (index, digit) in digits.char_indices() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(' ');
        }
        out.push(digit);
    }
    out
}

/// Displays microseconds in a readable unit: `61 ms`, `1.25 s`, `2m05s`.
#[derive(Clone, Copy, Debug)]
pub struct HumanMicros(pub u64);

impl fmt::Display for HumanMicros {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = Duration::from_micros(self.0).as_secs_f64();
        let minutes = self.0 / 60_000_000;
        f.pad(&match self.0 {
            0..999_500 => format!("{} ms", (self.0 + 500) / 1000),
            999_500..120_000_000 => format!("{seconds:.2} s"),
            120_000_000..3_600_000_000 => format!("{}m{:02}s", minutes, self.0 / 1_000_000 % 60),
            _ => format!("{}h{:02}m", minutes / 60, minutes % 60),
        })
    }
}

impl HumanMicros {
    /// Formats an approximate duration: `3.1 s`.
    pub fn rounded(self) -> String {
        match self.0 {
            1_000_000..120_000_000 => {
                format!("{:.1} s", Duration::from_micros(self.0).as_secs_f64())
            }
            _ => self.to_string(),
        }
    }

    /// Formats with three significant digits: `812 µs`, `21.4 ms`.
    pub fn precise(self) -> String {
        match self.0 {
            0..1_000 => format!("{} µs", self.0),
            1_000..999_500 => format!("{} ms", three_digits(self.0)),
            _ => self.to_string(),
        }
    }
}

/// A count with its noun in the singular or plural: `1 fault`, `1 204 entries`.
pub fn counted(count: impl TryInto<u64>, noun: &str) -> String {
    let count = count.try_into().unwrap_or(u64::MAX);
    let number = grouped(count);
    match noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o'])) {
        _ if count == 1 => format!("{number} {noun}"),
        Some(stem) => format!("{number} {stem}ies"),
        None => format!("{number} {noun}s"),
    }
}

/// Formats a number of bytes with three significant digits.
pub fn binary_size(bytes: u64) -> String {
    const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let mut size = as_float(bytes);
    let mut unit = 0;
    // 999.5 and more would be rounded to four digits.
    while size >= 999.5 && unit + 1 < UNITS.len() {
        size /= 1024.0;
        unit += 1;
    }
    let digits = match size {
        _ if unit == 0 => 0,
        ..9.995 => 2,
        ..99.95 => 1,
        _ => 0,
    };
    format!("{size:.digits$} {}", UNITS[unit])
}

/// Formats microseconds as milliseconds with three significant digits.
pub fn three_digits(micros: u64) -> String {
    let millis = as_float(micros) / 1000.0;
    match micros {
        0..9_995 => format!("{millis:.2}"),
        9_995..99_950 => format!("{millis:.1}"),
        _ => grouped(rounded(millis)),
    }
}

/// Formats a duration in milliseconds with three significant digits.
pub fn milliseconds(duration: Duration) -> String {
    format!("{} ms", three_digits(micros(duration)))
}

/// Formats times below a second in milliseconds, and longer times in seconds.
pub fn span(duration: Duration) -> String {
    if duration < Duration::from_secs(1) { milliseconds(duration) } else { seconds(duration) }
}

/// Formats a duration in seconds.
pub fn seconds(duration: Duration) -> String {
    let seconds = duration.as_secs_f64();
    if seconds < 9.995 { format!("{seconds:.2} s") } else { format!("{seconds:.1} s") }
}

/// Formats a duration in milliseconds with one decimal place.
pub fn tenths_of_millis(duration: Duration) -> String {
    format!("{:.1} ms", duration.as_secs_f64() * 1000.0)
}

/// Formats nanoseconds as microseconds with one decimal place, without the unit.
pub fn tenths_of_micros(nanos: u64) -> String {
    let tenths = nanos.saturating_add(50) / 100;
    format!("{}.{}", tenths / 10, tenths % 10)
}

/// Formats nanoseconds as milliseconds for a live display, without the unit.
pub fn short_millis(nanos: u64) -> String {
    let millis = as_float(nanos) / 1e6;
    if millis < 10.0 { format!("{millis:.2}") } else { format!("{millis:.0}") }
}

/// A duration in whole microseconds, as in all JSON output.
pub fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Converts to `f64`, for uses in which a loss of precision does not matter.
#[expect(clippy::cast_precision_loss, reason = "only a few digits are shown")]
pub fn as_float(number: u64) -> f64 {
    number as f64
}

/// Rounds a number to an integer.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "rates and times are not negative and far below 2^64"
)]
pub fn rounded(number: f64) -> u64 {
    number.round() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_three_digits() {
        let table = [
            (0, "0.00"),
            (7, "0.01"),
            (1_734, "1.73"),
            (9_994, "9.99"),
            (9_995, "10.0"),
            (14_700, "14.7"),
            (99_949, "99.9"),
            (99_950, "100"),
            (1_157_900, "1 158"),
        ];
        for (micros, shown) in table {
            assert_eq!(three_digits(micros), shown, "{micros} µs");
        }
        assert_eq!(grouped(0), "0");
        assert_eq!(grouped(999), "999");
        assert_eq!(grouped(370_563), "370 563");
        assert_eq!(grouped(1_000_000), "1 000 000");
    }

    #[test]
    fn times_and_counts_are_readable() {
        let shown = [
            (400, "0 ms"),
            (61_499, "61 ms"),
            (999_700, "1.00 s"),
            (1_250_000, "1.25 s"),
            (125_000_000, "2m05s"),
            (3_723_000_000, "1h02m"),
        ];
        for (micros, text) in shown {
            assert_eq!(HumanMicros(micros).to_string(), text);
        }
        assert_eq!(format!("[{:>7}]", HumanMicros(61_000)), "[  61 ms]");
        assert_eq!([61_000, 3_140_000].map(|us| HumanMicros(us).rounded()), ["61 ms", "3.1 s"]);
        assert_eq!([812, 61_000].map(|us| HumanMicros(us).precise()), ["812 µs", "61.0 ms"]);
        assert_eq!(
            [0, 1, 1204].map(|count| counted(count, "fault")),
            ["0 faults", "1 fault", "1 204 faults"]
        );
        assert_eq!([1, 2].map(|count| counted(count, "retry")), ["1 retry", "2 retries"]);
        assert_eq!(counted(2_usize, "key"), "2 keys");
    }
}
