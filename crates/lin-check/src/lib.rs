//! A linearizability checker for histories of client operations (Herlihy and Wing, 1990).
//!
//! A history is linearizable if a single copy of the data could have produced all responses, with
//! each operation taking effect atomically between its call and its return. The crate is
//! independent of Raft, servers and wall-clock time, and uses only what the clients observed. An
//! operation is *completed* if it returned a result, and *pending* if its outcome is unknown.
//!
//! A [`History`] is recorded while clients run, or read from JSON lines. Two checkers examine it:
//!
//! * [`certify`] sorts the operations by the log index that the servers returned with each
//!   response, and verifies this order in O(n log n). Verification uses only what the clients
//!   observed, so an order that passes is a proof even if the servers lied. An order that fails
//!   proves nothing.
//! * [`check()`] searches for an order, key by key, and does not need indexes. The search can take
//!   exponential time, so it has a [`Budget`]. If the budget runs out, the result is
//!   [`Verdict::Undecided`], never a pass.
//!
//! [`judge()`] tries [`certify`] first, and searches only if that fails. Either way, the proof of
//! linearizability is a witness linearization, which this crate calls a [`Certificate`].
//!
//! ```
//! use lin_check::{Budget, History, Input, Output, Process, Verdict, check};
//!
//! let mut history = History::new();
//! let put = history.invoke(Process(1), "k", Input::put("a"), 10);
//! history.ok(put, Output::Done, 20);
//! let get = history.invoke(Process(2), "k", Input::Get, 30);
//! history.ok(get, Output::Value(None), 40); // The acknowledged write is gone.
//! assert!(matches!(check(&history, Budget::default()), Verdict::Violation(_)));
//! ```

mod certificate;
mod check;
mod complete_exact;
mod complete_greedy;
mod conflict;
mod explanation;
mod history;
mod json;
mod judge;
pub mod list;
mod model;
mod precondition;
mod reduction;
mod replay;
mod search;
pub mod store;

pub use certificate::{Certificate, Refusal, certify};
pub use check::{Verdict, Violation, check};
pub use history::{History, Malformed, OpId, Operation, Outcome, Process};
pub use json::{FileError, ReadError};
pub use judge::{Counts, Judgement, Method, judge, judge_twice, judge_within};
pub use model::{Input, Model, Output, Register};
pub use search::{Answer, Budget, Call, Found, search};
