//! Tests that one client cannot starve the others.

use std::future::poll_fn;
use std::time::Duration;

use bytes::{BufMut as _, Bytes, BytesMut};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;
use tonic::codegen::http::{Request, Version};

use crate::support::{ECHO, HOLD, Rig, TALK, Text, text};

type PendingResponse = h2::client::ResponseFuture;

/// The headers of a call, for requests that are built without a gRPC client.
fn head() -> Request<()> {
    let uri = format!("http://here:1{TALK}");
    let request = Request::post(uri).version(Version::HTTP_2);
    request.header("content-type", "application/grpc").body(()).expect("the request is well-formed")
}

/// Incomplete messages use no more memory than the limit for all connections, and free it when
/// their calls are cancelled.
#[tokio::test]
async fn unfinished_messages_stay_within_the_budget() {
    let rig = Rig::start();
    let (requests, connection) = h2::client::handshake(rig.socket(64 << 10).await).await.unwrap();
    let mut tasks = JoinSet::new();
    tasks.spawn(async move { connection.await.unwrap() });
    let mut requests = requests.ready().await.unwrap();
    let mut part = BytesMut::new();
    part.put_u8(0);
    part.put_u32(4_000_000);
    part.resize(3_500_000, 0);
    let part = part.freeze();
    let mut calls = Vec::new();
    for _ in 0..6 {
        let (response, mut stream) = requests.send_request(head(), false).unwrap();
        stream.send_data(part.clone(), false).unwrap();
        let body = response.await.unwrap().into_body();
        calls.push((body, stream));
    }
    // The calls that were not rejected have no response yet.
    let ends = calls.into_iter().map(async |(mut body, stream)| {
        while body.data().await.is_some() {}
        drop(stream);
        body.trailers().await.unwrap().unwrap()
    });
    let mut ends: FuturesUnordered<_> = ends.collect();
    let rejected =
        tokio::time::timeout(Duration::from_mins(1), ends.next()).await.unwrap().unwrap();
    assert_eq!(rejected["grpc-status"], "8", "the resources are exhausted");
    assert!(ends.next().now_or_never().is_none(), "five of six fit into 20 MiB");
    drop(ends);
    rig.until_streams_end().await;
    let channel = rig.connect().await;
    let message = text(vec![1; 4_000_000]);
    let echoed: Text = channel.unary(ECHO, &message, 4 << 20).await.unwrap();
    assert_eq!(echoed, message);
}

/// A paused client keeps its connection, unless it holds memory that other clients may need.
#[tokio::test(start_paused = true)]
async fn paused_client_is_disconnected_only_if_it_holds_scarce_memory() {
    let patience = Duration::from_secs(20);
    let rig = Rig::start_with(raft_rpc::KeepAlive { interval: Duration::from_hours(2), patience });
    let mut part = BytesMut::new();
    part.put_u8(0);
    part.put_u32(4_000_000);
    part.resize(3_500_000, 0);
    for (messages, is_kept) in [(0, true), (1, true), (5, false)] {
        let (requests, mut connection) =
            h2::client::handshake(rig.socket(64 << 10).await).await.unwrap();
        let mut calls = Vec::new();
        for _ in 0..messages {
            let (response, mut stream) = requests.clone().send_request(head(), false).unwrap();
            stream.send_data(part.clone().freeze(), false).unwrap();
            calls.push((response, stream));
        }
        let mut is_open =
            async || tokio::time::timeout(Duration::from_secs(1), &mut connection).await.is_err();
        assert!(is_open().await);
        tokio::time::sleep(Duration::from_secs(65)).await;
        assert_eq!(is_open().await, is_kept, "{messages} unfinished messages");
    }
}

