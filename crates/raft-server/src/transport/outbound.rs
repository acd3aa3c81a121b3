//! Dials each peer, verifies its identity and sends it messages. Reconnects with exponential
//! backoff and jitter.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::future::{pending, poll_fn};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::StreamExt as _;
use raft_api::convert::OutgoingFrame;
use raft_api::diagnostics::{LinkError, LinkState};
use raft_api::{NodeAddresses, pb};
use raft_core::{NodeId, Place};
use raft_replica::Reachability;
use raft_rpc::dial::{self, DialError};
use raft_rpc::tls::TlsError;
use raft_rpc::{BidiStream, Disconnected};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use super::address_book::{AddressBook, SharedAddressBook};
use super::exit_probe::detect_exit;
use super::fence::{FencedStream, PeerFence};
use super::greeting::{next_notice, open, poll_notice, speaker};
use super::outbox::{Batches, Outbox};
use super::resolver::Resolver;
use super::with_sender::WithSender;
use super::{LocalNode, Peers};
use crate::identity::Versions;

/// Keeps a stream open to every node in the address book.
pub(crate) struct DialerManager {
    pub(crate) me: LocalNode,
    /// The addresses of this node, which it announces to its peers because they may not know them.
    pub(crate) contact: NodeAddresses,
    pub(crate) address_book: Arc<SharedAddressBook>,
    pub(crate) peers: Peers,
    pub(crate) fence: PeerFence,
    pub(crate) frame_bytes_max: usize,
    /// Notified when a peer process exits.
    pub(crate) peer_exits: mpsc::Sender<NodeId>,
    /// The address at which a peer reports another process with this node's ID.
    pub(crate) suspected_duplicate: watch::Sender<String>,
}

/// Keeps the stream to a single peer open.
#[derive(Debug)]
struct Dialer {
    me: LocalNode,
    contact: NodeAddresses,
    peer: NodeId,
    address_book: watch::Receiver<AddressBook>,
    /// The address at which the peer is dialled, as host:port.
    address: String,
    resolver: Resolver,
    /// The IP address of the last established connection.
    remote: Option<SocketAddr>,
    outbox: Arc<Outbox>,
    fence: PeerFence,
    frame_bytes_max: usize,
    peer_exits: mpsc::Sender<NodeId>,
    suspected_duplicate: watch::Sender<String>,
    /// The last error logged for each address. Cleared once a stream is established.
    logged_errors: BTreeMap<String, String>,
    /// Whether the peer accepted the last connection, but rejected the stream.
    was_rejected: bool,
}

/// Why a stream ended or could not be opened.
#[derive(Debug, PartialEq, Eq)]
enum StreamEnd {
    /// Nothing is responding at the address.
    Unreachable(String),
    /// Another node is at the address, or the peer rejects this node. Only an operator can fix
    /// that.
    Rejected(String),
    /// The peer already knows another process with this node's ID. After a restart, this is
    /// transient.
    InUse { reason: String, at: String },
    /// An established stream broke.
    Lost(String),
    /// The peer is not a member, and this node has no more messages for it.
    Idle,
}

/// A peer that does not complete the handshake within this time is considered unresponsive
/// ([`Reachability::Silent`]). A node with an empty log must detect a hung peer before concluding
/// that it is not running, so this time does not grow with the election timeout.
const SILENCE_THRESHOLD: Duration = Duration::from_secs(2);

/// How long to keep dialling a peer after its removal or the last message for it, such as its
/// removal notice. Dialling resumes if the peer connects.
const REMOVED_PEER_LINGER: Duration = Duration::from_secs(3);

/// The send buffer limit for a peer that is not reading. Further messages wait in the outbox.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// The bounds of the reconnect backoff, which doubles with each attempt.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
pub(super) const BACKOFF_MAX: Duration = Duration::from_millis(500);

/// The backoff after a rejection.
const BACKOFF_REJECTED: Duration = Duration::from_secs(5);

