//! Rate-limits log lines that peers or clients could trigger at will.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// Allows one log line per key per minute.
#[derive(Debug)]
pub(crate) struct LogThrottle<K> {
    /// Every call scans all keys for expiry, so a map would gain nothing.
    logged_at: Mutex<Vec<(K, Instant)>>,
}

/// How long to suppress lines with the same key.
const INTERVAL: Duration = Duration::from_mins(1);

/// The maximum number of tracked keys. Once it is reached, lines with new keys are suppressed.
const KEYS_MAX: usize = 256;

impl<K: PartialEq> LogThrottle<K> {
    /// Whether the line may be written now.
    pub(crate) fn allows(&self, key: K) -> bool {
        self.allows_at(key, Instant::now())
    }

    fn allows_at(&self, key: K, now: Instant) -> bool {
        let mut logged_at = self.logged_at.lock();
        logged_at.retain(|(_, at)| now.saturating_duration_since(*at) < INTERVAL);
        if logged_at.iter().any(|(logged, _)| *logged == key) || logged_at.len() >= KEYS_MAX {
            return false;
        }
        logged_at.push((key, now));
        true
    }
}

impl<K> Default for LogThrottle<K> {
    fn default() -> Self {
        Self { logged_at: Mutex::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttle_passes_each_key_once_per_interval() {
        let throttle = LogThrottle::default();
        let start = Instant::now();
        assert!(throttle.allows_at(1, start));
        assert!(!throttle.allows_at(1, start + INTERVAL / 2));
        assert!(throttle.allows_at(2, start + INTERVAL / 2));
        assert!(throttle.allows_at(1, start + INTERVAL));
        assert!(!throttle.allows_at(2, start + INTERVAL));
    }

    #[test]
    fn throttle_memory_is_bounded() {
        let throttle = LogThrottle::default();
        let start = Instant::now();
        let logged_at = (0..10_000).filter(|&key| throttle.allows_at(key, start)).count();
        assert_eq!(logged_at, KEYS_MAX);
        assert!(throttle.allows_at(0, start + INTERVAL));
    }
}
