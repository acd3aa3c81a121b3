//! etcd's corruption check flags. The checks are always on, so the flags only set their period.

use std::time::Duration;

use raft_console::exit::Failure;

use super::table::{parse_bool, parse_duration};
use super::urls::split_list;
use super::{Flags, invalid_value};

const GATES: &str = "feature-gates";

/// The feature gates that replace the two boolean flags in etcd 3.6.
const INITIAL_GATE: &str = "InitialCorruptCheck";
const COMPACT_GATE: &str = "CompactHashCheck";

const COMPACT_TIME: &str = "compact-hash-check-time";

/// etcd's default for [`COMPACT_TIME`].
const COMPACT_TIME_DEFAULT: Duration = Duration::from_mins(1);

/// A shorter period would keep an idle cluster busy.
const INTERVAL_MIN: Duration = Duration::from_secs(1);

impl Flags {
    /// The shortest requested period between corruption checks, if any.
    pub fn corrupt_check_interval(&self) -> Option<Duration> {
        let duration = |flag| self.value(flag).and_then(parse_duration);
        let periodic = duration("corrupt-check-time").filter(|time| !time.is_zero());
        let checks_compactions = self.value("compact-hash-check-enabled").is_some()
            || self.gates().any(|gate| gate == (COMPACT_GATE, Some(true)));
        let compact =
            checks_compactions.then(|| duration(COMPACT_TIME).unwrap_or(COMPACT_TIME_DEFAULT));
        periodic.into_iter().chain(compact).min().map(|time| time.max(INTERVAL_MIN))
    }

    /// Rejects the values that etcd rejects.
    pub(super) fn check_corruption_flags(&self) -> Result<(), Failure> {
        if let Some(value) = self.value(COMPACT_TIME)
            && parse_duration(value).is_some_and(|time| time.is_zero())
        {
            return Err(invalid_value(COMPACT_TIME, value, "a positive duration"));
        }
        if self.gates().any(|(_, is_enabled)| is_enabled.is_none()) {
            let value = self.value(GATES).unwrap_or_default();
            return Err(invalid_value(GATES, value, "a list of NAME=true or NAME=false"));
        }
        Ok(())
    }

    /// The labels of the feature gates that have no effect.
    pub(super) fn ignored_gates(&self) -> Vec<String> {
        let others = self.gates().filter(|(name, _)| ![INITIAL_GATE, COMPACT_GATE].contains(name));
        others.map(|(name, _)| format!("{} in --{GATES}", name.escape_debug())).collect()
    }

    /// Each feature gate, and its value if that is valid.
    fn gates(&self) -> impl Iterator<Item = (&str, Option<bool>)> {
        split_list(self.value(GATES).unwrap_or_default()).map(|gate| {
            let (name, value) = gate.split_once('=').unwrap_or((gate, ""));
            (name.trim(), parse_bool(value.trim()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::flags;
    use super::*;

    #[test]
    fn the_shortest_enabled_period_applies() {
        let compact = "--experimental-compact-hash-check-time 5s";
        for (line, seconds) in [
            ("--experimental-initial-corrupt-check".to_owned(), None),
            ("--experimental-corrupt-check-time 0".to_owned(), None),
            ("--experimental-corrupt-check-time 7s".to_owned(), Some(7)),
            ("--corrupt-check-time 1ns".to_owned(), Some(1)),
            ("--experimental-compact-hash-check-enabled".to_owned(), Some(60)),
            (compact.to_owned(), None),
            (format!("{compact} --compact-hash-check-enabled --corrupt-check-time 7s"), Some(5)),
            (format!("{compact} --compact-hash-check-enabled --corrupt-check-time 3s"), Some(3)),
            (format!("{compact} --feature-gates CompactHashCheck=false"), None),
            (format!("{compact} --feature-gates CompactHashCheck=true"), Some(5)),
        ] {
            let given = flags(&line, "").unwrap();
            assert_eq!(given.corrupt_check_interval(), seconds.map(Duration::from_secs), "{line}");
            assert!(given.ignored().is_empty(), "{line}");
        }
    }

    #[test]
    fn other_feature_gates_are_reported_as_ignored() {
        let given = flags("--feature-gates InitialCorruptCheck=true,LeaseCheckpoint=true", "");
        assert_eq!(given.unwrap().ignored(), ["LeaseCheckpoint in --feature-gates"]);
    }

    #[test]
    fn invalid_values_are_rejected() {
        for (line, expected) in [
            ("--experimental-compact-hash-check-time 0", "a positive duration"),
            ("--compact-hash-check-time=-1s", "a positive duration"),
            ("--experimental-corrupt-check-time 5", "a duration with a unit"),
            ("--experimental-initial-corrupt-check=maybe", "true or false"),
            ("--feature-gates CompactHashCheck", "NAME=true"),
        ] {
            let error = flags(line, "").unwrap_err().error;
            assert!(error.contains(expected), "{line}: {error}");
        }
    }
}
