//! Tests of bidirectional streams: this crate's client and server with each other, and each of them
//! with tonic.

use std::assert_matches;
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use prost::Message as _;
use raft_rpc::BidiStream;
use raft_rpc::client::{Broken, Channel};
use tokio_stream::StreamExt as _;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Status};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use crate::support::{MISSING, Rig, TALK, Text, text};

/// Reads the remaining messages and the final status.
async fn rest(mut stream: BidiStream) -> (Vec<Text>, Result<(), Status>) {
    let mut messages = Vec::new();
    while let Some(message) = stream.message().await {
        match message {
            Ok(message) => messages.push(Text::decode(message).expect("a valid message")),
            Err(status) => return (messages, Err(status)),
        }
    }
    (messages, Ok(()))
}

async fn open(channel: &Channel) -> BidiStream {
    channel.open_stream(TALK, 4 << 20).await.expect("the server is running")
}

/// Messages of every size are echoed in order. Together they exceed the buffers at both ends, so
/// the sender must also read.
#[tokio::test]
async fn messages_are_echoed_in_order() {
    let rig = Rig::start();
    let mut stream = open(&rig.connect().await).await;
    let sizes = [0, 1, 300, 20_000, 70_000, 3_000_000].into_iter().cycle().take(60);
    let sent: Vec<Text> = (0..).zip(sizes).map(|(number, size)| text(vec![number; size])).collect();
    let mut next = sent.iter();
    let mut back = Vec::new();
    poll_fn(|context| {
        while stream.unsent() < 100_000
            && let Some(message) = next.next()
        {
            stream.put(message);
        }
        let flushed = stream.poll_flush(context);
        while let Poll::Ready(message) = stream.poll_message(context) {
            back.push(Text::decode(message.unwrap().unwrap()).unwrap());
        }
        if back.len() == sent.len() {
            return Poll::Ready(());
        }
        if flushed.is_ready() && next.len() != 0 {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    })
    .await;
    assert_eq!(back, sent);
    stream.close();
    let (more, outcome) = rest(stream).await;
    assert_eq!(more, []);
    outcome.unwrap();
    rig.until_streams_end().await;
}

/// All messages that were sent together arrive, and the status arrives after them.
#[tokio::test]
async fn status_follows_all_messages() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let mut stream = open(&channel).await;
    let sent: Vec<Text> = (0..1000_u16).map(|number| text(number.to_be_bytes().to_vec())).collect();
    for message in &sent {
        stream.put(message);
    }
    stream.flush().await.unwrap();
    stream.close();
    let (back, outcome) = rest(stream).await;
    assert_eq!(back, sent);
    outcome.unwrap();

    let mut stream = open(&channel).await;
    stream.put(&text("first"));
    stream.put(&text("refuse"));
    stream.put(&text("never heard"));
    stream.flush().await.unwrap();
    let (back, outcome) = rest(stream).await;
    assert_eq!(back, [text("first")]);
    let rejected = outcome.unwrap_err();
    assert_eq!((rejected.code(), rejected.message()), (Code::PermissionDenied, "no, ö\n"));
    rig.until_streams_end().await;
}

/// Invalid calls are rejected: with messages that are too large or incomplete, or for an unknown
/// method. The connection stays open.
#[tokio::test]
async fn invalid_stream_is_rejected() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let mut stream = open(&channel).await;
    stream.put(&text(vec![0; 5 << 20]));
    // The server may reject the message before all of it is sent.
    stream.flush().await.unwrap_or(());
    assert_eq!(
        rest(stream).await.1.unwrap_err().code(),
        Code::ResourceExhausted,
        "rejected by the server"
    );

    let mut stream = channel.open_stream(TALK, 99).await.unwrap();
    stream.put(&text(vec![0; 100]));
    stream.flush().await.unwrap();
    assert_eq!(
        rest(stream).await.1.unwrap_err().code(),
        Code::OutOfRange,
        "rejected by the client"
    );

    let missing = channel.open_stream(MISSING, 99).await.unwrap();
    assert_eq!(rest(missing).await.1.unwrap_err().code(), Code::Unimplemented);
    let mut stream = open(&channel).await;
    stream.put(&text("still there"));
    stream.flush().await.unwrap();
    let response = stream.message().await.unwrap().unwrap();
    assert_eq!(Text::decode(response).unwrap(), text("still there"));
    drop(stream);
    rig.until_streams_end().await;
}

/// A client that does not read receives a limited amount of data, and does not affect other calls.
#[tokio::test]
async fn stalled_reader_does_not_block_other_streams() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let mut stalled = open(&channel).await;
    let flood = async {
        loop {
            stalled.put(&text(vec![0; 50_000]));
            stalled.flush().await.unwrap();
        }
    };
    // The stream is permanently blocked, because the client does not read the returned messages.
    tokio::time::timeout(Duration::from_millis(300), flood).await.unwrap_err();
    let mut other = open(&channel).await;
    other.put(&text("hello"));
    other.flush().await.unwrap();
    let response = other.message().await.unwrap().unwrap();
    assert_eq!(Text::decode(response).unwrap(), text("hello"));
    drop((stalled, other));
    rig.until_streams_end().await;
}

/// When a connection is lost, its calls fail with the corresponding error.
#[tokio::test]
async fn lost_connection_fails_a_call() {
    let rig = Rig::start();
    let mut stream = open(&rig.connect().await).await;
    stream.put(&text("hello"));
    stream.flush().await.unwrap();
    stream.message().await.unwrap().unwrap();
    rig.kill().await;
    let status = rest(stream).await.1.unwrap_err();
    let broken =
        std::error::Error::source(&status).and_then(|source| source.downcast_ref::<Broken>());
    assert_matches!(broken, Some(Broken::Lost(_)), "{status:?}");
}

/// tonic's client with a bidirectional stream.
#[tokio::test]
async fn tonic_client_is_served() {
    let rig = Rig::start();
    let mut grpc = tonic::client::Grpc::new(rig.connect_with_tonic().await);
    grpc.ready().await.unwrap();
    let sent: Vec<Text> = [0, 100, 200_000, 5].map(|size| text(vec![1; size])).into();
    let codec = tonic_prost::ProstCodec::<Text, Text>::default();
    let request = tonic::Request::new(tokio_stream::iter(sent.clone()));
    let responses = grpc.streaming(request, TALK, codec).await.unwrap().into_inner();
    let back: Vec<Text> = responses.map(Result::unwrap).collect().await;
    assert_eq!(back, sent);

    grpc.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<Text, Text>::default();
    let request = tonic::Request::new(tokio_stream::iter([text("refuse")]));
    let mut responses = grpc.streaming(request, TALK, codec).await.unwrap().into_inner();
    let rejected = responses.message().await.unwrap_err();
    assert_eq!((rejected.code(), rejected.message()), (Code::PermissionDenied, "no, ö\n"));
}

/// A stream of tonic's server, read by the client of this crate.
#[tokio::test]
async fn tonic_server_is_called() {
    const WATCH: PathAndQuery = PathAndQuery::from_static("/grpc.health.v1.Health/Watch");
    let rig = Rig::start();
    let mut stream = rig.connect().await.open_stream(WATCH, 99).await.unwrap();
    stream.put(&HealthCheckRequest { service: String::new() });
    stream.flush().await.unwrap();
    stream.close();
    let mut status = async || {
        HealthCheckResponse::decode(stream.message().await.unwrap().unwrap()).unwrap().status
    };
    assert_eq!(status().await, 1);
    rig.not_serving().await;
    assert_eq!(status().await, 2);
}
