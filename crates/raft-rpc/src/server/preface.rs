//! Withholds the server's HTTP/2 connection preface until the service is ready.
//!
//! Most gRPC libraries use a connection only after the server's SETTINGS frame, so their load
//! balancers skip a server that has not sent it. Other clients send requests without waiting (RFC
//! 9113 §3.4). They have already chosen this server, and are served immediately.

use std::future::poll_fn;
use std::task::Poll;

use bytes::BytesMut;
use http::Version;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};

use super::completion_queue::CompletionQueue;
use super::frame_filter::{FRAME_HEADER_BYTES, HEADERS};
use crate::read_ahead::ReadAhead;

const CLIENT_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The server's preface starts with the high byte of a short frame's length.
const FIRST_BYTE: u8 = 0;

/// A waiting client sends only its settings, a window update and a few pings.
const BUFFER_BYTES_MAX: usize = 4 << 10;

/// Waits until `ready` resolves or the client sends a request. The returned socket replays the
/// bytes that were read. Returns `None` if the service is not ready, or if the client disconnects
/// or the connection is drained first.
pub(super) async fn withhold<T: AsyncRead + AsyncWrite + Unpin, E>(
    mut socket: ReadAhead<T>,
    alpn: Option<Version>,
    ready: impl Future<Output = bool>,
    queue: &CompletionQueue<E>,
) -> Option<ReadAhead<T>> {
    // Over TLS, this crate's clients send nothing until a byte shows that their certificate was
    // accepted. Without TLS, they expect the frame header in one piece.
    if alpn.is_some() {
        socket.send_ahead(FIRST_BYTE).await.ok()?;
    }

    let mut received = BytesMut::new();
    let request = async {
        while is_waiting(&received) {
            socket.read_buf(&mut received).await.ok().filter(|count| *count > 0)?;
        }
        Some(())
    };
    let draining = poll_fn(|context| {
        queue.register(context.waker());
        if queue.is_draining() { Poll::Ready(()) } else { Poll::Pending }
    });
    tokio::select! {
        biased;
        request = request => request?,
        () = draining => return None,
        is_ready = ready => is_ready.then_some(())?,
    }
    socket.unread(received);
    Some(socket)
}

/// Whether these bytes come from an HTTP/2 client that has not sent a request.
fn is_waiting(received: &[u8]) -> bool {
    let Some(mut frames) = received.strip_prefix(CLIENT_PREFACE) else {
        return CLIENT_PREFACE.starts_with(received);
    };
    while let [high, middle, low, kind, ..] = *frames {
        if kind == HEADERS {
            return false;
        }
        let length = u32::from_be_bytes([0, high, middle, low]) as usize;
        frames = frames.get(FRAME_HEADER_BYTES + length..).unwrap_or_default();
    }
    received.len() < BUFFER_BYTES_MAX
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::pin::pin;

    use futures_util::FutureExt as _;
    use tokio::io::{AsyncWriteExt as _, duplex};

    use super::*;

    const SETTINGS: &[u8] = &[0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0, 1, 1, 1];
    const PING: &[u8] = &[0, 0, 8, 6, 0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1];
    const REQUEST: &[u8] = &[0, 0, 1, HEADERS, 4, 0, 0, 0, 1, 0x83];

    #[test]
    fn client_waits_until_it_sends_a_request_or_unexpected_data() {
        let start = [CLIENT_PREFACE, SETTINGS, PING].concat();
        assert!((0..=start.len()).all(|length| is_waiting(&start[..length])));
        assert!(!is_waiting(&[&start, REQUEST].concat()));
        assert!(!is_waiting(&[start, PING.repeat(1000)].concat()));
        assert!(!is_waiting(b"\x16\x03\x01"));
    }

    #[tokio::test]
    async fn released_socket_replays_all_bytes() {
        let body = vec![7; 100_000];
        let cases = [
            ([CLIENT_PREFACE, SETTINGS].concat(), ready(true).boxed()),
            ([CLIENT_PREFACE, &PING.repeat(9), REQUEST, &body].concat(), pending().boxed()),
        ];
        for (sent, ready) in cases {
            let (mut client, server) = duplex(sent.len());
            client.write_all(&sent).await.unwrap();
            let queue = CompletionQueue::<()>::default();
            let mut socket = withhold(ReadAhead::new(server), None, ready, &queue).await.unwrap();
            drop(client);
            let mut received = Vec::new();
            socket.read_to_end(&mut received).await.unwrap();
            assert!(received == sent);
        }
    }

    #[tokio::test]
    async fn waiting_client_of_an_unready_service_is_disconnected() {
        let (mut client, server) = duplex(1024);
        client.write_all(&[CLIENT_PREFACE, SETTINGS].concat()).await.unwrap();
        let queue = CompletionQueue::<()>::default();
        assert!(withhold(ReadAhead::new(server), None, ready(false), &queue).await.is_none());
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn held_connection_closes_on_disconnect_and_on_shutdown() {
        for is_shutdown in [false, true] {
            let (mut client, server) = duplex(1024);
            client.write_all(CLIENT_PREFACE).await.unwrap();
            let queue = CompletionQueue::<()>::default();
            let mut held = pin!(withhold(ReadAhead::new(server), None, pending(), &queue));
            assert!(held.as_mut().now_or_never().is_none());
            if is_shutdown {
                queue.start_draining();
            } else {
                drop(client);
            }
            assert!(held.now_or_never().unwrap().is_none());
        }
    }
}
