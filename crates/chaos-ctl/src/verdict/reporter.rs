//! Reports the cost of each fault while a scenario is running, using the same measurements and
//! rules as the final results.

use chaos_files::fault::{FaultOutcome, FaultResult};
use chaos_files::outage::LivePauses;

use super::fault_results;
use crate::events::cost::CostTracker;
use crate::record::{FaultRecord, RecoveryTime};

/// How many earlier faults a fault can share its outage with. Older faults and their gaps are
/// dropped, which bounds the work per fault in a long run.
const EARLIER_FAULTS_MAX: u32 = 8;

/// Tracks which faults have been reported.
#[derive(Debug)]
pub(crate) struct FaultReporter {
    costs: CostTracker,
    /// The number of faults reported so far, in injection order.
    reported: u32,
    /// The outage threshold when the first fault was reported. The workload's own threshold drifts,
    /// and the final results must not contradict a printed line.
    pub(crate) outage_min_us: Option<u64>,
}

impl FaultReporter {
    /// The preferred benchmark in `costs` must be the list client.
    pub(crate) fn new(costs: CostTracker) -> Self {
        Self { costs, reported: 0, outage_min_us: None }
    }

    /// When the list client started its workload, on the monotonic clock. `None` if it has not
    /// reported that yet.
    pub(crate) fn load_started_us(&self) -> Option<u64> {
        self.costs.with_preferred(|live| live.latest().started_us)?
    }

    /// Whether this fault has been reported.
    pub(crate) fn has_reported(&self, fault: &FaultResult) -> bool {
        fault.number < self.reported
    }

    /// The faults whose cost has become known since the last call.
    pub(crate) fn take_unreported(
        &mut self,
        ended: &[FaultRecord],
        active: &[&FaultRecord],
    ) -> Vec<FaultResult> {
        let complete_us = self.costs.with_preferred(|live| live.current().from_us).unwrap_or(0);
        let from = self.reported;
        let record = |number| ended.iter().rfind(|record| record.number == Some(number));
        let is_known = |fault: &FaultRecord| {
            let is_last =
                active.is_empty() && ended.iter().all(|other| other.number <= fault.number);
            let is_failing =
                |live: &mut LivePauses| live.writes().is_failing(fault.at_us, &fault.excused);
            settled_at(fault).is_some_and(|us| us < complete_us)
                && !(is_last && self.costs.with_preferred(is_failing) == Some(true))
        };
        while record(self.reported).is_some_and(is_known) {
            self.reported += 1;
        }
        if from == self.reported {
            return Vec::new();
        }

        let oldest = from.saturating_sub(EARLIER_FAULTS_MAX);
        let oldest_us = record(oldest).map_or(0, |record| record.at_us);
        let measured = self.costs.with_preferred(|live| {
            live.keep_from(oldest_us);
            let mut pauses = live.since(oldest_us);
            pauses.outage_min_us = *self.outage_min_us.get_or_insert(pauses.outage_min_us);
            (pauses, live.writes().clone())
        });
        let (pauses, writes) = measured.unzip();
        let kept = ended.iter().filter(|record| Some(oldest) <= record.number);
        // An active fault has no outcome yet, and may already be the cause of an outage.
        let active = active
            .iter()
            .map(|fault| FaultRecord { outcome: FaultOutcome::Installed, ..(*fault).clone() });
        let records: Vec<FaultRecord> = kept.cloned().chain(active).collect();
        let mut results =
            fault_results::compute(&records, pauses.as_ref(), &writes.unwrap_or_default());
        results.retain(|result| (from..self.reported).contains(&result.number));
        results
    }
}

