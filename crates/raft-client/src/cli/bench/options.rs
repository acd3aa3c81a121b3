//! The command line options of `bench`.

mod foreign;
mod plan;

use std::path::PathBuf;

use chaos_files::foreign::ForeignCluster;
use clap::ValueEnum;
use raft_bench::{Arrivals, KeyChoice, Mix, Plan, SMALL_VALUE_BYTES_MAX, Sizes, System};
use raft_config::discovery;
use raft_console::units::{Count, HumanDuration};
use raft_sdk::{ClientError, Failed, FaultCause, FaultKind, Options};

use super::super::failure::reached_other_service;
use super::super::target::ClusterTarget;
use super::super::{Failure, parse_timeout};
use super::baselines::Baselines;
use super::explain::Topic;
use super::report::expect::Expectation;

/// Default connections per node for large values. More do not increase throughput.
const LARGE_VALUE_CONNECTIONS: usize = 4;

const DEFAULT_VALUES: Sizes = Sizes { min: 128, max: 128 };
const DEFAULT_ATTEMPT_TIMEOUT: HumanDuration = HumanDuration(std::time::Duration::from_secs(1));

/// etcd's default client address.
const ETCD_ENDPOINT: &str = "127.0.0.1:2379";

/// The headings of `--help`. `-h` shows only the options without a heading.
const LOAD: &str = "Workload";
const DATA: &str = "Requests, keys and values";
const LIMITS: &str = "Timeouts";
const CHECKS: &str = "Checks and comparisons";
const REPORT: &str = "Report and files";

#[derive(Clone, Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(override_usage = "raft-client bench [CONCURRENCY REQUESTS] [OPTIONS] | COMMAND")]
#[expect(clippy::struct_excessive_bools, reason = "each is a command-line flag")]
pub(crate) struct BenchArguments {
    #[command(subcommand)]
    pub(super) command: Option<BenchCommand>,

    /// The third-party cluster that `chaos-ctl` runs, if it is the target.
    #[arg(skip)]
    foreign: Option<ForeignCluster>,

    /// The same as --concurrency
    #[arg(conflicts_with = "concurrency", requires = "second_number", hide = true)]
    #[arg(value_name = "CONCURRENCY", value_parser = first_number)]
    first_number: Option<u16>,

    /// The same as --requests
    #[arg(conflicts_with = "requests", hide = true, value_name = "REQUESTS")]
    second_number: Option<Count>,

    /// Number of concurrent clients [default: 10]
    ///
    /// Each client has one request in flight. With --rate, clients are by default added as needed,
    /// up to 1000 clients or 256 MiB of in-flight values. With --client, the limit is 100
    /// processes.
    #[arg(short, long, value_name = "N")]
    concurrency: Option<u16>,

    /// Number of requests, such as 10k [default: 10000]
    ///
    /// With --duration or --until-faults, the default is unlimited.
    #[arg(short = 'n', long, value_name = "N")]
    requests: Option<Count>,

    /// Run for this long, such as 30s or 2m
    ///
    /// In-flight and overdue requests then have 2 s to finish, or more on a slow cluster. With
    /// --requests, the run stops at whichever limit it reaches first.
    #[arg(short = 'z', long, value_name = "TIME", value_parser = parse_timeout)]
    pub(super) duration: Option<HumanDuration>,

    /// Requests per second [default: as many as possible]
    ///
    /// Requests are sent at this rate regardless of cluster latency (open loop), and latency is
    /// measured from each request's scheduled send time. If the clients cannot keep up, requests
    /// are dropped and counted. Without --rate, each client waits for a response before sending its
    /// next request.
    #[arg(short, long, value_name = "N")]
    rate: Option<Count>,

