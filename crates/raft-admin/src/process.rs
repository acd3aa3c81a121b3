//! Process-level concerns: resource limits, file modes and fatal exits.

pub mod fatal;
pub(crate) mod file_owner;
pub mod limits;
pub mod private_files;
