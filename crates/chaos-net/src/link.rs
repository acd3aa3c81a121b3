//! The per-link task and its accept loop. It opens and closes the port to match the shape and the
//! target, and owns the connections. It releases all of the link's resources on exit.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{sleep, timeout};

use crate::connection::proxy_connection;
use crate::counters::AtomicCounters;
use crate::shape::Cut;
use crate::shared::{LinkConfig, LinkContext, PortState};
use crate::target::{DIAL_INTERVAL, Mirroring, assume_target, watch_target};

/// Maximum number of open connections per link. Additional connections wait in the listen backlog.
pub const CONNECTIONS_MAX: usize = 1024;

/// The size of the listen backlog.
const BACKLOG: u32 = 1024;

/// A reserved port. Its socket stays bound, so that the kernel does not give the closed port to
/// another process. A bound socket that does not listen refuses connections, but allows another
/// socket to listen.
#[derive(Debug)]
pub(crate) struct Port {
    pub(crate) address: SocketAddr,
    _reserved: TcpSocket,
}

impl Port {
    pub(crate) fn reserve(address: SocketAddr) -> io::Result<Self> {
        let reserved = bind_socket(address)?;
        let address = reserved.local_addr()?;
        Ok(Self { address, _reserved: reserved })
    }

    fn open(&self) -> io::Result<TcpListener> {
        bind_socket(self.address)?.listen(BACKLOG)
    }
}

/// Closes the port. Dropping the listener is not enough: a forked child holds a copy until it calls
/// `exec`, and the kernel would keep accepting connections.
fn close_listener(listener: &TcpListener) {
    // On systems that do not support this call, dropping the listener has to suffice.
    rustix::net::shutdown(listener, rustix::net::Shutdown::Read).ok();
}

fn bind_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Waits for a connection. A closed port never gets one.
async fn accept(listener: Option<&TcpListener>) -> io::Result<TcpStream> {
    match listener {
        Some(listener) => listener.accept().await.map(|(stream, _)| stream),
        None => std::future::pending().await,
    }
}

/// The parameters of a link's task.
pub(crate) struct LinkTask {
    pub(crate) port: Port,
    pub(crate) mirroring: Mirroring,
    pub(crate) seed: u64,
    /// Closed to shut the link down.
    pub(crate) configs: watch::Receiver<LinkConfig>,
    pub(crate) state: watch::Sender<PortState>,
    pub(crate) probes: mpsc::Receiver<oneshot::Sender<bool>>,
    pub(crate) shared: Arc<LinkContext>,
}

/// Runs a link until `configs` is closed.
pub(crate) async fn serve(link: LinkTask) {
    let LinkTask { port, mirroring, seed, configs, state, probes, shared } = link;
    let (sender, accepts) = watch::channel(None);
    let rng = ChaCha8Rng::seed_from_u64(seed);
    let connections = JoinSet::new();
    let mut acceptor =
        Acceptor { port, listener: None, rng, configs, state, accepts, shared, connections };
    let shared = Arc::clone(&acceptor.shared);
    let watcher = async {
        match mirroring {
            Mirroring::On => watch_target(&shared, probes, sender).await,
            Mirroring::Off => assume_target(probes, sender).await,
        }
    };
    tokio::select! {
        never = watcher => never,
        () = acceptor.run() => (),
    }
}

/// A link's port and its connections.
struct Acceptor {
    port: Port,
    /// `None` while the port is closed.
    listener: Option<TcpListener>,
    rng: ChaCha8Rng,
    configs: watch::Receiver<LinkConfig>,
    state: watch::Sender<PortState>,
    accepts: watch::Receiver<Option<bool>>,
    shared: Arc<LinkContext>,
    connections: JoinSet<()>,
}

