//! DNS lookups for reconnect loops, with stale-while-revalidate.
//!
//! A reconnect loop cannot wait for a slow lookup, because it has other addresses to try. Nor can
//! it discard the lookup, because the next one would be just as slow. So a lookup outlives the
//! attempt that started it, and attempts use the previous result in the meantime.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use raft_rpc::dial::{self, DialError, Resolved};
use tokio::time::{Instant, timeout_at};

/// How long a lookup may delay connection attempts. It must be well below the 5 s after which a
/// bootstrapping node considers a peer absent.
const LOOKUP_WAIT: Duration = Duration::from_secs(1);

/// Resolves the addresses of one peer.
#[derive(Debug)]
pub(crate) struct Resolver {
    names: Mutex<BTreeMap<String, Name>>,
    look_up: fn(String) -> BoxFuture<'static, Resolved>,
}

#[derive(Debug, Default)]
struct Name {
    /// The lookup in flight, and when it started.
    lookup: Option<(Shared<BoxFuture<'static, Resolved>>, Instant)>,
    last_result: Option<Resolved>,
}

impl Default for Resolver {
    fn default() -> Self {
        Self::new(|address| async move { dial::resolve(&address).await }.boxed())
    }
}

impl Resolver {
    fn new(look_up: fn(String) -> BoxFuture<'static, Resolved>) -> Self {
        Self { names: Mutex::default(), look_up }
    }

    /// Returns the latest result for `host:port` within [`LOOKUP_WAIT`].
    pub(crate) async fn resolve(&self, address: &str) -> Resolved {
        let (lookup, started_at) = {
            let mut names = self.names.lock();
            let name = names.entry(address.to_owned()).or_default();
            let start = || ((self.look_up)(address.to_owned()).shared(), Instant::now());
            name.lookup.get_or_insert_with(start).clone()
        };
        let finished = timeout_at(started_at + LOOKUP_WAIT, lookup).await;

        let mut names = self.names.lock();
        let name = names.entry(address.to_owned()).or_default();
        if let Ok(result) = finished {
            *name = Name { lookup: None, last_result: Some(result) };
        }
        let pending = || Err(DialError::unresolved(address, "no DNS response yet"));
        name.last_result.clone().unwrap_or_else(pending)
    }

    /// Forgets all other addresses.
    pub(crate) fn retain(&self, addresses: &[String]) {
        self.names.lock().retain(|address, _| addresses.contains(address));
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const LOOKUP_TIME: Duration = Duration::from_secs(20);

    async fn look_up_slowly(address: String) -> Resolved {
        sleep(LOOKUP_TIME).await;
        match address.as_str() {
            "known:1" => Ok(vec!["192.0.2.1:1".parse().unwrap()]),
            _ => Err(DialError::unresolved(&address, "not found")),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_lookup_neither_blocks_attempts_nor_is_lost() {
        let resolver = Resolver::new(|address| look_up_slowly(address).boxed());
        let started_at = Instant::now();
        for _ in 0..3 {
            assert!(!resolver.resolve("known:1").await.unwrap_err().is_refused());
            assert_eq!(started_at.elapsed(), LOOKUP_WAIT);
        }
        sleep(LOOKUP_TIME).await;
        let addresses = resolver.resolve("known:1").await.unwrap();
        assert_eq!(resolver.resolve("known:1").await, Ok(addresses), "during the next lookup");
    }
}
