//! Peers that are reached through a proxy.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use assert_cmd::Command;
use raft_api::pb::{self, LinkState};
use raft_sdk::{Client, Options};
use test_support::{Cluster, server, until};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::http::get;

/// A proxy that forwards and counts connections until it is dropped.
struct Relay {
    address: SocketAddr,
    count: Arc<AtomicUsize>,
    /// Whether new connections are closed at once. Established ones keep working.
    is_blocked: Arc<AtomicBool>,
    _work: JoinSet<()>,
}

impl Relay {
    async fn to(target: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let count = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&count);
        let is_blocked = Arc::new(AtomicBool::new(false));
        let blocks = Arc::clone(&is_blocked);
        let mut work = JoinSet::new();
        work.spawn(async move {
            let mut pairs = JoinSet::new();
            loop {
                let (inner, _) = listener.accept().await.unwrap();
                counter.fetch_add(1, Ordering::Relaxed);
                if !blocks.load(Ordering::Relaxed) {
                    pairs.spawn(forward(inner, target.clone()));
                }
            }
        });
        Self { address, count, is_blocked, _work: work }
    }
}

pub(crate) async fn forward(mut inner: TcpStream, target: String) {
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

/// First no link works. Later, the Raft streams work, but the follower cannot open a connection for
/// forwarding. No write is needed to detect either problem, or its end.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn broken_links_are_reported_until_they_work_again() {
    let mut cluster = Cluster::new(2);
    let relays =
        [Relay::to(cluster.peer_address(1)).await, Relay::to(cluster.peer_address(2)).await];
    let set_blocked = |is_blocked| {
        for relay in &relays {
            relay.is_blocked.store(is_blocked, Ordering::Relaxed);
        }
    };
    let routes = [(1, 2, relays[1].address.to_string()), (2, 1, relays[0].address.to_string())];
    set_blocked(true);
    for (id, peer, address) in &routes {
        let mut command = server(&cluster.config(), *id);
        command.arg(format!("--dial={peer}={address}"));
        cluster.run(*id, command);
    }
    let client = Client::new(Options::new([cluster.client_address(1)]));
    let reports = async |id, state, address: &str| {
        let report = client.diagnostics(&cluster.client_address(id)).await.unwrap_or_default();
        report.links.iter().any(|link| link.state() == state && link.address == address)
    };
    for (id, _, address) in &routes {
        until("a report of the link", async || reports(*id, LinkState::Down, address).await).await;
    }

    set_blocked(false);
    cluster.leader().await;
    cluster.ids().for_each(|id| cluster.clear_log(id));
    set_blocked(true);
    let health = |id| get(&cluster, id, "/health").map(|(code, _)| code);
    until("the follower to be unhealthy", async || {
        let leader = cluster.leader().await;
        let (follower, _, address) = routes.iter().find(|(id, ..)| *id != leader).unwrap();
        reports(*follower, LinkState::NotForwarding, address).await
            && cluster.log(*follower).contains(address)
            && [leader, *follower].map(health) == [Some(200), Some(503)]
    })
    .await;

    set_blocked(false);
    for (id, _, address) in &routes {
        until("the node to be healthy", async || {
            health(*id) == Some(200) && !reports(*id, LinkState::Down, address).await
        })
        .await;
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
