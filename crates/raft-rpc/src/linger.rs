//! Lingering close: lets a call that blocks the server outlast a keepalive timeout.
//!
//! A blocked server acknowledges no pings, but its kernel still accepts TCP connections. That
//! distinguishes it from a dead or partitioned host, though not from a paused process.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

/// The interval between probes. Each probe stays in the blocked server's listen backlog.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// Keeps a connection open after a keepalive timeout, as long as its host is up.
#[derive(Debug)]
#[must_use]
pub struct LingerGuard {
    _receiver: watch::Receiver<()>,
}

/// Counts a connection's guards.
#[derive(Clone, Debug, Default)]
pub(crate) struct Linger(watch::Sender<()>);

impl Linger {
    pub(crate) fn guard(&self) -> LingerGuard {
        LingerGuard { _receiver: self.0.subscribe() }
    }

    pub(crate) fn has_guards(&self) -> bool {
        !self.0.is_closed()
    }

    /// Waits until no guard is left or the host is down.
    pub(crate) async fn wait<F: Future<Output = bool>>(&self, is_host_up: impl Fn() -> F) {
        let host_down = async {
            while is_host_up().await {
                sleep(PROBE_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = self.0.closed() => (),
            () = host_down => (),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::pin::pin;

    use tokio::time::{Instant, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn lingers_until_the_last_guard_is_dropped() {
        let linger = Linger::default();
        let guards = [linger.guard(), linger.guard()];
        let mut waiting = pin!(linger.wait(|| ready(true)));
        for guard in guards {
            timeout(Duration::from_mins(1), &mut waiting).await.unwrap_err();
            drop(guard);
        }
        timeout(Duration::ZERO, waiting).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn stops_lingering_when_the_host_goes_down() {
        let linger = Linger::default();
        let _guard = linger.guard();
        let down_at = Instant::now() + 2 * PROBE_INTERVAL;
        let waiting = linger.wait(|| ready(Instant::now() < down_at));
        timeout(3 * PROBE_INTERVAL, waiting).await.unwrap();
        assert!(down_at <= Instant::now());
    }
}
