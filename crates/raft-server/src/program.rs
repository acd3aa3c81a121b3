//! The name and the version of the program, for its messages and its status.

use std::sync::OnceLock;

/// The name and the version of this crate's own program.
pub(crate) const OWN_NAME: &str = env!("CARGO_PKG_NAME");
const OWN_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The name and the complete version of another program.
static OTHER: OnceLock<(&str, String)> = OnceLock::new();

/// Sets the name and the version of this process. Only the first call has an effect.
pub(crate) fn set(name: &'static str, version: &str) {
    if (name, version) != (OWN_NAME, OWN_VERSION) {
        OTHER.get_or_init(|| (name, format!("{version} ({OWN_NAME} {OWN_VERSION})")));
    }
}

pub(crate) fn name() -> &'static str {
    OTHER.get().map_or(OWN_NAME, |(name, _)| name)
}

/// The version of another program includes that of this crate: `0.3.0 (raft-server 0.1.4)`.
pub(crate) fn version() -> &'static str {
    OTHER.get().map_or(OWN_VERSION, |(_, version)| version)
}

/// Puts the program's name into the commands that an advice quotes, such as `raft-server recover`,
/// because only the program of a state machine accepts its data. A path with this name stays as it is.
pub(crate) fn named(advice: &str) -> String {
    advice.replace(&format!("`{OWN_NAME} "), &format!("`{} ", name()))
}
