//! The operator's tools that need no running node.

pub(crate) mod probe;
pub(crate) mod recover;
