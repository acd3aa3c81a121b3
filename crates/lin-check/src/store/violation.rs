//! The rules for transactions, watches, leases and locks, and the report of a violation.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Record;

/// The feature that a rule protects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    Transactions,
    Watches,
    Leases,
    Locks,
}

/// A kind of violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rule {
    /// A transaction did not see the store as it was at its revision.
    WrongAnswer,
    /// A call was ordered before a revision that a client had seen before the call.
    StaleRevision,
    /// A serializable read or a new watch showed an older revision than its node had shown before.
    NodeWentBack,
    /// Two writes have the same revision.
    SharedRevision,
    /// One transaction took effect at two revisions, or with both branches.
    SplitTransaction,
    /// A client saw a value that no client wrote, or whose write had failed.
    PhantomWrite,
    /// An event came after an event of a later revision.
    DisorderedEvent,
    /// A watch received an event twice, or an event from before its start.
    RepeatedEvent,
    /// A watch skipped a change.
    MissedEvent,
    /// The events of one revision came in several responses.
    SplitRevision,
    /// An event reports a change that did not happen, or a key that the watch does not cover.
    InventedEvent,
    /// An event has a wrong version or a wrong previous version.
    WrongEvent,
    /// A progress notification came before an event that it covers.
    EarlyProgress,
    /// A node cancelled a synced watch without having installed a snapshot.
    CancelledWatch,
    /// A node closed a watch with "no leader", although the client did not require a leader.
    WatchNeededLeader,
    /// A lease expired before the remaining TTL that a node had reported.
    OverstatedTime,
    /// A lease expired less than one TTL after a confirmed grant or renewal was sent.
    EarlyExpiry,
    /// An abandoned lease did not expire in a stable cluster.
    MissedExpiry,
    /// A lease or one of its keys existed after the end of the lease.
    OutlivedLease,
    /// A client acquired a lock while the key of an earlier contender still existed.
    TwoHolders,
    /// The key of a holder was deleted, although no client released it and its lease was alive.
    LostLock,
    /// A later lock holder did not receive a higher fencing token.
    FallingToken,
}

impl Rule {
    /// The feature that this rule protects.
    pub fn subject(self) -> Subject {
        match self {
            Rule::WrongAnswer
            | Rule::StaleRevision
            | Rule::NodeWentBack
            | Rule::SharedRevision
            | Rule::SplitTransaction
            | Rule::PhantomWrite => Subject::Transactions,
            Rule::DisorderedEvent
            | Rule::RepeatedEvent
            | Rule::MissedEvent
            | Rule::SplitRevision
            | Rule::InventedEvent
            | Rule::WrongEvent
            | Rule::EarlyProgress
            | Rule::CancelledWatch
            | Rule::WatchNeededLeader => Subject::Watches,
            Rule::OverstatedTime | Rule::EarlyExpiry | Rule::MissedExpiry | Rule::OutlivedLease => {
                Subject::Leases
            }
            Rule::TwoHolders | Rule::LostLock | Rule::FallingToken => Subject::Locks,
        }
    }

    /// A violation of this rule, as witnessed by `calls`.
    pub(super) fn violated<'a>(
        self,
        text: String,
        calls: impl IntoIterator<Item = &'a Record>,
    ) -> StoreViolation {
        let calls: Vec<&Record> = calls.into_iter().collect();
        let at_ns = calls.iter().map(|call| call.called_ns).max().unwrap_or(0);
        let mut calls: Vec<String> = calls.into_iter().map(Record::to_string).collect();
        calls.dedup();
        StoreViolation { rule: self, text, calls, at_ns }
    }
}

/// A violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreViolation {
    /// The violated rule.
    pub rule: Rule,
    /// A human-readable description.
    pub text: String,
    /// The calls that witness it, in human-readable form.
    pub calls: Vec<String>,
    /// When the last of these calls started.
    #[serde(default)]
    pub at_ns: u64,
}

impl fmt::Display for StoreViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.calls.iter().try_for_each(|call| write!(f, "\n  {call}"))
    }
}
