//! Tracks which entry a thread is applying, so that a panic report can identify it.

use std::cell::Cell;

use raft_core::Index;

thread_local! {
    /// A panic hook cannot reach the replica, and unwinding drops the replica.
    static APPLYING: Cell<Option<Index>> = const { Cell::new(None) };
}

/// Runs `apply`, which applies the entry at `index`.
pub(crate) fn entry<T>(index: Index, apply: impl FnOnce() -> T) -> T {
    APPLYING.set(Some(index));
    let outcome = apply();
    APPLYING.set(None);
    outcome
}

/// After a panic, takes the index of the entry that this thread was applying.
pub fn take_unfinished_entry() -> Option<Index> {
    APPLYING.take()
}
