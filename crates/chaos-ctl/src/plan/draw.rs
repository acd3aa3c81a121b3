//! Generates deterministic fault schedules with a seeded RNG, for scenarios and for
//! `chaos-ctl up --kill-interval`. To *draw* a fault is to choose its type and parameters at
//! random.
//!
//! The generator is `ChaCha8`, seeded with `seed_from_u64(seed)`. Every fault consumes the same
//! number of values, whatever its type. A seed therefore gives the same faults on every machine,
//! whatever happens during the run.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::fault::FaultKind;
use raft_console::units::DurationRange;
use rand::rngs::ChaCha8Rng;
use rand::{Rng as _, RngExt as _, SeedableRng as _};

use super::fault::Fault;
use super::scenario::Scenario;
use super::spec::Kill;
use super::step::{Condition, Step, Trigger};
use super::target::weighted;

/// The longest delay between a recovery and a second crash, and the downtime after that crash.
const SECOND_CRASH_DELAY_MAX: Duration = Duration::from_millis(300);
const SECOND_CRASH_DOWNTIME: Duration = Duration::from_millis(100);

/// One entry in the fault schedule: a fault whose random parameters have been chosen.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Draw {
    /// The zero-based fault number.
    pub(crate) number: u32,
    /// The time to wait before the fault.
    pub(crate) delay: Duration,
    /// The fault, with its duration drawn. Its target is not resolved to nodes yet.
    pub(crate) fault: Fault,
    /// A condition that ends the fault early.
    pub(crate) until: Option<Condition>,
    /// Selects the target among the eligible nodes.
    pub(crate) random_bits: u64,
    /// For a later step in a sequence, the event that starts the delay.
    pub(crate) after: Option<Trigger>,
    /// The remaining steps of the sequence that starts with this fault.
    pub(crate) then: Vec<Self>,
}

impl Draw {
    /// The planned duration or downtime. Drawing has narrowed its range to a single value.
    pub(crate) fn duration(&self) -> Duration {
        self.fault.duration().map_or(Duration::ZERO, DurationRange::max)
    }
}

/// The fault schedule for a seed. The random faults may be unbounded.
#[derive(Debug)]
pub(crate) struct Plan {
    scenario: Scenario,
    rng: ChaCha8Rng,
    drawn: u32,
    /// The required random fault types that have not been drawn yet.
    undrawn: BTreeSet<FaultKind>,
}

impl Plan {
    /// Creates a scenario's fault schedule for this seed.
    pub(crate) fn new(scenario: Scenario, seed: u64) -> Self {
        let random = scenario.random.iter().flat_map(|random| &random.faults);
        let kinds = random.filter(|step| step.weight > 0).map(|step| step.fault.kind());
        let undrawn = kinds.filter(|kind| scenario.needs.faults.contains(kind)).collect();
        Self { scenario, rng: ChaCha8Rng::seed_from_u64(seed), drawn: 0, undrawn }
    }

    /// Draws the next random fault. `None` after the last fault.
    pub(crate) fn draw(&mut self) -> Option<Draw> {
        let random = self.scenario.random.clone()?;
        if self.is_exhausted() {
            return None;
        }
        let delay = sample_duration(random.every, self.rng.next_u64());
        // The last rounds are reserved for required types that have not been drawn yet.
        let remaining = self.scenario.rounds.map_or(u32::MAX, |rounds| rounds - self.drawn);
        let is_free = self.undrawn.len() < remaining as usize;
        let is_allowed = |step: &Step| is_free || self.undrawn.contains(&step.fault.kind());
        let weight = |step: &Step| if is_allowed(step) { step.weight } else { 0 };
        let weights: Vec<u32> = random.faults.iter().map(weight).collect();
        let mut index = weighted(&weights, self.rng.next_u64())?;
        if random.in_order {
            let eligible: Vec<usize> =
                (0..weights.len()).filter(|index| weights[*index] > 0).collect();
            index = eligible[self.drawn as usize % eligible.len()];
        }
        let step = random.faults.into_iter().nth(index)?;
        let draw = self.draw_parameters(delay, step);
        self.drawn += 1;
        Some(draw)
    }

