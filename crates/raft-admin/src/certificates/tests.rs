//! Tests certificate issuance, renewal and rotation.

mod foreign;
mod revocation;

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, symlink};
use std::path::Path;

use super::node::NodeCertificates;
use super::*;

fn wanted(dir: &Path) -> CertificatePlan {
    let nodes = (1..=3).map(|id| (NodeId(id), BTreeSet::from(["127.0.0.1".to_owned()])));
    let clients = BTreeSet::from(["web".to_owned()]);
    CertificatePlan {
        dir: dir.to_owned(),
        cluster: "demo".to_owned(),
        nodes: nodes.collect(),
        clients,
        revoke: BTreeSet::new(),
    }
}

fn names(done: &IssueReport) -> Vec<String> {
    let name = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().to_owned();
    done.written.iter().map(name).collect()
}

/// The names and the contents of all files.
fn contents(dir: &Path) -> BTreeMap<String, String> {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    entries
        .map(|entry| {
            (entry.file_name().into_string().unwrap(), fs::read_to_string(entry.path()).unwrap())
        })
        .collect()
}

fn node(dir: &Path, id: u64) -> Credentials {
    let read = |name: String| fs::read(dir.join(name)).unwrap();
    let chain = read(format!("n{id}.crt"));
    Credentials::from_pem(&chain, &read(format!("n{id}.key")), &read(CA.to_owned())).unwrap()
}

fn client(dir: &Path, name: &str) -> Credentials {
    let pem = fs::read(dir.join(format!("{name}.pem"))).unwrap();
    Credentials::from_pem(&pem, &pem, &pem).unwrap()
}

/// Whether the client and the node accept each other.
async fn trust(client: &Credentials, node: &Credentials) -> bool {
    let (near, far) = tokio::io::duplex(16 << 10);
    let accepting = async {
        let mut accepted = node.accept(far).await.ok()?;
        tokio::io::AsyncWriteExt::write_all(&mut accepted, b"hello").await.ok()?;
        Some(accepted)
    };
    let connecting = client.connect(near, "any.demo.raft-node.internal");
    let (accepted, connected) = tokio::join!(accepting, connecting);
    accepted.is_some() && connected.is_ok()
}

#[tokio::test]
async fn issue_is_idempotent_and_adds_new_nodes() {
    let dir = tempfile::tempdir().unwrap();
    let mut wanted = wanted(dir.path());
    let done = issue(&wanted, Change::Renew).unwrap();
    assert_eq!(done.written.len(), 2 + 3 * 2 + 2, "{:?}", names(&done));
    assert!(issue(&wanted, Change::Renew).unwrap().written.is_empty());
    assert!(trust(&client(dir.path(), "web"), &node(dir.path(), 3)).await);
    fs::copy(dir.path().join("n3.key"), dir.path().join("n1.key")).unwrap();
    assert_eq!(names(&issue(&wanted, Change::Renew).unwrap()), ["n1.key", "n1.crt"]);
    wanted.nodes.push((NodeId(4), BTreeSet::new()));
    assert_eq!(names(&issue(&wanted, Change::Renew).unwrap()), ["n4.key", "n4.crt"]);
    fs::remove_file(dir.path().join(CA_KEY)).unwrap();
    wanted.nodes.push((NodeId(5), BTreeSet::new()));
    let error = issue(&wanted, Change::Renew).unwrap_err();
    assert_matches!(error, IssueError::NoKey { .. });
}

/// Old and new files interoperate at every step of a rotation, so they can be rolled out one
/// machine at a time.
#[tokio::test]
async fn a_ca_is_rotated_in_three_steps() {
    let dir = tempfile::tempdir().unwrap();
    let wanted = wanted(dir.path());
    issue(&wanted, Change::Renew).unwrap();
    let mut old_client = client(dir.path(), "admin");
    let mut old_node = node(dir.path(), 1);
    for (change, ca_count) in [(Change::AddCa, 2), (Change::Renew, 2), (Change::RemoveOldCas, 1)] {
        let done = issue(&wanted, change).unwrap();
        assert_eq!(done.ca_count, ca_count, "{change:?}: {:?}", names(&done));
        let new_client = client(dir.path(), "admin");
        let new_node = node(dir.path(), 1);
        for (client, node) in [(&old_client, &new_node), (&new_client, &old_node)] {
            assert!(trust(client, node).await, "{change:?}");
        }
        old_client = new_client;
        old_node = new_node;
    }
    let other = tempfile::tempdir().unwrap();
    issue(&self::wanted(other.path()), Change::Renew).unwrap();
    assert!(!trust(&client(other.path(), "admin"), &old_node).await, "a different CA");
}

