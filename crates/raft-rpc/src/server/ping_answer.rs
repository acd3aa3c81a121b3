//! Sends the answer to a ping together with the answer to a call.
//!
//! gRPC's clients send a ping after nearly every answer, to estimate the bandwidth. If a connection has one call at a
//! time, separate answers to these pings would double the server's writes and the client's wake-ups.

use std::pin::Pin;
use std::task::Context;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep};

use crate::batching::BatchingSocket;

/// The longest delay. Clients wait for seconds before they regard a server as silent.
const DELAY_MAX: Duration = Duration::from_millis(100);

/// The header of the frame that answers a ping, and the length of the whole frame (RFC 9113 §6.7).
const HEAD: [u8; 9] = [0, 0, 8, 6, 1, 0, 0, 0, 0];
const LENGTH: usize = HEAD.len() + 8;

/// Delays the answer to a ping while a call is in progress.
#[derive(Debug)]
pub(super) struct PingAnswerDelay {
    timer: Pin<Box<Sleep>>,
    is_delaying: bool,
}

impl PingAnswerDelay {
    pub(super) fn new() -> Self {
        Self { timer: Box::pin(sleep(Duration::ZERO)), is_delaying: false }
    }

    /// Decides at the end of a turn whether its writes stay in the socket's buffer.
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
        socket.keep_unsent_if(|unsent| {
            if unsent.len() != LENGTH || !unsent.starts_with(&HEAD) {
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
