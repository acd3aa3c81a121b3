//! Keeps a client with the cluster that it has chosen.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};

use super::NodeIdentity;
use super::chosen::ChosenCluster;
use super::store_check::StoreCheck;
use crate::ClientCertificate;
use crate::cause::NodeFault;
use crate::login::Authenticator;

/// The cluster with which the client works. All connections of the client share it.
#[derive(Debug, Default)]
pub(crate) struct ClusterBinding {
    /// The cluster's name, if the user has named it.
    name: Option<String>,
    /// The certificate of the client, if the cluster uses TLS.
    certificate: Option<ClientCertificate>,
    /// Logs in, if the client has a user.
    pub(crate) authenticator: OnceLock<Authenticator>,
    pub(crate) chosen: ChosenCluster,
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
        self.chosen.check(node)
    }
}
