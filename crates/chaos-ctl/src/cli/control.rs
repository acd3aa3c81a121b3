//! The commands for a running cluster: `kill`, `stop`, `start`, `restart`, `pause`, `resume`,
//! `partition`, `link`, `heal`, `power-loss` and `disk`.

use clap::Args;
use raft_console::units::{ByteSize, DurationRange, HumanDuration};

use super::cluster_args::ClusterArgs;
use crate::control::{
    ControlCommand, Direction, DiskEffect, KillSignal, LinkEffect, Scope, send_command,
};
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth, with_invoked_name};
use crate::plan::{Percent, Target};
use crate::process::run_dir::RunDir;

/// Sends a command to the cluster's supervisor, and prints the response.
async fn send(cluster: ClusterArgs, command: ControlCommand) -> Result<ProgramExit, Failure> {
    let config = cluster.load()?;
    let response = send_command(&RunDir::for_cluster(&config), &config.name, &command).await?;
    let mut output = Output::stdout();
    let width = TextWidth::of_stdout();
    for line in response.lines()? {
        output.line(&width.fold(&with_invoked_name(&line), 2));
    }
    Ok(ProgramExit::Done)
}

/// The nodes that a command targets.
#[derive(Debug, Args)]
struct TargetArgs {
    /// The nodes: leader, follower, any, minority, majority, all, or names such as n1 n2 or 1,3
    #[arg(value_name = "TARGET", required = true)]
    targets: Vec<Target>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl TargetArgs {
    fn resolve(self) -> Result<(Target, ClusterArgs), Failure> {
        Ok((Target::join(self.targets).map_err(Failure::usage)?, self.cluster))
    }
}

/// Kill nodes with SIGKILL; they stay down until `start`
#[derive(Debug, Args)]
pub(super) struct KillArgs {
    #[command(flatten)]
    nodes: TargetArgs,
    /// The signal to send
    #[arg(long, value_enum, default_value = "KILL", ignore_case = true)]
    signal: KillSignal,
    /// Restart the nodes after this delay
    #[arg(long, value_name = "TIME")]
    restart_after: Option<HumanDuration>,
}

impl KillArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { nodes, signal, restart_after } = self;
        let (target, cluster) = nodes.resolve()?;
        send(cluster, ControlCommand::Kill { target, signal, restart_after }).await
    }
}

/// Stop nodes with SIGTERM; they stay down until `start`
#[derive(Debug, Args)]
pub(super) struct StopArgs {
    #[command(flatten)]
    nodes: TargetArgs,
}

impl StopArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let (target, cluster) = self.nodes.resolve()?;
        send(cluster, ControlCommand::Stop { target }).await
    }
}

/// Start stopped nodes
#[derive(Debug, Args)]
pub(super) struct StartArgs {
    #[command(flatten)]
    nodes: TargetArgs,
}

impl StartArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let (target, cluster) = self.nodes.resolve()?;
        send(cluster, ControlCommand::Start { target }).await
    }
}

/// Restart nodes simultaneously, using SIGTERM
#[derive(Debug, Args)]
pub(super) struct RestartArgs {
    #[command(flatten)]
    nodes: TargetArgs,
}

impl RestartArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let (target, cluster) = self.nodes.resolve()?;
        send(cluster, ControlCommand::Restart { target }).await
    }
}

/// Pause nodes with SIGSTOP
#[derive(Debug, Args)]
pub(super) struct PauseArgs {
    #[command(flatten)]
    nodes: TargetArgs,
    /// Resume the nodes after this duration
    #[arg(long = "for", value_name = "TIME")]
    duration: Option<HumanDuration>,
}

impl PauseArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { nodes, duration } = self;
        let (target, cluster) = nodes.resolve()?;
        send(cluster, ControlCommand::Pause { target, duration }).await
    }
}

/// Resume paused nodes with SIGCONT
#[derive(Debug, Args)]
pub(super) struct ResumeArgs {
    #[command(flatten)]
    nodes: TargetArgs,
}

impl ResumeArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let (target, cluster) = self.nodes.resolve()?;
        send(cluster, ControlCommand::Resume { target }).await
    }
}

/// Cut the links between groups of nodes; needs `up --lab`
#[derive(Debug, Args)]
pub(super) struct PartitionArgs {
    /// The groups, such as 1,2/3,4,5. A single node (leader, follower, n1) is isolated from all
    /// others. `ring`: every node reaches a different majority. `halves`: two random groups
    cut: String,
    /// Isolate a single node in one direction only
    #[arg(long, value_enum)]
    one_way: Option<Direction>,
    /// Reset and refuse connections instead of stalling them
    #[arg(long)]
    refuse: bool,
    /// Heal the fault after this duration
    #[arg(long = "for", value_name = "TIME")]
    duration: Option<HumanDuration>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl PartitionArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { cut, one_way, refuse, duration, cluster } = self;
        send(cluster, ControlCommand::Partition { cut, one_way, refuse, duration }).await
    }
}

