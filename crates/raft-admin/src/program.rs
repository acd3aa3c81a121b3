//! The binary's name and version, as shown in messages and the status.

use std::sync::OnceLock;

/// The name and version of the standard binary.
pub(crate) const OWN_NAME: &str = "raft-server";
const OWN_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The name and full version of a custom binary.
static CUSTOM_BINARY: OnceLock<(&str, String)> = OnceLock::new();

/// Sets the name and the version of this process. Only the first call has an effect.
pub fn set(name: &'static str, version: &str) {
    if (name, version) != (OWN_NAME, OWN_VERSION) {
        CUSTOM_BINARY.get_or_init(|| (name, format!("{version} ({OWN_NAME} {OWN_VERSION})")));
    }
}

pub fn name() -> &'static str {
    CUSTOM_BINARY.get().map_or(OWN_NAME, |(name, _)| name)
}

/// A custom binary's version includes the server's: `1.4.0 (raft-server 0.3.0)`.
pub fn version() -> &'static str {
    CUSTOM_BINARY.get().map_or(OWN_VERSION, |(_, version)| version)
}

/// Substitutes the binary's name into commands quoted in a hint, such as `raft-server recover`,
/// because only a state machine's own binary accepts its data. Paths are left unchanged.
pub fn with_binary_name(hint: &str) -> String {
    hint.replace(&format!("`{OWN_NAME} "), &format!("`{} ", name()))
}
