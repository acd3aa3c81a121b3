//! Reorders messages across connections by holding back one direction of a single connection. A
//! response can then arrive long after responses that were sent later.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use tokio::time::Instant;

/// The mean time between holds on a busy connection.
const HOLD_INTERVAL: Duration = Duration::from_secs(3);

/// After an idle period of at least `IDLE_THRESHOLD`, bytes are held back with probability
/// `IDLE_HOLD_PROBABILITY`. This targets vote messages, which are sent on otherwise idle
/// connections, and usually spares heartbeats.
const IDLE_THRESHOLD: Duration = Duration::from_millis(150);
const IDLE_HOLD_PROBABILITY: f64 = 0.5;

/// How long a link holds back a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The minimum duration.
    pub min: Duration,
    /// The maximum duration.
    pub max: Duration,
}

/// Decides when one direction of a connection is held back.
#[derive(Debug, Default)]
pub(crate) struct HoldTimer {
    /// When the previous bytes arrived, or when their hold expires.
    previous: Option<Instant>,
}

impl HoldTimer {
    /// Randomly decides whether to hold back newly arrived bytes. Returns whether a new hold
    /// started.
    pub(crate) fn maybe_hold(&mut self, hold: Hold, now: Instant, rng: &mut ChaCha8Rng) -> bool {
        if self.held_until(now).is_some() {
            return false;
        }
        let probability = match self.previous.map(|previous| now - previous) {
            Some(idle_time) if idle_time < IDLE_THRESHOLD => {
                idle_time.div_duration_f64(HOLD_INTERVAL)
            }
            _ => IDLE_HOLD_PROBABILITY,
        };
        let should_hold = rng.random_bool(probability);
        let duration =
            if should_hold { rng.random_range(hold.min..=hold.max) } else { Duration::ZERO };
        self.previous = Some(now + duration);
        should_hold
    }

    /// When the current hold expires, if there is one.
    pub(crate) fn held_until(&self, now: Instant) -> Option<Instant> {
        self.previous.filter(|until| now < *until)
    }
}
