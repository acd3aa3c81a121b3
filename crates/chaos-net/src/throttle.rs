//! Token bucket rate limiting and random stalls. Both apply per direction, and are shared by all of
//! a link's connections.

use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;

use crate::shape::{Shape, Stall};

/// The rate limit and stall state for one direction of a link.
#[derive(Debug)]
pub(crate) struct Throttle {
    rng: ChaCha8Rng,
    /// The shape generation that the other fields belong to. A new shape resets them.
    generation: u64,
    bucket: Bucket,
    next_stall_at: Option<Instant>,
    stalled_until: Instant,
}

/// Why bytes have to wait, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    Rate(Instant),
    Pause(Instant),
}

impl Throttle {
    pub(crate) fn new(seed: u64, now: Instant) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self {
            rng,
            generation: 0,
            bucket: Bucket::new(now),
            next_stall_at: None,
            stalled_until: now,
        }
    }

    /// Returns how many of the `requested` bytes may pass now, at least one, or why they have to
    /// wait.
    pub(crate) fn permit(
        &mut self,
        now: Instant,
        generation: u64,
        shape: &Shape,
        requested: usize,
    ) -> Result<usize, Wait> {
        if self.generation != generation {
            self.generation = generation;
            self.bucket = Bucket::new(now);
            self.next_stall_at = None;
            self.stalled_until = now;
        }
        if let Some(stall) = shape.stall.filter(|stall| stall.per_second > 0.0) {
            self.sample_stalls(now, stall);
            if now < self.stalled_until {
                return Err(Wait::Pause(self.stalled_until));
            }
        }
        let Some(rate) = shape.rate else { return Ok(requested) };
        self.bucket.take(now, rate.get(), requested).map_err(Wait::Rate)
    }

    /// Refunds the tokens for bytes that the caller could not send.
    pub(crate) fn refund(&mut self, bytes: usize) {
        self.bucket.tokens += as_f64(bytes);
    }

    /// Samples all stalls that have started by `now`.
    fn sample_stalls(&mut self, now: Instant, stall: Stall) {
        let mut next = match self.next_stall_at {
            Some(next) => next,
            None => now + sample_interval(&mut self.rng, stall.per_second),
        };
        while next <= now {
            self.stalled_until = next + stall.length;
            next = self.stalled_until + sample_interval(&mut self.rng, stall.per_second);
        }
        self.next_stall_at = Some(next);
    }
}

/// Samples the time until the next event of a Poisson process with rate `per_second`.
pub(crate) fn sample_interval(rng: &mut ChaCha8Rng, per_second: f64) -> Duration {
    let seconds = -(1.0 - rng.random::<f64>()).ln() / per_second;
    // At least a microsecond, so that callers who add up intervals make progress.
    Duration::from_secs_f64(seconds.clamp(1e-6, 1e6))
}

/// A token bucket with one token per byte.
#[derive(Debug)]
struct Bucket {
    /// The time of the last refill.
    at: Instant,
    tokens: f64,
}

/// The burst size, in seconds at the configured rate.
const BURST_SECONDS: f64 = 0.02;

impl Bucket {
    fn new(now: Instant) -> Self {
        Self { at: now, tokens: 1.0 }
    }

    fn take(&mut self, now: Instant, rate: u64, requested: usize) -> Result<usize, Instant> {
        #[expect(clippy::cast_precision_loss, reason = "a rate of 2^53 is effectively unlimited")]
        let rate = rate as f64;
        let capacity = (rate * BURST_SECONDS).max(1.0);
        let refill = now.saturating_duration_since(self.at).as_secs_f64() * rate;
        self.at = now;
        self.tokens = (self.tokens + refill).min(capacity);
        let required = as_f64(requested).min(capacity);
        if self.tokens < required {
            let seconds = ((required - self.tokens) / rate).clamp(1e-6, 3600.0);
            return Err(now + Duration::from_secs_f64(seconds));
        }
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "0 < granted <= requested"
        )]
        let granted = (self.tokens.floor() as usize).clamp(1, requested);
        self.tokens -= as_f64(granted);
        Ok(granted)
    }
}

#[expect(clippy::cast_precision_loss, reason = "chunk sizes are small")]
fn as_f64(bytes: usize) -> f64 {
    bytes as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bucket never exceeds its rate and burst size, regardless of the request size.
    #[test]
    fn bucket_enforces_the_rate() {
        for (rate, requested) in [(1_u32, 1), (10, 7), (100_000, 16_384), (3_000_000, 900)] {
            let start = Instant::now();
            let mut now = start;
            let mut bucket = Bucket::new(start);
            let mut passed = 0_usize;
            for _ in 0..2000 {
                match bucket.take(now, u64::from(rate), requested) {
                    Ok(bytes) => passed += bytes,
                    Err(until) => {
                        assert!(now < until, "time must advance");
                        now = until;
                    }
                }
            }
            let per_second = f64::from(rate);
            let allowed = (now - start).as_secs_f64() * per_second;
            let capacity = (per_second * BURST_SECONDS).max(1.0) + 1.0;
            let passed = as_f64(passed);
            assert!(passed <= allowed + capacity, "{passed} of {allowed} at {rate}");
            assert!(allowed - as_f64(requested) <= passed, "{passed} of {allowed} at {rate}");
        }
    }

    /// The same seed produces the same stalls, and bytes pass between them.
    #[test]
    fn stalls_are_intermittent_and_deterministic() {
        let start = Instant::now();
        let stall = Stall { length: Duration::from_millis(30), per_second: 10.0 };
        let shape = Shape { stall: Some(stall), ..Shape::default() };
        let run = |seed| {
            let mut throttle = Throttle::new(seed, start);
            let at = |ms| throttle.permit(start + Duration::from_millis(ms), 1, &shape, 1).is_ok();
            (0..10_000).map(at).collect::<Vec<bool>>()
        };
        let passes = run(7).iter().filter(|passed| **passed).count();
        // With 100 ms between 30 ms stalls, 77 % of the bytes pass.
        assert!((7000..8400).contains(&passes), "{passes}");
        assert_eq!(run(7), run(7));
        assert_ne!(run(7), run(8));
    }
}
