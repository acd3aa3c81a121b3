//! Connects this crate's client and server with each other, and each of them with tonic.

use std::assert_matches;
use std::error::Error as _;
use std::time::Duration;

use raft_rpc::client::Broken;
use tonic::{Code, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use tokio::task::JoinSet;

use crate::support::{self, ECHO, HOLD, MISSING, Rig, Text, WAIT, socket_pair, text};

const MESSAGE_MAX: usize = 4 << 20;

/// Messages of every size are echoed, from a single frame to more than the flow-control windows.
#[tokio::test]
async fn messages_of_every_size_are_echoed() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    for size in [0, 1, 255, 16_384, 70_000, 3_000_000] {
        let message = text(vec![7; size]);
        let echoed: Text = channel.unary(ECHO, &message, MESSAGE_MAX).await.unwrap();
        assert_eq!(echoed, message, "{size} bytes");
    }
}

/// The calls of a connection do not wait for each other.
#[tokio::test]
async fn slow_call_delays_no_other_call() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let caller = channel.clone();
    let mut held = JoinSet::new();
    held.spawn(async move { caller.unary::<_, Text>(HOLD, &text("held"), 99).await });
    let calls = (0..500_u16).map(|number| {
        let channel = channel.clone();
        async move {
            let message = text(number.to_le_bytes().to_vec());
            let echoed: Text = channel.unary(ECHO, &message, MESSAGE_MAX).await.unwrap();
            assert_eq!(echoed, message);
        }
    });
    futures_util::future::join_all(calls).await;
    assert!(held.try_join_next().is_none());
    rig.release();
    assert_eq!(held.join_next().await.unwrap().unwrap().unwrap(), text("held"));
}

/// If the connection merely closed, tonic would report `UNKNOWN` or `CANCELLED`.
#[tokio::test(start_paused = true)]
async fn revocation_ends_a_waiting_call_with_unavailable() {
    let rig = Rig::start();
    let mut client = tonic::client::Grpc::new(rig.connect_with_tonic().await);
    client.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<Text, Text>::default();
    let status = client.unary(tonic::Request::new(text("")), WAIT, codec).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable, "{status:?}");
}

/// Rejected calls, calls without a result, and messages that are too large each have the right
/// status.
#[tokio::test]
async fn failed_calls_have_the_right_status() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let code = async |message: Text, max| {
        let response: Result<Text, Status> = channel.unary(ECHO, &message, max).await;
        response.unwrap_err().code()
    };
    assert_eq!(code(text("refuse"), 99).await, Code::PermissionDenied);
    assert_eq!(code(text("forget"), 99).await, Code::Aborted);
    assert_eq!(code(text(vec![0; 100]), 99).await, Code::OutOfRange, "rejected by the client");
    assert_eq!(
        code(text(vec![0; 5 << 20]), 9 << 20).await,
        Code::ResourceExhausted,
        "rejected by the server"
    );
    let missing: Result<Text, Status> = channel.unary(MISSING, &text(""), 99).await;
    assert_eq!(missing.unwrap_err().code(), Code::Unimplemented);
    let echoed: Text = channel.unary(ECHO, &text("still there"), 99).await.unwrap();
    assert_eq!(echoed, text("still there"));
}

/// Calls that the handler does not serve go to tonic's services, including streams. The client of
/// this crate makes them.
#[tokio::test]
async fn other_calls_fall_back_to_tonic() {
    let rig = Rig::start();
    let mut health = HealthClient::new(rig.connect().await);
    let request = HealthCheckRequest { service: String::new() };
    let checked = health.check(request.clone()).await.unwrap().into_inner();
    assert_eq!(checked.status, 1);
    let mut watched = health.watch(request).await.unwrap().into_inner();
    assert_eq!(watched.message().await.unwrap().unwrap().status, 1);
    rig.not_serving().await;
    assert_eq!(watched.message().await.unwrap().unwrap().status, 2);
}

/// tonic's client works with the server of this crate.
#[tokio::test]
async fn tonic_client_is_served() {
    let rig = Rig::start();
    let channel = rig.connect_with_tonic().await;
    let mut grpc = tonic::client::Grpc::new(channel);
    for size in [0, 100, 200_000] {
        grpc.ready().await.unwrap();
        let codec = tonic_prost::ProstCodec::<Text, Text>::default();
        let request = tonic::Request::new(text(vec![1; size]));
        let echoed = grpc.unary(request, ECHO, codec).await.unwrap().into_inner();
        assert_eq!(echoed.bytes.len(), size);
    }
    grpc.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<Text, Text>::default();
    let rejected = grpc.unary(tonic::Request::new(text("refuse")), ECHO, codec).await;
    assert_eq!(rejected.unwrap_err().code(), Code::PermissionDenied);
}

/// On graceful shutdown, the server stops accepting connections, completes in-flight calls, and
/// then exits.
#[tokio::test(start_paused = true)]
async fn graceful_shutdown_completes_in_flight_calls() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let caller = channel.clone();
    let mut held = JoinSet::new();
    held.spawn(async move { caller.unary::<_, Text>(HOLD, &text("x"), 99).await });
    rig.until_held(1).await;
    rig.stop();
    tokio::time::sleep(Duration::from_millis(50)).await;
    let late: Result<Text, Status> = channel.unary(ECHO, &text("late"), 99).await;
    assert!(late.is_err(), "a call succeeded after shutdown");
    rig.release();
    assert_eq!(held.join_next().await.unwrap().unwrap().unwrap(), text("x"));
    rig.until_ended().await;
}

/// The owner of a responder can detect that the client has disconnected.
#[tokio::test]
async fn disconnect_closes_responders() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let gone = channel.clone();
    let mut call = JoinSet::new();
    call.spawn(async move { gone.unary::<_, Text>(HOLD, &text("x"), 99).await });
    rig.until_held(1).await;
    call.shutdown().await;
    drop(channel);
    rig.until_responders_close().await;
}

/// The error of a broken connection says whether the request was sent.
#[tokio::test]
async fn a_broken_connection_says_what_was_sent() {
    let rig = Rig::start();
    let channel = rig.connect().await;
    let caller = channel.clone();
    let mut held = JoinSet::new();
    held.spawn(async move { caller.unary::<_, Text>(HOLD, &text("x"), 99).await });
    rig.until_held(1).await;
    rig.kill().await;
    let lost = held.join_next().await.unwrap().unwrap().unwrap_err();
    assert_matches!(broken(&lost), Some(Broken::Lost(_)), "{lost:?}");
    let late = channel.unary::<_, Text>(ECHO, &text("late"), 99).await.unwrap_err();
    assert_matches!(broken(&late), Some(Broken::NotSent(_)), "{late:?}");
}

/// The client closes the connection if the server does not acknowledge pings.
#[tokio::test(start_paused = true)]
async fn client_closes_connection_without_pongs() {
    let (ours, theirs) = socket_pair();
    let mut mute = JoinSet::new();
    mute.spawn(async move {
        let connection = h2::server::handshake(theirs).await.unwrap();
        std::future::pending::<()>().await;
        drop(connection);
    });
    let channel = support::open(ours).await;
    let status = channel.unary::<_, Text>(ECHO, &text("x"), 99).await.unwrap_err();
    assert_matches!(broken(&status), Some(Broken::Silent), "{status:?}");
}

fn broken(status: &Status) -> Option<&Broken> {
    status.source().and_then(|source| source.downcast_ref())
}