impl DialerManager {
    /// Runs until the process exits.
    pub(crate) async fn run(self) {
        let mut address_book = self.address_book.watch();
        let mut known = BTreeSet::from([self.me.id]);
        let mut dialers = JoinSet::new();
        if !self.me.may_be_copy() {
            let address_book = Arc::clone(&self.address_book);
            dialers.spawn(async move { address_book.persist_observed_addresses().await });
        }
        loop {
            let ids: Vec<NodeId> = address_book.borrow_and_update().ids().collect();
            for peer in ids.into_iter().filter(|&id| known.insert(id)) {
                let dialer = Dialer {
                    me: self.me.clone(),
                    contact: self.contact.clone(),
                    peer,
                    address_book: self.address_book.watch(),
                    address: String::new(),
                    resolver: Resolver::default(),
                    remote: None,
                    outbox: self.peers.outbox(peer),
                    fence: self.fence.clone(),
                    frame_bytes_max: self.frame_bytes_max,
                    peer_exits: self.peer_exits.clone(),
                    suspected_duplicate: self.suspected_duplicate.clone(),
                    logged_errors: BTreeMap::new(),
                    was_rejected: false,
                };
                dialers.spawn(dialer.run());
            }
            if address_book.changed().await.is_err() {
                return; // The node is stopping.
            }
        }
    }
}

impl Dialer {
    /// Keeps the stream open as long as the peer is a member or this node has messages for it.
    async fn run(mut self) {
        let mut backoff = BACKOFF_MIN;
        let mut last_needed_at = Some(Instant::now());
        // The address of the last broken stream, if its port was still open at the time. On a busy
        // machine, a killed process can take a while to close all its sockets.
        let mut last_lost_address = None;
        for attempt in 0_usize.. {
            self.wait_until_needed(&mut last_needed_at).await;
            self.choose_address(attempt);
            let broken = self.stream().await;
            self.outbox.close();
            self.report_stream_end(&broken);
            let mismatch = match &broken {
                StreamEnd::Rejected(reason) => Some(format!("{reason} (at {})", self.address)),
                _ => None,
            };
            self.me.identity.set_mismatch(self.peer, mismatch);

            let maybe_exited_at = last_lost_address.take();
            let delay = match broken {
                StreamEnd::Lost(_) => {
                    backoff = BACKOFF_MIN;
                    if let Some(remote) = self.remote
                        && !self.probe_exit(remote).await
                    {
                        last_lost_address = Some(remote);
                    }
                    backoff
                }
                StreamEnd::Unreachable(_) => {
                    if let Some(remote) = maybe_exited_at {
                        self.probe_exit(remote).await;
                    }
                    backoff = (backoff * 2).min(BACKOFF_MAX);
                    backoff
                }
                StreamEnd::InUse { at, .. } => {
                    self.suspected_duplicate.send_replace(at);
                    BACKOFF_MAX
                }
                StreamEnd::Rejected(_) => BACKOFF_REJECTED,
                StreamEnd::Idle => {
                    last_needed_at = None;
                    continue;
                }
            };
            tokio::select! {
                () = sleep(delay.mul_f64(rand::random_range(0.5..1.0))) => (),
                () = self.outbox.wait_for_peer(), if delay <= BACKOFF_MAX => {
                    // The peer is running, so its port will accept connections soon.
                    backoff = BACKOFF_MIN;
                    last_needed_at = Some(Instant::now());
                }
                Ok(()) = self.address_book.changed() => (),
            }
        }
    }

    /// Waits while the peer is not a member and there are no messages for it. `last_needed_at` is
    /// when the connection was last needed.
    async fn wait_until_needed(&mut self, last_needed_at: &mut Option<Instant>) {
        loop {
            if self.address_book.borrow_and_update().is_member(self.peer) {
                *last_needed_at = Some(Instant::now());
            }
            if last_needed_at.is_some_and(|at| at.elapsed() < REMOVED_PEER_LINGER) {
                return;
            }
            tokio::select! {
                () = self.outbox.needed() => *last_needed_at = Some(Instant::now()),
                changed = self.address_book.changed() => if changed.is_err() { pending().await },
            }
        }
    }

