//! The control API for a cluster's links.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::counters::Counters;
use crate::hold::Hold;
use crate::lag::{LagScheduler, Route};
use crate::link::{LinkTask, Port, serve};
use crate::shape::Shape;
use crate::shared::{LinkConfig, LinkContext, PortState};
use crate::target::Mirroring;

/// The connections that node `from` opens to node `to`. The link carries both directions of these
/// connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Link {
    /// The dialling node.
    pub from: u64,
    /// The target node.
    pub to: u64,
}

impl Link {
    /// Creates the link for the connections from `from` to `to`.
    pub fn new(from: u64, to: u64) -> Self {
        Self { from, to }
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}->{}", self.from, self.to)
    }
}

/// Why a link could not be added or changed.
#[derive(Debug, thiserror::Error)]
pub enum NetError {
    /// The link already exists.
    #[error("link {0} already exists")]
    Known(Link),
    /// The link does not exist.
    #[error("unknown link {0}")]
    Unknown(Link),
    /// The link could not bind its port.
    #[error("could not reserve {address} for link {link}")]
    Listen {
        /// The link.
        link: Link,
        /// The listen address.
        address: SocketAddr,
        /// The OS error.
        source: io::Error,
    },
    /// The shape contains an invalid number.
    #[error("invalid shape: {0}")]
    Shape(&'static str),
    /// The link should be listening, but could not open its port. It retries every 10 ms.
    #[error("link {link} could not open its port: {reason}")]
    Shut {
        /// The link.
        link: Link,
        /// The OS error.
        reason: String,
    },
    /// The link did not apply the shape in time, or was removed concurrently.
    #[error("link {0} did not apply its shape in time")]
    Stuck(Link),
}

/// The current state of a link.
#[derive(Clone, Debug)]
pub struct Status {
    /// The link's listen address.
    pub address: SocketAddr,
    /// The target's address.
    pub target: SocketAddr,
    /// The current shape.
    pub shape: Shape,
    /// Whether the link's port is accepting connections.
    pub open: bool,
    /// Whether the target is accepting connections. Always true in a network without idle
    /// connections.
    pub target_accepts: bool,
    /// The last error not caused by an injected fault.
    pub last_error: Option<String>,
    /// The link's counters.
    pub counters: Counters,
}

/// A cluster's network of links. Dropping it stops all links; [`Net::shutdown`] also waits for them
/// to exit.
#[derive(Debug)]
pub struct Net {
    seed: u64,
    mirroring: Mirroring,
    links: Mutex<BTreeMap<Link, Handle>>,
    lags: Arc<Mutex<LagScheduler>>,
    tasks: Mutex<JoinSet<()>>,
}

#[derive(Debug)]
struct Handle {
    address: SocketAddr,
    /// Dropping this sender shuts the link down.
    configs: watch::Sender<LinkConfig>,
    state: watch::Receiver<PortState>,
    shared: Arc<LinkContext>,
}

/// Timeout for applying a shape. This is normally immediate, but the machine may be busy.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

impl Net {
    /// Creates an empty network. Each link's random decisions depend only on the seed and its two
    /// node IDs. The size and timing of the affected chunks still vary between runs.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            mirroring: Mirroring::On,
            links: Mutex::new(BTreeMap::new()),
            lags: Arc::new(Mutex::new(LagScheduler::new(seed))),
            tasks: Mutex::new(JoinSet::new()),
        }
    }

    /// Like [`Net::new`], but a link dials its target only on behalf of a client, and assumes that
    /// the target is accepting connections. If the target refuses, the link resets the client.
    pub fn without_idle_connections(seed: u64) -> Self {
        Self { mirroring: Mirroring::Off, ..Self::new(seed) }
    }

    /// Adds a fault-free link to `target` and returns its address: `listen`, or a free port on
    /// 127.0.0.1. The link reserves the port immediately, and accepts connections whenever the
    /// target does.
    pub async fn add(
        &self,
        link: Link,
        listen: Option<SocketAddr>,
        target: SocketAddr,
    ) -> Result<SocketAddr, NetError> {
        let listen = listen.unwrap_or_else(|| (Ipv4Addr::LOCALHOST, 0).into());
        let port = Port::reserve(listen);
        let port = port.map_err(|source| NetError::Listen { link, address: listen, source })?;
        let address = port.address;

        let (probe_sender, probes) = mpsc::channel(64);
        let (config, configs) =
            watch::channel(LinkConfig { generation: 1, ..LinkConfig::default() });
        let (state, mut opened) = watch::channel(PortState::default());
        let seed = link_seed(self.seed, link);
        let lags = Arc::clone(&self.lags);
        let shared = Arc::new(LinkContext::new(target, seed, lags, probe_sender, opened.clone()));
        let handle =
            Handle { address, configs: config, state: opened.clone(), shared: Arc::clone(&shared) };
        {
            let mut links = self.links.lock();
            if links.contains_key(&link) {
                return Err(NetError::Known(link));
            }
            if links.values().any(|other| other.address == address) {
                // The kernel lets two links bind the same port as long as neither listens.
                let source = io::ErrorKind::AddrInUse.into();
                return Err(NetError::Listen { link, address, source });
            }
            links.insert(link, handle);
            let mirroring = self.mirroring;
            let task = LinkTask { port, mirroring, seed, configs, state, probes, shared };
            self.tasks.lock().spawn(serve(task));
        }
        let ready =
            opened.wait_for(|state| state.target_accepts.is_some() && state.generation == 1);
        match timeout(APPLY_TIMEOUT, ready).await {
            Ok(Ok(_)) => Ok(address),
            Ok(Err(_)) | Err(_) => Err(NetError::Stuck(link)),
        }
    }

    /// Changes the shape of a link. When this function returns, the shape also applies to open
    /// connections.
    pub async fn shape(&self, link: Link, shape: Shape) -> Result<(), NetError> {
        self.shape_each(&[(link, shape)]).await
    }

    /// Changes the shapes of several links almost simultaneously, by sending all shapes before
    /// waiting for any link. If a link does not exist or a shape is invalid, nothing changes.
    pub async fn shape_each(&self, shapes: &[(Link, Shape)]) -> Result<(), NetError> {
        let mut changed = Vec::new();
        {
            let links = self.links.lock();
            for (link, shape) in shapes {
                if !links.contains_key(link) {
                    return Err(NetError::Unknown(*link));
                }
                if let Some(reason) = shape.validation_error() {
                    return Err(NetError::Shape(reason));
                }
            }
            for (link, shape) in shapes {
                let handle = &links[link];
                let mut generation = 0;
                handle.configs.send_modify(|config| {
                    generation = config.generation + 1;
                    *config = LinkConfig { generation, shape: *shape, ..*config };
                });
                changed.push((*link, generation, handle.state.clone(), Arc::clone(&handle.shared)));
            }
        }
        for (link, generation, mut state, shared) in changed {
            let applied =
                timeout(APPLY_TIMEOUT, state.wait_for(|state| generation <= state.generation));
            let failed = match applied.await {
                Ok(Ok(state)) => state.failed,
                Ok(Err(_)) | Err(_) => return Err(NetError::Stuck(link)),
            };
            if failed {
                let reason = shared.last_error().unwrap_or_default();
                return Err(NetError::Shut { link, reason });
            }
        }
        Ok(())
    }

    /// Sets whether each link randomly holds back individual connections.
    pub fn hold(&self, hold_of: impl Fn(Link) -> Option<Hold>) {
        for (link, handle) in &*self.links.lock() {
            let hold = hold_of(*link);
            handle
                .configs
                .send_if_modified(|config| std::mem::replace(&mut config.hold, hold) != hold);
        }
    }

    /// Sets the links on which one node at a time receives late replies.
    pub fn lag(&self, duration_of: impl Fn(Link) -> Option<Hold>) {
        for (link, handle) in &*self.links.lock() {
            let route = Route { sender: link.from, receiver: link.to };
            let lag = duration_of(*link).map(|duration| (duration, route));
            handle
                .configs
                .send_if_modified(|config| std::mem::replace(&mut config.lag, lag) != lag);
        }
    }

    /// Removes all faults from all links.
    pub async fn heal(&self) -> Result<(), NetError> {
        self.hold(|_| None);
        self.lag(|_| None);
        let all: Vec<_> = self.names().into_iter().map(|link| (link, Shape::clear())).collect();
        self.shape_each(&all).await
    }

    /// The names of all links.
    pub fn names(&self) -> Vec<Link> {
        self.links.lock().keys().copied().collect()
    }

    /// The counters of a link, or `None` if the link does not exist.
    pub fn counters(&self, link: Link) -> Option<Counters> {
        self.links.lock().get(&link).map(|handle| handle.shared.counters.snapshot())
    }

    /// The state of a link, or `None` if the link does not exist.
    pub fn status(&self, link: Link) -> Option<Status> {
        self.links.lock().get(&link).map(|handle| {
            let state = handle.shared.state();
            Status {
                address: handle.address,
                target: handle.shared.target,
                shape: handle.configs.borrow().shape,
                open: state.open,
                target_accepts: state.target_accepts == Some(true),
                last_error: handle.shared.last_error(),
                counters: handle.shared.counters.snapshot(),
            }
        })
    }

    /// Removes a link, waits until its open connections are reset, and returns its counters.
    pub async fn remove(&self, link: Link) -> Result<Counters, NetError> {
        let handle = self.links.lock().remove(&link).ok_or(NetError::Unknown(link))?;
        let counters = stop_link(handle).await;
        let mut tasks = self.tasks.lock();
        while let Some(result) = tasks.try_join_next() {
            resume_panic(result);
        }
        Ok(counters)
    }

    /// Shuts down all links, and waits until their tasks have exited and their sockets are closed.
    pub async fn shutdown(&self) {
        let links = std::mem::take(&mut *self.links.lock());
        drop(links);
        let mut tasks = std::mem::take(&mut *self.tasks.lock());
        while let Some(result) = tasks.join_next().await {
            resume_panic(result);
        }
    }
}

async fn stop_link(handle: Handle) -> Counters {
    let Handle { configs, mut state, shared, .. } = handle;
    drop(configs);
    // The link's task owns the sender of `state`, so this waits for the task to exit.
    while state.changed().await.is_ok() {}
    shared.counters.snapshot()
}

/// Link tasks are aborted only when the `Net` is dropped, so an error here is a panic.
fn resume_panic(result: Result<(), tokio::task::JoinError>) {
    if let Err(error) = result {
        std::panic::resume_unwind(error.into_panic());
    }
}

/// Derives a per-link seed using the `SplitMix64` finalizer.
fn link_seed(seed: u64, link: Link) -> u64 {
    let mut mixed = seed;
    for part in [link.from, link.to] {
        mixed = mixed.wrapping_add(part).wrapping_add(0x9e37_79b9_7f4a_7c15);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^= mixed >> 31;
    }
    mixed
}
