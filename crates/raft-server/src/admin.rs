//! Offline operator tools.

pub(crate) mod probe;
pub(crate) mod recover;
