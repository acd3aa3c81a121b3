//! Client connections while a member starts or stops, and while the client is idle.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use nix::sys::signal::Signal;
use raft_api::etcd::RangeRequest;
use test_support::{Cluster, installed, server, until, within};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::dial::forward;

const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;

/// A connection that waits for the server's settings, as most gRPC libraries do.
struct Connection(TcpStream);

impl Connection {
    async fn open(cluster: &Cluster, id: u64) -> Self {
        let address = cluster.client_address(id);
        let mut socket = until("the port", async || TcpStream::connect(&address).await).await;
        socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
        Self(socket)
    }

    /// Skips frames until one of this type arrives. Returns false if the connection closes first.
    async fn receives(&mut self, kind: u8) -> bool {
        let mut header = [0; 9];
        while within(self.0.read_exact(&mut header)).await.is_ok() {
            let length = u32::from_be_bytes([0, header[0], header[1], header[2]]);
            self.0.read_exact(&mut vec![0; length as usize]).await.unwrap();
            if header[3] == kind {
                return true;
            }
        }
        false
    }
}

/// Whether the node completes the HTTP/2 handshake, for which etcdctl waits. Otherwise it must
/// close the connection.
pub(crate) async fn accepts_etcdctl(cluster: &Cluster, id: u64) -> bool {
    Connection::open(cluster, id).await.receives(SETTINGS).await
}

/// Reads and writes with a client that balances over all nodes.
async fn assert_balanced_calls_succeed(cluster: &Cluster) {
    let Some(etcdctl) = installed("etcdctl") else { return };
    let mut endpoints: Vec<_> = cluster.ids().map(|id| cluster.client_address(id)).collect();
    let calls = ["put a b", "get a"].repeat(3).into_iter().map(|line| {
        endpoints.rotate_left(1);
        let mut command = Command::new(&etcdctl);
        command.env_clear().args(["--dial-timeout=30s", "--command-timeout=30s", "--endpoints"]);
        command.arg(endpoints.join(",")).args(line.split(' ')).kill_on_drop(true).output()
    });
    for output in join_all(calls).await {
        assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    }
}

#[tokio::test]
async fn restarted_member_refuses_clients_until_it_has_caught_up() {
    let mut cluster = Cluster::started(3);
    cluster.put("a", b"old").await;
    until("the write", async || cluster.status(2).await.durable_index > 0).await;
    cluster.stop(2);
    let mut command = server(&cluster.config(), 2);
    let mut proxies = Vec::new();
    for peer in [1, 3] {
        let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
        command.arg("--dial").arg(format!("{peer}={}", proxy.local_addr().unwrap()));
        proxies.push((proxy, cluster.peer_address(peer)));
    }
    cluster.run(2, command);

    // The proxies forward nothing yet.
    assert!(!tokio::join!(accepts_etcdctl(&cluster, 2), assert_balanced_calls_succeed(&cluster)).0);
    within(cluster.status(2)).await;

    let relays = proxies.into_iter().map(|(proxy, target)| async move {
        let mut pairs = JoinSet::new();
        while let Ok((socket, _)) = proxy.accept().await {
            pairs.spawn(forward(socket, target.clone()));
        }
    });
    let _running: JoinSet<()> = relays.collect();
    until("a handshake", async || accepts_etcdctl(&cluster, 2).await).await;
}

#[tokio::test]
async fn joining_node_accepts_clients_only_while_no_other_node_serves() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.join(2);
    until("a handshake", async || accepts_etcdctl(&cluster, 2).await).await;
    let mut during_outage = Connection::open(&cluster, 2).await;
    assert!(during_outage.receives(SETTINGS).await);

    cluster.start(1);
    cluster.put("a", b"old").await;
    assert!(during_outage.receives(GOAWAY).await);
    drop(during_outage);
    assert!(!accepts_etcdctl(&cluster, 2).await);
    assert_balanced_calls_succeed(&cluster).await;
}

#[tokio::test]
async fn members_without_a_quorum_accept_clients() {
    let mut cluster = Cluster::new(4);
    cluster.start(1);
    cluster.start(2);
    until("a handshake", async || accepts_etcdctl(&cluster, 1).await).await;
}

/// Completes a read only after the stopping node has closed its port. Returns whether it succeeded.
async fn read_during_shutdown(cluster: &Cluster, id: u64) -> bool {
    let address = cluster.client_address(id);
    let socket = TcpStream::connect(&address).await.unwrap();
    let (mut requests, connection) = h2::client::handshake(socket).await.unwrap();
    let _driving = JoinSet::from_iter([connection]);
    let mut start_read = async || {
        let head = hyper::Request::post(format!("http://{address}/etcdserverpb.KV/Range"));
        let head = head.header("content-type", "application/grpc").body(()).unwrap();
        std::future::poll_fn(|context| requests.poll_ready(context)).await.unwrap();
        requests.send_request(head, false).unwrap()
    };
    let mut message = BytesMut::new();
    raft_rpc::put(&RangeRequest { key: "a".into(), ..RangeRequest::default() }, &mut message);
    let message = Bytes::from(message);

    // The response to a later call proves that the node has accepted the first.
    let (response, mut body) = start_read().await;
    let (later_response, mut later_body) = start_read().await;
    later_body.send_data(message.clone(), true).unwrap();
    later_response.await.unwrap();

    cluster.signal(id, Signal::SIGTERM);
    until("the port to close", async || TcpStream::connect(&address).await.is_err()).await;
    // An error is a trailers-only response.
    body.send_data(message, true).is_ok()
        && response.await.is_ok_and(|response| !response.headers().contains_key("grpc-status"))
}

#[tokio::test]
async fn stopping_member_refuses_connections_and_completes_its_reads() {
    let mut cluster = Cluster::started(3);
    cluster.put("a", b"old").await;
    for stops_leader in [false, true] {
        // On a busy machine, the read can miss the grace period.
        until("a read during shutdown", async || {
            let leader = cluster.leader().await;
            let id = if stops_leader { leader } else { leader % 3 + 1 };
            let is_served = read_during_shutdown(&cluster, id).await;
            assert!(cluster.ended(id).await.success());
            cluster.start(id);
            is_served
        })
        .await;
    }
}

#[tokio::test]
async fn keepalive_settings_disconnect_an_unresponsive_client() {
    let mut cluster = Cluster::with(1, "etcd: {keepalive_interval: 1s, keepalive_timeout: 100ms}");
    cluster.start_all();
    let mut connection = Connection::open(&cluster, 1).await;
    assert!(connection.receives(SETTINGS).await);
    let pings = async { [connection.receives(PING).await, connection.receives(PING).await] };
    assert_eq!(timeout(Duration::from_secs(19), pings).await, Ok([true, false]));
}
