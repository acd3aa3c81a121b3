//! Formats text: escapes markup for the page, and writes numbers and times for people, on the page and
//! in the terminal.

use std::fmt::{self, Display, Write as _};
use std::time::Duration;

/// Escapes text from a file for a place between tags or in a quoted attribute.
///
/// Control characters other than tab and newline become U+FFFD: some of them end a document, and
/// others reverse the direction of the text after them.
pub(crate) struct Escaped<T>(pub(crate) T);

impl<T: Display> Display for Escaped<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Escaper(f), "{}", self.0)
    }
}

struct Escaper<'a, 'b>(&'a mut fmt::Formatter<'b>);

impl fmt::Write for Escaper<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|character| self.write_char(character))
    }

    fn write_char(&mut self, character: char) -> fmt::Result {
        match character {
            '&' => self.0.write_str("&amp;"),
            '<' => self.0.write_str("&lt;"),
            '>' => self.0.write_str("&gt;"),
            '"' => self.0.write_str("&quot;"),
            '\'' => self.0.write_str("&#39;"),
            '\t' | '\n' => self.0.write_char(character),
            '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
                self.0.write_char('\u{fffd}')
            }
            _ if character.is_control() => self.0.write_char('\u{fffd}'),
            _ => self.0.write_char(character),
        }
    }
}

/// Turns a relative path into a link. Percent-encodes every character that has a meaning in URLs.
pub(crate) fn link(path: &str) -> String {
    let mut out = String::with_capacity(path.len() + 2);
    // Browsers would take the start of a name like `javascript:x` for a scheme.
    out.push_str("./");
    for byte in path.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'~' | b'/' => {
                out.push(char::from(byte));
            }
            _ => {
                out.push('%');
                out.push(hex(byte >> 4));
                out.push(hex(byte & 15));
            }
        }
    }
    out
}

fn hex(digit: u8) -> char {
    char::from_digit(u32::from(digit), 16).expect("a digit below 16").to_ascii_uppercase()
}

/// Encodes bytes in base64, for a `data:` link.
pub(crate) fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut out = String::with_capacity(bytes.len().div_ceil(3) * 4);
    for chunk in bytes.chunks(3) {
        let byte = |place: usize| u32::from(chunk.get(place).copied().unwrap_or(0));
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        for place in 0..4 {
            let digit = (bits >> (18 - 6 * place)) & 63;
            let pad = chunk.len() < place;
            let digit = DIGITS[usize::try_from(digit).expect("below 64")];
            out.push(if pad { '=' } else { char::from(digit) });
        }
    }
    out
}

/// Formats a count for the page, with a thin space between thousands.
pub(crate) fn count(number: u64) -> String {
    separated(number, '\u{202f}')
}

/// Formats a count for the terminal, with a space between thousands.
pub fn grouped(number: u64) -> String {
    separated(number, ' ')
}

fn separated(number: u64, separator: char) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() * 2);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            out.push(separator);
        }
        out.push(digit);
    }
    out
}

/// Shortens a text after a word, so that it has at most `length` characters.
pub(crate) fn shortened(text: &str, length: usize) -> String {
    if text.chars().count() <= length {
        return text.to_owned();
    }
    let start: String = text.chars().take(length.saturating_sub(1)).collect();
    let end = start.rfind(' ').unwrap_or_default();
    format!("{} …", start[..end].trim_end_matches([' ', ',', ';', ':']))
}

/// Formats a count with its noun, in the singular or plural.
pub(crate) fn counted(number: u64, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", count(number))
}

/// Displays microseconds in the terminal, in a readable unit: `61ms`, `1.25s`, `2m05s`.
#[derive(Clone, Copy, Debug)]
pub struct Shown(pub u64);

impl Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = Duration::from_micros(self.0).as_secs_f64();
        let text = match self.0 {
            0..1_000_000 => format!("{}ms", (self.0 + 500) / 1000),
            1_000_000..120_000_000 => format!("{seconds:.2}s"),
            _ => format!("{}m{:02}s", self.0 / 60_000_000, self.0 / 1_000_000 % 60),
        };
        f.pad(&text)
    }
}

impl Shown {
    /// The same for times that may be shorter than a millisecond: `812us`.
    pub fn precise(self) -> String {
        if self.0 < 10_000 { format!("{}us", self.0) } else { self.to_string() }
    }
}

