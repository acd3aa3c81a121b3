//! Finds the failovers of a system whose responses do not name a leader.
//!
//! The supervisor polls the nodes, so it often reports a new leader after the workload has resumed.
//! The failover is the longest wait since the previous leader was lost.

use std::time::Duration;

use super::outages::{Gap, LeaderTerm};

/// Matches the supervisor's reports with the workload's waits. Times are relative to the start of
/// the run.
#[derive(Debug)]
pub(crate) struct ReportedLeader {
    current: LeaderTerm,
    /// The previous leader and the time of its loss, until a success follows the report.
    previous: Option<(LeaderTerm, Duration)>,
    /// The end and the length of each wait that was longer than all later ones.
    waits: Vec<(Duration, Duration)>,
}

impl ReportedLeader {
    pub(crate) fn new(current: LeaderTerm) -> Self {
        Self { current, previous: None, waits: Vec::new() }
    }

    /// Records the latest leader, which may be the same as before.
    pub(crate) fn report(&mut self, leader: LeaderTerm, vacant_since: Duration) {
        if leader != self.current {
            self.previous.get_or_insert((self.current, vacant_since));
            self.current = leader;
        }
    }

    /// Records a wait that a success ends now. Returns the failover if the leader has changed.
    pub(crate) fn end_wait(&mut self, now: Duration, length: Duration) -> Option<Gap> {
        while self.waits.pop_if(|(_, earlier)| *earlier <= length).is_some() {}
        self.waits.push((now, length));
        let (previous, lost_at) = self.previous.take()?;
        let (end, length) = self.waits.drain(..).find(|(end, _)| lost_at <= *end)?;
        Some(Gap {
            at: end.saturating_sub(length),
            length,
            before: Some(previous),
            after: Some(self.current),
            first_failure: None,
            first_new_term: None,
            failed_attempts: 0,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    fn leader(leader: u64) -> LeaderTerm {
        LeaderTerm { leader, term: leader }
    }

    #[test]
    fn a_late_report_finds_the_longest_wait_since_the_loss() {
        let mut reported = ReportedLeader::new(leader(1));
        for (end, length) in [(3000, 2000), (5001, 1), (5900, 899), (5902, 2)] {
            reported.report(leader(1), MS(0));
            assert_eq!(reported.end_wait(MS(end), MS(length)), None);
        }
        reported.report(leader(2), MS(5000));
        let failover = reported.end_wait(MS(5905), MS(3)).unwrap();
        assert_eq!((failover.at, failover.length), (MS(5001), MS(899)));
        assert_eq!((failover.before, failover.after), (Some(leader(1)), Some(leader(2))));
        assert_eq!(reported.end_wait(MS(5906), MS(1)), None);
    }

    #[test]
    fn several_elections_in_one_wait_are_one_failover() {
        let mut reported = ReportedLeader::new(leader(1));
        reported.report(leader(2), MS(1000));
        reported.report(leader(3), MS(1500));
        let failover = reported.end_wait(MS(2000), MS(1000)).unwrap();
        assert_eq!((failover.before, failover.after), (Some(leader(1)), Some(leader(3))));
        assert_eq!(failover.length, MS(1000));
    }
}
