//! The interface between link faults and the proxies that implement them.

use std::fmt::Debug;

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
