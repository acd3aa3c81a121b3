//! Validates the `bench` options and builds the run's plan.

use raft_bench::{ArrivalRate, Kind, Mix, Plan, Reads, Shape, Sizes, System, WrittenKeys};
use raft_console::units::{Count, HumanDuration};
use raft_sdk::{Consistency, ReadFrom};

use super::{BenchArguments, ReadConsistency, Readers};
use crate::cli::Failure;
use crate::cli::target::ClusterTarget;

/// The largest payload. The store accepts 8 MiB, including the encoding of the command.
const VALUE_BYTES_MAX: usize = (8 << 20) - 64;

/// Appended values that are read back are short, because a single response contains the whole list.
const LIST_VALUES: Sizes = Sizes { min: 16, max: 16 };

/// Minimum size of a value that identifies its write.
const UNIQUE_VALUE_BYTES_MIN: usize = 16;

/// Maximum in-flight writes per session.
const IN_FLIGHT_MAX: usize = 4096;

/// Default for `--concurrency`.
const DEFAULT_CLIENTS: usize = 10;

/// Limits on scaling up clients for `--rate`: in-flight operations, total value size, and number of
/// client processes.
const RATE_OPERATIONS_MAX: usize = 1000;
const RATE_BYTES_MAX: usize = 256 << 20;
const RATE_PROCESSES_MAX: usize = 100;

/// Default request count without `--requests` or `--duration`.
const DEFAULT_REQUESTS: u64 = 10_000;

/// The default warm-up is 2 % of the duration.
const WARMUP_DIVISOR: u32 = 50;

/// Upper bound on the default warm-up.
const WARMUP_MAX: std::time::Duration = std::time::Duration::from_secs(2);

/// The default warm-up of each step of `--find-rate`.
const STEP_WARMUP: std::time::Duration = std::time::Duration::from_millis(200);

/// The number of built-in clients whose closed loop estimates a system's capacity.
const SATURATING_CLIENTS: u16 = 200;

impl BenchArguments {
    pub(in super::super) fn plan(&self, target: &ClusterTarget) -> Result<Plan, Failure> {
        let usage = |message: &str| Err(Failure::usage(message.to_owned(), None));
        let concurrency = self.concurrency();
        let requests = self.second_number.or(self.requests);
        if concurrency == 0 {
            return usage("--concurrency must be at least 1");
        }
        if self.pipeline > 1 && concurrency * usize::from(self.pipeline) > IN_FLIGHT_MAX {
            return usage(
                "--concurrency times --pipeline must be at most 4096, the per-session limit",
            );
        }
        if requests.is_some_and(|Count(requests)| requests == 0) {
            return usage("--requests must be at least 1");
        }
        if self.keys.0 == 0 {
            return usage("--keys must be at least 1");
        }
        if self.value_size.max > VALUE_BYTES_MAX {
            return usage(&format!("--value-size must be at most {VALUE_BYTES_MAX} bytes"));
        }
        if self.rate.is_some_and(|Count(rate)| rate == 0 || rate > 10_000_000) {
            return usage("--rate must be between 1 and 10 million");
        }

        let bounded = self.duration.is_some() || self.until_faults.is_some();
        let requests = match requests {
            Some(Count(requests)) => Some(requests),
            None => (!bounded).then_some(DEFAULT_REQUESTS),
        };
        let plan = Plan {
            system: self.system,
            concurrency,
            pipeline: usize::from(self.pipeline),
            requests,
            duration: self.duration.map(|duration| duration.0),
            shape: self.shape(),
            reads: self.reads(),
            pace: self.pace(),
            warmup: self.warmup(),
            calibration: self.calibrate.map_or_default(|duration| duration.0),
            operation_timeout: self.op_deadline.0,
            give_up: self.give_up.0,
            faults: self.until_faults,
            gap_min: self.outages_from.0,
            interval: self.interval.0,
            verify: self.verify.then_some(self.wait.0),
            history: self.history.clone(),
            final_reads: self.final_reads,
            events: self.events(target),
            clients: self.client.clone(),
            cluster_name: target.cluster.clone(),
            is_write_only: self.is_write_only(),
            client_log: self.client_log.clone(),
            workers_min: self.autoscales_clients().then_some(DEFAULT_CLIENTS),
            readers: usize::from(self.readers),
            write_once: self.write_once,
            has_deletions: self.deletions,
            has_rests: self.rests,
            written: (!self.keeps_keys()).then(WrittenKeys::default),
            key_set: self.keep_keys.clone().flatten(),
            login: target.login.clone(),
            certificate: target.certificate.clone(),
        };
        self.check(&plan).map_err(|error| Failure::usage(error, None))?;
        Ok(plan)
    }

    /// The options for one step of `--find-rate`. Without a rate, it saturates the system.
    pub(in super::super) fn step(&self, rate: Option<u64>, duration: std::time::Duration) -> Self {
        let saturates = rate.is_none() && !self.uses_external_clients();
        Self {
            rate: rate.map(Count),
            duration: Some(HumanDuration(duration)),
            warmup: self.warmup.or(Some(HumanDuration(STEP_WARMUP))),
            concurrency: self.concurrency.or(saturates.then_some(SATURATING_CLIENTS)),
            ..self.clone()
        }
    }

    /// Whether the rate determines the number of clients. `--readers` requires a fixed number.
    fn autoscales_clients(&self) -> bool {
        self.rate.is_some() && self.first_number.or(self.concurrency).is_none() && self.readers == 0
    }

