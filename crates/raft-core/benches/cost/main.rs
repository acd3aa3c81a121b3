//! Measures the CPU time per committed entry for three nodes on one thread, and compares it with
//! tikv/raft-rs on the same workload (see `work.rs`). The raft-rs binary is in `benches/raft-rs`.
//! This benchmark builds and runs it, so that the crate's tests do not have to build it.
//!
//! ```text
//! cargo bench -p raft-core                       the table
//! cargo bench -p raft-core -- ours 64 10 300000  this crate alone: bytes, batch, commands
//! ```
//!
//! The comparison is like for like. According to callgrind, both libraries exchange the same number
//! of messages for a single entry (two appends and two replies; the commit index is piggybacked on
//! the next append), take the same number of turns, and write and acknowledge equally often: four
//! turns and three writes per entry. Each command is allocated once, outside the timed section, and
//! moved into the cluster; neither side copies it afterwards. Each library is used as its
//! documentation recommends. Both are built in release mode. This crate keeps the workspace's
//! overflow checks; raft-rs uses the defaults, which omit them.
//!
//! The libraries alternate within a round, so that a slowdown of the machine affects both. The
//! table shows the median over all rounds. raft-rs has two columns: the first proposes each command
//! separately, as its API intends; the second builds one proposal message per batch, which is
//! cheaper.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "the benchmark prints a table")]

mod ours;
mod peer;
mod work;

use std::process::ExitCode;

use crate::ours::Ours;
use crate::peer::{Mode, Peer};
use crate::work::Cell;

/// The number of bytes in a command.
const PAYLOADS: [usize; 2] = [64, 256];
/// The number of commands in a batch and in a run. A run takes about a tenth of a second.
const BATCHES: [(usize, u64); 5] =
    [(1, 60_000), (10, 150_000), (64, 300_000), (256, 300_000), (1024, 300_000)];
/// The number of runs per cell and library.
const ROUNDS: usize = 7;

const USAGE: &str = "usage: cargo bench -p raft-core [-- ours BYTES BATCH COMMANDS]";

fn main() -> ExitCode {
    // `cargo bench` passes `--bench`. Without it, this is only a smoke test.
    let args: Vec<String> = std::env::args().skip(1).collect();
    let (cargo, args): (Vec<&str>, Vec<&str>) =
        args.iter().map(String::as_str).partition(|word| *word == "--bench");
    let done = match args.as_slice() {
        [] if cargo.is_empty() => alone("64", "64", "1"),
        [] => compare(),
        ["ours", payload, batch, entries] => alone(payload, batch, entries),
        _ => Err(USAGE.to_owned()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn alone(payload: &str, batch: &str, entries: &str) -> Result<(), String> {
    let invalid = || format!("invalid arguments\n{USAGE}");
    let payload =
        payload.parse().ok().filter(|&bytes| size_of::<u64>() <= bytes).ok_or_else(invalid)?;
    let batch = batch.parse().ok().filter(|&batch| batch > 0).ok_or_else(invalid)?;
    let entries = entries.parse().ok().ok_or_else(invalid)?;
    println!("{:.0} ns per entry", work::run::<Ours>(Cell { payload, batch, entries }));
    Ok(())
}

fn compare() -> Result<(), String> {
    let mut peer = Peer::start()?;
    println!("CPU time per committed entry in ns, three nodes, median of {ROUNDS} (min–max)");
    println!(
        "bytes  batch         raft-core           raft-rs  ratio   raft-rs, one message  ratio"
    );
    for payload in PAYLOADS {
        for (batch, entries) in BATCHES {
            let cell = Cell { payload, batch, entries };
            let mut rounds: [Vec<f64>; 3] = Default::default();
            for _ in 0..ROUNDS {
                rounds[0].push(work::run::<Ours>(cell));
                rounds[1].push(peer.run(Mode::Propose, cell)?);
                rounds[2].push(peer.run(Mode::Step, cell)?);
            }
            let [ours, propose, step] = rounds.map(Spread::of);
            let ratio = |theirs: &Spread| format!("{:.2}×", theirs.median / ours.median);
            println!(
                "{payload:>5}  {batch:>5}  {ours:>16}  {propose:>16}  {:>5}  {step:>21}  {:>5}",
                ratio(&propose),
                ratio(&step),
            );
        }
    }
    Ok(())
}

/// The minimum, median and maximum of several rounds.
struct Spread {
    min: f64,
    median: f64,
    max: f64,
}

impl Spread {
    fn of(mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        let at = |position: usize| values.get(position).copied().unwrap_or(f64::NAN);
        Self { min: at(0), median: at(values.len() / 2), max: at(values.len().saturating_sub(1)) }
    }
}

impl std::fmt::Display for Spread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("{:.0} ({:.0}–{:.0})", self.median, self.min, self.max))
    }
}
