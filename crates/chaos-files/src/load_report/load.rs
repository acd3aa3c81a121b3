//! The description of a benchmark's workload.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::json::Micros;

/// A run's workload. Two runs are comparable if all values are equal, except the system, the seed,
/// the warm-up and, for fixed-rate runs, the number of workers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Load {
    /// The system under test. With `--client`, the JSON value is `client`; leaders and terms are
    /// then unknown, and are 0 throughout the report.
    #[cfg_attr(test, schemars(extend("enum" = ["raft", "etcd", "client"])))]
    pub system: String,
    /// Operation types and their weights, as on the command line. Read-only workers add a suffix
    /// such as `+3 readers`.
    pub mix: String,
    /// Number of workers. In a fixed-rate run, this is an upper limit on concurrency.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight.
    pub pipeline: usize,
    /// Number of connections to each node, over which the workers are spread. 0 with `--client`.
    pub connections: usize,
    /// Size of the smallest value in bytes.
    pub value_bytes_min: usize,
    /// Size of the largest value in bytes.
    pub value_bytes_max: usize,
    /// Minimum size of a key in bytes.
    pub key_bytes: usize,
    /// Number of keys. 0 with `--write-once`.
    pub keys: u64,
    /// The key distribution. `once` with `--write-once`.
    pub key_choice: String,
    /// Rate of an open loop in operations per second. `None` for a closed loop.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub rate_per_s: Option<f64>,
    /// The open-loop arrival distribution.
    #[cfg_attr(test, schemars(extend("enum" = ["constant", "poisson", null])))]
    pub arrivals: Option<String>,
    /// The read consistency.
    #[cfg_attr(test, schemars(extend("enum" = ["linearizable", "stale", "unknown"])))]
    pub consistency: String,
    /// The nodes that received the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["leader", "followers", "any", "clients"])))]
    pub read_from: String,
    /// Duration of the warm-up.
    #[serde(rename = "warmup_us", with = "Micros")]
    pub warmup: Duration,
    /// Seed for operation types, keys and values.
    pub seed: u64,
}

impl Load {
    /// The `system` of a workload with client programs.
    pub const CLIENT: &str = "client";

    /// The `key_choice` of a write-once workload.
    pub const ONCE: &str = "once";

    /// Whether client programs sent the requests.
    pub fn has_clients(&self) -> bool {
        self.system == Self::CLIENT
    }

    /// Whether each put had its own key.
    pub fn writes_once(&self) -> bool {
        self.key_choice == Self::ONCE
    }
}