    /// Decides whether the targets of this fault crash again once they have recovered. The decision
    /// does not affect the other draws.
    pub(crate) fn second_crash(&self, first: &Draw) -> Option<Draw> {
        let probability = self.scenario.random.as_ref()?.second_crash?;
        let mut rng = ChaCha8Rng::seed_from_u64(first.random_bits);
        let downtime = DurationRange::exactly(SECOND_CRASH_DOWNTIME);
        let kill = Kill { target: first.fault.target()?.clone(), downtime };
        let loses_power = self.scenario.faults().any(|fault| matches!(fault, Fault::PowerLoss(_)));
        rng.random_bool(probability.0 / 100.0).then(|| Draw {
            number: first.number,
            delay: rng.random_range(Duration::ZERO..SECOND_CRASH_DELAY_MAX),
            fault: if loses_power { Fault::PowerLoss(kill) } else { Fault::Kill(kill) },
            until: None,
            random_bits: rng.next_u64(),
            after: None,
            then: Vec::new(),
        })
    }

    /// Whether all rounds have been drawn.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.scenario.rounds.is_some_and(|rounds| rounds <= self.drawn)
    }

    /// The scheduled faults, in chronological order.
    pub(crate) fn schedule(&mut self) -> Vec<Draw> {
        let mut steps = self.scenario.schedule.clone();
        steps.sort_by_key(|step| step.at);
        let mut draws = Vec::new();
        for step in steps {
            // Skip the values that a random fault consumes for its delay and type.
            self.rng.next_u64();
            self.rng.next_u64();
            let at = step.at.unwrap_or_default();
            draws.push(self.draw_parameters(at, step));
            self.drawn += 1;
        }
        self.drawn = 0; // Only random faults count as rounds.
        draws
    }

    /// Draws the target, the duration and the shape of a step, and of the steps that follow it.
    fn draw_parameters(&mut self, delay: Duration, step: Step) -> Draw {
        let selector = self.rng.next_u64();
        let random_bits = self.rng.next_u64();
        let time = self.rng.next_u64();
        let shape = self.rng.next_u64();
        let mut fault = step.fault;
        self.undrawn.remove(&fault.kind());
        if let Some(target) = fault.target().map(|target| target.pick(selector)) {
            fault = fault.with_target(target.into());
        }
        if let Some(range) = fault.duration() {
            fault = fault.with_duration(sample_duration(range, time));
        }
        if let Fault::Partition(partition) = &mut fault {
            let count = u64::try_from(partition.shape.len()).unwrap_or(1);
            let index = usize::try_from(shape.checked_rem(count).unwrap_or(0)).unwrap_or_default();
            partition.shape = partition.shape.get(index).copied().into_iter().collect();
        }
        let then = step.then.into_iter().map(|step| {
            let random = self.rng.next_u64();
            let delay = step.wait.map_or(Duration::ZERO, |wait| sample_duration(wait, random));
            self.draw_parameters(delay, step)
        });
        let then = then.collect();
        Draw {
            number: self.drawn,
            delay,
            fault,
            until: step.until,
            random_bits,
            after: step.after,
            then,
        }
    }
}

/// The random faults of `chaos-ctl up`.
///
/// Every fault consumes three random values: the delay, the duration, and one that selects the node
/// and the type.
#[derive(Debug)]
pub(crate) struct RandomFaults {
    /// The random seed.
    pub(crate) seed: u64,
    /// The delay from the cluster becoming healthy to the next fault.
    pub(crate) interval: DurationRange,
    /// The delay before the first fault. `None` if it is random, as for all other faults.
    pub(crate) first: Option<Duration>,
    /// The faults to choose from at random.
    pub(crate) faults: Vec<Fault>,
    /// The maximum number of faults. `None` for no limit.
    pub(crate) count_max: Option<u64>,
    rng: ChaCha8Rng,
    drawn: u32,
    done: u64,
}

