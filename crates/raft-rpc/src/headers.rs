//! Header lookup.

use http::{HeaderMap, HeaderValue};

/// Returns the first value of a header, given its lower-case name. A call has few headers, so a
/// linear scan is faster than hashing.
#[inline]
pub fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a HeaderValue> {
    headers.iter().find_map(|(other, value)| (other.as_str() == name).then_some(value))
}
