//! Process and cluster identity. Two clusters can share a name, and two processes can run on copies
//! of one data directory. Random IDs tell them apart.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};

use parking_lot::Mutex;
use raft_core::NodeId;
use tokio::sync::watch;

pub(crate) use raft_replica::FORMAT_VERSION_MAX;
use raft_replica::{Replica, StateMachine};

/// This process's view of the cluster identity. Written by the event loop, and read by the services
/// and the transport.
#[derive(Debug)]
pub(crate) struct ClusterIdentity {
    /// The clocks by which this node and its peers set the expiry of their tokens.
    pub(crate) clocks: std::sync::Arc<raft_etcd::MemberClocks>,
    /// A random ID generated at startup.
    pub(crate) process: u64,
    /// The name of this binary's state machine.
    pub(crate) machine: &'static str,
    /// The cluster's random ID, assigned at bootstrap or upgrade. 0 if not yet known.
    cluster_id: AtomicU64,
    /// The cluster ID found in the log at startup. It may be uncommitted.
    logged_id: AtomicU64,
    /// The cluster's format version.
    format_version: AtomicU32,
    /// The cluster's state machine version, and the newest one that this binary supports.
    machine_version: AtomicU32,
    machine_version_max: AtomicU32,
    peers: Mutex<BTreeMap<NodeId, Peer>>,
    /// The initial members that have never taken part in the cluster.
    uncontacted_members: Mutex<Vec<NodeId>>,
    /// Whether this process is the first to start on a copied data directory.
    is_copy: AtomicBool,
    /// Whether remote processes can connect without a certificate, although the cluster file has
    /// not opted in.
    is_open: AtomicBool,
    /// Whether clients of this process are waiting for entries to be applied.
    has_watchers: AtomicBool,
    /// The address of the last non-member that dialled this node using the same cluster name, or
    /// empty if none has. Its cluster may list this node as a member, which indicates a split
    /// brain: see `start::claims`.
    pub(crate) claimant: watch::Sender<String>,
}

/// Information about another node.
#[derive(Debug, Default)]
struct Peer {
    /// The newest format and state machine versions that the peer supports, as last announced.
    versions: Option<Versions>,
    /// Why the last connection attempt rejected the process at the peer's address, if it did.
    mismatch: Option<String>,
    /// Whether clients of the node are waiting for entries to be applied.
    has_watchers: bool,
}

/// The newest supported format version and state machine version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Versions {
    pub(crate) format_version: u32,
    pub(crate) machine_version: u32,
}

impl Versions {
    /// Whether a binary that supports `self` can be a member of a cluster that uses
    /// `required`.
    pub(crate) fn covers(self, required: Self) -> bool {
        required.format_version <= self.format_version
            && required.machine_version <= self.machine_version
    }
}

/// Returns what a binary must support to be a member of the replica's cluster.
pub(crate) fn active_versions<S: StateMachine>(replica: &Replica<S>) -> Versions {
    Versions {
        format_version: replica.format_version(),
        machine_version: replica.machine_version(),
    }
}

impl ClusterIdentity {
    /// Creates the identity of a process that does not know its cluster yet.
    pub(crate) fn for_new_process() -> Self {
        Self {
            clocks: std::sync::Arc::default(),
            process: rand::random(),
            machine: "",
            cluster_id: AtomicU64::new(0),
            logged_id: AtomicU64::new(0),
            format_version: AtomicU32::new(1),
            machine_version: AtomicU32::new(1),
            machine_version_max: AtomicU32::new(1),
            peers: Mutex::default(),
            uncontacted_members: Mutex::default(),
            is_copy: AtomicBool::new(false),
            is_open: AtomicBool::new(false),
            has_watchers: AtomicBool::new(false),
            claimant: watch::Sender::default(),
        }
    }

    /// Updates the cluster ID and versions from the replica.
    pub(crate) fn update(
        &self,
        cluster_id: u64,
        Versions { format_version, machine_version }: Versions,
    ) {
        self.cluster_id.store(cluster_id, Ordering::Relaxed);
        self.format_version.store(format_version, Ordering::Relaxed);
        self.machine_version.store(machine_version, Ordering::Relaxed);
    }

    /// Stores the newest state machine version that this binary supports.
    pub(crate) fn set_machine_version_max(&self, machine_version: u32) {
        self.machine_version_max.store(machine_version, Ordering::Relaxed);
    }

    /// Returns the versions that this binary supports.
    pub(crate) fn supported(&self) -> Versions {
        Versions {
            format_version: FORMAT_VERSION_MAX,
            machine_version: self.machine_version_max.load(Ordering::Relaxed),
        }
    }

    /// Stores the cluster ID found in the log at startup.
    pub(crate) fn set_logged_id(&self, id: u64) {
        self.logged_id.store(id, Ordering::Relaxed);
    }

    /// Returns the cluster ID to report to clients. Until the log is applied, this falls back to
    /// the ID in the log, so that clients do not mistake the node for a member of another cluster
    /// with the same name. Peers must not rely on it: if they rejected the node over an uncommitted
    /// ID, it could never receive the committed one.
    pub(crate) fn probable_cluster_id(&self) -> u64 {
        match self.cluster_id() {
            0 => self.logged_id.load(Ordering::Relaxed),
            known => known,
        }
    }

    /// Records that this process is the first to start on a copied data directory.
    pub(crate) fn mark_as_copy(&self) {
        self.is_copy.store(true, Ordering::Relaxed);
    }

