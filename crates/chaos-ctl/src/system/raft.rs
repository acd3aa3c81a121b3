//! Asks nodes of `raft-server` for their status and their contents.

pub(crate) mod channel;
pub(crate) mod contents;
