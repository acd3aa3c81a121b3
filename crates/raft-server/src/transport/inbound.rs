//! Accepts peer streams, verifies their senders, and passes their messages to the event loop.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use prost::Message as _;
use raft_api::convert::{extensions_of, from_frame};
use raft_api::pb::{self, Reason};
use raft_core::pack::BytesArena;
use raft_core::{Extension, Message, NodeId, Place, Speaker, Verdict};
use raft_rpc::BidiStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::address_book::{ObservedAddress, SharedAddressBook};
use super::fence::{FencedStream, PeerFence};
use super::greeting::{PeerProcess, ProbeResponse, probe};
use super::security::{PeerProof, Remote, Security};
use super::{LocalNode, Peers};
use crate::logging::throttle::LogThrottle;
use crate::program;

/// The timeout for a peer's first frame.
const FIRST_FRAME_TIMEOUT: Duration = Duration::from_secs(10);

/// The minimum interval between progress reports for an incomplete frame.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(10);

/// What a peer's stream passes to the event loop.
#[derive(Debug)]
pub(crate) enum PeerInput {
    /// The contents of a frame.
    Messages(Vec<Message>, Vec<Extension>),
    /// More bytes of an incomplete frame have arrived from this peer.
    Partial(NodeId),
}

/// Receives untrusted messages from peers.
///
/// A stream is closed if a frame is not from another node in this cluster, or not addressed to this
/// node. An undecodable frame is dropped. Both are counted.
#[derive(Clone, Debug)]
pub(crate) struct Inbound {
    me: LocalNode,
    address_book: Arc<SharedAddressBook>,
    peers: Peers,
    fence: PeerFence,
    event_loop: mpsc::Sender<PeerInput>,
    counters: Arc<InboundCounters>,
    /// Rate-limits logging of rejected streams.
    log_throttle: Arc<LogThrottle<(Option<IpAddr>, Option<NodeId>)>>,
}

/// The sender of a stream.
struct Caller {
    fence_guard: FencedStream,
    process: PeerProcess,
}

/// Why a peer's stream was rejected. Sent to the peer in the final notice.
#[derive(Debug, Default)]
struct PeerStreamError {
    reason: String,
    /// The address of another process that is already running with the caller's node ID. Empty for
    /// other errors.
    in_use_at: String,
}

/// Counts of rejected streams and undecodable frames since startup.
#[derive(Debug, Default)]
pub(crate) struct InboundCounters {
    refused: AtomicU64,
    unreadable: AtomicU64,
}

impl Inbound {
    /// Creates a receiver that passes messages to the event loop.
    pub(crate) fn new(
        me: LocalNode,
        address_book: Arc<SharedAddressBook>,
        peers: Peers,
        fence: PeerFence,
        event_loop: mpsc::Sender<PeerInput>,
    ) -> Self {
        Self {
            me,
            address_book,
            peers,
            fence,
            event_loop,
            counters: Arc::default(),
            log_throttle: Arc::default(),
        }
    }

    /// Counts of rejected streams and undecodable frames since startup.
    pub(crate) fn counters(&self) -> Arc<InboundCounters> {
        Arc::clone(&self.counters)
    }

    /// The certificates of this node.
    pub(crate) fn security(&self) -> &Security {
        &self.me.security
    }

    /// Rejects a process whose certificate does not belong to a node.
    pub(crate) fn permit(&self, remote: &Remote) -> Result<(), Status> {
        self.me.security.check_node(remote).map_err(|reason| {
            self.counters.refused.fetch_add(1, Ordering::Relaxed);
            if self.log_throttle.allows((remote.ip(), None)) {
                let node = self.me.id;
                let address = remote.ip().map(tracing::field::display);
                tracing::warn!(%node, address, why = reason, "refused a connection to the peer port");
            }
            Reason::PeerPort.attach(Status::permission_denied(reason))
        })
    }

