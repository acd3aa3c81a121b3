//! Swarm testing: each run of a search gets a different random configuration, because any fixed
//! one hides some bugs. For example, frequent snapshots hide bugs in WAL recovery.

use chaos_files::fault::FaultKind;
use raft_console::units::Count;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;

use crate::plan::{Condition, NO_SNAPSHOTS, Percent, Scenario, default_snapshot};
use crate::system::{Promise, SystemFile, adapt_load};

/// The snapshot thresholds. Most are low, because client scripts have low throughput.
const SNAPSHOT_ENTRIES: [u64; 8] =
    [20, 50, 200, 1000, 10_000, NO_SNAPSHOTS, NO_SNAPSHOTS, NO_SNAPSHOTS];

/// The limits on the operations per second. Most are low, because every write costs CPU time and
/// must be read back. An even lower rate would make the warm-up too long.
const RATES: [Option<u64>; 8] =
    [Some(100), Some(100), Some(100), Some(100), Some(100), Some(200), Some(1000), None];

/// Randomizes the snapshot threshold, the workload and the second crashes of a scenario. `skipped`
/// contains the names of the faults that must not be added.
pub(super) fn vary(
    scenario: &mut Scenario,
    system: &SystemFile,
    skipped: &[String],
    random: &mut ChaCha8Rng,
) {
    if !depends_on_snapshots(scenario) {
        scenario.snapshot.0 = *SNAPSHOT_ENTRIES.choose(random).expect("the list is not empty");
        let limit = RATES.choose(random).expect("the list is not empty");
        let rate = scenario.load.rate.map(|rate| rate.0);
        scenario.load.rate = rate.into_iter().chain(*limit).min().map(Count);
    }
    scenario.load.rests = random.random_ratio(1, 3);
    adapt_load(system, scenario);

    let may_kill = !skipped.iter().any(|name| name == FaultKind::Kill.name())
        && system.promises.contains(&Promise::Durable);
    if let Some(faults) = &mut scenario.random
        && scenario.guards.healthy_first
        && may_kill
        && random.random()
    {
        faults.second_crash = Some(Percent(50.0));
    }
}

/// Whether a scenario tests nothing unless snapshots are as frequent as it specifies.
fn depends_on_snapshots(scenario: &Scenario) -> bool {
    scenario.snapshot != default_snapshot()
        || scenario.steps().any(|step| step.until == Some(Condition::SnapshotNeeded))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use rand::SeedableRng as _;

    use super::*;
    use crate::plan::builtin;

    /// The values of a property across the runs of a scenario.
    fn values<T: Ord>(name: &str, skipped: &str, property: fn(Scenario) -> T) -> Vec<T> {
        let text = "version: 1\nname: it\nports: [A]\nstart: a\nclient: b\nload: {rate: 300}";
        let system = SystemFile::parse(Path::new("it"), text).unwrap();
        let runs = (0..60).map(|seed| {
            let mut scenario = builtin(name).unwrap();
            vary(&mut scenario, &system, &[skipped.into()], &mut ChaCha8Rng::seed_from_u64(seed));
            Scenario::parse(&scenario.to_yaml()).unwrap()
        });
        runs.map(property).collect::<BTreeSet<_>>().into_iter().collect()
    }

    #[test]
    fn snapshots_range_from_frequent_to_never_unless_the_scenario_depends_on_them() {
        let thresholds = |name| values(name, "", |run| run.snapshot.0);
        assert_eq!(thresholds("kill-leader"), [20, 50, 200, 1000, 10_000, NO_SNAPSHOTS]);
        assert_eq!(thresholds("old-entries"), [5000]);
        assert_eq!(thresholds("snapshot-catchup"), [10_000]);
    }

    #[test]
    fn the_workload_varies_within_the_limit_of_the_system() {
        assert_eq!(values("kill-leader", "", |run| run.load.rate.unwrap().0), [100, 200, 300]);
        assert_eq!(values("kill-leader", "", |run| run.load.rests), [false, true]);
    }

    #[test]
    fn some_runs_have_second_crashes_unless_kills_are_skipped() {
        let crashes = |run: Scenario| run.random.unwrap().second_crash.is_some();
        assert_eq!(values("isolate-leader", "", crashes), [false, true]);
        assert_eq!(values("isolate-leader", "kill", crashes), [false]);
    }
}
