//! Addresses that do not serve clients.

use std::net::TcpListener;

use tokio::net::TcpSocket;
use tokio::runtime::Runtime;
use tokio_stream::wrappers::TcpListenerStream;

/// An address that listens but never responds, like a paused process.
pub(crate) fn mute() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    (listener, addr)
}

/// An address without a listener. No other process can listen there while the socket exists.
pub(crate) fn nobody() -> (TcpSocket, String) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let addr = socket.local_addr().unwrap().to_string();
    (socket, addr)
}

/// A listener with a reserved port. After the listener is closed, the port refuses connections, and
/// no other test can take it while the socket exists.
pub(super) fn own_port() -> (TcpSocket, TcpListener) {
    let socket = TcpSocket::new_v4().unwrap();
    // Both sockets can bind the port, because std's listener sets this option too.
    socket.set_reuseaddr(true).unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let listener = TcpListener::bind(socket.local_addr().unwrap()).unwrap();
    (socket, listener)
}

/// A gRPC server that does not implement the client API, like a peer port.
pub(crate) fn other_service() -> (Runtime, String) {
    let runtime = Runtime::new().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    runtime.spawn(async move {
        let listener = tokio::net::TcpListener::from_std(listener).unwrap();
        tonic::transport::Server::builder()
            .add_routes(tonic::service::Routes::default())
            .serve_with_incoming(TcpListenerStream::new(listener))
            .await
    });
    (runtime, addr)
}