    /// Whether this process is the first to start on a copied data directory.
    pub(crate) fn is_copy(&self) -> bool {
        self.is_copy.load(Ordering::Relaxed)
    }

    /// Records that processes on other machines can connect without a certificate.
    pub(crate) fn mark_as_open(&self) {
        self.is_open.store(true, Ordering::Relaxed);
    }

    /// Whether remote processes can connect without a certificate, although the cluster file has
    /// not opted in.
    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Relaxed)
    }

    /// Stores whether clients of this process are waiting for entries to be applied.
    pub(crate) fn set_has_watchers(&self, has_watchers: bool) {
        self.has_watchers.store(has_watchers, Ordering::Relaxed);
    }

    /// Whether clients of this process are waiting for entries to be applied.
    pub(crate) fn has_watchers(&self) -> bool {
        self.has_watchers.load(Ordering::Relaxed)
    }

    /// Stores whether clients of this peer are waiting for entries to be applied.
    pub(crate) fn set_peer_has_watchers(&self, peer: NodeId, has_watchers: bool) {
        self.peers.lock().entry(peer).or_default().has_watchers = has_watchers;
    }

    /// Whether clients of this peer are waiting for entries to be applied.
    pub(crate) fn peer_has_watchers(&self, peer: NodeId) -> bool {
        self.peers.lock().get(&peer).is_some_and(|peer| peer.has_watchers)
    }

    /// Stores the initial members that have never taken part in the cluster.
    pub(crate) fn set_uncontacted_members(&self, members: Vec<NodeId>) {
        *self.uncontacted_members.lock() = members;
    }

    /// Returns the initial members that have never taken part in the cluster, as of the last status
    /// request.
    pub(crate) fn uncontacted_members(&self) -> Vec<NodeId> {
        self.uncontacted_members.lock().clone()
    }

    /// Whether this node knows the cluster's random ID.
    pub(crate) fn has_cluster_id(&self) -> bool {
        self.cluster_id() != 0
    }

    /// Whether another node's cluster ID differs from this node's. False while either is unknown.
    pub(crate) fn is_other_cluster(&self, other_id: u64) -> bool {
        let own_id = self.cluster_id();
        let are_both_known = own_id != 0 && other_id != 0;
        are_both_known && own_id != other_id
    }

    /// Returns the cluster's random ID, or 0 if this node does not know it yet.
    pub(crate) fn cluster_id(&self) -> u64 {
        self.cluster_id.load(Ordering::Relaxed)
    }

    /// Returns the cluster's format version and state machine version. This process must not talk
    /// to a peer that does not support them, because the peer could not read or apply the entries.
    pub(crate) fn active_versions(&self) -> Versions {
        let load = |number: &AtomicU32| number.load(Ordering::Relaxed);
        Versions {
            format_version: load(&self.format_version),
            machine_version: load(&self.machine_version),
        }
    }

    /// Stores the versions that a peer supports. The transport calls this for every process that it
    /// accepts.
    pub(crate) fn set_peer_versions(&self, peer: NodeId, versions: Versions) {
        self.peers.lock().entry(peer).or_default().versions = Some(versions);
    }

    /// Stores the result of the last connection attempt: why the process at the peer's address was
    /// rejected, or `None` if it was accepted or nothing responded.
    pub(crate) fn set_mismatch(&self, peer: NodeId, reason: Option<String>) {
        self.peers.lock().entry(peer).or_default().mismatch = reason;
    }

    /// Returns why the process at a peer's address was rejected, if it was.
    pub(crate) fn peer_mismatch(&self, peer: NodeId) -> Option<String> {
        self.peers.lock().get(&peer).and_then(|peer| peer.mismatch.clone())
    }

    /// Returns what blocks an upgrade, or `None` if all `others` are known to support `target`.
    pub(crate) fn upgrade_blocker(
        &self,
        target: Versions,
        others: impl IntoIterator<Item = NodeId>,
    ) -> Option<String> {
        let peers = self.peers.lock();
        let upgrade_blocker = |peer: NodeId| match peers.get(&peer).and_then(|peer| peer.versions) {
            Some(versions) if versions.covers(target) => None,
            Some(_) => Some(format!("{peer} is running an older version")),
            None => Some(format!(
                "{peer} has not been heard from, so it may be running an older version"
            )),
        };
        let blockers: Vec<String> = others.into_iter().filter_map(upgrade_blocker).collect();
        (!blockers.is_empty()).then(|| blockers.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_must_support_an_upgrade() {
        let identity = ClusterIdentity::for_new_process();
        let target = Versions { format_version: 2, machine_version: 5 };
        let upgrade_blocker = || identity.upgrade_blocker(target, [NodeId(2), NodeId(3)]);
        let note = |node, format_version, machine_version| {
            identity.set_peer_versions(NodeId(node), Versions { format_version, machine_version });
        };
        note(2, 1, 1);
        let expected = "n2 is running an older version; n3 has not been heard from, so it may be running an \
             older version";
        assert_eq!(upgrade_blocker().as_deref(), Some(expected));
        note(2, 3, 5);
        note(3, 2, 6);
        note(4, 1, 1);
        assert_eq!(upgrade_blocker(), None, "n4 is not a member");
        for (format_version, machine_version) in [(1, 5), (2, 4)] {
            note(3, format_version, machine_version);
            assert_eq!(
                upgrade_blocker().as_deref(),
                Some("n3 is running an older version"),
                "it was rolled back"
            );
        }
        assert_eq!(identity.upgrade_blocker(target, []), None);
    }
}
