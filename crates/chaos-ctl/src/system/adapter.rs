//! What the laboratory needs from a kind of system. `raft.rs`, `etcd.rs` and `scripted.rs` implement it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chaos_files::check::CheckId;
use chaos_files::results::SystemKind;
use chaos_intercept::Launcher;
use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;
use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_api::pb::GetMessageTraceResponse;
use rand::rngs::ChaCha8Rng;

use super::benches::{Benches, WRITE_ONCE};
use super::raft::contents::Contents;
use super::status::NodeReport;
use super::{Place, System, SystemFile, places};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Fault, LoadPlan, Scenario};
use crate::process::node_process::{LaunchSpec, Process};

/// A kind of system. The defaults describe a server about which the laboratory knows nothing, with a built-in client.
pub(crate) trait Adapter: Sync {
    // How the nodes run.

    /// The system as the results record it.
    fn kind(&self, file: &SystemFile) -> SystemKind {
        match SystemKind::named(&file.name) {
            SystemKind::Raft => SystemKind::named("raft-with-script"),
            other @ SystemKind::Other(_) => other,
        }
    }

    /// Gives each node of a cluster file its directories and ports, and finds the server program, which `bin` replaces.
    fn place(
        &self,
        file: &mut SystemFile,
        config: &ClusterSpec,
        bin: Option<&Path>,
    ) -> Result<BTreeMap<u64, Place>, Failure> {
        places::find_program(file, bin)?;
        places::of_nodes(file, config)
    }

    /// The server program that the file names, if the supervisor must look for it.
    fn server_program(&self, _file: &SystemFile) -> Option<PathBuf> {
        None
    }

    /// The command that starts a node.
    fn node_command(&self, system: &System, start: NodeStart<'_>) -> Result<NodeCommand, Failure> {
        system.launcher_command(start.node.id.0, start.launcher)
    }

    /// The signal that ends the nodes after a run. Other systems are killed, because the run does
    /// not judge how long their shutdown takes.
    fn stop_signal(&self) -> Signal {
        Signal::SIGKILL
    }

    /// The time that the cluster gets to start, to recover and to stop. `None` if the times of the cluster file and of the
    /// scenario apply.
    fn timeout(&self, file: &SystemFile) -> Option<Duration> {
        Some(file.timeout)
    }

    /// The reason why the nodes cannot run with `--tls`. `None` if they can.
    fn cannot_use_tls(&self) -> Option<&'static str> {
        Some("--tls works only with the servers of this project")
    }

    // The faults.

    /// What brings the faults of links and disks to the nodes.
    fn injection(&self) -> Injection {
        Injection::Launcher
    }

    /// The reason why this fault cannot be injected. `None` if it can be.
    fn cannot(&self, fault: &Fault) -> Option<&'static str> {
        needs_raft_server(fault)
    }

    /// The reason why a fault cannot last until its node needs a snapshot. `None` if it can.
    fn cannot_await_snapshot(&self) -> Option<&'static str> {
        Some("the nodes do not report whether one needs a snapshot")
    }

    /// The reason why a search must not choose this fault for so many nodes. `None` if it may.
    fn cannot_search(&self, _fault: &Fault, _nodes: u16) -> Option<&'static str> {
        None
    }

    /// Changes what a search varies from run to run, besides the faults.
    fn vary(&self, _scenario: &mut Scenario, _random: &mut ChaCha8Rng) {}

    // The load.

    /// Adapts the load of a scenario to the client.
    fn fit_load(&self, _file: &SystemFile, load: &mut LoadPlan) {
        load.rests = false;
    }

    /// Refuses `--consistency`, if the client cannot follow it.
    fn check_consistency_option(&self, _file: &SystemFile) -> Result<(), Failure> {
        Ok(())
    }

    /// The benches that send this load.
    fn benches(&self, _file: &SystemFile, load: &LoadPlan, _nodes: usize) -> Benches {
        Benches::built_in(load, WRITE_ONCE)
    }

    /// The arguments with which `raft-client bench` reaches the nodes.
    fn bench_args(&self, system: &System, config: &ClusterSpec) -> Result<Vec<OsString>, Failure>;

    /// What the nodes promise for etcd's transactions, watches, leases and locks. `None` if they lack them.
    fn store(&self) -> Option<StorePromises> {
        None
    }

    /// What shows that the load has warmed up.
    fn warm_up(&self) -> WarmUp {
        WarmUp::Commits
    }

    // The evidence.

    /// Prepares to ask the nodes of a cluster. It makes a connection when it needs one.
    fn observer(&self, system: &System, config: &ClusterSpec)
    -> Result<Arc<dyn Observer>, Failure>;

    /// The reason why a check has no evidence in this system. `None` if it may have some.
    fn cannot_check(&self, check: CheckId) -> Option<&'static str> {
        match check {
            CheckId::NoWriteTwice => Some("clients do not repeat writes with an unknown outcome"),
            CheckId::LogsAgree => Some("the format of the system's log is unknown"),
            CheckId::ShortOutages => Some("the limits for these times apply only to raft-server"),
            _ => None,
        }
    }

    /// The errors that the operations of the client cannot show, each with the reason.
    fn blind_spots(&self, _file: &SystemFile) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }

    /// The elections that the log files of the nodes report. `None` if the status shows all leaders.
    fn logged_leaders(&self, _config: &ClusterSpec) -> Option<Result<Leaders, String>> {
        None
    }
}

