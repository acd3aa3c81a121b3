//! X.509 parsing and certification path building.

use std::collections::BTreeSet;
use std::net::IpAddr;

use raft_rpc::tls::pem::Blocks;
use time::OffsetDateTime;
use x509_parser::certificate::X509Certificate;
use x509_parser::error::X509Error;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer as _;

use super::crl::Serial;

/// A certificate from a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredCertificate {
    pub(super) der: Vec<u8>,
    pub(super) subject: Vec<u8>,
    pub(super) serial: Serial,
    /// The common name in the subject.
    pub(super) common_name: String,
    pub(super) public_key: Vec<u8>,
    /// The subject alternative names: lower-case DNS names and IP addresses.
    pub(super) names: BTreeSet<String>,
    /// Whether `keyUsage` permits signing a handshake.
    pub(super) may_sign: bool,
    pub(super) expires: OffsetDateTime,
}

/// When the certificates on a path expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PathExpiry {
    /// The earliest expiry, excluding the root CA.
    pub(super) chain: OffsetDateTime,
    pub(super) ca: OffsetDateTime,
}

impl StoredCertificate {
    /// Parses all certificates in a PEM file.
    pub(super) fn all(pem: &[u8]) -> Result<Vec<Self>, String> {
        let numbered = (1..).zip(Blocks::read(pem)?.certificates);
        numbered
            .map(|(number, der)| {
                Self::from_der(&der).ok_or(format!("certificate {number} is corrupt"))
            })
            .collect()
    }

    pub(super) fn from_der(der: &[u8]) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        // Ignore invalid extensions, which some old CAs in public bundles have.
        let alternatives = parsed.subject_alternative_name().ok().flatten();
        let names = alternatives.iter().flat_map(|names| &names.value.general_names);
        let common_name = parsed.subject().iter_common_name().find_map(|name| name.as_str().ok());
        let usage = parsed.key_usage().ok().flatten();
        Some(Self {
            der: der.to_vec(),
            subject: parsed.subject().as_raw().to_vec(),
            serial: Serial::of(&parsed),
            common_name: common_name.unwrap_or_default().to_owned(),
            public_key: parsed.public_key().raw.to_vec(),
            names: names.filter_map(name).collect(),
            may_sign: usage.is_none_or(|usage| usage.value.digital_signature()),
            expires: parsed.validity().not_after.to_datetime(),
        })
    }

    /// The certificate in PEM format.
    pub(super) fn pem(&self) -> String {
        pem_block("CERTIFICATE", &self.der)
    }

    /// Whether this CA signed the certificate. Names alone are not unique.
    pub(super) fn has_issued(&self, certificate: &Self) -> bool {
        let verify = || -> Result<(), X509Error> {
            let (_, issuer) = X509Certificate::from_der(&self.der)?;
            let (_, signed) = X509Certificate::from_der(&certificate.der)?;
            signed.verify_signature(Some(issuer.public_key()))
        };
        self.subject == certificate.serial.issuer && verify().is_ok()
    }

    /// Finds the path from this certificate to a CA whose chain expires last. `intermediates` that
    /// are not on that path are ignored.
    pub(super) fn path_to(&self, ca_certs: &[Self], intermediates: &[Self]) -> Option<PathExpiry> {
        let direct = ca_certs.iter().filter(|ca| ca.has_issued(self));
        let direct = direct.map(|ca| PathExpiry { chain: self.expires, ca: ca.expires });
        let issuers = intermediates.iter().filter(|issuer| issuer.has_issued(self));
        let indirect = issuers.filter_map(|issuer| {
            let rest = intermediates.iter().filter(|other| other.subject != issuer.subject);
            let path = issuer.path_to(ca_certs, &rest.cloned().collect::<Vec<_>>())?;
            Some(PathExpiry { chain: path.chain.min(self.expires), ..path })
        });
        direct.chain(indirect).max()
    }
}

pub(super) fn pem_block(label: &str, der: &[u8]) -> String {
    let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    pem::encode_config(&pem::Pem::new(label, der), config)
}

fn name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let v6 = || <[u8; 16]>::try_from(*bytes).map(IpAddr::from);
            v4.or_else(|_| v6()).ok().map(|address| address.to_string())
        }
        _ => None,
    }
}
