//! Chooses the scenarios of a search, shortens them, and decides their order.

use std::time::Duration;

use chaos_files::fault::FaultKind;
use raft_console::units::HumanDuration;
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};

use super::table::Table;
use crate::faults::machine::MachineLimits;
use crate::plan::{BUILTINS, Expect, Fault, MaxDown, Requirement, Scenario, Step, Target, builtin};
use crate::system::{Promise, SystemFile};

/// The scenarios that find the most common bugs. They run first, in this order. One of them has
/// four nodes, and one has five.
const FIRST: [&str; 7] = [
    "isolate-leader",
    "power-loss-all",
    "stale-replies",
    "late-answers",
    "forgotten-votes",
    "minority-partition",
    "isolate-follower",
];

/// The scenarios that run next, shuffled by the seed.
const NEXT: [&str; 8] = [
    "resent-writes",
    "old-entries",
    "deposed-leaders",
    "power-loss",
    "kill-all",
    "early-acks",
    "broken-elections",
    "pause-leader",
];

/// The time budget of a run: no random fault starts after this time, and none is planned to last
/// longer.
const DURATION_MAX: Duration = Duration::from_secs(20);

/// The cluster sizes for repeat runs of a scenario. With three nodes, a single incorrect vote
/// decides an election.
const SIZES: [u16; 4] = [3, 3, 4, 5];

/// The faults that a search injects between those of a system's own scenario.
const CRASH: &str = "kill: {target: {leader: 1, any: 1}}";
const PARTITION: &str = "partition: {shape: [isolate, halves], for: 1s-3s}";

const SKIPPED: &str = "excluded by --skip";

/// The scenarios that a search can choose. `failure-modes` only measures faults that the others
/// test.
pub(super) fn candidates(system: &SystemFile) -> impl Iterator<Item = &'static str> {
    let builtins = BUILTINS.into_iter().map(|(name, _)| name);
    custom_names(system).chain(builtins.filter(|name| *name != "failure-modes"))
}

fn custom_names(system: &SystemFile) -> impl Iterator<Item = &'static str> {
    system.faults.keys().map(|name| FaultKind::named(name).name())
}

/// Alternates the fault of a system's own scenario with crashes and partitions. They do not
/// overlap, because a script that another fault disturbs would fail, and end the search.
fn mix(mut scenario: Scenario) -> Scenario {
    let others = if scenario.nodes < 3 { &[CRASH][..] } else { &[CRASH, PARTITION] };
    let random = scenario.random.as_mut().expect("the scenario repeats its fault");
    let own = random.faults.remove(0);
    for other in others {
        let other = serde_yaml::from_str(other).expect("a test parses these steps");
        random.faults.extend([own.clone(), other]);
    }
    random.in_order = true;
    Scenario { rounds: None, duration: Some(HumanDuration(DURATION_MAX)), ..scenario }
}

/// Returns the scenarios that apply to a system and this machine, most promising first, and a table
/// that lists the others. `skipped` contains scenario and fault names.
pub(super) fn applicable(
    system: &SystemFile,
    machine: &MachineLimits,
    skipped: &[String],
    seed: u64,
) -> (Vec<Scenario>, Table) {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut next = NEXT;
    next.shuffle(&mut random);
    // The faults that the system file asks for run first.
    let flips = system.promises.contains(&Promise::Integrity).then_some("bit-flip");
    let promising: Vec<&str> = custom_names(system).chain(flips).chain(FIRST).chain(next).collect();
    let mut others: Vec<&str> =
        candidates(system).filter(|name| !promising.contains(name)).collect();
    others.shuffle(&mut random);

    let mut scenarios = Vec::new();
    let mut table = Table::new(system);
    for name in promising.into_iter().chain(others) {
        let scenario = system.scenario(name).map(mix).or_else(|| builtin(name));
        let scenario = scenario.expect("a test checks every name");
        match adapt_scenario(scenario, system, machine, skipped) {
            Ok(scenario) => scenarios.push(scenario),
            Err(reason) => table.exclude(name, reason),
        }
    }
    (scenarios, table)
}

