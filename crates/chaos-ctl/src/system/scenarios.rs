//! The scenarios that exist for one system only: one for each of its custom faults.

use super::SystemFile;
use crate::plan::{Custom, Fault, Scenario};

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
        let target = Some(self.faults.get(name)?.target());
        let fault = Fault::Custom(Custom { target, ..Custom::named(name) });
        let shows = format!("The system recovers from its fault {name}, and loses no write.");

        let mut scenario = Scenario::parse(TEMPLATE).expect("a test parses the template");
        scenario.needs.faults = vec![fault.kind()];
        scenario.random.as_mut()?.faults[0].fault = fault;
        let nodes = self.nodes.unwrap_or(scenario.nodes);
        Some(Scenario { name: name.to_owned(), shows, nodes, ..scenario })
    }
}
