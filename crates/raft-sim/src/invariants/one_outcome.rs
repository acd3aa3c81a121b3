//! Every request has exactly one outcome, unless its process exits first.

use std::collections::BTreeMap;

use raft_core::{NodeId, Token};

use super::Life;

/// The pending requests, and the process handling each.
#[derive(Default)]
pub struct Pending(BTreeMap<Token, (NodeId, Life)>);

impl Pending {
    /// Records that a process has received a request.
    pub fn asked(&mut self, token: Token, id: NodeId, life: Life) {
        self.0.insert(token, (id, life));
    }

    /// Records that a process has responded to a request.
    pub fn answered(&mut self, token: Token, id: NodeId) -> Result<(), String> {
        match self.0.remove(&token) {
            Some((recipient, _)) if recipient == id => Ok(()),
            Some((recipient, _)) => {
                Err(format!("{id} responds to {token:?}, but {recipient} received this request"))
            }
            None => Err(format!("{id} responds to {token:?} twice")),
        }
    }

    /// Records that a process has exited. Its pending requests never complete.
    pub fn ended(&mut self, id: NodeId) {
        self.0.retain(|_, (recipient, _)| *recipient != id);
    }

    /// Whether this request is pending.
    pub fn contains(&self, token: Token) -> bool {
        self.0.contains_key(&token)
    }

    /// The pending requests and their nodes.
    pub fn waiting(&self) -> impl Iterator<Item = (Token, NodeId)> {
        self.0.iter().map(|(&token, &(id, _))| (token, id))
    }
}