    /// Waits until the peer is not a member and there have been no messages for it for some time.
    async fn wait_until_idle(&self) {
        let mut address_book = self.address_book.clone();
        loop {
            let pushed = self.outbox.pushed();
            sleep(REMOVED_PEER_LINGER).await;
            if self.outbox.pushed() == pushed
                && !address_book.borrow_and_update().is_member(self.peer)
            {
                return;
            }
        }
    }

    /// Selects the address for this attempt, round-robin.
    fn choose_address(&mut self, attempt: usize) {
        let addresses = self.address_book.borrow_and_update().peer_addresses(self.peer);
        self.resolver.retain(&addresses);
        let position = attempt.checked_rem(addresses.len()).unwrap_or_default();
        self.address = addresses.into_iter().nth(position).unwrap_or_default();
    }

    /// Probes whether the peer's process has exited after a broken connection. If so, notifies the
    /// driver and returns true.
    ///
    /// Only the IP address of that connection is probed. The peer may never have listened at its
    /// name's other addresses, and a DNS lookup would delay the failover.
    async fn probe_exit(&self, remote: SocketAddr) -> bool {
        let connect = || TcpStream::connect(remote);
        let Some(error) = detect_exit(self.me.connect_timeout, connect).await else { return false };
        tracing::debug!(node = %self.me.id, peer = %self.peer, %error, "the peer's process has exited");
        if self.peer_exits.try_send(self.peer).is_err() {
            // The driver is busy, and will notice the missing heartbeats instead.
            tracing::debug!(node = %self.me.id, peer = %self.peer, "could not notify the busy driver that the peer has exited");
        }
        true
    }

    /// Records why a stream ended. Also logs it, but not the same reason twice in a row.
    fn report_stream_end(&mut self, broken: &StreamEnd) {
        let (StreamEnd::Unreachable(reason)
        | StreamEnd::Rejected(reason)
        | StreamEnd::InUse { reason, .. }
        | StreamEnd::Lost(reason)) = broken
        else {
            tracing::info!(node = %self.me.id, peer = %self.peer, "closed an idle connection to a node that is not a known member");
            return;
        };
        let state = match broken {
            StreamEnd::Lost(_) => LinkState::Interrupted,
            _ => LinkState::Down,
        };
        self.outbox.record_error(LinkError::new(self.peer.0, state, &self.address, reason));
        self.was_rejected = matches!(broken, StreamEnd::Rejected(_) | StreamEnd::InUse { .. });
        if self.logged_errors.get(&self.address) == Some(reason) {
            return;
        }
        let node = self.me.id;
        let peer = self.peer;
        let address = self.address.as_str();
        match broken {
            StreamEnd::Unreachable(_) => {
                tracing::info!(%node, %peer, %address, why = reason, "could not connect to peer");
            }
            StreamEnd::Lost(_) => {
                tracing::info!(%node, %peer, %address, why = reason, "lost connection to peer");
            }
            _ => tracing::warn!(%node, %peer, %address, why = reason, "connection rejected"),
        }
        self.logged_errors.insert(self.address.clone(), reason.clone());
    }

    /// Opens a stream and uses it until it ends.
    async fn stream(&mut self) -> StreamEnd {
        self.outbox.clear_refused();
        let address = self.address.clone();
        let (mut stream, process, fence_guard) = match self.handshake(&address).await {
            Ok((stream, WithSender { message, process, .. })) => {
                (stream, process.clone(), self.fence.register_dialled(speaker(&message, &process)))
            }
            Err(broken) => match self.try_fallback_address().await {
                Some(accepted) => accepted,
                None => return broken,
            },
        };
        // The DNS results will be stale by the time this stream ends.
        self.resolver = Resolver::default();
        let batches = self.outbox.begin();
        self.me.identity.set_peer_versions(self.peer, Versions::announced(&process));
        self.outbox.open();
        stream.put(&self.first_frame());
        let outbound = OutboundStream {
            stream,
            batches,
            me: self.me.clone(),
            peer: self.peer,
            fence_guard,
            process,
            announced: AnnouncedState::from_node(&self.me),
        };
        self.send(outbound).await
    }

