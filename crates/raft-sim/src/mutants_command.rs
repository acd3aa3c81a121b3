//! `raft-sim mutants`: mutation testing. Checks that the tests catch each mutant, and counts the
//! seeds that the simulation needs. Mutants exist only in a copy of the sources.

mod bugs;
mod choices;
mod copy;

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::process::Command;
use std::time::Instant;

use raft_sim::{Plan, run};

use crate::trial::VIOLATED;
use bugs::{Finder, Mutant};
use copy::Copy;

const EXIT_CODES: &str = "\
Exit codes:
  0  every mutant was found
  1  a mutant survived
  2  error
  5  a test fails without a mutant";

/// Run mutation tests: check that the tests find deliberate bugs (mutants).
///
/// Mutants are defined in `crates/raft-sim/mutants`. The command adds them to a copy of the source
/// tree, and enables one at a time. It counts the seeds until the simulation finds a violation, and
/// runs the other tests that must find the mutant. Finally, it runs all these tests without a
/// mutant. Requires the source tree and cargo.
#[derive(clap::Args)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct Mutants {
    /// Run only mutants whose name contains this text. Can be repeated.
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    /// Maximum number of seeds per mutant.
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// First seed.
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Also describe each violation.
    #[arg(long, short)]
    verbose: bool,
    /// Create the mutated source tree, print its path, and exit.
    #[arg(long)]
    copy: bool,
}

/// The first violation that the simulation finds with a mutant.
struct Kill {
    property: String,
    seed: u64,
    description: String,
}

/// How a mutant was found.
struct Discovery {
    /// The number of seeds that the simulation needed, or 0 if another test found the mutant.
    seeds: u64,
    /// The rest of the mutant's table row.
    row: String,
}

impl Mutants {
    pub(crate) fn run(&self) -> io::Result<u8> {
        let mut out = io::stdout();
        let mutants = bugs::all()?;
        let copy = Copy::write(&mutants)?;
        if self.copy {
            writeln!(out, "{}", copy.root.display())?;
            return Ok(0);
        }
        let mutants: Vec<&Mutant> =
            mutants.iter().filter(|mutant| self.is_selected(mutant)).collect();
        let finders: BTreeSet<Finder> =
            mutants.iter().flat_map(|mutant| mutant.found_by.iter().cloned()).collect();
        writeln!(io::stderr(), "building the copy in {}", copy.root.display())?;
        copy.build(&finders)?;

        let started = Instant::now();
        writeln!(out, "| mutant | found by | seeds |\n|---|---|---|")?;
        let mut seeds_max = 1;
        let mut survivors = 0_u64;
        for Mutant { name, found_by, .. } in mutants {
            let mut row = None;
            for finder in found_by {
                let found = self.find(&copy, name, finder)?;
                if let Some(Discovery { seeds, .. }) = &found {
                    seeds_max = seeds_max.max(*seeds);
                } else {
                    survivors += 1;
                    writeln!(out, "| {name} | NOT FOUND by {finder} | |")?;
                }
                row = row.or(found);
            }
            if let Some(Discovery { row, .. }) = row {
                writeln!(out, "| {name} | {row}")?;
            }
        }
        writeln!(out, "\n{} s", started.elapsed().as_secs())?;

        if self.fails_without_mutant(&copy, &finders, seeds_max)? {
            return Ok(VIOLATED);
        }
        writeln!(out, "without a mutant, the same {seeds_max} seeds pass")?;
        if survivors > 0 {
            writeln!(out, "surviving mutants: {survivors}")?;
        }
        Ok(u8::from(survivors > 0))
    }

    fn find(&self, copy: &Copy, mutant: &str, finder: &Finder) -> io::Result<Option<Discovery>> {
        if *finder != Finder::Simulation {
            let found = detects(copy, finder, Some(mutant))?;
            return Ok(found.then(|| Discovery { seeds: 0, row: format!("{finder} | – |") }));
        }
        let kill = self.simulate(copy, Some(mutant), self.seeds)?;
        Ok(kill.map(|Kill { property, seed, description }| {
            let seeds = seed - self.from + 1;
            let description =
                if self.verbose { format!("\nseed {seed}: {description}") } else { String::new() };
            Discovery { seeds, row: format!("{property} | {seeds} |{description}") }
        }))
    }

