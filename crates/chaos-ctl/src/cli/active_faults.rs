//! Reads a cluster's running processes and active faults from its supervisor's files.

use std::collections::BTreeMap;
use std::path::Path;

use chaos_files::events::{Event, EventLine};
use chaos_files::lines;

use crate::NodeId;
use crate::process::procfs::Stat;
use crate::process::run_dir::RunDir;

/// The state of a cluster. Empty if its supervisor is not running.
#[derive(Debug, Default)]
pub(super) struct ActiveFaults {
    pub(super) supervisor: Option<i32>,
    /// The PID of each running node, and whether the node is paused.
    processes: BTreeMap<u64, (i32, bool)>,
    /// Descriptions of the active link and disk faults.
    pub(super) in_force: Vec<String>,
    /// When the last leader was lost, on the monotonic clock. `None` if there is a newer leader, or
    /// if its loss was not noticed.
    pub(super) leader_lost_us: Option<u64>,
}

impl ActiveFaults {
    pub(super) fn read(run_dir: &RunDir) -> Self {
        let Some(supervisor) = run_dir.supervisor() else { return Self::default() };
        let nodes = run_dir.state().map_or_default(|state| state.nodes);
        let alive = nodes.into_iter().filter(|node| node.process.is_alive());
        let processes = alive.map(|node| {
            let pid = node.process.pid;
            let stopped = Stat::of(pid).is_some_and(|stat| stat.state == 'T');
            (node.id, (pid, stopped))
        });
        let processes = processes.collect();
        let (in_force, leader_lost_us) = last_run(&run_dir.events());
        Self { supervisor: Some(supervisor.pid), processes, in_force, leader_lost_us }
    }

    /// The PID of a node, if the supervisor started it.
    pub(super) fn pid(&self, id: NodeId) -> Option<u64> {
        self.processes.get(&id.0).and_then(|(pid, _)| u64::try_from(*pid).ok())
    }

    /// The state of an unresponsive node. `None` if the cluster has no supervisor.
    pub(super) fn state_label(&self, id: NodeId) -> Option<String> {
        self.supervisor?;
        let word = match self.processes.get(&id.0) {
            Some((_, true)) => "paused",
            Some((_, false)) => "no answer",
            None => "down",
        };
        Some(word.to_owned())
    }
}

/// Returns the active faults of the last run, and when its last leader was lost. Malformed lines
/// are ignored.
fn last_run(events: &Path) -> (Vec<String>, Option<u64>) {
    let mut faults: BTreeMap<u32, String> = BTreeMap::new();
    let mut leader = None;
    let mut lost_us = None;
    let read = lines::each(events, |line: EventLine| match line.event {
        Event::Begin { .. } => {
            faults.clear();
            leader = None;
            lost_us = None;
        }
        Event::Ready { node, .. } | Event::Leader { node, .. } => {
            leader = Some(node);
            lost_us = None;
        }
        Event::Kill { node, .. }
        | Event::Terminate { node, .. }
        | Event::Pause { node, .. }
        | Event::Crash { node, .. }
        | Event::Ended { node, .. }
            if leader == Some(node) =>
        {
            lost_us = lost_us.or(Some(line.mono_ns / 1000));
        }
        // A leader keeps its leadership across a short pause.
        Event::Resume { node, .. } if leader == Some(node) => lost_us = None,
        Event::Fault { number, fault, what: description, .. } => {
            faults.insert(number, format!("{fault} {number}: {description}"));
        }
        Event::Over { number, .. } => {
            faults.remove(&number);
        }
        _ => (),
    });
    read.map_or_default(|_| (faults.into_values().collect(), lost_us))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_is_active_until_over_or_next_run() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("events.jsonl");
        let begin = "{\"kind\":\"begin\",\"cluster\":\"x\"}\n";
        let fault = |number: u32| {
            format!(
                "{{\"kind\":\"fault\",\"number\":{number},\"fault\":\"link\",\"what\":\"1>2 cut\"}}\n"
            )
        };
        let over = "{\"kind\":\"over\",\"number\":1,\"fault\":\"link\"}\n";
        let seen = |text: &str| {
            std::fs::write(&file, text).unwrap();
            last_run(&file).0
        };
        let one = fault(1);
        let two = fault(2);
        assert_eq!(seen(&format!("{begin}{one}{two}{over}")), ["link 2: 1>2 cut"]);
        assert_eq!(seen(&format!("{begin}{one}{two}{begin}")), [""; 0]);
        assert_eq!(seen(&format!("{begin}{one}{{\"kind\":\"kill\"")), ["link 1: 1>2 cut"]);
    }

    #[test]
    fn the_loss_of_the_leader_is_known_until_there_is_another() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("events.jsonl");
        let event = |kind: &str, node: u64, second: u64| {
            let mono_ns = second * 1_000_000_000;
            format!("{{\"mono_ns\":{mono_ns},\"kind\":\"{kind}\",\"node\":{node}}}\n")
        };
        let lost = |events: &[(&str, u64, u64)]| {
            let lines = events.iter().map(|(kind, node, second)| event(kind, *node, *second));
            std::fs::write(&file, lines.collect::<String>()).unwrap();
            last_run(&file).1
        };
        let ready = ("ready", 1, 1);
        let kill = ("kill", 1, 3);
        assert_eq!(lost(&[ready, ("kill", 2, 2)]), None, "a follower");
        assert_eq!(lost(&[ready, kill, ("crash", 1, 4)]), Some(3_000_000));
        assert_eq!(lost(&[ready, kill, ("leader", 2, 4)]), None);
        assert_eq!(lost(&[ready, ("pause", 1, 3), ("resume", 1, 4)]), None);
    }

    #[test]
    fn active_faults_without_a_supervisor() {
        let dir = tempfile::tempdir().unwrap();
        let known = ActiveFaults::read(&RunDir::at(dir.path()));
        assert_eq!(
            (known.supervisor, known.state_label(NodeId(1)), known.pid(NodeId(1))),
            (None, None, None)
        );
    }
}