    /// Opens a TCP connection, and records what a failure shows about the peer.
    async fn connect(&self, address: &str) -> Result<TcpStream, DialError> {
        let resolved = self.resolver.resolve(address).await;
        self.outbox.set_resolving(self.resolver.is_waiting());
        let connected = match resolved {
            Ok(addresses) => dial::connect(&addresses, self.me.connect_timeout).await,
            Err(error) => Err(error),
        };
        match &connected {
            Err(error) if self.is_not_listening(error) => {
                self.outbox.set_reachability(Reachability::Refused);
            }
            // A timeout leaves reachability unchanged, because a paused process stops accepting
            // connections once its backlog is full.
            Err(error) if !error.is_timeout() => {
                self.outbox.set_reachability(Reachability::Unknown);
            }
            Ok(_) | Err(_) => (),
        }
        connected
    }

    /// Opens a stream to this address, and verifies the peer's identity.
    async fn handshake(
        &mut self,
        address: &str,
    ) -> Result<(BidiStream, WithSender<pb::PeerNotice>), StreamEnd> {
        let unreachable = |error: &dyn Error| StreamEnd::Unreachable(error.to_string());
        let stream = self.connect(address).await.map_err(|error| unreachable(&error))?;
        let remote = stream.peer_addr().map_err(|error| unreachable(&error))?;
        self.remote = Some(remote);

        // The peer is considered unresponsive only if its hello message times out. An accepted
        // connection alone proves nothing: a proxy accepts connections even if the process is down,
        // and then closes them.
        let mut reading = pin!(self.read_greeting(stream, address));
        let handshake_result = match timeout(SILENCE_THRESHOLD, &mut reading).await {
            Ok(handshake_result) => {
                self.outbox.set_reachability(Reachability::Unknown);
                Ok(handshake_result)
            }
            Err(_elapsed) => {
                self.outbox.set_reachability(Reachability::Silent);
                timeout(self.response_timeout().saturating_sub(SILENCE_THRESHOLD), reading).await
            }
        };
        let failed =
            |reason: &str| StreamEnd::Unreachable(format!("handshake with {remote}: {reason}"));
        let (mut stream, greeting) = match handshake_result {
            Ok(Err(StreamEnd::Unreachable(reason))) => return Err(failed(&reason)),
            Ok(result) => result?,
            Err(_elapsed) => return Err(failed("the peer did not identify itself in time")),
        };
        let Err(reason) = self.check_greeting(&greeting) else { return Ok((stream, greeting)) };

        let WithSender { message, process, .. } = &greeting;
        let identity_mismatch =
            message.node_id != self.peer.0 || self.me.has_other_cluster_id(process);
        if identity_mismatch && message.cluster == self.me.cluster.0 {
            // The peer may have restarted with an empty data directory, so send a frame to let it
            // know that this cluster exists. A running node rejects the frame, but a process that
            // has yet to bootstrap does not.
            stream.put(&self.first_frame());
            let response = async {
                stream.flush().await.ok()?;
                next_notice(&mut stream).await?.ok()
            };
            if let Ok(None) = timeout(self.response_timeout(), response).await {
                return Err(StreamEnd::Unreachable(reason));
            }
        }
        Err(StreamEnd::Rejected(reason))
    }

    /// How long to wait for the peer's hello message, including the TLS and HTTP/2 handshakes. Also
    /// how long to wait for the peer to reject a stream.
    fn response_timeout(&self) -> Duration {
        2 * self.me.connect_timeout
    }

