//! Cluster certificates and client permissions.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod gate;

pub(crate) use raft_admin::certificates::{self, presented};
