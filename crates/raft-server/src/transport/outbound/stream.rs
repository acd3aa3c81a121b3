//! Sends a peer's messages on an established stream.

use std::task::{Context, Poll, ready};

use futures_util::StreamExt as _;
use raft_api::convert::OutgoingFrame;
use raft_core::NodeId;
use raft_rpc::{BidiStream, Disconnected};

use super::{StreamEnd, describe_status};
use crate::transport::LocalNode;
use crate::transport::fence::FencedStream;
use crate::transport::greeting::{PeerProcess, poll_notice};
use crate::transport::outbox::{Batch, Batches};

/// The send buffer limit for a peer that is not reading. Further messages wait in the outbox.
const UNSENT_BYTES_MAX: usize = 64 << 10;

/// An established outbound stream.
pub(super) struct OutboundStream {
    pub(super) stream: BidiStream,
    pub(super) batches: Batches,
    pub(super) me: LocalNode,
    pub(super) peer: NodeId,
    /// Registers the remote process as the peer. Valid until another process supersedes it.
    pub(super) fence_guard: FencedStream,
    pub(super) process: PeerProcess,
    /// The values last announced to the peer.
    pub(super) announced: AnnouncedState,
}

/// The properties of this node that can change while a stream is open.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct AnnouncedState {
    cluster_id: u64,
    has_watchers: bool,
}

impl AnnouncedState {
    pub(super) fn from_node(me: &LocalNode) -> Self {
        Self { cluster_id: me.identity.cluster_id(), has_watchers: me.identity.has_watchers() }
    }
}

impl OutboundStream {
    /// Sends messages until the stream closes. After its hello message, the peer only sends empty
    /// notices or a rejection.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<StreamEnd> {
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
                self.put(batch);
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
                Some(Ok(notice)) if notice.refusal.is_empty() => continue,
                Some(Ok(notice)) if notice.in_use_at.is_empty() => {
                    StreamEnd::Rejected(notice.refusal)
                }
                Some(Ok(notice)) => {
                    StreamEnd::InUse { reason: notice.refusal, at: notice.in_use_at }
                }
                None => StreamEnd::Lost("closed by the peer".to_owned()),
                Some(Err(status)) => StreamEnd::Lost(describe_status(&status)),
            });
        }
    }

    /// Adds a frame to the send buffer.
    fn put(&mut self, Batch { messages, extensions }: Batch) {
        let frame = OutgoingFrame::new(self.me.empty_frame(self.peer), messages, &extensions);
        self.stream.put_with(frame.encoded_len(), |out| frame.encode(out));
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
            self.stream.put(&self.me.announcement(self.peer));
        }
        Ok(())
    }
}
