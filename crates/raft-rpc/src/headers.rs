//! Finds a header of a call.

use http::{HeaderMap, HeaderValue};

/// Returns the first value of the header with this name in lower case. A call has few headers, so a scan is faster
/// than the hash table. Internal.
#[doc(hidden)]
#[inline]
pub fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a HeaderValue> {
    headers.iter().find_map(|(other, value)| (other.as_str() == name).then_some(value))
}