    /// Announces this node to the caller, and receives messages until the stream is closed,
    /// rejected or cancelled.
    pub(crate) async fn receive(
        self,
        mut stream: BidiStream,
        remote: Remote,
        stop: CancellationToken,
    ) {
        stream.put(&self.greeting());
        if stream.flush().await.is_ok() {
            let received = stop.run_until_cancelled(self.receive_from(&mut stream, &remote)).await;
            if let Some(last_notice) = received.flatten() {
                stream.put(&last_notice);
            }
            stream.finish(Ok(())).await;
        }
    }

    async fn receive_from(
        &self,
        stream: &mut BidiStream,
        remote: &Remote,
    ) -> Option<pb::PeerNotice> {
        let mut caller = None;
        let mut arena = BytesArena::default();
        // A stream that never sends a frame would hold a slot that other peers need.
        let mut next = timeout(FIRST_FRAME_TIMEOUT, stream.message()).await.ok().flatten();
        while let Some(message) = next {
            let decoded = message.and_then(|message| {
                pb::PeerFrame::decode(message).map_err(|error| Status::internal(error.to_string()))
            });
            let frame = match decoded {
                Ok(frame) => frame,
                Err(status) => {
                    self.on_stream_error(&status);
                    return None;
                }
            };
            if let Err(rejection) = self.admit(&frame, &mut caller, remote).await {
                self.counters.refused.fetch_add(1, Ordering::Relaxed);
                self.log_rejection(&frame, remote.ip(), &rejection.reason);
                return Some(self.rejection_notice(rejection));
            }
            let from = NodeId(frame.from);
            if is_announcement(&frame) {
                self.me.identity.set_peer_has_watchers(from, frame.has_watchers);
            }
            let extensions = extensions_of(&frame);
            match from_frame(frame, &mut arena) {
                Ok(messages) if messages.is_empty() && extensions.is_empty() => (),
                Ok(messages) => {
                    // If the channel is closed, the node is stopping.
                    self.event_loop.send(PeerInput::Messages(messages, extensions)).await.ok()?;
                }
                Err(error) => {
                    let before = self.counters.unreadable.fetch_add(1, Ordering::Relaxed);
                    if before == 0 {
                        tracing::warn!(node = %self.me.id, %from, %error, "dropped an undecodable message");
                    }
                }
            }
            next = self.next_frame(stream, from, remote).await;
        }
        None
    }

    /// Waits for the next frame, and reports its progress if it arrives slowly. The event loop then
    /// knows that the peer is alive. The peer gets an empty notice, because its keepalive ping is
    /// queued behind the frame.
    async fn next_frame(
        &self,
        stream: &mut BidiStream,
        from: NodeId,
        remote: &Remote,
    ) -> Option<Result<Bytes, Status>> {
        let mut reported_at = None;
        loop {
            tokio::select! {
                biased;
                frame = stream.message() => return frame,
                () = remote.bulk_reads.next() => (),
            }
            let now = Instant::now();
            if PROGRESS_INTERVAL <= now - *reported_at.get_or_insert(now) {
                reported_at = Some(now);
                // Neither report may block the stream. If one is dropped, the next replaces it.
                drop(self.event_loop.try_send(PeerInput::Partial(from)));
                if stream.unsent() == 0 {
                    stream.put(&pb::PeerNotice::default());
                }
                stream.flush().now_or_never();
            }
        }
    }

