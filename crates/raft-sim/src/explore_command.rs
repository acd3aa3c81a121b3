//! `raft-sim explore`: bounded model checking from the command line.

use std::io::{self, Write as _};
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft_sim::explore::{
    Bounds, BrokenRule, Exploration, LOOKING_AT, Progress, Reduction, Scope, audit, explore, way,
};

use crate::{VIOLATED, mutants_command};

/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

const EXIT_CODES: &str = "\
Exit codes:
  0  no violation in any interleaving
  1  there are more states than --states allows
  2  error
  5  a guarantee was violated";

/// Model-check a small cluster: try every interleaving of events, within bounds.
///
/// Events are messages, timeouts, completed writes and crashes. Raft's guarantees are checked after
/// each event.
#[derive(clap::Args)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct Explore {
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=5))]
    nodes: u64,
    /// Highest term in which a node may start an election.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=9))]
    terms: u64,
    /// Start from an idle cluster in which n1 leads term 1, and report durable writes immediately.
    /// This leaves room for more of the other steps.
    #[arg(long)]
    with_leader: bool,
    /// Number of commands that clients propose. Each term adds one more entry.
    #[arg(long, default_value_t = 1)]
    entries: u8,
    /// Total number of timeouts across all nodes.
    #[arg(long, default_value_t = 2)]
    timeouts: u8,
    /// Number of times that a follower is notified, rightly or wrongly, that its leader is down.
    #[arg(long, default_value_t = 1)]
    hints: u8,
    /// Number of crashes.
    #[arg(long, default_value_t = 1)]
    crashes: u8,
    /// Number of periodic heartbeats that leaders send. A read may need one.
    #[arg(long, default_value_t = 0)]
    heartbeats: u8,
    /// Number of reads, on any node.
    #[arg(long, default_value_t = 0)]
    reads: u8,
    /// Number of times that a leader lets a follower commit its durable entries.
    #[arg(long, default_value_t = 0)]
    delegations: u8,
    /// Number of leadership transfers. Each needs a term.
    #[arg(long, default_value_t = 0)]
    transfers: u8,
    /// Number of membership changes that demote a voter to a learner.
    #[arg(long, default_value_t = 0)]
    demotions: u8,
    /// Number of restarts from an older or empty disk, which the node detects. A violation is
    /// expected if they can hit a majority.
    #[arg(long, default_value_t = 0, conflicts_with = "audit")]
    reverts: u8,
    /// Also try followers that wait out an election timeout without campaigning.
    #[arg(long)]
    lapses: bool,
    /// Maximum number of entries per AppendEntries message.
    #[arg(long, default_value_t = 4096, value_parser = clap::value_parser!(u16).range(1..))]
    append_entries: u16,
    /// Which redundant states to prune. Pruning fewer finds the same violations, but takes much
    /// longer.
    #[arg(long, value_enum, default_value_t = Reduction::All)]
    reduce: Reduction,
    /// Test the assumptions behind state pruning.
    #[arg(long)]
    audit: bool,
    /// Inject a bug that breaks this rule. The model checker should then find a violation.
    #[arg(long, value_enum, value_name = "RULE")]
    sabotage: Option<BrokenRule>,
    /// Explore a copy of the sources with this mutant enabled. Mutants are listed in
    /// `crates/raft-sim/mutants`.
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
    /// Show the events that lead to this state. A failed assertion reports the state's number.
    #[arg(long, value_name = "NUMBER")]
    way: Option<u32>,
    /// Maximum number of states. Each state takes about 40 bytes.
    #[arg(long, default_value_t = 50_000_000)]
    states: usize,
}