/// Shortens a scenario, and adapts it to a system. The error explains why it cannot run.
fn adapt_scenario<'a>(
    mut scenario: Scenario,
    system: &SystemFile,
    machine: &'a MachineLimits,
    skipped: &[String],
) -> Result<Scenario, &'a str> {
    if skipped.contains(&scenario.name) {
        return Err(SKIPPED);
    }
    scenario.nodes = system.nodes.unwrap_or(scenario.nodes);
    let nodes = scenario.nodes;
    let is_durable = system.promises.contains(&Promise::Durable);
    let may_flip_bits = !system.has_opaque_files() || system.promises.contains(&Promise::Integrity);
    let restarts_majority = scenario.guards.max_down == MaxDown::All || scenario.nodes < 3;
    let step_skip_reason = |step: &Step| {
        let faults = || step.sequence().map(|step| &step.fault);
        if faults().any(|fault| skipped.iter().any(|name| name == fault.kind().name())) {
            return Some(SKIPPED);
        }
        if !is_durable && faults().any(|fault| loses_data(fault, system, restarts_majority)) {
            return Some("the system does not promise `durable`");
        }
        if !may_flip_bits && matches!(step.fault, Fault::BitFlip(_)) {
            return Some("the system does not promise `integrity`");
        }
        system.step_skip_reason(step).or(system.adapter().search_skip_reason(&step.fault, nodes))
    };

    // Drop the random steps that cannot run, unless the scenario needs them or has no others.
    let needed = &scenario.needs.faults;
    if let Some(random) = &mut scenario.random {
        let is_needed = |step: &Step| {
            needed.is_empty() || step.sequence().any(|step| needed.contains(&step.fault.kind()))
        };
        let can_run =
            |step: &Step| step_skip_reason(step).or(machine.step_skip_reason(step)).is_none();
        if random.faults.iter().any(can_run) {
            random.faults.retain(|step| is_needed(step) || can_run(step));
        }
    }
    let unsupported = scenario.steps().find_map(|step| system.step_skip_reason(step));
    if let Some(reason) = unsupported.or(scenario.steps().find_map(step_skip_reason)) {
        return Err(reason);
    }
    let mut blind_spots = system.adapter().blind_spots(system).into_iter();
    let is_needed = |subject| scenario.needs.checks.iter().any(|check| check.title() == subject);
    if let Some((_, reason)) = blind_spots.find(|(subject, _)| is_needed(*subject)) {
        return Err(reason);
    }
    let hits_follower =
        scenario.faults().filter_map(Fault::target).any(|target| target.may_be(&Target::Follower));
    let needs_peers =
        scenario.requires(Requirement::Net) || has_sequence(&scenario) || hits_follower;
    let lacks_peers = scenario.nodes < 3 && needs_peers;
    if lacks_peers || scenario.revalidate().is_err() {
        return Err("the system has fewer than three nodes");
    }
    if let Some(reason) = scenario.steps().find_map(|step| machine.step_skip_reason(step)) {
        return Err(reason);
    }

    shorten(&mut scenario);
    // Without `status`, such a run is conclusive only once each node has had its turn.
    if !system.reports_leader() && scenario.random.is_some() && scenario.attacks_only_leader() {
        scenario.rounds = Some(nodes.into());
        scenario.duration = None;
    }
    // Slowness is not a violation.
    scenario.expect = Expect::default();
    Ok(scenario)
}

/// Whether a fault makes a system without durability lose data.
fn loses_data(fault: &Fault, system: &SystemFile, restarts_majority: bool) -> bool {
    match fault {
        Fault::PowerLoss(_) | Fault::DiskError(_) => true,
        Fault::Kill(_) | Fault::Restart(_) => restarts_majority,
        Fault::Custom(custom) => system.faults[&custom.name].stopped && restarts_majority,
        _ => false,
    }
}

fn shorten(scenario: &mut Scenario) {
    let Some(random) = &mut scenario.random else { return };
    random.faults.iter_mut().for_each(shorten_step);
    let duration = scenario.duration.map_or(DURATION_MAX, |limit| limit.0.min(DURATION_MAX));
    scenario.duration = Some(HumanDuration(duration));
}

fn shorten_step(step: &mut Step) {
    if step.fault.duration().is_some_and(|duration| DURATION_MAX < duration.max()) {
        step.fault = step.fault.clone().with_duration(DURATION_MAX);
    }
    step.then.iter_mut().for_each(shorten_step);
}

