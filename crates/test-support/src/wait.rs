//! Polling with backoff and a deadline.

use std::fmt::Debug;
use std::time::{Duration, Instant};

/// The timeout of every wait. It is long enough for a machine that is busy with other work.
pub const TIME_LIMIT: Duration = Duration::from_mins(1);

/// A timeout that a test lets expire. Even on a busy machine, the servers respond before it does.
pub const SHORT_TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL_MIN: Duration = Duration::from_millis(1);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(50);

/// The result of one attempt. `true`, `Some` and `Ok` end the wait. A timeout reports the last
/// `Err`.
pub trait Attempt {
    /// What the wait returns.
    type Value;

    /// Returns the value, or a description of the failed attempt.
    fn into_result(self) -> Result<Self::Value, String>;
}

impl Attempt for bool {
    type Value = ();

    fn into_result(self) -> Result<(), String> {
        self.then_some(()).into_result()
    }
}

impl<T> Attempt for Option<T> {
    type Value = T;

    fn into_result(self) -> Result<T, String> {
        self.ok_or_else(String::new)
    }
}

impl<T, E: Debug> Attempt for Result<T, E> {
    type Value = T;

    fn into_result(self) -> Result<T, String> {
        self.map_err(|error| format!("last attempt: {error:?}"))
    }
}

/// Polls until an attempt succeeds, blocking the thread.
#[track_caller]
#[expect(clippy::disallowed_methods, reason = "this is the wait with a deadline")]
pub fn wait_for<A: Attempt>(what: &str, mut attempt: impl FnMut() -> A) -> A::Value {
    let start = Instant::now();
    loop {
        match attempt().into_result() {
            Ok(value) => return value,
            Err(failure) => std::thread::sleep(backoff(start, what, &failure)),
        }
    }
}

/// The async version of [`wait_for`]. It also fails if a single attempt hangs.
pub async fn until<A: Attempt>(what: &str, mut attempt: impl AsyncFnMut() -> A) -> A::Value {
    let start = Instant::now();
    loop {
        let Ok(outcome) = tokio::time::timeout(TIME_LIMIT, attempt()).await else {
            panic!("timed out waiting for {what}: an attempt hung");
        };
        match outcome.into_result() {
            Ok(value) => return value,
            Err(failure) => tokio::time::sleep(backoff(start, what, &failure)).await,
        }
    }
}

/// Awaits a future, and fails the test after [`TIME_LIMIT`].
pub async fn within<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIME_LIMIT, future).await.expect("the future completes in time")
}

/// Returns the delay before the next attempt, or fails the test at the deadline. The delay grows,
/// so that a short wait ends promptly, and a long wait leaves the CPU to other tests.
#[track_caller]
fn backoff(start: Instant, what: &str, failure: &str) -> Duration {
    let waited = start.elapsed();
    assert!(waited < TIME_LIMIT, "timed out waiting for {what}\n{failure}");
    (waited / 4).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX)
}