/// When the effects of a completed fault ended. `None` while the cluster is still recovering.
fn settled_at(record: &FaultRecord) -> Option<u64> {
    match record.recovery {
        RecoveryTime::At(us) => Some(us),
        RecoveryTime::NotYet if record.outcome != FaultOutcome::Skipped => None,
        RecoveryTime::NotYet | RecoveryTime::Preempted => record.until_us.or(Some(record.at_us)),
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::fault::FaultKind;
    use chaos_files::outage::WriteLog;
    use chaos_files::progress::BenchProgress;

    use super::*;
    use crate::NodeId;
    use crate::events::cost::SourceKind;

    const MS: u64 = 1000;

    /// The leader is killed at each full second, and the cluster is healthy 600 ms later.
    fn kill(number: u32) -> FaultRecord {
        let at_us = u64::from(number + 1) * 1000 * MS;
        FaultRecord {
            at_us,
            until_us: Some(at_us + 500 * MS),
            recovery: RecoveryTime::At(at_us + 600 * MS),
            leader_hit: true,
            after: Some((NodeId(2), 2)),
            outcome: FaultOutcome::Installed,
            ..FaultRecord::new(Some(number), FaultKind::Kill, [NodeId(1)].into())
        }
    }

    /// The progress until `end_ms`. Each pause has a start and a length.
    fn progress(end_ms: u64, pauses_ms: &[(u64, u64)]) -> BenchProgress {
        let pauses = pauses_ms.iter().map(|(at, length)| ((at + length) * MS, length * MS));
        BenchProgress {
            mono_us: end_ms * MS,
            outage_min_us: Some(20 * MS),
            pauses_us: Some(pauses.collect()),
            ..BenchProgress::default()
        }
    }

    /// Returns a function that passes progress to a reporter, and returns the new sentences.
    fn reporter(costs: &CostTracker) -> impl FnMut(BenchProgress, &[FaultRecord]) -> String {
        costs.prefer_bench(Some(7));
        let bench = costs.add_source(SourceKind::Bench { pid: Some(7) });
        let mut reporter = FaultReporter::new(costs.clone());
        move |progress, ended| {
            bench.record(&progress);
            reporter.take_unreported(ended, &[]).iter().map(FaultResult::sentence).collect()
        }
    }

    #[test]
    fn fault_is_reported_once_its_outage_is_known() {
        let costs = CostTracker::default();
        let mut reported = reporter(&costs);
        let mut ended = vec![kill(0)];
        let waiting = BenchProgress { waiting_us: 700 * MS, ..progress(1700, &[]) };
        assert_eq!(reported(waiting, &ended), "");
        let expected = "n1 killed; writes stopped for 800 ms; n2 leads";
        assert_eq!(reported(progress(1900, &[(1000, 800)]), &ended), expected);
        assert_eq!(reported(progress(1950, &[]), &ended), "");
        for number in 1..30 {
            let at = u64::from(number + 1) * 1000;
            let length = u64::from(number) + 10;
            ended.push(FaultRecord { recovery: RecoveryTime::NotYet, ..kill(number) });
            assert_eq!(reported(progress(at + 700, &[(at, length)]), &ended), "", "not healthy");
            *ended.last_mut().unwrap() = kill(number);
            let expected = format!("n1 killed; writes stopped for {length} ms; n2 leads");
            assert_eq!(reported(progress(at + 900, &[]), &ended), expected);
        }
        let kept = costs.with_preferred(|live| live.since(0)).unwrap();
        let old = &fault_results::compute(&[kill(0)], Some(&kept), &WriteLog::default())[0];
        assert_eq!(old.outage, None, "old pauses are dropped");
    }

    #[test]
    fn outage_is_kept_until_a_long_fault_is_over() {
        let costs = CostTracker::default();
        let mut reported = reporter(&costs);
        assert_eq!(reported(progress(1100, &[(1000, 40)]), &[]), "");
        let long = FaultRecord { recovery: RecoveryTime::At(60_000 * MS), ..kill(0) };
        let expected = "n1 killed; writes stopped for 40 ms; n2 leads";
        assert_eq!(reported(progress(60_100, &[]), &[long]), expected);
    }
}
