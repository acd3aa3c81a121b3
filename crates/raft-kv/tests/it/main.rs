//! Tests for the store's public API.

#![cfg(test)]

mod auth;
mod compaction;
mod encoding;
mod image;
mod model;
mod outline;
mod requests;
mod retention;
mod revisions;
mod scan;

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::Command;

/// Keys from a small set, so that several commands use the same key.
pub(crate) fn keys() -> impl Strategy<Value = Bytes> {
    "[ab]{1,3}".prop_map(Bytes::from)
}

/// Values from a small set, so that some comparisons succeed.
pub(crate) fn values() -> impl Strategy<Value = Bytes> {
    "[xy]{0,2}".prop_map(Bytes::from)
}

/// Commands within the limits.
pub(crate) fn commands() -> impl Strategy<Value = Command> {
    let expected = prop::option::of(values());
    let value = prop::option::of(values());
    prop_oneof![
        3 => (keys(), values()).prop_map(|(key, value)| Command::Put { key, value }),
        2 => keys().prop_map(|key| Command::Delete { key }),
        3 => (keys(), expected, value)
            .prop_map(|(key, expected, value)| Command::Cas { key, expected, value }),
        1 => (keys(), values()).prop_map(|(key, data)| Command::Append { key, data }),
        1 => values().prop_map(|data| Command::Propose { data }),
    ]
}
