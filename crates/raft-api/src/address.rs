//! Parses `host:port` addresses from files, command lines and requests.

use std::fmt;
use std::net::Ipv6Addr;

/// A host and a port.
pub struct Address {
    /// A name or an IP address.
    pub host: String,
    /// The TCP port.
    pub port: u16,
}

/// Maximum length of a DNS name.
const HOST_LEN_MAX: usize = 253;

/// Maximum number of input characters quoted in an error message.
const EXCERPT_LEN_MAX: usize = 64;

/// Validates an address. The error explains the problem, and fits on one line for any input.
pub fn check(text: &str) -> Result<(), String> {
    Address::parse(text).map(drop)
}

/// The prefix of a Unix socket address.
pub const UNIX: &str = "unix://";

/// Validates a listen address, which may also be a Unix socket or use port 0.
pub fn check_listen(text: &str) -> Result<(), String> {
    match (text.strip_prefix(UNIX), text.strip_suffix(":0")) {
        (Some(path), _) if !path.is_empty() => Ok(()),
        (None, Some(host)) => check_host(host),
        _ => check(text),
    }
}

impl Address {
    pub fn new(host: &str, port: u64) -> Result<Self, String> {
        match u16::try_from(port) {
            Ok(0) => Err("port 0 is not a fixed port".to_owned()),
            Ok(port) => Ok(Self { host: host.to_owned(), port }),
            Err(_) => Err(format!("{port} is not a port: the maximum is {}", u16::MAX)),
        }
    }

    pub fn parse(text: &str) -> Result<Self, String> {
        let example = "expected host:port, such as 127.0.0.1:7001";
        let parsed = || {
            if let Some((scheme, _)) = text.split_once("://") {
                return Err(format!("write it without `{}://`", excerpt(scheme)));
            }
            let is_separator = |symbol: char| symbol.is_whitespace() || ",;".contains(symbol);
            if text.split(is_separator).filter(|part| part.contains(':')).count() > 1 {
                return Err("it contains more than one address".to_owned());
            }
            let (host, port) = text.rsplit_once(':').ok_or(example)?;
            check_host(host)?;
            let is_numeric = !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit());
            let port = if is_numeric { port.parse().ok() } else { None };
            Self::new(host, port.ok_or(example)?)
        };
        parsed()
            .map_err(|reason: String| format!("`{}` is not an address: {reason}", excerpt(text)))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Checks whether the text is a host name, an IPv4 address, or an IPv6 address in brackets.
pub fn check_host(host: &str) -> Result<(), String> {
    if host.is_empty() {
        return Err("the host is missing".to_owned());
    }
    if let Some((scheme, _)) = host.split_once("://") {
        return Err(format!("write the host without `{}://`", excerpt(scheme)));
    }
    if let Some(ip) = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        let parsed = ip.parse::<Ipv6Addr>();
        return parsed
            .map(drop)
            .map_err(|_error| format!("`{}` is not an IPv6 address", excerpt(ip)));
    }
    // A single colon more likely introduces a port.
    if host.starts_with('[') || host.matches(':').count() > 1 {
        return Err("an IPv6 address must be in brackets, as in [::1]:7001".to_owned());
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    if !host.bytes().all(is_allowed) {
        return Err(format!("`{}` is not a host", excerpt(host)));
    }
    if host.len() > HOST_LEN_MAX {
        let len = host.len();
        return Err(format!("host name too long: {len} bytes, the maximum is {HOST_LEN_MAX}"));
    }
    Ok(())
}

/// Truncates the text and escapes control characters.
fn excerpt(text: &str) -> String {
    let mut chars = text.chars();
    let mut excerpt: String =
        chars.by_ref().take(EXCERPT_LEN_MAX).flat_map(char::escape_debug).collect();
    if chars.next().is_some() {
        excerpt.push('…');
    }
    excerpt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_address_error_is_one_short_line() {
        for good in ["127.0.0.1:7001", "[::1]:7001", "a-b_c.example:65535"] {
            assert_eq!(check(good), Ok(()));
        }
        let long = format!("{}:7001", "a".repeat(300));
        let bad = [
            "",
            "a",
            "a:",
            "a:0",
            "a:65536",
            "::1:7",
            " a:7",
            "a\n:7",
            "a:7\n",
            "\u{1b}[2J:7",
            &long,
        ];
        for bad in bad {
            let reason = check(bad).unwrap_err();
            assert!(!reason.chars().any(char::is_control) && reason.len() < 300, "{reason}");
        }
        for (bad, reason) in [
            ("http://a:7", "`http://a:7` is not an address: write it without `http://`"),
            ("a:7 b:7", "`a:7 b:7` is not an address: it contains more than one address"),
            ("a:7,b:7", "`a:7,b:7` is not an address: it contains more than one address"),
        ] {
            assert_eq!(check(bad).unwrap_err(), reason);
        }
    }
}
