//! Protocol tests. Every file in `tests/scripts` is a data-driven golden test, which `script.rs`
//! runs against the deterministic cluster in `cluster.rs`. To accept new output, run the tests with
//! `UPDATE_GOLDENFILES=1`, and review the diff. Commit it only if you can explain every line. Cargo
//! does not notice a new script until you `touch` this file.

#![cfg(test)]

mod announce;
mod cluster;
mod every_step;
mod extensions;
mod fuzz;
mod imports;
mod initial_learner;
mod lockstep;
mod priority;
mod random_walk;
mod record;
mod rows;
mod script;
mod show;
mod slow_disks;
mod tidy;
mod verb;

use std::path::Path;

use test_each_file::test_each_path;

test_each_path! { in "crates/raft-core/tests/scripts" as scripts => run }

fn run(path: &Path) {
    goldenscript::run(&mut script::Script::default(), path)
        .expect("the script produces its expected output");
}