impl RandomFaults {
    pub(crate) fn new(seed: u64, interval: DurationRange, faults: Vec<Fault>) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Self { seed, interval, first: None, faults, count_max: None, rng, drawn: 0, done: 0 }
    }

    /// Counts an injected fault. A drawn fault may never be injected.
    pub(crate) fn record_fault(&mut self) {
        self.done += 1;
    }

    /// Whether the maximum number of faults has been injected.
    pub(crate) fn is_over(&self) -> bool {
        self.count_max.is_some_and(|count_max| count_max <= self.done)
    }

    /// The delay before the first fault.
    pub(crate) fn first_delay(&self) -> Duration {
        let random = || ChaCha8Rng::seed_from_u64(self.seed).next_u64();
        self.first.unwrap_or_else(|| sample_duration(self.interval, random()))
    }

    /// Draws the next fault. `None` after the last one.
    pub(crate) fn draw(&mut self) -> Option<Draw> {
        if self.is_over() {
            return None;
        }
        let delay = sample_duration(self.interval, self.rng.next_u64());
        let time = self.rng.next_u64();
        let random_bits = self.rng.next_u64();
        // The low 32 bits select the node, and the high 32 bits the type.
        let count = u64::try_from(self.faults.len()).ok()?;
        let index = usize::try_from((random_bits >> 32).checked_rem(count)?).ok()?;
        let fault = self.faults.get(index)?.clone();
        let duration =
            fault.duration().map_or(Duration::ZERO, |range| sample_duration(range, time));
        let delay = if self.drawn == 0 { self.first.unwrap_or(delay) } else { delay };
        let number = self.drawn;
        self.drawn += 1;
        let fault = fault.with_duration(duration);
        Some(Draw { number, delay, fault, until: None, random_bits, after: None, then: Vec::new() })
    }
}

