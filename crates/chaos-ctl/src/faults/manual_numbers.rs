//! Numbers manual link and disk faults.

/// In a scenario, manual faults are numbered above this value.
const MANUAL_BASE: u32 = 1000;

/// Allocates numbers for manual faults. Outside a scenario, they start at 1.
///
/// Invariant: in a scenario, `last` is at least [`MANUAL_BASE`]. The event log can therefore
/// distinguish manual faults from scenario faults, which are numbered from 0.
#[derive(Debug, Default)]
pub(super) struct ManualNumbers {
    last: u32,
    is_in_scenario: bool,
}

impl ManualNumbers {
    pub(super) fn in_scenario() -> Self {
        Self { last: MANUAL_BASE, is_in_scenario: true }
    }

    pub(super) fn is_in_scenario(&self) -> bool {
        self.is_in_scenario
    }

    pub(super) fn take_next(&mut self) -> u32 {
        self.last += 1;
        self.last
    }

    /// A fault's display number during a scenario. Scenario faults are numbered from 0 in files,
    /// and from 1 in output. A manual fault keeps its number.
    pub(super) fn shown_in_scenario(number: u32) -> u32 {
        if number < MANUAL_BASE { number + 1 } else { number }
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