/// Make links slow, lossy or broken; needs `up --lab`
#[derive(Debug, Args)]
pub(super) struct LinkArgs {
    /// The links: '1>2' or 1:2 for one direction, 1-2 for both, leader for all links of the leader,
    /// or all
    #[arg(value_name = "LINK")]
    links: String,
    /// The latency to add
    #[arg(long, value_name = "TIME")]
    delay: Option<HumanDuration>,
    /// The maximum random latency to add on top of --delay
    #[arg(long, value_name = "TIME")]
    jitter: Option<HumanDuration>,
    /// The loss rate, such as 10%; TCP retransmits lost data
    #[arg(long, value_name = "PERCENT")]
    loss: Option<Percent>,
    /// The bandwidth limit in bytes per second, such as 1MB
    #[arg(long, value_name = "SIZE")]
    rate: Option<ByteSize>,
    /// Stall all traffic, but keep connections open
    #[arg(long)]
    hang: bool,
    /// The probability that a connection is reset within a second
    #[arg(long, value_name = "PERCENT", num_args = 0..=1, default_missing_value = "100%")]
    reset: Option<Percent>,
    /// Heal the fault after this duration
    #[arg(long = "for", value_name = "TIME")]
    duration: Option<HumanDuration>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl LinkArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { links, delay, jitter, loss, rate, hang, reset, duration, cluster } = self;
        let effect = LinkEffect { delay, jitter, loss, rate, hang, reset };
        send(cluster, ControlCommand::Link { links, effect, duration }).await
    }
}

/// Heal all faults, and start stopped nodes
#[derive(Debug, Args)]
pub(super) struct HealArgs {
    /// The faults to heal
    #[arg(value_enum, default_value = "all")]
    what: Scope,
    /// Heal only the link faults that single out this node, such as its isolation
    #[arg(long, conflicts_with = "what", value_parser = parse_node)]
    node: Option<u64>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

fn parse_node(name: &str) -> Result<u64, &'static str> {
    name.strip_prefix('n').unwrap_or(name).parse().map_err(|_no_number| "use a node such as n1")
}

impl HealArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let what = self.node.map_or(self.what, Scope::Node);
        send(self.cluster, ControlCommand::Heal { what }).await
    }
}

/// Cut the power of nodes; needs `up --lab`
///
/// The nodes go silent without closing their connections, and lose their unsynced data.
#[derive(Debug, Args)]
pub(super) struct PowerLossArgs {
    #[command(flatten)]
    nodes: TargetArgs,
    /// Restart the nodes after this delay
    #[arg(long, value_name = "TIME")]
    restart_after: Option<HumanDuration>,
}

impl PowerLossArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { nodes, restart_after } = self;
        let (target, cluster) = nodes.resolve()?;
        send(cluster, ControlCommand::PowerLoss { target, restart_after }).await
    }
}

/// Make disks slow, full or faulty; needs `up --lab`
#[derive(Debug, Args)]
#[command(override_usage = "chaos-ctl disk [OPTIONS] <--slow-fsync|--full|--io-error> <TARGET>...")]
pub(super) struct DiskArgs {
    #[command(flatten)]
    nodes: TargetArgs,
    #[command(flatten)]
    effect: DiskEffectArgs,
    /// Heal the fault after this duration. With --io-error, the node exits and is restarted after
    /// this delay
    #[arg(long = "for", value_name = "TIME")]
    duration: Option<HumanDuration>,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct DiskEffectArgs {
    /// The latency to add to each fsync, such as 50ms or 20-80ms
    #[arg(long, value_name = "RANGE")]
    slow_fsync: Option<DurationRange>,
    /// Fail all writes, as on a full disk
    #[arg(long)]
    full: bool,
    /// Fail the next fsync
    #[arg(long)]
    io_error: bool,
}

impl DiskArgs {
    pub(super) async fn send(self) -> Result<ProgramExit, Failure> {
        let Self { nodes, effect, duration } = self;
        let (target, cluster) = nodes.resolve()?;
        let effect = match (effect.slow_fsync, effect.full) {
            (Some(delay), _) => DiskEffect::SlowFsync(delay),
            (None, true) => DiskEffect::Full,
            (None, false) => DiskEffect::IoError,
        };
        send(cluster, ControlCommand::Disk { target, effect, duration }).await
    }
}
