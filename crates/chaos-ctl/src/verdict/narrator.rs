//! Says what each fault of a scenario cost, while the run goes on. The sentences follow from the same
//! measurements and rules as the results at the end.

use std::path::Path;

use chaos_files::fault::{FaultOutcome, FaultResult};
use chaos_files::outage::Pauses;

use super::fault_results;
use crate::events::micros;
use crate::faults::record::{FaultRecord, RecoveryTime};
use crate::process::live_gaps::LiveGaps;

/// A fault can share its outage with this number of earlier faults. Older faults and their gaps are
/// left out, so that the work for a fault does not grow during a long run.
const EARLIER_MAX: u32 = 8;

/// Knows which faults have been reported.
#[derive(Debug)]
pub(crate) struct Narrator {
    gaps: LiveGaps,
    /// The number of faults that have been reported. Faults are reported in the order in which they
    /// began.
    reported: u32,
}

impl Narrator {
    /// `log` is the log of the list client.
    pub(crate) fn new(log: &Path) -> Self {
        Self { gaps: LiveGaps::open(log), reported: 0 }
    }

    /// When the list client began its load, on the monotonic clock. `None` if it has not said so yet.
    pub(crate) fn load_begun_us(&mut self) -> Option<u64> {
        self.gaps.read();
        Some(self.gaps.load.started_mono_us).filter(|begun_us| *begun_us > 0)
    }

    /// Whether this fault has been reported.
    pub(crate) fn has_reported(&self, fault: &FaultResult) -> bool {
        fault.number < self.reported
    }

    /// The faults whose cost has become known since the last call.
    pub(crate) fn news(
        &mut self,
        ended: &[FaultRecord],
        active: &[&FaultRecord],
    ) -> Vec<FaultResult> {
        if !self.gaps.read() {
            return Vec::new();
        }
        let from = self.reported;
        let record = |number| ended.iter().rfind(|record| record.number == Some(number));
        while record(self.reported).and_then(over_at).is_some_and(|us| us < self.gaps.complete_us) {
            self.reported += 1;
        }
        if from == self.reported {
            return Vec::new();
        }

        // Drop the gaps of old faults. Keep those before the first fault, which show what is usual.
        let oldest = from.saturating_sub(EARLIER_MAX);
        let first_us = record(0).map_or(0, |it| it.at_us);
        let oldest_us = record(oldest).map_or(0, |it| it.at_us);
        let load = &mut self.gaps.load;
        let started_us = load.started_mono_us;
        load.gaps.retain(|gap| {
            !(first_us + 1..oldest_us).contains(&(started_us + micros(gap.at + gap.length)))
        });
        let kept = ended.iter().filter(|it| it.number.is_some_and(|it| it == 0 || oldest <= it));
        // An active fault has no outcome yet, and may already be the cause of an outage.
        let active = active
            .iter()
            .map(|it| FaultRecord { outcome: FaultOutcome::Installed, ..(*it).clone() });
        let records: Vec<FaultRecord> = kept.cloned().chain(active).collect();
        let mut results = fault_results::of(&records, Some(&Pauses::of(load)));
        results.retain(|result| (from..self.reported).contains(&result.number));
        results
    }
}

/// When the effects of an ended fault were over. `None` while the cluster recovers from it.
fn over_at(record: &FaultRecord) -> Option<u64> {
    match record.recovery {
        RecoveryTime::At(us) => Some(us),
        RecoveryTime::NotYet if record.outcome != FaultOutcome::Skipped => None,
        RecoveryTime::NotYet | RecoveryTime::Overtaken => record.until_us.or(Some(record.at_us)),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use chaos_files::fault::FaultKind;

    use super::*;
    use crate::NodeId;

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

    fn line(complete_ms: u64, gaps_ms: &[(u64, u64)]) -> String {
        let gap = |(at, length): &(u64, u64)| serde_json::json!({"at_us": at * MS, "length_us": length * MS});
        let gaps: Vec<_> = gaps_ms.iter().map(gap).collect();
        let line = serde_json::json!({
            "started_mono_us": 0, "complete_us": complete_ms * MS, "outage_min_us": 20 * MS, "gaps": gaps,
        });
        format!("{line}\n")
    }

    #[test]
    fn a_fault_is_told_once_when_its_outage_is_known() {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        let mut narrator = Narrator::new(log.path());
        let mut reported = |text: &str, ended: &[FaultRecord]| {
            log.write_all(text.as_bytes()).unwrap();
            narrator
                .news(ended, &[])
                .iter()
                .map(super::super::fault_text::sentence)
                .collect::<Vec<_>>()
                .join("|")
        };
        let mut ended = vec![kill(0)];
        assert_eq!(reported(&line(1000, &[]), &ended), "", "the clients still wait");
        let next = line(1900, &[(1000, 800)]);
        let (begin, end) = next.split_at(30);
        assert_eq!(reported(&format!("{{\"level\":\"progress\"}}\n{begin}"), &ended), "");
        assert_eq!(reported(end, &ended), "n1 killed; writes stopped for 800 ms; n2 leads");
        assert_eq!(reported(&line(1950, &[]), &ended), "");
        for number in 1..30 {
            let at = u64::from(number + 1) * 1000;
            let length = u64::from(number) + 10;
            ended.push(FaultRecord { recovery: RecoveryTime::NotYet, ..kill(number) });
            assert_eq!(reported(&line(at + 700, &[(at, length)]), &ended), "", "not healthy yet");
            *ended.last_mut().unwrap() = kill(number);
            let expected = format!("n1 killed; writes stopped for {length} ms; n2 leads");
            assert_eq!(reported(&line(at + 900, &[]), &ended), expected);
        }
        assert!(narrator.gaps.load.gaps.len() <= 10, "old gaps are forgotten");
    }
}
