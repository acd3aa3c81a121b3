//! TLS clusters with certificates from `raft-server certs`.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, SystemTime};

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use raft_sdk::ClientCertificate;
use test_support::{Cluster, wait_for};

pub(crate) fn text(output: &Output) -> String {
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    format!("{out}{err}")
}

/// Runs `raft-server certs`.
pub(crate) fn run_certs(real: &Cluster, arguments: &[&str]) -> String {
    let output = real.run_server(&[&["certs", "--config", "cluster.yaml"], arguments].concat());
    assert!(output.status.success(), "{}", text(&output));
    text(&output)
}

/// Runs the client until the result is as expected. Nodes need a moment to start or to reload
/// files.
pub(crate) fn run_until(
    real: &Cluster,
    arguments: &[&str],
    expected: impl Fn(&Output) -> bool,
) -> Output {
    wait_for(&format!("the expected result of {arguments:?}"), || {
        let output = real.run_client(arguments);
        if expected(&output) { Ok(output) } else { Err(output) }
    })
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

/// Each process accepts only its own cluster's certificates, and reports why it rejects others. A
/// client has only the permissions in the cluster file, which the nodes reload without a restart.
#[test]
fn only_known_clients_are_served() {
    let mut real = Cluster::new(3);
    run_certs(&real, &["web"]);
    real.start_all();
    assert!(real.run_client(&["put", "web/a", "1"]).status.success());
    let health = run_until(&real, &["status"], |output| output.status.success());
    assert!(text(&health).contains("3/3 up"), "{}", text(&health));

    let address = real.client_address(1);
    let plain = |arguments: &[&str]| {
        let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        client.args(["--endpoints", &address]).args(arguments);
        text(&client.output().unwrap())
    };
    let rejected = plain(&["get", "web/a"]);
    assert!(
        rejected.contains("it requires TLS") && rejected.contains("raft-server certs"),
        "{rejected}"
    );
    let status = plain(&["status"]);
    assert!(status.contains("rejects this client") && !status.contains("recover"), "{status}");
    assert!(status.contains("DENIED") && !status.contains("DOWN"), "{status}");

    let other = Cluster::new(3);
    run_certs(&other, &[]);
    let foreign = other.dir.path().join("certs/admin.pem");
    let rejected = real.run_client(&["--cert", foreign.to_str().unwrap(), "get", "web/a"]);
    assert_eq!(rejected.status.code(), Some(4), "{}", text(&rejected));
    let why = "this client rejected the node's certificate: it is signed by an unknown CA";
    assert!(text(&rejected).contains(why), "{}", text(&rejected));
    assert!(text(&rejected).contains("hint: the node needs"), "{}", text(&rejected));
    let status = text(&real.run_client(&["--cert", foreign.to_str().unwrap(), "status"]));
    assert!(status.contains("UNTRUSTED") && !status.contains("rejects this client"), "{status}");

    let web =
        |arguments: &[&str]| real.run_client(&[&["--cert", "certs/web.pem"], arguments].concat());
    assert!(real.run_client(&["put", "other", "1"]).status.success());
    for request in [&["get", "other"][..], &["backup", "all.backup"], &["del", "--all"]] {
        assert_eq!(web(request).status.code(), Some(4), "only admin has implicit permissions");
    }
    let file = real.config();
    let rules = "access: {admin: all, web: {read: [web/, other], write: [web/]}}\n";
    fs::write(&file, fs::read_to_string(&file).unwrap() + rules).unwrap();
    let denied = run_until(&real, &["--cert", "certs/web.pem", "put", "other", "2"], |output| {
        text(output).contains("web may not write this key")
    });
    assert_eq!(denied.status.code(), Some(4), "{}", text(&denied));
    // `status` succeeds once all nodes have reloaded the file.
    run_until(&real, &["status"], |output| output.status.success());
    assert!(web(&["put", "web/a", "2"]).status.success());
    assert!(web(&["get", "other"]).status.success());
    assert_eq!(web(&["set-config", "--remove", "3"]).status.code(), Some(4));
    assert!(real.run_client(&["put", "other", "2"]).status.success(), "admin may do everything");

    let key = real.path("certs/n2.key");
    let intact = fs::read(&key).unwrap();
    fs::write(&key, "damaged").unwrap();
    let keeps = "n2 is still using its old certificates or permissions: ";
    let status = run_until(&real, &["status"], |output| text(output).contains(keeps));
    assert_eq!(status.status.code(), Some(8), "{}", text(&status));
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("[web/, other]", "[web/]"))
        .unwrap();
    let second = real.client_address(2);
    let get = ["--cert", "certs/web.pem", "--endpoints", &second, "get", "--stale", "other"];
    run_until(&real, &get, |output| text(output).contains("web may not read"));
    fs::write(&key, intact).unwrap();
    run_until(&real, &["status"], |output| output.status.success());
}

