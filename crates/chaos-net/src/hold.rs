//! Holds back one direction of one connection, while the other connections flow. So an answer can arrive long after
//! answers that were sent later.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use tokio::time::Instant;

/// The mean time between two holds of a busy connection.
const INTERVAL: Duration = Duration::from_secs(3);

/// Bytes after such a silence are held back with this probability. Votes are such bytes, and heartbeats mostly are not.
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
    /// Decides about bytes that come now. Returns whether a new hold begins.
    pub(crate) fn draw(&mut self, hold: Hold, now: Instant, chance: &mut ChaCha8Rng) -> bool {
        if self.held_until(now).is_some() {
            return false;
        }
        let silence = self.previous.map(|previous| now - previous).filter(|it| *it < LONG_SILENCE);
        let begins =
            chance.random_bool(silence.map_or(AFTER_SILENCE, |it| it.div_duration_f64(INTERVAL)));
        let length = if begins { chance.random_range(hold.min..=hold.max) } else { Duration::ZERO };
        self.previous = Some(now + length);
        begins
    }

    /// The end of the present hold, if there is one.
    pub(crate) fn held_until(&self, now: Instant) -> Option<Instant> {
        self.previous.filter(|until| now < *until)
    }
}