/// Maps a random number to a duration in the inclusive range, with microsecond resolution.
fn sample_duration(range: DurationRange, random: u64) -> Duration {
    let width = range.width().as_micros();
    let offset = (u128::from(random) * (width + 1)) >> 64;
    range.min() + Duration::from_micros(u64::try_from(offset).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Kill, Pause, Target};

    const MIX: &str = "
version: 1
name: mix
shows: A mix.
rounds: 200
random:
  every: 1-2s
  faults:
    - {weight: 3, kill: {target: {leader: 1, follower: 1}, downtime: 1-5s}}
    - {weight: 1, partition: {shape: [isolate, ring, bridge], for: 3-10s}}
schedule:
  - {at: 9s, pause: {for: 1-4s}}
  - {at: 3s, pause: {for: 1-4s}}
";

    fn all(seed: u64) -> Vec<Draw> {
        let mut plan = Plan::new(Scenario::parse(MIX).unwrap(), seed);
        let mut all = plan.schedule();
        all.extend(std::iter::from_fn(|| plan.draw()));
        all
    }

    #[test]
    fn steps_in_order_take_turns() {
        let mut plan = Plan::new(crate::plan::builtin("failure-modes").unwrap(), 7);
        let kinds: Vec<_> =
            std::iter::from_fn(|| plan.draw()).map(|draw| draw.fault.kind().name()).collect();
        assert_eq!(kinds, ["kill", "kill", "power_loss", "partition", "kill"].repeat(3));
    }

    #[test]
    fn a_seed_means_one_plan() {
        assert_eq!(all(7), all(7));
        assert_ne!(all(7), all(8));
    }

    #[test]
    fn each_needed_kind_is_drawn() {
        let text = MIX.replace("rounds: 200", "rounds: 2\nneeds: {faults: [kill, partition]}");
        for seed in 0..50 {
            let mut plan = Plan::new(Scenario::parse(&text).unwrap(), seed);
            let kinds: BTreeSet<_> =
                std::iter::from_fn(|| Some(plan.draw()?.fault.kind())).collect();
            assert_eq!(kinds, [FaultKind::Kill, FaultKind::Partition].into(), "seed {seed}");
        }
    }

    /// Pins the random sequence: a recorded seed must give the same run in every later version.
    #[test]
    fn the_plan_of_a_seed_never_changes() {
        let draws = all(7);
        let seen: Vec<_> = draws[..4]
            .iter()
            .map(|draw| (draw.delay.as_micros(), draw.fault.kind().name(), draw.random_bits % 3))
            .collect();
        assert_eq!(
            seen,
            [
                (3_000_000, "pause", 0),
                (9_000_000, "pause", 1),
                (1_521_250, "partition", 2),
                (1_322_893, "kill", 1)
            ]
        );
    }

    #[test]
    fn rounds_weights_and_ranges_are_kept() {
        let draws = all(3);
        assert_eq!(draws.len(), 202);
        let random = &draws[2..];
        let kills = random.iter().filter(|draw| draw.fault.kind().name() == "kill").count();
        assert!((120..180).contains(&kills), "{kills} of 200 at 3 in 4");
        for draw in random {
            assert!(
                (1..=2).contains(&(draw.delay.as_micros() / 1_000_001))
                    || draw.delay.as_secs() == 1
            );
            let duration = draw.fault.duration().unwrap();
            assert_eq!(duration.min(), duration.max(), "the duration is fixed");
            if let Fault::Partition(partition) = &draw.fault {
                assert_eq!(partition.shape.len(), 1);
            }
        }
        let numbers: Vec<u32> = random.iter().map(|draw| draw.number).collect();
        assert_eq!(numbers, (0..200).collect::<Vec<_>>());
    }

    fn up(seed: u64, kinds: &str) -> RandomFaults {
        let range = |text: &str| text.parse().unwrap();
        let target = || Target::Any.into();
        let downtime = range("1-5s");
        let faults = kinds.split(',').map(|kind| match kind {
            "kill" => Fault::Kill(Kill { target: target(), downtime }),
            _ => Fault::Pause(Pause { target: target(), duration: downtime }),
        });
        RandomFaults::new(seed, range("15-30s"), faults.collect())
    }

    fn first(mut faults: RandomFaults, count: usize) -> Vec<Draw> {
        (0..count).filter_map(|_| faults.draw()).collect()
    }

    /// Pins the random sequence, as above.
    #[test]
    fn the_random_faults_of_a_seed_never_change() {
        let draws = first(up(7, "kill"), 2);
        let duration = |draw: &Draw| draw.fault.duration().unwrap().max().as_micros();
        let seen: Vec<_> = draws
            .iter()
            .map(|draw| (draw.delay.as_micros(), duration(draw), draw.random_bits % 3))
            .collect();
        assert_eq!(seen, [(17_366_941, 1_671_957, 0), (25_901_120, 3_405_036, 2)]);
    }

    #[test]
    fn every_kind_is_drawn_and_the_faults_end() {
        let draws = first(up(7, "kill,pause"), 100);
        let pauses = draws.iter().filter(|draw| draw.fault.kind().name() == "pause").count();
        assert!((30..70).contains(&pauses), "{pauses}");
        let mut faults = RandomFaults { count_max: Some(2), ..up(7, "kill") };
        for last in [false, true] {
            assert!(faults.draw().is_some());
            faults.record_fault();
            assert_eq!(faults.is_over(), last);
        }
        assert!(faults.draw().is_none());
    }

    #[test]
    fn random_faults_reach_their_whole_range() {
        for seed in 0..50 {
            let draws = first(up(seed, "kill"), 200);
            let least = Duration::from_secs(15);
            let count_max = Duration::from_secs(30);
            assert!(draws.iter().all(|draw| least <= draw.delay && draw.delay <= count_max));
            assert!(draws.iter().any(|draw| draw.delay < Duration::from_secs(17)));
            assert!(draws.iter().any(|draw| Duration::from_secs(28) < draw.delay));
        }
        let range: DurationRange = "2-4s".parse().unwrap();
        assert_eq!(sample_duration(range, 0), Duration::from_secs(2));
        assert_eq!(sample_duration(range, u64::MAX), Duration::from_secs(4));
    }

    #[test]
    fn a_given_first_delay_replaces_the_first_draw_and_no_other() {
        let drawn = first(up(7, "kill"), 3);
        let given = RandomFaults { first: Some(Duration::from_secs(5)), ..up(7, "kill") };
        assert_eq!(given.first_delay(), Duration::from_secs(5));
        let given = first(given, 3);
        assert_eq!(given[0], Draw { delay: Duration::from_secs(5), ..drawn[0].clone() });
        assert_eq!(given[1..], drawn[1..]);
    }
}
