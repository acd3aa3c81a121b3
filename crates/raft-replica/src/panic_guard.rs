//! Panic isolation for the state machine's read-only methods.
//!
//! Clients retry on other nodes, so a request that crashes one node would crash them all. A method
//! that takes `&self` leaves the state intact, so its panic only has to fail the request.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::state_machine::Invalid;

thread_local! {
    /// A panic hook runs before unwinding, and cannot tell whether the panic will be caught.
    static GUARDED: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Calls a read-only `method`, and converts a panic into a rejection, which no client retries.
pub(crate) fn catch<T>(
    method: &'static str,
    call: impl FnOnce() -> Result<T, Invalid>,
) -> Result<T, Invalid> {
    GUARDED.set(Some(method));
    let result = catch_unwind(AssertUnwindSafe(call));
    GUARDED.set(None);
    result.unwrap_or_else(|payload| {
        let text = payload.downcast_ref::<String>().map(String::as_str);
        let message = text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
        // Truncated, because a failed assertion may print the whole state.
        Err(Invalid(format!("`{method}` panicked: {message:.1000}")))
    })
}

/// The state machine method that this thread is running, if the replica catches its panics.
pub fn guarded_method() -> Option<&'static str> {
    GUARDED.get()
}
