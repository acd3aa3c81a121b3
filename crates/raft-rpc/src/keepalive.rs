//! HTTP/2 keepalive: detects an unresponsive peer with pings.
//!
//! A ping and its ack queue behind all earlier data, which can take a long time on a slow link. A
//! connection therefore times out only if it makes no other progress either.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use h2::{Ping, PingPong};
use tokio::time::{Instant, Sleep};

/// The keepalive interval and timeout.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// The time between an ack and the next ping.
    pub interval: Duration,
    /// How long to wait for an ack. The timeout restarts if the peer has sent or read data in the
    /// meantime.
    pub patience: Duration,
}

/// How late a timer can fire in a process that is running normally.
const TIMER_LATENESS_MAX: Duration = Duration::from_millis(100);

/// Whether the other end has sent or read data since the last call of [`Progress::take`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress(Arc<AtomicBool>);

impl Progress {
    pub(crate) fn record(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub(crate) fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

/// Sends periodic pings.
#[derive(Debug)]
pub(crate) struct Pinger {
    pings: PingPong,
    settings: KeepAlive,
    /// When the next ping is due, or the deadline for the pending ack.
    timer: Pin<Box<Sleep>>,
    is_pong_pending: bool,
    progress: Progress,
}

impl Pinger {
    pub(crate) fn new(pings: PingPong, settings: KeepAlive, progress: Progress) -> Self {
        let timer = Box::pin(tokio::time::sleep(settings.interval));
        Self { pings, settings, timer, is_pong_pending: false, progress }
    }

    /// Makes the next ping due immediately, unless one is in flight.
    pub(crate) fn ping_now(&mut self) {
        if !self.is_pong_pending {
            self.timer.as_mut().reset(Instant::now());
        }
    }

    /// Ready when a ping times out or the connection has closed.
    pub(crate) fn poll_timeout(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            if self.is_pong_pending {
                match self.pings.poll_pong(context) {
                    Poll::Ready(Ok(_pong)) => {
                        self.is_pong_pending = false;
                        self.timer.as_mut().reset(Instant::now() + self.settings.interval);
                    }
                    Poll::Ready(Err(_)) => return Poll::Ready(()),
                    Poll::Pending => return self.poll_pong_timeout(context),
                }
            }
            if self.timer.as_mut().poll(context).is_pending() {
                return Poll::Pending;
            }
            if self.pings.send_ping(Ping::opaque()).is_err() {
                return Poll::Ready(());
            }
            self.is_pong_pending = true;
            // Clear the flag: only progress made after this ping shows that the peer is still
            // alive.
            self.progress.take();
            self.timer.as_mut().reset(Instant::now() + self.settings.patience);
        }
    }

    /// Ready once the timeout elapses without progress.
    fn poll_pong_timeout(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            ready!(self.timer.as_mut().poll(context));
            // If the timer is this late, the process was paused, and could not receive the ack.
            let was_paused = TIMER_LATENESS_MAX < self.timer.deadline().elapsed();
            if !self.progress.take() && !was_paused {
                return Poll::Ready(());
            }
            self.timer.as_mut().reset(Instant::now() + self.settings.patience);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    /// Fires the current timer, and returns whether the connection has then timed out.
    async fn times_out_when_fired(pinger: &mut Pinger) -> bool {
        pinger.timer.as_mut().reset(Instant::now());
        pinger.timer.as_mut().await;
        pinger.poll_timeout(&mut Context::from_waker(Waker::noop())).is_ready()
    }

    #[tokio::test(start_paused = true)]
    async fn progress_or_a_pause_excuses_a_late_ack() {
        let (near, _far) = tokio::io::duplex(1024);
        let (_requests, mut connection) = h2::client::handshake(near).await.unwrap();
        let hour = Duration::from_hours(1);
        let settings = KeepAlive { interval: hour, patience: hour };
        let progress = Progress::default();
        let mut pinger = Pinger::new(connection.ping_pong().unwrap(), settings, progress.clone());
        assert!(!times_out_when_fired(&mut pinger).await, "the first timer only sends a ping");
        for _ in 0..3 {
            progress.record();
            assert!(!times_out_when_fired(&mut pinger).await);
        }
        tokio::time::advance(2 * hour).await;
        assert!(pinger.poll_timeout(&mut Context::from_waker(Waker::noop())).is_pending());
        assert!(times_out_when_fired(&mut pinger).await);
    }
}
