//! What a service manager or container platform sets for a node: its ID, its thread count, and the
//! `sd_notify` socket.

use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::process::{Command, Stdio};

use nix::sys::signal::Signal;
use test_support::{Cluster, TIME_LIMIT, until};

/// The server command with a cluster file and without `--id`.
fn server_command(cluster: &Cluster, id: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("--config").arg(cluster.config()).env("RAFT_ID", id);
    command.stdin(Stdio::null()).stdout(Stdio::null());
    command
}

#[tokio::test]
async fn the_id_can_come_from_the_environment() {
    let mut cluster = Cluster::new(1);
    for (id, error) in [
        ("", "error: --id is missing\n"),
        ("raft-1", "error: RAFT_ID is `raft-1`, which is not a valid node ID\n"),
        ("0", "error: RAFT_ID is `0`, which is not a valid node ID\n"),
        ("7", "error: node 7 is not in "),
    ] {
        let output = server_command(&cluster, id).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(2) && stderr.starts_with(error), "{stderr}");
        assert!(stderr.contains("\nhint: "), "{stderr}");
    }
    let mut command = server_command(&cluster, "7");
    command.args(["--id", "1"]);
    cluster.run(1, command);
    assert_eq!(cluster.leader().await, 1);
    cluster.kill(1);
    let command = server_command(&cluster, "1");
    cluster.run(1, command);
    assert_eq!(cluster.leader().await, 1);
}

/// The voluntary context switches of each connection thread.
fn connection_thread_waits(cluster: &Cluster) -> Vec<u64> {
    let threads = std::fs::read_dir(format!("/proc/{}/task", cluster.pid(1))).unwrap();
    let statuses = threads
        .filter_map(|thread| std::fs::read_to_string(thread.ok()?.path().join("status")).ok());
    let waits = |status: String| {
        let count = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
        count.unwrap().trim().parse().unwrap()
    };
    statuses.filter(|status| status.starts_with("Name:\tconnections\n")).map(waits).collect()
}

#[tokio::test]
async fn connections_are_spread_over_the_threads_from_the_environment() {
    let mut cluster = Cluster::new(1);
    let output =
        server_command(&cluster, "1").env("RAFT_CONNECTION_THREADS", "many").output().unwrap();
    let error = "error: RAFT_CONNECTION_THREADS is `many`: must be a number from 0 to 64\n";
    assert_eq!((output.status.code(), &*String::from_utf8_lossy(&output.stderr)), (Some(2), error));
    let mut command = server_command(&cluster, "1");
    command.env("RAFT_CONNECTION_THREADS", "3");
    cluster.run(1, command);
    cluster.put("key", b"value").await;
    let before = connection_thread_waits(&cluster);
    let mut clients = Vec::new();
    for _ in 0..9 {
        clients.push(cluster.kv(1).await);
    }
    for number in 0..900 {
        let get = raft_api::pb::GetRequest { key: "key".into(), consistency: 0 };
        assert!(clients[number % 9].get(get).await.unwrap().into_inner().header.unwrap().success);
    }
    let waits: Vec<_> = (connection_thread_waits(&cluster).iter().zip(before))
        .map(|(after, before)| after - before)
        .collect();
    assert!(waits.len() == 3 && waits.iter().all(|&count| count > 20), "{waits:?}");
    cluster.signal(1, Signal::SIGTERM);
    assert!(cluster.ended(1).await.success());
}

#[tokio::test]
async fn node_without_tls_warns_about_etcd_tls_variables() {
    let mut cluster = Cluster::new(1);
    let mut command = server_command(&cluster, "1");
    command.envs([("ETCD_CLIENT_CERT_AUTH", "true"), ("ETCD_TRUSTED_CA_FILE", "ca.crt")]);
    command.envs([("ETCD_PEER_CLIENT_CERT_AUTH", "false"), ("ETCD_NAME", "a")]);
    cluster.run(1, command);
    assert_eq!(cluster.leader().await, 1);
    let warning = "have no effect: ETCD_CLIENT_CERT_AUTH, ETCD_TRUSTED_CA_FILE";
    until("the warning", async || cluster.log(1).contains(warning)).await;
}

/// systemd starts a service with `Type=notify` and dependent units only after this message.
#[tokio::test]
async fn the_service_manager_is_notified_of_readiness_and_shutdown() {
    let mut cluster = Cluster::new(1);
    let path = cluster.dir.path().join("notify").display().to_string();
    for (name, address) in [
        (path.clone(), SocketAddr::from_pathname(&path)),
        (format!("@{path}"), SocketAddr::from_abstract_name(&path)),
    ] {
        let socket = UnixDatagram::bind_addr(&address.unwrap()).unwrap();
        socket.set_read_timeout(Some(TIME_LIMIT)).unwrap();
        let receive = || {
            let mut message = [0; 64];
            let len = socket.recv(&mut message).unwrap();
            String::from_utf8(message[..len].to_vec()).unwrap()
        };
        let mut command = server_command(&cluster, "1");
        command.env("NOTIFY_SOCKET", name);
        cluster.run(1, command);
        assert_eq!(receive(), "READY=1\n");
        cluster.wait_for_log(1, "ready");
        cluster.signal(1, Signal::SIGTERM);
        assert_eq!(receive(), "STOPPING=1\n");
        assert!(cluster.ended(1).await.success());
    }
}
