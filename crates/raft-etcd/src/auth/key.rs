//! JWT signing and verification keys. The key determines the signing method, so a forged token
//! cannot select a weaker one in its header (algorithm confusion).

use std::fmt;
use std::path::Path;

use bytes::Bytes;
use raft_config::JwtConfig;
use raft_console::owners::name_owner;
use raft_rpc::tls::pem::{Blocks, signing_key};
use ring::hmac;
use ring::signature::{
    self, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey, VerificationAlgorithm,
};
use rustls::SignatureScheme as Scheme;
use rustls::sign::Signer;
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo, parse_x509_pem};

/// The asymmetric methods: name, signing scheme and verification algorithm.
const METHODS: [(&str, Scheme, &dyn VerificationAlgorithm); 9] = [
    ("RS256", Scheme::RSA_PKCS1_SHA256, &signature::RSA_PKCS1_2048_8192_SHA256),
    ("RS384", Scheme::RSA_PKCS1_SHA384, &signature::RSA_PKCS1_2048_8192_SHA384),
    ("RS512", Scheme::RSA_PKCS1_SHA512, &signature::RSA_PKCS1_2048_8192_SHA512),
    ("PS256", Scheme::RSA_PSS_SHA256, &signature::RSA_PSS_2048_8192_SHA256),
    ("PS384", Scheme::RSA_PSS_SHA384, &signature::RSA_PSS_2048_8192_SHA384),
    ("PS512", Scheme::RSA_PSS_SHA512, &signature::RSA_PSS_2048_8192_SHA512),
    ("ES256", Scheme::ECDSA_NISTP256_SHA256, &signature::ECDSA_P256_SHA256_FIXED),
    ("ES384", Scheme::ECDSA_NISTP384_SHA384, &signature::ECDSA_P384_SHA384_FIXED),
    ("EdDSA", Scheme::ED25519, &signature::ED25519),
];

/// The key that a node uses to sign and verify tokens.
pub struct SigningKey {
    method: String,
    kind: KeyKind,
}

enum KeyKind {
    /// A key pair generated at startup. The private key exists only in memory.
    Ephemeral(Ed25519KeyPair),
    /// A configured secret that all nodes share.
    Secret(hmac::Key),
    /// A configured key pair that all nodes share. A node with only the public key cannot sign.
    Pair(Option<Box<dyn Signer>>, UnparsedPublicKey<Vec<u8>>),
}

impl SigningKey {
    /// Loads the configured key, or generates an ephemeral one if none is configured. The error is
    /// a message for the operator.
    pub fn new(config: Option<&JwtConfig>) -> Result<Self, String> {
        let Some(JwtConfig { method, private_key, public_key }) = config else {
            let pair = Ed25519KeyPair::from_seed_unchecked(&rand::random::<[u8; 32]>());
            let kind = KeyKind::Ephemeral(pair.expect("any 32-byte seed is valid"));
            return Ok(Self { method: "EdDSA".to_owned(), kind });
        };
        let secret = |algorithm| {
            let path = private_key.as_ref().ok_or(format!("{method} requires a private key"))?;
            let key = read(path, |bytes| match bytes {
                [] => Err("the file is empty".to_owned()),
                _ => Ok(hmac::Key::new(algorithm, bytes)),
            });
            key.map(KeyKind::Secret)
        };
        let kind = match &**method {
            "HS256" => secret(hmac::HMAC_SHA256)?,
            "HS384" => secret(hmac::HMAC_SHA384)?,
            "HS512" => secret(hmac::HMAC_SHA512)?,
            _ => read_pair(method, private_key.as_deref(), public_key.as_deref())?,
        };
        let key = Self { method: method.clone(), kind };
        if key.sign(b"").is_some_and(|signature| !key.verify(b"", &signature)) {
            return Err("the public key does not match the private key".to_owned());
        }
        Ok(key)
    }

    pub(super) fn method(&self) -> &str {
        &self.method
    }

    pub(super) fn is_ephemeral(&self) -> bool {
        matches!(self.kind, KeyKind::Ephemeral(_))
    }

    /// The public key that the node must publish. `None` for a configured key.
    pub(super) fn ephemeral_public_key(&self) -> Option<Bytes> {
        let KeyKind::Ephemeral(pair) = &self.kind else { return None };
        Some(Bytes::copy_from_slice(pair.public_key().as_ref()))
    }

