//! Loads and validates the `tls.clients` and `tls.peers` certificates.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use raft_config::PortTls;
use raft_rpc::tls::CredentialsError;
use raft_rpc::tls::hosts::Protocols;
use raft_rpc::tls::pem::Blocks;
use time::OffsetDateTime;

use super::node::{CertificatesError, NodeCertificates, NodeFiles};
use crate::certificates::presented::PresentedCertificate;

/// Writes a self-signed certificate for these hosts, and its key, unless the file exists. It does
/// not expire.
pub(crate) fn write_self_signed(path: &Path, hosts: Vec<String>) -> io::Result<()> {
    if fs::exists(path)? {
        return Ok(());
    }
    let generated = rcgen::generate_simple_self_signed(hosts).map_err(io::Error::other)?;
    let dir = path.parent().unwrap_or(path);
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    // Only its owner can read this file.
    let mut file = tempfile::NamedTempFile::new_in(dir)?;
    file.write_all((generated.cert.pem() + &generated.signing_key.serialize_pem()).as_bytes())?;
    file.as_file().sync_all()?;
    Ok(file.persist(path).map(drop)?)
}

impl NodeFiles {
    /// Reads a certificate, its key and the port's CA bundle and revocation lists.
    pub fn read_pair(pair: &[PathBuf; 2], port: &PortTls) -> Result<Self, CertificatesError> {
        let [chain, key] = pair.clone();
        let roots = port.ca.as_deref().map(Self::content).transpose()?;
        let contents = [Self::content(&chain)?, Self::content(&key)?, roots.unwrap_or_default()];
        let crl = port.crl.clone().map(Self::with_content).transpose()?;
        Ok(Self { paths: [chain, key, port.ca.clone().unwrap_or_default()], contents, crl })
    }

    /// Validates the certificate in isolation, because clients may trust different CAs than the
    /// node.
    pub fn check_pair(self, port: &PortTls) -> Result<NodeCertificates, CertificatesError> {
        let protocols = Protocols::new(port.has_tls_1_2, port.has_tls_1_3, &port.cipher_suites);
        let protocols = protocols.map_err(CertificatesError::Protocols)?;
        let (credentials, revoked) = self.load(port.ca.is_some(), &protocols)?;
        let credentials =
            if port.ca.is_some() { credentials } else { credentials.trusting_any_server() };
        let checked = self.with_expiry(credentials, revoked)?;
        if checked.own.at < OffsetDateTime::now_utc() {
            return Err(checked.files.rejected("it has expired".to_owned()));
        }
        Ok(checked)
    }
}

impl NodeCertificates {
    /// The certificate as the other end sees it.
    pub fn presented(&self) -> Result<PresentedCertificate, CertificatesError> {
        let invalid = |reason| self.files.invalid(CredentialsError::Certificate(reason));
        let [chain_pem, _key, _roots] = &self.files.contents;
        let chain = Blocks::read(chain_pem).map_err(invalid)?.certificates;
        let own = chain.first().expect("credentials have a certificate");
        Ok(PresentedCertificate::new(own, self.credentials.names().to_vec()))
    }
}

/// Checks that peers with the same settings accept a node that serves and connects with these
/// certificates.
pub fn check_as_peer(
    server: &NodeCertificates,
    client: &NodeCertificates,
    port: &PortTls,
) -> Result<(), CertificatesError> {
    if server.check_not_revoked().and(client.check_not_revoked()).is_err() {
        return Ok(()); // The caller reports this.
    }
    let no_host = || "it has no host name or IP address in subjectAltName".to_owned();
    let host = server.presented()?.hosts().first().map(|host| host.replace('*', "any"));
    let host = host.ok_or_else(|| server.files.rejected(no_host()))?;
    if let Some(reason) = client.credentials.flaw() {
        return Err(client.files.rejected(reason.to_owned()));
    }
    let handshake = client.credentials.try_handshake_with(&server.credentials, &host);
    handshake.map_err(|reason| server.files.rejected(reason))?;
    for end in [server, client] {
        end.presented()?.check_allowed(port).map_err(|reason| end.files.rejected(reason))?;
    }
    if client.presented()?.may_be_peer(port) {
        Ok(())
    } else {
        Err(client.files.rejected(no_host()))
    }
}
