//! Queues messages for a peer.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use futures_util::Stream;
use parking_lot::Mutex;
use raft_api::pb::{LinkError, LinkState};
use raft_core::{Body, Extension, Message, Term};
use tokio::sync::Notify;

use super::flapping::FlapDetector;
use super::socket::Traffic;
use crate::latency::LatencyBuckets;

/// The result of the last attempt to connect to a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reachability {
    /// The peer's process has accepted the connection, which is still open.
    Connected,
    /// The connection was refused, because no process is listening.
    Refused,
    /// The attempt is still in progress, or failed for another reason.
    #[default]
    Unknown,
}

/// A bounded, non-blocking send queue for one peer. If it is full or the peer is disconnected,
/// messages are dropped and counted. Raft retransmits the important ones.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    state: Mutex<OutboxState>,
    dropped: AtomicU64,
    /// The number of messages for this peer, including dropped messages.
    pushed: AtomicU64,
    /// Notified when a message from the peer arrives while there is no connection to it.
    wake_dialer: Notify,
    /// Notified when a message is dropped because there is no connection to the peer.
    missed: Notify,
    /// Why the last stream or connection attempt failed.
    last_error: Mutex<Option<LinkError>>,
    flaps: Mutex<FlapDetector>,
    /// Traffic on outbound connections to the peer.
    pub(super) traffic: Arc<Traffic>,
    /// Heartbeat round-trip times.
    pub(super) round_trips: LatencyBuckets,
}

#[derive(Debug, Default)]
struct OutboxState {
    messages: VecDeque<Message>,
    /// The size of the entries and snapshot chunks in `messages`.
    bytes: usize,
    /// They join the next batch, ahead of any queued bulk data.
    extensions: Vec<Extension>,
    /// The last PreVote request sent while disconnected. A starting node sends it before it has
    /// reached any peer, and would only retry after an election timeout.
    unsent_pre_vote: Option<Message>,
    /// The term and the round of the oldest heartbeat without a reply, and when it was queued.
    outstanding_heartbeat: Option<((Term, u64), Instant)>,
    /// Whether the peer is connected and accepted.
    open: bool,
    /// Incremented for each connection, so that an old connection's task cannot take a new one's
    /// messages.
    generation: u64,
    /// What the dialer knows about the peer's port while there is no connection.
    port: Reachability,
    /// The task to wake when a message is added.
    waker: Option<Waker>,
}

/// The maximum size of the queue. The protocol's flow control keeps the messages in flight to a
/// peer below it.
const MESSAGES_MAX: usize = 4096;
const BYTES_MAX: usize = 64 << 20;
const EXTENSIONS_MAX: usize = 256;

/// The maximum size of a batch, although a single message may be larger. A batch fits in one HTTP/2
/// frame, so the peer need not reassemble it.
const BATCH_BYTES_MAX: usize = 768 << 10;

/// The approximate size of a message without entries and snapshot chunks.
const MESSAGE_OVERHEAD: usize = 64;

/// The messages for one connection, in batches of limited size. Each batch contains the messages
/// that were added since the previous batch.
#[derive(Debug)]
pub(crate) struct Batches {
    outbox: Arc<Outbox>,
    generation: u64,
}

/// The contents of one frame.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    pub(super) messages: Vec<Message>,
    pub(super) extensions: Vec<Extension>,
}

impl Outbox {
    /// Queues a message, or drops it. Returns whether it was queued.
    pub(crate) fn push(&self, message: Message) -> bool {
        let cost = cost(&message);
        self.pushed.fetch_add(1, Ordering::Relaxed);
        let mut state = self.state.lock();
        let full = state.messages.len() >= MESSAGES_MAX || state.bytes + cost > BYTES_MAX;
        if !state.open || full {
            if !state.open {
                self.missed.notify_one();
                if matches!(message.body, Body::PreVote(_)) {
                    state.unsent_pre_vote = Some(message);
                    return false;
                }
            }
            drop(state);
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return false;
        }
        if let Body::Heartbeat(heartbeat) = &message.body {
            state
                .outstanding_heartbeat
                .get_or_insert_with(|| ((message.term, heartbeat.round), Instant::now()));
        }
        state.bytes += cost;
        state.messages.push_back(message);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
        true
    }

