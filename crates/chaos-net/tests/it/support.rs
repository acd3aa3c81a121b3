//! A test fixture with one link to a target that tests can stop and start.

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use chaos_net::{Counters, HELD_MAX, Link, Net, Shape};
use test_support::{until, within};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

/// The link under test.
pub(crate) const LINK: Link = Link { from: 1, to: 2 };

/// A network with one link and its target.
pub(crate) struct Fixture {
    pub(crate) net: Net,
    pub(crate) proxy: SocketAddr,
    pub(crate) target: SocketAddr,
    /// `None` while the target is down.
    pub(crate) listener: Option<TcpListener>,
    /// Connections that the target keeps open, although no data has arrived on them.
    idle: RefCell<Vec<TcpStream>>,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        Self::of(Net::new(7)).await
    }

    pub(crate) async fn of(net: Net) -> Self {
        let listener = listen((std::net::Ipv4Addr::LOCALHOST, 0).into());
        let target = listener.local_addr().unwrap();
        let proxy = net.add(LINK, None, target).await.unwrap();
        Self { net, proxy, target, listener: Some(listener), idle: RefCell::default() }
    }

    pub(crate) async fn shape(&self, shape: Shape) {
        self.net.shape(LINK, shape).await.unwrap();
    }

    pub(crate) fn counters(&self) -> Counters {
        let counters = self.net.counters(LINK).unwrap();
        assert_eq!(counters.errors, 0, "{:?}", self.net.status(LINK));
        counters
    }

    /// Opens a connection through the link, and returns its client and target ends.
    pub(crate) async fn connect(&self) -> (TcpStream, TcpStream) {
        let mut client = within(TcpStream::connect(self.proxy)).await.unwrap();
        client.write_all(b"hello").await.unwrap();
        (client, self.accept().await)
    }

    /// Accepts the next connection on which a client sends "hello". Skips the idle connections that
    /// the link uses to watch its target.
    pub(crate) async fn accept(&self) -> TcpStream {
        let listener = self.listener.as_ref().unwrap();
        let mut idle = Vec::new();
        let accepted = async {
            loop {
                tokio::select! {
                    accepted = listener.accept() => idle.push(accepted.unwrap().0),
                    () = sleep(Duration::from_millis(1)) => (),
                }
                if let Some(at) = idle.iter().position(says_hello) {
                    return idle.swap_remove(at);
                }
            }
        };
        let stream = within(accepted).await;
        let mut kept = self.idle.borrow_mut();
        kept.extend(idle);
        // The link replaces its idle connection whenever it probes the target, and resets the old
        // one.
        kept.retain(|stream| stream.peer_addr().is_ok());
        stream
    }

    /// Writes to these streams until the link's buffers for them are full, and all writes block.
    pub(crate) async fn fill(&self, streams: &mut [&mut TcpStream]) {
        let chunk = vec![7; 64 * 1024];
        let capacity = (streams.len() * HELD_MAX) as u64;
        let blocked = Duration::from_millis(200);
        // A write also times out if this process stalls before the link has read anything.
        until("the link's buffers to fill up", async || {
            for stream in &mut *streams {
                while timeout(blocked, stream.write_all(&chunk)).await.is_ok() {}
            }
            capacity <= self.counters().bytes_held_now
        })
        .await;
    }

    /// Closes the target's port and its idle connections.
    pub(crate) fn down(&mut self) {
        // A child that another test is starting has a copy of the descriptor, and would keep the
        // port open.
        if let Some(listener) = self.listener.take() {
            rustix::net::shutdown(listener, rustix::net::Shutdown::Read).unwrap();
        }
        self.idle.take();
    }

    /// Opens the target's port again.
    pub(crate) fn up(&mut self) {
        self.listener = Some(listen(self.target));
    }
}

fn says_hello(stream: &TcpStream) -> bool {
    let mut hello = [0; 5];
    match stream.try_read(&mut hello) {
        Ok(0) | Err(_) => false,
        Ok(count) => {
            assert_eq!((count, &hello), (5, b"hello"));
            true
        }
    }
}

pub(crate) fn listen(address: SocketAddr) -> TcpListener {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(address).unwrap();
    socket.listen(1024).unwrap()
}

/// Sends bytes from one end and checks that the other end receives them.
pub(crate) async fn assert_delivers(from: &mut TcpStream, to: &mut TcpStream, what: &[u8]) {
    from.write_all(what).await.unwrap();
    assert_receives(to, what).await;
}

pub(crate) async fn assert_receives(at: &mut TcpStream, what: &[u8]) {
    let mut received = vec![0; what.len()];
    within(at.read_exact(&mut received)).await.unwrap();
    assert!(received == what, "received unexpected bytes");
}

/// Checks that no data arrives for a while.
pub(crate) async fn assert_silent(at: &mut TcpStream) {
    let mut byte = [0];
    let received = timeout(Duration::from_millis(100), at.read(&mut byte)).await;
    assert!(received.is_err(), "{received:?}");
}

/// Reads a stream to EOF, and returns the bytes or the error.
pub(crate) async fn read_to_eof(at: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut received = Vec::new();
    within(at.read_to_end(&mut received)).await.map(|_| received)
}

pub(crate) async fn assert_reset(at: &mut TcpStream) {
    let ended = read_to_eof(at).await;
    assert_eq!(ended.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

pub(crate) async fn is_refused(at: SocketAddr) -> bool {
    let dialled = within(TcpStream::connect(at)).await;
    dialled.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}
