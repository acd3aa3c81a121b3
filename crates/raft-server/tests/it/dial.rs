//! Peers that are reached through a proxy.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use assert_cmd::Command;
use raft_api::pb;
use test_support::{Cluster, server, until};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// A proxy that forwards and counts connections until it is dropped.
struct Relay {
    address: SocketAddr,
    count: Arc<AtomicUsize>,
    _work: JoinSet<()>,
}

impl Relay {
    async fn to(target: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let count = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&count);
        let mut work = JoinSet::new();
        work.spawn(async move {
            let mut pairs = JoinSet::new();
            loop {
                let (inner, _) = listener.accept().await.unwrap();
                counter.fetch_add(1, Ordering::Relaxed);
                pairs.spawn(forward(inner, target.clone()));
            }
        });
        Self { address, count, _work: work }
    }
}

async fn forward(mut inner: TcpStream, target: String) {
    if let Ok(mut outer) = TcpStream::connect(target).await {
        drop(tokio::io::copy_bidirectional(&mut inner, &mut outer).await);
    }
}

/// Each link has a dedicated proxy, and the peer addresses in the cluster files do not work.
/// Clients still receive the usual addresses.
#[tokio::test]
async fn dial_overrides_peer_addresses() {
    let mut cluster = Cluster::new(3);
    let mut relays = Vec::new();
    for id in cluster.ids() {
        // Only the node's own address is correct in its file.
        let mut file = cluster.yaml("test", "");
        let mut command = server(&cluster.dir.path().join(format!("n{id}.yaml")), id);
        for peer in cluster.ids().filter(|&peer| peer != id) {
            file = file.replace(&cluster.peer_address(peer), &format!("127.0.0.1:{peer}"));
            let relay = Relay::to(cluster.peer_address(peer)).await;
            command.arg("--dial").arg(format!("{peer}={}", relay.address));
            relays.push(relay);
        }
        std::fs::write(cluster.dir.path().join(format!("n{id}.yaml")), file).unwrap();
        cluster.run(id, command);
    }
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    // The nodes announce their addresses to each other. A node that dialled such an address would
    // bypass the proxies.
    for id in cluster.ids() {
        until("every node to apply the entry", async || {
            cluster.status(id).await.applied_index == cluster.status(leader).await.commit_index
        })
        .await;
    }
    assert!(relays.iter().all(|relay| relay.count.load(Ordering::Relaxed) > 0));
    let others = cluster.ids().filter(|&id| id != leader);
    let mut follower = cluster.management(others.last().unwrap()).await;
    let response = follower.get_leader(pb::GetLeaderRequest {}).await.unwrap().into_inner();
    assert_eq!(response.leader_addr, cluster.client_address(leader));

    drop(relays);
    for id in cluster.ids() {
        let alone = async || cluster.status(id).await.leader_id == 0;
        until("the isolated node to lose its leader", alone).await;
    }
}

/// Invalid --dial options are reported before the node opens any file.
#[test]
fn dial_invalid_option_is_rejected() {
    let cluster = Cluster::new(2);
    let table: [(&[&str], &str); 5] = [
        (&["2"], "expected N=HOST:PORT"),
        (&["x=127.0.0.1:1"], "expected a node ID before the `=`"),
        (&["2=nowhere"], "`nowhere` is not an address: expected host:port"),
        (&["1=127.0.0.1:1"], "error: --dial 1=127.0.0.1:1: a node cannot dial itself\nhint: "),
        (
            &["2=127.0.0.1:1", "2=127.0.0.1:2"],
            "error: --dial has two addresses for node 2: 127.0.0.1:1 and 127.0.0.1:2\nhint: ",
        ),
    ];
    for (options, why) in table {
        let mut command = Command::from_std(server(&cluster.config(), 1));
        for option in options {
            command.args(["--dial", option]);
        }
        let output = command.timeout(test_support::TIME_LIMIT).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(stderr.contains(why), "{stderr}");
        assert!(!cluster.data_dir(1).exists());
    }
}
