//! The text that the terminal shows when the cluster of a scenario is ready.

use std::path::Path;

use crate::NodeId;
use crate::events::{Shown, counted};
use crate::output::TextWidth;
use crate::plan::Scenario;

/// What the text contains.
pub(super) struct Opening<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) seed: u64,
    pub(super) nodes: usize,
    pub(super) program: &'a Path,
    /// The time until the cluster was ready.
    pub(super) took_us: u64,
    /// The leader and its term.
    pub(super) leader: (NodeId, u64),
    /// What the clients do that do not use the shared keys.
    pub(super) others: &'static str,
}

impl Opening<'_> {
    pub(super) fn text(&self, width: TextWidth) -> String {
        let Self { scenario, seed, nodes, program, took_us, leader: (leader, term), others } = self;
        let Scenario { name, shows, load, .. } = scenario;
        let (nodes, program) = (counted(*nodes, "node"), program.display());
        let took = Shown(*took_us);
        let (clients, mix) = (counted(load.concurrency, "client"), load.mix_text());
        let keys = load.keys.0;
        let shows = width.fold(&format!("{name}  {shows}"), name.len() + 2);
        let lines = [
            format!("{leader} leads (term {term}); {nodes} ready in {took}; seed {seed}"),
            format!("{clients}: half use {keys} keys ({mix}), half {others}"),
            format!("program {program}\n"),
        ];
        format!("{shows}\n\n{}", lines.map(|line| width.fold(&line, 2)).join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;
    use crate::plan::builtin;

    #[test]
    fn the_opening_fits_the_terminal() {
        let scenario = builtin("kill-leader").unwrap();
        let opening = Opening {
            scenario: &scenario,
            seed: 7,
            nodes: 3,
            program: Path::new("target/release/raft-server"),
            took_us: 563_000,
            leader: (NodeId(1), 1),
            others: "append to lists",
        };
        expect_view("run-opening.txt", |width| opening.text(width));
    }
}
