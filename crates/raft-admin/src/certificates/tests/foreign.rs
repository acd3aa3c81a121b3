//! Externally issued certificates and keys: a node uses them or explains why not, and they are
//! never overwritten.

use std::assert_matches;

use super::*;

/// A certificate with its key.
struct Pair {
    certificate: String,
    key: String,
}

impl Pair {
    /// Creates a certificate that is valid for a year, self-signed if there is no issuer.
    fn new(
        common_name: &str,
        issuer: Option<&Self>,
        change: impl FnOnce(&mut CertificateParams),
    ) -> Self {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap();
        let mut params = CertificateParams::default();
        params.distinguished_name = distinguished_name(common_name);
        params.not_after = in_days(365);
        change(&mut params);
        let certificate = match issuer {
            None => params.self_signed(&key),
            Some(Self { certificate, key: signer }) => {
                let signer = KeyPair::from_pem(signer).unwrap();
                params
                    .signed_by(&key, &rcgen::Issuer::from_ca_cert_pem(certificate, signer).unwrap())
            }
        };
        Self { certificate: certificate.unwrap().pem(), key: key.serialize_pem() }
    }

    fn ca(common_name: &str, issuer: Option<&Self>, days: i64) -> Self {
        Self::new(common_name, issuer, |params| {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.not_after = in_days(days);
        })
    }

    /// Issues a certificate for node 1.
    fn node(&self, change: impl FnOnce(&mut CertificateParams)) -> Self {
        Self::new("n1", Some(self), |params| {
            set_names(params, &[&of_node("demo", 1), &of_any_node("demo")]);
            change(params);
        })
    }

    /// The key as `openssl ecparam -genkey` writes it.
    fn key_in_sec1(&self) -> String {
        // The SEC 1 key starts at a fixed offset in the PKCS #8 encoding.
        let der = pem::parse(&self.key).unwrap().into_contents().split_off(29);
        block("EC PARAMETERS", b"curve") + &block("EC PRIVATE KEY", &der)
    }
}

fn in_days(days: i64) -> OffsetDateTime {
    OffsetDateTime::now_utc() + Duration::days(days) + Duration::hours(12)
}

fn set_names(params: &mut CertificateParams, names: &[&str]) {
    let name = |name: &&str| rcgen::SanType::DnsName((*name).try_into().unwrap());
    params.subject_alt_names = names.iter().map(name).collect();
}

fn block(label: &str, content: &[u8]) -> String {
    pem::encode(&pem::Pem::new(label, content))
}

fn check(chain: &str, key: &str, roots: &str) -> Result<NodeCertificates, String> {
    let paths = ["n1.crt", "n1.key", CA].map(PathBuf::from);
    let files = NodeFiles { paths, contents: [chain, key, roots].map(Into::into), crl: None };
    files.check("demo", NodeId(1)).map_err(|error| error.to_string())
}

#[track_caller]
fn assert_rejected(checked: Result<NodeCertificates, String>, file: &str, expected: &str) {
    let error = checked.map(drop).expect_err(expected);
    assert!(error.starts_with(file) && error.contains(expected), "{expected}: {error}");
}

#[test]
fn a_node_takes_only_a_certificate_that_works_in_every_role() {
    use ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
    type Defect = fn(&mut CertificateParams);
    let root = Pair::ca("root", None, 3650);
    let defects: [(Defect, &str); 9] = [
        (|params| params.extended_key_usages = vec![ClientAuth], "is missing serverAuth"),
        (|params| params.extended_key_usages = vec![ServerAuth], "is missing clientAuth"),
        (
            |params| params.key_usages = vec![KeyUsagePurpose::KeyEncipherment],
            "does not include digitalSignature",
        ),
        (|params| set_names(params, &[&of_node("demo", 1)]), "not for any.demo."),
        (|params| set_names(params, &["*.demo.raft-node.internal"]), "not for n1.demo."),
        (|params| set_names(params, &[]), "no DNS name"),
        (|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained), "CA:true"),
        (|params| params.not_after = in_days(-2), "has expired"),
        (|params| params.not_before = in_days(2), "not valid yet"),
    ];
    for (defect, expected) in defects {
        let node = root.node(defect);
        assert_rejected(check(&node.certificate, &node.key, &root.certificate), "n1.crt", expected);
    }
    let intermediate = Pair::ca("between", Some(&root), 3650);
    let Pair { certificate, key } = intermediate.node(|_| ());
    let with_chain = |chain: String| check(&chain, &key, &root.certificate);
    with_chain(certificate.clone() + &intermediate.certificate).unwrap();
    for (chain, expected) in [
        (certificate.clone(), "intermediate certificate is missing"),
        (intermediate.certificate.clone() + &certificate, "certificate 2 matches the private key"),
        (certificate.clone() + &intermediate.certificate.repeat(300), "64 KiB"),
    ] {
        assert_rejected(with_chain(chain), "n1.crt", expected);
    }
}

