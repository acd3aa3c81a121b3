//! The accept loop for the client and peer ports.
//!
//! TLS handshakes are offloaded to a dedicated thread. After a failover, thousands of clients may
//! connect simultaneously, and their handshakes would delay heartbeats beyond the election timeout.

use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use futures_util::Stream;
use raft_rpc::Limit;
use raft_rpc::server::ConnectionThreads;
use raft_rpc::tls::{TlsError, TlsStream};
use rustix::net::{RecvFlags, recv};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::connection_limit::{ConnectionLimit, ConnectionSlot};
use super::ports::{NewConnection, OpenPort};
use super::security::{NodeTls, PortRole, Remote, Security};
use super::socket::{MovableStream, Socket, enable_keepalive};
use crate::logging::throttle::LogThrottle;
use crate::process::fatal;

/// An open port and its connection limit.
pub(crate) struct LimitedPort {
    pub(crate) port: OpenPort,
    pub(crate) limit: Arc<ConnectionLimit>,
    /// Without any threads, the connections stay on the runtime that accepts them.
    pub(crate) threads: Arc<ConnectionThreads>,
}

impl LimitedPort {
    pub(crate) fn new(port: OpenPort, connections_max: impl Into<Limit>) -> Self {
        Self { port, limit: ConnectionLimit::new(connections_max), threads: Arc::default() }
    }
}

/// Accepts the connections to a port.
struct Listener {
    port: OpenPort,
    whom: &'static str,
    limit: Arc<ConnectionLimit>,
    threads: Arc<ConnectionThreads>,
    throttle: LogThrottle<&'static str>,
    handshakes: Option<Handshakes>,
    /// An accepted connection that has no slot yet.
    waiting: Option<NewConnection>,
}

/// The channels to the handshake thread. Each queued connection holds one of the port's slots.
struct Handshakes {
    requests: Sender<PendingConnection>,
    completed: Receiver<AdmittedConnection>,
    tls: Arc<NodeTls>,
}

/// An accepted connection.
struct PendingConnection {
    stream: std::net::TcpStream,
    address: SocketAddr,
    slot: ConnectionSlot,
}

/// A connection after its handshake.
struct AdmittedConnection {
    stream: std::net::TcpStream,
    /// `None` if the connection does not use TLS.
    tls: Option<Box<TlsStream<MovableStream>>>,
    remote: Remote,
    slot: ConnectionSlot,
    /// The certificate generation when the handshake started.
    generation: u64,
}

/// The handshake timeout.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;

/// Returns a stream of accepted connections, closing those for which there is no slot.
///
/// Errors are logged and retried after a delay: most affect a single connection, and file
/// descriptor exhaustion is temporary.
pub(crate) fn accepted(
    LimitedPort { port, limit, threads }: LimitedPort,
    role: PortRole,
    security: &Security,
) -> impl Stream<Item = io::Result<Socket>> + use<> {
    let start = |tls| Handshakes::start(Arc::clone(tls), role, Arc::clone(&limit));
    let whom = role.whom();
    let handshakes = security.tls().filter(|tls| tls.protects(role)).map(start);
    let throttle = LogThrottle::default();
    let listener = Listener { port, whom, limit, threads, throttle, handshakes, waiting: None };
    futures_util::stream::unfold(listener, |mut listener| async move {
        let socket = listener.next().await;
        Some((socket, listener))
    })
}

impl Listener {
    async fn next(&mut self) -> io::Result<Socket> {
        /// Avoids a busy loop while file descriptors are exhausted.
        const RETRY_DELAY: Duration = Duration::from_millis(100);
        loop {
            let Self { port, limit, handshakes, waiting, .. } = self;
            let is_waiting = waiting.is_some();
            let received = tokio::select! {
                accepted = port.accept_connection(), if !is_waiting => accepted.map(|connection| {
                    self.park(connection);
                    None
                }),
                slot = limit.take(), if is_waiting => self.assign_slot(slot),
                admitted = admitted(handshakes.as_mut()) => return admitted.into_socket(&self.threads),
            };
            match received {
                Ok(Some(socket)) => return Ok(socket),
                Ok(None) => (),
                Err(error) => {
                    if self.throttle.allows("error") {
                        tracing::warn!(whom = self.whom, %error, "could not accept a connection");
                    }
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }
        }
    }

    /// Parks a new connection until it has a slot.
    fn park(&mut self, connection: NewConnection) {
        let whom = self.whom;
        let max = self.limit.max();
        if max <= self.limit.open_count() && self.throttle.allows("full") {
            tracing::warn!(
                whom,
                places = max,
                "too many connections: closing silent ones first, then new ones"
            );
        }
        self.waiting = Some(connection);
    }

    /// Assigns the slot to the waiting connection, or closes it if there is none. Returns a
    /// plaintext connection directly and passes any other to the handshake thread.
    fn assign_slot(&mut self, slot: Option<ConnectionSlot>) -> io::Result<Option<Socket>> {
        let Some(NewConnection { stream, address, is_plain }) = self.waiting.take() else {
            return Ok(None);
        };
        let Some(slot) = slot else { return Ok(None) };
        enable_keepalive(&stream)?;
        let stream = stream.into_std()?;
        let handshakes = if is_plain { None } else { self.handshakes.as_ref() };
        let Some(handshakes) = handshakes else {
            let remote = Remote { address: Some(address), ..Remote::default() };
            let admitted = AdmittedConnection { stream, tls: None, remote, slot, generation: 0 };
            return admitted.into_socket(&self.threads).map(Some);
        };
        let connection = PendingConnection { stream, address, slot };
        let sent = handshakes.requests.try_send(connection);
        sent.map_err(|error| io::Error::other(format!("TLS thread: {error}")))?;
        Ok(None)
    }
}

/// Returns the next connection that has completed its handshake. Closes a connection if the
/// CAs or the revocation lists changed during the handshake, because it may no longer be trusted.
async fn admitted(handshakes: Option<&mut Handshakes>) -> AdmittedConnection {
    if let Some(Handshakes { completed, tls, .. }) = handshakes {
        while let Some(admitted) = completed.recv().await {
            if !tls.has_trust_changed_since(admitted.generation) {
                return admitted;
            }
        }
    }
    pending().await
}

impl AdmittedConnection {
    fn into_socket(self, threads: &ConnectionThreads) -> io::Result<Socket> {
        let Self { stream, tls, remote, slot, .. } = self;
        let thread = threads.choose();
        let _entered = thread.as_ref().map(|thread| thread.runtime().enter());
        let socket = match tls {
            Some(mut tls) => {
                tls.get_mut().attach(stream)?;
                Socket::secured(*tls)
            }
            None => Socket::new(TcpStream::from_std(stream)?)?,
        };
        Ok(socket.accepted(remote, slot, thread.clone()))
    }
}

impl Handshakes {
    fn start(tls: Arc<NodeTls>, role: PortRole, limit: Arc<ConnectionLimit>) -> Self {
        let capacity = Semaphore::MAX_PERMITS;
        let (requests, connections) = channel(capacity);
        let (completed_sender, completed) = channel(capacity);
        let handshakes = Self { requests, completed, tls: Arc::clone(&tls) };
        let thread = thread::Builder::new().name(format!("tls {}", role.whom()));
        let started = thread.spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            match runtime {
                Ok(runtime) => {
                    runtime.block_on(run_handshakes(
                        connections,
                        completed_sender,
                        &tls,
                        role,
                        &limit,
                    ));
                }
                Err(error) => {
                    fatal::exit(&error, format_args!("cannot start the TLS thread: {error}"))
                }
            }
        });
        if let Err(error) = started {
            fatal::exit(&error, format_args!("cannot start the TLS thread: {error}"));
        }
        handshakes
    }
}