    /// Find the highest rate that meets --expect
    ///
    /// Tries several rates for 2 s each, and confirms the result in a run of 15 s, or of
    /// --duration. Prints the latency at each rate. Exits with code 6 if no rate meets the limits.
    #[arg(long, requires = "expectations", conflicts_with_all = ["rate", "requests", "first_number",
        "until_faults", "verify", "read_back", "save", "against", "tui", "out", "details"])]
    pub(super) find_rate: bool,

    /// Request mix, such as put=8,get=2 [default: put]
    ///
    /// The request types are put, get, cas, append and propose, each with an optional weight.
    #[arg(long, value_name = "TYPES", group = "workload")]
    mix: Option<Mix>,

    /// Read all writes back and report lost writes
    ///
    /// Also detects duplicate writes and validates the result of each get. The --keys are split
    /// evenly between the clients. The default --mix becomes append, which detects the most
    /// anomalies.
    #[arg(long)]
    verify: bool,

    /// Print the full report: failovers, percentiles, charts
    #[arg(long)]
    details: bool,

    /// The system to benchmark. For etcd, pass the addresses with --endpoints [default:
    /// 127.0.0.1:2379], and credentials with --cert and --user.
    #[arg(long, default_value = "raft", value_name = "SYSTEM")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    system: System,

    /// Benchmark any system through this shell command, which serves requests as JSON lines. Repeat
    /// it for each node. Each client runs one process, and the commands are assigned round-robin.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["system", "pipeline", "connections",
        "until_faults", "propose", "consistency", "read_from", "attempt_timeout",
        "calibrate"])]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    client: Vec<String>,

    /// Append the clients' standard error to this file.
    #[arg(long, value_name = "FILE", requires = "client", conflicts_with = "system")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    client_log: Option<PathBuf>,

    /// Number of clients that only read, counted towards --concurrency. They keep sending their
    /// share of --rate while writes are stalled.
    #[arg(long, default_value_t = 0, value_name = "N", conflicts_with = "verify")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    readers: u16,

    /// For chaos-ctl: periodically pause all clients except the readers.
    #[arg(long, hide = true, requires = "rate")]
    rests: bool,

    /// In-flight operations per client. Above 1, writes over 4 KiB are also multiplexed on shared
    /// streams. Smaller writes always are.
    #[arg(long, default_value_t = 1, value_name = "N",
        value_parser = clap::value_parser!(u16).range(1..=4096))]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    pipeline: u16,

    /// Spread the clients evenly over this many connections per node. If equal to -c, each client
    /// has its own [default: 1, or 4 for values above 16 KiB].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    connections: Option<u16>,

    /// Distribution of arrival times for --rate.
    #[arg(long, default_value = "constant", value_name = "MODE", requires = "rate")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    arrivals: Arrivals,

    /// Stop one second after the Nth leader or term change.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    until_faults: Option<u64>,

    /// Warm up for this long before measuring [default: 2% of --duration, at most 2 s; none without
    /// --duration].
    #[arg(short, long, value_name = "TIME")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    warmup: Option<HumanDuration>,

    /// Seed for request types, keys and values [default: random, shown by --details].
    #[arg(long, value_name = "N")]
    #[arg(help_heading = LOAD, hide_short_help = true)]
    seed: Option<u64>,

    /// Same as --mix put.
    #[arg(long, group = "workload")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    put: bool,

    /// Same as --mix append: each write appends to a list, so every write is observable.
    #[arg(long, group = "workload")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    append: bool,

    /// Same as --mix propose: log entries that the store does not interpret.
    #[arg(long, group = "workload", conflicts_with = "verify")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    propose: bool,

    /// Size of each value in bytes, for example 128, 4k or 1MiB, or a random size in a range, for
    /// example 64-1024.
    #[arg(long, default_value_t = DEFAULT_VALUES, value_name = "SIZE")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    value_size: Sizes,

    /// Minimum size of each key in bytes.
    #[arg(long, default_value_t = 16, value_name = "BYTES",
        value_parser = clap::value_parser!(u16).range(1..=1024))]
    #[arg(help_heading = DATA, hide_short_help = true)]
    key_size: u16,

    /// Number of distinct keys. A read-only run writes them first.
    #[arg(long, default_value = "10k", value_name = "N")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    keys: Count,

    /// Key distribution: uniform, zipf, zipf:EXPONENT, or seq for sequential.
    #[arg(long, default_value = "uniform", value_name = "MODE")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    key_dist: KeyChoice,

    /// Keep the keys instead of deleting them after the run. Runs with the same NAME share the keys
    /// under bench/NAME/, and overwrite them.
    #[arg(long, value_name = "NAME", require_equals = true, value_parser = key_set_name)]
    #[arg(help_heading = DATA, hide_short_help = true)]
    #[expect(clippy::option_option, reason = "clap's type for an option with an optional value")]
    keep_keys: Option<Option<String>>,

    /// Delete the keys after the run, which is the default.
    #[arg(long, hide = true, conflicts_with = "keep_keys")]
    clean: bool,

    /// Consistency level for gets.
    #[arg(long, default_value = "linearizable", value_name = "MODE")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    consistency: ReadConsistency,

    /// Nodes that serve gets. Any node can serve linearizable reads.
    #[arg(long, default_value = "leader", value_name = "NODES")]
    #[arg(help_heading = DATA, hide_short_help = true)]
    read_from: Readers,

    /// Timeout for each attempt.
    #[arg(short = 't', long, default_value_t = DEFAULT_ATTEMPT_TIMEOUT, value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = LIMITS, hide_short_help = true)]
    attempt_timeout: HumanDuration,

    /// Deadline for an operation, including retries. With --rate, an operation is dropped and
    /// counted if it is still unsent this long after its scheduled send time.
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = LIMITS, hide_short_help = true)]
    op_deadline: HumanDuration,

    /// Abort the run if no request is acknowledged for this long.
    #[arg(long, default_value = "1m", value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = LIMITS, hide_short_help = true)]
    give_up: HumanDuration,

    /// Timeout for finding the cluster, and for each request before or after the run.
    #[arg(long, default_value = "10s", value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = LIMITS, hide_short_help = true)]
    wait: HumanDuration,

    /// Exit with code 6 if the run fails this assertion, for example p95<50ms, get.p99.9<=5ms,
    /// unavail<2s, errors<0.1%, lost=0 or ops>5000. Can be repeated.
    #[arg(long = "expect", value_name = "EXPR")]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    pub(super) expectations: Vec<Expectation>,

    /// Save the results as a named baseline, for --against.
    #[arg(long, value_name = "NAME", value_parser = baseline_name)]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    save: Option<String>,

    /// Compare with a saved baseline, or with the run in a directory. Exits with code 6 if a
    /// metric regresses by more than --noise.
    #[arg(long, value_name = "NAME|FILE")]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    against: Option<String>,

    /// Noise threshold: ignore differences below this percentage of the lower value.
    #[arg(long, default_value = "50%", value_name = "PERCENT", value_parser = percent)]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    noise: f64,

    /// Write each value to a unique key, then read all acknowledged keys back and report lost
    /// writes. Unlike --verify, this works with any system.
    #[arg(long, group = "read_back", conflicts_with_all = ["verify", "history", "readers"])]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    write_once: bool,

    /// For chaos-ctl: delete some of these keys again, and check that they stay absent.
    #[arg(long, hide = true, requires = "write_once")]
    deletions: bool,

    /// Record every operation in this file, as JSON lines for lin-check. Supports put, get and cas,
    /// and append with --client. With --verify, each client still uses its own keys.
    #[arg(long, group = "read_back", value_name = "FILE")]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    history: Option<PathBuf>,

    /// With --history: read every key after the run, so that the history captures the effect of the
    /// last writes. With --write-once: query every node, counting each missing key as a read
    /// anomaly.
    #[arg(long, requires = "read_back")]
    #[arg(help_heading = CHECKS, hide_short_help = true)]
    final_reads: bool,

    /// Show live results in a full-screen view.
    #[arg(long)]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    tui: bool,

    /// Minimum gap to report as an outage. The gap must also be at least 20 times the typical
    /// interval between writes. Only outages count for `unavail` and for the corrected latencies.
    #[arg(long, default_value = "100ms", value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    outages_from: HumanDuration,

    /// Before the run, send empty requests to the leader for this long to measure network latency,
    /// shown by --details [default: 1s, if given without a value].
    #[arg(long, value_name = "TIME", num_args = 0..=1, default_missing_value = "1s",
        value_parser = parse_timeout)]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    calibrate: Option<HumanDuration>,

    /// Sampling interval for intervals.csv.
    #[arg(long, default_value = "1s", value_name = "TIME", value_parser = parse_timeout)]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    interval: HumanDuration,

    /// Output directory for bench.json, intervals.csv, events.jsonl, and an .hlog and an .hgrm file
    /// per operation type. Files from an older run are overwritten [default: a new directory in
    /// .raft/NAME/bench, or else in .raft/other-clusters/bench].
    #[arg(long, value_name = "DIR", conflicts_with = "no_files")]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    out: Option<PathBuf>,

    /// Do not write any files.
    #[arg(long)]
    #[arg(help_heading = REPORT, hide_short_help = true)]
    no_files: bool,
}

