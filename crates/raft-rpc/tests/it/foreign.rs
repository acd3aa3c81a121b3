//! Requests as sent by other gRPC clients.

use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use raft_rpc::KeepAlive;
use test_support::TIME_LIMIT;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio::task::JoinSet;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::http::{Method, Request, Version};

use crate::support::{ECHO, HOLD, Rig, text};

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags, 0, 0, 0, stream], payload].concat()
}

/// A header field that both ends add to their dynamic tables.
fn field(name: &[u8], value: &[u8]) -> Vec<u8> {
    let length = |text: &[u8]| u8::try_from(text.len()).unwrap();
    [&[0x40, length(name)], name, &[length(value)], value].concat()
}

/// The headers of an `Echo` call. The first bytes mean POST and http.
fn echo_headers(authority: &str) -> Vec<u8> {
    [
        &[0x83, 0x86][..],
        &field(b":path", b"/test.Echo/Echo"),
        &field(b":authority", authority.as_bytes()),
        &field(b"content-type", b"application/grpc"),
    ]
    .concat()
}

/// Reads a frame, and returns its type and payload.
async fn next_frame(socket: &mut DuplexStream) -> (u8, Vec<u8>) {
    let mut head = [0; 9];
    socket.read_exact(&mut head).await.unwrap();
    let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
    socket.read_exact(&mut payload).await.unwrap();
    (head[3], payload)
}

/// gRPC clients put their target into `:authority`, which may be several addresses or the path of a
/// socket. The second call refers to it by its index in the dynamic table.
#[tokio::test]
async fn every_authority_is_served() {
    let rig = Rig::start();
    let targets =
        ["127.0.0.1:1,127.0.0.1:2", "%2Frun%2Fx.sock", "/run/x.sock", "", "localhost", "[::1]:1"];
    for target in targets {
        let mut socket = rig.socket(64 << 10).await;
        let mut message = BytesMut::new();
        raft_rpc::put(&text("echoed"), &mut message);
        // The latest entry of the dynamic table has the index 62, which is the content type.
        let second = [0x83, 0x86, 0x80 + 64, 0x80 + 63, 0x80 + 62];
        let sent = [
            PREFACE.to_vec(),
            frame(SETTINGS, 0, 0, &[]),
            frame(HEADERS, 4, 1, &echo_headers(target)),
            frame(DATA, 1, 1, &message),
            frame(HEADERS, 4, 3, &second),
            frame(DATA, 1, 3, &message),
        ];
        socket.write_all(&sent.concat()).await.unwrap();
        let mut echoed = 0;
        while echoed < 2 {
            let (kind, payload) = next_frame(&mut socket).await;
            assert!(
                ![RESET, GO_AWAY].contains(&kind),
                "{target:?}: RST_STREAM or GOAWAY: {payload:?}"
            );
            if kind == DATA && payload == message {
                echoed += 1;
            }
        }
    }
}

/// Permissions are tied to the connection. A client that ignores GOAWAY must not keep them.
#[tokio::test]
async fn client_that_ignores_goaway_is_rejected() {
    let rig = Rig::start_with(KeepAlive { interval: TIME_LIMIT, patience: TIME_LIMIT });
    let mut socket = rig.socket(64 << 10).await;
    socket.write_all(&[PREFACE, &frame(SETTINGS, 0, 0, &[])].concat()).await.unwrap();
    next_frame(&mut socket).await;
    rig.stop();
    while next_frame(&mut socket).await.0 != GO_AWAY {}
    tokio::time::sleep(Duration::from_millis(500)).await;
    let mut message = BytesMut::new();
    raft_rpc::put(&text("echoed"), &mut message);
    let call = [frame(HEADERS, 4, 1, &echo_headers("here")), frame(DATA, 1, 1, &message)];
    socket.write_all(&call.concat()).await.unwrap();
    loop {
        let (kind, payload) = next_frame(&mut socket).await;
        assert_ne!(kind, HEADERS, "the call was served");
        if kind == RESET {
            assert_eq!(payload, u32::from(h2::Reason::REFUSED_STREAM).to_be_bytes());
            return;
        }
    }
}

type Requests = h2::client::SendRequest<Bytes>;

async fn connect(rig: &Rig) -> (Requests, JoinSet<()>) {
    let (requests, connection) = h2::client::handshake(rig.socket(64 << 10).await).await.unwrap();
    let mut tasks = JoinSet::new();
    tasks.spawn(async move { drop(connection.await) });
    (requests.ready().await.unwrap(), tasks)
}

fn head(method: Method, headers: &[(&str, &str)]) -> Request<()> {
    let request = Request::builder().method(method).version(Version::HTTP_2);
    let request = request.uri(format!("http://here:1{HOLD}"));
    headers
        .iter()
        .fold(request, |request, (name, value)| request.header(*name, *value))
        .body(())
        .unwrap()
}

