//! Finds *partial outages*: periods in which some writes keep failing while others succeed, as when
//! one shard has no primary, or one node cannot forward requests. They leave no long pause.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use raft_console::numbers::HumanMicros;
use serde::{Deserialize, Serialize};

use super::Window;
use crate::progress::{BenchProgress, WriteCounts};

/// This many acknowledged writes in a row end a partial outage.
const SUCCESSES_TO_END: u64 = 50;

/// Writes must fail again after a success this many times. After an ordinary outage, only the
/// requests that were in flight can still time out.
const RELAPSES_MIN: u64 = 8;

/// A smaller share of failed writes is noise.
const PERCENT_MIN: u64 = 5;

/// How long after an outage its requests may still time out.
const CLIENT_TIMEOUT_US: u64 = 3_000_000;

/// A period in which a share of the writes failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PartialOutage {
    /// The time from the first failure to the last one.
    pub length_us: u64,
    /// The share of the writes in that time that failed, or have an unknown outcome. Each write
    /// has its own key, so in a sharded store this is the share of the keys.
    pub percent: u64,
}

impl PartialOutage {
    /// Whether this is more than the aftermath of a complete outage of this length.
    pub fn outlasts(self, outage_us: u64) -> bool {
        outage_us + outage_us.min(CLIENT_TIMEOUT_US) <= self.length_us
    }
}

impl fmt::Display for PartialOutage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} % of the writes failed for {}", self.percent, HumanMicros(self.length_us))
    }
}

/// The completed writes of each node's clients over time.
#[derive(Clone, Debug, Default)]
pub struct WriteLog(VecDeque<(Window, Vec<WriteCounts>)>);

/// Failures with few successes between them.
#[derive(Clone, Copy, Debug)]
struct Episode {
    window: Window,
    counts: WriteCounts,
    relapses: u64,
    /// The successes since the last failure.
    successes: u64,
}

impl WriteLog {
    /// Records a progress update.
    pub fn record(&mut self, progress: &BenchProgress) {
        if !progress.node_writes.is_empty() {
            let interval = Window::ending_at(progress.mono_us, progress.length_us);
            self.0.push_back((interval, progress.node_writes.clone()));
        }
    }

    /// Forgets the intervals before this time, and the oldest ones beyond `count_max`.
    pub(super) fn forget(&mut self, before_us: u64, count_max: usize) {
        while count_max < self.0.len()
            || self.0.front().is_some_and(|(interval, _)| interval.to_us < before_us)
        {
            self.0.pop_front();
        }
    }

    /// The longest partial outage within `period` that began before `start_max_us`. The clients of
    /// the `excused` nodes do not count, because a real client would have moved to another node.
    pub fn longest_outage(
        &self,
        period: Window,
        start_max_us: u64,
        excused: &BTreeSet<u64>,
    ) -> Option<PartialOutage> {
        let episodes = self.episodes(period, excused).into_iter();
        let persistent = episodes.filter(|episode| {
            episode.window.from_us < start_max_us && RELAPSES_MIN <= episode.relapses
        });
        let outages = persistent.map(|Episode { window, counts, .. }| PartialOutage {
            length_us: window.length_us(),
            percent: 100 * counts.failed / (counts.failed + counts.ok),
        });
        outages.filter(|outage| PERCENT_MIN <= outage.percent).max_by_key(|outage| outage.length_us)
    }

    /// Whether a partial outage that began since this time may still be in progress.
    pub fn is_failing(&self, since_us: u64, excused: &BTreeSet<u64>) -> bool {
        let episodes = self.episodes(Window { from_us: since_us, to_us: u64::MAX }, excused);
        episodes.last().is_some_and(|episode| episode.successes < SUCCESSES_TO_END)
    }

    fn episodes(&self, period: Window, excused: &BTreeSet<u64>) -> Vec<Episode> {
        let first = self.0.partition_point(|(interval, _)| interval.to_us <= period.from_us);
        let intervals =
            self.0.range(first..).take_while(|(interval, _)| interval.to_us <= period.to_us);
        let mut episodes: Vec<Episode> = Vec::new();
        for (interval, nodes) in intervals {
            let counted = || (1..).zip(nodes).filter(|(id, _)| !excused.contains(id));
            let ok: u64 = counted().map(|(_, counts)| counts.ok).sum();
            let failed: u64 = counted().map(|(_, counts)| counts.failed).sum();
            let open = episodes.last_mut().filter(|episode| episode.successes < SUCCESSES_TO_END);
            match open {
                Some(episode) if failed == 0 => episode.successes += ok,
                Some(episode) => {
                    let successes = std::mem::take(&mut episode.successes) + ok;
                    episode.relapses += u64::from(successes > 0);
                    episode.counts.ok += successes;
                    episode.counts.failed += failed;
                    episode.window.to_us = interval.to_us;
                }
                None if failed == 0 => (),
                None => episodes.push(Episode {
                    window: Window { from_us: interval.from_us.max(period.from_us), ..*interval },
                    counts: WriteCounts { ok, failed },
                    relapses: 0,
                    successes: 0,
                }),
            }
        }
        episodes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each character is 100 ms of one node's client: `.` for a success, and `x` for a failure.
    fn log(nodes: [&str; 2]) -> WriteLog {
        let mut log = WriteLog::default();
        let counts =
            |result| WriteCounts { ok: (result == '.').into(), failed: (result == 'x').into() };
        for (tick, (one, other)) in (1..).zip(nodes[0].chars().zip(nodes[1].chars())) {
            log.record(&BenchProgress {
                mono_us: tick * 100_000,
                length_us: 100_000,
                node_writes: vec![counts(one), counts(other)],
                ..BenchProgress::default()
            });
        }
        log
    }

    fn outage(nodes: [&str; 2], excused: &[u64]) -> Option<String> {
        let always = Window { from_us: 0, to_us: u64::MAX };
        let excused = excused.iter().copied().collect();
        log(nodes).longest_outage(always, u64::MAX, &excused).map(|outage| outage.to_string())
    }

    #[test]
    fn a_shard_without_a_primary_fails_its_share_of_the_writes() {
        let shard = "x..".repeat(13) + "x" + &".".repeat(60);
        let down = "x".repeat(100);
        let found = outage([&down, &shard], &[1]);
        assert_eq!(found.as_deref(), Some("35 % of the writes failed for 4.00 s"));
    }

    #[test]
    fn the_clients_of_an_unaffected_node_count_but_not_those_of_the_target() {
        let nodes = ["x".repeat(30) + &".".repeat(70), ".".repeat(100)];
        let nodes = nodes.each_ref().map(String::as_str);
        assert_eq!(outage(nodes, &[]).as_deref(), Some("50 % of the writes failed for 3.00 s"));
        assert_eq!(outage(nodes, &[1]), None);
    }

    #[test]
    fn a_failover_with_late_timeouts_is_not_partial() {
        let failover = "..xxxxxxxxxxxxxxx..x...x.......xx....";
        assert_eq!(outage([failover, failover], &[]), None);
    }

    #[test]
    fn an_outage_is_over_only_after_many_successes() {
        let is_failing = |successes| {
            let results = "x".to_owned() + &".".repeat(successes);
            log([&results, &results]).is_failing(0, &BTreeSet::new())
        };
        assert!(is_failing(24) && !is_failing(25));
    }
}
