//! Cluster certificates and client permissions.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod certificates;
pub(crate) mod gate;
pub(crate) mod presented;