    fn concurrency(&self) -> usize {
        if !self.autoscales_clients() {
            return self.first_number.or(self.concurrency).map_or(DEFAULT_CLIENTS, usize::from);
        }
        if self.uses_external_clients() {
            return RATE_PROCESSES_MAX;
        }
        let operations = RATE_OPERATIONS_MAX.min(RATE_BYTES_MAX / self.value_size.max.max(1));
        DEFAULT_CLIENTS.max(operations / usize::from(self.pipeline))
    }

    /// Checks that the settings are compatible with each other, and with the expectations.
    fn check(&self, plan: &Plan) -> Result<(), String> {
        if let Some(conflict) = conflict(plan) {
            return Err(conflict.to_owned());
        }
        let is_verified = self.verify || self.write_once || plan.checks_lists();
        match self.expectations.iter().find(|expectation| expectation.needs_verification()) {
            Some(expectation) if !is_verified => {
                Err(format!("--expect {expectation} requires --verify or --write-once"))
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(super) fn shape(&self) -> Shape {
        // `--verify` detects the most anomalies with appends, but `--history` cannot record the
        // resulting lists.
        let prefers_append = self.verify && !self.put && self.history.is_none();
        let fallback = if self.append || prefers_append {
            Kind::Append
        } else if self.propose {
            Kind::Propose
        } else {
            Kind::Put
        };
        let mix = self.mix.clone().unwrap_or_else(|| Mix::only(fallback));
        let is_read_back = self.history.is_some() && !self.is_write_only();
        let is_list = self.uses_external_clients() && mix.has(Kind::Append) && is_read_back;
        Shape {
            mix,
            sizes: if is_list { LIST_VALUES } else { self.value_size },
            keys: self.keys.0,
            choice: self.key_dist,
            key_size: usize::from(self.key_size),
            // A short seed is easier to retype.
            seed: self.seed.unwrap_or_else(|| u64::from(rand::random::<u16>())),
        }
    }

    fn reads(&self) -> Reads {
        let consistency = match self.consistency {
            ReadConsistency::Linearizable => Consistency::Linearizable,
            ReadConsistency::Stale => Consistency::Stale,
        };
        let from = match self.read_from {
            Readers::Leader => ReadFrom::Leader,
            Readers::Follower => ReadFrom::Followers,
            Readers::Any => ReadFrom::Any,
        };
        Reads { consistency, from }
    }

    fn pace(&self) -> Option<ArrivalRate> {
        let Count(rate) = self.rate?;
        #[expect(clippy::cast_precision_loss, reason = "at most 10 million")]
        Some(ArrivalRate { rate: rate as f64, arrivals: self.arrivals })
    }

    fn warmup(&self) -> std::time::Duration {
        match (self.warmup, self.duration) {
            (Some(HumanDuration(warmup)), _) => warmup,
            (None, _) if self.history.is_some() => std::time::Duration::ZERO,
            (None, Some(HumanDuration(duration))) => (duration / WARMUP_DIVISOR).min(WARMUP_MAX),
            (None, None) => std::time::Duration::ZERO,
        }
    }
}

/// The first reason why the plan's settings are incompatible, if there is one.
fn conflict(plan: &Plan) -> Option<&'static str> {
    let mix = &plan.shape.mix;
    let is_only = |kind| mix.kinds().all(|other| other == kind);
    let has_clients = !plan.clients.is_empty();
    let has_lists = mix.has(Kind::Append) || mix.has(Kind::Propose);
    let has_keys = mix.has(Kind::Put) || mix.has(Kind::Cas);
    let has_history = plan.history.is_some();
    let is_verified = plan.verify.is_some();
    let is_etcd = plan.system == System::Etcd;
    let needs_unique_values = has_history || (is_verified && has_keys);

    let conflict = if plan.clients.iter().any(|command| command.trim().is_empty()) {
        "--client needs a command"
    } else if has_clients && is_verified {
        "--verify does not support --client: use --write-once, or --append with --history"
    } else if has_clients && has_lists && !is_only(Kind::Append) {
        "--client supports either put, get and cas, or only append"
    } else if has_clients && mix.has(Kind::Cas) && !mix.has(Kind::Put) {
        "with --client, cas needs put in --mix, because a cas cannot create a key"
    } else if plan.write_once && !is_only(Kind::Put) {
        "--write-once supports only put"
    } else if plan.readers > 0 && has_lists {
        "--readers supports only put, get and cas"
    } else if plan.readers > 0 && plan.readers >= plan.concurrency {
        "--readers must be less than --concurrency"
    } else if is_etcd && is_verified {
        "--verify does not support etcd, because etcd has no sessions; use --write-once"
    } else if is_etcd && mix.has(Kind::Append) {
        "etcd supports put, get and cas, but not append"
    } else if is_etcd && mix.has(Kind::Propose) {
        "etcd supports put, get and cas, but not propose"
    } else if is_etcd && plan.pipeline > 1 {
        "etcd supports put, get and cas, but not --pipeline"
    } else if is_verified && mix.has(Kind::Propose) {
        "--verify does not support propose, because the store keeps nothing that could be read back"
    } else if is_verified && mix.has(Kind::Append) && has_keys {
        "--verify supports either append, or put and cas, but not both in one run"
    } else if has_history && has_lists && !has_clients {
        "--history supports only put, get and cas"
    } else if has_history && !plan.warmup.is_zero() {
        "--history needs a run without --warmup, because it records every operation"
    } else if needs_unique_values && plan.shape.sizes.min < UNIQUE_VALUE_BYTES_MIN {
        "--verify and --history need values of at least 16 bytes, to distinguish them"
    } else {
        return None;
    };
    Some(conflict)
}
