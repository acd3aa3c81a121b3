//! An acknowledged command is committed at exactly the index reported in the response.

use raft_replica::{Answer, Outcome};

use super::{Invariant, Ledger};

#[derive(Default)]
pub(super) struct AcknowledgedWrites;

impl Invariant for AcknowledgedWrites {
    fn name(&self) -> &'static str {
        "acknowledged writes are committed"
    }

    fn on_answer(&mut self, ledger: &Ledger, answer: &Answer) -> Result<(), String> {
        let (Outcome::Applied { id, .. } | Outcome::SessionOpened { id, .. }) = &answer.outcome
        else {
            return Ok(());
        };
        match ledger.committed(id.index) {
            Some(committed) if committed.entry.id == *id => Ok(()),
            Some(committed) => Err(format!(
                "{id} was acknowledged, but {} is committed in its place",
                committed.entry.id
            )),
            None => Err(format!("{id} was acknowledged, but no node committed it")),
        }
    }
}