/// Formats a duration for the page, with three significant digits.
pub(crate) fn micros(us: u64) -> String {
    match us {
        0..=999 => format!("{us} µs"),
        1_000..=9_999 => tidy(us, 1_000, 2, "ms"),
        10_000..=99_999 => tidy(us, 1_000, 1, "ms"),
        100_000..=999_999 => tidy(us, 1_000, 0, "ms"),
        1_000_000..=99_999_999 => tidy(us, 1_000_000, 2, "s"),
        _ => {
            let seconds = us / 1_000_000;
            match seconds / 3600 {
                0 => format!("{}m {:02}s", seconds / 60, seconds % 60),
                hours => format!("{hours}h {:02}m", seconds / 60 % 60),
            }
        }
    }
}

fn tidy(value: u64, unit: u64, places: usize, name: &str) -> String {
    format!("{:.places$} {name}", ratio(value, unit))
}

/// Formats a time since the start of the run.
pub(crate) fn at(us: u64) -> String {
    let seconds = us / 1_000_000;
    match seconds {
        0..600 => format!("{:.2} s", ratio(us, 1_000_000)),
        600..3600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        _ => format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    }
}

/// `value / unit`, for display only.
pub(crate) fn ratio(value: u64, unit: u64) -> f64 {
    real(value) / real(unit.max(1))
}

/// Converts a count to a coordinate.
#[expect(clippy::cast_precision_loss, reason = "pixels do not see the 53rd bit")]
pub(crate) fn real(value: u64) -> f64 {
    value as f64
}

/// Formats a coordinate with up to two decimal places, without trailing zeros.
pub(crate) fn px(value: f64) -> String {
    if !value.is_finite() {
        return "0".to_owned();
    }
    let mut text = format!("{value:.2}");
    while text.ends_with('0') {
        text.pop();
    }
    if text.ends_with('.') {
        text.pop();
    }
    if text == "-0" { "0".to_owned() } else { text }
}

/// Appends formatted text to a `String`, which cannot fail.
macro_rules! put {
    ($out:expr, $($part:tt)*) => {{
        use std::fmt::Write as _;
        $out.write_fmt(format_args!($($part)*)).expect("memory takes text")
    }};
}
pub(crate) use put;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_from_a_file_is_markup() {
        let hostile = "<b a='1' c=\"2\">&\u{0}\u{202e}\t</b>";
        let safe = "&lt;b a=&#39;1&#39; c=&quot;2&quot;&gt;&amp;\u{fffd}\u{fffd}\t&lt;/b&gt;";
        assert_eq!(Escaped(hostile).to_string(), safe);
        assert_eq!(link("javascript:alert(1)"), "./javascript%3Aalert%281%29");
        assert_eq!(link("a b/ü\".log"), "./a%20b/%C3%BC%22.log");
    }

    #[test]
    fn base64_of_every_length() {
        let cases =
            [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg==")];
        for (plain, encoded) in cases {
            assert_eq!(base64(plain.as_bytes()), encoded);
        }
        assert_eq!(base64(&[255, 254, 253]), "//79");
    }

    #[test]
    fn a_long_text_ends_after_a_word() {
        let text = "3 without evidence, and more";
        let table = [(28, text), (27, "3 without evidence, and …"), (21, "3 without evidence …")];
        for (length, short) in table {
            assert_eq!(shortened(text, length), short);
        }
        assert_eq!(shortened("überlang", 3), " …");
    }

    #[test]
    fn numbers_in_the_terminal() {
        let shown = [(400, "0ms"), (61_499, "61ms"), (1_250_000, "1.25s"), (125_000_000, "2m05s")];
        for (micros, text) in shown {
            assert_eq!(Shown(micros).to_string(), text);
        }
        assert_eq!(format!("[{:>6}]", Shown(61_000)), "[  61ms]");
        assert_eq!([812, 61_000].map(|us| Shown(us).precise()), ["812us", "61ms"]);
        let numbers = [(0, "0"), (999, "999"), (1204, "1 204"), (2_218_340, "2 218 340")];
        for (number, text) in numbers {
            assert_eq!(grouped(number), text);
        }
    }

    #[test]
    fn numbers_for_people() {
        let table = [
            (999, "999 µs"),
            (1_234, "1.23 ms"),
            (21_400, "21.4 ms"),
            (512_103, "512 ms"),
            (1_185_700, "1.19 s"),
            (181_000_000, "3m 01s"),
            (3_723_000_000, "1h 02m"),
        ];
        for (us, words) in table {
            assert_eq!(micros(us), words);
        }
        assert_eq!(count(1_234_567), "1\u{202f}234\u{202f}567");
        assert_eq!(count(123), "123");
        assert_eq!([px(1.0), px(-0.001), px(1.256), px(f64::NAN)], ["1", "0", "1.26", "0"]);
    }
}
