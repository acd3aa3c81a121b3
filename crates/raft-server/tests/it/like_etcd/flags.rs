//! Members that start with etcd's flags.

use std::process::{Command, Stdio};

use raft_api::etcd::cluster_client::ClusterClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{MemberListRequest, PutRequest, RangeRequest};
use test_support::{Cluster, connect, until};

use super::{installed, member, raft_server, restarted_member, start};

/// The names and the URLs of all members, as one of them lists them.
async fn members(cluster: &Cluster, id: u64) -> Vec<String> {
    let mut client = ClusterClient::new(connect(&cluster.client_address(id)).await);
    let listed = client.member_list(MemberListRequest { linearizable: true }).await;
    let listed = listed.map_or_default(|response| response.into_inner().members);
    let line = |entry: &raft_api::etcd::Member| {
        format!("{} {} {}", entry.name, entry.peer_ur_ls.join(","), entry.client_ur_ls.join(","))
    };
    listed.iter().map(line).collect()
}

fn expected(cluster: &Cluster, id: u64, client: &str) -> String {
    format!("m{id} http://{} http://{client}", cluster.peer_address(id))
}

/// The restarted members can only learn the stopped member's address from the Raft log.
#[tokio::test]
async fn restarted_members_keep_data_and_addresses_without_the_initial_flags() {
    let mut cluster = start(raft_server(), 3, &[]).await;
    for id in cluster.ids() {
        until("its address in the log", async || cluster.log(id).contains("published")).await;
    }
    let mut kv = KvClient::new(connect(&cluster.client_address(3)).await);
    let put = PutRequest { key: "k".into(), value: "v".into(), ..PutRequest::default() };
    assert_eq!(kv.put(put).await.unwrap().into_inner().header.unwrap().revision, 2);
    assert!(cluster.ids().any(|id| cluster.log(id).contains(" became leader at term ")));
    for id in cluster.ids() {
        cluster.kill(id);
    }

    for id in [1, 2] {
        let mut command = restarted_member(raft_server(), &cluster, id);
        command.arg("--initial-cluster-state=existing");
        if id == 2 {
            command.arg("--advertise-client-urls=http://moved.example:1");
        }
        cluster.run(id, command);
    }
    let clients = [&cluster.client_address(1), "moved.example:1", &cluster.client_address(3)];
    let all: Vec<_> =
        (1..).zip(clients).map(|(id, client)| expected(&cluster, id, client)).collect();
    until("the list of members", async || members(&cluster, 1).await == all).await;
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    let read = kv.range(RangeRequest { key: "k".into(), ..RangeRequest::default() }).await;
    assert_eq!(read.unwrap().into_inner().kvs[0].value, "v");
}

#[tokio::test]
async fn symlink_named_etcd_reads_variables_and_listens_on_all_urls() {
    let mut cluster = Cluster::new(2);
    let link = cluster.dir.path().join("etcd");
    std::os::unix::fs::symlink(raft_server(), &link).unwrap();
    let version = Command::new(&link).arg("--version").output().unwrap();
    assert!(version.stdout.starts_with(b"etcd Version: 3.7."), "{version:?}");

    let [first, second] = [1, 2].map(|id| cluster.client_address(id));
    let by_name = first.replace("127.0.0.1", "localhost");
    let mut command = Command::new(link);
    command.current_dir(cluster.dir.path()).stdin(Stdio::null());
    command.env("ETCD_NAME", "m1").env("ETCD_SNAPSHOT_COUNT", "5");
    command.env("ETCD_LISTEN_PEER_URLS", format!("http://{}", cluster.peer_address(1)));
    command.env("ETCD_LISTEN_METRICS_URLS", format!("http://{}", cluster.http_address(1)));
    command
        .env("ETCD_LISTEN_CLIENT_URLS", format!("http://{by_name},http://{first},http://{second}"));
    cluster.run(1, command);
    for port_of in [1, 2] {
        let all = [expected(&cluster, 1, &by_name)];
        until("the member", async || members(&cluster, port_of).await == all).await;
    }
    let http = cluster.http_address(1);
    until("the metrics port", async || std::net::TcpStream::connect(&http).is_ok()).await;
    cluster.wait_for_log(1, "no effect: ETCD_SNAPSHOT_COUNT");
    assert!(cluster.dir.path().join("m1.etcd/raft/IDENTITY").is_file());
}

#[tokio::test]
async fn second_start_leaves_the_cluster_file_of_the_running_member() {
    let cluster = start(raft_server(), 1, &[]).await;
    let file = || std::fs::read_to_string(cluster.data_dir(1).join("cluster.yaml")).unwrap();
    let before = file();
    let output = member(raft_server(), &cluster, 1).arg("--max-txn-ops=7").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("is in use by"), "{output:?}");
    assert_eq!((output.status.code(), file()), (Some(2), before));
}

#[tokio::test]
async fn peers_with_automatic_certificates_form_a_cluster() {
    let mut cluster = Cluster::new(2);
    let url = |id| format!("https://{}", cluster.peer_address(id));
    let list = format!("m1={},m2={}", url(1), url(2));
    let urls = [1, 2].map(url);
    for (id, url) in (1..).zip(urls) {
        let mut command = restarted_member(raft_server(), &cluster, id);
        command.args(["--peer-auto-tls", "--listen-peer-urls", &url, "--initial-cluster", &list]);
        cluster.run(id, command);
    }
    for id in cluster.ids() {
        let kv = KvClient::new(connect(&cluster.client_address(id)).await);
        let put = PutRequest { key: "k".into(), ..PutRequest::default() };
        until("a write", async || kv.clone().put(put.clone()).await.is_ok()).await;
    }
}

#[test]
fn rejected_flag_leaves_no_directory() {
    let cluster = Cluster::new(1);
    let output = member(raft_server(), &cluster, 1).arg("--proxy=on").output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.starts_with("error: --proxy is not supported"), "{error}");
    assert_eq!((output.status.code(), cluster.data_dir(1).exists()), (Some(2), false));
}

/// The `member` symlink keeps etcd from starting. Older versions of this server do not create it,
/// so a restart must add it. They also reject a directory in which `member` exists, so the link
/// must dangle.
#[tokio::test]
async fn etcd_cannot_start_in_the_data_directory() {
    let mut cluster = start(raft_server(), 1, &[]).await;
    let link = cluster.data_dir(1).join("member");
    cluster.kill(1);
    std::fs::remove_file(&link).unwrap();
    cluster.run(1, member(raft_server(), &cluster, 1));
    until("the link", async || link.is_symlink()).await;
    assert!(!link.exists());
    cluster.kill(1);

    let Some(etcd) = installed("etcd") else { return };
    cluster.run(1, member(&etcd, &cluster, 1));
    assert!(!cluster.ended(1).await.success() && !link.exists());
}
