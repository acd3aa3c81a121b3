//! The adapter interface to a system under test, implemented in `raft.rs`, `etcd.rs` and
//! `scripted.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chaos_files::check::CheckId;
use chaos_files::results::SystemKind;
use chaos_intercept::Launcher;
use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;
use raft_api::pb::GetMessageTraceResponse;
use raft_config::{ClusterSpec, NodeConfig};
use tokio::time::Instant;

use super::benches::{Benches, WRITE_ONCE};
use super::raft::contents::Contents;
use super::status::NodeReport;
use super::{NodeLayout, System, SystemFile, layouts};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Fault, LoadPlan};
use crate::process::node_process::{LaunchSpec, Process};

/// Adapts one type of system. The defaults describe a black-box server with a built-in client.
pub(crate) trait Adapter: Sync {
    // Running the nodes.

    /// The system type, as recorded in the results.
    fn kind(&self, file: &SystemFile) -> SystemKind {
        match SystemKind::named(&file.name) {
            SystemKind::Raft => SystemKind::named("raft-with-script"),
            other @ SystemKind::Other(_) => other,
        }
    }

    /// Assigns directories and ports to each node in a cluster file, and locates the server binary,
    /// which `bin` overrides.
    fn assign_layouts(
        &self,
        file: &mut SystemFile,
        config: &ClusterSpec,
        bin: Option<&Path>,
    ) -> Result<BTreeMap<u64, NodeLayout>, Failure> {
        layouts::find_binary(file, bin)?;
        layouts::assign(file, config)
    }

    /// The server binary specified in the file, if the supervisor must locate it.
    fn server_binary(&self, _file: &SystemFile) -> Option<PathBuf> {
        None
    }

    /// The command that starts a node.
    fn node_command(&self, system: &System, start: NodeStart<'_>) -> Result<NodeCommand, Failure> {
        system.launcher_command(start.node.id.0, start.launcher)
    }

    /// The signal that stops the nodes after a run. Third-party systems are killed, because the run
    /// does not check their shutdown time.
    fn stop_signal(&self) -> Signal {
        Signal::SIGKILL
    }

    /// The timeout for startup, recovery and shutdown. `None` to use the timeouts from the cluster
    /// file and the scenario.
    fn timeout(&self, file: &SystemFile) -> Option<Duration> {
        Some(file.timeout)
    }

    /// Why the nodes cannot run with `--tls`. `None` if they can.
    fn tls_unsupported_reason(&self) -> Option<&'static str> {
        Some("--tls works only with this project's servers")
    }

    // Faults.

    /// How link and disk faults are injected.
    fn injection(&self) -> Injection {
        Injection::Launcher
    }

    /// Why this fault cannot be injected. `None` if it can be.
    fn unsupported_reason(&self, fault: &Fault) -> Option<&'static str> {
        fault.needs_raft_server()
    }

    /// Why a fault cannot last until its node needs a snapshot. `None` if it can.
    fn snapshot_wait_skip_reason(&self) -> Option<&'static str> {
        Some("the nodes do not report whether one needs a snapshot")
    }

    /// Why a search must not choose this fault at this cluster size. `None` if it may.
    fn search_skip_reason(&self, _fault: &Fault, _nodes: u16) -> Option<&'static str> {
        None
    }

    // Workload.

    /// Adapts a scenario's workload to the client.
    fn adapt_load(&self, _file: &SystemFile, load: &mut LoadPlan) {
        load.rests = false;
    }

    /// Rejects `--consistency` if the client does not support it.
    fn check_consistency_option(&self, _file: &SystemFile) -> Result<(), Failure> {
        Ok(())
    }

    /// The benchmarks that generate this workload.
    fn benches(&self, _file: &SystemFile, load: &LoadPlan, _nodes: usize) -> Benches {
        Benches::built_in(load, WRITE_ONCE).with_spare_writers(load)
    }

    /// The guarantees for etcd transactions, watches, leases and locks. `None` if these are
    /// unsupported.
    fn store(&self) -> Option<StoreGuarantees> {
        None
    }

    /// How to detect that the workload has warmed up.
    fn warm_up(&self) -> WarmUp {
        WarmUp::Commits
    }

    // Evidence.

    /// Creates an observer for a cluster. It connects lazily.
    fn observer(&self, system: &System, config: &ClusterSpec)
    -> Result<Arc<dyn Observer>, Failure>;

    /// Why a check cannot be evaluated for this system. `None` if it may be.
    fn check_skip_reason(&self, check: CheckId) -> Option<&'static str> {
        match check {
            CheckId::NoWriteTwice => Some("clients do not retry writes with an unknown outcome"),
            CheckId::LogsAgree => Some("the system's log format is unknown"),
            _ => None,
        }
    }

    /// The anomalies that the client's operations cannot reveal, each with the reason.
    fn blind_spots(&self, _file: &SystemFile) -> Vec<(&'static str, &'static str)> {
        let check = CheckId::NoWriteTwice;
        self.check_skip_reason(check).map(|reason| (check.title(), reason)).into_iter().collect()
    }

    /// The elections reported in the nodes' logs. `None` if the status shows all leaders.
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

/// The command that starts a node. More flags may be appended.
#[derive(Debug)]
pub(crate) struct NodeCommand {
    pub(crate) program: PathBuf,
    pub(crate) args: Vec<OsString>,
    /// Constructs the process: a server, or a launcher that runs the server.
    pub(crate) process: fn(NodeId, LaunchSpec) -> Process,
}

