//! Dials each peer, verifies its identity and sends it messages. Reconnects with exponential
//! backoff and jitter.

mod handshake;
mod stream;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::future::{pending, poll_fn};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use raft_api::NodeAddresses;
use raft_api::pb::{LinkError, LinkState};
use raft_core::NodeId;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use self::stream::{AnnouncedState, OutboundStream};
use super::address_book::{AddressBook, SharedAddressBook};
use super::exit_probe::detect_exit;
use super::fence::PeerFence;
use super::greeting::PeerProcess;
use super::outbox::Outbox;
use super::resolver::Resolver;
use super::{LocalNode, Peers};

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

/// How long to keep dialling a peer after its removal or the last message for it, such as its
/// removal notice. Dialling resumes if the peer connects.
const REMOVED_PEER_LINGER: Duration = Duration::from_secs(3);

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
            let trust_changed = self.me.security.trust_changed();
            let broken = tokio::select! {
                broken = self.stream() => broken,
                // The peer must be verified again. That is no fault of the link.
                () = trust_changed => {
                    self.outbox.close();
                    continue;
                }
            };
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
    /// event loop and returns true.
    ///
    /// Only the IP address of that connection is probed. The peer may never have listened at its
    /// name's other addresses, and a DNS lookup would delay the failover.
    async fn probe_exit(&self, remote: SocketAddr) -> bool {
        let connect = || TcpStream::connect(remote);
        let Some(error) = detect_exit(self.me.connect_timeout, connect).await else { return false };
        tracing::debug!(node = %self.me.id, peer = %self.peer, %error, "the peer's process has exited");
        if self.peer_exits.try_send(self.peer).is_err() {
            // The event loop is busy, and will notice the missing heartbeats instead.
            tracing::debug!(node = %self.me.id, peer = %self.peer, "could not notify the busy event loop that the peer has exited");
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
            Ok((stream, greeting)) => {
                let process = PeerProcess::from(&greeting);
                (stream, process, self.fence.register_dialled(process.speaker))
            }
            Err(broken) => match self.try_fallback_address().await {
                Some(accepted) => accepted,
                None => return broken,
            },
        };
        // The DNS results will be stale by the time this stream ends.
        self.resolver = Resolver::default();
        let batches = self.outbox.begin();
        self.me.identity.set_peer_versions(self.peer, process.versions);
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
