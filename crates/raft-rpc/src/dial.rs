//! Resolves host names and opens TCP connections, using Happy Eyeballs (RFC 8305).
//!
//! A name can resolve to several addresses, of which only one may work: `localhost` often means
//! both `::1` and `127.0.0.1`, and a firewall may drop IPv6.
//!
//! Only the system resolver limits the duration of a lookup. It waits 5 s for each unresponsive
//! name server, so a shorter timeout would fail every attempt.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs as _};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, thread};

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The head start of each IP address over the next.
const ATTEMPT_DELAY: Duration = Duration::from_millis(50);

/// The lookups in flight, by `host:port`. A lookup cannot be cancelled, so retries must share it.
static LOOKUPS: Mutex<BTreeMap<String, PendingLookup>> = Mutex::new(BTreeMap::new());

type PendingLookup = watch::Receiver<Option<Resolved>>;

/// The result of a lookup.
pub type Resolved = Result<Vec<SocketAddr>, DialError>;

/// Names the step that failed, and each IP address that was tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DialError {
    message: String,
    kind: ErrorKind,
}

impl DialError {
    /// The error for a lookup that has returned no IP addresses.
    pub fn unresolved(address: &str, cause: impl fmt::Display) -> Self {
        Self { message: format!("could not resolve {address}: {cause}"), kind: ErrorKind::Other }
    }

    /// Whether no process is listening at any of the IP addresses.
    pub fn is_refused(&self) -> bool {
        self.kind == ErrorKind::ConnectionRefused
    }

    /// Whether an IP address did not respond.
    pub fn is_timeout(&self) -> bool {
        self.kind == ErrorKind::TimedOut
    }

    fn from_attempts(mut failures: Vec<(SocketAddr, io::Error)>) -> Self {
        // Callers log an error when it changes, and name servers rotate their records.
        failures.sort_by_key(|(address, _)| *address);
        let messages: Vec<_> = failures
            .iter()
            .map(|(address, error)| format!("TCP connect to {address}: {error}"))
            .collect();

        let has = |kind| failures.iter().any(|(_, error)| error.kind() == kind);
        // `localhost` resolves to `::1` even if IPv6 is disabled.
        let are_all_closed = failures.iter().all(|(address, error)| {
            error.kind() == ErrorKind::ConnectionRefused || address.ip() == Ipv6Addr::LOCALHOST
        });
        let kind = if has(ErrorKind::TimedOut) {
            ErrorKind::TimedOut
        } else if has(ErrorKind::ConnectionRefused) && are_all_closed {
            ErrorKind::ConnectionRefused
        } else {
            ErrorKind::Other
        };
        Self { message: messages.join(", "), kind }
    }
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for DialError {}

/// Connects to `host:port`. The timeout applies to each IP address, and excludes the lookup.
pub async fn dial(address: &str, connect_timeout: Duration) -> Result<TcpStream, DialError> {
    connect(&resolve(address).await?, connect_timeout).await
}

/// Returns the IP addresses of `host:port`.
pub async fn resolve(address: &str) -> Resolved {
    if let Ok(literal) = address.parse() {
        return Ok(vec![literal]);
    }
    let lookup = join_lookup(address, |address| Ok(address.to_socket_addrs()?.collect()));
    let mut lookup = lookup.map_err(|error| DialError::unresolved(address, error))?;
    let resolved = lookup.wait_for(Option::is_some).await.ok().and_then(|result| result.clone());
    resolved.expect("the thread sends a result before it exits")
}

/// Joins the lookup of this address, or starts one. It runs on a detached thread, because a runtime
/// waits for its blocking tasks when it is dropped.
fn join_lookup(
    address: &str,
    query: impl FnOnce(&str) -> io::Result<Vec<SocketAddr>> + Send + 'static,
) -> io::Result<PendingLookup> {
    let mut lookups = LOOKUPS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(lookup) = lookups.get(address) {
        return Ok(lookup.clone());
    }
    let (result, lookup) = watch::channel(None);
    let name = address.to_owned();
    thread::Builder::new().name("dns".to_owned()).spawn(move || {
        let resolved = query(&name).map_err(|error| DialError::unresolved(&name, error));
        LOOKUPS.lock().unwrap_or_else(PoisonError::into_inner).remove(&name);
        result.send_replace(Some(resolved));
    })?;
    lookups.insert(address.to_owned(), lookup.clone());
    Ok(lookup)
}

/// Connects to whichever IP address accepts first. The timeout applies to each of them.
pub async fn connect(
    addresses: &[SocketAddr],
    connect_timeout: Duration,
) -> Result<TcpStream, DialError> {
    let stream = race(addresses, connect_timeout, TcpStream::connect).await?;
    // Some sandboxes do not support this option, and the connection works without it.
    drop(stream.set_nodelay(true));
    Ok(stream)
}

async fn race<T, F: Future<Output = io::Result<T>>>(
    addresses: &[SocketAddr],
    connect_timeout: Duration,
    connect: impl Fn(SocketAddr) -> F,
) -> Result<T, DialError> {
    let mut untried = interleave_families(addresses).into_iter();
    let mut attempts = FuturesUnordered::new();
    let mut failures = Vec::new();
    loop {
        if let Some(address) = untried.next() {
            let attempt = timeout(connect_timeout, connect(address));
            attempts.push(async move { (address, attempt.await) });
        }
        let finished = tokio::select! {
            biased;
            finished = attempts.next() => finished,
            () = sleep(ATTEMPT_DELAY), if untried.len() > 0 => continue,
        };
        match finished {
            Some((_, Ok(Ok(stream)))) => return Ok(stream),
            Some((address, Ok(Err(error)))) => failures.push((address, error)),
            Some((address, Err(_elapsed))) => {
                let message = format!("timed out after {} ms", connect_timeout.as_millis());
                failures.push((address, io::Error::new(ErrorKind::TimedOut, message)));
            }
            None => return Err(DialError::from_attempts(failures)),
        }
    }
}

/// Alternates between IPv6 and IPv4, and otherwise keeps the resolver's order.
fn interleave_families(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    let (preferred, others): (Vec<SocketAddr>, Vec<SocketAddr>) =
        addresses.iter().partition(|address| address.is_ipv6() == addresses[0].is_ipv6());
    let mut others = others.into_iter();
    let mut ordered = Vec::new();
    for address in preferred {
        ordered.push(address);
        ordered.extend(others.next());
    }
    ordered.extend(others);
    ordered
}

#[cfg(test)]
mod tests;