/// How link and disk faults are injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Injection {
    /// The server has flags for proxies, and a simulated disk.
    Server,
    /// A launcher intercepts the server's connections and fsyncs.
    Launcher,
}

/// How to detect that a workload has warmed up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WarmUp {
    /// The commit index has advanced.
    Commits,
    /// The benchmarks have started their clients, and are reporting responses to the supervisor.
    Responses,
}

/// The lease and lock semantics that the nodes guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreGuarantees {
    /// Those documented by etcd.
    Documented,
    /// Also those that `raft-server` adds: only a current leader serves lease requests, and a lock
    /// call may be retried.
    Strict,
}

/// Queries the nodes of a running cluster.
pub(crate) trait Observer: Debug + Send + Sync {
    /// The status of a node.
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>>;

    /// Whether the status includes terms.
    fn has_terms(&self) -> bool {
        true
    }

    /// Whether the status includes applied indexes.
    fn has_applied(&self) -> bool {
        true
    }

    /// Whether a leader of `term` can still be the current leader once the cluster has reached
    /// `term_min`. A third-party system may lose its term along with its data, and then reuse
    /// terms.
    fn can_be_current(&self, _term: u64, _term_min: u64) -> bool {
        true
    }

    /// How node states can be compared.
    fn hashes(&self) -> Hashes;

    /// The number of changes that a node has applied, for [`Hashes::WhenIdle`].
    fn position(&self, id: NodeId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move { Some(self.status(id).await.ok()?.applied_index) })
    }

    /// A node's state hash at this position, for [`Hashes::WhenIdle`].
    fn hash(&self, id: NodeId, position: u64) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move {
            let status = self.status(id).await.ok()?;
            (status.applied_index == position).then_some(status.state_hash)
        })
    }

    /// A node's election steps and messages, or `all` its messages. `None` if it does not report
    /// them.
    fn trace(&self, _id: NodeId, _all: bool) -> BoxFuture<'_, Option<GetMessageTraceResponse>> {
        Box::pin(async { None })
    }

    /// The number of corrupt files that a node has found since it started. `None` if it does not
    /// report them.
    fn storage_repairs(&self, _id: NodeId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async { None })
    }

    /// All keys and values of each member. `None` if a client cannot read an individual node's
    /// state.
    fn contents<'a>(&'a self, _members: &'a [NodeId]) -> BoxFuture<'a, Option<Contents>> {
        Box::pin(async { None })
    }

    /// Fails if the cluster would reject the entire workload.
    fn check_load(&self, _leader: NodeId) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Adds a node that has joined the cluster.
    fn add(&self, _node: &NodeConfig) -> Result<(), Failure> {
        Ok(())
    }

    /// Whether a node is participating in the cluster. `has_caught_up` is derived from its indexes.
    fn is_serving(&self, _id: NodeId, _now: Instant, has_caught_up: bool) -> bool {
        has_caught_up
    }

    /// A counter that increases with each write that these nodes acknowledge. `commit_index` is the
    /// highest that they have reported.
    fn writes(&self, _nodes: &[NodeId], commit_index: u64) -> u64 {
        commit_index
    }

    /// Whether followers reject writes instead of forwarding them to the leader.
    fn only_leader_writes(&self) -> bool {
        false
    }

    /// Whether there is a stale leader that cannot be recognised by its term.
    fn has_multiple_leaders(&self, _now: Instant) -> bool {
        false
    }

    /// Describes why the cluster is unhealthy. `lag_messages` lists the problems evident from the
    /// nodes' status: lagging nodes, or a missing leader.
    fn problems(&self, _members: &[NodeId], lag_messages: Vec<String>) -> Vec<String> {
        lag_messages
    }

    /// Client errors that keep the cluster from being healthy.
    fn client_problems(&self, _members: &[NodeId]) -> Vec<String> {
        Vec::new()
    }

    /// Reports a client's protocol violation, if any, and clears it.
    fn check_clients(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Reports a change to an observer that polls the nodes in the background.
    fn notify(&self, _change: Change) {}

    /// Tests the client while no node is running.
    fn test_client_offline<'a>(
        &'a self,
        _system: &'a System,
    ) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Whether a new cluster is ready. `has_caught_up` is derived from the nodes' indexes.
    fn has_started(&self, _now: Instant, has_caught_up: bool) -> bool {
        has_caught_up
    }

    /// Smoke-tests each client operation against a running cluster.
    fn smoke_test_client<'a>(&'a self, _system: &'a System) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Summarises the client checks made at startup.
    fn client_text(&self, _system: &System) -> String {
        "the built-in client can reach the nodes".to_owned()
    }

    /// The version that the nodes reported, unless it is this binary's version.
    fn version(&self) -> Option<String> {
        None
    }
}

/// A notification for observers that poll the nodes in the background.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    NodesStarted,
    /// This node's earlier responses are stale, because it has exited, started or been paused.
    ResponsesStale(NodeId, Instant),
    /// All nodes must prove again that they are serving, for example after a fault.
    RecheckHealth,
    /// Whether a fault is waiting for the next election, and must follow it closely.
    AwaitsElection(bool),
    /// From now on, the workload pauses its writes periodically.
    LoadIdles,
    /// The workload has stopped. The observer must stop writing, so that the nodes can be compared.
    LoadEnded,
    Stopping,
}

/// When the nodes report state hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hashes {
    Never,
    /// Each status has a hash, and nodes pass the same index often enough, even under load.
    Always,
    /// The nodes reach a common position only when idle.
    WhenIdle {
        /// The display name for a position.
        unit: &'static str,
        /// Whether each status has a hash too.
        is_in_status: bool,
    },
}
