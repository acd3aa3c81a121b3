//! The active certificates for each port and for outbound connections.

use std::sync::Arc;
use std::time::Instant;

use raft_config::{PortTls, TlsFiles, TlsMode, TlsPorts};
use raft_core::NodeId;
use raft_rpc::tls::Credentials;
use raft_rpc::tls::former::FormerAuthorities;

use super::PortRole;
use crate::security::certificates::node::{CertificatesError, NodeCertificates, NodeFiles};
use crate::security::certificates::ports::check_as_peer;

/// How certificates identify nodes and clients.
#[derive(Debug)]
pub(super) enum Naming {
    /// By DNS names that contain the cluster name, and the node ID or client name.
    Cluster(TlsFiles),
    /// Nodes by their hosts, and clients by their common names.
    Hosts(Box<TlsPorts>),
}

/// The certificates for each connection type. `None` means that it does not use TLS.
#[derive(Clone, Debug, Default)]
pub(super) struct ActiveCertificates {
    pub(super) clients: Option<Arc<NodeCertificates>>,
    pub(super) peers: Option<Arc<NodeCertificates>>,
    pub(super) dialing: Option<Arc<NodeCertificates>>,
    /// The last valid contents of `tls.dir`, and the former CAs retained by `tls.overlap`.
    directory: Option<Arc<(NodeFiles, FormerAuthorities)>>,
}

impl Naming {
    /// Returns `None` if no port uses TLS.
    pub(super) fn from_mode(mode: &TlsMode) -> Option<Self> {
        match mode {
            TlsMode::On(files) => Some(Self::Cluster(files.clone())),
            TlsMode::Ports(ports) => Some(Self::Hosts(ports.clone())),
            _ => None,
        }
    }

    /// The port-specific settings, if any.
    pub(super) fn port(&self, role: PortRole) -> Option<&PortTls> {
        match (self, role) {
            (Self::Cluster(_), _) => None,
            (Self::Hosts(ports), PortRole::Clients) => ports.clients.as_ref(),
            (Self::Hosts(ports), PortRole::Peers) => ports.peers.as_ref(),
        }
    }
}

impl ActiveCertificates {
    /// Reloads and validates all files. Returns `None` if nothing has changed.
    pub(super) fn reload(
        &self,
        naming: &Naming,
        id: NodeId,
    ) -> Result<Option<Self>, CertificatesError> {
        let read = match naming {
            Naming::Cluster(settings) => self.read_directory(settings, id),
            Naming::Hosts(ports) => self.read_ports(ports),
        };
        let Some(new) = read? else { return Ok(None) };
        new.all().zip(self.all()).try_for_each(|(new, former)| new.check_replaces(former))?;
        if new.all().any(|own| own.revoked.are_all_foreign(&own.trusted)) {
            tracing::warn!(node = %id, "no CRL in the file is from a trusted CA, so it can only apply to an intermediate CA");
        }
        Ok(Some(new))
    }

    /// Checks that none of the node's own certificates is revoked.
    pub(super) fn check_not_revoked(&self) -> Result<(), CertificatesError> {
        self.all().try_for_each(|own| own.check_not_revoked())
    }

    fn read_directory(
        &self,
        TlsFiles { dir, name, overlap, .. }: &TlsFiles,
        id: NodeId,
    ) -> Result<Option<Self>, CertificatesError> {
        let files = NodeFiles::read(dir, id)?;
        let now = Instant::now();
        let mut former = FormerAuthorities::default();
        if let Some((last, kept)) = self.directory.as_deref() {
            former.clone_from(kept);
            if *last != files {
                // The new files must be valid without any former CA.
                files.clone().check(name, id)?;
                former.keep(last.ca_certs(), now, *overlap);
            }
        }
        let trusted = files.clone().with_ca_certs(former.added_to(files.ca_certs(), now));
        if self.all().any(|current| current.files == trusted) {
            return Ok(None);
        }
        let all = Some(Arc::new(trusted.check(name, id)?));
        let directory = Some(Arc::new((files, former)));
        Ok(Some(Self { clients: all.clone(), peers: all.clone(), dialing: all, directory }))
    }

    fn read_ports(&self, ports: &TlsPorts) -> Result<Option<Self>, CertificatesError> {
        let mut new = self.clone();
        let mut has_changed = false;
        for (current, configured) in [
            (&mut new.clients, ports.clients.as_ref().map(|port| (&port.server, port))),
            (&mut new.peers, ports.peers.as_ref().map(|port| (&port.server, port))),
            (&mut new.dialing, ports.peers.as_ref().map(|port| (&port.client, port))),
        ] {
            let Some((pair, port)) = configured else { continue };
            let files = NodeFiles::read_pair(pair, port)?;
            if current.as_ref().is_none_or(|current| current.files != files) {
                *current = Some(Arc::new(files.check_pair(port)?));
                has_changed = true;
            }
        }
        if has_changed
            && let Some(port) = &ports.peers
            && let Some(server) = &new.peers
            && let Some(client) = &new.dialing
            && port.ca.is_some()
        {
            check_as_peer(server, client, port)?;
        }
        Ok(has_changed.then_some(new))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<NodeCertificates>> {
        [&self.clients, &self.peers, &self.dialing].into_iter().flatten()
    }

    /// The contents of all CA bundles and revocation lists.
    pub(super) fn trust(&self) -> Vec<[&[u8]; 2]> {
        self.all().map(|own| [own.files.ca_certs(), own.files.crls()]).collect()
    }

    /// The certificates for a connection to this port.
    pub(super) fn accepting(&self, role: PortRole) -> Option<Credentials> {
        match role {
            PortRole::Clients => Some(self.clients.as_ref()?.credentials.clone().with_http1()),
            PortRole::Peers => Some(self.peers.as_ref()?.credentials.clone()),
        }
    }
}
