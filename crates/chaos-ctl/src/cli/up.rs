//! `chaos-ctl up` runs a cluster in the foreground or in the background, with or without random
//! faults.

mod detach;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueEnum};
use raft_config::ClusterSpec;
use raft_console::units::{DurationRange, HumanDuration};

use super::cluster_args::{ClusterArgs, SLOW_NAME, check_system, cluster_name, create_cluster};
use super::ready_text::{ReadyBanner, relative_path};
use super::system_args::name_and_value;
use crate::dashboard::{Dashboard, DashboardAddress, RunKind};
use crate::events::{Format, HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::faults::capabilities::Capabilities;
use crate::output::{TextWidth, invoked_name};
use crate::plan::{Fault, Kill, Pause, RandomFaults, Target, down_max};
use crate::process::binaries::exe_dir;
use crate::process::run_dir::RunDir;
use crate::supervisor::certificates::enable_tls;
use crate::supervisor::cluster::ClusterSetup;
use crate::supervisor::{COMPARE_TIMEOUT, EndReason, FaultTimer, ReadyNodes, Recovery, Supervisor};
use crate::system::{System, SystemFile};

/// The headings in `--help`.
const RANDOM: &str = "Random faults";
const SETUP: &str = "Node setup";

/// The timing of the slow-motion cluster. A node drops a connection after 2 s without a response,
/// so the round-trip delay must be shorter than that.
const SLOW_TIMING: &str = "raft: {heartbeat: 2s, election_timeout: 8-16s, fast_failover: false}\n";
const SLOW_DELAY: Duration = Duration::from_millis(800);
const SLOW_READY_TIMEOUT: Duration = Duration::from_mins(2);

/// The value of `$SNAPSHOT_ENTRIES`. It is etcd's default.
const SNAPSHOT_ENTRIES: u64 = 100_000;

/// Start a cluster and run it until Ctrl-C
///
/// Without a cluster file, the command creates a cluster of three nodes in .raft/local. With
/// --kill-interval, it kills random nodes.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a command-line flag")]
pub(super) struct UpArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// What to run: raft, etcd or a file
    ///
    /// Another system's cluster is stored in .raft/NAME, where NAME is the system's name.
    #[arg(long, value_name = "SYSTEM", default_value = "raft",
          conflicts_with_all = ["config", "port_offset", "slow"])]
    system: String,
    /// Override a system file setting; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value, hide_short_help = true)]
    set: Vec<(String, String)>,
    /// Create a cluster of N nodes, without a cluster file
    ///
    /// The cluster is stored in .raft/NAME, and uses free ports.
    #[arg(long, value_name = "N", conflicts_with_all = ["config", "port_offset"],
          value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: Option<u16>,
    /// The name of the created cluster [default: local, or the system's name]
    #[arg(long, value_name = "NAME", conflicts_with_all = ["config", "port_offset"],
          value_parser = cluster_name, hide_short_help = true)]
    name: Option<String>,
    /// Stop the cluster after this duration
    ///
    /// The command first heals all faults, waits until the cluster is healthy, and compares the
    /// nodes.
    #[arg(long, value_name = "TIME")]
    duration: Option<HumanDuration>,
    /// Serve a live dashboard
    ///
    /// The dashboard can also inject faults. It does not work with --detach. ADDR is a port, or an
    /// address such as 0.0.0.0:8080 for a container [default: a free port on loopback].
    #[arg(long, value_name = "ADDR", num_args = 0..=1, require_equals = true,
          default_missing_value = "127.0.0.1:0", conflicts_with = "detach")]
    dashboard: Option<DashboardAddress>,
    /// Show Raft in slow motion in a browser
    ///
    /// The command creates a cluster in .raft/slow-motion, with a message delay of 0.8 s and
    /// election timeouts of 8 to 16 s. The dashboard shows its messages, logs and timers, and lets
    /// you write individual keys.
    #[arg(long, conflicts_with_all = ["config", "port_offset", "name", "tls", "detach"])]
    slow: bool,
    #[command(flatten)]
    daemon: BackgroundArgs,
    /// Print the events as JSON, one object per line
    #[arg(long, hide_short_help = true)]
    json: bool,
    /// Kill a node at this interval, such as 15-30s
    ///
    /// Only time during which the cluster is healthy counts towards the interval.
    #[arg(long, value_name = "RANGE", help_heading = RANDOM)]
    kill_interval: Option<DurationRange>,
    /// The nodes to target
    #[arg(long, value_name = "ROLE", value_enum, default_value = "any",
          help_heading = RANDOM)]
    kill_target: Role,
    /// The fault types, separated by commas
    #[arg(long, value_enum, value_delimiter = ',', requires = "kill_interval",
          default_value = "kill", hide_short_help = true, help_heading = RANDOM)]
    faults: Vec<RandomFault>,
    /// The maximum number of faults
    #[arg(long, value_name = "N", requires = "kill_interval",
          value_parser = clap::value_parser!(u64).range(1..), hide_short_help = true,
          help_heading = RANDOM)]
    max_faults: Option<u64>,
    /// How long a node stays down or paused
    #[arg(long, value_name = "RANGE", default_value = "1-5s", hide_short_help = true,
          help_heading = RANDOM)]
    downtime: DurationRange,
    /// The delay before the first fault
    #[arg(long, value_name = "TIME", requires = "kill_interval", hide_short_help = true,
          help_heading = RANDOM)]
    first: Option<HumanDuration>,
    /// The random seed; the same seed reproduces the same fault schedule
    #[arg(long, value_name = "N", requires = "kill_interval", hide_short_help = true,
          help_heading = RANDOM)]
    seed: Option<u64>,
    /// Wipe the data directories before starting
    ///
    /// The command fails if one of them is in use, belongs to another cluster, or has other files.
    /// With --system, all files in a node's directory count as that node's.
    #[arg(long, help_heading = SETUP)]
    fresh: bool,
    /// Allow `partition`, `link`, `power-loss` and `disk`
    ///
    /// Routes all peer traffic through proxies and gives each node a simulated disk.
    #[arg(long, help_heading = SETUP)]
    lab: bool,
    /// Generate any missing certificates and use TLS for all connections
    #[arg(long, hide_short_help = true, help_heading = SETUP)]
    tls: bool,
    /// The server binary
    #[arg(long, value_name = "PATH", hide_short_help = true, help_heading = SETUP)]
    bin: Option<PathBuf>,
}

