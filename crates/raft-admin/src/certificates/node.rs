//! Loads and validates a node's certificates.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use raft_api::certificate_names::{of_any_node, of_node};
use raft_config::TlsMode;
use raft_console::owners::name_owner;
use raft_core::NodeId;
use raft_rpc::tls::hosts::Protocols;
use raft_rpc::tls::{Credentials, CredentialsError, few_days_until, lacks_name};
use time::OffsetDateTime;

use super::bundle::{CaBundle, CaId};
use super::crl::Revocations;
use super::stored::StoredCertificate;
use super::{CA, CRL};

/// A node's certificate, key, CA bundle and revocation lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFiles {
    pub(super) paths: [PathBuf; 3],
    pub(super) contents: [Vec<u8>; 3],
    /// The path and the contents of the file with the revocation lists.
    pub(super) crl: Option<(PathBuf, Vec<u8>)>,
}

/// Certificates that peers and clients accept.
#[derive(Debug)]
pub struct NodeCertificates {
    pub files: NodeFiles,
    pub credentials: Credentials,
    /// The earliest expiry in the node's chain, after which all new connections fail.
    pub own: Expiry,
    /// The expiry of the chain's CA, after which some third-party gRPC clients cannot connect.
    pub ca: Expiry,
    pub trusted: CaBundle,
    pub revoked: Revocations,
    is_revoked: bool,
    /// The trusted CA that issued the node's certificate.
    pub issuer: Option<CaId>,
}

/// When a certificate in a file expires.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Expiry {
    pub at: OffsetDateTime,
    /// The name of the file, without its directory.
    pub file: String,
}

/// Why a node's certificates are unusable.
#[derive(Debug, thiserror::Error)]
pub enum CertificatesError {
    #[error("cannot read {}: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{}: {error}", path.display())]
    Invalid { path: PathBuf, error: CredentialsError },
    #[error("{}: peers or clients would reject this certificate: {reason}", path.display())]
    Untrusted { path: PathBuf, reason: String },
    #[error("{0}")]
    Protocols(String),
}

impl CertificatesError {
    /// A hint on how to resolve the error.
    pub fn hint(&self, mode: &TlsMode, id: NodeId) -> String {
        match self {
            Self::Unreadable { path, error } if error.kind() == io::ErrorKind::PermissionDenied => {
                format!(
                    "the user running the node must be able to access the directory and read the \
                     file: `chown USER {}`",
                    shell_words::quote(&path.to_string_lossy())
                )
            }
            Self::Invalid { error: CredentialsError::Crl(_), .. } => {
                "copy the file again; see docs/reference/security.md#revocation-lists".to_owned()
            }
            _ if matches!(mode, TlsMode::Ports(_)) => {
                "see docs/reference/security.md#certificates-that-name-hosts".to_owned()
            }
            _ => format!(
                "run `raft-server certs --node {}` on the machine that has ca.key, and copy the \
                 files here. If the cluster was renamed, set `tls.name` to the old name instead. \
                 For externally issued certificates, docs/reference/security.md lists the \
                 requirements",
                id.0
            ),
        }
    }
}

impl NodeFiles {
    /// Reads `n1.crt` and `n1.key`, or else `tls.crt` and `tls.key`, which all nodes can share.
    pub fn read(dir: &Path, id: NodeId) -> Result<Self, CertificatesError> {
        let own = dir.join(format!("{id}.crt"));
        let shared = dir.join("tls.crt");
        let chain = if !own.exists() && shared.exists() { shared } else { own };
        let key = chain.with_extension("key");
        let roots = dir.join(CA);
        let contents = [Self::content(&chain)?, Self::content(&key)?, Self::content(&roots)?];
        let crl = dir.join(CRL);
        // A dangling link or an unreadable file is an error.
        let crl =
            if crl.is_symlink() || crl.exists() { Some(Self::with_content(crl)?) } else { None };
        Ok(Self { paths: [chain, key, roots], contents, crl })
    }

    pub(super) fn with_content(path: PathBuf) -> Result<(PathBuf, Vec<u8>), CertificatesError> {
        Self::content(&path).map(|content| (path, content))
    }

    pub(super) fn content(path: &Path) -> Result<Vec<u8>, CertificatesError> {
        fs::read(path).map_err(|error| CertificatesError::Unreadable {
            path: path.to_owned(),
            error: name_owner(path, error),
        })
    }

    /// Replaces the contents of the CA bundle.
    #[must_use]
    pub fn with_ca_certs(mut self, content: Vec<u8>) -> Self {
        let [_chain, _key, roots] = &mut self.contents;
        *roots = content;
        self
    }

    /// The contents of the CA bundle.
    pub fn ca_certs(&self) -> &[u8] {
        let [_chain, _key, roots] = &self.contents;
        roots
    }

    /// The contents of the file with the revocation lists. Empty if there is none.
    pub fn crls(&self) -> &[u8] {
        self.crl.as_ref().map_or(&[], |(_, content)| content)
    }

