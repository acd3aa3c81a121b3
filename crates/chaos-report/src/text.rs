//! Formats text for the page: escapes markup, and writes numbers and times.

use std::fmt::{self, Display, Write as _};

pub(crate) use raft_console::numbers::as_float;
use raft_console::numbers::{HumanMicros, grouped};

/// Escapes text from a file for use between tags or in a quoted attribute.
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
    // Browsers would parse a name like `javascript:x` as having a scheme.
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

/// Formats a count for the page, with a thin space between thousands.
pub(crate) fn count(number: u64) -> String {
    grouped(number).replace(' ', "\u{202f}")
}

/// Truncates text at a word boundary to at most `length` characters.
pub(crate) fn truncate(text: &str, length: usize) -> String {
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

/// Formats a duration for the page, with three significant digits.
pub(crate) fn micros(us: u64) -> String {
    HumanMicros(us).precise()
}

/// Formats a time since the start of the run.
pub(crate) fn timestamp(us: u64) -> String {
    let seconds = us / 1_000_000;
    match seconds {
        0..600 => format!("{:.2} s", ratio(us, 1_000_000)),
        600..3600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        _ => format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    }
}

/// `value / unit`, for display only.
pub(crate) fn ratio(value: u64, unit: u64) -> f64 {
    as_float(value) / as_float(unit.max(1))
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
        $out.write_fmt(format_args!($($part)*)).expect("writing to a String cannot fail")
    }};
}
pub(crate) use put;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_links_are_escaped() {
        let hostile = "<b a='1' c=\"2\">&\u{0}\u{202e}\t</b>";
        let safe = "&lt;b a=&#39;1&#39; c=&quot;2&quot;&gt;&amp;\u{fffd}\u{fffd}\t&lt;/b&gt;";
        assert_eq!(Escaped(hostile).to_string(), safe);
        assert_eq!(link("javascript:alert(1)"), "./javascript%3Aalert%281%29");
        assert_eq!(link("a b/ü\".log"), "./a%20b/%C3%BC%22.log");
    }

    #[test]
    fn a_long_text_ends_after_a_word() {
        let text = "3 without evidence, and more";
        let table = [(28, text), (27, "3 without evidence, and …"), (21, "3 without evidence …")];
        for (length, short) in table {
            assert_eq!(truncate(text, length), short);
        }
        assert_eq!(truncate("überlang", 3), " …");
    }

    #[test]
    fn durations_and_counts_on_the_page() {
        let table = [
            (999, "999 µs"),
            (1_234, "1.23 ms"),
            (21_400, "21.4 ms"),
            (512_103, "512 ms"),
            (1_185_700, "1.19 s"),
            (181_000_000, "3m01s"),
            (3_723_000_000, "1h02m"),
        ];
        for (us, words) in table {
            assert_eq!(micros(us), words);
        }
        assert_eq!(count(1_234_567), "1\u{202f}234\u{202f}567");
        assert_eq!(count(123), "123");
        assert_eq!([px(1.0), px(-0.001), px(1.256), px(f64::NAN)], ["1", "0", "1.26", "0"]);
    }
}
