//! Detects clock skew between nodes.

use std::time::{Duration, SystemTime};

/// The largest skew that is not reported. This is well above both NTP error and response latency.
const SKEW_MAX_MS: u64 = 10_000;

/// A note if the clocks are skewed. `nodes` holds each node's ID, and how many milliseconds it is
/// ahead of the local clock.
pub(super) fn note(mut nodes: Vec<(u64, i64)>, now: SystemTime) -> Option<String> {
    let first = nodes.iter().map(|(_, skew_ms)| *skew_ms).min()?;
    let last = nodes.iter().map(|(_, skew_ms)| *skew_ms).max()?;
    if last.abs_diff(first) <= SKEW_MAX_MS {
        return None;
    }
    nodes.sort_unstable();
    let clock = |(id, skew_ms): (u64, i64)| {
        let offset = Duration::from_millis(skew_ms.unsigned_abs());
        let time = if skew_ms < 0 { now.checked_sub(offset) } else { now.checked_add(offset) };
        Some(format!("n{id} {}", humantime::format_rfc3339_seconds(time?)))
    };
    let clocks: Vec<String> = nodes.into_iter().filter_map(clock).collect();
    Some(format!(
        "clock skew between nodes: {}. Their log timestamps are not comparable\n",
        clocks.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_skew_is_reported() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_hours(24);
        assert_eq!(note(vec![], now), None);
        assert_eq!(
            note(vec![(1, 7_200_000)], now),
            None,
            "this machine's clock may be the wrong one"
        );
        assert_eq!(note(vec![(1, -4_000), (2, 5_000)], now), None);
        let message = note(vec![(2, 10_800_000), (1, 0), (3, -60_000)], now).unwrap();
        let clocks = "n1 1970-01-02T00:00:00Z, n2 1970-01-02T03:00:00Z, n3 1970-01-01T23:59:00Z.";
        assert!(message.contains(clocks), "{message}");
    }
}