impl Acceptor {
    async fn run(&mut self) {
        loop {
            let config = *self.configs.borrow_and_update();
            let target_accepts = *self.accepts.borrow_and_update();
            let cut = config.shape.cut;
            let should_listen = match cut {
                Cut::None => target_accepts == Some(true),
                Cut::Hang => true,
                Cut::Refuse => false,
            };
            self.open_or_close(should_listen, cut).await;
            let open = self.listener.is_some();
            let is_forced = cut != Cut::None;
            let failed = should_listen && !open;
            self.state.send_modify(|state| {
                *state = PortState {
                    generation: state.generation,
                    open,
                    is_forced,
                    target_accepts,
                    failed,
                };
            });
            if cut == Cut::Refuse {
                // The connections received the same configuration, and terminate on their own.
                while let Some(result) = self.connections.join_next().await {
                    resume_panic(result);
                }
            }
            self.state.send_modify(|state| state.generation = config.generation);
            if self.wait(failed).await.is_err() {
                break;
            }
        }

        if let Some(listener) = self.listener.take() {
            close_listener(&listener);
        }
        self.state.send_modify(|state| {
            state.open = false;
            state.is_forced = true;
        });
        while let Some(result) = self.connections.join_next().await {
            resume_panic(result);
        }
    }

    /// Accepts connections until the port state must change. Returns an error on shutdown.
    async fn wait(&mut self, failed: bool) -> Result<(), watch::error::RecvError> {
        loop {
            let has_capacity = self.connections.len() < CONNECTIONS_MAX;
            tokio::select! {
                biased;
                changed = self.configs.changed() => return changed,
                // The sender lives as long as this task, so this channel never closes.
                changed = self.accepts.changed() => return changed,
                Some(result) = self.connections.join_next() => resume_panic(result),
                accepted = accept(self.listener.as_ref()), if has_capacity => {
                    self.on_accept(accepted).await;
                }
                () = sleep(DIAL_INTERVAL), if failed => return Ok(()),
            }
        }
    }

    async fn on_accept(&mut self, accepted: io::Result<TcpStream>) {
        match accepted {
            Ok(stream) => {
                // This call fails if the connection is already gone, which the link will notice
                // soon.
                drop(stream.set_nodelay(true));
                let seed = self.rng.random();
                let configs = self.configs.clone();
                self.connections.spawn(proxy_connection(
                    stream,
                    seed,
                    configs,
                    Arc::clone(&self.shared),
                ));
            }
            Err(error) => {
                // Back off: an immediate retry would not help with errors such as "too many open
                // files".
                self.shared.record_error("could not accept a connection", &error);
                sleep(DIAL_INTERVAL).await;
            }
        }
    }

    async fn open_or_close(&mut self, should_listen: bool, cut: Cut) {
        let counters = &self.shared.counters;
        if should_listen && self.listener.is_none() {
            match self.port.open() {
                Ok(open) => self.listener = Some(open),
                Err(error) => {
                    let context = format!("could not reopen {}", self.port.address);
                    self.shared.record_error(&context, &error);
                }
            }
        } else if !should_listen && let Some(listener) = self.listener.take() {
            close_listener(&listener);
            drop(listener);
            AtomicCounters::increment(&counters.closures);
            if cut == Cut::None {
                AtomicCounters::increment(&counters.closures_mirrored);
            }
            self.verify_closed().await;
        }
    }

    /// Dials the closed port to prove that it refuses connections. The kernel refuses them, so the
    /// link cannot observe this otherwise.
    async fn verify_closed(&self) {
        match timeout(DIAL_INTERVAL * 100, TcpStream::connect(self.port.address)).await {
            Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => {
                AtomicCounters::increment(&self.shared.counters.refusals_seen);
            }
            Ok(Err(error)) => self.shared.record_error("could not dial the closed port", &error),
            Ok(Ok(_)) => {
                self.shared
                    .record_error("dialled the closed port", &io::ErrorKind::AddrInUse.into());
            }
            Err(_) => {
                self.shared
                    .record_error("dialled the closed port", &io::ErrorKind::TimedOut.into());
            }
        }
    }
}

/// Connection tasks are never aborted while their link is running, so an error here is a panic.
fn resume_panic(result: Result<(), JoinError>) {
    if let Err(error) = result {
        std::panic::resume_unwind(error.into_panic());
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use super::*;

    /// A closed port refuses connections even if a copy of the listener exists, and the link can
    /// open it again.
    #[tokio::test]
    async fn closed_port_refuses_connections() {
        let port = Port::reserve("127.0.0.1:0".parse().unwrap()).unwrap();
        let mut copies = Vec::new();
        for _ in 0..3 {
            let listener = port.open().unwrap();
            TcpStream::connect(port.address).await.unwrap();
            copies.push(listener.as_fd().try_clone_to_owned().unwrap());
            close_listener(&listener);
            drop(listener);
            let error = TcpStream::connect(port.address).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
        }
    }
}