/// The nodes that a fault may target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Role {
    /// Any node.
    Any,
    /// The current leader.
    Leader,
    /// Any node except the leader.
    Follower,
}

/// A fault type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum RandomFault {
    /// SIGKILL; the node is restarted after the downtime.
    Kill,
    /// SIGSTOP; the node is resumed after the downtime.
    Pause,
}

/// Options for running in the background.
#[derive(Debug, Args)]
struct BackgroundArgs {
    /// Run in the background, until `chaos-ctl down`
    #[arg(short, long)]
    detach: bool,
    /// With --detach: return when the cluster is ready
    #[arg(long, requires = "detach")]
    wait: bool,
    /// Set by --detach for the background process
    #[arg(long, hide = true)]
    background: bool,
}

impl UpArgs {
    /// Whether the command runs proxies or a dashboard, which need a second thread.
    pub(super) fn needs_thread(&self) -> bool {
        self.lab || self.page_address().is_some()
    }

    fn page_address(&self) -> Option<DashboardAddress> {
        self.dashboard.or(self.slow.then(DashboardAddress::default))
    }

    fn creates_cluster(&self, system: &SystemFile) -> Result<bool, Failure> {
        Ok(self.slow
            || self.nodes.is_some()
            || self.name.is_some()
            || !system.is_default()
            || self.cluster.has_no_file()?)
    }

