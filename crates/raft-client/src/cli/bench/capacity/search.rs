//! Chooses the rates of a capacity search.
//!
//! Short steps bracket the limit, and then bisect it. They are optimistic, because they miss rare
//! stalls such as snapshots, and because a near miss is repeated. A long step below their result
//! therefore decides.

use raft_console::numbers::{as_float, rounded};

/// The factor between the rates that bracket the limit.
const BRACKET_FACTOR: f64 = 2.0;

/// The bisection ends once the bracket is this narrow.
const PRECISION: f64 = 1.15;

/// The first long step runs at this fraction of the highest rate that met the limit.
const HEADROOM: f64 = 0.85;

/// After a long step has missed the limit, the next one runs at this fraction of its rate.
const BACKOFF: f64 = 0.75;

const LONG_STEPS_MAX: usize = 5;

/// The highest rate that the benchmark accepts.
const RATE_MAX: u64 = 10_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Length {
    Short,
    Long,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Met,
    /// The system kept up with the rate, but missed an expectation.
    Missed,
    Overloaded,
}

/// Runs the workload at a fixed rate.
pub(super) trait Trials {
    type Error;

    async fn offer(&mut self, rate: u64, length: Length) -> Result<Outcome, Self::Error>;
}

/// The highest rate that meets the expectations, with some headroom. `None` if no rate from
/// `rate_min` upwards does. The search starts at `estimate`.
pub(super) async fn highest_rate<T: Trials>(
    trials: &mut T,
    estimate: u64,
    rate_min: u64,
) -> Result<Option<u64>, T::Error> {
    let Some(mut rate) = bisect(trials, estimate, rate_min).await? else { return Ok(None) };
    // These steps only complete the curve.
    for fraction in [0.6, 0.3] {
        let lower = scaled(rate, fraction);
        if 5 * rate_min <= lower {
            trials.offer(lower, Length::Short).await?;
        }
    }
    let mut fraction = HEADROOM;
    for _ in 0..LONG_STEPS_MAX {
        rate = scaled(rate, fraction).max(rate_min);
        if trials.offer(rate, Length::Long).await? == Outcome::Met {
            return Ok(Some(rate));
        }
        if rate == rate_min {
            break;
        }
        fraction = BACKOFF;
    }
    Ok(None)
}

/// The highest rate that meets the expectations in a short step.
async fn bisect<T: Trials>(
    trials: &mut T,
    estimate: u64,
    rate_min: u64,
) -> Result<Option<u64>, T::Error> {
    let mut met = None;
    let mut missed = None;
    let mut rate = scaled(estimate, 1.0).max(rate_min);
    loop {
        let mut outcome = trials.offer(rate, Length::Short).await?;
        if outcome == Outcome::Missed {
            outcome = trials.offer(rate, Length::Short).await?;
        }
        *(if outcome == Outcome::Met { &mut met } else { &mut missed }) = Some(rate);
        let next = match met.zip(missed) {
            Some((met, missed)) => {
                let ratio = as_float(missed) / as_float(met);
                if ratio <= PRECISION { met } else { scaled(met, ratio.sqrt()) }
            }
            None if met.is_some() => scaled(rate, BRACKET_FACTOR),
            None => scaled(rate, 1.0 / BRACKET_FACTOR),
        };
        rate = next.max(rate_min);
        if [met, missed].contains(&Some(rate)) {
            return Ok(met);
        }
    }
}

/// Multiplies a rate, and rounds it to two significant digits. More would feign precision.
fn scaled(rate: u64, factor: f64) -> u64 {
    let exact = rounded(as_float(rate) * factor).clamp(1, RATE_MAX);
    let unit = 10_u64.pow(exact.ilog10().saturating_sub(1));
    (exact + unit / 2) / unit * unit
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    /// Meets its limit up to one rate in a short step, and up to another one in a long step.
    struct Model {
        short_max: u64,
        long_max: u64,
        /// The step with this index misses the limit by chance.
        unlucky: Option<usize>,
        steps: Vec<(u64, Length)>,
    }

    impl Trials for Model {
        type Error = Infallible;

        fn offer(
            &mut self,
            rate: u64,
            length: Length,
        ) -> impl Future<Output = Result<Outcome, Infallible>> {
            let max = if length == Length::Short { self.short_max } else { self.long_max };
            let is_unlucky = self.unlucky == Some(self.steps.len()) && length == Length::Short;
            self.steps.push((rate, length));
            std::future::ready(Ok(if rate <= max && !is_unlucky {
                Outcome::Met
            } else {
                Outcome::Missed
            }))
        }
    }

    async fn search(
        limits: [u64; 2],
        estimate: u64,
        unlucky: Option<usize>,
    ) -> (Option<u64>, usize) {
        let [short_max, long_max] = limits;
        let mut model = Model { short_max, long_max, unlucky, steps: Vec::new() };
        let Ok(found) = highest_rate(&mut model, estimate, 60).await;
        if let Some(rate) = found {
            assert_eq!(model.steps.last(), Some(&(rate, Length::Long)));
        }
        (found, model.steps.len())
    }

    #[tokio::test]
    async fn the_result_meets_the_limit_and_half_as_much_again_does_not() {
        let models = [100, 137, 999, 4_321, 25_000, 180_000].into_iter().flat_map(|limit| {
            [(limit, limit, limit / 3), (limit, limit, 5 * limit), (limit, 2 * limit, 3 * limit)]
        });
        for (limit, short_max, estimate) in models {
            for unlucky in [None, Some(0), Some(2), Some(5)] {
                let (found, steps) = search([short_max, limit], estimate, unlucky).await;
                let found = found.unwrap();
                assert!(found <= limit && limit < found * 3 / 2, "{found} for {limit}");
                assert!(steps <= 20, "{steps} steps for {limit}");
            }
        }
    }

    #[tokio::test]
    async fn an_impossible_or_trivial_limit_ends_the_search() {
        assert_eq!(search([0, 0], 50_000, None).await.0, None);
        assert_eq!(search([1_000, 0], 50_000, None).await.0, None);
        assert_eq!(search([u64::MAX; 2], 50_000, None).await.0, Some(8_500_000));
    }
}