/// Subcommands that do not run a benchmark.
#[derive(Clone, Debug, clap::Subcommand)]
pub(super) enum BenchCommand {
    /// Compare two runs, by default the last two
    ///
    /// Exits with code 6 if the second run is worse by more than --noise.
    Compare {
        /// The first run: its directory, its bench.json, or the name from --save.
        #[arg(requires = "after")]
        before: Option<String>,
        /// The second run.
        after: Option<String>,
        /// Noise threshold: ignore differences below this percentage of the lower value.
        #[arg(long, default_value = "50%", value_name = "PERCENT", value_parser = percent)]
        noise: f64,
    },
    /// Explain the terms used in the report.
    Explain {
        /// The topic [default: all topics].
        #[arg(value_enum)]
        topic: Option<Topic>,
    },
}

/// Converts a percentage to a fraction of 1.
fn percent(text: &str) -> Result<f64, String> {
    let number = text.strip_suffix('%').unwrap_or(text).trim().parse().ok();
    let part = number.filter(|number: &f64| (0.0..=1000.0).contains(number));
    part.map(|number| number / 100.0)
        .ok_or_else(|| "expected a percentage, for example 3%".to_owned())
}

/// Accepts only names that are valid file names on every system.
fn baseline_name(text: &str) -> Result<String, String> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    if text.is_empty() || text.starts_with('.') || !text.chars().all(is_allowed) {
        return Err(
            "use only letters, digits, -, _ and dots, and do not start with a dot".to_owned()
        );
    }
    Ok(text.to_owned())
}