    /// Queues an extension, or drops it. The protocol does not depend on it, so it is not counted.
    pub(crate) fn push_extension(&self, extension: Extension) {
        let mut state = self.state.lock();
        if !state.open || state.extensions.len() >= EXTENSIONS_MAX {
            return;
        }
        state.extensions.push(extension);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Starts a new connection. Drops the previous connection's messages and accepts none until
    /// [`Outbox::open`].
    pub(crate) fn begin(self: &Arc<Self>) -> Batches {
        let generation = self.reset();
        Batches { outbox: Arc::clone(self), generation }
    }

    /// Starts accepting messages once the peer is connected and verified.
    pub(crate) fn open(&self) {
        let mut state = self.state.lock();
        state.open = true;
        state.port = Reachability::Unknown;
        state.outstanding_heartbeat = None;
        let unsent_pre_vote = state.unsent_pre_vote.take();
        drop(state);
        if let Some(unsent_pre_vote) = unsent_pre_vote {
            self.push(unsent_pre_vote);
        }
    }

    /// Drops the pending PreVote request.
    pub(super) fn withdraw_pre_vote(&self) {
        self.state.lock().unsent_pre_vote = None;
    }

    /// Records the round trip if this reply matches the oldest outstanding heartbeat. A reply to a
    /// later one means that the oldest was lost, so its sample is discarded.
    pub(super) fn record_reply(&self, term: Term, round: u64) {
        let acknowledged = (term, round);
        let mut state = self.state.lock();
        if let Some((sent, at)) =
            state.outstanding_heartbeat.take_if(|(sent, _)| *sent <= acknowledged)
            && sent == acknowledged
        {
            self.round_trips.add(at.elapsed(), 1);
        }
    }

    /// Closes the connection and drops its messages.
    pub(crate) fn close(&self) {
        self.reset();
    }

    /// Signals that a message arrived from the peer. It is evidently reachable, so the dialer can
    /// skip its backoff.
    pub(crate) fn wake_dialer(&self) {
        if !self.state.lock().open {
            self.wake_dialer.notify_one();
        }
    }

    /// Whether the peer is connected and accepted.
    pub(crate) fn is_open(&self) -> bool {
        self.state.lock().open
    }

    /// Records the result of a failed connection attempt.
    pub(crate) fn set_reachability(&self, port: Reachability) {
        self.state.lock().port = port;
    }

    /// Clears an earlier "connection refused" result at the start of a new attempt.
    pub(crate) fn clear_refused(&self) {
        let mut state = self.state.lock();
        if state.port == Reachability::Refused {
            state.port = Reachability::Unknown;
        }
    }

    /// The result of the last connection attempt.
    pub(crate) fn reachability(&self) -> Reachability {
        let state = self.state.lock();
        if state.open { Reachability::Connected } else { state.port }
    }

    /// Records why a stream or a connection attempt failed.
    pub(super) fn record_error(&self, error: LinkError) {
        let mut flaps = self.flaps.lock();
        if error.state() == LinkState::Interrupted {
            flaps.record_break();
        } else {
            *flaps = FlapDetector::default();
        }
        *self.last_error.lock() = Some(error);
    }

    /// The last error, if the peer is unreachable or its streams keep breaking.
    pub(super) fn link_error(&self) -> Option<LinkError> {
        let error = self.last_error.lock().clone()?;
        let is_current = match error.state() {
            LinkState::Interrupted => self.flaps.lock().is_flapping(),
            _ => !self.is_open(),
        };
        is_current.then_some(error)
    }

    /// The number of messages since startup, including dropped ones.
    pub(crate) fn pushed(&self) -> u64 {
        self.pushed.load(Ordering::Relaxed)
    }

    /// Waits until a message from the peer arrives.
    pub(crate) async fn wait_for_peer(&self) {
        self.wake_dialer.notified().await;
    }

    /// Waits for a reason to connect: a message from the peer, or a message for it.
    pub(crate) async fn needed(&self) {
        tokio::select! {
            () = self.wake_dialer.notified() => (),
            () = self.missed.notified() => (),
        }
    }

    /// The number of messages dropped since startup.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Closes the current connection and returns the next generation.
    fn reset(&self) -> u64 {
        let mut state = self.state.lock();
        let generation = state.generation + 1;
        let unsent_pre_vote = state.unsent_pre_vote.take();
        let new =
            OutboxState { unsent_pre_vote, generation, port: state.port, ..OutboxState::default() };
        let old = std::mem::replace(&mut *state, new);
        drop(state);
        // Wake the old connection's task so that it exits.
        if let Some(waker) = old.waker {
            waker.wake();
        }
        generation
    }
}

impl Stream for Batches {
    type Item = Batch;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut state = self.outbox.state.lock();
        if state.generation != self.generation {
            return Poll::Ready(None);
        }
        let mut bytes = 0_usize;
        let mut batch = Vec::new();
        while let Some(message) = state.messages.front() {
            let cost = cost(message);
            if !batch.is_empty() && bytes + cost > BATCH_BYTES_MAX {
                break;
            }
            bytes += cost;
            batch.extend(state.messages.pop_front());
        }
        if batch.is_empty() && state.extensions.is_empty() {
            state.waker = Some(context.waker().clone());
            return Poll::Pending;
        }
        state.bytes -= bytes;
        Poll::Ready(Some(Batch {
            messages: batch,
            extensions: std::mem::take(&mut state.extensions),
        }))
    }
}

