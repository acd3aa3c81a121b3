//! Revokes certificates.
//!
//! A renewal replaces a file, but the old certificate stays valid, and may be the one whose key has
//! leaked. The directory therefore keeps a copy of each certificate until it expires.

use std::collections::BTreeMap;

use raft_api::certificate_names::{of_client, of_node};
use rcgen::{CertificateRevocationListParams, KeyIdMethod, RevokedCertParams, SerialNumber};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::FromDer as _;

use super::crl::{Revocations, Serial};
use super::directory::Directory;
use super::error::IssueError;
use super::stored::{StoredCertificate, pem_block};
use super::{CLOCK_SKEW_MAX, CRL, Issuer};

/// The file with those copies.
pub(super) const ISSUED: &str = "ca.issued";

pub(super) fn read_crl(
    dir: &Directory,
    ca_certs: &[StoredCertificate],
) -> Result<Revocations, IssueError> {
    let Some(content) = dir.read(CRL)? else { return Ok(Revocations::default()) };
    let corrupt = |reason| IssueError::CorruptCrl { path: dir.path(CRL), reason };
    let revoked = Revocations::read(&content).map_err(corrupt)?;
    revoked.check_signatures(ca_certs).map_err(corrupt)?;
    Ok(revoked)
}

impl Issuer<'_> {
    /// Adds the certificates of the planned names to the CRL. Renewal then replaces them.
    pub(super) fn revoke(&mut self) -> Result<(), IssueError> {
        let mut known = self.unexpired_certificates()?;
        known.retain(|serial, _| !self.revoked.contains(serial));
        let mut serials = Vec::new();
        for name in &self.plan.revoke {
            let owned: Vec<_> = known.values().filter(|it| self.belongs_to(it, name)).collect();
            if owned.is_empty() {
                let dir = self.plan.dir.clone();
                return Err(IssueError::NothingToRevoke { dir, name: name.clone() });
            }
            if !owned.iter().all(|certificate| self.newest_ca().has_issued(certificate)) {
                return Err(IssueError::RevokedByOldCa { name: name.clone() });
            }
            serials.extend(owned.iter().map(|certificate| certificate.serial.number.clone()));
        }
        self.report.revoked = serials.len();

        let ca = self.newest_ca();
        let former = self.revoked.0.get(&ca.subject);
        let mut entries = former.map_or_default(|crl| crl.entries.clone());
        entries.extend(serials.into_iter().map(|serial| (serial, self.now)));
        let entry = |(serial, revocation_time): (Vec<u8>, _)| RevokedCertParams {
            serial_number: SerialNumber::from(serial),
            revocation_time,
            reason_code: None,
            invalidity_date: None,
        };
        let params = CertificateRevocationListParams {
            this_update: self.now - CLOCK_SKEW_MAX,
            // Nothing renews the list on a schedule.
            next_update: ca.expires,
            crl_number: former.map_or(1, |crl| crl.number.saturating_add(1)).into(),
            issuing_distribution_point: None,
            revoked_certs: entries.into_iter().map(entry).collect(),
            key_identifier_method: key_identifier(ca),
        };
        let mut content = params.signed_by(&self.signing_ca()?)?.pem()?;
        let others = self.revoked.0.iter().filter(|(issuer, _)| **issuer != ca.subject);
        content.extend(others.map(|(_, crl)| pem_block("X509 CRL", &crl.der)));
        self.dir.stage(CRL, content);
        self.revoked = read_crl(&self.dir, &self.ca_certs)?;
        Ok(())
    }

    /// Whether this certificate is revoked, and this command may replace its key.
    pub(super) fn must_replace_revoked(&self, certificate: &StoredCertificate) -> bool {
        self.revoked.contains(&certificate.serial) && self.own.contains(certificate)
    }

    /// Updates the copies, if this run changes any file.
    pub(super) fn record_issued(&mut self) -> Result<(), IssueError> {
        let known = self.unexpired_certificates()?;
        if self.dir.has_changes() && !known.is_empty() {
            self.dir.stage(ISSUED, known.values().map(StoredCertificate::pem).collect());
        }
        Ok(())
    }

    /// The former, current and staged certificates of the trusted CAs. This includes revoked ones,
    /// in case the CRL is lost.
    fn unexpired_certificates(&self) -> Result<BTreeMap<Serial, StoredCertificate>, IssueError> {
        let mut all = self.dir.certificates(ISSUED)?;
        all.extend(self.issued.iter().map(|issued| issued.certificate.clone()));
        let nodes = self.plan.nodes.iter().map(|(id, _)| format!("{id}.crt"));
        for file in nodes.chain(self.clients.iter().map(|client| format!("{client}.pem"))) {
            all.extend(self.dir.certificates(&file)?.into_iter().take(1));
        }
        all.retain(|certificate| {
            self.now < certificate.expires
                && self.ca_certs.iter().any(|ca| ca.subject == certificate.serial.issuer)
        });
        Ok(all.into_iter().map(|certificate| (certificate.serial.clone(), certificate)).collect())
    }

    /// Whether the certificate names this client, or this node, such as `n1`.
    fn belongs_to(&self, certificate: &StoredCertificate, name: &str) -> bool {
        let cluster = &self.plan.cluster;
        let node = name.strip_prefix('n').and_then(|id| id.parse().ok());
        let mut names =
            node.map(|id| of_node(cluster, id)).into_iter().chain([of_client(cluster, name)]);
        names.any(|name| certificate.names.contains(&name))
    }
}

/// OpenSSL ignores a CRL whose `authorityKeyIdentifier` differs from the CA's own identifier.
fn key_identifier(ca: &StoredCertificate) -> KeyIdMethod {
    let parsed = X509Certificate::from_der(&ca.der).ok();
    let mut extensions = parsed.iter().flat_map(|(_, x509)| x509.iter_extensions());
    let own = extensions.find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0.to_vec()),
        _ => None,
    });
    own.map_or(KeyIdMethod::Sha256, KeyIdMethod::PreSpecified)
}