/// The nodes that have led each term.
pub(crate) type Leaders = BTreeMap<u64, BTreeSet<u64>>;

/// What an adapter needs to start a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeStart<'a> {
    pub(crate) program: &'a Path,
    pub(crate) config: &'a ClusterSpec,
    pub(crate) node: &'a NodeConfig,
    pub(crate) launcher: &'a Launcher,
}

/// The command that starts a node. Further flags may follow its arguments.
#[derive(Debug)]
pub(crate) struct NodeCommand {
    pub(crate) program: PathBuf,
    pub(crate) args: Vec<OsString>,
    /// Makes the process of the command: a server, or a launcher with the server below it.
    pub(crate) process: fn(NodeId, LaunchSpec) -> Process,
}

/// What brings the faults of links and disks to the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Injection {
    /// The server has flags for proxies, and a simulated disk.
    Server,
    /// A launcher intercepts the connections and syncs of the server.
    Launcher,
}

/// What shows that a load has warmed up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WarmUp {
    /// The commit index has grown.
    Commits,
    /// The benches have started their clients, and report answers to the supervisor.
    Answers,
}

/// Which rules for leases and locks the nodes promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StorePromises {
    /// Those of etcd's documentation.
    Documented,
    /// Also those that `raft-server` adds: only a current leader answers for a lease, and a lock call
    /// may be repeated.
    Strict,
}

/// Asks the nodes of a running cluster.
pub(crate) trait Observer: Debug + Send + Sync {
    /// The status of a node.
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>>;

    /// Whether the status has terms.
    fn has_terms(&self) -> bool {
        true
    }

    /// Whether a leader of this term can be the current one, if the cluster has reached the term `least`. Another system
    /// may lose its terms with its data, and then uses them again.
    fn can_be_current(&self, _term: u64, _least: u64) -> bool {
        true
    }

    /// How the states of the nodes can be compared.
    fn hashes(&self) -> Hashes;

