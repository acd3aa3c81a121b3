//! Holds back one direction of one connection, while the other connections flow. So an answer can arrive long after
//! answers that were sent later.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use tokio::time::Instant;

/// The mean time between two holds of a busy connection.
const INTERVAL: Duration = Duration::from_secs(3);

/// Bytes that follow a silence of at least `LONG_SILENCE` are held back with the probability
/// `AFTER_SILENCE`. Votes follow such a silence, and heartbeats mostly do not.
const LONG_SILENCE: Duration = Duration::from_millis(150);
const AFTER_SILENCE: f64 = 0.5;

/// Internal to the project. The range of the time for which a link holds back a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The shortest time.
    pub min: Duration,
    /// The longest time.
    pub max: Duration,
}

/// Decides when one direction of a connection is held back.
#[derive(Debug, Default)]
pub(crate) struct HoldTimer {
    /// When the previous bytes came, or when their hold ends.
    previous: Option<Instant>,
}

impl HoldTimer {
    /// Draws whether to hold back the bytes that arrive now. Returns whether a new hold begins.
    pub(crate) fn draw(&mut self, hold: Hold, now: Instant, rng: &mut ChaCha8Rng) -> bool {
        if self.held_until(now).is_some() {
            return false;
        }
        let probability = match self.previous.map(|previous| now - previous) {
            Some(silence) if silence < LONG_SILENCE => silence.div_duration_f64(INTERVAL),
            _ => AFTER_SILENCE,
        };
        let begins = rng.random_bool(probability);
        let length = if begins { rng.random_range(hold.min..=hold.max) } else { Duration::ZERO };
        self.previous = Some(now + length);
        begins
    }

    /// The end of the present hold, if there is one.
    pub(crate) fn held_until(&self, now: Instant) -> Option<Instant> {
        self.previous.filter(|until| now < *until)
    }
}
