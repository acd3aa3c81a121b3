//! Numbers the faults of links and disks that a user injects.

/// In a scenario, the numbers of manual faults are above this one.
const MANUAL_FROM: u32 = 1000;

/// The numbers of manual faults. Without a scenario, they begin at 1.
///
/// Invariant: in a scenario, `last` is at least [`MANUAL_FROM`]. So the event log can tell manual
/// faults from the scenario's own faults, whose numbers begin at 0.
#[derive(Debug, Default)]
pub(super) struct ManualNumbers {
    last: u32,
    is_in_scenario: bool,
}

impl ManualNumbers {
    pub(super) fn in_scenario() -> Self {
        Self { last: MANUAL_FROM, is_in_scenario: true }
    }

    pub(super) fn is_in_scenario(&self) -> bool {
        self.is_in_scenario
    }

    pub(super) fn take_next(&mut self) -> u32 {
        self.last += 1;
        self.last
    }

    /// The number that people see for a fault during a scenario. The files count the scenario's
    /// faults from 0, and people count from 1. A manual fault keeps its number.
    pub(super) fn shown_in_scenario(number: u32) -> u32 {
        if number < MANUAL_FROM { number + 1 } else { number }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manual_faults_are_numbered_above_the_faults_of_a_scenario() {
        assert_eq!(ManualNumbers::default().take_next(), 1);
        let mut numbers = ManualNumbers::in_scenario();
        assert_eq!(numbers.take_next(), 1001);
        assert_eq!(numbers.take_next(), 1002);
        assert_eq!([0, 999, 1001].map(ManualNumbers::shown_in_scenario), [1, 1000, 1001]);
    }
}