    /// Decides whether a frame is accepted. The first frame of a stream sets its `caller`.
    async fn admit(
        &self,
        frame: &pb::PeerFrame,
        caller: &mut Option<Caller>,
        remote: &Remote,
    ) -> Result<(), PeerStreamError> {
        let from = NodeId(frame.from);
        // A non-member or a learner may have the data that this node has lost: see `start::claims`.
        // Record its address even if the checks below reject it.
        if let Some(contact) = &frame.contact
            && frame.cluster == self.me.cluster.0
            && (self.me.learners.contains(&from) || !self.address_book.members().contains(&from))
        {
            self.me.identity.claimant.send_replace(contact.peer.clone());
        }
        self.check_frame_header(frame)?;

        let sender = PeerProcess::from(frame);
        let Some(Caller { fence_guard, process }) = caller else {
            // This is the first frame of the stream.
            self.check_certificate(frame, sender.speaker, remote).await?;
            self.me.check_caller(from, &sender)?;
            self.me.check_state_machine(from, &frame.machine)?;
            let fence_guard = self.begin(frame, sender.speaker).await?;
            if let Some(contact) = &frame.contact {
                self.address_book.record_announced(from, &contact.clone().into());
            }
            if let Some(ip) = remote.ip() {
                let Speaker { incarnation, process, .. } = sender.speaker;
                let observed = ObservedAddress { ip: ip.to_canonical(), incarnation, process };
                self.address_book.record_observed_address(from, observed);
            }
            self.me.identity.set_peer_versions(from, sender.versions);
            self.peers.wake_dialer(from);
            *caller = Some(Caller { fence_guard, process: sender });
            return Ok(());
        };

        if is_announcement(frame) {
            *process = sender;
        }
        // Either side may have learned the cluster ID or format version since the stream was
        // opened.
        self.me.check_caller(from, process)?;
        // Every frame names its node and its incarnation.
        if fence_guard.accepts(Speaker { process: process.speaker.process, ..sender.speaker }) {
            return Ok(());
        }
        let address = self.address_book.peer_addresses(from).into_iter().next().unwrap_or_default();
        Err(in_use_error(from, address))
    }

    /// Checks that the certificate of a connection belongs to the sender of its first frame.
    async fn check_certificate(
        &self,
        frame: &pb::PeerFrame,
        speaker: Speaker,
        remote: &Remote,
    ) -> Result<(), String> {
        let security = &self.me.security;
        let announced = frame.contact.as_ref().map_or("", |contact| contact.peer.as_str());
        let from = speaker.node;
        if security.check_peer(remote, from, announced, &self.address_book)? == PeerProof::Complete
        {
            return Ok(());
        }
        let probed = Box::pin(probe(&self.me, announced)).await;
        if probed
            .is_some_and(|probed| probed.cluster == self.me.cluster && probed.speaker == speaker)
        {
            return Ok(());
        }
        Err(format!("{from} is unknown here, and does not respond at its announced address"))
    }

    /// Decides whether to accept a new stream. Only one process may act as a given member, and its
    /// address must be in the log or in the cluster file.
    async fn begin(
        &self,
        frame: &pb::PeerFrame,
        speaker: Speaker,
    ) -> Result<FencedStream, PeerStreamError> {
        let from = NodeId(frame.from);
        let announced = frame.contact.as_ref().map_or("", |contact| contact.peer.as_str());
        let mut location = self.address_book.classify_address(from, announced);
        if let Some(fence_guard) = self.fence.begin(speaker, location) {
            return Ok(fence_guard);
        }
        let mut probed = self.find_member(speaker, location).await;
        if probed.is_none()
            && location == Place::Elsewhere
            && self.address_book.adopt_address_from_file(from, announced).await
        {
            location = Place::Expected;
            probed = self.find_member(speaker, location).await;
        }
        let responding_process = probed.as_ref().map(|probed| probed.speaker.process);
        self.fence.settle(speaker, location, responding_process).map_err(|verdict| {
            let expected = self.address_book.peer_addresses(from).join(" or ");
            match verdict {
                Verdict::Misplaced => wrong_address_error(from, &expected, announced),
                // `Heard` means accepted, so `settle` never returns it as an error.
                Verdict::InUse | Verdict::Heard => {
                    in_use_error(from, probed.map_or(expected, |probed| probed.address.to_string()))
                }
            }
        })
    }

    /// Finds the process at a member's address that has the incarnation of `speaker`.
    async fn find_member(&self, speaker: Speaker, location: Place) -> Option<ProbeResponse> {
        for address in self.address_book.peer_addresses(speaker.node) {
            let probing = Box::pin(probe(&self.me, &address));
            let probed = match location {
                // A restarted member need not wait for slow DNS: it is accepted as soon as the
                // streams of its previous process have closed.
                Place::Expected => timeout(self.me.probe_timeout(), probing).await.ok().flatten(),
                Place::Elsewhere => probing.await,
            };
            let probed = probed.filter(|probed| {
                probed.cluster == self.me.cluster
                    && probed.speaker.node == speaker.node
                    && probed.speaker.incarnation == speaker.incarnation
            });
            if probed.is_some() {
                return probed;
            }
        }
        None
    }

