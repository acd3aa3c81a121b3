//! The open-loop arrival schedule, which avoids coordinated omission.
//!
//! In a closed loop, a slow cluster receives fewer requests: a waiting worker sends nothing else,
//! so a one-second outage delays only one operation per worker. Real users do not wait for each
//! other. Gil Tene calls this measurement error "coordinated omission". With a rate, each operation
//! is therefore due at a scheduled time, and its latency is measured from then, even if it is sent
//! late.

use std::fmt;
use std::io;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use rand_distr::{Distribution as _, Poisson};
use rustix::io::Errno;
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::io::unix::AsyncFd;
use tokio::time::Instant;

/// The arrival distribution.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
pub enum Arrivals {
    /// Equal intervals.
    #[default]
    Constant,
    /// Exponentially distributed intervals, as from many independent users.
    Poisson,
}

impl fmt::Display for Arrivals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Constant => "constant",
            Self::Poisson => "poisson",
        })
    }
}

/// The rate of an open loop.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ArrivalRate {
    /// Operations per second, above 0.
    pub rate: f64,
    /// The arrival distribution.
    pub arrivals: Arrivals,
}

/// Generates the operations' due times, relative to the start.
#[derive(Debug)]
pub(crate) struct Schedule {
    pace: ArrivalRate,
    /// Number of operations before the next operation.
    position: u64,
    /// Due time of the next operation.
    at: Duration,
    rng: SmallRng,
}

impl Schedule {
    pub(crate) fn new(pace: ArrivalRate, seed: u64) -> Self {
        Self { pace, position: 0, at: Duration::ZERO, rng: SmallRng::seed_from_u64(seed) }
    }

    /// Due time of the next operation.
    pub(crate) fn at(&self) -> Duration {
        self.at
    }

    /// Advances to the next operation.
    pub(crate) fn advance(&mut self) {
        self.position += 1;
        self.at = match self.pace.arrivals {
            Arrivals::Constant => self.constant_due_time(self.position),
            Arrivals::Poisson => self.at + self.inter_arrival(),
        };
    }

    /// Skips the operations that are due before `until`, and returns their number. Takes constant
    /// time, however many operations it skips.
    pub(crate) fn skip(&mut self, until: Duration) -> u64 {
        if until <= self.at {
            return 0;
        }
        let before = self.position;
        match self.pace.arrivals {
            Arrivals::Constant => {
                self.position = as_count(until.as_secs_f64() * self.pace.rate);
                // Rounding may make the product too large or too small by 1.
                while before < self.position && until <= self.constant_due_time(self.position - 1) {
                    self.position -= 1;
                }
                while self.constant_due_time(self.position) < until {
                    self.position += 1;
                }
                self.at = self.constant_due_time(self.position);
            }
            Arrivals::Poisson => {
                // The number of arrivals in this period is Poisson-distributed, and the time to the
                // next arrival is independent of it.
                let mean = until.saturating_sub(self.at).as_secs_f64() * self.pace.rate;
                let others =
                    Poisson::new(mean).map_or(0.0, |poisson| poisson.sample(&mut self.rng));
                self.position += 1 + as_count(others);
                self.at = until + self.inter_arrival();
            }
        }
        self.position - before
    }

    /// Due time of the operation with this zero-based number, for constant arrivals.
    #[expect(clippy::cast_precision_loss, reason = "exact for 2^53 operations")]
    fn constant_due_time(&self, number: u64) -> Duration {
        Duration::from_secs_f64(number as f64 / self.pace.rate)
    }

    /// Draws a random inter-arrival time.
    fn inter_arrival(&mut self) -> Duration {
        // A number in (0, 1], because its logarithm must be finite.
        let uniform = 1.0 - self.rng.random::<f64>();
        Duration::from_secs_f64(-uniform.ln() / self.pace.rate)
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a number of operations is not negative, and 2^53 of them take years"
)]
fn as_count(number: f64) -> u64 {
    number as u64
}

