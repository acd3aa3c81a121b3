//! Exponential backoff with jitter.

use std::time::Duration;

use crate::{Options, random};

/// Exponential backoff. Jitter keeps clients that failed together from retrying in lockstep.
pub(crate) struct Backoff {
    next: Duration,
    max: Duration,
    /// The number of short delays so far.
    short_delays: u32,
}

/// The number of short delays before exponential backoff starts. After the leader's process exits,
/// an election takes only a few milliseconds, and doubling would lengthen the outage by half.
const SHORT_DELAYS: u32 = 16;

/// The ratio of a normal delay to a short one.
const SHORT_DIVISOR: u32 = 5;

impl Backoff {
    pub(crate) fn new(options: &Options) -> Self {
        Self { next: options.backoff_min, max: options.backoff_max, short_delays: 0 }
    }

    /// The next delay after losing the leader.
    pub(crate) fn next_election_delay(&mut self) -> Duration {
        if self.short_delays >= SHORT_DELAYS {
            return self.next_delay();
        }
        self.short_delays += 1;
        with_jitter(self.next.min(self.max) / SHORT_DIVISOR)
    }

    /// Returns the next delay: a random duration between half the current step and the full step.
    pub(crate) fn next_delay(&mut self) -> Duration {
        let step = self.next.min(self.max);
        self.next = (step * 2).min(self.max);
        with_jitter(step)
    }
}

fn with_jitter(step: Duration) -> Duration {
    step.mul_f64(0.5 + random::fraction() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_for_an_election_begins_short() {
        let mut backoff = Backoff::new(&Options::new(["127.0.0.1:1"]));
        let pauses: Vec<_> = (0..30).map(|_| backoff.next_election_delay()).collect();
        assert!(pauses[..16].iter().all(|pause| *pause <= Duration::from_millis(1)), "{pauses:?}");
        assert!(Duration::from_millis(50) <= pauses[29], "{pauses:?}");
    }

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        let mut backoff = Backoff::new(&Options::new(["127.0.0.1:1"]));
        for step in [5, 10, 20, 40, 80, 100, 100] {
            let pause = backoff.next_delay();
            let step = Duration::from_millis(step);
            assert!(step / 2 <= pause && pause <= step, "{pause:?} for a step of {step:?}");
        }
    }
}
