//! Signing keys in every format that a node supports. rcgen itself only reads PKCS #8.

use raft_rpc::tls::pem::{Blocks, signing_key};
use rcgen::{PublicKeyData, SignatureAlgorithm, SubjectPublicKeyInfo};
use rustls::SignatureScheme;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::Signer;

use super::stored::StoredCertificate;

/// A private key that can sign certificates.
pub(super) struct Key {
    signer: Box<dyn Signer>,
    algorithm: &'static SignatureAlgorithm,
    /// The public key as encoded in a certificate.
    public_der: Vec<u8>,
    public: SubjectPublicKeyInfo,
}

impl Key {
    /// Parses a PEM file that contains exactly one key.
    pub(super) fn read(pem: &[u8]) -> Result<Self, String> {
        Self::from_der(Blocks::read(pem)?.key()?)
    }

    pub(super) fn from_der(der: &PrivateKeyDer<'_>) -> Result<Self, String> {
        let key = signing_key(der)?;
        let algorithms = [
            (SignatureScheme::ECDSA_NISTP256_SHA256, &rcgen::PKCS_ECDSA_P256_SHA256),
            (SignatureScheme::ECDSA_NISTP384_SHA384, &rcgen::PKCS_ECDSA_P384_SHA384),
            (SignatureScheme::ED25519, &rcgen::PKCS_ED25519),
            (SignatureScheme::RSA_PKCS1_SHA256, &rcgen::PKCS_RSA_SHA256),
        ];
        let usable = algorithms.into_iter().find_map(|(scheme, algorithm)| {
            let signer = key.choose_scheme(&[scheme])?;
            let public_der = key.public_key()?.to_vec();
            let public = SubjectPublicKeyInfo::from_der(&public_der).ok()?;
            Some(Self { signer, algorithm, public_der, public })
        });
        usable.ok_or_else(|| "this type of key cannot sign certificates".to_owned())
    }

    pub(super) fn belongs_to(&self, certificate: &StoredCertificate) -> bool {
        self.public_der == certificate.public_key
    }
}

impl PublicKeyData for Key {
    fn der_bytes(&self) -> &[u8] {
        self.public.der_bytes()
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.algorithm
    }
}

impl rcgen::SigningKey for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.signer.sign(message).map_err(|_unknown| rcgen::Error::RemoteKeyError)
    }
}
