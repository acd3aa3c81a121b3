//! Clusters that use TLS, with the certificates of `raft-server certs`.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, SystemTime};

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use raft_client::ClientCertificate;

use crate::server_cluster::ServerCluster;

pub(crate) fn text(output: &Output) -> String {
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    format!("{out}{err}")
}

impl ServerCluster {
    /// Runs `raft-server certs`.
    pub(crate) fn certs(&self, arguments: &[&str]) -> String {
        let output = self.run_server(&[&["certs", "--config", "cluster.yaml"], arguments].concat());
        assert!(output.status.success(), "{}", text(&output));
        text(&output)
    }

    /// Runs the client until the result is as expected. Nodes need a moment to start or to read new
    /// files.
    pub(crate) fn until(&self, arguments: &[&str], expected: impl Fn(&Output) -> bool) -> Output {
        let deadline = std::time::Instant::now() + Duration::from_mins(1);
        loop {
            let output = self.run(arguments);
            if expected(&output) {
                return output;
            }
            assert!(std::time::Instant::now() < deadline, "{arguments:?}: {}", text(&output));
        }
    }

    fn log(&self, id: usize) -> String {
        fs::read_to_string(self.dir.path().join(format!("n{id}.log"))).unwrap()
    }

    pub(crate) fn client_address(&self, id: usize) -> String {
        let config = raft_api::ClusterSpec::load(&self.dir.path().join("cluster.yaml")).unwrap();
        config.nodes[id - 1].client.clone()
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

/// Each process accepts only certificates of its own cluster, and says why it refuses others. A
/// client has only the rights in the cluster file, which the nodes read again without a restart.
#[test]
fn only_known_clients_are_served() {
    let mut real = ServerCluster::prepared();
    real.certs(&["web"]);
    (1..=3).for_each(|id| real.start_node(id));
    assert!(real.run(&["put", "web/a", "1"]).status.success());
    let health = real.until(&["status"], |output| output.status.success());
    assert!(text(&health).contains("3/3 up"), "{}", text(&health));

    let address = real.client_address(1);
    let plain = |arguments: &[&str]| {
        let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        client.env_remove("RAFT_CERT").args(["--endpoints", &address]).args(arguments);
        text(&client.output().unwrap())
    };
    let refused = plain(&["get", "web/a"]);
    assert!(
        refused.contains("it requires TLS") && refused.contains("raft-server certs"),
        "{refused}"
    );
    let status = plain(&["status"]);
    assert!(status.contains("refuses this client") && !status.contains("recover"), "{status}");
    assert!(status.contains("DENIED") && !status.contains("DOWN"), "{status}");

    let other = ServerCluster::prepared();
    other.certs(&[]);
    let foreign = other.dir.path().join("certs/admin.pem");
    let refused = real.run(&["--cert", foreign.to_str().unwrap(), "get", "web/a"]);
    assert_eq!(refused.status.code(), Some(4), "{}", text(&refused));
    let why = "this client refuses the certificate of the node: it comes from an unknown authority";
    assert!(text(&refused).contains(why), "{}", text(&refused));
    assert!(text(&refused).contains("hint: the node needs"), "{}", text(&refused));
    let status = text(&real.run(&["--cert", foreign.to_str().unwrap(), "status"]));
    assert!(status.contains("UNTRUSTED") && !status.contains("refuses this client"), "{status}");

    let web = |arguments: &[&str]| real.run(&[&["--cert", "certs/web.pem"], arguments].concat());
    assert!(web(&["put", "other", "1"]).status.success(), "all clients have all rights");
    let file = real.dir.path().join("cluster.yaml");
    let rules = "access: {admin: all, web: {read: [web/, other], write: [web/]}}\n";
    fs::write(&file, fs::read_to_string(&file).unwrap() + rules).unwrap();
    let denied = real.until(&["--cert", "certs/web.pem", "put", "other", "2"], |output| {
        !output.status.success()
    });
    assert_eq!(denied.status.code(), Some(4), "{}", text(&denied));
    assert!(text(&denied).contains("web may not write this key"), "{}", text(&denied));
    assert!(web(&["put", "web/a", "2"]).status.success());
    assert!(web(&["get", "other"]).status.success());
    assert_eq!(web(&["set-config", "--remove", "3"]).status.code(), Some(4));
    assert!(real.run(&["put", "other", "2"]).status.success(), "admin may do everything");

    let key = real.dir.path().join("certs/n2.key");
    let intact = fs::read(&key).unwrap();
    fs::write(&key, "damaged").unwrap();
    let keeps = "n2 keeps its old certificates or rights: ";
    let status = real.until(&["status"], |output| text(output).contains(keeps));
    assert_eq!(status.status.code(), Some(8), "{}", text(&status));
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("[web/, other]", "[web/]"))
        .unwrap();
    let second = real.client_address(2);
    let get = ["--cert", "certs/web.pem", "--endpoints", &second, "get", "--stale", "other"];
    real.until(&get, |output| text(output).contains("web may not read"));
    fs::write(&key, intact).unwrap();
    real.until(&["status"], |output| output.status.success());
}

/// A node cannot speak as another node, and clients cannot use the port for peers.
#[test]
fn a_node_needs_its_own_certificate() {
    let mut real = ServerCluster::prepared();
    real.certs(&[]);
    let certs = real.dir.path().join("certs");
    let stolen = real.dir.path().join("stolen");
    copy(&certs, &stolen);
    for ending in ["crt", "key"] {
        fs::copy(certs.join(format!("n2.{ending}")), stolen.join(format!("n3.{ending}"))).unwrap();
    }
    let file = fs::read_to_string(real.dir.path().join("cluster.yaml")).unwrap();
    let false_file = real.dir.path().join("false.yaml");
    fs::write(&false_file, file.replace("dir: certs", "dir: stolen")).unwrap();
    let refused = real.run_server(&["--id", "3", "--config", "false.yaml"]);
    assert_eq!(refused.status.code(), Some(2), "{}", text(&refused));
    let reported = text(&refused);
    assert!(
        reported.contains("n2.real.raft-node.internal") && reported.contains("and not for n3"),
        "{reported}"
    );
    assert!(reported.contains("error: cannot use TLS: "), "{reported}");

    (1..=2).for_each(|id| real.start_node(id));
    assert!(real.run(&["put", "a", "1"]).status.success());
    let config = raft_api::ClusterSpec::load(&real.dir.path().join("cluster.yaml")).unwrap();
    let peer_port = &config.nodes[0].peer;
    let client = real.run(&["--endpoints", peer_port, "get", "a"]);
    assert!(text(&client).contains("this port is for the nodes"), "{}", text(&client));
    assert!(text(&client).contains("use the address for clients"), "{}", text(&client));
    assert!(real.log(1).contains("refused a connection to the port for peers"));

    fs::write(certs.join("admin.pem"), "damaged").unwrap();
    let damaged = text(&real.run(&["status"]));
    assert!(damaged.contains("admin.pem: the certificate is not valid"), "{damaged}");
}

/// A running cluster changes to TLS by two rolling restarts, and all certificates are replaced by
/// those of a new authority. No write fails meanwhile.
#[test]
fn a_running_cluster_changes_to_tls_and_replaces_its_authority() {
    let mut real = ServerCluster::start();
    assert!(real.run(&["put", "a", "1"]).status.success());
    let load = ["bench", "-c", "2", "--rate", "200", "--verify", "-z", "2m", "-o", "json"];
    let certs = real.certs(&[]);
    assert!(certs.contains("optional: true"), "{certs}");
    let load = real.client(&load).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let restart_all = |real: &mut ServerCluster| {
        for id in 1..=3 {
            real.stop_node(id);
            real.start_node(id);
            real.until(&["status"], |output| output.status.success());
        }
    };
    restart_all(&mut real);
    let file = real.dir.path().join("cluster.yaml");
    let strict = fs::read_to_string(&file).unwrap().replace(", optional: true", "");
    fs::write(&file, strict).unwrap();
    restart_all(&mut real);
    for step in [&["--new-authority"][..], &[], &["--remove-old-authority"]] {
        let before: Vec<usize> = (1..=3).map(|id| real.renewals(id)).collect();
        real.certs(step);
        real.until(&["get", "a"], |output| {
            output.status.success() && (1..=3).all(|id| before[id - 1] < real.renewals(id))
        });
    }
    let pid = Pid::from_raw(i32::try_from(load.id()).unwrap());
    nix::sys::signal::kill(pid, Signal::SIGINT).unwrap();
    let ended = load.wait_with_output().unwrap();
    let report: serde_json::Value = serde_json::from_slice(&ended.stdout).unwrap();
    let unsuccessful = ["failed", "unknown"].map(|key| report[key].as_u64());
    assert_eq!(unsuccessful, [Some(0); 2], "{}", text(&ended));
    assert_eq!(report["forgotten"], serde_json::json!([]), "{}", text(&ended));
}

/// The client gets the files of the last step, while the node still has those from before the first.
#[tokio::test]
async fn running_client_trusts_a_removed_authority_only_shortly() {
    let mut real = ServerCluster::prepared();
    real.certs(&[]);
    real.start_node(1);
    real.until(&["status"], |output| text(output).contains("1/3 up"));
    let next = real.dir.path().join("next");
    copy(&real.dir.path().join("certs"), &next.join("certs"));
    fs::copy(real.dir.path().join("cluster.yaml"), next.join("cluster.yaml")).unwrap();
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

impl ServerCluster {
    /// How often a node has begun to use new certificates.
    fn renewals(&self, id: usize) -> usize {
        self.log(id).matches("uses new certificates").count()
    }
}

/// The certificates of the nodes also name their host, so they serve for `tls.clients`.
#[test]
fn client_with_only_authorities_checks_the_host() {
    let mut real = ServerCluster::prepared();
    real.certs(&[]);
    let file = real.dir.path().join("cluster.yaml");
    let with_dir = fs::read_to_string(&file).unwrap();
    let ports = "clients: {cert: certs/n1.crt, key: certs/n1.key}";
    let refused = real.run(&["--cert", "certs/ca.crt", "status"]);
    assert_eq!(refused.status.code(), Some(2), "`tls.dir` needs a client: {}", text(&refused));
    fs::write(&file, with_dir.replace("dir: certs", ports)).unwrap();
    (1..=3).for_each(|id| real.start_node(id));
    real.until(&["--cert", "certs/ca.crt", "put", "k", "1"], |output| output.status.success());

    let secret = real.dir.path().join("secret");
    fs::create_dir(&secret).unwrap();
    let admin = fs::read_to_string(real.dir.path().join("certs/admin.pem")).unwrap();
    let blocks: Vec<_> = admin.split("-----BEGIN").map(|it| format!("-----BEGIN{it}")).collect();
    let key = blocks.iter().find(|block| block.contains("PRIVATE KEY")).unwrap();
    fs::write(secret.join("tls.crt"), &blocks[1]).unwrap();
    fs::write(secret.join("tls.key"), key).unwrap();
    fs::copy(real.dir.path().join("certs/ca.crt"), secret.join("ca.crt")).unwrap();
    let output = real.run(&["--cert", "secret", "get", "k"]);
    assert!(output.status.success(), "{}", text(&output));

    let other_host = real.client_address(1).replace("127.0.0.1", "localhost");
    let refused = real.run(&["--cert", "certs/ca.crt", "--endpoints", &other_host, "status"]);
    assert!(text(&refused).contains("and not for localhost"), "{}", text(&refused));
}