    /// Validates the certificate in every role: as a client of its peers, and as a server for peers
    /// and clients. Assumes that they trust the same CAs. A revoked certificate passes, because a
    /// running node must still load the list: see [`NodeCertificates::check_not_revoked`].
    pub fn check(self, cluster: &str, id: NodeId) -> Result<NodeCertificates, CertificatesError> {
        let (credentials, revoked) = self.load(true, &Protocols::newest())?;
        // Peers compare the names exactly, so a wildcard is not enough.
        let own_name = of_node(cluster, id.0);
        let names = credentials.names();
        for name in [&own_name, &of_any_node(cluster)] {
            if !names.contains(name) {
                return Err(self.rejected(lacks_name(names, name)));
            }
        }
        if !revoked.revokes_chain(&self.contents[0]) {
            credentials.try_handshake(&own_name).map_err(|reason| self.rejected(reason))?;
        }
        self.with_expiry(credentials, revoked)
    }

    /// Parses the files. `has_roots` is false if the port verifies no certificates.
    pub(super) fn load(
        &self,
        has_roots: bool,
        protocols: &Protocols,
    ) -> Result<(Credentials, Revocations), CertificatesError> {
        let [chain, key, roots] = &self.contents;
        let revoked = self.crl.as_ref().map(|(_, content)| Revocations::read(content)).transpose();
        let revoked = revoked.map_err(|reason| self.invalid(CredentialsError::Crl(reason)))?;
        let revoked = revoked.unwrap_or_default();
        let roots = has_roots.then_some(&**roots);
        let credentials = Credentials::with_crls(chain, key, roots, &revoked.lists(), protocols);
        Ok((credentials.map_err(|error| self.invalid(error))?, revoked))
    }

    pub(super) fn invalid(&self, error: CredentialsError) -> CertificatesError {
        let [chain, key, roots] = &self.paths;
        let path = match error {
            CredentialsError::Authorities(_) => roots,
            CredentialsError::Crl(_) => self.crl.as_ref().map_or(roots, |(path, _)| path),
            CredentialsError::Key(_) | CredentialsError::Mismatch => key,
            CredentialsError::Certificate(_) => chain,
        };
        CertificatesError::Invalid { path: path.clone(), error }
    }

    pub(super) fn rejected(&self, reason: String) -> CertificatesError {
        let [chain, _key, _roots] = &self.paths;
        CertificatesError::Untrusted { path: chain.clone(), reason }
    }

    /// Determines when the certificates in these credentials expire.
    pub(super) fn with_expiry(
        self,
        credentials: Credentials,
        revoked: Revocations,
    ) -> Result<NodeCertificates, CertificatesError> {
        let [chain, _, roots] = &self.contents;
        let [chain_path, _, roots_path] = &self.paths;
        let chain = StoredCertificate::all(chain).map_err(|reason| self.rejected(reason))?;
        let roots = StoredCertificate::all(roots);
        let roots = roots.map_err(|reason| self.invalid(CredentialsError::Authorities(reason)))?;
        let signed = revoked.check_signatures(&roots);
        signed.map_err(|reason| self.invalid(CredentialsError::Crl(reason)))?;
        let (own, intermediates) = chain.split_first().expect("credentials have a certificate");
        // Our TLS library does not check this, but those of third-party gRPC clients do.
        if !own.may_sign {
            return Err(self.rejected("its keyUsage does not include digitalSignature".to_owned()));
        }
        let path = own.path_to(&roots, intermediates);
        let expiry = |at: Option<OffsetDateTime>, path: &Path| Expiry {
            at: at.unwrap_or(own.expires),
            file: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        };
        let ca = expiry(path.map(|path| path.ca), roots_path);
        let own = expiry(path.map(|path| path.chain), chain_path);
        let trusted = CaBundle::new(roots);
        let issuer = trusted.find_issuer(&chain);
        let is_revoked = revoked.revokes_chain(&self.contents[0]);
        Ok(NodeCertificates {
            files: self,
            credentials,
            own,
            ca,
            trusted,
            revoked,
            is_revoked,
            issuer,
        })
    }
}

impl NodeCertificates {
    /// Checks that the node's own lists do not revoke its certificate.
    pub fn check_not_revoked(&self) -> Result<(), CertificatesError> {
        if self.is_revoked {
            return Err(self.files.rejected("it has been revoked".to_owned()));
        }
        Ok(())
    }

    /// Checks that these certificates may replace those of a running node.
    pub fn check_replaces(&self, former: &Self) -> Result<(), CertificatesError> {
        let checked = self.revoked.check_replaces(&former.revoked, &self.trusted);
        checked.map_err(|reason| former.files.invalid(CredentialsError::Crl(reason)))
    }

    /// The earliest expiry, if it is near, and the whole days remaining (negative once expired).
    pub fn expires_soon(&self) -> Option<(&Expiry, i64)> {
        let first = if self.ca.at < self.own.at { &self.ca } else { &self.own };
        Some((first, few_days_until(first.at.unix_timestamp())?))
    }

    /// Checks that peers and clients can still open connections at this time.
    pub fn check_valid(&self, now: OffsetDateTime) -> Result<(), String> {
        let Expiry { at, file } = &self.own;
        if now <= *at { Ok(()) } else { Err(format!("the certificate in {file} has expired")) }
    }
}