impl Explore {
    /// Explores, and prints the result.
    pub(crate) fn run(&self) -> io::Result<u8> {
        if let Some(name) = &self.mutant {
            return mutants_command::run_with(name);
        }
        let mut last_printed = Duration::ZERO;
        let mut out = io::stdout();
        if let Some(number) = self.way {
            for line in way(self.bounds(), number) {
                writeln!(out, "{line}")?;
            }
            return Ok(0);
        }
        report_state_on_panic();
        if self.audit {
            return match audit(self.bounds()) {
                Ok(tested) => writeln!(out, "{tested} assumptions tested, all hold").map(|()| 0),
                Err(violation) => writeln!(out, "wrong assumption: {violation}").map(|()| VIOLATED),
            };
        }
        let report = explore(self.bounds(), |progress| {
            if progress.elapsed.saturating_sub(last_printed) >= PROGRESS_INTERVAL {
                last_printed = progress.elapsed;
                // If the output is closed, the exploration continues. Writing the result reports
                // the error.
                drop(writeln!(out, "{}", format_progress(progress)));
            }
        });
        self.print(&report, &mut out)
    }

    fn bounds(&self) -> Scope {
        let bounds = Bounds {
            nodes: self.nodes,
            terms: self.terms,
            entries: self.entries,
            timeouts: self.timeouts,
            hints: self.hints,
            crashes: self.crashes,
            heartbeats: self.heartbeats,
            reads: self.reads,
            lapses: self.lapses,
            reduction: self.reduce,
            broken_rule: self.sabotage,
            append_entries: self.append_entries.into(),
            states: self.states,
        };
        let Self { delegations, transfers, demotions, reverts, .. } = *self;
        Scope {
            bounds,
            starts_with_leader: self.with_leader,
            delegations,
            transfers,
            demotions,
            reverts,
        }
    }

    fn print(&self, report: &Exploration, out: &mut impl io::Write) -> io::Result<u8> {
        writeln!(
            out,
            "{} states and {} steps in {:.1} s, {} states per second; longest path {} steps",
            report.states,
            report.steps,
            report.elapsed.as_secs_f64(),
            rate(report.states, report.elapsed),
            report.depth
        )?;
        writeln!(
            out,
            "{} views, {} scenes, {} node states, {} messages in {} sets, {} core runs; \
             fingerprint collision probability: {:.0e}",
            report.views,
            report.scenes,
            report.node_states,
            report.messages,
            report.networks,
            report.runs,
            report.chance_missed()
        )?;
        if let Some((violation, counterexample)) = &report.violation {
            writeln!(out, "\nviolated: {violation}")?;
            for line in counterexample {
                writeln!(out, "{line}")?;
            }
            writeln!(out, "reproduce: raft-sim {}", arguments())?;
            return Ok(VIOLATED);
        }
        if report.complete {
            writeln!(out, "no violation in any interleaving within the bounds")?;
            return Ok(0);
        }
        writeln!(out, "stopped: there are more than {} states", self.states)?;
        Ok(1)
    }
}

/// Reports how to reach the current state if an assertion fails, because a release build aborts on
/// panic.
fn report_state_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        let number = LOOKING_AT.load(Ordering::Relaxed);
        let mut err = io::stderr();
        drop(writeln!(err, "violated: no assertion fails: {panic}"));
        drop(writeln!(
            err,
            "to show the preceding events: raft-sim {} --way {number}",
            arguments()
        ));
        if cfg!(panic = "abort") {
            #[expect(
                clippy::exit,
                reason = "the process would otherwise abort with a different status"
            )]
            std::process::exit(i32::from(VIOLATED));
        }
    }));
}

fn arguments() -> String {
    std::env::args().skip(1).collect::<Vec<_>>().join(" ")
}

fn format_progress(progress: Progress) -> String {
    let Progress { states, waiting, depth, elapsed } = progress;
    format!(
        "{states} states, {waiting} unexplored, depth {depth}, {} per second",
        rate(states, elapsed)
    )
}

fn rate(states: usize, elapsed: Duration) -> u128 {
    u128::try_from(states).unwrap_or(0) * 1_000 / elapsed.as_millis().max(1)
}