    /// The number of changes that a node has applied, for [`Hashes::AtRest`].
    fn position(&self, id: NodeId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move { Some(self.status(id).await.ok()?.applied_index) })
    }

    /// The hash of the state of a node at this position, for [`Hashes::AtRest`].
    fn hash(&self, id: NodeId, position: u64) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move {
            let status = self.status(id).await.ok()?;
            (status.applied_index == position).then_some(status.state_hash)
        })
    }

    /// The steps and the messages of a node in elections, or `all` its messages. `None` if it does not report them.
    fn trace(&self, _id: NodeId, _all: bool) -> BoxFuture<'_, Option<GetMessageTraceResponse>> {
        Box::pin(async { None })
    }

    /// All keys and values of each member. `None` if a client cannot read the state of one node.
    fn contents<'a>(&'a self, _members: &'a [NodeId]) -> BoxFuture<'a, Option<Contents>> {
        Box::pin(async { None })
    }

    /// Refuses a cluster that would reject the whole load.
    fn check_load(&self, _leader: NodeId) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Adds a node that has joined the cluster.
    fn add(&self, _node: &NodeConfig) -> Result<(), Failure> {
        Ok(())
    }

    /// Whether a node takes part in the cluster. `has_caught_up` is what its indexes say.
    fn serves(&self, _id: NodeId, _now: Instant, has_caught_up: bool) -> bool {
        has_caught_up
    }

    /// A number that grows with each write that these nodes acknowledge. `commit_index` is the
    /// highest that they have reported.
    fn writes(&self, _nodes: &[NodeId], commit_index: u64) -> u64 {
        commit_index
    }

    /// Whether a former leader has not yet learned of its successor, although no term shows that.
    fn has_rival_leaders(&self, _now: Instant) -> bool {
        false
    }

    /// Says what keeps the cluster from being healthy. `by_indexes` is what the indexes say.
    fn problems(&self, _members: &[NodeId], by_indexes: Vec<String>) -> Vec<String> {
        by_indexes
    }

    /// The errors of clients that keep the cluster from being healthy.
    fn client_problems(&self, _members: &[NodeId]) -> Vec<String> {
        Vec::new()
    }

    /// Returns the error of a client that does not follow the protocol, once.
    fn check_clients(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Reports a change to an observer that polls the nodes in the background.
    fn notify(&self, _change: Change) {}

    /// Tries the client while no node runs.
    fn try_client_alone<'a>(
        &'a self,
        _system: &'a System,
        _config: &'a ClusterSpec,
    ) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Whether a new cluster is ready. `has_caught_up` is what the indexes of its nodes say.
    fn has_started(&self, _now: Instant, has_caught_up: bool) -> bool {
        has_caught_up
    }

    /// Tries each operation of the client on a cluster that has started.
    fn try_client<'a>(
        &'a self,
        _system: &'a System,
        _config: &'a ClusterSpec,
    ) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Describes what the start has shown about the client.
    fn client_text(&self, _system: &System) -> String {
        "the built-in client reaches the nodes".to_owned()
    }

    /// The version that the nodes have reported, if it is not the version of this program.
    fn version(&self) -> Option<String> {
        None
    }
}

/// What an observer must know if it polls the nodes in the background.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    NodesStarted,
    /// The earlier answers of this node no longer count, because it has exited, started or been suspended.
    AnswersOutdated(NodeId, Instant),
    /// All nodes must prove again that they serve, for example after a fault.
    HealthInDoubt,
    /// Whether a fault waits for the next election, and must follow it closely.
    AwaitsElection(bool),
    /// From now on, the load stops its writes from time to time.
    LoadRests,
    /// The load has ended. The observer must stop writing, so that the nodes can be compared.
    LoadEnded,
    Stopping,
}

/// When the nodes report hashes of their states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hashes {
    Never,
    /// Each status has a hash, and nodes pass the same index often enough, even under load.
    Always,
    /// The nodes have a common position only without load.
    AtRest {
        /// The word for a position.
        unit: &'static str,
        /// Whether each status has a hash too.
        is_in_status: bool,
    },
}

/// Why only `raft-server` can take this fault. `None` if other servers can.
pub(super) fn needs_raft_server(fault: &Fault) -> Option<&'static str> {
    Some(match fault {
        Fault::BitFlip(_) => "the format of the system's files is unknown",
        Fault::Transfer(_) => "the client has no operation that transfers leadership",
        Fault::Membership(_) => "the client has no operation that changes members",
        Fault::DiskFull(_) => "only the disk inside raft-server can be full",
        Fault::Clock(_) => "only raft-server shows that its clock was changed",
        Fault::BlockLog(_) => "only raft-server can be made to log enough to fill a pipe",
        Fault::Kill(_)
        | Fault::PowerLoss(_)
        | Fault::Restart(_)
        | Fault::Pause(_)
        | Fault::Partition(_)
        | Fault::Link(_)
        | Fault::Swizzle(_)
        | Fault::SlowDisk(_)
        | Fault::DiskError(_)
        | Fault::FileDescriptors(_) => return None,
    })
}
