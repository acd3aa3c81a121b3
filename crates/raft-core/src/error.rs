//! Errors from restoring a node. Nothing else in this crate can fail.

use core::fmt;

use crate::types::{LogId, Term};

/// Why a node cannot be restored from its persisted state.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RestoreError {
    /// The entries are not contiguous after `base`, or their terms decrease.
    Disorder {
        /// The last valid entry.
        after: LogId,
        /// The out-of-order entry that follows it.
        found: LogId,
    },
    /// The log starts after an entry that no snapshot covers.
    Gap {
        /// The entry that precedes the log.
        base: LogId,
        /// The last entry that the snapshot covers.
        snapshot: Option<LogId>,
    },
    /// The log has an entry with a higher term than the persisted term.
    TermBehind {
        /// The persisted term.
        term: Term,
        /// The last entry.
        last: LogId,
    },
}

impl fmt::Display for RestoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Disorder { after, found } => {
                write!(f, "the log has {found} after {after}")
            }
            Self::Gap { base, snapshot: None } => {
                write!(f, "the log starts after {base}, but there is no snapshot")
            }
            Self::Gap { base, snapshot: Some(covered) } => {
                write!(f, "the log starts after {base}, but the snapshot ends at {covered}")
            }
            Self::TermBehind { term, last } => {
                write!(f, "the log ends with {last}, but the recorded term is {term}")
            }
        }
    }
}

impl core::error::Error for RestoreError {}