    /// Opens a stream on a new connection and waits for the peer's hello message.
    async fn read_greeting(
        &self,
        stream: TcpStream,
        address: &str,
    ) -> Result<(BidiStream, WithSender<pb::PeerNotice>), StreamEnd> {
        let broken = |error: &(dyn Error + 'static)| match TlsError::find(error) {
            Some(refused) => StreamEnd::Rejected(refused.to_string()),
            None => StreamEnd::Unreachable(root_cause(error)),
        };
        let tls_verify_address = self.address_book.borrow().tls_verify_address(self.peer, address);
        let socket =
            self.me.security.secure(stream, address, Some((self.peer, &tls_verify_address))).await;
        let socket = socket.map_err(|error| broken(&error))?.counted(&self.outbox.traffic);
        let opened = open(socket, address, self.frame_bytes_max).await;
        let mut stream = opened.map_err(|error| broken(&*error))?;
        let reason = match next_notice(&mut stream).await {
            Some(Ok(greeting)) => return Ok((stream, greeting)),
            Some(Err(status)) => describe_status(&status),
            None => "the peer closed the connection before it identified itself".to_owned(),
        };
        Err(StreamEnd::Unreachable(reason))
    }

    /// Falls back to the IP address that the peer last connected from, when it is unreachable by
    /// host name.
    ///
    /// Only the configured host name is authoritative for a member. The process at the fallback
    /// address therefore never supersedes another, and is rejected if it may be using a cloned data
    /// directory.
    async fn try_fallback_address(
        &mut self,
    ) -> Option<(BidiStream, pb::PeerProcess, FencedStream)> {
        let (address, incarnation) =
            self.address_book.borrow().fallback_address(self.peer, &self.address)?;
        // A refused connection at a stale address says nothing about the peer.
        self.outbox.clear_refused();
        let (stream, WithSender { message, process, .. }) =
            self.handshake(&address.to_string()).await.ok()?;
        if message.incarnation != incarnation.0 {
            return None;
        }
        let may_be_copy = !process.in_use_at.is_empty();
        if may_be_copy {
            let reason = "the process there may be running on a copy";
            let address = address.to_string();
            if self.logged_errors.insert(address.clone(), reason.to_owned()).is_none() {
                tracing::warn!(node = %self.me.id, peer = %self.peer, address, why = reason, "connection rejected");
            }
            return None;
        }
        let fence_guard = self.fence.begin(speaker(&message, &process), Place::Expected)?;
        let name = std::mem::replace(&mut self.address, address.to_string());
        if !self.was_rejected {
            tracing::info!(node = %self.me.id, peer = %self.peer, name, %address, "the peer is unreachable by name: using the address that it connected from");
        }
        Some((stream, process, fence_guard))
    }

    /// Whether an error proves that the peer is not listening. A peer with several addresses may be
    /// listening on another one.
    fn is_not_listening(&self, error: &DialError) -> bool {
        let book = self.address_book.borrow();
        error.is_refused()
            && book.peer_addresses(self.peer).len() == 1
            && book.fallback_address(self.peer, &self.address).is_none()
    }

    /// Sends messages until the stream ends.
    async fn send(&mut self, mut outbound: OutboundStream) -> StreamEnd {
        if self.was_rejected {
            // A rejection arrives only after the handshake. The last attempt was rejected, so wait
            // before logging success, or every retry would log the same rejection again.
            let broken = poll_fn(|context| outbound.poll(context));
            if let Ok(broken) = timeout(self.response_timeout(), broken).await {
                return broken;
            }
        }
        self.logged_errors.clear();
        self.me.identity.set_mismatch(self.peer, None);
        tracing::info!(node = %self.me.id, peer = %self.peer, "connected to peer");
        tokio::select! {
            broken = poll_fn(|context| outbound.poll(context)) => broken,
            () = self.wait_until_idle() => StreamEnd::Idle,
        }
    }

    /// Returns a stream's first frame, which announces this node. It is sent immediately, because
    /// there may be no messages for a long time.
    fn first_frame(&self) -> WithSender<pb::PeerFrame> {
        let contact = Some(self.contact.clone().into());
        let message = pb::PeerFrame { contact, ..empty_frame(&self.me, self.peer) };
        self.me.with_sender(message)
    }

    /// Checks that the remote process is the dialled peer.
    fn check_greeting(
        &self,
        WithSender { message: greeting, process, machine, .. }: &WithSender<pb::PeerNotice>,
    ) -> Result<(), String> {
        if !greeting.refusal.is_empty() {
            return Err(greeting.refusal.clone());
        }
        if greeting.cluster != self.me.cluster.0 {
            return Err("the address belongs to a node of another cluster".to_owned());
        }
        if greeting.node_id != self.peer.0 {
            return Err(format!("the address belongs to {}", NodeId(greeting.node_id)));
        }
        self.me.check_state_machine(self.peer, machine)?;
        self.me.check_dialled_peer(self.peer, process)
    }
}