/// Accepts only the characters that the keys of client programs may contain.
fn key_set_name(text: &str) -> Result<String, &'static str> {
    if text.is_empty() || !text.chars().all(|letter| letter.is_ascii_alphanumeric()) {
        return Err("use only letters and digits");
    }
    Ok(text.to_owned())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ReadConsistency {
    /// Every write that was acknowledged before the read is visible.
    Linearizable,
    /// Read a node's local state, which may be stale.
    Stale,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Readers {
    /// The leader.
    Leader,
    /// Any node except the leader.
    Follower,
    /// Any node.
    Any,
}

fn etcd_hint(failed: &Failed) -> &'static str {
    let has = |cause| failed.reasons.have_cause(cause);
    let is_rejected = failed.reasons.iter().any(|(_, fault)| fault.kind == FaultKind::Rejected);
    if has(FaultCause::Certificate) || has(FaultCause::UntrustedNode) {
        "--cert enables TLS. The file must contain etcdctl's --cert, --key and --cacert, in that \
         order. If etcd does not require client certificates, the CA certificate is enough"
    } else if has(FaultCause::OtherName) {
        "all --endpoints must belong to the same cluster"
    } else if is_rejected {
        "specify the correct user with --user, and the password with --password-file or \
         RAFT_PASSWORD"
    } else {
        "check that --endpoints lists etcd's addresses [default: 127.0.0.1:2379], that --cert is \
         given only if etcd uses TLS, and that etcd has a leader: `etcdctl --endpoints \
         HOST:PORT,... endpoint status`"
    }
}

