//! Tests of calls that share a stream.

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use prost::Message as _;
use raft_rpc::{CallStream, Loss};
use tonic::Code;

use crate::support::{MISSING, Rig, TALK, Text, text};

async fn calls(rig: &Rig) -> CallStream<Text> {
    CallStream::new(rig.connect().await, TALK, 100_000)
}

async fn call(calls: &CallStream<Text>, request: Text) -> Result<Text, Loss> {
    calls.call(request).await.map(|answer| Text::decode(answer).unwrap())
}

fn code(answer: Result<Text, Loss>) -> Option<Code> {
    if let Err(Loss::Broken(status)) = answer { Some(status.code()) } else { None }
}

/// The requests exceed the buffers of both ends.
#[tokio::test]
async fn each_concurrent_call_gets_its_own_answer() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let sent: Vec<Text> = (0..2000_u16).map(|it| text(it.to_be_bytes().repeat(500))).collect();
    let answers = join_all(sent.iter().map(|it| call(&calls, it.clone()))).await;
    assert_eq!(answers.into_iter().map(Result::unwrap).collect::<Vec<_>>(), sent);
    drop(calls);
    rig.until_nobody_talks().await;
}

/// The server would end the stream if it received the cancelled request.
#[tokio::test]
async fn cancelled_call_is_not_sent_and_its_stream_ends_with_the_last_caller() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let (cancelled, other) = (calls.call(text("refuse")), calls.call(text("other")));
    assert!(cancelled.now_or_never().is_none());
    assert_eq!(Text::decode(other.await.unwrap()).unwrap(), text("other"));
    rig.until_nobody_talks().await;
    assert_eq!(call(&calls, text("next")).await.unwrap(), text("next"));
}

/// No call may conclude from the answer to another call that it had no effect.
#[tokio::test]
async fn too_large_answer_leaves_the_other_calls_in_doubt() {
    let rig = Rig::start();
    let calls = calls(&rig).await;
    let answers = join_all([200_000, 1].map(|size| call(&calls, text(vec![1; size])))).await;
    assert_eq!(code(answers[0].clone()), Some(Code::Internal));
    assert_eq!(code(answers[1].clone()), Some(Code::Internal));
    assert_eq!(call(&calls, text("next")).await.unwrap(), text("next"));
}

#[tokio::test]
async fn call_gets_the_error_of_a_stream_that_cannot_begin() {
    let rig = Rig::start();
    let calls = CallStream::new(rig.connect().await, MISSING, 100);
    assert_eq!(code(call(&calls, text("hello")).await), Some(Code::Unimplemented));
}
