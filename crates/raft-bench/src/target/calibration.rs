//! Measures the round-trip time of empty requests, before the workload starts.

use std::time::Duration;

use futures_util::future::{LocalBoxFuture, join_all};
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::measure::intervals::histogram;
use crate::target::Target;

/// Sends requests that the leader serves locally, at the workload's concurrency. Returns their
/// round-trip times.
pub(crate) fn calibrate(
    target: &Target,
    workers: usize,
    duration: Duration,
) -> LocalBoxFuture<'_, Option<Histogram<u64>>> {
    Box::pin(round_trips(target, workers, duration))
}

async fn round_trips(
    target: &Target,
    workers: usize,
    duration: Duration,
) -> Option<Histogram<u64>> {
    if duration.is_zero() {
        return None;
    }
    let deadline = Instant::now() + duration;
    let round_trips = Mutex::new(histogram());
    let worker = async || {
        while Instant::now() < deadline {
            let sent = Instant::now();
            if target.round_trip().await.is_ok() {
                let nanos = u64::try_from(sent.elapsed().as_nanos()).unwrap_or(u64::MAX);
                round_trips.lock().saturating_record(nanos);
            } else {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
    };
    join_all((0..workers).map(|_| worker())).await;
    Some(round_trips.into_inner())
}
