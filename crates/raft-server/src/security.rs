//! The certificates of a cluster, and the rights of its clients.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod certificates;
pub(crate) mod gate;
pub(crate) mod presented;
