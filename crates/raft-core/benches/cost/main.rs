//! Measures the processor time per committed entry for three nodes in a single thread, next to
//! tikv/raft-rs doing the same work, which `work.rs` describes. The program for raft-rs is in
//! `benches/raft-rs`. This benchmark builds and runs it, so that tests of this crate need not build
//! it.
//!
//! ```text
//! cargo bench -p raft-core                       the table
//! cargo bench -p raft-core -- ours 64 10 300000  this crate alone: bytes, batch, commands
//! ```
//!
//! These points make the two comparable. According to callgrind, both exchange the same number of
//! messages for a single entry (two appends and two replies; the commit index travels with the next
//! append), take the same number of turns, and write and acknowledge equally often: four turns and
//! three writes for each entry. The bytes of a command are created once, outside the measured time,
//! and moved into the cluster; neither side copies them afterwards. Each library is used as its own
//! documentation says. Both are built with cargo's release optimisation. This crate keeps the
//! overflow checks of its workspace; raft-rs has the defaults, without these checks.
//!
//! The libraries alternate within a round, so that a machine that slows down affects both. The
//! table shows the median of the rounds. raft-rs has two columns: in the first, the benchmark
//! proposes each command separately, as the API of raft-rs intends; in the second, it builds a
//! single proposal message for the whole batch, which is cheaper.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "the table is what it is for")]

mod ours;
mod peer;
mod work;

use std::process::ExitCode;

use crate::ours::Ours;
use crate::peer::{Peer, Way};
use crate::work::Cell;

/// The number of bytes in a command.
const PAYLOADS: [usize; 2] = [64, 256];
/// The number of commands in a batch and in a run. A run takes about a tenth of a second.
const BATCHES: [(usize, u64); 5] =
    [(1, 60_000), (10, 150_000), (64, 300_000), (256, 300_000), (1024, 300_000)];
/// The number of runs of each cell for each library.
const ROUNDS: usize = 7;

const USAGE: &str = "usage: cargo bench -p raft-core [-- ours BYTES BATCH COMMANDS]";

fn main() -> ExitCode {
    // `cargo bench` adds the argument `--bench`. Without it, the program only tests the benchmark.
    let words: Vec<String> = std::env::args().skip(1).collect();
    let (cargo, words): (Vec<&str>, Vec<&str>) =
        words.iter().map(String::as_str).partition(|word| *word == "--bench");
    let done = match words.as_slice() {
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
    let invalid = || format!("not a cell\n{USAGE}");
    let payload =
        payload.parse().ok().filter(|&bytes| size_of::<u64>() <= bytes).ok_or_else(invalid)?;
    let batch = batch.parse().ok().filter(|&batch| batch > 0).ok_or_else(invalid)?;
    let entries = entries.parse().ok().ok_or_else(invalid)?;
    println!("{:.0} ns per entry", work::run::<Ours>(Cell { payload, batch, entries }));
    Ok(())
}

fn compare() -> Result<(), String> {
    let mut peer = Peer::start()?;
    println!("processor time per committed entry in ns, three nodes, median of {ROUNDS} (min–max)");
    println!(
        "bytes  batch         raft-core           raft-rs  ratio   raft-rs, one message  ratio"
    );
    for payload in PAYLOADS {
        for (batch, entries) in BATCHES {
            let cell = Cell { payload, batch, entries };
            let mut rounds: [Vec<f64>; 3] = Default::default();
            for _ in 0..ROUNDS {
                rounds[0].push(work::run::<Ours>(cell));
                rounds[1].push(peer.run(Way::Propose, cell)?);
                rounds[2].push(peer.run(Way::Step, cell)?);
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
