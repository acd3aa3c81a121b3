//! mTLS: opens connections with this node's certificate, and authenticates the remote end.

mod in_use;
mod node_tls;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use futures_util::stream::{self, Stream, StreamExt};
use raft_api::certificate_names::{client_and_cluster, of_any_node, of_node};
use raft_api::pb::Reason;
use raft_config::ClusterSpec;
use raft_core::NodeId;
use raft_rpc::tls::TlsError;
use raft_rpc::tls::hosts::host_of;
use tokio::net::TcpStream;
use tokio_stream::wrappers::WatchStream;

use self::in_use::Naming;
pub(crate) use self::node_tls::NodeTls;
use super::address_book::SharedAddressBook;
use super::socket::{BulkReads, Socket};
use crate::security::access::Access;
use crate::security::certificates::node::CertificatesError;
use crate::security::presented::PresentedCertificate;

/// Opens connections, with TLS if the cluster uses it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Security(Option<Arc<NodeTls>>);

/// The processes that a port serves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PortRole {
    #[default]
    Clients,
    Peers,
}

/// The other end of an accepted connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Remote {
    pub(crate) address: Option<SocketAddr>,
    /// `None` if the connection does not use TLS, or the port does not request a certificate.
    pub(crate) certificate: Option<Arc<PresentedCertificate>>,
    /// The port whose CAs verified the certificate.
    pub(crate) role: PortRole,
    /// The value of [`NodeTls::generation`] when the certificate was verified.
    pub(crate) generation: u64,
    pub(crate) bulk_reads: BulkReads,
    /// The bytes of this connection.
    pub(crate) traffic: Arc<super::socket::Traffic>,
}

/// What a certificate proves about the sender of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerProof {
    /// The certificate proves the sender's claimed identity.
    Complete,
    /// No address is on record for the sender, but its certificate matches the one that it
    /// announces. It must also respond there, which requires a server certificate.
    NeedsProbe,
}

impl Security {
    /// Reads the certificates of this node if the cluster uses TLS.
    pub(crate) fn new(config: &ClusterSpec, id: NodeId) -> Result<Self, CertificatesError> {
        let Some(naming) = Naming::from_mode(&config.tls) else { return Ok(Self(None)) };
        Ok(Self(Some(Arc::new(NodeTls::new(config, naming, id)?))))
    }

    /// Whether peers that know this node at `address` accept its certificates.
    pub(crate) fn covers_address(&self, address: &str) -> bool {
        let Some(tls) = &self.0 else { return true };
        let verified = tls.naming.port(PortRole::Peers).filter(|peers| peers.ca.is_some());
        let Some(peers) = verified else { return true };
        let in_use = tls.in_use();
        let [server, client] =
            [in_use.peers, in_use.dialing].map(|certificates| certificates?.presented().ok());
        server.is_some_and(|server| server.covers(address))
            && client.is_some_and(|client| client.may_be_peer_at(peers, &[address.to_owned()]))
    }

    /// The TLS settings, or `None` if the cluster does not use TLS.
    pub(crate) fn tls(&self) -> Option<&Arc<NodeTls>> {
        self.0.as_ref()
    }

    /// Yields whenever the certificates or client permissions change.
    pub(crate) fn changes(&self) -> impl Stream<Item = ()> + use<> {
        match &self.0 {
            Some(tls) => WatchStream::from_changes(tls.generation.subscribe())
                .map(|_generation| ())
                .left_stream(),
            None => stream::pending().right_stream(),
        }
    }

    /// Yields whenever the certificates change.
    pub(crate) fn certificate_changes(&self) -> impl Stream<Item = ()> + use<> {
        match &self.0 {
            Some(tls) => WatchStream::from_changes(tls.renewals.subscribe()).left_stream(),
            None => stream::pending().right_stream(),
        }
    }

    /// Resolves when the trusted CAs or the revocation lists next change.
    pub(crate) fn trust_changed(&self) -> impl Future<Output = ()> + use<> {
        let generation = self.0.as_ref().map(|tls| tls.trust_generation.subscribe());
        async move {
            match generation {
                Some(mut generation) => drop(generation.changed().await),
                None => std::future::pending().await,
            }
        }
    }

