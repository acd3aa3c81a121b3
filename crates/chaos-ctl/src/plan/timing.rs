//! The Raft timing of a scenario's cluster, and the limits that depend on it.

use std::fmt;
use std::time::Duration;

use raft_config::{ClusterSpec, settings};
use raft_console::units::{DurationRange, HumanDuration};

use super::Expect;

/// The settings of a cluster file that decide how long a failover takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timing {
    heartbeat: Duration,
    election_timeout: DurationRange,
    fast_failover: bool,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat: settings::HEARTBEAT.default.0,
            election_timeout: settings::ELECTION_TIMEOUT,
            fast_failover: settings::FAST_FAILOVER,
        }
    }
}

impl Timing {
    pub(crate) fn of(config: &ClusterSpec) -> Self {
        Self {
            heartbeat: config.raft.heartbeat,
            election_timeout: config.raft.election_timeout,
            fast_failover: config.raft.fast_failover,
        }
    }

    /// The lines for the `raft` section of a cluster file.
    pub(crate) fn yaml(self) -> String {
        let Self { heartbeat, election_timeout, fast_failover } = self;
        let heartbeat = HumanDuration(heartbeat);
        format!(
            "  heartbeat: {heartbeat}\n  election_timeout: {election_timeout}\n  fast_failover: \
             {fast_failover}\n"
        )
    }

    /// Whether a failover can take longer than with the default settings, for which the built-in
    /// scenarios are written.
    pub(crate) fn is_slow(self) -> bool {
        !self.fast_failover || settings::ELECTION_TIMEOUT.max() < self.election_timeout.max()
    }

    /// Stretches a time limit by as much as the election timeout exceeds its default.
    pub(crate) fn stretch(self, limit: Duration) -> Duration {
        let [own, default] = [self.election_timeout, settings::ELECTION_TIMEOUT]
            .map(|range| range.max().as_millis());
        let millis = limit.as_millis() * own.max(default) / default;
        Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))
    }

    /// Adapts the limits of a built-in scenario. Without fast failover, each outage may include one
    /// more election timeout. With it, the median outage includes none.
    pub(crate) fn adapt(self, expect: Expect) -> Expect {
        let detection =
            if self.fast_failover { Duration::ZERO } else { self.election_timeout.max() };
        let stretched = |limit: HumanDuration| HumanDuration(self.stretch(limit.0) + detection);
        Expect {
            median_gap: expect.median_gap.map(|limit| HumanDuration(limit.0 + detection)),
            longest_gap: expect.longest_gap.map(stretched),
            recovered_within: expect.recovered_within.map(stretched),
            answers_within: expect.answers_within.map(stretched),
        }
    }
}

impl fmt::Display for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { heartbeat, election_timeout, fast_failover } = *self;
        let heartbeat = HumanDuration(heartbeat);
        let state = if fast_failover { "on" } else { "off" };
        write!(
            f,
            "election timeout {election_timeout}, heartbeat {heartbeat}, fast failover {state}"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::plan::builtin;

    fn timing(raft: &str) -> Timing {
        let text = format!("nodes: [{{id: 1}}]\nraft:\n{raft}");
        Timing::of(&ClusterSpec::of_text(Path::new("/cluster.yaml"), &text).unwrap())
    }

    #[test]
    fn timing_survives_a_cluster_file() {
        let custom =
            timing("  {heartbeat: 1500us, election_timeout: 900ms-5s, fast_failover: false}");
        for expected in [Timing::default(), custom] {
            assert_eq!(timing(&expected.yaml()), expected);
        }
    }

    #[test]
    fn limits_follow_the_timeouts() {
        let table = [
            ("{}", "100ms", "1s"),
            ("{election_timeout: 150-300ms}", "100ms", "1s"),
            ("{election_timeout: 3-6s}", "100ms", "10s"),
            ("{fast_failover: false}", "700ms", "1600ms"),
            ("{election_timeout: 3-6s, fast_failover: false}", "6100ms", "16s"),
        ];
        for (raft, median, longest) in table {
            let expect = timing(&format!("  {raft}")).adapt(builtin("kill-leader").unwrap().expect);
            let expected = [median, longest].map(|limit| limit.parse().ok());
            assert_eq!([expect.median_gap, expect.longest_gap], expected, "{raft}");
        }
    }
}
