//! Log matching (§5.3): if two logs hold an entry with the same index and term, they are identical
//! up to that entry.
//!
//! By induction, this holds if an index and a term always determine the payload and the preceding
//! entry. That is checked for every entry on every node.

use std::collections::BTreeMap;

use raft_core::{Index, LogId, NodeId, Term};

use super::ledger::checksum;
use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct LogMatching {
    /// For each entry, the preceding entry and a checksum of the payload.
    entries: BTreeMap<LogId, (LogId, u64)>,
    /// The part of each process' log that has been compared.
    compared: BTreeMap<NodeId, (Life, BTreeMap<Index, Term>)>,
}

impl Invariant for LogMatching {
    fn name(&self) -> &'static str {
        "log matching"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let (life, compared) = self.compared.entry(view.id).or_default();
        if *life != view.life {
            *life = view.life;
            *compared = BTreeMap::new();
        }
        drop(compared.split_off(&node.last().index.next()));
        let mut index = node.last().index;
        while let Some(entry) = node.entry(index)
            && compared.get(&index) != Some(&entry.id.term)
        {
            let Some(before) = node.id_at(index.prev()) else {
                return Err(format!("{} has {} without an entry before it", view.id, entry.id));
            };
            let sum = checksum(&entry.payload);
            let (known_before, known_sum) = *self.entries.entry(entry.id).or_insert((before, sum));
            if known_before != before || known_sum != sum {
                return Err(format!(
                    "{} has {} after {before} with checksum {:x}, another node has it after {} with {:x}",
                    view.id, entry.id, sum, known_before, known_sum
                ));
            }
            compared.insert(index, entry.id.term);
            index = index.prev();
        }
        Ok(())
    }
}