fn head_of(path: &PathAndQuery, headers: &[(&str, &str)]) -> Request<()> {
    let mut head = head(Method::POST, headers);
    *head.uri_mut() = format!("http://here:1{path}").parse().unwrap();
    head
}

/// A request that is not a gRPC call is rejected with an HTTP status, and has no effect.
#[tokio::test]
async fn non_grpc_request_is_rejected() {
    let rig = Rig::start();
    let (mut requests, _connection) = connect(&rig).await;
    let cases = [
        (Method::POST, Some("text/plain"), 415),
        (Method::POST, Some("application/json"), 415),
        (Method::POST, Some("application/grpc-web"), 415),
        (Method::POST, None, 415),
        (Method::GET, Some("application/grpc"), 405),
        (Method::PUT, None, 405),
    ];
    let mut message = BytesMut::new();
    raft_rpc::put(&text("held"), &mut message);
    for (method, kind, expected) in cases {
        let headers: Vec<_> = kind.into_iter().map(|kind| ("content-type", kind)).collect();
        let request = head(method.clone(), &headers);
        let (response, mut stream) = requests.send_request(request, false).unwrap();
        drop(stream.send_data(message.clone().freeze(), true));
        assert_eq!(response.await.unwrap().status().as_u16(), expected, "{method} {kind:?}");
    }
    rig.until_held(0).await;
    for kind in ["application/grpc", "application/grpc+proto", "application/grpc;charset=utf-8"] {
        let request = head(Method::POST, &[("content-type", kind)]);
        let (response, mut stream) = requests.send_request(request, false).unwrap();
        stream.send_data(message.clone().freeze(), true).unwrap();
        rig.until_held(1).await;
        rig.release();
        assert_eq!(response.await.unwrap().status().as_u16(), 200, "{kind}");
    }
}

/// If a caller stops waiting, the owner of its responder can detect that, and the connection stays
/// open.
#[tokio::test]
async fn a_caller_can_give_up() {
    let rig = Rig::start();
    let (mut requests, _connection) = connect(&rig).await;
    let mut message = BytesMut::new();
    raft_rpc::put(&text("held"), &mut message);
    let kind = ("content-type", "application/grpc");

    let (response, mut stream) = requests.send_request(head(Method::POST, &[kind]), false).unwrap();
    stream.send_data(message.clone().freeze(), true).unwrap();
    rig.until_held(1).await;
    stream.send_reset(h2::Reason::CANCEL);
    rig.until_responders_close().await;
    rig.release();
    drop(response);

    let timed = head(Method::POST, &[kind, ("grpc-timeout", "50m")]);
    let (response, mut stream) = requests.send_request(timed, false).unwrap();
    stream.send_data(message.clone().freeze(), true).unwrap();
    // The server accepts calls in order. Once the next call completes, this one is either held or
    // arrived too late.
    let (next, mut stream) = requests.send_request(head_of(&ECHO, &[kind]), false).unwrap();
    stream.send_data(message.clone().freeze(), true).unwrap();
    assert_eq!(next.await.unwrap().status().as_u16(), 200);
    rig.until_responders_close().await;
    rig.release();
    drop(response);

    // The handler does not start a call that arrives after its deadline.
    let late = head(Method::POST, &[kind, ("grpc-timeout", "0n")]);
    let (response, mut stream) = requests.send_request(late, false).unwrap();
    stream.send_data(message.freeze(), true).unwrap();
    assert_eq!(response.await.unwrap().headers()["grpc-status"], "4");
    rig.until_held(0).await;
}

/// A ping ack is delayed for a pending response, but only for a bounded time.
#[tokio::test]
async fn ping_ack_is_delayed_while_a_call_is_pending() {
    let hour = Duration::from_hours(1);
    let rig = Rig::start_with(KeepAlive { interval: hour, patience: hour });
    let mut socket = rig.socket(64 << 10).await;
    let headers = [
        &[0x83, 0x86][..],
        &field(b":path", HOLD.path().as_bytes()),
        &field(b":authority", b"here:1"),
        &field(b"content-type", b"application/grpc"),
    ];
    let call = [
        PREFACE.to_vec(),
        frame(SETTINGS, 0, 0, &[]),
        frame(HEADERS, 4, 1, &headers.concat()),
        frame(DATA, 1, 1, &[0; 5]),
    ];
    socket.write_all(&call.concat()).await.unwrap();
    rig.until_held(1).await;

    for payload in [b"ping one", b"ping two"] {
        let sent = Instant::now();
        socket.write_all(&frame(PING, 0, 0, payload)).await.unwrap();
        let response = async { while next_frame(&mut socket).await != (PING, payload.to_vec()) {} };
        tokio::time::timeout(TIME_LIMIT, response).await.unwrap();
        assert!(sent.elapsed() >= Duration::from_millis(100));
    }
    rig.release();
    assert_eq!(next_frame(&mut socket).await.0, HEADERS);
}