#[test]
fn a_file_with_an_unusable_block_is_rejected() {
    let root = Pair::ca("root", None, 3650);
    let other = Pair::ca("other", None, 3650);
    let node = root.node(|_| ());
    let with_roots = |roots: &str| check(&node.certificate, &node.key, roots);
    let needed = &root.certificate;
    let other_pem = &other.certificate;
    for roots in [
        format!("\u{feff}{needed}{other_pem}"),
        format!("{other_pem}\u{feff}{needed}"),
        format!("{}{needed}", other_pem.trim_end()),
        format!("{other_pem}  {}", needed.replace('\n', "\r\n  ")),
        format!("# {}\nsubject=CN = root\n{needed}", other_pem.replace('\n', "\n# ")),
    ] {
        with_roots(&roots).unwrap();
    }
    for (addition, expected) in [
        (
            other_pem.replace("CERTIFICATE", "TRUSTED CERTIFICATE"),
            "TRUSTED CERTIFICATE block on line 1",
        ),
        (block("X509 CRL", b"list"), "would have no effect"),
        (block("CERTIFICATE", b"other bytes"), "is corrupt"),
        (other_pem[..100].to_owned(), "no valid END line"),
        (other_pem[1..].to_owned(), "line 1 is part of a block"),
        (format!("#{other_pem}"), "line 2 is part of a block"),
        (other_pem.replace("-----", "\u{2014}\u{2013}"), "line 2 is part of a block"),
        ("0\u{1}\u{2}".to_owned(), "binary"),
        (other.key.clone(), "an unused private key"),
    ] {
        assert_rejected(with_roots(&(addition + needed)), CA, expected);
    }
    let with_key = |key: &str| check(&node.certificate, key, needed);
    with_key(&node.key_in_sec1()).unwrap();
    with_key(&format!("{}{}{needed}", node.key, node.certificate)).unwrap();
    for (key, expected) in [
        (block("ENCRYPTED PRIVATE KEY", b"secret"), "passphrase"),
        (node.key.replacen('\n', "\nProc-Type: 4,ENCRYPTED\n\n", 1), "passphrase"),
        (block("PRIVATE KEY", b"another type"), "P-256"),
        (node.key.clone() + &other.key, "2 private keys"),
        (node.key.clone() + other_pem, "an unused certificate"),
        (other.key.clone(), "does not match"),
    ] {
        assert_rejected(with_key(&key), "n1.key", expected);
    }
    let alone = node.certificate.clone() + &node.key;
    assert_rejected(check(&alone, &alone, &alone), CA, "no CA certificate");
}

#[test]
fn only_certificates_in_use_expire() {
    let expiry = |chain: &str, node: &Pair, roots: &str| {
        let checked = check(&(node.certificate.clone() + chain), &node.key, roots).unwrap();
        checked.expires_soon().map(|(expiry, days)| (expiry.file.clone(), days))
    };
    // The expired CA has the same name as the valid one.
    let valid = Pair::ca("root", None, 3650);
    let expired = Pair::ca("root", None, -1);
    let both = expired.certificate.clone() + &valid.certificate;
    assert_eq!(expiry(&expired.certificate, &valid.node(|_| ()), &both), None);
    assert_eq!(expiry("", &expired.node(|_| ()), &both), Some((CA.to_owned(), -1)));
    let intermediate = Pair::ca("between", Some(&valid), 3);
    let node = intermediate.node(|_| ());
    assert_eq!(expiry(&intermediate.certificate, &node, &both), Some(("n1.crt".to_owned(), 3)));
    let checked = check(&(node.certificate + &intermediate.certificate), &node.key, &both).unwrap();
    assert_eq!(checked.check_valid(in_days(2)), Ok(()));
    assert_eq!(
        checked.check_valid(in_days(4)).unwrap_err(),
        "the certificate in n1.crt has expired"
    );
}

