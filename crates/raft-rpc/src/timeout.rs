//! Deadline propagation: parses a call's timeout.

use std::time::{Duration, Instant};

use http::HeaderMap;

/// When the server received a call's headers, which starts its timeout.
///
/// This is passed to tonic services as a request extension, because the messages may arrive much
/// later.
#[derive(Clone, Copy, Debug)]
pub struct Received(pub Instant);

/// Parses the `grpc-timeout` header: at most eight digits and a unit. Returns `None` if it is
/// missing or invalid.
pub fn timeout_of(headers: &HeaderMap) -> Option<Duration> {
    let value = crate::header(headers, "grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if digits.is_empty() || digits.len() > 8 || !digits.bytes().all(|digit| digit.is_ascii_digit())
    {
        return None;
    }
    let count = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(count * 3600),
        "M" => Duration::from_secs(count * 60),
        "S" => Duration::from_secs(count),
        "m" => Duration::from_millis(count),
        "u" => Duration::from_micros(count),
        "n" => Duration::from_nanos(count),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn read(value: &'static str) -> Option<Duration> {
        let mut headers = HeaderMap::new();
        headers.insert("grpc-timeout", HeaderValue::from_static(value));
        timeout_of(&headers)
    }

    #[test]
    fn a_timeout_is_a_number_and_a_unit() {
        assert_eq!(timeout_of(&HeaderMap::new()), None);
        assert_eq!(read("2H"), Some(Duration::from_hours(2)));
        assert_eq!(read("3M"), Some(Duration::from_mins(3)));
        assert_eq!(read("4S"), Some(Duration::from_secs(4)));
        assert_eq!(read("99999999m"), Some(Duration::from_millis(99_999_999)));
        assert_eq!(read("5u"), Some(Duration::from_micros(5)));
        assert_eq!(read("0n"), Some(Duration::ZERO));
        assert_eq!(read("99999999H").map(|timeout| timeout.as_secs()), Some(99_999_999 * 3600));
        for nonsense in ["", "S", "5", "5s", "-5S", "+5S", " 5S", "123456789S", "5 S", "5SS"] {
            assert_eq!(read(nonsense), None, "{nonsense:?}");
        }
    }
}