    fn config(&self, system: &SystemFile) -> Result<ClusterSpec, Failure> {
        if let Some(reason) = system.adapter().tls_unsupported_reason().filter(|_| self.tls) {
            return Err(Failure::usage(reason));
        }
        let mut config = if self.slow {
            let mut config =
                create_cluster(system, self.nodes, Some(SLOW_NAME), self.fresh, SLOW_TIMING)?;
            config.runner.ready_timeout = SLOW_READY_TIMEOUT;
            config
        } else if self.creates_cluster(system)? {
            let name = self.name.as_ref().or((!system.is_default()).then_some(&system.name));
            let nodes = self.nodes.or(system.nodes);
            create_cluster(system, nodes, name.map(String::as_str), self.fresh, "")?
        } else {
            let config = self.cluster.load_to_start()?;
            check_system(&config, system)?;
            config
        };
        if let Some(timeout) = system.custom_timeout() {
            config.runner.ready_timeout = timeout;
            config.runner.stop_grace = timeout;
        }
        if self.tls { enable_tls(&config, self.bin.as_deref(), 0) } else { Ok(config) }
    }

    /// Assigns the cluster's directories and ports to the system.
    fn place(&self, file: SystemFile, config: &ClusterSpec) -> Result<System, Failure> {
        let mut system = System::new(file, config, self.bin.as_deref())?;
        system.snapshot_entries = SNAPSHOT_ENTRIES;
        if has_data(config) && !self.fresh {
            system.first_smoke_test = rand::random_range(2..1000);
        }
        Ok(system)
    }

    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let file = SystemFile::load(&self.system, &self.set)?;
        if self.kill_target != Role::Any && !file.reports_leader() {
            let message = "--kill-target needs a client that supports `status`";
            return Err(Failure::usage(message));
        }
        let config = self.config(&file)?;
        let system = self.place(file, &config)?;
        if self.daemon.detach && !self.daemon.background {
            return self.detach(&config, &system).await;
        }
        self.supervise(config, system).await
    }

    async fn supervise(&self, config: ClusterSpec, system: System) -> Result<ProgramExit, Failure> {
        let random = self.random_faults(&config)?;
        let warnings = config.warnings();
        let data = self.describe_data(&config);
        let capabilities = self.capabilities(&config, system.clone()).await?;

        let port_hint = if self.creates_cluster(&system.file)? {
            "create another cluster with --name, which picks free ports"
        } else {
            "change cluster.base_port in the cluster file, or use other ports with --port-offset 1000"
        };
        let setup = ClusterSetup {
            bin: self.bin.clone().or_else(|| system.file.custom_server()),
            fresh: self.fresh,
            extra: capabilities.extra.clone(),
            port_hint,
            will_kill_leader: random.as_ref().map(|_| self.will_kill_leader()),
            system,
        };
        let kind = if self.slow { RunKind::SlowMotion } else { RunKind::Cluster };
        let dashboard = match self.page_address() {
            Some(address) => Some(Dashboard::open(address, kind).await?),
            None => None,
        };
        let format = if self.json { Format::Json } else { Format::Text };
        let supervisor = Supervisor::prepare(config, &setup, format).await?;
        let mut faults = FaultInjector::new(supervisor, capabilities);
        if let Some(dashboard) = &dashboard {
            let name = faults.supervisor.cluster().config().name.clone();
            dashboard.feed().attach(&name, &mut faults);
            dashboard.announce(!self.json);
        }
        if self.slow {
            faults.delay_links(SLOW_DELAY).await?;
        }
        faults.accept_commands();

        let supervisor = &mut faults.supervisor;
        for warning in warnings {
            let warning = format!("warning  {warning}");
            supervisor.journal().print_text(&TextWidth::of_stdout().fold(&warning, 9));
        }
        if self.slow {
            supervisor.journal().print_text("the first election starts within 16 s");
        }
        let seed = random.as_ref().map(|random| random.seed);
        // Without planned faults, the cluster only has to be usable, so a quorum is enough. Fault
        // injection needs a healthy cluster. In the foreground, the user immediately sees that a
        // node has exited.
        let readiness = match (random.is_none() && self.duration.is_none(), self.daemon.background)
        {
            (false, _) => ReadyNodes::All,
            (true, false) => ReadyNodes::AllRunning,
            (true, true) => ReadyNodes::Majority,
        };
        let took = supervisor.start(seed, readiness).await?;
        if let Err(failure) = faults.capabilities.settle_disks() {
            supervisor.stop("the disks could not be prepared").await?;
            return Err(failure);
        }
        let banner = self.banner(supervisor, random.as_ref(), data, took, TextWidth::of_stdout());
        supervisor.journal().print_text(&banner);

        let duration = self.duration.map(|duration| duration.0);
        if let Some(random) = random {
            supervisor.fault_timer = FaultTimer::new(random, duration);
        }
        let end_reason = faults.drive_for(duration).await?;
        let code = finish(&mut faults, end_reason, dashboard.as_ref()).await;
        if let Some(dashboard) = dashboard {
            dashboard.shutdown().await;
        }
        code
    }

    /// Prepares proxies and simulated disks, if `--lab` or `--slow` needs them.
    async fn capabilities(
        &self,
        config: &ClusterSpec,
        system: System,
    ) -> Result<Capabilities, Failure> {
        if !self.lab && !self.slow {
            return Ok(Capabilities::without_faults(system));
        }
        let run_dir = RunDir::for_cluster(config);
        // If another process is running this cluster, fail before replacing its simulated disks.
        drop(run_dir.lock()?);
        let seed = rand::random();
        Capabilities::for_commands(config, system, seed, run_dir.dir()).await
    }

    /// The random faults. Chooses a seed if the user gave none.
    fn random_faults(&self, config: &ClusterSpec) -> Result<Option<RandomFaults>, Failure> {
        let Some(interval) = self.kill_interval else {
            return Ok(None);
        };
        let voters = config.voters().len();
        if down_max(voters) == 0 {
            let message = format!("a {voters}-node cluster cannot tolerate a node failure");
            return Err(Failure::usage(message).hint("--kill-interval needs three nodes or more"));
        }
        let seed = self.seed.unwrap_or_else(|| rand::random_range(1..1_000_000));
        let target = match self.kill_target {
            Role::Any => Target::Any,
            Role::Leader => Target::Leader,
            Role::Follower => Target::Follower,
        };
        let fault = |kind: &RandomFault| {
            let target = target.clone().into();
            let duration = self.downtime;
            match kind {
                RandomFault::Kill => Fault::Kill(Kill { target, downtime: duration }),
                RandomFault::Pause => Fault::Pause(Pause { target, duration }),
            }
        };
        let faults = self.faults.iter().map(fault).collect();
        let mut random = RandomFaults::new(seed, interval, faults);
        random.first = self.first.map(|first| first.0);
        random.count_max = self.max_faults;
        Ok(Some(random))
    }

    /// Whether the random faults are certain to kill a leader eventually.
    fn will_kill_leader(&self) -> bool {
        let is_endless = self.max_faults.is_none() && self.duration.is_none();
        is_endless && self.kill_target != Role::Follower && self.faults.contains(&RandomFault::Kill)
    }

    /// Describes the nodes' existing data. Must be called before the nodes start.
    fn describe_data(&self, config: &ClusterSpec) -> &'static str {
        if self.fresh {
            "empty data directories"
        } else if has_data(config) {
            "data from earlier runs"
        } else {
            "no data yet"
        }
    }

    /// The banner shown once the cluster is ready. `data` describes the nodes' data, and `took` is
    /// the startup time.
    fn banner(
        &self,
        supervisor: &Supervisor,
        random: Option<&RandomFaults>,
        data: &str,
        took: Duration,
        width: TextWidth,
    ) -> String {
        let cluster = supervisor.cluster();
        let config = cluster.config();
        let pid = |id| Some((id, cluster.pid(id)?));
        let is_default = exe_dir().is_some_and(|dir| cluster.program() == dir.join("raft-server"));
        let details = if is_default {
            data.to_owned()
        } else {
            format!("{data}, {}", relative_path(cluster.program()))
        };
        let ready = ReadyBanner {
            config,
            system: cluster.system(),
            leader: supervisor.leader().map(|(id, term)| (id.0, supervisor.reported_term(term))),
            took,
            details,
            pids: config.nodes.iter().filter_map(|node| pid(node.id)).collect(),
            binary: invoked_name(),
            suggested_command: self.suggested_command(cluster.system()),
        };
        let random = random.map(|random| self.describe_faults(random, config.voters().len()));
        let end = (!self.daemon.background).then(|| "Press Ctrl-C to stop the cluster.".to_owned());
        let details = random.into_iter().chain(end).map(|line| width.fold(&line, 8) + "\n");
        format!("{}\n{}", ready.text(width), details.collect::<String>())
    }

    /// The `raft-client` command that the banner suggests, and its arguments. A custom server
    /// binary may have a state machine that rejects the benchmark. In slow motion, the benchmark
    /// times out.
    fn suggested_command(&self, system: &System) -> [&'static str; 2] {
        if !system.layouts().is_empty() {
            return ["bench", " -c 10 -z 30s"];
        }
        let is_other = self.bin.as_ref().is_some_and(|program| !program.ends_with("raft-server"));
        if is_other || self.slow { ["status", ""] } else { ["bench", " -c 10 -z 30s --verify"] }
    }

    /// Describes the random faults.
    fn describe_faults(&self, random: &RandomFaults, nodes: usize) -> String {
        let victim = match self.kill_target {
            Role::Any => format!("one of {nodes}"),
            Role::Leader => "the leader".to_owned(),
            Role::Follower => "a follower".to_owned(),
        };
        let first = random.first_delay();
        let first = if self.duration.is_some_and(|duration| duration.0 <= first) {
            "The run ends before the first fault".to_owned()
        } else {
            format!("First in {}", HumanMicros(micros(first)))
        };
        let has = |kind| self.faults.contains(&kind);
        let signal = match (has(RandomFault::Kill), has(RandomFault::Pause)) {
            (true, true) => "SIGKILL or SIGSTOP",
            (false, true) => "SIGSTOP",
            _ => "SIGKILL",
        };
        let interval = random.interval;
        let downtime = self.downtime;
        let concurrent_max = down_max(nodes);
        let count_max = random.count_max.map_or_default(|count_max| format!(", {count_max} times"));
        format!(
            "chaos   {signal} {victim} every {interval}, down {downtime}, at most \
             {concurrent_max} at a time{count_max}. {first}; seed {}",
            random.seed
        )
    }
}

