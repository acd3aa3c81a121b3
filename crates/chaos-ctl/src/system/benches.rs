//! How a scenario's workload is split between its two benchmarks.

use raft_console::numbers::counted;

use crate::plan::LoadPlan;

/// The benchmark options for one system.
#[derive(Debug)]
pub(crate) struct Benches {
    /// The number of workers on the shared keys, and the arguments for their reads.
    pub(crate) shared_workers: usize,
    pub(crate) read_args: Vec<String>,
    /// The number of workers whose writes are read back, and the type of those writes.
    pub(crate) traced_workers: usize,
    pub(crate) traced: TracedWrites,
    /// Describes what the clients do.
    pub(crate) text: String,
}

/// Writes whose loss is detected by the final reads, regardless of later writes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TracedWrites {
    /// The benchmark arguments.
    pub(crate) args: &'static [&'static str],
    /// What the clients do.
    pub(crate) text: &'static str,
    /// How a lost write is detected.
    pub(crate) method: &'static str,
}

/// Appends to lists. The nodes must deduplicate retried writes.
pub(crate) const APPEND_TO_LISTS: TracedWrites = TracedWrites {
    args: &["--append", "--verify"],
    text: "append to lists",
    method: "after the last fault, every list must contain all its acknowledged writes",
};

pub(super) const WRITE_ONCE: TracedWrites = TracedWrites {
    args: &["--write-once", "--final-reads"],
    text: "write each key once",
    method: "writes each key once; after the last fault, an acknowledged key is lost if three reads \
         miss it",
};

pub(super) const WRITE_ONCE_AND_DELETE: TracedWrites = TracedWrites {
    args: &["--write-once", "--deletions", "--final-reads"],
    text: "write each key once, and delete some",
    ..WRITE_ONCE
};

const SPARE_WRITERS_MAX: usize = 1000;

impl Benches {
    /// Splits the workers evenly between the benchmarks.
    pub(super) fn built_in(load: &LoadPlan, traced: TracedWrites) -> Self {
        let all = usize::from(load.concurrency);
        let half = (all / 2).max(1);
        let read_args = ["--read-from", load.read_from(), "--consistency", &load.consistency];
        let clients = counted(all, "client");
        Self {
            shared_workers: all.saturating_sub(half).max(1),
            read_args: read_args.map(str::to_owned).into(),
            traced_workers: half,
            traced,
            text: format!("{clients}: half use {}, half {}", shared_text(load), traced.text),
        }
    }

    /// In a comparison, adds a worker for each write that is due within an attempt's timeout of one
    /// second. Otherwise all workers would wait for lost requests, and an outage would be rounded
    /// up to that timeout.
    pub(super) fn with_spare_writers(self, load: &LoadPlan) -> Self {
        let Some(rate) = load.rate.filter(|_| load.portable) else { return self };
        let due = usize::try_from(rate.0 / 2).unwrap_or(usize::MAX).min(SPARE_WRITERS_MAX);
        Self { traced_workers: self.traced_workers.max(due), ..self }
    }
}

/// The shared keys, and the operations on them.
pub(super) fn shared_text(load: &LoadPlan) -> String {
    format!("{} ({})", counted(load.keys.0, "key"), load.mix_text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_reads_go_to_any_node_unless_the_scenario_says_otherwise() {
        for (read_from, expected) in [(None, "any"), (Some("leader".to_owned()), "leader")] {
            let load =
                LoadPlan { consistency: "stale".to_owned(), read_from, ..LoadPlan::default() };
            assert_eq!(Benches::built_in(&load, WRITE_ONCE).read_args[1], expected);
        }
    }
}
