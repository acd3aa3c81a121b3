//! `chaos-ctl search` runs short forms of the scenarios that suit a system, until one finds a violation.

mod table;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use raft_console::units::HumanDuration;

use self::table::Table;
use super::Run;
use crate::events::counted;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth};
use crate::plan::{BUILTINS, Expect, Fault, Requirement, Scenario, Step, Target, builtin};
use crate::process::signals::Signals;
use crate::system::{SystemFile, fit_load};
use crate::verdict::text::finding_text;

/// The scenarios that find the most common errors. They run first, in this order.
const FIRST: [&str; 12] = [
    "isolate-leader",
    "power-loss-all",
    "isolate-follower",
    "forgotten-votes",
    "resent-writes",
    "old-entries",
    "deposed-leaders",
    "power-loss",
    "failed-syncs",
    "early-acks",
    "broken-elections",
    "pause-leader",
];

/// The limits of a run without sequences. A violation shows only at its end.
const ROUNDS_MAX: u32 = 4;
const DURATION_MAX: Duration = Duration::from_secs(20);

/// The options of a search.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) system: SystemFile,
    pub(crate) bin: Option<PathBuf>,
    /// The directory of each run, which the next run overwrites.
    pub(crate) dir: PathBuf,
    /// The seed of the first run. The later runs take the following numbers.
    pub(crate) seed: u64,
    /// No run begins after this time.
    pub(crate) lasts: Duration,
    /// The command that repeats the latest run.
    pub(crate) repro: String,
}

impl Search {
    pub(crate) async fn run(self) -> Result<ProgramExit, Failure> {
        let mut signals = Signals::listen().context("could not listen for signals")?;
        let (mut output, width) = (Output::stdout(), TextWidth::of_stdout());
        let (scenarios, mut table) = suitable(&self.system);
        let (name, lasts) = (&self.system.name, HumanDuration(self.lasts));
        let count = counted(scenarios.len(), "scenario");
        output.line(&format!("searching {name} for {lasts} with {count}; seed {}\n", self.seed));
        let begun = Instant::now();
        for (number, scenario) in (0..).zip(order(&scenarios)) {
            if number > 0 && self.lasts <= begun.elapsed() || signals.has_arrived() {
                break;
            }
            // Strict names hide a file that is renamed before its sync, so a scenario runs in both ways.
            let is_strict =
                table.runs_of(&scenario.name).is_multiple_of(2) == (scenario.name != "power-loss");
            let strict_names = is_strict && self.has_strict_form(scenario);
            let seed = Some(self.seed.wrapping_add(number));
            let scenario = Scenario { seed, strict_names, ..scenario.clone() };
            let run =
                Run::silent(scenario, self.system.clone(), self.bin.clone(), self.dir.clone());
            let run = Run { repro: self.repro.clone(), ..run };
            let mut ended = Box::pin(run.execute(&run.scenario)).await?;
            ended.save();
            let results = &ended.results;
            output.line(&table::progress(results, strict_names, begun.elapsed(), width));
            // These verdicts are worse than a run that proves nothing.
            if ProgramExit::Interrupted < results.exit {
                output.line(&finding_text(results, &ended.dir, width));
                return Ok(results.exit);
            }
            table.add(results);
            if output.is_closed() {
                break;
            }
        }
        let exit = if signals.has_arrived() { ProgramExit::Interrupted } else { table.exit() };
        output.line(&table.text(exit, name, width));
        Ok(exit)
    }

    /// Whether `strict_names` makes a difference for a scenario.
    fn has_strict_form(&self, scenario: &Scenario) -> bool {
        let loses_power = scenario.faults().any(|it| matches!(it, Fault::PowerLoss(_)));
        loses_power && !self.system.strict_names && !self.system.features().reads_cluster_file
    }
}

/// The scenarios that suit a system, the most promising first, and a table that names the others.
fn suitable(system: &SystemFile) -> (Vec<Scenario>, Table) {
    let others = BUILTINS.iter().map(|(name, _)| *name).filter(|name| !FIRST.contains(name));
    let (mut scenarios, mut table) = (Vec::new(), Table::new(system));
    for name in FIRST.into_iter().chain(others) {
        match short_form(builtin(name).expect("a test finds them all"), system) {
            Ok(scenario) => scenarios.push(scenario),
            Err(why) => table.leave_out(name, why),
        }
    }
    (scenarios, table)
}

