//! Shutdown signal handling, with debouncing.

use std::time::{Duration, Instant};

/// A signal that repeats within this interval is treated as a duplicate. For example, `timeout(1)`
/// signals its child, and then the child's process group.
const DEBOUNCE_INTERVAL: Duration = Duration::from_millis(300);

/// Debounces shutdown requests. `T` identifies the signal or other source.
#[derive(Clone, Copy, Debug)]
pub struct StopRequests<T> {
    /// The last request that was not a duplicate, and when it arrived.
    last: Option<(T, Instant)>,
}

impl<T> Default for StopRequests<T> {
    fn default() -> Self {
        Self { last: None }
    }
}

impl<T: PartialEq> StopRequests<T> {
    /// Whether a signal is a new request, rather than a duplicate of the last one.
    pub fn is_new(&mut self, signal: T) -> bool {
        self.is_new_at(signal, Instant::now())
    }

    fn is_new_at(&mut self, signal: T, now: Instant) -> bool {
        let is_duplicate =
            |(last, at): &(T, Instant)| *last == signal && now - *at < DEBOUNCE_INTERVAL;
        let is_new = !self.last.as_ref().is_some_and(is_duplicate);
        if is_new {
            self.last = Some((signal, now));
        }
        is_new
    }
}

/// Whether this process was started with SIGHUP ignored, as under `nohup`. It should then keep
/// ignoring it. Linux shows this in the lowest bit of `SigIgn`.
pub fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| mask.trim().chars().last()?.to_digit(16)).is_some_and(|low| low & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_and_its_copy_are_one_request() {
        let start = Instant::now();
        let mut requests = StopRequests::default();
        for (signal, at_ms, is_new) in [
            ("SIGINT", 0, true),
            ("SIGINT", 299, false),
            ("SIGINT", 300, true),
            ("SIGTERM", 301, true),
            ("SIGINT", 302, true),
            ("SIGINT", 303, false),
        ] {
            let now = start + Duration::from_millis(at_ms);
            assert_eq!(requests.is_new_at(signal, now), is_new, "{signal} after {at_ms} ms");
        }
    }
}
