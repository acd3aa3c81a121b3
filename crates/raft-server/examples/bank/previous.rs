//! The bank's state machine.

use std::collections::BTreeMap;

use raft_server::Typed;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Bank {
    balances: BTreeMap<String, u64>,
    notes: BTreeMap<String, Vec<String>>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Deposit { account: String, amount: u32, note: String },
    Transfer { from: String, to: String, amount: u32 },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum BankError {
    Overdrawn,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Query {
    Balance(String),
    Notes(String),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Answer {
    Balance(u64),
    Notes(Vec<String>),
}

impl Bank {
    fn credit(&mut self, account: String, amount: u64) -> u64 {
        let balance = self.balances.entry(account).or_default();
        *balance = balance.saturating_add(amount);
        *balance
    }

    fn debit(&mut self, account: &str, amount: u64) -> Result<(), BankError> {
        let balance = self.balances.get_mut(account).ok_or(BankError::Overdrawn)?;
        *balance = balance.checked_sub(amount).ok_or(BankError::Overdrawn)?;
        Ok(())
    }
}

impl Typed for Bank {
    const NAME: &str = "bank";
    type Command = Command;
    /// The new balance of the credited account.
    type Reply = Result<u64, BankError>;
    type Query = Query;
    type Answer = Answer;

    fn apply(&mut self, command: Command, _version: u32) -> Self::Reply {
        match command {
            Command::Deposit { account, amount, note } => {
                self.notes.entry(account.clone()).or_default().push(note);
                Ok(self.credit(account, amount.into()))
            }
            Command::Transfer { from, to, amount } => {
                self.debit(&from, amount.into())?;
                Ok(self.credit(to, amount.into()))
            }
        }
    }

    fn query(&self, query: Query) -> Answer {
        match query {
            Query::Balance(id) => Answer::Balance(self.balances.get(&id).copied().unwrap_or(0)),
            Query::Notes(id) => Answer::Notes(self.notes.get(&id).cloned().unwrap_or_default()),
        }
    }
}
