//! `raft-server rehearse`. `scripts/trials/try-guides` runs it with the settings of the service.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
use test_support::Cluster;

use super::snapshots::REAL;
use super::tls::{issue, member, prepared};
use super::{installed, raft_server, restarted_member, start};

/// Rehearses the start of this member. Returns the exit code and the output.
fn rehearse(cluster: &Cluster, arguments: &str, member: &Command) -> (Option<i32>, String) {
    let mut command = Command::new(raft_server());
    command.arg("rehearse").args(arguments.split(' ')).arg("--").args(member.get_args());
    let output = command.current_dir(cluster.dir.path()).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn names(cluster: &Cluster) -> Vec<PathBuf> {
    fs::read_dir(cluster.dir.path()).unwrap().map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn rehearsal_reports_every_problem_with_its_fix_and_changes_nothing() {
    let (cluster, issuer) = prepared(2);
    fs::write(cluster.path("etcd.db"), REAL).unwrap();
    let before = names(&cluster);
    let valid = member(&cluster, 1, "--trusted-ca-file ca.crt");
    let (code, output) = rehearse(&cluster, "etcd.db --client-cert admin.pem", &valid);
    assert!(
        code == Some(0) && output.starts_with("Member `m1` is ready to migrate.\n"),
        "{output}"
    );
    assert!(output.contains("client port, peer port, admin.pem") && output.contains("54 keys"));
    let (code, output) = rehearse(&cluster, "etcd.db", &valid);
    assert!(code == Some(0) && output.contains("certificates were not checked"), "{output}");
    assert_eq!(names(&cluster), before);

    issue(&cluster, &issuer, "m1", &["elsewhere"], &[ServerAuth, ClientAuth]);
    fs::create_dir_all(cluster.path("data/n1/raft")).unwrap();
    fs::write(cluster.path("data/n1/raft/IDENTITY"), "").unwrap();
    let flags = "--trusted-ca-file ca.crt --key-file missing.pem --proxy on --max-txn-ops many \
                 --quota-backend-bytes 8192";
    let clients = "etcd.db --client-cert admin.pem server.pem --client-cert foreign.pem ca.crt";
    let (code, output) = rehearse(&cluster, clients, &member(&cluster, 1, flags));
    let problems = [
        "--proxy is not supported",
        "--max-txn-ops: `many`",
        "data/n1 already contains member data",
        "missing.pem",
        "the peer certificate is not valid for the host of 127.0.1.1",
        "server.pem: the member would reject this client: its extendedKeyUsage",
        "foreign.pem: the member would reject this client: it is signed by an unknown CA",
        "ca.crt: the member would reject this client: it is a CA certificate",
        "the data needs",
    ];
    for problem in problems {
        assert!(output.contains(problem), "{problem}: {output}");
    }
    assert_eq!(
        (code, output.matches("\n    fix: ").count()),
        (Some(1), problems.len()),
        "{output}"
    );
    assert_eq!(rehearse(&cluster, "data", &valid).0, Some(2));
}

/// A certificate check alone would accept these keys, but a handshake would not.
#[test]
fn rehearsal_finds_client_certificates_with_an_unsupported_key() {
    let Some(openssl) = installed("openssl") else { return };
    let (cluster, _) = prepared(1);
    fs::write(cluster.path("etcd.db"), REAL).unwrap();
    fs::write(cluster.path("v3"), "extendedKeyUsage=clientAuth").unwrap();
    let run = |line: String| {
        let mut command = Command::new(&openssl);
        let output =
            command.args(line.split(' ')).current_dir(cluster.dir.path()).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    };
    let curve = |name| format!("ec -pkeyopt ec_paramgen_curve:{name}");
    run(format!(
        "req -x509 -nodes -subj /CN=own -keyout own.key -out own.crt -newkey {}",
        curve("P-256")
    ));
    for (key, expected) in [
        (curve("P-384"), "is ready"),
        ("ed25519".to_owned(), "is ready"),
        ("rsa:2048".to_owned(), "is ready"),
        ("rsa:1024".to_owned(), "fewer than 2048 bits"),
        (curve("P-521"), "neither P-256 nor P-384"),
    ] {
        run(format!("req -nodes -subj /CN=app -keyout app.key -out app.csr -newkey {key}"));
        run("x509 -req -in app.csr -CA own.crt -CAkey own.key -extfile v3 -out app.crt".to_owned());
        let member = member(&cluster, 1, "--trusted-ca-file own.crt");
        let (_, output) = rehearse(&cluster, "etcd.db --client-cert app.crt", &member);
        assert!(output.contains(expected), "{key}: {output}");
    }
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn rehearsal_reads_the_members_of_a_running_etcd() {
    let Some(etcd) = installed("etcd") else { return };
    let cluster = start(&etcd, 2, &[]).await;
    let source = cluster.data_dir(1).display().to_string();
    let (code, output) = rehearse(&cluster, &source, &restarted_member(&etcd, &cluster, 1));
    for problem in
        ["contains etcd data", &format!("does not list http://{}", cluster.peer_address(2))]
    {
        assert!(code == Some(1) && output.contains(problem), "{problem}: {output}");
    }
    let mut complete = super::member(&etcd, &cluster, 1);
    let (code, output) = rehearse(&cluster, &source, complete.args(["--data-dir", "new"]));
    assert!(code == Some(0) && output.contains("can bootstrap an empty cluster"), "{output}");
    let (code, output) =
        rehearse(&cluster, &source, complete.arg(format!("--data-dir={source}/new")));
    assert!(code == Some(1) && output.contains("inside etcd's data directory"), "{output}");
}
