//! A strict PEM parser.
//!
//! Common parsers skip blocks that they do not recognise. A node would then silently trust fewer
//! CAs than its file lists. This parser either returns every block or rejects the file.

use std::sync::Arc;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};
use rustls::sign::SigningKey;

use super::messages::{KEY_TYPES, describe_path_error};

/// The first byte of a DER-encoded CRL.
const DER_SEQUENCE: u8 = 0x30;

/// The content of a file.
#[derive(Debug, Default)]
pub struct Blocks {
    /// The certificates, in file order.
    pub certificates: Vec<CertificateDer<'static>>,
    /// The private keys.
    pub keys: Vec<PrivateKeyDer<'static>>,
}

impl Blocks {
    /// Parses all blocks. Text between them, such as OpenSSL writes, is allowed.
    pub fn read(content: &[u8]) -> Result<Self, String> {
        let mut blocks = Self::default();
        for_each_block(content, |label, block| blocks.add(label, block))?;
        Ok(blocks)
    }

    fn add(&mut self, label: &str, block: &str) -> Result<(), String> {
        let corrupt = |_error| "is corrupt".to_owned();
        match label {
            "CERTIFICATE" => {
                let certificate =
                    CertificateDer::from_pem_slice(block.as_bytes()).map_err(corrupt)?;
                webpki::anchor_from_trusted_cert(&certificate)
                    .map_err(|error| format!("cannot be used: {}", describe_path_error(&error)))?;
                self.certificates.push(certificate);
            }
            "PRIVATE KEY" | "EC PRIVATE KEY" | "RSA PRIVATE KEY" => {
                self.keys.push(PrivateKeyDer::from_pem_slice(block.as_bytes()).map_err(corrupt)?);
            }
            // `openssl ecparam -genkey` writes the name of the curve, which the key contains too.
            "EC PARAMETERS" => (),
            _ => {
                return Err(
                    "would have no effect: only CERTIFICATE, PRIVATE KEY, EC PRIVATE KEY and \
                            RSA PRIVATE KEY are supported"
                        .to_owned(),
                );
            }
        }
        Ok(())
    }

    /// The only private key of the file.
    pub fn key(&self) -> Result<&PrivateKeyDer<'static>, String> {
        match &*self.keys {
            [key] => Ok(key),
            [] => Err("the file contains no private key".to_owned()),
            keys => Err(format!("the file contains {} private keys instead of one", keys.len())),
        }
    }
}

/// Parses a file of certificate revocation lists (CRLs) in PEM format. As in etcd, it may also be a
/// single CRL in DER format.
pub fn read_crls(content: &[u8]) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
    let mut crls = Vec::new();
    if content.first() == Some(&DER_SEQUENCE) {
        crls.push(content.to_vec().into());
    } else {
        for_each_block(content, |label, block| {
            if label != "X509 CRL" {
                return Err("would have no effect: only X509 CRL is supported".to_owned());
            }
            let crl = CertificateRevocationListDer::from_pem_slice(block.as_bytes());
            crls.push(crl.or(Err("is corrupt"))?);
            Ok(())
        })?;
    }
    if crls.is_empty() { Err("the file contains no CRL".to_owned()) } else { Ok(crls) }
}

/// Passes the label and the normalised text of each block to `add`. Its error is a sentence
/// fragment such as "is corrupt", which this function prefixes with the block's label and line.
fn for_each_block(
    content: &[u8],
    mut add: impl FnMut(&str, &str) -> Result<(), String>,
) -> Result<(), String> {
    // Decode lossily, because the text between the blocks may be in any encoding.
    let (text, ..) = encoding_rs::UTF_8.decode(content);
    if text.contains(|ch| ch < '\t') {
        return Err(
            "the file is binary (DER, PKCS #12, or UTF-16 without a byte-order mark), not PEM"
                .into(),
        );
    }
    // PEM is ASCII, so other characters mean nothing. In files concatenated with `cat`, they
    // can precede a BEGIN line, and so can the END line of the previous file.
    let text = text.replace(|ch: char| !ch.is_ascii(), "");
    let text = text.replace("----------BEGIN ", "-----\r-----BEGIN ");
    let mut lines = (1..)
        .zip(text.split('\n'))
        .flat_map(|(number, line)| line.split('\r').map(move |line| (number, line.trim())));
    while let Some((number, line)) = lines.next() {
        match line.strip_prefix("-----BEGIN ").and_then(|rest| rest.strip_suffix("-----")) {
            Some(label) => read_block(label, lines.by_ref().map(|(_, line)| line))
                .and_then(|block| add(label, &block))
                .map_err(|reason| format!("the {label} block on line {number} {reason}"))?,
            None if is_part_of_block(line) => {
                return Err(format!("line {number} is part of a block without a valid BEGIN line"));
            }
            None => (),
        }
    }
    Ok(())
}

/// Reads the rest of a block.
fn read_block<'a>(label: &str, lines: impl Iterator<Item = &'a str>) -> Result<String, String> {
    let mut body = String::new();
    let mut last = "";
    for line in lines {
        last = line;
        if line.contains("-----") {
            break;
        }
        body.push_str(line);
    }
    let end = format!("-----END {label}-----");
    if !last.starts_with(&end) {
        return Err("has no valid END line".to_owned());
    }
    if label == "ENCRYPTED PRIVATE KEY" || body.starts_with("Proc-Type:") {
        return Err("is encrypted: store the key without a passphrase".to_owned());
    }
    Ok(format!("-----BEGIN {label}-----\n{body}\n{end}\n"))
}

/// Whether a line outside any block looks like a block's boundary or data.
fn is_part_of_block(line: &str) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/".contains(&byte);
    let is_fingerprint = line.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_data = line.len() >= 64 && line.bytes().all(is_base64) && !is_fingerprint;
    let is_comment = line.starts_with('#');
    let is_boundary = !is_comment && (line.contains("--BEGIN") || line.contains("--END"));
    is_data || is_boundary
}

/// Loads a private key for signing.
pub fn signing_key(key: &PrivateKeyDer<'_>) -> Result<Arc<dyn SigningKey>, String> {
    let loaded = super::provider().key_provider.load_private_key(key.clone_key());
    loaded.map_err(|_unknown| format!("the key is corrupt, or is not {KEY_TYPES}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "-----BEGIN PRIVATE KEY-----\r\na2V5\r\n-----END PRIVATE KEY-----\r\n";

    #[test]
    fn a_block_is_the_same_in_every_encoding() {
        let marked = format!("\u{feff}{KEY}");
        for content in [
            marked.clone().into_bytes(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            [b"friendlyName: caf\xe9\n", KEY.as_bytes()].concat(),
        ] {
            assert_eq!(Blocks::read(&content).unwrap().key().unwrap().secret_der(), b"key");
        }
        let unmarked: Vec<u8> = KEY.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(Blocks::read(&unmarked).is_err());
    }
}
