//! The memory that the process may use, and its division.

pub(crate) mod allowance;
pub(crate) mod available;
pub(crate) mod budget;
mod gaps;
pub(crate) mod gauge;
mod release;