/// For any secret in any file, each change either preserves it or fails without side effects.
#[test]
fn external_keys_are_never_overwritten() {
    let root = Pair::ca("root", None, 3650);
    let node = root.node(|_| ());
    let client =
        Pair::new("web", Some(&root), |params| set_names(params, &[&of_client("demo", "web")]));
    let namesake = Pair::ca("authority of demo-2 0123abcd", None, 3650);
    let secrets = [
        root.key_in_sec1(),
        root.key.clone() + &root.certificate,
        namesake.key + &namesake.certificate,
        node.certificate + &node.key,
        client.certificate + &client.key + &root.certificate,
        block("ENCRYPTED PRIVATE KEY", b"secret"),
        "a key in an unknown format".to_owned(),
    ];
    for file in [CA_KEY, CA, "n1.key", "n1.crt", "web.pem", "ca-key.pem"] {
        for secret in &secrets {
            let dir = tempfile::tempdir().unwrap();
            let mut wanted = wanted(dir.path());
            wanted.nodes.truncate(1);
            issue(&wanted, Change::Renew).unwrap();
            fs::write(dir.path().join(file), secret).unwrap();
            for change in [Change::Renew, Change::AddCa, Change::Renew, Change::RemoveOldCas] {
                let before = contents(dir.path());
                if let Err(error) = issue(&wanted, change) {
                    assert_eq!(contents(dir.path()), before, "{file}: {error}");
                    assert!(!error.hint().unwrap().contains("delete"), "{error}");
                    assert_ne!(file, "ca-key.pem", "{error}");
                }
                assert_eq!(contents(dir.path())[file], *secret, "{file}, {change:?}");
            }
        }
    }
}

#[test]
fn an_external_ca_issues_certificates() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name, content: &str| fs::write(dir.path().join(name), content).unwrap();
    let root = Pair::ca("root", None, 3650);
    let first = root.node(|_| ());
    write(CA, &root.certificate);
    write(CA_KEY, &root.key_in_sec1());
    write("ca-key.pem", &root.key);
    write("n1.crt", &first.certificate);
    write("n1.key", &first.key);
    let done = issue(&wanted(dir.path()), Change::Renew).unwrap();
    assert_eq!(names(&done), ["n2.key", "n2.crt", "n3.key", "n3.crt", "admin.pem", "web.pem"]);
    assert_eq!(done.ignored, ["ca-key.pem"]);
    assert_eq!(node(dir.path(), 2).flaw(), None);

    let old = Pair::ca("root", None, 10);
    write(CA, &old.certificate);
    write(CA_KEY, &old.key);
    let error = issue(&wanted(dir.path()), Change::Renew).unwrap_err();
    assert_matches!(error, IssueError::ExpiringCa { .. });
}

/// Existing directories use these subjects, which mark the keys as safe to replace.
#[test]
fn old_certificates_of_this_command_are_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name, content: String| fs::write(dir.path().join(name), content).unwrap();
    let root = Pair::ca("authority of demo 0123abcd", None, 10);
    let node = root.node(|params| params.distinguished_name = distinguished_name("n1 of demo"));
    let web = Pair::new("web of demo", Some(&root), |params| {
        set_names(params, &[&of_client("demo", "web")]);
    });
    write(CA_KEY, root.key + &root.certificate);
    write("web.pem", web.certificate + &web.key + &root.certificate);
    write(CA, root.certificate);
    write("n1.crt", node.certificate);
    write("n1.key", node.key);
    let wanted = wanted(dir.path());
    assert_eq!(names(&issue(&wanted, Change::Renew).unwrap()), [CA_KEY, CA, "web.pem"]);
    assert_eq!(issue(&wanted, Change::Renew).unwrap().written.len(), 3 * 2 + 2);
    assert_eq!(issue(&wanted, Change::RemoveOldCas).unwrap().ca_count, 1);
}