/// A machine may skip steps. The original files accept the final certificates, but not vice versa.
#[tokio::test]
async fn cross_signing_extends_trust_in_one_direction() {
    let dir = tempfile::tempdir().unwrap();
    let wanted = wanted(dir.path());
    let read = |name| fs::read(dir.path().join(name)).unwrap();
    issue(&wanted, Change::Renew).unwrap();
    let old_roots = read(CA);
    let old_client = client(dir.path(), "admin");
    let old_node = node(dir.path(), 1);
    for change in [Change::AddCa, Change::Renew] {
        issue(&wanted, change).unwrap();
        assert!(trust(&old_client, &node(dir.path(), 1)).await, "{change:?}");
        assert!(trust(&client(dir.path(), "admin"), &old_node).await, "{change:?}");
    }
    issue(&wanted, Change::RemoveOldCas).unwrap();
    assert!(!trust(&old_client, &node(dir.path(), 1)).await);
    assert!(!trust(&client(dir.path(), "admin"), &old_node).await);
    let with_overlap = Credentials::from_pem(&read("n1.crt"), &read("n1.key"), &old_roots).unwrap();
    assert!(trust(&old_client, &with_overlap).await);
}

/// An application may give its file to OpenSSL as the CA bundle.
#[tokio::test]
async fn a_client_file_loses_the_cross_certificate_with_the_old_ca() {
    let dir = tempfile::tempdir().unwrap();
    let wanted = wanted(dir.path());
    let certificates = || contents(dir.path())["web.pem"].matches("BEGIN CERTIFICATE").count();
    for change in [Change::Renew, Change::AddCa, Change::Renew] {
        issue(&wanted, change).unwrap();
    }
    assert_eq!(certificates(), 4, "the client's, the cross-certificate, and two CAs");
    issue(&wanted, Change::RemoveOldCas).unwrap();
    assert_eq!(certificates(), 2);
    assert!(trust(&client(dir.path(), "web"), &node(dir.path(), 1)).await);
    assert!(issue(&wanted, Change::Renew).unwrap().written.is_empty());
}

#[test]
fn operator_errors_leave_certificates_intact() {
    let dir = tempfile::tempdir().unwrap();
    let mut wanted = wanted(dir.path());
    let path = |name| dir.path().join(name);
    issue(&wanted, Change::Renew).unwrap();
    let before = fs::read(path("n1.crt")).unwrap();
    wanted.cluster = "demo-2".to_owned();
    assert_matches!(issue(&wanted, Change::Renew), Err(IssueError::OtherCluster { .. }));
    wanted.cluster = "demo".to_owned();
    issue(&wanted, Change::AddCa).unwrap();
    let early = issue(&wanted, Change::RemoveOldCas);
    assert_matches!(early, Err(IssueError::InUse { .. }));
    fs::copy(path("n1.key"), path(CA_KEY)).unwrap();
    assert_matches!(issue(&wanted, Change::Renew), Err(IssueError::WrongKey { .. }));
    fs::remove_file(path(CA_KEY)).unwrap();
    fs::remove_file(path(CA)).unwrap();
    assert_matches!(issue(&wanted, Change::Renew), Err(IssueError::NoKey { .. }));
    assert_eq!(fs::read(path("n1.crt")).unwrap(), before);
}

/// Such a node may have been removed, or may have joined later. Its certificate is only renewed on
/// request, and a CA rotation does not silently lock it out.
#[test]
fn a_node_that_is_not_in_the_cluster_file_is_not_renewed() {
    let dir = tempfile::tempdir().unwrap();
    let all = wanted(dir.path());
    let mut listed = wanted(dir.path());
    listed.nodes.pop();
    issue(&all, Change::Renew).unwrap();
    issue(&listed, Change::AddCa).unwrap();
    let done = issue(&listed, Change::Renew).unwrap();
    assert!(!names(&done).contains(&"n3.crt".to_owned()), "{done:?}");
    assert_eq!(done.unlisted, [NodeId(3)]);
    let error = issue(&listed, Change::RemoveOldCas).unwrap_err();
    assert!(error.hint().unwrap().contains("--node 3"), "{error}");
    assert_eq!(names(&issue(&all, Change::Renew).unwrap()), ["n3.key", "n3.crt"]);
    issue(&listed, Change::RemoveOldCas).unwrap();
    assert_eq!(node(dir.path(), 3).flaw(), None);
}

