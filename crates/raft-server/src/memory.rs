//! Memory limits, budgeting and pressure handling.

pub(crate) mod allowance;
pub(crate) mod available;
pub(crate) mod budget;
mod fragmentation;
pub(crate) mod gauge;
mod release;