/// A node cannot impersonate another, and clients cannot use the peer port.
#[test]
fn a_node_needs_its_own_certificate() {
    let mut real = Cluster::new(3);
    run_certs(&real, &[]);
    let certs = real.path("certs");
    let stolen = real.path("stolen");
    copy(&certs, &stolen);
    for extension in ["crt", "key"] {
        fs::copy(certs.join(format!("n2.{extension}")), stolen.join(format!("n3.{extension}")))
            .unwrap();
    }
    let file = fs::read_to_string(real.config()).unwrap();
    let impostor_file = real.path("false.yaml");
    fs::write(&impostor_file, file.replace("dir: certs", "dir: stolen")).unwrap();
    let rejected = real.run_server(&["--id", "3", "--config", "false.yaml"]);
    assert_eq!(rejected.status.code(), Some(2), "{}", text(&rejected));
    let reported = text(&rejected);
    assert!(
        reported.contains("n2.test.raft-node.internal") && reported.contains(", not for n3"),
        "{reported}"
    );
    assert!(reported.contains("error: cannot use TLS: "), "{reported}");

    (1..=2).for_each(|id| real.start(id));
    assert!(real.run_client(&["put", "a", "1"]).status.success());
    let config = raft_config::ClusterSpec::load(&real.config()).unwrap();
    let peer_port = &config.nodes[0].peer;
    let client = real.run_client(&["--endpoints", peer_port, "get", "a"]);
    assert!(text(&client).contains("this port is for the nodes"), "{}", text(&client));
    assert!(text(&client).contains("use the client address"), "{}", text(&client));
    real.wait_for_log(1, "refused a connection to the peer port");

    fs::write(certs.join("admin.pem"), "damaged").unwrap();
    let corrupt = text(&real.run_client(&["status"]));
    assert!(corrupt.contains("admin.pem: invalid certificate"), "{corrupt}");
}

/// A running cluster enables TLS with two rolling restarts, then rotates its CA and all
/// certificates. No write fails in the meantime.
#[test]
#[ignore = "long: scripts/check runs it"]
fn running_cluster_enables_tls_and_rotates_its_ca() {
    let mut real = Cluster::started(3);
    assert!(real.run_client(&["put", "a", "1"]).status.success());
    let load = ["bench", "-c", "2", "--rate", "200", "--verify", "-z", "2m", "-o", "json"];
    let file = real.config();
    let optional = fs::read_to_string(&file).unwrap() + "tls: {dir: certs, optional: true}\n";
    fs::write(&file, optional).unwrap();
    run_certs(&real, &[]);
    let load = real.client(&load).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let restart_all = |real: &mut Cluster| {
        for id in 1..=3 {
            real.stop(id);
            real.start(id);
            run_until(real, &["status"], |output| output.status.success());
        }
    };
    restart_all(&mut real);
    let strict = fs::read_to_string(&file).unwrap().replace(", optional: true", "");
    fs::write(&file, strict).unwrap();
    restart_all(&mut real);
    for step in [&["--new-authority"][..], &[], &["--remove-old-authority"]] {
        let before: Vec<usize> = (1..=3).map(|id| reloads(&real, id)).collect();
        run_certs(&real, step);
        run_until(&real, &["get", "a"], |output| {
            output.status.success()
                && real.ids().zip(&before).all(|(id, &count)| count < reloads(&real, id))
        });
    }
    let pid = Pid::from_raw(i32::try_from(load.id()).unwrap());
    nix::sys::signal::kill(pid, Signal::SIGINT).unwrap();
    let finished = load.wait_with_output().unwrap();
    let report: serde_json::Value = serde_json::from_slice(&finished.stdout).unwrap();
    let unsuccessful = ["failed", "unknown"].map(|key| report[key].as_u64());
    assert_eq!(unsuccessful, [Some(0); 2], "{}", text(&finished));
    assert_eq!(report["forgotten"], serde_json::json!([]), "{}", text(&finished));
}

