//! How the load of a scenario is divided between its two benches.

use raft_console::numbers::counted;

use crate::plan::LoadPlan;

/// The options of the benches for one system.
#[derive(Debug)]
pub(crate) struct Benches {
    /// The number of workers on the shared keys, and the arguments for their reads.
    pub(crate) shared_workers: usize,
    pub(crate) read_args: Vec<String>,
    /// The number of workers whose writes are read back, and the kind of these writes.
    pub(crate) traced_workers: usize,
    pub(crate) traced: TracedWrites,
    /// Describes what the clients do.
    pub(crate) text: String,
}

/// Writes whose loss shows when they are read back at the end, whatever is written later.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TracedWrites {
    /// The arguments of the bench.
    pub(crate) args: &'static [&'static str],
    /// What the clients do.
    pub(crate) text: &'static str,
    /// How a lost write is found.
    pub(crate) method: &'static str,
}

/// Needs nodes that apply a repeated write only once.
pub(crate) const APPEND_TO_LISTS: TracedWrites = TracedWrites {
    args: &["--append", "--verify"],
    text: "append to lists",
    method: "after the last fault, every list must contain all its acknowledged writes",
};

pub(super) const WRITE_ONCE: TracedWrites = TracedWrites {
    args: &["--write-once", "--final-reads"],
    text: "write each key once",
    method: "writes keys once each; after the last fault, a key whose write was acknowledged is lost if three reads \
             miss it",
};

pub(super) const WRITE_ONCE_AND_DELETE: TracedWrites = TracedWrites {
    args: &["--write-once", "--deletions", "--final-reads"],
    text: "write each key once, and delete some",
    ..WRITE_ONCE
};

impl Benches {
    /// Gives each bench half of the workers.
    pub(super) fn built_in(load: &LoadPlan, traced: TracedWrites) -> Self {
        let all = usize::from(load.concurrency);
        let half = (all / 2).max(1);
        let read_args = ["--read-from", &load.read_from, "--consistency", &load.consistency];
        let clients = counted(all, "client");
        Self {
            shared_workers: all.saturating_sub(half).max(1),
            read_args: read_args.map(str::to_owned).into(),
            traced_workers: half,
            traced,
            text: format!("{clients}: half use {}, half {}", shared_text(load), traced.text),
        }
    }
}

/// The shared keys, and the operations on them.
pub(super) fn shared_text(load: &LoadPlan) -> String {
    format!("{} ({})", counted(load.keys.0, "key"), load.mix_text())
}