fn has_sequence(scenario: &Scenario) -> bool {
    scenario.steps().any(|step| !step.then.is_empty())
}

/// Whether a scenario's faults reveal a bug only if they hit a narrow time window.
fn is_timing_sensitive(scenario: &Scenario) -> bool {
    let holds =
        |fault: &Fault| matches!(fault, Fault::Link(links) if links.hold.or(links.lag).is_some());
    // The timing of a custom fault is unknown, and no other scenario injects it.
    let is_custom = |fault: &Fault| matches!(fault, Fault::Custom(_));
    has_sequence(scenario) || scenario.faults().any(|fault| holds(fault) || is_custom(fault))
}

/// Picks a new cluster size for a repeat run. Sequences are designed for one size, and keep it.
pub(super) fn resize(scenario: &mut Scenario, random: &mut ChaCha8Rng) {
    if scenario.nodes >= 3 && !has_sequence(scenario) {
        scenario.nodes = *SIZES.choose(random).expect("the list is not empty");
    }
}

/// The infinite run order. After the promising scenarios, every other run is a timing-sensitive
/// one.
pub(super) fn order(scenarios: &[Scenario]) -> impl Iterator<Item = &Scenario> {
    let mut repeated = scenarios.iter().filter(|scenario| is_timing_sensitive(scenario)).cycle();
    scenarios.iter().cycle().enumerate().flat_map(move |(index, scenario)| {
        let before = if index < FIRST.len() + NEXT.len() { None } else { repeated.next() };
        before.into_iter().chain([scenario])
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use raft_console::units::DurationRange;

    use super::*;

    const STATUS: &str = "operations: [put, get, status]";

    fn system_with(more: &str) -> SystemFile {
        let text = format!("version: 1\nname: it\nports: [CLIENT]\nstart: a\nclient: b\n{more}");
        SystemFile::parse(Path::new("it"), &text).unwrap()
    }

    fn names_with(more: &str, skipped: &[&str], seed: u64) -> Vec<String> {
        let system = system_with(more);
        let skipped: Vec<String> = skipped.iter().map(ToString::to_string).collect();
        let (scenarios, _) = applicable(&system, &MachineLimits::default(), &skipped, seed);
        order(&scenarios).take(200).map(|scenario| scenario.name.clone()).collect()
    }

    fn has<const N: usize>(order: &[String], names: [&str; N]) -> [bool; N] {
        names.map(|name| order.iter().any(|listed| listed == name))
    }

    #[test]
    fn every_scenario_suits_our_server() {
        assert_eq!(
            applicable(&SystemFile::default(), &MachineLimits::default(), &[], 1).0.len(),
            candidates(&SystemFile::default()).count()
        );
    }

    #[test]
    fn each_run_with_random_faults_has_a_time_budget() {
        let (scenarios, _) = applicable(&SystemFile::default(), &MachineLimits::default(), &[], 1);
        for scenario in scenarios.iter().filter(|scenario| scenario.random.is_some()) {
            let lengths = scenario.faults().filter_map(Fault::duration).map(DurationRange::max);
            let longest = lengths.chain([scenario.duration.unwrap().0]).max();
            assert!(longest <= Some(DURATION_MAX), "{}", scenario.name);
        }
    }

    #[test]
    fn promising_scenarios_come_first_and_the_seed_orders_the_others() {
        let [order, other] = [1, 2].map(|seed| names_with(STATUS, &[], seed));
        assert_eq!((&order[..7], &other[..7]), (&FIRST.map(String::from)[..], &order[..7]));
        assert_eq!(has(&order[7..15], NEXT), [true; 8]);
        assert_ne!(order[7..15], other[7..15]);
        assert_eq!(order[15], "stale-replies", "timing-sensitive scenarios run more often");
        assert_eq!(has(&order, ["overlap"]), [true], "{order:?}");
        assert_eq!(
            has(&order, ["replace-nodes", "failed-syncs", "lone-node", "snapshot-storm"]),
            [false; 4]
        );
        assert_eq!(has(&order, ["self-healing"]), [false]);
    }

    #[test]
    fn custom_faults_run_first_between_crashes_and_partitions() {
        let kinds = |more: &str, skipped: &[String]| {
            let system =
                system_with(&format!("faults: {{wipe: {{run: a, stopped: true}}}}\n{more}"));
            let (scenarios, _) = applicable(&system, &MachineLimits::default(), skipped, 1);
            let kinds = scenarios[0].faults().map(|fault| fault.kind().name());
            format!("{}: {}", scenarios[0].name, kinds.collect::<Vec<_>>().join(" "))
        };
        assert_eq!(kinds("", &[]), "wipe: wipe kill wipe partition");
        assert_eq!(kinds("nodes: 1", &[]), "wipe: wipe kill");
        assert_eq!(kinds("", &["kill".into()]), "wipe: wipe wipe partition");
        assert_eq!(kinds("", &["wipe".into()]), "isolate-leader: partition");
    }

    #[test]
    fn bits_flip_only_in_a_system_that_promises_integrity() {
        assert_eq!(has(&names_with(STATUS, &[], 1), ["bit-flip", "bit-rot"]), [false; 2]);
        for nodes in [1, 3] {
            let order = names_with(&format!("nodes: {nodes}\npromises: [integrity]"), &[], 1);
            assert_eq!((order[0].as_str(), has(&order, ["bit-rot"])), ("bit-flip", [false]));
        }
    }

    #[test]
    fn scenarios_need_their_nodes_and_operations() {
        assert_eq!(has(&names_with("", &[], 1), ["forgotten-votes"]), [false]);
        let single = names_with("nodes: 1", &[], 1);
        assert_eq!(single[0], "power-loss-all");
        assert_eq!(has(&single, ["failed-syncs", "kill-all", "gray-leader"]), [true, true, false]);
    }

    #[test]
    fn etcd_skips_a_scenario_that_needs_retried_writes() {
        let etcd = SystemFile::load("etcd", &[]).unwrap();
        let (_, table) = applicable(&etcd, &MachineLimits::default(), &[], 1);
        let reason = "clients do not retry writes with an unknown outcome";
        assert_eq!(table.json()["not_tested"]["snapshot-storm"], reason);
    }

    #[test]
    fn a_system_without_durability_keeps_a_majority_running() {
        let order = names_with("promises: [linearizable]", &[], 1);
        assert_eq!(has(&order, ["power-loss", "kill-all", "kill-leader"]), [false, false, true]);
    }

    #[test]
    fn only_scenarios_that_the_machine_cannot_run_are_left_out() {
        let reason = || Some("forbidden".to_owned());
        let none = MachineLimits::default;
        for (machine, left_out, kept) in [
            (MachineLimits { links: reason(), ..none() }, "late-answers", "power-loss"),
            (MachineLimits { power_losses: reason(), ..none() }, "power-loss", "paused-disks"),
            (MachineLimits { syncs: reason(), ..none() }, "paused-disks", "isolate-leader"),
            (MachineLimits { clocks: reason(), ..none() }, "clock-jumps", "kill-leader"),
        ] {
            let (scenarios, table) = applicable(&SystemFile::default(), &machine, &[], 1);
            assert_eq!(table.json()["not_tested"][left_out], "forbidden", "{left_out}");
            assert!(scenarios.iter().any(|scenario| scenario.name == kept), "{kept}");
            let mut faults = scenarios.iter().flat_map(Scenario::faults);
            assert!(faults.all(|fault| machine.unsupported_reason(fault).is_none()), "{machine:?}");
        }
    }

    #[test]
    fn scenario_without_a_possible_random_step_has_the_true_reason() {
        let skipped = ["pause", "partition"].map(String::from);
        let (_, table) = applicable(&SystemFile::default(), &MachineLimits::default(), &skipped, 1);
        assert_eq!(table.json()["not_tested"]["late-answers"], SKIPPED);
    }

    #[test]
    fn an_unsupported_fault_outranks_other_reasons() {
        let (_, table) = applicable(&system_with(STATUS), &MachineLimits::default(), &[], 1);
        let reason = "only raft-server can simulate a full disk";
        assert_eq!(table.json()["not_tested"]["disk-trouble"], reason);
    }

    #[test]
    fn the_user_skips_scenarios_and_faults() {
        let order = names_with(STATUS, &["isolate-leader", "power_loss"], 1);
        let names = ["isolate-leader", "power-loss-all", "forgotten-votes", "isolate-follower"];
        assert_eq!(has(&order, names), [false, false, false, true]);
    }
}