/// A connection that always has unread data does not monopolize the thread.
#[tokio::test]
async fn a_flood_does_not_keep_others_waiting() {
    const FLOOD: usize = 16 << 20;
    let rig = Rig::start();
    let channel = rig.connect().await;
    let mut socket = rig.socket(FLOOD).await;
    socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    socket.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.unwrap();
    let echoed: Text = channel.unary(ECHO, &text("before"), 99).await.unwrap();
    assert_eq!(echoed, text("before"));

    // These frames have no effect: PRIORITY frames without a weight.
    let frames = [0, 0, 5, 2, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0].repeat(FLOOD / 13);
    let mut left = &frames[..];
    while let Some(Ok(written)) = socket.write(left).now_or_never() {
        left = &left[written..];
        assert!(!left.is_empty(), "the flood exceeds the socket buffer");
    }
    let echoed: Text = channel.unary(ECHO, &text("beside"), 99).await.unwrap();
    assert_eq!(echoed, text("beside"));
    let mut read = 0;
    while let Some(Ok(written @ 1..)) = socket.write(&frames[..FLOOD / 2]).now_or_never() {
        read += written;
    }
    assert!((1..512 << 10).contains(&read), "{read} bytes of the flood were read first");
    // The server did not treat the frames as an error.
    let mut response = [0; 9];
    socket.read_exact(&mut response).await.unwrap();
    assert_eq!(response[3], 4, "SETTINGS");
}

/// Makes a call and does not read its response.
async fn send_call(
    requests: &mut h2::client::SendRequest<Bytes>,
    path: &str,
    bytes: &Bytes,
) -> PendingResponse {
    let request = Request::post(format!("http://here:1{path}")).version(Version::HTTP_2);
    let request = request.header("content-type", "application/grpc").body(()).unwrap();
    let (response, mut stream) = requests.send_request(request, false).unwrap();
    let mut message = BytesMut::new();
    raft_rpc::put(&text(bytes.clone()), &mut message);
    let mut message = message.freeze();
    while !message.is_empty() {
        stream.reserve_capacity(message.len());
        let capacity = poll_fn(|context| stream.poll_capacity(context)).await.unwrap().unwrap();
        let part = message.split_to(capacity);
        stream.send_data(part, message.is_empty()).unwrap();
    }
    response
}

/// Reads a response. Returns the status of the call and the length of the response.
async fn read(response: PendingResponse) -> (String, usize) {
    let (head, mut body) = response.await.unwrap().into_parts();
    let mut length = 0;
    while let Some(chunk) = body.data().await {
        length += chunk.as_ref().unwrap().len();
        body.flow_control().release_capacity(chunk.unwrap().len()).unwrap();
    }
    let status = match body.trailers().await.unwrap() {
        Some(trailers) => trailers["grpc-status"].clone(),
        None => head.headers["grpc-status"].clone(),
    };
    (status.to_str().unwrap().to_owned(), length)
}

/// Unread responses stay within the connection's budget. The client's reads wait until it resumes
/// reading, and its other calls report an unknown result. Other clients are unaffected.
#[tokio::test]
async fn unread_responses_stay_within_the_budget() {
    const CALLS: usize = 10;
    let rig = Rig::start();
    let (requests, connection) = h2::client::handshake(rig.socket(64 << 10).await).await.unwrap();
    let mut tasks = JoinSet::new();
    tasks.spawn(async move { drop(connection.await) });
    let mut requests = requests.ready().await.unwrap();
    let bytes = Bytes::from(vec![7; 1_000_000]);
    let mut held = Vec::new();
    let mut reads = Vec::new();
    for _ in 0..CALLS {
        held.push(send_call(&mut requests, HOLD.path(), &bytes).await);
    }
    rig.until_held(CALLS).await;
    rig.release();
    for _ in 0..CALLS {
        reads.push(send_call(&mut requests, ECHO.path(), &bytes).await);
    }

    let other = rig.connect().await;
    let echoed: Text = other.unary(ECHO, &text(bytes.clone()), 4 << 20).await.unwrap();
    assert_eq!(echoed.bytes, bytes);

    let held = futures_util::future::join_all(held.into_iter().map(read)).await;
    let succeeded = held.iter().filter(|(status, _)| status == "0").count();
    let unknown = held.iter().filter(|(status, length)| status == "10" && *length == 0).count();
    assert_eq!((succeeded, unknown), (2, CALLS - 2), "a connection has an eighth of 20 MiB");
    for (status, length) in futures_util::future::join_all(reads.into_iter().map(read)).await {
        assert!(status == "0" && bytes.len() < length, "{status}, {length} bytes");
    }
}