/// Returns a frame that only identifies its sender.
fn empty_frame(me: &LocalNode, to: NodeId) -> pb::PeerFrame {
    pb::PeerFrame {
        cluster: me.cluster.0,
        from: me.id.0,
        to: to.0,
        incarnation: me.incarnation.0,
        messages: Vec::new(),
        contact: None,
    }
}

/// An established outbound stream.
struct OutboundStream {
    stream: BidiStream,
    batches: Batches,
    me: LocalNode,
    peer: NodeId,
    /// Registers the remote process as the peer. Valid until another process supersedes it.
    fence_guard: FencedStream,
    process: pb::PeerProcess,
    /// The values last announced to the peer.
    announced: AnnouncedState,
}

/// The properties of this node that can change while a stream is open.
#[derive(Clone, Copy, PartialEq, Eq)]
struct AnnouncedState {
    cluster_id: u64,
    has_watchers: bool,
}

impl AnnouncedState {
    fn from_node(me: &LocalNode) -> Self {
        Self { cluster_id: me.identity.cluster_id(), has_watchers: me.identity.has_watchers() }
    }
}

impl OutboundStream {
    /// Sends messages until the stream closes. After its hello message, the peer only sends empty
    /// notices or a rejection.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<StreamEnd> {
        loop {
            while self.stream.unsent() < UNSENT_BYTES_MAX
                && let Poll::Ready(batch) = self.batches.poll_next_unpin(context)
            {
                let Some(batch) = batch else {
                    return Poll::Ready(StreamEnd::Lost("replaced by a new connection".to_owned()));
                };
                if let Err(broken) = self.check() {
                    return Poll::Ready(broken);
                }
                let frame = OutgoingFrame::new(batch);
                self.stream.put_with(frame.encoded_len(), |out| frame.encode(out));
            }
            let full = self.stream.unsent() >= UNSENT_BYTES_MAX;
            match self.stream.poll_flush(context) {
                Poll::Ready(Ok(())) if full => (),
                // After a disconnection, the loop below receives the reason.
                Poll::Ready(Ok(()) | Err(Disconnected)) | Poll::Pending => break,
            }
        }
        loop {
            return Poll::Ready(match ready!(poll_notice(&mut self.stream, context)) {
                Some(Ok(WithSender { message, .. })) if message.refusal.is_empty() => continue,
                Some(Ok(WithSender { message, process, .. })) if process.in_use_at.is_empty() => {
                    StreamEnd::Rejected(message.refusal)
                }
                Some(Ok(WithSender { message, process, .. })) => {
                    StreamEnd::InUse { reason: message.refusal, at: process.in_use_at }
                }
                None => StreamEnd::Lost("closed by the peer".to_owned()),
                Some(Err(status)) => StreamEnd::Lost(describe_status(&status)),
            });
        }
    }

    /// Checks before each batch that the remote process has not been superseded and supports the
    /// cluster's formats. Also sends any change to the [`AnnouncedState`].
    fn check(&mut self) -> Result<(), StreamEnd> {
        if !self.fence_guard.is_current() {
            return Err(StreamEnd::Lost("another process has taken over as the peer".to_owned()));
        }
        self.me.check_dialled_peer(self.peer, &self.process).map_err(StreamEnd::Rejected)?;
        let known = AnnouncedState::from_node(&self.me);
        if self.announced != known {
            self.announced = known;
            let message = empty_frame(&self.me, self.peer);
            self.stream.put(&self.me.with_sender(message));
        }
        Ok(())
    }
}

fn describe_status(status: &Status) -> String {
    match status.source() {
        Some(source) => root_cause(source),
        None => status.message().to_owned(),
    }
}

/// Returns the innermost cause of an error, because `connection refused` explains more than
/// `transport error`.
fn root_cause(error: &dyn Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
