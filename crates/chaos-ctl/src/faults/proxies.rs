//! The interface between link faults and the proxies that implement them.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;

use chaos_net::{Counters, Hold, Link, Net, NetError, Shape};
use futures_util::future::BoxFuture;

/// The faults of one link.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkState {
    pub(crate) shape: Shape,
    /// How long the link holds back individual connections.
    pub(crate) hold: Option<Hold>,
    /// How long one node at a time lags.
    pub(crate) lag: Option<Hold>,
}

/// A proxy for each link between the nodes. Tests substitute links without sockets.
pub(crate) trait Proxies: Debug + Send + Sync {
    /// Puts every link into the state that `state_of` returns.
    fn apply(&self, state_of: &dyn Fn(Link) -> LinkState) -> BoxFuture<'_, Result<(), NetError>>;

    /// The counters of a link. `None` if it has no proxy.
    fn counters(&self, link: Link) -> Option<Counters>;

    /// Closes all ports and connections.
    fn shutdown(&self) -> BoxFuture<'_, ()>;
}

impl Proxies for Net {
    fn apply(&self, state_of: &dyn Fn(Link) -> LinkState) -> BoxFuture<'_, Result<(), NetError>> {
        self.hold(|link| state_of(link).hold);
        self.lag(|link| state_of(link).lag);
        let current = |link| self.status(link).map(|status| status.shape);
        let all = self.names().into_iter().map(|link| (link, state_of(link).shape));
        let changed: Vec<_> = all.filter(|(link, shape)| current(*link) != Some(*shape)).collect();
        Box::pin(async move { self.shape_each(&changed).await })
    }

    fn counters(&self, link: Link) -> Option<Counters> {
        self.counters(link)
    }

    fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.shutdown())
    }
}

/// Proxies to which launchers redirect the nodes' connections.
#[derive(Debug)]
pub(super) struct RedirectedNet {
    pub(super) net: Net,
    pub(super) addresses: BTreeMap<Link, SocketAddr>,
    /// The directory in which the launchers count refused connections.
    pub(super) refusals: PathBuf,
}

impl Proxies for RedirectedNet {
    fn apply(&self, state_of: &dyn Fn(Link) -> LinkState) -> BoxFuture<'_, Result<(), NetError>> {
        self.net.apply(state_of)
    }

    /// A proxy counts only its own test connection as refused. That proves nothing here, because
    /// the nodes may never use the link.
    fn counters(&self, link: Link) -> Option<Counters> {
        let proxy = *self.addresses.get(&link)?;
        let refusals_seen = chaos_intercept::count_refusals(&self.refusals, proxy);
        Some(Counters { refusals_seen, ..self.net.counters(link)? })
    }

    fn shutdown(&self) -> BoxFuture<'_, ()> {
        // The proxies of all ports share the directory, so it may be gone already.
        std::fs::remove_dir_all(&self.refusals).ok();
        Box::pin(self.net.shutdown())
    }
}
