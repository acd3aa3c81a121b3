//! The certificate presented in a TLS handshake, and host name verification.

use std::net::IpAddr;

use raft_config::PortTls;
use raft_rpc::tls::TlsStream;
use raft_rpc::tls::hosts::{host_of, is_valid_for};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer as _;

use super::bundle::CaId;
use super::crl::Serial;

/// The RFC 5280 length limit for a common name.
const COMMON_NAME_BYTES_MAX: usize = 64;

/// The certificate of one end of a connection.
#[derive(Debug)]
pub struct PresentedCertificate {
    der: Vec<u8>,
    /// The DNS names, in lower case.
    pub names: Vec<String>,
    ips: Vec<IpAddr>,
    /// `None` unless the subject has exactly one common name that can identify a client.
    pub common_name: Option<String>,
    /// The trusted CA that issued it. Only set for a connection to the client port.
    pub issuer: Option<CaId>,
    /// The Unix time at which it expires.
    pub expires_at: Option<i64>,
    /// Identifies it, and the intermediates that came with it, in a CRL.
    pub(super) serials: Vec<Serial>,
}

impl PresentedCertificate {
    /// `names` are the DNS names that the TLS library has found in the certificate.
    pub fn new(der: &[u8], names: Vec<String>) -> Self {
        let parsed = X509Certificate::from_der(der).ok().map(|(_, parsed)| parsed);
        let common: Vec<_> =
            parsed.iter().flat_map(|x509| x509.subject().iter_common_name()).collect();
        let common_name = match common[..] {
            [only] => only.as_str().ok().filter(|name| is_usable(name)).map(str::to_owned),
            _ => None,
        };
        let alternatives = parsed.as_ref().and_then(|x509| x509.subject_alternative_name().ok()?);
        let alternatives = alternatives.iter().flat_map(|extension| &extension.value.general_names);
        let ips = alternatives.filter_map(ip).collect();
        let expires_at = parsed.as_ref().map(|x509| x509.validity().not_after.timestamp());
        let serials = parsed.iter().map(Serial::of).collect();
        Self { der: der.to_vec(), names, ips, common_name, issuer: None, expires_at, serials }
    }

    /// The remote certificate, if one was presented.
    pub fn from_stream<T>(stream: &TlsStream<T>) -> Option<Self> {
        let mut presented = Self::new(stream.remote_certificate()?, stream.remote_names());
        let intermediates = stream.remote_chain().skip(1).flat_map(X509Certificate::from_der);
        presented.serials.extend(intermediates.map(|(_, x509)| Serial::of(&x509)));
        Some(presented)
    }

    /// The DNS names and the IP addresses.
    pub fn hosts(&self) -> Vec<String> {
        self.names.iter().cloned().chain(self.ips.iter().map(IpAddr::to_string)).collect()
    }

    /// Whether the certificate is valid for the host of `host:port`.
    pub fn covers(&self, address: &str) -> bool {
        is_valid_for(&self.der, host_of(address))
    }

    /// Checks the certificate against the port's allowlists.
    pub fn check_allowed(&self, port: &PortTls) -> Result<(), String> {
        let PortTls { allowed_names: names, allowed_hosts: hosts, .. } = port;
        let name = self.common_name.as_deref().unwrap_or_default();
        if !names.is_empty() && !names.iter().any(|allowed| allowed == name) {
            return Err(format!("its common name `{name}` is not allowed"));
        }
        if !hosts.is_empty() && !hosts.iter().any(|host| is_valid_for(&self.der, host)) {
            return Err(format!("it is for {}, not for an allowed host", self.describe()));
        }
        Ok(())
    }

    /// Whether the certificate could belong to a peer. Client certificates do not list hosts.
    pub fn may_be_peer(&self, peers: &PortTls) -> bool {
        self.has_hosts() || self.is_for_all_peers(peers)
    }

    /// Whether the certificate can belong to the peer with one of these addresses.
    pub fn may_be_peer_at(&self, peers: &PortTls, addresses: &[String]) -> bool {
        self.is_for_all_peers(peers) || addresses.iter().any(|address| self.covers(address))
    }

    /// Formats the hosts for error messages.
    pub fn describe(&self) -> String {
        if self.has_hosts() { self.hosts().join(", ") } else { "no host".to_owned() }
    }

    fn has_hosts(&self) -> bool {
        !self.names.is_empty() || !self.ips.is_empty()
    }

    /// Whether the certificate may belong to any peer, regardless of its address. The name
    /// allowlist never bypasses host verification for a certificate that lists hosts.
    fn is_for_all_peers(&self, peers: &PortTls) -> bool {
        let is_listed =
            self.common_name.as_ref().is_some_and(|name| peers.allowed_names.contains(name));
        !peers.checks_host || (is_listed && !self.has_hosts())
    }
}

/// Names with a leading dot are reserved for internal session owners.
fn is_usable(name: &str) -> bool {
    (1..=COMMON_NAME_BYTES_MAX).contains(&name.len())
        && !name.starts_with('.')
        && !name.contains(char::is_control)
}

fn ip(name: &GeneralName<'_>) -> Option<IpAddr> {
    let GeneralName::IPAddress(bytes) = *name else { return None };
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}