/// Shortens a scenario, and fits it to a system. The error says why it does not suit the system.
fn short_form(mut scenario: Scenario, system: &SystemFile) -> Result<Scenario, &'static str> {
    scenario.nodes = system.nodes.unwrap_or(scenario.nodes);
    // Raft assumes that a sync succeeds, and few implementations promise more.
    let spares_syncs = system.features().has_user_client && scenario.nodes > 1;
    let cannot_take = |step: &Step| match step.fault {
        Fault::DiskError(_) if spares_syncs => {
            Some("Raft assumes that syncs succeed, so run it by name")
        }
        _ => system.cannot_take(step),
    };
    let needed = &scenario.needs.faults;
    if let Some(random) = &mut scenario.random {
        let is_needed = |step: &Step| {
            needed.is_empty() || step.sequence().any(|it| needed.contains(&it.fault.kind()))
        };
        random.faults.retain(|step| is_needed(step) || cannot_take(step).is_none());
    }
    if let Some(why) = scenario.steps().find_map(cannot_take) {
        return Err(why);
    }
    let mut blind_spots = system.blind_spots().into_iter();
    let is_needed = |what| scenario.needs.checks.iter().any(|check| check.title() == what);
    if let Some((_, why)) = blind_spots.find(|(what, _)| is_needed(*what)) {
        return Err(why);
    }
    let hits_follower =
        scenario.faults().filter_map(Fault::target).any(|it| it.may_be(&Target::Follower));
    let needs_peers =
        scenario.requires(Requirement::Net) || has_sequence(&scenario) || hits_follower;
    if scenario.nodes < 3 && needs_peers || scenario.check_changed().is_err() {
        return Err("the system has fewer than three nodes");
    }
    if !has_sequence(&scenario) {
        scenario.rounds = scenario.rounds.map(|rounds| rounds.min(ROUNDS_MAX));
    }
    scenario.duration = scenario.duration.map(|it| HumanDuration(it.0.min(DURATION_MAX)));
    // A slow cluster is no violation.
    scenario.expect = Expect::default();
    fit_load(system, &mut scenario);
    Ok(scenario)
}

fn has_sequence(scenario: &Scenario) -> bool {
    scenario.steps().any(|step| !step.then.is_empty())
}

/// The endless order of the runs. After the first scenarios, every second run has sequences, because
/// their faults must meet a short moment.
fn order(scenarios: &[Scenario]) -> impl Iterator<Item = &Scenario> {
    let mut repeated = scenarios.iter().filter(|it| has_sequence(it)).cycle();
    scenarios.iter().cycle().enumerate().flat_map(move |(place, scenario)| {
        let before = if place < FIRST.len() { None } else { repeated.next() };
        before.into_iter().chain([scenario])
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn names(more: &str, count: usize) -> Vec<String> {
        let text = format!("version: 1\nname: it\nports: [CLIENT]\nstart: a\nclient: b\n{more}");
        let (scenarios, _) = suitable(&SystemFile::parse(Path::new("it"), &text).unwrap());
        order(&scenarios).take(count).map(|it| it.name.clone()).collect()
    }

    #[test]
    fn every_scenario_suits_our_server() {
        assert_eq!(suitable(&SystemFile::default()).0.len(), BUILTINS.len());
    }

    #[test]
    fn promising_scenarios_come_first_and_sequences_return() {
        let order = names("operations: [put, get, status]", 200);
        assert_eq!(order[..7], FIRST[..7]);
        assert_eq!(order[12..16], ["forgotten-votes", "kill-random", "resent-writes", "kill-all"]);
        let has = |name: &str| order.iter().any(|it| it == name);
        assert!(has("overlap"), "{order:?}");
        assert_eq!(
            ["replace-nodes", "failed-syncs", "lone-node", "snapshot-storm"].map(has),
            [false; 4]
        );
    }

    #[test]
    fn scenarios_need_their_nodes_and_operations() {
        assert!(!names("", 200).contains(&"forgotten-votes".to_owned()));
        let single = ["power-loss-all", "power-loss", "failed-syncs", "kill-all"];
        assert_eq!(names("nodes: 1", 4), single);
        assert!(!names("nodes: 1", 50).contains(&"gray-leader".to_owned()), "it has no follower");
    }
}
