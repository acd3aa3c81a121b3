//! Pins a client to its chosen cluster.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};

use super::NodeIdentity;
use super::chosen::ChosenCluster;
use super::store_check::StoreCheck;
use crate::ClientCertificate;
use crate::Fault;
use crate::login::Authenticator;

/// The cluster that the client is bound to, shared by all of its connections.
#[derive(Debug, Default)]
pub(crate) struct ClusterBinding {
    /// The cluster name, if the user specified one.
    name: Option<String>,
    /// The certificate of the client, if the cluster uses TLS.
    certificate: Option<ClientCertificate>,
    /// Logs in, if the client has a user.
    pub(crate) authenticator: OnceLock<Authenticator>,
    pub(crate) chosen: ChosenCluster,
    pub(crate) store: StoreCheck,
    /// Fallback addresses ("detours"), keyed by a member's client address. Unset unless enabled.
    pub(crate) detours: OnceLock<Mutex<BTreeMap<String, String>>>,
}

impl ClusterBinding {
    /// Creates a binding that has not chosen a cluster yet. If `name` is set, only clusters with
    /// that name are eligible.
    pub(crate) fn new(name: Option<String>, certificate: Option<ClientCertificate>) -> Self {
        Self { name, certificate, ..Self::default() }
    }

    /// The certificate of the client, if the cluster uses TLS.
    pub(crate) fn certificate(&self) -> Option<&ClientCertificate> {
        self.certificate.as_ref()
    }

    /// The fallback for this address, if detours are enabled.
    pub(crate) fn detour(&self, addr: &str) -> Option<String> {
        self.detours.get()?.lock().unwrap_or_else(PoisonError::into_inner).get(addr).cloned()
    }

    /// Records (address, fallback) pairs, if detours are enabled.
    pub(crate) fn record_detours<'a>(&self, pairs: impl Iterator<Item = (&'a str, &'a str)>) {
        if let Some(detours) = self.detours.get() {
            let pairs = pairs.filter(|(addr, detour)| addr != detour);
            let pairs = pairs.map(|(addr, detour)| (addr.to_owned(), detour.to_owned()));
            detours.lock().unwrap_or_else(PoisonError::into_inner).extend(pairs);
        }
    }

    /// Checks a node's cluster name against the configured one.
    fn check_name(&self, found: &str) -> Result<(), Fault> {
        match &self.name {
            Some(expected) if !found.is_empty() && expected != found => {
                Err(Fault::cluster_name_mismatch(found, expected))
            }
            _ => Ok(()),
        }
    }

    /// Rejects a node known to be outside the client's cluster.
    pub(crate) fn check(&self, node: &NodeIdentity) -> Result<(), Fault> {
        self.check_name(&node.cluster)?;
        self.chosen.check(node)
    }
}
