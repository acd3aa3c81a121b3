//! Fast failure detection: probes whether a peer's process has exited after its connection breaks.

use std::io::{self, ErrorKind};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{sleep, timeout};

/// The probe schedule in milliseconds. A killed process closes its sockets one by one, so the first
/// attempts may be too early.
const ATTEMPTS_MS: [u64; 4] = [0, 1, 4, 12];

/// Returns the error if the port refuses a connection. Any other result is inconclusive, because
/// the process may be running or the network may be down.
///
/// Attempts run concurrently. While the kernel is closing the port, it can silently drop a SYN,
/// which TCP only retransmits after a second.
pub(super) async fn detect_exit<T, F>(limit: Duration, connect: impl Fn() -> F) -> Option<io::Error>
where
    F: Future<Output = io::Result<T>>,
{
    let connect = &connect;
    let mut attempts = FuturesUnordered::from_iter(ATTEMPTS_MS.map(|ms| async move {
        // Even a sleep of zero would last until the timer's next millisecond.
        if ms > 0 {
            sleep(Duration::from_millis(ms)).await;
        }
        timeout(limit, connect()).await
    }));
    while let Some(attempt) = attempts.next().await {
        if let Ok(Err(error)) = attempt
            && matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset)
        {
            return Some(error);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::Mutex;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(1);

    #[tokio::test]
    async fn a_hanging_attempt_does_not_delay_the_next() {
        // The port refuses only while another attempt is waiting.
        let first = Mutex::new(());
        let connect = || async {
            match first.try_lock() {
                Ok(_waiting) => pending::<io::Result<()>>().await,
                Err(_) => Err(ErrorKind::ConnectionRefused.into()),
            }
        };
        assert!(detect_exit(LIMIT, connect).await.is_some());
    }

    #[tokio::test]
    async fn only_a_refusal_proves_an_exit() {
        assert!(detect_exit(LIMIT, || ready(Ok(()))).await.is_none());
        assert!(
            detect_exit(LIMIT, || ready(Err::<(), _>(ErrorKind::HostUnreachable.into())))
                .await
                .is_none()
        );
    }
}
