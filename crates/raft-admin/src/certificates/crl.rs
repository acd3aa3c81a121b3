//! Parses certificate revocation lists (CRLs).
//!
//! The TLS library enforces them during a handshake. This module finds the revoked certificates of
//! open connections, and rejects files that the library would not enforce in full.

use std::collections::{BTreeMap, BTreeSet};

use raft_rpc::tls::pem::read_crls;
use rustls::pki_types::CertificateRevocationListDer;
use time::OffsetDateTime;
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer as _;
use x509_parser::revocation_list::CertificateRevocationList;

use super::bundle::CaBundle;
use super::presented::PresentedCertificate;
use super::stored::StoredCertificate;

/// Identifies a certificate in a CRL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Serial {
    /// The DER-encoded name of its CA.
    pub(super) issuer: Vec<u8>,
    pub(super) number: Vec<u8>,
}

/// The CRLs of a file, by the name of their CA.
#[derive(Debug, Default)]
pub struct Revocations(pub(super) BTreeMap<Vec<u8>, Crl>);

#[derive(Debug)]
pub(super) struct Crl {
    pub(super) der: CertificateRevocationListDer<'static>,
    /// The revoked serial numbers, and when each was revoked.
    pub(super) entries: BTreeMap<Vec<u8>, OffsetDateTime>,
    pub(super) number: u64,
    /// The name of its CA, for messages.
    issuer: String,
}

impl Serial {
    pub(super) fn of(certificate: &X509Certificate<'_>) -> Self {
        let issuer = certificate.issuer().as_raw().to_vec();
        Self { issuer, number: certificate.raw_serial().to_vec() }
    }
}

impl Revocations {
    pub(super) fn read(content: &[u8]) -> Result<Self, String> {
        let mut lists = BTreeMap::new();
        for der in read_crls(content)? {
            let (_, parsed) = CertificateRevocationList::from_der(&der).or(Err("it is corrupt"))?;
            let entries = parsed.iter_revoked_certificates();
            let entries = entries
                .map(|entry| (entry.raw_serial().to_vec(), entry.revocation_date.to_datetime()))
                .collect();
            let number = parsed.crl_number().and_then(|it| it.try_into().ok()).unwrap_or(0);
            let issuer = parsed.issuer();
            let crl = Crl { der: der.clone(), entries, number, issuer: issuer.to_string() };
            // The TLS library would use only the first.
            if lists.insert(issuer.as_raw().to_vec(), crl).is_some() {
                return Err(format!(
                    "the file has two CRLs from {issuer}: keep only the newer one"
                ));
            }
        }
        Ok(Self(lists))
    }

    pub(super) fn lists(&self) -> Vec<CertificateRevocationListDer<'static>> {
        self.0.values().map(|crl| crl.der.clone()).collect()
    }

    pub(super) fn contains(&self, serial: &Serial) -> bool {
        self.0.get(&serial.issuer).is_some_and(|crl| crl.entries.contains_key(&serial.number))
    }

    /// Whether this certificate, or an intermediate that came with it, is revoked.
    pub fn revokes(&self, certificate: &PresentedCertificate) -> bool {
        certificate.serials.iter().any(|serial| self.contains(serial))
    }

    /// All revoked serial numbers, in order.
    pub fn serial_numbers(&self) -> BTreeSet<&[u8]> {
        self.0.values().flat_map(|crl| crl.entries.keys().map(Vec::as_slice)).collect()
    }

    /// Whether the first certificate in this PEM file, or one of its intermediates, is revoked.
    pub(super) fn revokes_chain(&self, chain: &[u8]) -> bool {
        let chain = StoredCertificate::all(chain).unwrap_or_default();
        chain.iter().any(|certificate| self.contains(&certificate.serial))
    }

    /// Checks that these lists may replace the former ones. Only a newer list of the same CA can
    /// undo a revocation, so that a missing, old or foreign file admits nobody.
    pub(super) fn check_replaces(&self, former: &Self, trusted: &CaBundle) -> Result<(), String> {
        for (name, old) in &former.0 {
            let new = self.0.get(name);
            let is_kept = |serial| new.is_some_and(|new| new.entries.contains_key(serial));
            let is_superseded = new.map_or(!trusted.has_name(name), |new| old.number < new.number);
            if !is_superseded && !old.entries.keys().all(is_kept) {
                return Err(format!(
                    "it is missing, or lacks certificates that {} has revoked: restore the latest \
                     list, or restart the node to accept them again",
                    old.issuer
                ));
            }
        }
        Ok(())
    }

    /// Whether there are lists, but none is from a trusted CA. They can then only apply to an
    /// intermediate CA.
    pub fn are_all_foreign(&self, trusted: &CaBundle) -> bool {
        !self.0.is_empty() && !self.0.keys().any(|name| trusted.has_name(name))
    }

    /// Checks each list against the trusted CAs with its name. After a mismatch, a handshake would
    /// reject all certificates of that CA.
    pub(super) fn check_signatures(&self, ca_certs: &[StoredCertificate]) -> Result<(), String> {
        for ca in ca_certs {
            let Some(crl) = self.0.get(&ca.subject) else { continue };
            let is_signed = || -> Option<()> {
                let (_, issuer) = X509Certificate::from_der(&ca.der).ok()?;
                let (_, list) = CertificateRevocationList::from_der(&crl.der).ok()?;
                list.verify_signature(issuer.public_key()).ok()
            };
            if is_signed().is_none() {
                return Err(format!("its signature does not match the CA `{}`", ca.common_name));
            }
        }
        Ok(())
    }
}
