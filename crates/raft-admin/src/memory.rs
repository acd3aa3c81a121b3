//! The memory that a node may use.

pub mod allowance;
pub mod available;
pub mod disk;