    /// The cluster name used in certificates. `None` without TLS, or with host-based certificates.
    pub(crate) fn cluster(&self) -> Option<&str> {
        match &self.0.as_ref()?.naming {
            Naming::Cluster(files) => Some(&files.name),
            Naming::Hosts(_) => None,
        }
    }

    /// Reloads the files periodically until the node stops.
    pub(crate) async fn watch_files(self) {
        if let Some(tls) = self.0 {
            tls.watch_files().await;
        }
    }

    /// Performs the TLS handshake on a new connection to a node, and verifies its certificate.
    ///
    /// `expected` holds the node's ID and configured address. That differs from `address` when
    /// dialling a fallback address or a proxy. If `expected` is `None`, the certificate may belong
    /// to any node at `address`.
    pub(crate) async fn secure(
        &self,
        stream: TcpStream,
        address: &str,
        expected: Option<(NodeId, &str)>,
    ) -> io::Result<Socket> {
        let Some(tls) = &self.0 else { return Socket::new(stream) };
        let Some(own) = tls.in_use().dialing else { return Socket::new(stream) };
        let name = match (&tls.naming, expected) {
            (Naming::Cluster(files), Some((id, _))) => of_node(&files.name, id.0),
            (Naming::Cluster(files), None) => of_any_node(&files.name),
            (Naming::Hosts(_), _) => host_of(expected.map_or(address, |(_, own)| own)).to_owned(),
        };
        let remote = stream.peer_addr()?;
        let stream = match own.credentials.connect(Socket::prepared(stream)?, &name).await {
            Ok(stream) => stream,
            Err(TlsError::Plain | TlsError::Lost(_)) if tls.is_optional() => {
                return Socket::new(TcpStream::connect(remote).await?);
            }
            Err(error) => return Err(error.into()),
        };
        if let Some(peers) = tls.naming.port(PortRole::Peers) {
            let certificate = PresentedCertificate::from_stream(&stream)
                .ok_or_else(|| "none was presented".to_owned());
            certificate
                .and_then(|certificate| certificate.check_allowed(peers))
                .map_err(TlsError::Untrusted)?;
        }
        Ok(Socket::secured(stream))
    }

    /// Checks that a certificate presented on the peer port could belong to a node in this cluster.
    pub(crate) fn check_node(&self, remote: &Remote) -> Result<(), String> {
        let Some(tls) = &self.0 else { return Ok(()) };
        let Some(certificate) = &remote.certificate else { return Ok(()) };
        let names = match &tls.naming {
            Naming::Cluster(files) if certificate.names.contains(&of_any_node(&files.name)) => {
                return Ok(());
            }
            Naming::Cluster(_) => certificate.names.join(", "),
            Naming::Hosts(ports)
                if ports.peers.as_ref().is_some_and(|peers| certificate.may_be_peer(peers)) =>
            {
                return Ok(());
            }
            Naming::Hosts(_) => certificate.describe(),
        };
        Err(format!(
            "this port is for the nodes of the cluster, and the certificate is for {names}"
        ))
    }

    /// Checks that a peer connection comes from node `from`, which announced this address. Without
    /// TLS, any process can claim to be any node.
    pub(crate) fn check_peer(
        &self,
        remote: &Remote,
        from: NodeId,
        announced: &str,
        address_book: &SharedAddressBook,
    ) -> Result<PeerProof, String> {
        let Some(tls) = &self.0 else { return Ok(PeerProof::Complete) };
        let Some(certificate) = &remote.certificate else { return Ok(PeerProof::Complete) };
        let names = match &tls.naming {
            Naming::Cluster(files) if certificate.names.contains(&of_node(&files.name, from.0)) => {
                return Ok(PeerProof::Complete);
            }
            Naming::Cluster(_) => certificate.names.join(", "),
            Naming::Hosts(ports) => {
                // A lagging node must accept a leader that it does not know yet.
                let (addresses, proof) = match address_book.configured_addresses(from) {
                    configured if configured.is_empty() => {
                        (vec![announced.to_owned()], PeerProof::NeedsProbe)
                    }
                    configured => (configured, PeerProof::Complete),
                };
                if ports
                    .peers
                    .as_ref()
                    .is_some_and(|peers| certificate.may_be_peer_at(peers, &addresses))
                {
                    return Ok(proof);
                }
                format!("{}, not for {}", certificate.describe(), host_of(&addresses[0]))
            }
        };
        Err(format!("{from} needs its own certificate, but this one is for {names}"))
    }

