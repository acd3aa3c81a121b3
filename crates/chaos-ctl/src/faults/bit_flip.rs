//! Chooses a bit in a node's files, and flips it.

pub(super) mod files;
pub(super) mod opaque_files;