    /// Whether any test fails in the copy with no mutant enabled.
    fn fails_without_mutant(
        &self,
        copy: &Copy,
        finders: &BTreeSet<Finder>,
        seeds: u64,
    ) -> io::Result<bool> {
        let mut out = io::stdout();
        let kill = self.simulate(copy, None, seeds)?;
        if let Some(Kill { property, seed, description }) = &kill {
            writeln!(out, "without a mutant: seed {seed} violates {property}: {description}")?;
        }
        let mut failed = kill.is_some();
        for finder in finders {
            if *finder != Finder::Simulation && detects(copy, finder, None)? {
                failed = true;
                writeln!(out, "without a mutant: {finder} fails")?;
            }
        }
        Ok(failed)
    }

    fn is_selected(&self, mutant: &Mutant) -> bool {
        self.only.is_empty() || self.only.iter().any(|text| mutant.name.contains(text))
    }

    /// Runs seeds until one violates a property.
    fn simulate(&self, copy: &Copy, mutant: Option<&str>, seeds: u64) -> io::Result<Option<Kill>> {
        let mut command = copy.simulator(mutant);
        command.args(["--first", "--from", &self.from.to_string(), "--count", &seeds.to_string()]);
        let (_, printed) = output(&mut command, &[0, VIOLATED])?;
        Ok(printed.split_once('\n').and_then(|(first, description)| {
            let (seed, property) = first.strip_prefix("seed ")?.split_once(": ")?;
            let description = description.trim_end().to_owned();
            Some(Kill { property: property.to_owned(), seed: seed.parse().ok()?, description })
        }))
    }
}

/// Whether a test fails, or an exploration finds a violation.
fn detects(copy: &Copy, finder: &Finder, mutant: Option<&str>) -> io::Result<bool> {
    const FAILED_TEST: u8 = 101;
    if let Some(mut test) = copy.test(finder, mutant) {
        let (code, _) = output(&mut test, &[0, FAILED_TEST])?;
        return Ok(code != 0);
    }
    let Finder::Explore(arguments) = finder else { return Ok(false) };
    let mut explore = copy.simulator(mutant);
    explore.arg("explore").args(arguments.split_whitespace());
    let (code, _) = output(&mut explore, &[0, VIOLATED])?;
    Ok(code != 0)
}

/// Runs a command that may exit with any of these codes.
fn output(command: &mut Command, codes: &[u8]) -> io::Result<(u8, String)> {
    let output = command.output()?;
    let code = output.status.code().and_then(|code| u8::try_from(code).ok());
    let Some(code) = code.filter(|code| codes.contains(code)) else {
        let printed = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("{command:?}: {}: {printed}", output.status)));
    };
    Ok((code, String::from_utf8_lossy_owned(output.stdout)))
}

/// Prints the first of these seeds that violates a property.
pub(crate) fn first_violation(from: u64, count: u64) -> io::Result<u8> {
    // Mutants sometimes panic. The messages are irrelevant.
    std::panic::set_hook(Box::new(|_| ()));
    for seed in from..from.saturating_add(count) {
        if let Some(violation) = run(Plan::draw(seed), None).violation {
            writeln!(io::stdout(), "seed {seed}: {}\n{}", violation.property, violation.what)?;
            return Ok(VIOLATED);
        }
    }
    Ok(0)
}

/// Reruns this command without `--mutant`, from a copy with this mutant enabled.
pub(crate) fn run_with(mutant: &str) -> io::Result<u8> {
    let mutants = bugs::all()?;
    if !mutants.iter().any(|known| known.name == mutant) {
        return Err(io::Error::other(format!("unknown mutant `{mutant}`")));
    }
    let copy = Copy::write(&mutants)?;
    copy.build(&BTreeSet::new())?;
    let mut command = copy.simulator(Some(mutant));
    let mut arguments = std::env::args_os().skip(1);
    while let Some(argument) = arguments.next() {
        if argument == "--mutant" {
            arguments.next();
        } else if !argument.as_encoded_bytes().starts_with(b"--mutant=") {
            command.arg(argument);
        }
    }
    let code = command.status()?.code().and_then(|code| u8::try_from(code).ok());
    code.ok_or_else(|| io::Error::other("the mutated simulator was killed by a signal"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// A source change may remove or duplicate text that a mutant replaces. If so, update the
    /// mutant in `mutants/`.
    #[test]
    fn every_mutant_matches_the_source() {
        let mutants = bugs::all().unwrap();
        let names: BTreeSet<&str> = mutants.iter().map(|mutant| mutant.name.as_str()).collect();
        assert_eq!(names.len(), mutants.len(), "duplicate mutant name");
        for mutant in &mutants {
            assert!(!mutant.places.is_empty() && !mutant.found_by.is_empty(), "{}", mutant.name);
        }
        if let Err(error) = copy::changed_files(&mutants) {
            panic!("{error}");
        }
    }
}