/// Performs a port's handshakes until it is closed.
async fn run_handshakes(
    mut connections: Receiver<PendingConnection>,
    completed: Sender<AdmittedConnection>,
    tls: &Arc<NodeTls>,
    role: PortRole,
    limit: &Arc<ConnectionLimit>,
) {
    let throttle = Arc::new(LogThrottle::default());
    let mut tasks = JoinSet::new();
    loop {
        let connection = tokio::select! {
            connection = connections.recv() => connection,
            Some(_ended) = tasks.join_next() => continue,
        };
        let Some(connection) = connection else { return };
        let tls = Arc::clone(tls);
        let completed = completed.clone();
        let throttle = Arc::clone(&throttle);
        let limit = Arc::clone(limit);
        tasks.spawn(async move {
            let address = connection.address;
            let reason = match timeout(HANDSHAKE_TIMEOUT, admit(&tls, role, connection)).await {
                // If the channel is closed, the node is stopping.
                Ok(Ok(admitted)) => {
                    drop(completed.send(admitted).await);
                    return;
                }
                // No warning: peers and proxies probe a port by connecting and disconnecting. This
                // also covers evicted connections.
                Ok(Err(TlsError::Lost(_))) => {
                    limit.count_silent();
                    return;
                }
                Ok(Err(error)) => error.to_string(),
                Err(_elapsed) => "the handshake timed out".to_owned(),
            };
            limit.count_untrusted();
            if throttle.allows(address.ip()) {
                tracing::warn!(whom = role.whom(), %address, why = reason, "refused a connection");
            }
        });
    }
}

async fn admit(
    tls: &NodeTls,
    role: PortRole,
    connection: PendingConnection,
) -> Result<AdmittedConnection, TlsError> {
    let PendingConnection { stream, address, mut slot } = connection;
    let stream = TcpStream::from_std(stream)?;
    let address = Some(address);
    let generation = tls.generation();
    let is_handshake = first_byte(&stream, &slot).await? == TLS_HANDSHAKE;
    if is_handshake {
        slot.record_handshake();
    } else if tls.is_optional() {
        let remote = Remote { address, role, generation, ..Remote::default() };
        return Ok(AdmittedConnection {
            stream: stream.into_std()?,
            tls: None,
            remote,
            slot,
            generation,
        });
    }
    let (mut secured, certificate) = tokio::select! {
        biased;
        accepted = tls.accept(Socket::prepared(stream)?, role) => accepted?,
        () = slot.evicted() => return Err(TlsError::Lost(io::ErrorKind::TimedOut.into())),
    };
    if certificate.is_some() {
        slot.mark_active();
    }
    let certificate = certificate.map(Arc::new);
    let remote = Remote { address, certificate, role, generation, ..Remote::default() };
    let stream = secured.get_mut().detach()?;
    Ok(AdmittedConnection { stream, tls: Some(Box::new(secured)), remote, slot, generation })
}

/// Peeks at the first byte. Fails if the connection is evicted before it arrives.
async fn first_byte(stream: &TcpStream, slot: &ConnectionSlot) -> io::Result<u8> {
    let mut first = [0];
    tokio::select! {
        biased;
        peeked = stream.peek(&mut first) => peeked?,
        // With many new connections, the runtime may not have polled this socket yet.
        () = slot.evicted() => recv(stream, &mut first, RecvFlags::PEEK)?.0,
    };
    Ok(first[0])
}
