//! Recognises the nodes of the cluster that a client has chosen.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use super::{NodeIdentity, foreign_cluster_fault};
use crate::{Fault, FaultCause, FaultKind};

/// The random ID or the members by which the client recognises its cluster.
///
/// Invariant: the members identify the cluster only until the client knows an ID. From then on the
/// ID alone decides, and a later choice changes nothing.
#[derive(Debug, Default)]
pub(crate) struct ChosenCluster {
    /// The cluster's random ID. 0 if the client does not know it, or if the cluster has none.
    cluster_id: AtomicU64,
    /// The members, according to the client's last leader. They identify a cluster that has no ID.
    members: Mutex<BTreeMap<u64, String>>,
}

impl ChosenCluster {
    /// The cluster's random ID. 0 if the client does not know it.
    pub(crate) fn cluster_id(&self) -> u64 {
        self.cluster_id.load(Ordering::Relaxed)
    }

    /// Whether the client knows the cluster's random ID.
    pub(crate) fn has_cluster_id(&self) -> bool {
        self.cluster_id() != 0
    }

    /// Whether the client has found its cluster.
    pub(crate) fn is_known(&self) -> bool {
        let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
        self.has_cluster_id() || !members.is_empty()
    }

    /// Selects this node's cluster. Does nothing if the cluster ID is already known.
    pub(crate) fn choose(&self, node: &NodeIdentity) {
        if !self.has_cluster_id() {
            self.record_members(node.members.clone());
            self.cluster_id.store(node.cluster_id, Ordering::Relaxed);
        }
    }

    /// Stores the members, as a leader of the client's cluster reported them.
    pub(crate) fn record_members(&self, members: BTreeMap<u64, String>) {
        *self.members.lock().unwrap_or_else(PoisonError::into_inner) = members;
    }

    /// Rejects a node from another cluster. Accepts every node until a cluster is chosen.
    pub(super) fn check(&self, node: &NodeIdentity) -> Result<(), Fault> {
        let chosen_id = self.cluster_id();
        let knows_id = chosen_id != 0;
        let is_ours = if knows_id {
            node.cluster_id == chosen_id
        } else {
            let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
            let shares_member = || {
                let shared =
                    |(id, addr): (&u64, &String)| *id != node.node && members.get(id) == Some(addr);
                node.members.iter().any(shared)
            };
            let is_alone = members.keys().all(|id| *id == node.node);
            is_alone || node.members.is_empty() || shares_member()
        };
        if is_ours {
            Ok(())
        } else if knows_id && !node.has_cluster_id() && node.has_cluster() {
            let detail = format!(
                "n{} does not know the ID of this cluster: its data directory may be new",
                node.node
            );
            Err(Fault::new(FaultKind::OtherCluster, detail))
        } else {
            let cause = node.has_cluster_id().then_some(FaultCause::OtherId);
            Err(Fault { cause, ..foreign_cluster_fault(node) })
        }
    }
}
