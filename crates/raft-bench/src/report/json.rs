//! Fields of `bench.json` that have two names. A test derives the published schema
//! of this file from the types.

use chaos_files::load_report::Latency;
use serde::{Serialize, Serializer};

/// The round-trip times of empty requests.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RoundTrips {
    /// Round-trip times of requests that the leader serves locally, measured before the run. `None`
    /// if they were not measured.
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
    use std::time::Duration;

    use chaos_files::load_report::LoadReport;
    use raft_console::schema::assert_published;
    use schemars::generate::Contract;
    use serde_json::Value;

    use super::super::example::{PUT, summary};
    use super::super::summary::Summary;
    use chaos_files::load_report::Stall;

    /// Readers accept missing fields, so a misnamed field would silently be empty.
    #[test]
    fn readers_see_every_field_as_it_was_written() {
        let mut run = summary();
        run.stalls = vec![Stall { length: Duration::from_secs(1), ..Stall::default() }];
        run.schedule_lag_us = Some(run.latency_us);
        run.corrected_us = Some(run.latency_us);
        run.history_error = Some("full".into());
        let written = serde_json::to_value(&run).unwrap();
        let read = LoadReport::parse(&written.to_string()).unwrap();
        let Value::Object(fields) = serde_json::to_value(&read).unwrap() else { unreachable!() };
        for (name, value) in fields {
            assert_eq!(written.get(&name), Some(&value), "{name}");
        }
        assert_eq!((&read.cluster, &read.stalls), (&run.cluster, &run.stalls));
        assert_eq!((&read.gaps, &read.read_gaps), (&run.gaps, &run.read_gaps));
        assert_eq!(Some(&read.load), written["load"].as_object());
        assert_eq!(read.answered(run.ops[PUT].op), run.ops[PUT].ok);
        assert_eq!(read.ops[PUT].latency_us, run.ops[PUT].latency_us);
        assert_eq!(read.ops[PUT].corrected_us, run.ops[PUT].corrected_us);
    }

    /// Consumers may use either name.
    #[test]
    fn renamed_fields_have_both_names() {
        let json = serde_json::to_value(summary()).unwrap();
        assert!(json["rtt_us"]["p50"].is_u64());
        assert_eq!(json["rtt_us"], json["empty_trip_us"]);
        let op = &json["ops"][0];
        assert_eq!((&op["misses"], &op["in_vain"]), (&0.into(), &0.into()));
    }

    #[test]
    fn schema_of_the_summary_is_published() {
        assert_published::<Summary>("bench.schema.json", Contract::Serialize);
    }
}
