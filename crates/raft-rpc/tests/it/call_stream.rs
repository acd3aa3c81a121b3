//! Tests for pipelined calls.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use prost::Message as _;
use raft_rpc::{CallStream, Loss};
use tokio::runtime::Builder;
use tokio::time::Instant;
use tonic::Code;

use crate::support::{MISSING, Rig, TALK, Text, open, socket_pair, text};

async fn calls(rig: &Rig) -> CallStream<Text> {
    CallStream::new(rig.connect().await, TALK, 100_000)
}

async fn call(calls: &CallStream<Text>, request: Text) -> Result<Text, Loss> {
    calls.call(request).await.map(|response| Text::decode(response).unwrap())
}

fn code(response: Result<Text, Loss>) -> Option<Code> {
    if let Err(Loss::Broken(status)) = response { Some(status.code()) } else { None }
}

/// The requests exceed the buffers of both ends.
#[tokio::test]
async fn concurrent_calls_receive_matching_responses() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let sent: Vec<Text> =
        (0..2000_u16).map(|number| text(number.to_be_bytes().repeat(500))).collect();
    let responses = join_all(sent.iter().map(|request| call(&calls, request.clone()))).await;
    assert_eq!(responses.into_iter().map(Result::unwrap).collect::<Vec<_>>(), sent);
    drop(calls);
    rig.until_streams_end().await;
}

/// The server would close the stream if it received the cancelled request.
#[tokio::test]
async fn cancelled_call_is_not_sent_and_its_stream_ends_with_the_last_caller() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let cancelled = calls.call(text("refuse"));
    let other = calls.call(text("other"));
    assert!(cancelled.now_or_never().is_none());
    assert_eq!(Text::decode(other.await.unwrap()).unwrap(), text("other"));
    rig.until_streams_end().await;
    assert_eq!(call(&calls, text("next")).await.unwrap(), text("next"));
}

/// No call may conclude from the response to another call that it had no effect.
#[tokio::test]
async fn oversized_response_leaves_the_other_calls_in_doubt() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let responses = join_all([200_000, 1].map(|size| call(&calls, text(vec![1; size])))).await;
    assert_eq!(code(responses[0].clone()), Some(Code::Internal));
    assert_eq!(code(responses[1].clone()), Some(Code::Internal));
    assert_eq!(call(&calls, text("next")).await.unwrap(), text("next"));
}

/// The status that ends a stream does not say which of its requests was too large.
#[tokio::test]
async fn oversized_request_is_not_reported_as_a_rejection() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    assert_eq!(code(call(&calls, text(vec![1; 5 << 20])).await), Some(Code::Internal));
    assert_eq!(call(&calls, text("next")).await.unwrap(), text("next"));
}

#[tokio::test]
async fn call_fails_if_its_stream_cannot_be_opened() {
    let rig = Rig::start();
    let calls = CallStream::new(rig.connect().await, MISSING, 100);
    assert_eq!(code(call(&calls, text("hello")).await), Some(Code::Unimplemented));
}

/// The server reads nothing. A later call may have an earlier deadline.
#[tokio::test]
async fn each_call_times_out_at_its_deadline() {
    let (socket, _server) = socket_pair();
    let calls = CallStream::new(open(socket).await, TALK, 100_000);
    let late_after = async |ms: u64| {
        let deadline = Instant::now() + Duration::from_millis(ms);
        let response = calls.call_until(text("hello"), deadline).await;
        assert!(response.is_err() && deadline <= Instant::now());
        response
    };
    tokio::select! {
        biased;
        _ = late_after(3_600_000) => panic!("the call returned before its deadline"),
        _ = async { (late_after(20).await, late_after(5).await) } => (),
    }
}

#[tokio::test]
async fn timed_out_call_still_receives_its_response() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let past = Instant::now() - Duration::from_secs(1);
    let call = calls.call_until(text("hello"), past).await.expect_err("the deadline has passed");
    assert_eq!(Text::decode(call.await.unwrap()).unwrap(), text("hello"));
}

/// The stream's task and its timer belong to a runtime that is no longer running.
#[test]
fn deadline_is_enforced_on_another_runtime() {
    let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
    let first = runtime();
    let (_rig, calls) = first.block_on(async {
        let rig = Rig::start();
        let calls = calls(&rig).await;
        call(&calls, text("hello")).await.unwrap();
        (rig, calls)
    });
    let deadline = Instant::now() + Duration::from_millis(5);
    assert!(runtime().block_on(calls.call_until(text("again"), deadline)).is_err());
}
