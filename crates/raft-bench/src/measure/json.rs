//! Forms of values in `bench.json` that differ from their types. A test derives the published schema
//! of this file from the types.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Serialize, Serializer};

use super::latency::Latency;
use raft_console::numbers::micros;

/// A duration in whole microseconds.
pub(crate) enum Micros {}

impl Micros {
    pub(crate) fn serialize<S: Serializer>(
        duration: &Duration,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(micros(*duration))
    }
}

/// An error message in an object of its own.
pub(crate) enum ErrorObject {}

impl ErrorObject {
    pub(crate) fn serialize<S: Serializer>(why: &str, serializer: S) -> Result<S::Ok, S::Error> {
        BTreeMap::from([("error", why)]).serialize(serializer)
    }
}

/// The round-trip times of empty requests.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RoundTrips {
    /// Round-trip times of requests before the run that the leader answered at once. `None` if they
    /// were not measured.
    rtt_us: Option<Latency>,
    /// The former name of `rtt_us`.
    empty_trip_us: Option<Latency>,
}

impl RoundTrips {
    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(crate) fn write<S: Serializer>(
        times: &Option<Latency>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Self { rtt_us: *times, empty_trip_us: *times }.serialize(serializer)
    }
}

/// The number of successful operations without a result.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Misses {
    /// Number of successful operations without a result: gets of missing keys, and swaps that found
    /// another value.
    misses: u64,
    /// The former name of `misses`.
    in_vain: u64,
}

impl Misses {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference to the field")]
    pub(crate) fn write<S: Serializer>(count: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        Self { misses: *count, in_vain: *count }.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use raft_console::schema::assert_published;
    use schemars::generate::Contract;
    use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

    use super::*;
    use crate::Summary;

    impl JsonSchema for Micros {
        fn schema_name() -> Cow<'static, str> {
            "Micros".into()
        }

        fn inline_schema() -> bool {
            true
        }

        fn json_schema(generator: &mut SchemaGenerator) -> Schema {
            u64::json_schema(generator)
        }
    }

    impl JsonSchema for ErrorObject {
        fn schema_name() -> Cow<'static, str> {
            "ErrorObject".into()
        }

        fn json_schema(_: &mut SchemaGenerator) -> Schema {
            json_schema!({
                "type": "object",
                "properties": { "error": { "type": "string" } },
                "required": ["error"],
            })
        }
    }

    /// Programs may know either name.
    #[test]
    fn renamed_fields_have_both_names() {
        let json = serde_json::to_value(crate::report::example::summary()).unwrap();
        assert!(json["rtt_us"]["p50"].is_u64());
        assert_eq!(json["rtt_us"], json["empty_trip_us"]);
        let op = &json["ops"][0];
        assert_eq!((&op["misses"], &op["in_vain"]), (&0.into(), &0.into()));
    }

    #[test]
    fn the_published_schema_is_that_of_the_summary() {
        assert_published::<Summary>("bench.schema.json", Contract::Serialize);
    }
}
