//! Detects a connection whose other end no longer answers.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use h2::{Ping, PingPong};
use tokio::time::{Instant, Sleep};

/// When to send pings, and how long to wait for their answers.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// The time between an answer and the next ping.
    pub interval: Duration,
    /// How long to wait for an answer.
    pub patience: Duration,
}

/// Sends pings repeatedly.
#[derive(Debug)]
pub(crate) struct Pinger {
    pings: PingPong,
    rule: KeepAlive,
    /// The time of the next ping, or the time limit for the current answer.
    next: Pin<Box<Sleep>>,
    asked: bool,
}

impl Pinger {
    pub(crate) fn new(pings: PingPong, rule: KeepAlive) -> Self {
        Self { pings, rule, next: Box::pin(tokio::time::sleep(rule.interval)), asked: false }
    }

    /// Ready when an answer takes too long, or when the connection has ended.
    pub(crate) fn poll_silence(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            if self.asked {
                match self.pings.poll_pong(context) {
                    Poll::Ready(Ok(_pong)) => {
                        self.asked = false;
                        self.next.as_mut().reset(Instant::now() + self.rule.interval);
                    }
                    Poll::Ready(Err(_)) => return Poll::Ready(()),
                    Poll::Pending => return self.next.as_mut().poll(context),
                }
            }
            if self.next.as_mut().poll(context).is_pending() {
                return Poll::Pending;
            }
            if self.pings.send_ping(Ping::opaque()).is_err() {
                return Poll::Ready(());
            }
            self.asked = true;
            self.next.as_mut().reset(Instant::now() + self.rule.patience);
        }
    }
}
