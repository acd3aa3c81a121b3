//! Runs plans for the command line: in this process if panics unwind, or in a child process if they
//! abort.

use std::cell::Cell;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use raft_sim::shrink::{kind_of, shrink};
use raft_sim::{Plan, run};

use crate::plan_file;

/// The exit status after a violation.
pub(crate) const VIOLATED: u8 = 5;

/// The prefix of the line that reports the violation.
pub(crate) const VERDICT: &str = "violated: ";

/// The maximum number of trials for shrinking a plan.
const TRIALS: u64 = 3_000;

thread_local! {
    /// The seed that this thread is running.
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Runs a plan and returns its violation, if any.
fn violation(plan: &Plan) -> io::Result<Option<String>> {
    if cfg!(panic = "unwind") {
        return Ok(run(plan.clone(), None).violation.map(|violation| violation.to_string()));
    }
    let stem = format!("raft-sim-trial-{}", std::process::id());
    let path = plan_file::write_new(&std::env::temp_dir(), &stem, &plan.to_string())?;
    let binary = std::env::current_exe()?;
    let output = Command::new(binary).arg("--quiet").arg("--plan").arg(&path).output()?;
    plan_file::remove(&path)?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().find_map(|line| line.strip_prefix(VERDICT)).map(str::to_owned))
}

/// Shrinks the plan of a seed that violates this property, saves it in `dir`, and prints the
/// command to reproduce it.
pub(crate) fn shrink_and_save(seed: u64, violation_text: &str, dir: &Path) -> io::Result<()> {
    let mut out = io::stdout();
    let kind = kind_of(violation_text);
    let plan = Plan::draw(seed);
    let acts = plan.acts.len();
    let mut latest = violation_text.to_owned();
    let plan = shrink(plan, TRIALS, |plan| match violation(plan) {
        Ok(Some(text)) if kind_of(&text) == kind => {
            latest = text;
            true
        }
        _ => false,
    });
    let first = latest.lines().next().unwrap_or_default();
    let text = format!("{plan}# From seed {seed}. Violates {first}\n");
    let saved = plan_file::write_new(dir, &format!("raft-sim-{seed}"), &text);
    writeln!(out, "shrunk to {} of {acts} actions:\n", plan.acts.len())?;
    for line in text.lines() {
        writeln!(out, "    {line}")?;
    }
    match saved {
        Ok(path) => writeln!(out, "\nreproduce: raft-sim --plan {}\n", path.display()),
        Err(error) => {
            writeln!(out, "\ncould not save the plan: {error}")?;
            writeln!(out, "reproduce: raft-sim {seed}\n")
        }
    }
}

/// Records the seed that this thread is running.
pub(crate) fn set_seed(seed: u64) {
    SEED.set(Some(seed));
}

/// Reports a failed assertion with its seed, and shrinks its plan. Release builds need this because
/// they abort on panic. Other builds report it like any other violation.
pub(crate) fn report_on_panic(dir: PathBuf) {
    std::panic::set_hook(Box::new(move |panic| {
        if cfg!(panic = "unwind") {
            return;
        }
        let text = panic.payload_as_str().unwrap_or("a panic without a message");
        let location = panic.location().map_or_default(ToString::to_string);
        let mut out = io::stdout().lock();
        drop(writeln!(out, "\n{VERDICT}no assertion fails: {text}"));
        drop(writeln!(out, "at {location}"));
        drop(out);
        if let Some(seed) = SEED.get() {
            drop(writeln!(io::stdout(), "seed {seed}"));
            drop(shrink_and_save(seed, &format!("no assertion fails: {text}"), &dir));
        }
        #[expect(clippy::exit, reason = "the process would abort with a different status")]
        std::process::exit(i32::from(VIOLATED));
    }));
}