    /// Signs a message. Returns `None` if the node has only a public key.
    pub(super) fn sign(&self, message: &[u8]) -> Option<Vec<u8>> {
        match &self.kind {
            KeyKind::Ephemeral(pair) => Some(pair.sign(message).as_ref().to_vec()),
            KeyKind::Secret(key) => Some(hmac::sign(key, message).as_ref().to_vec()),
            KeyKind::Pair(signer, _) => {
                let signature = signer.as_ref()?.sign(message).ok()?;
                match &*self.method {
                    "ES256" => to_fixed_width(&signature, 32),
                    "ES384" => to_fixed_width(&signature, 48),
                    _ => Some(signature),
                }
            }
        }
    }

    pub(super) fn verify(&self, message: &[u8], signature: &[u8]) -> bool {
        match &self.kind {
            KeyKind::Ephemeral(pair) => {
                verify_ephemeral(pair.public_key().as_ref(), message, signature)
            }
            KeyKind::Secret(key) => hmac::verify(key, message, signature).is_ok(),
            KeyKind::Pair(_, public) => public.verify(message, signature).is_ok(),
        }
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.method)
    }
}

/// Verifies a signature against an ephemeral public key, which may belong to another process.
pub(super) fn verify_ephemeral(public_key: &[u8], message: &[u8], signature: &[u8]) -> bool {
    UnparsedPublicKey::new(&signature::ED25519, public_key).verify(message, signature).is_ok()
}

/// Reads a key pair. If there is no public key file, derives the public key from the private key.
fn read_pair(
    method: &str,
    private: Option<&Path>,
    public: Option<&Path>,
) -> Result<KeyKind, String> {
    let Some(&(_, scheme, algorithm)) = METHODS.iter().find(|(name, ..)| *name == method) else {
        let asymmetric_methods = METHODS.map(|(name, ..)| name).join(", ");
        return Err(format!(
            "unsupported signing method `{method}`: expected one of HS256, HS384, HS512, \
             {asymmetric_methods}"
        ));
    };
    let load = |bytes: &[u8]| {
        let key = signing_key(Blocks::read(bytes)?.key()?)?;
        let signer =
            key.choose_scheme(&[scheme]).ok_or(format!("the key cannot be used with {method}"))?;
        Ok((signer, key.public_key().and_then(|info| public_key_from_spki(&info))))
    };
    let (signer, derived_public) = private.map(|path| read(path, load)).transpose()?.unzip();
    let no_key = || "the file contains no public key or certificate in PEM format".to_owned();
    let public_key = match public {
        Some(path) => read(path, |bytes| public_key_from_pem(bytes).ok_or_else(no_key))?,
        None => {
            derived_public.flatten().ok_or(format!("{method} requires a private or public key"))?
        }
    };
    Ok(KeyKind::Pair(signer, UnparsedPublicKey::new(algorithm, public_key)))
}

fn read<T>(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, String>) -> Result<T, String> {
    let content = std::fs::read(path).map_err(|error| name_owner(path, error).to_string());
    let parsed = content.and_then(|bytes| parse(&bytes));
    parsed.map_err(|reason| format!("{}: {reason}", path.display()))
}

fn public_key_from_pem(bytes: &[u8]) -> Option<Vec<u8>> {
    let text = raft_console::text::decode(bytes).ok()?;
    let (_, block) = parse_x509_pem(text.as_bytes()).ok()?;
    match &*block.label {
        "CERTIFICATE" => public_key_from_spki(block.parse_x509().ok()?.public_key().raw),
        "RSA PUBLIC KEY" => Some(block.contents),
        _ => public_key_from_spki(&block.contents),
    }
}

fn public_key_from_spki(der: &[u8]) -> Option<Vec<u8>> {
    let (_rest, info) = SubjectPublicKeyInfo::from_der(der).ok()?;
    Some(info.subject_public_key.data.to_vec())
}

/// Converts an ECDSA signature from the TLS format, a DER sequence of two integers, to the JWT
/// format, in which each integer is exactly `width` bytes long.
fn to_fixed_width(der: &[u8], width: usize) -> Option<Vec<u8>> {
    // Skip the tag and the length of the sequence.
    let mut rest = der.get(2..)?;
    let mut fixed = Vec::new();
    while let [_tag, length, tail @ ..] = rest {
        let (number, next) = tail.split_at_checked(usize::from(*length))?;
        fixed.resize(fixed.len() + width.saturating_sub(number.len()), 0);
        fixed.extend(&number[number.len().saturating_sub(width)..]);
        rest = next;
    }
    Some(fixed)
}
