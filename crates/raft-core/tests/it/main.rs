//! Tests of the protocol. Every file in `tests/scripts` is a script. `script.rs` runs it against
//! the cluster in `cluster.rs`, in which nothing happens by itself. To accept new output, run the
//! tests with `UPDATE_GOLDENFILES=1`, and read the difference. Commit it only if you can explain
//! every line.

#[cfg(test)]
mod announce;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod every_step;
#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod imports;
#[cfg(test)]
mod lockstep;
#[cfg(test)]
mod random_walk;
#[cfg(test)]
mod record;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod rows;
#[cfg(test)]
mod script;
#[cfg(test)]
mod show;
#[cfg(test)]
mod slow_disks;
#[cfg(test)]
mod tidy;
#[cfg(test)]
mod verb;

use std::path::Path;

use test_each_file::test_each_path;

test_each_path! { in "crates/raft-core/tests/scripts" as scripts => run }

fn run(path: &Path) {
    goldenscript::run(&mut script::Script::default(), path)
        .expect("the script tells another story");
}
