//! Turns a panic of the driver into an error, for programs in which a panic does not end the process.

use std::io;
use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use raft_core::Index;
use raft_replica::take_unfinished_entry;

use super::StartError;
use crate::fatal::PANIC_IN_APPLY;

/// A panic has stopped the node. It is the source of a [`StartError::Thread`].
#[derive(Debug, thiserror::Error)]
#[error("the node stopped after a panic{}: {message}", place(*.entry))]
pub(super) struct Panicked {
    /// The entry that the node was applying.
    entry: Option<Index>,
    message: String,
}

fn place(entry: Option<Index>) -> String {
    entry.map_or_else(String::new, |index| format!(" while it applied log entry {index}"))
}

impl Panicked {
    pub(super) fn within(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }

    pub(super) fn hint(&self) -> Option<String> {
        self.entry.map(|_| PANIC_IN_APPLY.to_owned())
    }
}

/// Runs the driver. After a panic, the driver is dropped, so nothing uses its state again.
pub(super) async fn caught(driver: impl Future<Output = ()>) -> Result<(), StartError> {
    AssertUnwindSafe(driver).catch_unwind().await.map_err(|payload| {
        let text = payload.downcast_ref::<String>().map(String::as_str);
        let message =
            text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message").to_owned();
        StartError::Thread(io::Error::other(Panicked { entry: take_unfinished_entry(), message }))
    })
}
