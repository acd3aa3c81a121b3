//! Every request ends in exactly one outcome, unless its process ends first.

use std::collections::BTreeMap;

use raft_core::{NodeId, Token};

use super::Life;

/// The requests without an outcome, and the process that has each of them.
#[derive(Default)]
pub struct Pending(BTreeMap<Token, (NodeId, Life)>);

impl Pending {
    /// Notes that a process has received a request.
    pub fn asked(&mut self, token: Token, id: NodeId, life: Life) {
        self.0.insert(token, (id, life));
    }

    /// Notes that a process has answered a request.
    pub fn answered(&mut self, token: Token, id: NodeId) -> Result<(), String> {
        match self.0.remove(&token) {
            Some((asked, _)) if asked == id => Ok(()),
            Some((asked, _)) => {
                Err(format!("{id} answers {token:?}, but {asked} received this request"))
            }
            None => Err(format!("{id} answers {token:?} a second time")),
        }
    }

    /// Notes that a process has ended. Its open requests get no outcome.
    pub fn ended(&mut self, id: NodeId) {
        self.0.retain(|_, (asked, _)| *asked != id);
    }

    /// Whether this request waits for an outcome.
    pub fn contains(&self, token: Token) -> bool {
        self.0.contains_key(&token)
    }

    /// The open requests and their nodes.
    pub fn waiting(&self) -> impl Iterator<Item = (Token, NodeId)> {
        self.0.iter().map(|(&token, &(id, _))| (token, id))
    }
}