fn has_data(config: &ClusterSpec) -> bool {
    let has_files = |dir: &Path| dir.read_dir().is_ok_and(|mut files| files.next().is_some());
    config.nodes.iter().any(|node| has_files(&node.data_dir))
}

/// Shuts the run down. If it ran to completion, the cluster must recover first. The nodes are
/// always compared.
async fn finish(
    faults: &mut FaultInjector,
    end_reason: EndReason,
    dashboard: Option<&Dashboard>,
) -> Result<ProgramExit, Failure> {
    let elapsed = faults.supervisor.journal().elapsed();
    // A user who stops the run does not want to wait.
    let brief = Duration::from_secs(1);
    let (reason, recovery, timeout) = match end_reason {
        EndReason::Done => ("time is up", faults.recover().await?, COMPARE_TIMEOUT),
        EndReason::Stopped(signal) => (signal, Recovery::Unknown, brief),
        EndReason::CrashLoop => ("a node exits repeatedly", Recovery::Unknown, brief),
    };
    if recovery == Recovery::TimedOut {
        faults.supervisor.journal().print_text("the cluster did not recover");
    }
    faults.heal_all_faults().await?;
    if let Some(dashboard) = dashboard {
        dashboard.stop_workload().await;
    }
    let supervisor = &mut faults.supervisor;
    let hashes = supervisor.compare(timeout).await;
    let leftovers = supervisor.stop(reason).await?;
    faults.stop_proxies().await;
    let supervisor = &mut faults.supervisor;
    let elapsed = HumanMicros(micros(elapsed));
    let events = supervisor.cluster().run_dir().events();
    let journal = supervisor.journal();
    let counts = journal.summary().to_string().replace('\n', "; ");
    let summary = format!("summary   {elapsed}; {counts}; {hashes}");
    // Only raft-server has hashes.
    journal.print_text(&TextWidth::of_stdout().fold(summary.trim_end_matches("; "), 10));
    journal.print_text(&format!("events    {}", relative_path(&events)));
    Ok(supervisor.verdict(recovery, leftovers))
}
