//! Tests revocation.

use super::*;

fn revoke(dir: &Path, name: &str) -> Result<IssueReport, IssueError> {
    issue(&CertificatePlan { revoke: [name.to_owned()].into(), ..wanted(dir) }, Change::Revoke)
}

fn load(dir: &Path, id: u64) -> Result<Credentials, String> {
    let checked =
        NodeFiles::read(dir, NodeId(id)).and_then(|files| files.check("demo", NodeId(id)));
    checked.map(|own| own.credentials).map_err(|error| error.to_string())
}

#[tokio::test]
async fn all_certificates_of_a_client_are_revoked_and_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    issue(&wanted(dir), Change::Renew).unwrap();
    let first = client(dir, "web");
    fs::remove_file(dir.join("web.pem")).unwrap();
    issue(&wanted(dir), Change::Renew).unwrap();
    let second = client(dir, "web");

    let report = revoke(dir, "web").unwrap();
    assert_eq!(names(&report), [CRL, "web.pem"]);
    assert_eq!(report.revoked, 2);
    let admin = client(dir, "admin");
    assert!(trust(&admin, &load(dir, 1).unwrap()).await);

    assert_eq!(revoke(dir, "admin").unwrap().revoked, 1);
    let node = load(dir, 1).unwrap();
    for revoked in [first, second, admin] {
        assert!(!trust(&revoked, &node).await);
    }
    assert!(trust(&client(dir, "web"), &node).await);
    assert!(issue(&wanted(dir), Change::Renew).unwrap().written.is_empty());
}

#[tokio::test]
async fn a_revoked_node_is_refused_in_both_directions() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    issue(&wanted(dir), Change::Renew).unwrap();
    let leaked = node(dir, 3);
    assert_eq!(names(&revoke(dir, "n3").unwrap()), [CRL, "n3.key", "n3.crt"]);
    let other = load(dir, 1).unwrap();
    assert!(!trust(&leaked, &other).await && !trust(&other, &leaked).await);
    assert!(trust(&load(dir, 3).unwrap(), &other).await);
}

#[tokio::test]
async fn a_rotation_keeps_the_revocations_of_the_old_ca() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    issue(&wanted(dir), Change::Renew).unwrap();
    let leaked = client(dir, "web");
    revoke(dir, "web").unwrap();
    issue(&wanted(dir), Change::AddCa).unwrap();
    let mut plan = wanted(dir);
    plan.clients.insert("jobs".to_owned());
    issue(&plan, Change::Renew).unwrap();

    let before = contents(dir);
    assert_matches!(revoke(dir, "web"), Err(IssueError::RevokedByOldCa { .. }));
    assert_matches!(revoke(dir, "wbe"), Err(IssueError::NothingToRevoke { .. }));
    assert_eq!(contents(dir), before);
    let jobs = client(dir, "jobs");
    revoke(dir, "jobs").unwrap();
    let node = load(dir, 1).unwrap();
    assert!(!trust(&leaked, &node).await && !trust(&jobs, &node).await);
}

#[test]
fn a_crl_that_cannot_be_enforced_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    issue(&wanted(dir), Change::Renew).unwrap();
    revoke(dir, "web").unwrap();
    let crl = fs::read_to_string(dir.join(CRL)).unwrap();
    let der = pem::parse(&crl).unwrap().into_contents();
    let mut forged = der.clone();
    *forged.last_mut().unwrap() ^= 1;
    for (content, expected) in [
        (Vec::new(), "contains no CRL"),
        (crl.repeat(2).into_bytes(), "two CRLs"),
        (fs::read(dir.join(CA)).unwrap(), "only X509 CRL"),
        (der[..der.len() / 2].to_vec(), "corrupt"),
        (forged, "signature does not match"),
    ] {
        fs::write(dir.join(CRL), content).unwrap();
        let error = load(dir, 1).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    for content in [der, format!("\u{feff}{}", crl.replace('\n', "\r\n")).into_bytes()] {
        fs::write(dir.join(CRL), content).unwrap();
        load(dir, 1).unwrap();
    }
}

#[test]
fn only_a_newer_list_undoes_a_revocation_on_a_running_node() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let read = || NodeFiles::read(dir, NodeId(1)).unwrap().check("demo", NodeId(1)).unwrap();
    issue(&wanted(dir), Change::Renew).unwrap();
    let without_list = read();
    revoke(dir, "web").unwrap();
    let older = read();
    revoke(dir, "admin").unwrap();
    let newer = read();
    newer.check_replaces(&older).unwrap();
    older.check_replaces(&newer).unwrap_err();
    without_list.check_replaces(&older).unwrap_err();

    // After a lost list, revoking a name again finds its first certificate too.
    fs::remove_file(dir.join(CRL)).unwrap();
    assert_eq!(revoke(dir, "web").unwrap().revoked, 2);
    read().check_replaces(&newer).unwrap_err();

    fs::remove_file(dir.join(CRL)).unwrap();
    for step in [Change::AddCa, Change::Renew, Change::RemoveOldCas] {
        issue(&wanted(dir), step).unwrap();
    }
    read().check_replaces(&newer).unwrap();
}

#[test]
fn a_revocation_changes_no_other_file() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    issue(&wanted(dir), Change::Renew).unwrap();
    fs::remove_file(dir.join("n2.key")).unwrap();
    assert_eq!(names(&revoke(dir, "web").unwrap()), [CRL, "web.pem"]);
}
