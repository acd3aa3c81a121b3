//! The operations that a run sends, and when it sends them.

pub(crate) mod arrivals;
pub(crate) mod keys;
pub(crate) mod operation;
pub(crate) mod queue;
pub(crate) mod workload;
