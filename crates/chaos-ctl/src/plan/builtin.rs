//! The built-in scenarios. Their files are in `configs/scenarios`.

use super::scenario::Scenario;

macro_rules! builtins {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../../../configs/scenarios/", $name, ".yaml")))),*]
    };
}

/// The name and YAML source of each scenario, in listing order.
pub(crate) const BUILTINS: [(&str, &str); 42] = builtins![
    "failure-modes",
    "kill-leader",
    "kill-random",
    "kill-all",
    "lone-node",
    "leader-storm",
    "rolling-restart",
    "pause-leader",
    "isolate-leader",
    "isolate-follower",
    "minority-partition",
    "refused-leader",
    "majority-ring",
    "one-way-leader",
    "flaky-link",
    "distant-nodes",
    "distant-faults",
    "gray-leader",
    "paused-disks",
    "power-loss",
    "power-loss-all",
    "slow-power",
    "snapshot-storm",
    "forgotten-votes",
    "broken-elections",
    "early-acks",
    "deposed-leaders",
    "old-entries",
    "resent-writes",
    "late-answers",
    "stale-replies",
    "failed-syncs",
    "disk-trouble",
    "bit-flip",
    "bit-rot",
    "self-healing",
    "snapshot-catchup",
    "crash-loop",
    "clock-jumps",
    "starved",
    "replace-nodes",
    "overlap",
];

/// The built-in scenario with this name.
pub(crate) fn builtin(name: &str) -> Option<Scenario> {
    let (_, text) = BUILTINS.iter().find(|(known, _)| *known == name)?;
    Some(Scenario::parse(text).expect("a test parses every built-in scenario"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scenario_file_is_built_in() {
        for file in test_support::root().join("configs/scenarios").read_dir().unwrap() {
            let file_name = file.unwrap().file_name().into_string().unwrap();
            if let Some(name) = file_name.strip_suffix(".yaml") {
                assert!(builtin(name).is_some(), "add {name} to BUILTINS");
            }
        }
    }

    #[test]
    fn builtin_scenarios_parse_and_have_a_purpose() {
        for (name, text) in BUILTINS {
            let scenario = Scenario::parse(text).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!(scenario.name, name);
            assert!(scenario.shows.ends_with('.'), "{name}");
            assert!(scenario.seed.is_none(), "{name}: every run must use a new seed");
        }
    }
}
