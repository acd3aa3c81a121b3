//! Bulk data and shared pauses cause no election. The simulator checks the driver's part; these
//! tests add real sockets, keepalive pings and timers.

use std::io;
use std::time::Duration;

use nix::sys::signal::Signal;
use test_support::{Cluster, server};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::sleep;

const BYTES_PER_SECOND: usize = 100_000;

/// Forwards connections to `target`, and limits the bandwidth towards it.
async fn narrow_link(listener: TcpListener, target: String) {
    let mut connections = JoinSet::new();
    while let Ok((caller, _)) = listener.accept().await {
        connections.spawn(forward(caller, target.clone()));
    }
}

async fn forward(caller: TcpStream, target: String) -> io::Result<()> {
    let (mut from_caller, mut to_caller) = caller.into_split();
    let (mut from_target, mut to_target) = TcpStream::connect(target).await?.into_split();
    let throttled = async {
        let mut buffer = [0; BYTES_PER_SECOND / 50];
        while let count @ 1.. = from_caller.read(&mut buffer).await? {
            to_target.write_all(&buffer[..count]).await?;
            sleep(Duration::from_millis((count * 1000 / BYTES_PER_SECOND) as u64)).await;
        }
        Ok(())
    };
    tokio::select! {
        result = throttled => result,
        result = tokio::io::copy(&mut from_target, &mut to_caller) => result.map(drop),
    }
}

/// Commits a write, and returns the leader's term.
async fn term_after_put(cluster: &Cluster, bytes: usize) -> u64 {
    cluster.put("key", &vec![0; bytes]).await;
    cluster.status(cluster.leader().await).await.term
}

/// The write takes longer than both the election timeout and the keepalive timeout. It fits in the
/// socket buffers, so its sender cannot observe any progress.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_large_write_on_narrow_links_causes_no_election() {
    let mut cluster = Cluster::new(3);
    let mut links = JoinSet::new();
    for id in cluster.ids() {
        let mut command = server(&cluster.config(), id);
        for peer in cluster.ids().filter(|&peer| peer != id) {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            command.arg("--dial").arg(format!("{peer}={}", listener.local_addr().unwrap()));
            links.spawn(narrow_link(listener, cluster.peer_address(peer)));
        }
        cluster.run(id, command);
    }
    let term = term_after_put(&cluster, 1).await;
    assert_eq!(term_after_put(&cluster, 6 * BYTES_PER_SECOND).await, term);
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_pause_of_all_nodes_causes_no_election() {
    let cluster = Cluster::started(3);
    let term = term_after_put(&cluster, 1).await;
    cluster.ids().for_each(|id| cluster.signal(id, Signal::SIGSTOP));
    sleep(Duration::from_secs(3)).await;
    cluster.ids().for_each(|id| cluster.signal(id, Signal::SIGCONT));
    assert_eq!(term_after_put(&cluster, 1).await, term);
}
