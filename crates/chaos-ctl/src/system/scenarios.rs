//! The scenarios that exist for one system only: one for each of its custom faults, and the
//! form of `bit-flip` for a third-party system.

use super::SystemFile;
use crate::plan::{Custom, DataFile, Fault, Flip, Scenario, Target};

/// The faults come one at a time, so `max_down` only lets a fault hit all nodes, or the only one.
const TEMPLATE: &str = "
version: 1
name: template
shows: Nothing.
rounds: 6
guards: {max_down: all}
random:
  every: 500ms-1s
  faults: [{kill: {}}]
";

impl SystemFile {
    /// The scenario that repeats the fault with this name. `None` if the system has no such fault.
    pub(crate) fn scenario(&self, name: &str) -> Option<Scenario> {
        let (fault, shows) = if name == "bit-flip" && self.has_opaque_files() {
            let flip =
                Flip { target: Target::Next.into(), file: DataFile::default(), running: false };
            let shows = "A node with a flipped bit in its files never serves wrong data, and no write \
                         is lost.";
            (Fault::BitFlip(flip), shows.to_owned())
        } else {
            let target = Some(self.faults.get(name)?.target());
            let shows = format!("The system recovers from its fault {name}, and loses no write.");
            (Fault::Custom(Custom { target, ..Custom::named(name) }), shows)
        };

        let mut scenario = Scenario::parse(TEMPLATE).expect("a test parses the template");
        scenario.needs.faults = vec![fault.kind()];
        scenario.random.as_mut()?.faults[0].fault = fault;
        let nodes = self.nodes.unwrap_or(scenario.nodes);
        Some(Scenario { name: name.to_owned(), shows, nodes, ..scenario })
    }
}