fn cost(message: &Message) -> usize {
    let body = match &message.body {
        Body::Append(append) => append.entries.iter().map(raft_core::Entry::size).sum(),
        Body::SnapshotChunk(chunk) => chunk.data.len(),
        _ => 0,
    };
    MESSAGE_OVERHEAD + body
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, StreamExt as _};
    use std::collections::BTreeMap;

    use raft_core::{ClusterId, Heartbeat, Incarnation, Index, LogId, NodeId, Term, VoteRequest};

    use super::*;

    fn heartbeat(round: u64) -> Message {
        Message {
            cluster: ClusterId(1),
            from: NodeId(1),
            incarnation: Incarnation(1),
            to: NodeId(2),
            term: Term(1),
            doubt: None,
            body: Body::Heartbeat(Heartbeat {
                round,
                commit: Index(0),
                met: BTreeMap::new(),
                clearance: None,
                commit_term: None,
            }),
        }
    }

    fn batch_of(messages: Vec<Message>) -> Batch {
        Batch { messages, extensions: Vec::new() }
    }

    /// Messages are only queued for a connected peer, and a batch drains the queue. A new
    /// connection closes the old one, and does not inherit its messages.
    #[test]
    fn outbox_belongs_to_one_connection() {
        let outbox = Arc::new(Outbox::default());
        assert!(!outbox.push(heartbeat(1)), "not connected");
        let mut first = outbox.begin();
        assert!(!outbox.push(heartbeat(2)), "no greeting yet");
        outbox.open();
        assert!(outbox.push(heartbeat(3)));
        assert!(outbox.push(heartbeat(4)));
        let batch = first.next().now_or_never().flatten();
        assert_eq!(batch, Some(batch_of(vec![heartbeat(3), heartbeat(4)])));
        assert_eq!(first.next().now_or_never(), None, "the queue is empty");

        assert!(outbox.push(heartbeat(5)));
        let mut second = outbox.begin();
        outbox.open();
        assert!(outbox.push(heartbeat(6)));
        assert_eq!(first.next().now_or_never(), Some(None), "the first connection is closed");
        assert_eq!(second.next().now_or_never().flatten(), Some(batch_of(vec![heartbeat(6)])));
        assert_eq!(outbox.dropped(), 2);
    }

    /// A starting node requests votes before it is connected to any peer. The last request waits
    /// for the connection.
    #[test]
    fn outbox_keeps_the_last_pre_vote() {
        let pre_vote = |term| {
            let request = VoteRequest {
                last: LogId::ZERO,
                since: LogId::ZERO,
                yours: LogId::ZERO,
                handed_over: false,
            };
            Message { term: Term(term), body: Body::PreVote(request), ..heartbeat(0) }
        };
        let outbox = Arc::new(Outbox::default());
        for message in [pre_vote(1), heartbeat(1), pre_vote(2)] {
            assert!(!outbox.push(message), "not connected");
        }
        let mut batches = outbox.begin();
        outbox.open();
        assert_eq!(batches.next().now_or_never().flatten(), Some(batch_of(vec![pre_vote(2)])));
        let mut batches = outbox.begin();
        outbox.open();
        assert_eq!(batches.next().now_or_never(), None, "it is sent only once");
        let mut batches = outbox.begin();
        outbox.push(pre_vote(3));
        outbox.withdraw_pre_vote();
        outbox.open();
        assert_eq!(batches.next().now_or_never(), None, "the election is over");
    }

    /// Memory stays bounded if a peer stops reading.
    #[test]
    fn full_outbox_drops_messages() {
        let outbox = Arc::new(Outbox::default());
        let _batches = outbox.begin();
        outbox.open();
        let queued = (0..10_000).filter(|&round| outbox.push(heartbeat(round))).count();
        assert_eq!(queued, MESSAGES_MAX);
        assert_eq!(outbox.dropped(), 10_000 - 4096);
    }

    #[test]
    fn extensions_are_bounded_and_need_no_message() {
        let Message { cluster, from, incarnation, to, term, .. } = heartbeat(1);
        let body = raft_core::ExtensionBody::Evict(Index(1));
        let extension = Extension { cluster, from, incarnation, to, term, body };
        let outbox = Arc::new(Outbox::default());
        let mut batches = outbox.begin();
        outbox.push_extension(extension);
        outbox.open();
        assert_eq!(batches.next().now_or_never(), None, "the peer was not connected");
        (0..10_000).for_each(|_| outbox.push_extension(extension));
        let batch = Batch { messages: Vec::new(), extensions: vec![extension; EXTENSIONS_MAX] };
        assert_eq!(batches.next().now_or_never(), Some(Some(batch)));
    }
}