#[test]
fn a_replaced_file_keeps_its_owner_its_mode_and_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let wanted = wanted(dir.path());
    issue(&wanted, Change::Renew).unwrap();
    let link = dir.path().join(CA_KEY);
    let target = elsewhere.path().join("key");
    fs::rename(&link, &target).unwrap();
    symlink(&target, &link).unwrap();
    let paths = [CA_KEY, CA, "n1.key", "web.pem"].map(|name| dir.path().join(name));
    let can_chown = test_support::can_chown();
    for path in &paths {
        fs::set_permissions(path, fs::Permissions::from_mode(0o440)).unwrap();
        if can_chown {
            chown(path, Some(65534), Some(65533)).unwrap();
        }
    }
    let ownership = || {
        let about = paths.each_ref().map(|path| path.metadata().unwrap());
        about.map(|metadata| (metadata.uid(), metadata.gid(), metadata.mode()))
    };
    let before = ownership();
    let old = contents(dir.path());
    issue(&wanted, Change::AddCa).unwrap();
    issue(&wanted, Change::Renew).unwrap();
    assert!(contents(dir.path()).iter().all(|(name, new)| old[name] != *new));
    assert_eq!(ownership(), before);
    assert!(link.is_symlink());
}

#[test]
fn a_symlink_cannot_overwrite_the_ca_key() {
    for name in ["n1.key", "web.pem"] {
        let dir = tempfile::tempdir().unwrap();
        issue(&wanted(dir.path()), Change::Renew).unwrap();
        fs::remove_file(dir.path().join(name)).unwrap();
        symlink(CA_KEY, dir.path().join(name)).unwrap();
        let before = contents(dir.path());
        issue(&wanted(dir.path()), Change::Renew).unwrap_err();
        assert_eq!(contents(dir.path()), before, "{name}");
    }
}

/// Simulates a crash between the two renames, during initial issuance or renewal.
#[test]
fn a_call_completes_a_pair_whose_replacement_was_interrupted() {
    for is_renewal in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let wanted = wanted(dir.path());
        let path = |name| dir.path().join(name);
        issue(&wanted, Change::Renew).unwrap();
        let old = fs::read(path("n2.crt")).unwrap();
        issue(&wanted, Change::AddCa).unwrap();
        issue(&wanted, Change::Renew).unwrap();
        let complete = contents(dir.path());
        fs::rename(path("n2.crt"), path(".n2.crt.new")).unwrap();
        if is_renewal {
            fs::write(path("n2.crt"), old).unwrap();
        }
        assert_eq!(names(&issue(&wanted, Change::Renew).unwrap()), ["n2.crt"]);
        assert_eq!(contents(dir.path()), complete);
    }
}

#[test]
fn a_prepared_certificate_for_another_key_is_not_used() {
    let dir = tempfile::tempdir().unwrap();
    issue(&wanted(dir.path()), Change::Renew).unwrap();
    fs::copy(dir.path().join("n1.crt"), dir.path().join(".n2.crt.new")).unwrap();
    assert!(issue(&wanted(dir.path()), Change::Renew).unwrap().written.is_empty());
}

#[test]
fn only_the_owner_can_read_a_key() {
    let dir = tempfile::tempdir().unwrap();
    issue(&wanted(dir.path()), Change::Renew).unwrap();
    for (name, is_secret) in [(CA, false), ("n1.crt", false), (CA_KEY, true), ("n1.key", true)]
        .into_iter()
        .chain([("admin.pem", true)])
    {
        let mode = fs::metadata(dir.path().join(name)).unwrap().permissions().mode();
        assert_eq!(mode.trailing_zeros() >= 6, is_secret, "{name}: {mode:o}");
    }
}

#[test]
fn a_corrupt_key_is_detected_before_renewal_is_due() {
    let dir = tempfile::tempdir().unwrap();
    issue(&wanted(dir.path()), Change::Renew).unwrap();
    fs::write(dir.path().join(CA_KEY), "damaged").unwrap();
    let error = issue(&wanted(dir.path()), Change::Renew).unwrap_err();
    assert_matches!(error, IssueError::UnusableKey { .. });
}

#[test]
fn a_ca_from_another_cluster_is_not_trusted() {
    let other = tempfile::tempdir().unwrap();
    issue(&CertificatePlan { cluster: "demo-2".to_owned(), ..wanted(other.path()) }, Change::Renew)
        .unwrap();
    for name in [CA_KEY, CA] {
        let dir = tempfile::tempdir().unwrap();
        issue(&wanted(dir.path()), Change::Renew).unwrap();
        fs::copy(other.path().join(name), dir.path().join(name)).unwrap();
        let read =
            || [CA, "n1.crt", "admin.pem"].map(|file| fs::read(dir.path().join(file)).unwrap());
        let before = read();
        let error = issue(&wanted(dir.path()), Change::Renew).unwrap_err().to_string();
        assert!(error.contains(&format!("{name} ")), "{error}");
        assert_eq!(read(), before);
    }
}
