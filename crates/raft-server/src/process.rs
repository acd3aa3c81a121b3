//! The process as the system sees it: its clocks, limits, priorities and file modes, its recording and its end.

pub(crate) mod background;
pub(crate) mod clock;
pub(crate) mod fatal;
pub(crate) mod file_owner;
pub(crate) mod limits;
pub(crate) mod private_files;
pub(crate) mod recording;
