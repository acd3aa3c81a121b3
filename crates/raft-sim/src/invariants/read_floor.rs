//! No stale reads: a read sees every entry committed on any node before it started (§8). A deposed
//! leader therefore cannot serve reads.

use std::collections::BTreeMap;

use raft_core::{Index, Token};
use raft_replica::{Answer, Outcome};

use super::{Invariant, Ledger};

#[derive(Default)]
pub(super) struct ReadFloor {
    /// The commit index when each read reached its node.
    floors: BTreeMap<Token, Index>,
}

impl Invariant for ReadFloor {
    fn name(&self) -> &'static str {
        "reads see all earlier commits"
    }

    fn on_read(&mut self, ledger: &Ledger, token: Token) {
        self.floors.insert(token, ledger.commit());
    }

    fn on_answer(&mut self, _: &Ledger, answer: &Answer) -> Result<(), String> {
        let Some(floor) = self.floors.remove(&answer.token) else { return Ok(()) };
        match &answer.outcome {
            Outcome::Read { applied, .. } if *applied < floor => {
                Err(format!("a read saw {applied}, but {floor} was committed before it started"))
            }
            _ => Ok(()),
        }
    }
}
