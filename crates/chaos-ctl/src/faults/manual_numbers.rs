//! Numbers manual link and disk faults.

use std::time::Duration;

use crate::plan::{Scenario, Step};

/// In a scenario, manual faults are numbered above a multiple of this value.
const BASE_STEP: u32 = 1000;
/// No run is long enough to inject this many faults.
const FAULTS_MAX: u32 = 1_000_000_000;

/// Allocates numbers for manual faults. Outside a scenario, they start at 1.
///
/// In a scenario, they start above the number of its last possible fault. The event log can
/// therefore distinguish manual faults from scenario faults, which are numbered from 0.
#[derive(Debug, Default)]
pub(super) struct ManualNumbers {
    base: u32,
    taken: u32,
}

impl ManualNumbers {
    pub(super) fn in_scenario(scenario: &Scenario) -> Self {
        let faults = u32::try_from(faults_max(scenario)).unwrap_or(FAULTS_MAX);
        Self { base: faults.clamp(1, FAULTS_MAX).next_multiple_of(BASE_STEP), taken: 0 }
    }

    /// Scenario faults have lower numbers, and manual faults have higher ones.
    pub(super) fn base(&self) -> u32 {
        self.base
    }

    pub(super) fn is_in_scenario(&self) -> bool {
        self.base > 0
    }

    pub(super) fn take_next(&mut self) -> u32 {
        self.taken += 1;
        self.base + self.taken
    }
}

/// An upper bound on the number of faults in a scenario.
fn faults_max(scenario: &Scenario) -> u128 {
    let length = |step: &Step| step.sequence().count() as u128;
    let scheduled = scenario.schedule.iter().map(length).sum();
    let Some(random) = &scenario.random else { return scheduled };
    let duration = scenario.duration.map_or(Duration::ZERO, |duration| duration.0);
    let rounds_in_duration = duration.as_millis() / random.every.min().as_millis().max(1);
    let rounds = scenario.rounds.map_or(rounds_in_duration, u128::from);
    scheduled + rounds * random.faults.iter().map(length).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manual_faults_are_numbered_above_the_faults_of_a_scenario() {
        assert_eq!(ManualNumbers::default().take_next(), 1);
        for (limit, first) in [("rounds: 5", 1001), ("rounds: 501", 2001), ("duration: 1h", 8001)] {
            let random = "random: {every: 1-2s, faults: [{kill: {}, then: [{restart: {}}]}]}";
            let yaml = format!("version: 1\nname: x\nshows: X.\n{limit}\n{random}\n");
            let mut numbers = ManualNumbers::in_scenario(&Scenario::parse(&yaml).unwrap());
            assert_eq!([numbers.take_next(), numbers.take_next()], [first, first + 1], "{limit}");
        }
    }
}
