//! Flips bits in the files of a third-party system.
//!
//! A node may repair the damage, never read it, or detect it and exit. It may exit much later,
//! during the final reads for example. A bit is then restored, as an operator would restore a
//! backup, and it starts again. Serving wrong data and losing writes are left to the usual checks.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use chaos_files::fault::FaultKind;

use super::files::FlippedBit;
use super::opaque_files::{Damage, flip_in};
use crate::NodeId;
use crate::events::Event;
use crate::exit::Failure;
use crate::faults::FaultInjector;
use crate::faults::active::Undo;
use crate::faults::processes::{count_kill, with_roles};
use crate::observe::View;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{ExpectedExit, Shutdown};

/// The flipped bits that may still make a node exit.
#[derive(Debug, Default)]
pub(in crate::faults) struct FlippedBits {
    /// A node stays listed until it has rejoined with all of its bits restored. A bit that is gone
    /// from its file stays listed too, because the node may have copied it to another file.
    nodes: BTreeMap<NodeId, Vec<FlippedBit>>,
    /// The number of faults so far.
    faults: u64,
}

impl FaultInjector {
    /// Kills nodes, and flips a bit in the files of each. The supervisor restarts them.
    pub(in crate::faults) async fn flip_in_any_system(
        &mut self,
        record: &mut FaultRecord,
        random_bits: u64,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = format!("bit flipped in {}", with_roles(&record.nodes, view));
        let shutdown = Shutdown::kill(Some(Duration::ZERO));
        for node in self.supervisor.terminate_nodes(&record.nodes, shutdown, view).await? {
            count_kill(record, node.id, node.cause)?;
        }
        let is_even = self.flipped.faults.is_multiple_of(2);
        let damage = if is_even { Damage::Content } else { Damage::Anywhere };
        self.flipped.faults += 1;

        let mut positions = Vec::new();
        for id in record.nodes.clone() {
            let dir = self.capabilities.system.layouts()[&id.0].data.clone();
            let flip = move || {
                let bit = flip_in(&dir, damage, random_bits.wrapping_add(id.0))?;
                Ok(bit.map(|bit| (bit.describe(&dir), bit)))
            };
            let flipped = tokio::task::spawn_blocking(flip).await.map_err(anyhow::Error::from)?;
            let Some((position, bit)) = flipped.map_err(|error| file_error(id, &error))? else {
                record.mark_incomplete(format!("{id} had no data in $DATA"));
                continue;
            };
            positions.push(position);
            self.flipped.nodes.entry(id).or_default().push(bit);
            let exit = ExpectedExit::new(Duration::MAX, |_any_exit| true);
            self.supervisor.expected_exits(id).insert(record.kind, exit);
        }
        record.count(Evidence::Observed("bits flipped"), positions.len() as u64);
        if !positions.is_empty() {
            record.title = format!("{} ({})", record.title, positions.join("; "));
        }
        self.announce(record);
        Ok(Undo::Kill)
    }

    /// Restarts the nodes that have exited because of a flipped bit. A node stays down if none of
    /// its bits can be restored.
    pub(in crate::faults) async fn restore_detected_bits(&mut self) -> Result<(), Failure> {
        for id in self.flipped.nodes.keys().copied().collect::<Vec<_>>() {
            let has_exited = self.supervisor.expected_exits(id).take_exit(FaultKind::BitFlip);
            let bits = self.flipped.nodes.entry(id).or_default();
            if has_exited {
                let is_restored = restore_latest(bits).map_err(|error| file_error(id, &error))?;
                let text = if is_restored {
                    format!("{id} exited after the flip, and restarts with the bit restored")
                } else {
                    format!("{id} exited, and stays down: no flipped bit is left to restore")
                };
                self.supervisor.journal().record(&Event::note(text));
                let flips = self.records().filter(|record| {
                    record.kind == FaultKind::BitFlip && record.nodes.contains(&id)
                });
                if let Some(latest) = flips.max_by_key(|record| record.number) {
                    latest.count(Evidence::Exited, 1);
                }
                if is_restored && self.supervisor.is_down(id) {
                    self.supervisor.start_now(id).await?;
                }
            } else if bits.is_empty() && self.supervisor.has_rejoined(id) {
                self.flipped.nodes.remove(&id);
                self.supervisor.expected_exits(id).remove(FaultKind::BitFlip);
            }
        }
        Ok(())
    }

    /// Whether a node's files may still be damaged.
    pub(crate) fn has_flipped_bits(&self) -> bool {
        !self.flipped.nodes.is_empty()
    }
}

/// Restores and removes the latest bit that is still in its file, and returns whether there was
/// one. The node may have missed the earlier bits, and the final reads must still find them.
fn restore_latest(bits: &mut Vec<FlippedBit>) -> io::Result<bool> {
    for index in (0..bits.len()).rev() {
        if bits[index].restore()? {
            bits.remove(index);
            return Ok(true);
        }
    }
    Ok(false)
}

fn file_error(id: NodeId, error: &io::Error) -> Failure {
    Failure::usage(format!("could not flip a bit in the files of {id}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_damage_outlasts_the_restore() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "000").unwrap();
        let flip = |offset| FlippedBit::flip(file.path().into(), offset, 0).unwrap();
        let mut bits = Vec::from([0, 1, 2].map(flip));
        std::fs::write(&file, "11x").unwrap();
        let mut restore = || (restore_latest(&mut bits).unwrap(), std::fs::read(&file).unwrap());
        assert_eq!(restore(), (true, b"10x".into()));
        assert_eq!(restore(), (true, b"00x".into()));
        assert_eq!(restore(), (false, b"00x".into()));
    }
}
