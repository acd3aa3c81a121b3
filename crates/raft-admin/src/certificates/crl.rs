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
            let crl = Crl { der: der.clone(), entries, number };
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