/// The client has the files from the last rotation step, while the node still has the original
/// ones.
#[tokio::test]
async fn running_client_trusts_a_removed_ca_only_briefly() {
    let mut real = Cluster::new(3);
    run_certs(&real, &[]);
    real.start(1);
    run_until(&real, &["status"], |output| text(output).contains("1/3 up"));
    let next = real.path("next");
    copy(&real.path("certs"), &next.join("certs"));
    fs::copy(real.config(), next.join("cluster.yaml")).unwrap();
    let file = next.join("certs/admin.pem");
    let prompt = ClientCertificate::read(&file).unwrap();
    let late = ClientCertificate::read(&file).unwrap();
    for step in [&["--new-authority"][..], &[], &["--remove-old-authority"]] {
        let done = real.run_server(&[&["certs", "--config", "next/cluster.yaml"], step].concat());
        assert!(done.status.success(), "{}", text(&done));
    }
    let connects = async |certificate: &ClientCertificate| {
        let socket = tokio::net::TcpStream::connect(real.client_address(1)).await.unwrap();
        certificate.connect(socket).await.is_ok()
    };
    assert!(connects(&prompt).await);
    assert!(!connects(&ClientCertificate::read(&file).unwrap()).await, "a new client");
    let long_ago = SystemTime::now() - Duration::from_mins(6);
    fs::File::open(&file).unwrap().set_modified(long_ago).unwrap();
    assert!(!connects(&late).await);
}

/// How often a node has reloaded its certificates.
fn reloads(real: &Cluster, id: u64) -> usize {
    real.log(id).matches("reloaded certificates").count()
}

/// Node certificates also include their host, so they work for `tls.clients`.
#[test]
fn client_with_only_a_ca_checks_the_host() {
    let mut real = Cluster::new(3);
    run_certs(&real, &[]);
    let file = real.config();
    let with_dir = fs::read_to_string(&file).unwrap();
    let ports = "clients: {cert: certs/n1.crt, key: certs/n1.key}";
    let rejected = real.run_client(&["--cert", "certs/ca.crt", "status"]);
    assert_eq!(rejected.status.code(), Some(2), "`tls.dir` needs a client: {}", text(&rejected));
    fs::write(&file, with_dir.replace("dir: certs", ports)).unwrap();
    real.start_all();
    run_until(&real, &["--cert", "certs/ca.crt", "put", "k", "1"], |output| {
        output.status.success()
    });

    let secret = real.path("secret");
    fs::create_dir(&secret).unwrap();
    let admin = fs::read_to_string(real.path("certs/admin.pem")).unwrap();
    let blocks: Vec<_> =
        admin.split("-----BEGIN").map(|block| format!("-----BEGIN{block}")).collect();
    let key = blocks.iter().find(|block| block.contains("PRIVATE KEY")).unwrap();
    fs::write(secret.join("tls.crt"), &blocks[1]).unwrap();
    fs::write(secret.join("tls.key"), key).unwrap();
    fs::copy(real.path("certs/ca.crt"), secret.join("ca.crt")).unwrap();
    let output = real.run_client(&["--cert", "secret", "get", "k"]);
    assert!(output.status.success(), "{}", text(&output));

    // The other two nodes may have served the requests so far.
    real.wait_for_log(1, "ready");
    let other_host = real.client_address(1).replace("127.0.0.1", "localhost");
    let rejected =
        real.run_client(&["--cert", "certs/ca.crt", "--endpoints", &other_host, "status"]);
    assert!(text(&rejected).contains(", not for localhost"), "{}", text(&rejected));
}