/// A microsecond-precision timer. The runtime's timers have millisecond precision, and their delay
/// would inflate every latency.
#[derive(Debug)]
pub(crate) struct Timer(AsyncFd<OwnedFd>);

impl Timer {
    pub(crate) fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        #[expect(deprecated, reason = "an owned descriptor stays valid until it is dropped")]
        Ok(Self(AsyncFd::new(timer)?))
    }

    /// Waits until `deadline`. Returns immediately if it has passed.
    pub(crate) async fn sleep_until(&self, deadline: Instant) -> io::Result<()> {
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return Ok(());
            }
            let span = |tv_sec, tv_nsec| Timespec { tv_sec, tv_nsec };
            let seconds = i64::try_from(remaining.as_secs()).unwrap_or(i64::MAX);
            let once = Itimerspec {
                it_interval: span(0, 0),
                it_value: span(seconds, i64::from(remaining.subsec_nanos())),
            };
            timerfd_settime(self.0.get_ref(), TimerfdTimerFlags::empty(), &once)?;
            // A cancelled wait may have left a stale timer event, so the loop rechecks the time.
            let mut ready = self.0.readable().await?;
            match rustix::io::read(self.0.get_ref(), &mut [0; 8]) {
                Ok(_) | Err(Errno::AGAIN) => ready.clear_ready(),
                Err(error) => return Err(error.into()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONSTANT: ArrivalRate = ArrivalRate { rate: 3.0, arrivals: Arrivals::Constant };
    const POISSON: ArrivalRate = ArrivalRate { rate: 1000.0, arrivals: Arrivals::Poisson };

    #[test]
    fn constant_arrivals_do_not_drift() {
        let mut schedule = Schedule::new(CONSTANT, 1);
        (0..3_000_000).for_each(|_| schedule.advance());
        assert_eq!(schedule.at(), Duration::from_secs(1_000_000));
    }

    /// The mean and standard deviation of 20 000 inter-arrival times are equal, as in an
    /// exponential distribution.
    #[test]
    fn poisson_arrivals_have_exponential_distances() {
        let mut schedule = Schedule::new(POISSON, 7);
        let next = |_| {
            schedule.advance();
            schedule.at().as_secs_f64()
        };
        let times: Vec<f64> = (0..=20_000).map(next).collect();
        let gaps: Vec<f64> = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let mean = gaps.iter().sum::<f64>() / 20_000.0;
        let variance = gaps.iter().map(|gap| (gap - mean).powi(2)).sum::<f64>() / 20_000.0;
        assert!((0.000_97..0.001_03).contains(&mean), "{mean}");
        assert!((0.000_95..0.001_05).contains(&variance.sqrt()), "{}", variance.sqrt());
    }

    /// `skip` leads to the same operation as repeated calls of `advance`.
    #[test]
    fn skipped_operations_are_counted_exactly() {
        for rate in [0.1, 3.0, 7.0, 999.0, 1e7] {
            for until in [1, 333_333_333, 333_333_334, 1_000_000_000, 2_000_000_001] {
                let until = Duration::from_nanos(until);
                let mut skipping = Schedule::new(ArrivalRate { rate, ..CONSTANT }, 1);
                (0..2).for_each(|_| skipping.advance());
                let skipped = skipping.skip(until);
                let is_next =
                    until <= skipping.at() && skipping.constant_due_time(1 + skipped) < until;
                assert!(is_next || skipped == 0, "{rate} a second until {until:?}: {skipped}");
                assert_eq!(skipping.skip(until), 0);
            }
        }
    }

    #[test]
    fn skipped_poisson_arrivals_match_the_rate() {
        let mut schedule = Schedule::new(POISSON, 7);
        let skipped: u64 = (1..=1000).map(|at| schedule.skip(Duration::from_secs(at))).sum();
        assert!((997_000..1_003_000).contains(&skipped), "{skipped}");
        assert!(Duration::from_secs(1000) <= schedule.at());
    }
}
