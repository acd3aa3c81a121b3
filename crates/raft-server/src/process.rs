//! Process-level concerns: clocks, priorities, recording and fatal exits.

pub(crate) mod background;
pub(crate) mod clock;
pub(crate) mod recording;

pub(crate) use raft_admin::process::{fatal, private_files};
