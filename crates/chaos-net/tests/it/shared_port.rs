//! On a shared port, each connection is routed through the originating node's link.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use chaos_net::{Link, Net, Shape};
use test_support::{until, within};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use crate::support::{assert_reset, is_refused, listen, read_to_eof};

/// Nodes 1 and 2 dial node 3 on the same port.
struct SharedPort {
    net: Net,
    proxy: SocketAddr,
    target: SocketAddr,
    known: Arc<Mutex<BTreeMap<SocketAddr, u64>>>,
}

impl SharedPort {
    async fn new() -> (Self, TcpListener) {
        let listener = listen((std::net::Ipv4Addr::LOCALHOST, 0).into());
        let target = listener.local_addr().unwrap();
        let known: Arc<Mutex<BTreeMap<SocketAddr, u64>>> = Arc::default();
        let names = Arc::clone(&known);
        let who = Arc::new(move |from| names.lock().unwrap().get(&from).copied());
        let net = Net::new(7);
        let proxy = net.add_shared(&BTreeSet::from([1, 2]), 3, target, who).await.unwrap();
        let port = Self { net, proxy, target, known };
        until("open", async || !port.is_closed()).await;
        (port, listener)
    }

    fn is_closed(&self) -> bool {
        std::net::TcpStream::connect(self.proxy).is_err()
    }

    /// Opens a connection from `node` and sends the node ID.
    async fn dial(&self, node: u64) -> TcpStream {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((std::net::Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        self.known.lock().unwrap().insert(socket.local_addr().unwrap(), node);
        let mut stream = within(socket.connect(self.proxy)).await.unwrap();
        stream.write_all(&[u8::try_from(node).unwrap()]).await.unwrap();
        stream
    }

    fn carried(&self, node: u64) -> u64 {
        self.net.counters(Link::new(node, 3)).unwrap().bytes_towards
    }
}

/// Echoes the first byte of each connection.
async fn echo(listener: TcpListener) {
    let mut echo_tasks = JoinSet::new();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        echo_tasks.spawn(async move {
            let mut byte = [0; 1];
            if stream.read_exact(&mut byte).await.is_ok() {
                stream.write_all(&byte).await.ok();
                stream.read_exact(&mut byte).await.ok();
            }
        });
    }
}

#[tokio::test]
async fn connections_are_routed_by_origin() {
    let (port, listener) = SharedPort::new().await;
    let mut echo_tasks = JoinSet::new();
    echo_tasks.spawn(echo(listener));
    let mut received = [0; 1];
    let mut one = port.dial(1).await;
    let mut two = port.dial(2).await;
    for stream in [&mut one, &mut two] {
        within(stream.read_exact(&mut received)).await.unwrap();
    }
    assert_eq!((port.carried(1), port.carried(2)), (1, 1));

    // Node 1 is cut off: its connection is reset, and so is its next attempt. Node 2 can still
    // connect.
    port.net.shape(Link::new(1, 3), Shape::refuse()).await.unwrap();
    assert_reset(&mut one).await;
    assert_reset(&mut port.dial(1).await).await;
    let mut more = port.dial(2).await;
    within(more.read_exact(&mut received)).await.unwrap();
    assert_eq!((received, port.carried(1), port.carried(2)), ([2], 1, 2));

    // Node 1's link is hanging: it accepts a connection, but the target receives the data only
    // after healing.
    port.net.shape(Link::new(1, 3), Shape::hang()).await.unwrap();
    let mut late = port.dial(1).await;
    let held = || port.net.counters(Link::new(1, 3)).unwrap().connections_hung;
    until("hung", async || held() == 1).await;
    port.net.heal().await.unwrap();
    within(late.read_exact(&mut received)).await.unwrap();
    assert_eq!((received, port.carried(1)), ([1], 2));
}

#[tokio::test]
async fn unknown_origins_are_reset() {
    let (port, _listener) = SharedPort::new().await;
    assert_reset(&mut port.dial(9).await).await;
    let mut unnamed = within(TcpStream::connect(port.proxy)).await.unwrap();
    assert_reset(&mut unnamed).await;
    assert_eq!((port.carried(1), port.carried(2)), (0, 0));
}

/// The port is open whenever the target's port is, and shutdown leaks nothing.
#[tokio::test]
async fn shared_port_is_open_while_its_target_is() {
    let (port, listener) = SharedPort::new().await;
    drop(listener);
    until("closed", async || port.is_closed()).await;
    let listener = listen(port.target);
    until("open again", async || !port.is_closed()).await;
    let mut open = port.dial(1).await;
    port.net.shutdown().await;
    drop(read_to_eof(&mut open).await); // Closed or reset.
    assert!(is_refused(port.proxy).await);
    assert_eq!(Handle::current().metrics().num_alive_tasks(), 0);
    drop(listener);
}
