//! Durability: after a restart, a node has exactly the records that its WAL writer acknowledged. A
//! write interrupted by a crash survives entirely or not at all.

use std::collections::BTreeMap;

use raft_core::{Incarnation, Index, Node, NodeId, Term};
use raft_replica::OpenReport;

use super::ledger::checksum;
use super::{DiskModel, Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct Durability {
    incarnations: BTreeMap<NodeId, Incarnation>,
}

impl Invariant for Durability {
    fn name(&self) -> &'static str {
        "durable data survives a restart"
    }

    fn on_state_loss(&mut self, id: NodeId) {
        self.incarnations.remove(&id);
    }

    fn on_start(
        &mut self,
        ledger: &mut Ledger,
        view: &View<'_>,
        report: &OpenReport,
    ) -> Result<(), String> {
        let disk = ledger.disk(view.id);
        let known = self.incarnations.insert(view.id, report.incarnation);
        // A directory without any data is as good as new.
        let is_empty = disk.term == Term(0) && disk.peers.is_empty();
        if !is_empty && known.is_some_and(|known| known != report.incarnation) {
            return Err(format!("{} restarted with a different incarnation", view.id));
        }
        let if_completed = disk.perhaps.take();
        match (describe_difference(disk, view.node()), if_completed) {
            (None, _) => (),
            (Some(_), Some(after)) if describe_difference(&after, view.node()).is_none() => {
                *disk = *after;
            }
            (Some(difference), _) => {
                return Err(format!("{} restarted with {difference}", view.id));
            }
        }
        // Startup itself records the doubt of a copy.
        disk.in_doubt = view.node().is_in_doubt();
        Ok(())
    }
}

/// Describes how a restarted node differs from its expected disk contents, if at all.
fn describe_difference(disk: &DiskModel, node: &Node) -> Option<String> {
    if (node.term(), node.vote()) != (disk.term, disk.vote) {
        let term = node.term();
        let vote = node.vote();
        return Some(format!("term {term}, vote {vote:?}, not {}, {:?}", disk.term, disk.vote));
    }
    if disk.in_doubt && !node.is_in_doubt() {
        return Some("no doubt".to_owned());
    }
    let snapshot = node.snapshot().map(|meta| meta.last);
    if snapshot != disk.snapshot {
        return Some(format!("snapshot {snapshot:?}, not {:?}", disk.snapshot));
    }
    let covered = disk.snapshot.map_or(Index(0), |last| last.index);
    let last = disk.entries.last_key_value().map_or(covered, |(&index, _)| index.max(covered));
    if node.last().index != last {
        return Some(format!("a log up to {}, not {last}", node.last().index));
    }
    for (&index, &(term, check)) in disk.entries.range(node.first_index()..) {
        let same =
            |entry: &raft_core::Entry| entry.id.term == term && checksum(&entry.payload) == check;
        if !node.entry(index).is_some_and(same) {
            return Some(format!("an entry other than {index}@{term}"));
        }
    }
    None
}
