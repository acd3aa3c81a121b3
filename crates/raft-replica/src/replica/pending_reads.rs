//! Pending reads: the state machine side of ReadIndex.
//!
//! A linearizable read goes through three stages. A stale read starts at the last one.
//!
//! 1. The read waits until the core reports its read index.
//! 2. The read is *ready*: it waits until the state machine has applied this index.
//! 3. The read is *due*: it waits for a turn with enough budget for its result.
//!
//! # Invariants
//!
//! * A linearizable read becomes due only when its read index is applied.
//! * Each read is returned at most once, so it gets at most one response. The queues hold only
//!   tokens, and the token of a removed read is skipped.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use raft_core::{Index, ReadReady, Token};

use crate::backup::BackupRequest;

/// What a read does once the state is recent enough.
#[derive(Debug)]
pub(super) enum ReadKind {
    Query(Bytes),
    Backup(BackupRequest),
    /// The event loop reads the state machine itself.
    Machine,
    /// The response carries only the applied index.
    Applied,
}

#[derive(Debug, Default)]
pub(super) struct PendingReads {
    /// All reads, at any stage.
    all: BTreeMap<Token, ReadKind>,
    /// The ready reads with their read indexes, in the order in which the core reported them.
    ready: VecDeque<(Index, Token)>,
    due: VecDeque<Token>,
}

impl PendingReads {
    /// Adds a read that needs a read index. The caller must request one from the core.
    pub(super) fn add_linearizable(&mut self, token: Token, kind: ReadKind) {
        self.all.insert(token, kind);
    }

    /// Adds a read that is due immediately.
    pub(super) fn add_stale(&mut self, token: Token, kind: ReadKind) {
        self.all.insert(token, kind);
        self.due.push_back(token);
    }

    pub(super) fn record_read_indexes(&mut self, reads: Vec<ReadReady>) {
        self.ready.extend(reads.into_iter().map(|read| (read.index, read.token)));
    }

    /// Makes the ready reads due, up to the first read whose index is not applied.
    pub(super) fn record_applied(&mut self, applied: Index) {
        while let Some((_, token)) = self.ready.pop_front_if(|(index, _)| *index <= applied) {
            self.due.push_back(token);
        }
    }

    pub(super) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Removes and returns the read that has been due longest.
    pub(super) fn pop_due(&mut self) -> Option<(Token, ReadKind)> {
        while let Some(token) = self.due.pop_front() {
            if let Some(kind) = self.all.remove(&token) {
                return Some((token, kind));
            }
        }
        None
    }

    /// Removes the read with this token, if there is one.
    pub(super) fn remove(&mut self, token: Token) {
        self.all.remove(&token);
    }

    /// Removes the ready reads whose read index is after `commit`, and returns their tokens.
    pub(super) fn remove_uncommitted(&mut self, commit: Index) -> Vec<Token> {
        let mut removed = Vec::new();
        self.ready.retain(|&(index, token)| {
            let is_committed = index <= commit;
            if !is_committed && self.all.remove(&token).is_some() {
                removed.push(token);
            }
            is_committed
        });
        removed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ready reads whose tokens equal their read indexes.
    fn ready_at(indexes: &[u64]) -> PendingReads {
        let mut reads = PendingReads::default();
        for &index in indexes {
            let token = Token(index);
            reads.add_linearizable(token, ReadKind::Applied);
            reads.record_read_indexes(vec![ReadReady { token, index: Index(index) }]);
        }
        reads
    }

    fn due_after(reads: &mut PendingReads, applied: u64) -> Vec<u64> {
        reads.record_applied(Index(applied));
        std::iter::from_fn(|| reads.pop_due()).map(|(token, _)| token.0).collect()
    }

    #[test]
    fn only_a_stale_read_is_due_without_an_applied_read_index() {
        let mut reads = ready_at(&[5, 6]);
        reads.add_linearizable(Token(1), ReadKind::Applied);
        reads.add_stale(Token(2), ReadKind::Applied);
        assert_eq!(due_after(&mut reads, 4), [2]);
        assert_eq!(due_after(&mut reads, 5), [5]);
        assert_eq!(due_after(&mut reads, 9), [6]);
    }

    #[test]
    fn removed_read_is_not_handed_out_again() {
        let mut reads = ready_at(&[4, 5, 6, 7]);
        reads.remove(Token(4));
        reads.remove(Token(7));
        assert_eq!(reads.remove_uncommitted(Index(5)), [Token(6)]);
        assert_eq!(due_after(&mut reads, 9), [5]);
    }
}
