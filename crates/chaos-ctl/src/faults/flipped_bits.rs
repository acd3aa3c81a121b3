//! Tracks the bits that were flipped in the files of a third-party system.
//!
//! A node may repair the damage, never read it, or detect it and exit. It may exit much later,
//! during the final reads for example. A bit is then restored, as an operator would restore a
//! backup, and it starts again. Serving wrong data and losing writes are left to the usual checks.

use std::collections::BTreeMap;
use std::io;

use chaos_files::fault::FaultKind;

use super::bit_flip::files::FlippedBit;
use super::bit_flip::opaque_files::Damage;
use crate::NodeId;
use crate::events::Event;
use crate::exit::Failure;
use crate::supervisor::Supervisor;

/// The flipped bits that may still make a node exit.
#[derive(Debug, Default)]
pub(super) struct FlippedBits {
    /// A node stays listed until it has rejoined with all of its bits restored. A bit that is gone
    /// from its file stays listed too, because the node may have copied it to another file.
    nodes: BTreeMap<NodeId, Vec<FlippedBit>>,
    /// The number of faults so far.
    faults: u64,
}

impl FlippedBits {
    /// Where the next fault flips its bits. The two places take turns.
    pub(super) fn next_damage(&mut self) -> Damage {
        let damage = if self.faults.is_multiple_of(2) { Damage::Content } else { Damage::Anywhere };
        self.faults += 1;
        damage
    }

    pub(super) fn add(&mut self, id: NodeId, bit: FlippedBit) {
        self.nodes.entry(id).or_default().push(bit);
    }

    /// Whether no node's files can still be damaged.
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Restarts the nodes that have exited because of a flipped bit, and passes each to `on_exit`.
    /// A node stays down if none of its bits can be restored.
    pub(super) async fn restore_detected(
        &mut self,
        supervisor: &mut Supervisor,
        mut on_exit: impl FnMut(NodeId),
    ) -> Result<(), Failure> {
        for id in self.nodes.keys().copied().collect::<Vec<_>>() {
            let has_exited = supervisor.expected_exits(id).take_exit(FaultKind::BitFlip);
            let bits = self.nodes.entry(id).or_default();
            if has_exited {
                let is_restored = restore_latest(bits).map_err(|error| file_error(id, &error))?;
                let text = if is_restored {
                    format!("{id} exited after the flip, and restarts with the bit restored")
                } else {
                    format!("{id} exited, and stays down: no flipped bit is left to restore")
                };
                supervisor.journal().record(&Event::note(text));
                on_exit(id);
                if is_restored && supervisor.is_down(id) {
                    supervisor.start_now(id).await?;
                }
            } else if bits.is_empty() && supervisor.has_rejoined(id) {
                self.nodes.remove(&id);
                supervisor.expected_exits(id).remove(FaultKind::BitFlip);
            }
        }
        Ok(())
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

pub(super) fn file_error(id: NodeId, error: &io::Error) -> Failure {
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