    /// Logs a rejected stream. This is rate-limited, because a rejected node keeps redialling.
    fn log_rejection(&self, frame: &pb::PeerFrame, remote: Option<IpAddr>, reason: &str) {
        let address = remote.map_or_else(String::new, |remote| remote.to_string());
        // Several nodes may share an address. Ignore the ID that an unknown node claims.
        let peer = Some(NodeId(frame.from)).filter(|&peer| self.address_book.contains(peer));
        if self.log_throttle.allows((remote, peer)) {
            let node = self.me.id;
            let from = frame.from;
            tracing::warn!(%node, from, %address, why = reason, "refused a connection from a peer");
        }
    }

    /// Counts a stream that ended because of an invalid frame. Other errors mean that the
    /// connection broke.
    fn on_stream_error(&self, status: &Status) {
        if status.code() == tonic::Code::Internal
            || status.metadata().contains_key(raft_rpc::TOO_LARGE)
        {
            self.counters.unreadable.fetch_add(1, Ordering::Relaxed);
        }
        tracing::debug!(node = %self.me.id, why = status.message(), "lost a connection from a peer");
    }

    fn check_frame_header(&self, frame: &pb::PeerFrame) -> Result<(), String> {
        let me = &self.me;
        if frame.cluster != me.cluster.0 {
            return Err(format!("{} belongs to another cluster", me.id));
        }
        if frame.to != me.id.0 {
            return Err(format!("this is {}, not {}", me.id, NodeId(frame.to)));
        }
        // Membership is checked by the core, because a node waiting to be added has no member list
        // yet.
        if frame.from == me.id.0 || frame.from == 0 {
            return Err(format!("{} has no peer {}", me.id, NodeId(frame.from)));
        }
        Ok(())
    }

    /// The hello message that starts a stream. If this process may be using a cloned data
    /// directory, the message includes this node's configured address, which stops the caller from
    /// accepting it at a fallback address.
    fn greeting(&self) -> pb::PeerNotice {
        let in_use_at = if self.me.may_be_copy() {
            self.address_book.peer_addresses(self.me.id).into_iter().next().unwrap_or_default()
        } else {
            String::new()
        };
        pb::PeerNotice { in_use_at, ..self.me.greeting() }
    }

    fn rejection_notice(&self, error: PeerStreamError) -> pb::PeerNotice {
        pb::PeerNotice { refusal: error.reason, in_use_at: error.in_use_at, ..self.me.greeting() }
    }
}

impl From<String> for PeerStreamError {
    fn from(reason: String) -> Self {
        Self { reason, in_use_at: String::new() }
    }
}

/// Whether a frame describes its sender's process. A peer does so in its first frame and after a
/// change.
fn is_announcement(frame: &pb::PeerFrame) -> bool {
    frame.process != 0
}

fn in_use_error(node: NodeId, address: String) -> PeerStreamError {
    let reason = format!(
        "another process is running as {node} at {address}, and one of the two has a copy of the \
         data directory. To use a copy, create a new cluster from it with `{} recover`",
        program::name()
    );
    PeerStreamError { reason, in_use_at: address }
}

fn wrong_address_error(node: NodeId, expected: &str, announced: &str) -> PeerStreamError {
    let reason = format!(
        "{node} is expected at {expected}, but this process has the address {announced}. If \
         {node} has moved, run `raft-client set-config --file FILE`. If this process has a copy \
         of its data directory, create a new cluster from it with `{} recover`",
        program::name()
    );
    reason.into()
}

impl InboundCounters {
    /// Number of streams rejected because of their sender.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// Number of frames that could not be decoded.
    pub(crate) fn unreadable(&self) -> u64 {
        self.unreadable.load(Ordering::Relaxed)
    }
}