fn is_out_of_descriptors(failed: &Failed) -> bool {
    let text = std::io::Error::from(nix::errno::Errno::EMFILE).to_string();
    failed.reasons.iter().any(|(_, fault)| fault.detail.contains(&text))
}

fn first_number(word: &str) -> Result<u16, &'static str> {
    word.parse().or(Err("expected a `bench` subcommand or a number up to 65535"))
}

impl BenchArguments {
    /// Where this run's files and the baselines are stored.
    pub(super) fn baselines(&self, target: &ClusterTarget) -> Baselines<'_> {
        let run_dir = self.events(target).and_then(|events| Some(events.parent()?.to_owned()));
        let home = run_dir.or_else(|| target.spec.as_ref().map(discovery::home));
        Baselines {
            home,
            out: self.out.as_deref(),
            no_files: self.no_files,
            save: self.save.as_deref(),
            against: self.against.as_deref(),
            noise: self.noise,
            expectations: &self.expectations,
            has_details: self.details,
        }
    }

    /// Converts an error. If the target is etcd, the hint is about etcd.
    pub(super) fn to_failure(&self, error: ClientError) -> Failure {
        match &error {
            ClientError::Failed(failed) if is_out_of_descriptors(failed) => {
                Failure::from(error).with_final_hint("raise `ulimit -n`, or lower --connections")
            }
            ClientError::Failed(failed) if self.targets_etcd() => {
                let hint = etcd_hint(failed);
                Failure::from(error).with_final_hint(hint)
            }
            ClientError::Failed(failed) if reached_other_service(&failed.reasons) => {
                let hint = "use the node's client port, such as 7101, or --system etcd for etcd";
                Failure::from(error).with_final_hint(hint)
            }
            _ => error.into(),
        }
    }

    /// Whether the target is etcd, to which the cluster file's certificates do not apply.
    pub(crate) fn targets_etcd(&self) -> bool {
        self.system == System::Etcd
    }

    /// Whether external client processes send the requests, so that no cluster is required.
    pub(crate) fn uses_external_clients(&self) -> bool {
        !self.client.is_empty()
    }

    pub(super) fn keeps_keys(&self) -> bool {
        self.keep_keys.is_some()
    }

    pub(super) fn tui(&self) -> bool {
        self.tui
    }

    /// Length of the intervals over which latencies are aggregated.
    pub(super) fn interval(&self) -> std::time::Duration {
        self.interval.0
    }

    pub(super) fn wait(&self) -> std::time::Duration {
        self.wait.0
    }

    /// The client options for this workload.
    pub(super) fn options(&self, target: &ClusterTarget, plan: &Plan) -> Options {
        let is_small = plan.shape.sizes.max <= SMALL_VALUE_BYTES_MAX;
        let default = if is_small { 1 } else { LARGE_VALUE_CONNECTIONS };
        let connections = self.connections.map_or(default, usize::from);
        Options {
            endpoints: self.endpoints(target),
            connections: connections.min(plan.concurrency),
            pipelined: plan.pipeline > 1,
            attempt_timeout: self.attempt_timeout.0,
            operation_timeout: self.op_deadline.0,
            ..target.options()
        }
    }

    /// The path of the `chaos-ctl` event log, which records the faults injected into the target.
    fn events(&self, target: &ClusterTarget) -> Option<PathBuf> {
        let is_supervised = self.system == System::Raft || self.foreign.is_some();
        target.events.clone().filter(|_| is_supervised)
    }

    /// The target's addresses. The cluster file does not list etcd's.
    pub(super) fn endpoints(&self, target: &ClusterTarget) -> Vec<String> {
        if let Some(foreign) = &self.foreign {
            return foreign.addresses.clone();
        }
        let is_from_cluster_file = target.cluster.is_some();
        match self.system {
            System::Etcd if target.is_default || is_from_cluster_file => {
                vec![ETCD_ENDPOINT.to_owned()]
            }
            System::Etcd | System::Raft => target.options().endpoints,
        }
    }
}
