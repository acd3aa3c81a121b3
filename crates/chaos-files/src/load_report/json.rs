//! Custom serde representations for `bench.json`.

use std::time::Duration;

use raft_console::numbers::micros;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A duration in whole microseconds.
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline, with = "u64", description = ""))]
pub(super) struct Micros;

impl Micros {
    /// Serializes a duration.
    pub(super) fn serialize<S: Serializer>(
        duration: &Duration,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(micros(*duration))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_micros)
    }
}

/// An error message wrapped in an object.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(description = ""))]
pub(super) struct ErrorObject {
    error: String,
}

impl ErrorObject {
    pub(super) fn serialize<S: Serializer>(reason: &str, serializer: S) -> Result<S::Ok, S::Error> {
        Serialize::serialize(&Self { error: reason.to_owned() }, serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<String, D::Error> {
        <Self as Deserialize>::deserialize(deserializer).map(|object| object.error)
    }
}
