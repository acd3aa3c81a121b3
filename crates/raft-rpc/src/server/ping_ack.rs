//! Delayed ping acks, which piggyback on responses.
//!
//! gRPC clients send a ping after nearly every response, to estimate the bandwidth. On a connection
//! with one call at a time, separate acks would double the server's writes and the client's
//! wake-ups.

use std::pin::Pin;
use std::task::Context;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep};

use crate::batching::BatchingSocket;

/// The maximum delay. Clients wait for seconds before a ping times out.
const DELAY_MAX: Duration = Duration::from_millis(100);

/// The header and the total length of a ping ack frame (RFC 9113 §6.7).
const ACK_HEADER: [u8; 9] = [0, 0, 8, 6, 1, 0, 0, 0, 0];
const ACK_BYTES: usize = ACK_HEADER.len() + 8;

/// Delays a ping ack while a call is in flight.
#[derive(Debug)]
pub(super) struct PingAckDelay {
    timer: Pin<Box<Sleep>>,
    is_delaying: bool,
}

impl PingAckDelay {
    pub(super) fn new() -> Self {
        Self { timer: Box::pin(sleep(Duration::ZERO)), is_delaying: false }
    }

    /// Runs after each event-loop iteration. If the only unsent data is a ping ack and a call is in
    /// flight, holds the ack back for up to [`DELAY_MAX`].
    pub(super) fn end_turn<T>(
        &mut self,
        socket: &BatchingSocket<T>,
        has_calls: bool,
        context: &mut Context<'_>,
    ) {
        let was_delaying = std::mem::take(&mut self.is_delaying);
        if !has_calls {
            return;
        }
        socket.hold_unsent_if(|unsent| {
            if unsent.len() != ACK_BYTES || !unsent.starts_with(&ACK_HEADER) {
                return false;
            }
            if !was_delaying {
                self.timer.as_mut().reset(Instant::now() + DELAY_MAX);
            }
            self.is_delaying = self.timer.as_mut().poll(context).is_pending();
            self.is_delaying
        });
    }
}
