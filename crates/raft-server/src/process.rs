//! Process-level concerns: clocks, resource limits, priorities, file modes, recording and fatal
//! exits.

pub(crate) mod background;
pub(crate) mod clock;
pub(crate) mod fatal;
pub(crate) mod file_owner;
pub(crate) mod limits;
pub(crate) mod private_files;
pub(crate) mod recording;
