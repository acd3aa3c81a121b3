//! A port shared by several links. It accepts all connections to one target, and routes each to the
//! originating node's link.
//!
//! Used only by [`Net::add_shared`](crate::Net::add_shared), which is kept for backward
//! compatibility.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::link::{Port, close_listener};
use crate::shared::LinkContext;
use crate::target::{DIAL_INTERVAL, watch_target};

/// Maps a connection's source address to the node that opened it, if known. The function runs on a
/// separate thread, so it may block.
pub type Who = Arc<dyn Fn(SocketAddr) -> Option<u64> + Send + Sync>;

/// Maximum number of concurrent origin lookups.
const LOOKUPS_MAX: usize = 64;

/// The parameters of a shared port's task.
pub(crate) struct SharedPort {
    pub(crate) port: Port,
    pub(crate) who: Who,
    /// For each node, the link that receives its connections.
    pub(crate) links: BTreeMap<u64, mpsc::Sender<TcpStream>>,
    /// Closed to shut the port down.
    pub(crate) open: watch::Receiver<()>,
    pub(crate) probes: mpsc::Receiver<oneshot::Sender<bool>>,
    pub(crate) shared: Arc<LinkContext>,
}

/// Routes connections to their links until `open` is closed. The port is open whenever the target's
/// port is.
pub(crate) async fn serve_shared(shared_port: SharedPort) {
    let SharedPort { port, who, links, mut open, probes, shared } = shared_port;
    let (sender, accepts) = watch::channel(None);
    let mut router = ConnectionRouter { port, who, links, accepts, lookups: JoinSet::new() };
    tokio::select! {
        never = watch_target(&shared, probes, sender) => match never {},
        () = router.run(&shared) => (),
        // Nothing is ever sent on this channel, so this completes only when it closes.
        _ended = open.changed() => (),
    }
}

struct ConnectionRouter {
    port: Port,
    who: Who,
    links: BTreeMap<u64, mpsc::Sender<TcpStream>>,
    accepts: watch::Receiver<Option<bool>>,
    lookups: JoinSet<()>,
}

impl ConnectionRouter {
    async fn run(&mut self, shared: &LinkContext) {
        let mut listener: Option<Listener> = None;
        loop {
            let should_listen = *self.accepts.borrow_and_update() == Some(true);
            if !should_listen {
                listener = None;
            } else if listener.is_none() {
                match self.port.open() {
                    Ok(open) => listener = Some(Listener(open)),
                    Err(error) => {
                        shared
                            .record_error(&format!("could not open {}", self.port.address), &error);
                    }
                }
            }
            let failed = should_listen && listener.is_none();
            let has_capacity = self.lookups.len() < LOOKUPS_MAX;
            tokio::select! {
                biased;
                changed = self.accepts.changed() => if changed.is_err() { return },
                Some(result) = self.lookups.join_next() => {
                    if let Err(error) = result {
                        std::panic::resume_unwind(error.into_panic());
                    }
                }
                accepted = accept(listener.as_ref()), if has_capacity => match accepted {
                    Ok((stream, from)) => self.route(stream, from),
                    Err(error) => {
                        shared.record_error("could not accept a connection", &error);
                        sleep(DIAL_INTERVAL).await;
                    }
                },
                () = sleep(DIAL_INTERVAL), if failed => (),
            }
        }
    }

    /// Routes a connection to its link. Resets connections from unknown nodes, as a refusing link
    /// does.
    fn route(&mut self, stream: TcpStream, from: SocketAddr) {
        let who = Arc::clone(&self.who);
        let links = self.links.clone();
        self.lookups.spawn(async move {
            let found = tokio::task::spawn_blocking(move || who(from)).await;
            let link = found.ok().flatten().and_then(|id| links.get(&id));
            let rejected = match link {
                Some(link) => link.send(stream).await.err().map(|unsent| unsent.0),
                None => Some(stream),
            };
            if let Some(stream) = rejected {
                // This fails if the connection is already gone, in which case there is nothing to
                // reset.
                drop(stream.set_zero_linger());
            }
        });
    }
}

/// An open port. Dropping it closes the port.
struct Listener(TcpListener);

impl Drop for Listener {
    fn drop(&mut self) {
        close_listener(&self.0);
    }
}

async fn accept(listener: Option<&Listener>) -> io::Result<(TcpStream, SocketAddr)> {
    match listener {
        Some(Listener(listener)) => listener.accept().await,
        None => std::future::pending().await,
    }
}
