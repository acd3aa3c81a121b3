//! Keeps a client with the cluster that it has chosen.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use super::store_check::StoreCheck;
use super::{NodeIdentity, foreign};
use crate::cause::NodeFault;
use crate::login::Authenticator;
use crate::{ClientCertificate, Fault, FaultKind};

/// The cluster with which the client works. All connections of the client share it.
#[derive(Debug, Default)]
pub(crate) struct ClusterBinding {
    /// The cluster's name, if the user has named it.
    name: Option<String>,
    /// The certificate of the client, if the cluster uses TLS.
    certificate: Option<ClientCertificate>,
    /// Logs in, if the client has a user.
    pub(crate) authenticator: OnceLock<Authenticator>,
    /// The cluster's id. 0 if the client does not know it, or if the cluster has none.
    cluster_id: AtomicU64,
    /// The members, according to the client's last leader. They identify a cluster that has no id.
    members: Mutex<BTreeMap<u64, String>>,
    pub(crate) store: StoreCheck,
    /// For the client address of a member, another address at which the client may reach the
    /// member. Unset unless the client uses detours.
    pub(crate) detours: OnceLock<Mutex<BTreeMap<String, String>>>,
}

impl ClusterBinding {
    /// The client may use any cluster with this name, or any cluster at all if it has no name.
    pub(crate) fn to(name: Option<String>, certificate: Option<ClientCertificate>) -> Self {
        Self { name, certificate, ..Self::default() }
    }

    /// The certificate of the client, if the cluster uses TLS.
    pub(crate) fn certificate(&self) -> Option<&ClientCertificate> {
        self.certificate.as_ref()
    }

    /// Another way to this address, if the client uses detours.
    pub(crate) fn detour(&self, addr: &str) -> Option<String> {
        self.detours.get()?.lock().unwrap_or_else(PoisonError::into_inner).get(addr).cloned()
    }

    /// Records pairs of an address and another way to it, if the client uses detours.
    pub(crate) fn note_detours<'a>(&self, pairs: impl Iterator<Item = (&'a str, &'a str)>) {
        if let Some(detours) = self.detours.get() {
            let pairs = pairs.filter(|(addr, detour)| addr != detour);
            let pairs = pairs.map(|(addr, detour)| (addr.to_owned(), detour.to_owned()));
            detours.lock().unwrap_or_else(PoisonError::into_inner).extend(pairs);
        }
    }

    /// The cluster's id. 0 if the client does not know it.
    pub(crate) fn cluster_id(&self) -> u64 {
        self.cluster_id.load(Ordering::Relaxed)
    }

    /// Whether the client has found its cluster.
    pub(crate) fn is_chosen(&self) -> bool {
        let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
        self.cluster_id() != 0 || !members.is_empty()
    }

    /// Selects this node's cluster for the client. Changes nothing if the client knows its
    /// cluster's id already.
    pub(crate) fn choose(&self, node: &NodeIdentity) {
        if self.cluster_id() == 0 {
            self.note_members(node.members.clone());
            self.cluster_id.store(node.cluster_id, Ordering::Relaxed);
        }
    }

    /// Stores the members, as a leader of the client's cluster reported them.
    pub(crate) fn note_members(&self, members: BTreeMap<u64, String>) {
        *self.members.lock().unwrap_or_else(PoisonError::into_inner) = members;
    }

    /// Whether a node's cluster has the name that the user has given.
    fn check_name(&self, found: &str) -> Result<(), NodeFault> {
        match &self.name {
            Some(expected) if !found.is_empty() && expected != found => {
                Err(NodeFault::of_other_name(found, expected))
            }
            _ => Ok(()),
        }
    }

    /// Whether the node belongs to the client's cluster, as far as the client knows its cluster.
    pub(crate) fn check(&self, node: &NodeIdentity) -> Result<(), NodeFault> {
        self.check_name(&node.cluster)?;
        let chosen = self.cluster_id();
        let is_ours = if chosen == 0 {
            let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
            let knows_another = || {
                let shared =
                    |(id, addr): (&u64, &String)| *id != node.node && members.get(id) == Some(addr);
                node.members.iter().any(shared)
            };
            let is_alone = members.keys().all(|id| *id == node.node);
            is_alone || node.members.is_empty() || knows_another()
        } else {
            node.cluster_id == chosen
        };
        if is_ours {
            Ok(())
        } else if chosen != 0 && node.cluster_id == 0 && node.is_member_somewhere() {
            let why = format!(
                "n{} does not know the id of this cluster: its data directory may be new",
                node.node
            );
            Err(Fault::new(FaultKind::OtherCluster, why).into())
        } else {
            Err(foreign(node).into())
        }
    }
}
