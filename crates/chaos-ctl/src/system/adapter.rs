//! What the laboratory needs from a kind of system. `raft.rs`, `etcd.rs` and `scripted.rs` implement it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::BoxFuture;
use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_api::pb::{GetMessageTraceResponse, StatusResponse};

use super::System;
use super::raft::contents::Contents;
use super::scripted::probes::Probes;
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::Fault;

/// A kind of system. The defaults describe a server about which the laboratory knows nothing.
pub(crate) trait Adapter: Sync {
    fn features(&self) -> Features;

    /// The reason why this fault cannot be injected. `None` if it can be.
    fn cannot(&self, fault: &Fault) -> Option<&'static str> {
        needs_raft_server(fault)
    }

    /// Prepares to ask the nodes of a cluster. It makes a connection when it needs one.
    fn observer(&self, system: &System, config: &ClusterSpec)
    -> Result<Arc<dyn Observer>, Failure>;

    /// The arguments with which `raft-client bench` reaches the nodes.
    fn bench_args(&self, system: &System, config: &ClusterSpec) -> Result<Vec<OsString>, Failure>;

    /// The elections that the log files of the nodes report. `None` if the status shows all leaders.
    fn logged_leaders(&self, _config: &ClusterSpec) -> Option<Result<Leaders, String>> {
        None
    }
}

/// The nodes that have led each term.
pub(crate) type Leaders = BTreeMap<u64, BTreeSet<u64>>;

/// What the nodes and the clients of a system can do.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the features are independent")]
pub(crate) struct Features {
    /// Whether a node reads the cluster file, and brings its own means for TLS and for faults. Otherwise
    /// a launcher runs the node, and intercepts its connections and syncs.
    pub(crate) reads_cluster_file: bool,
    /// Whether the times that scenarios expect apply. Otherwise only the `timeout` of the file does.
    pub(crate) has_known_times: bool,
    /// Whether `raft-server inspect` reads the Raft logs.
    pub(crate) has_known_log: bool,
    /// Whether clients may repeat a write whose outcome is unknown, because the nodes apply it once.
    pub(crate) has_sessions: bool,
    /// Whether the status has the first index of the log, and a term that never falls.
    pub(crate) has_full_status: bool,
    /// Whether the user provides the client. Each process of it uses one node, and its answers may be
    /// wrong.
    pub(crate) has_user_client: bool,
    /// Whether the nodes serve etcd's transactions, watches, leases and locks.
    pub(crate) store: Option<StorePromises>,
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
    /// The status of a node. A field that the system does not report is 0.
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<StatusResponse, tonic::Status>>;

    /// Whether the status has terms.
    fn has_terms(&self) -> bool {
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

    /// Tells an observer that asks by itself what has changed.
    fn notify(&self, _change: Change) {}

    /// The probes, if only a write shows that the cluster has started.
    fn probes(&self) -> Option<&Probes> {
        None
    }

    /// The version that the nodes have reported, if it is not the version of this program.
    fn version(&self) -> Option<String> {
        None
    }
}

/// What an observer must know if it asks the nodes by itself.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    /// The earlier answers of this node no longer count, because it has exited, started or been suspended.
    Gone(NodeId, Instant),
    /// All nodes must prove again that they serve.
    FaultEnded,
    /// Whether a fault waits for the next election, and must follow it closely.
    AwaitsElection(bool),
    /// The load has rests from now on.
    LoadRests,
    /// The states of the nodes must come to rest.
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
