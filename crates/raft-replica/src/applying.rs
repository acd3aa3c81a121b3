//! Remembers which entry a thread is applying, so that the report of a panic can name it.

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

/// After a panic, returns the entry that this thread was applying, and forgets it. This function is
/// internal to the programs of this workspace.
#[doc(hidden)]
pub fn take_unfinished_entry() -> Option<Index> {
    APPLYING.take()
}