    /// Looks up the remote end's permissions. `has_keys` is true if commands contain keys.
    pub(crate) fn access_of(
        &self,
        remote: &Remote,
        address_book: &SharedAddressBook,
        has_keys: bool,
    ) -> Access {
        let Some(tls) = &self.0 else { return Access::Open(None) };
        let Some(certificate) = &remote.certificate else { return Access::Open(None) };

        let deny = |reason: String| Access::None(Reason::Certificate, reason.into());
        let client = match (&tls.naming, remote.role) {
            (Naming::Cluster(files), _) => {
                let cluster = &files.name;
                let names = &certificate.names;
                if names.contains(&of_any_node(cluster)) {
                    if address_book
                        .members()
                        .iter()
                        .any(|id| names.contains(&of_node(cluster, id.0)))
                    {
                        return Access::Full;
                    }
                    return deny(format!(
                        "the certificate is for a node that is not a member of {cluster}"
                    ));
                }
                let mut clients = names.iter().filter_map(|name| client_and_cluster(name));
                let Some((client, _)) =
                    clients.find(|(_, other)| other.eq_ignore_ascii_case(cluster))
                else {
                    let names = names.join(", ");
                    return deny(format!(
                        "the certificate is for {names}, not for a client of {cluster}"
                    ));
                };
                Some(client)
            }
            (Naming::Hosts(ports), PortRole::Peers) => {
                let members = address_book.members().into_iter();
                let addresses: Vec<_> =
                    members.flat_map(|id| address_book.configured_addresses(id)).collect();
                if ports
                    .peers
                    .as_ref()
                    .is_some_and(|peers| certificate.may_be_peer_at(peers, &addresses))
                {
                    return Access::Full;
                }
                let hosts = certificate.describe();
                return deny(format!("the certificate is for {hosts}, not for a member"));
            }
            (Naming::Hosts(_), PortRole::Clients) => certificate.common_name.as_deref(),
        };

        let rules = tls.rules.read();
        let Some(rules) = &*rules else { return Access::Open(client.map(Arc::from)) };
        let Some(client) = client else {
            return deny("the certificate has no common name that identifies a client".to_owned());
        };
        let Some(rights) = rules.get(client) else { return Access::Unlisted(client.into()) };
        Access::from_config(client, rights, has_keys)
    }

    /// Whether the connection's certificate was revoked after it was verified, or the trusted CAs
    /// may no longer include its issuer. This verifies no signature, because it runs for every
    /// connection at once.
    pub(crate) fn is_stale(&self, remote: &Remote) -> bool {
        let Some(tls) = &self.0 else { return false };
        if !tls.has_trust_changed_since(remote.generation) {
            return false;
        }
        let is_trusted =
            remote.certificate.as_ref().zip(tls.client_port_certificates()).is_some_and(
                |(certificate, own)| {
                    own.trusted.ids().any(|ca| Some(ca) == certificate.issuer)
                        && !own.revoked.revokes(certificate)
                },
            );
        !is_trusted
    }
}

impl Remote {
    /// The remote IP address.
    pub(crate) fn ip(&self) -> Option<IpAddr> {
        self.address.map(|address| address.ip())
    }
}

impl PortRole {
    /// The label used in logs.
    pub(crate) fn whom(self) -> &'static str {
        match self {
            Self::Clients => "clients",
            Self::Peers => "peers",
        }
    }
}
