//! The banner shown once a scenario's cluster is ready.

use std::path::Path;

use crate::NodeId;
use crate::events::{HumanMicros, counted};
use crate::output::{TextWidth, quoted};
use crate::plan::Scenario;

const RESTS: &str = "; writes pause half of the time, and outages are not measured then";

/// The contents of the banner.
pub(super) struct Banner<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) seed: u64,
    pub(super) nodes: usize,
    /// The server binary, or the system file if it names no binary.
    pub(super) program: &'a Path,
    /// The time until the cluster was ready.
    pub(super) took_us: u64,
    /// The leader and its term, which is 0 if the nodes report none.
    pub(super) leader: Option<(NodeId, u64)>,
    /// A description of the workload.
    pub(super) load: String,
    /// A description of the rate. `None` in a closed loop.
    pub(super) rate: Option<String>,
    /// A description of the system's timeouts, if they are known.
    pub(super) timing: Option<String>,
    /// A cluster file whose timing differs.
    pub(super) ignored_config: Option<&'a Path>,
}

impl Banner<'_> {
    pub(super) fn text(&self, width: TextWidth) -> String {
        let Self {
            scenario,
            seed,
            nodes,
            program,
            took_us,
            leader,
            load,
            rate,
            timing,
            ignored_config,
        } = self;
        let Scenario { name, shows, .. } = scenario;
        let nodes = counted(*nodes, "node");
        let program = program.display();
        let took = HumanMicros(*took_us);
        let leader = match leader {
            None => String::new(),
            Some((leader, 0)) => format!("{leader} leads; "),
            Some((leader, term)) => format!("{leader} leads (term {term}); "),
        };
        let shows = width.fold(&format!("{name}  {shows}"), name.len() + 2);
        let rests = if scenario.load.rests { RESTS } else { "" };
        let ignored = ignored_config.map(|path| {
            let path = quoted(&path.to_string_lossy());
            format!("note: this run ignores the timing in {path}. Add `-f {path}` to use it")
        });
        let lines = [
            Some(format!("{leader}{nodes} ready in {took}; seed {seed}")),
            timing.clone(),
            ignored,
            Some(format!("{load}{rests}")),
            rate.clone(),
            Some(format!("testing {program}\n")),
        ];
        let lines: Vec<_> = lines.iter().flatten().map(|line| width.fold(line, 2)).collect();
        format!("{shows}\n\n{}", lines.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;
    use crate::plan::{Timing, builtin};
    use crate::system::SystemFile;

    #[test]
    fn the_opening_fits_the_terminal() {
        let scenario = builtin("kill-leader").unwrap();
        let system = SystemFile::default();
        let banner = Banner {
            scenario: &scenario,
            seed: 7,
            nodes: 3,
            program: Path::new("target/release/raft-server"),
            took_us: 563_000,
            leader: Some((NodeId(1), 1)),
            load: system.adapter().benches(&system, &scenario.load, 3).text,
            rate: None,
            timing: Some(Timing::default().to_string()),
            ignored_config: Some(Path::new("configs/cluster.yaml")),
        };
        expect_view("run-opening.txt", |width| banner.text(width));
    }
}
