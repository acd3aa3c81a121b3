//! Detects a link that connects, but keeps breaking.
//!
//! A link that drops only large packets breaks every few seconds, and is connected most of the
//! time. A single break is normal, for example after a restart or a certificate rotation.

use std::time::Duration;

use tokio::time::Instant;

/// A link is flapping after this many breaks in a row.
const BREAKS_MIN: u32 = 3;

/// A link has recovered after this long without a break.
const RECOVERY_TIME: Duration = Duration::from_secs(10);

/// The recent breaks of a link.
#[derive(Debug, Default)]
pub(crate) struct FlapDetector {
    breaks: u32,
    last_break_at: Option<Instant>,
}

impl FlapDetector {
    pub(crate) fn record_break(&mut self) {
        self.breaks = self.recent_breaks().saturating_add(1);
        self.last_break_at = Some(Instant::now());
    }

    pub(crate) fn is_flapping(&self) -> bool {
        BREAKS_MIN <= self.recent_breaks()
    }

    fn recent_breaks(&self) -> u32 {
        let is_recent = self.last_break_at.is_some_and(|at| at.elapsed() < RECOVERY_TIME);
        if is_recent { self.breaks } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_repeated_breaks_are_flapping() {
        let mut link = FlapDetector::default();
        for (seconds, is_flapping) in [(9, false), (9, false), (9, true), (10, false), (0, false)] {
            link.record_break();
            sleep(Duration::from_secs(seconds)).await;
            assert_eq!(link.is_flapping(), is_flapping);
        }
    }
}
