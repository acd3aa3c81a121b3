//! Checks that the answers of the system are correct.

pub(crate) mod history;
pub(crate) mod registers;
pub(crate) mod verify;
pub(crate) mod worker;
