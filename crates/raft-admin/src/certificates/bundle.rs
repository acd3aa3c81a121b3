//! Finds the trusted CA that a certificate depends on, to track the progress of a CA rotation.

use std::hash::Hasher as _;

use fnv::FnvHasher;

use super::stored::StoredCertificate;

/// The maximum number of intermediates on a path, as in webpki.
const INTERMEDIATES_MAX: usize = 6;

/// Identifies a CA on all nodes. A successor may have the same name, so this is a hash of the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CaId(u64);

impl CaId {
    pub fn of_key(public_key: &[u8]) -> Self {
        let mut hasher = FnvHasher::default();
        hasher.write(public_key);
        Self(hasher.finish())
    }
}

impl From<CaId> for u64 {
    fn from(CaId(hash): CaId) -> Self {
        hash
    }
}

/// The trusted CAs, in the order of their file.
#[derive(Debug)]
pub struct CaBundle(Vec<StoredCertificate>);

impl CaBundle {
    pub(super) fn new(ca_certs: Vec<StoredCertificate>) -> Self {
        Self(ca_certs)
    }

    pub fn ids(&self) -> impl Iterator<Item = CaId> {
        self.0.iter().map(|ca| CaId::of_key(&ca.public_key))
    }

    /// Whether a CA has this DER-encoded subject.
    pub(super) fn has_name(&self, name: &[u8]) -> bool {
        self.0.iter().any(|ca| ca.subject == name)
    }

    /// The CA of a DER-encoded chain that a handshake has verified against this bundle.
    pub fn issuer_of_verified<'a>(&self, chain: impl Iterator<Item = &'a [u8]>) -> Option<CaId> {
        // Outside a rotation, a handshake verifies no additional signature.
        if let [only] = &self.0[..] {
            return Some(CaId::of_key(&only.public_key));
        }
        self.find_issuer(&chain.filter_map(StoredCertificate::from_der).collect::<Vec<_>>())
    }

    /// The CA closest to the first certificate. So a cross-signed CA takes precedence over its
    /// signer. The search does not backtrack, because a client chooses the chain.
    pub(super) fn find_issuer(&self, chain: &[StoredCertificate]) -> Option<CaId> {
        let (mut certificate, intermediates) = chain.split_first()?;
        for _ in 0..=INTERMEDIATES_MAX {
            if let Some(ca) = self.0.iter().find(|ca| ca.has_issued(certificate)) {
                return Some(CaId::of_key(&ca.public_key));
            }
            certificate = intermediates.iter().find(|issuer| issuer.has_issued(certificate))?;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DnType, Issuer, KeyPair};

    use super::*;

    type Signer = Issuer<'static, KeyPair>;

    fn certificate(name: &str, issuer: Option<&Signer>) -> (StoredCertificate, Signer) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new([]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        let signed = match issuer {
            Some(issuer) => params.signed_by(&key, issuer),
            None => params.self_signed(&key),
        };
        (StoredCertificate::from_der(signed.unwrap().der()).unwrap(), Issuer::new(params, key))
    }

    #[test]
    fn cas_with_the_same_name_are_told_apart_through_intermediates() {
        let (new, new_signer) = certificate("etcd-ca", None);
        let (old, old_signer) = certificate("etcd-ca", None);
        let (intermediate, signer) = certificate("intermediate", Some(&old_signer));
        let (old_leaf, _) = certificate("web", Some(&signer));
        let (new_leaf, _) = certificate("web", Some(&new_signer));
        let bundle = CaBundle::new(vec![new.clone(), old]);
        let ids: Vec<CaId> = bundle.ids().collect();
        assert_ne!(ids[0], ids[1]);
        assert_eq!(bundle.find_issuer(&[new_leaf]), Some(ids[0]));
        assert_eq!(bundle.find_issuer(&[old_leaf.clone(), new, intermediate]), Some(ids[1]));
        assert_eq!(bundle.find_issuer(&[old_leaf]), None);
    }
}
