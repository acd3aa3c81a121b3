//! Tests the queue limit and result ordering.

use raft_replica::{Outcome, Owner, Refused, RequestKind};

use super::*;

fn handle() -> (Handle, LoopChannels) {
    let view = NodeView::of_member(RoleName::Leader, None);
    Handle::new(view, 1 << 20, Arc::default())
}

fn results_of_writes() -> StreamResults {
    StreamResults::new(raft_rpc::ResponseBudget::shared(1 << 20), Refused::OutcomeUnknown)
}

/// Submits a stream batch of `count` small writes.
fn submit_batch(handle: &Handle, results: &StreamResults, count: usize) {
    let writes = (0..count).map(|_| Write {
        client: Owner::ANONYMOUS,
        kind: RequestKind::OpenSession,
        delay_max: DELAY_MAX_DEFAULT,
    });
    handle.submit(Ok(Operation::Propose(writes.collect())), results.batch(count), 1);
}

fn taken(results: &StreamResults) -> Vec<RequestResult> {
    let mut replies = std::collections::VecDeque::new();
    results.take(std::task::Waker::noop(), &mut replies);
    replies.into_iter().map(|reply| reply.result).collect()
}

fn applied(result: Bytes) -> Outcome {
    Outcome::Applied { id: raft_core::LogId::ZERO, result, duplicate: false }
}

#[test]
fn queue_limit_counts_each_write_in_a_batch() {
    let (handle, mut channels) = handle();
    let results = results_of_writes();
    (0..REQUESTS_MAX / 128).for_each(|_| submit_batch(&handle, &results, 128));
    assert!(!handle.has_capacity_for(1) && taken(&results).is_empty());
    let other = results_of_writes();
    submit_batch(&handle, &other, 1);
    assert_eq!(taken(&other), [Err(RequestError::OVERLOADED)]);
    drop(channels.requests.try_recv().unwrap());
    assert!(handle.has_capacity_for(128) && !handle.has_capacity_for(129));
}

/// The replica rejects a write immediately, before it has applied the preceding ones.
#[test]
fn stream_results_are_in_request_order() {
    let results = results_of_writes();
    let mut first = results.batch(3);
    let second = results.batch(2);
    let done = Ok(applied("done".into()));
    let refused = Err(RequestError::NoState);
    ReplyChannel::Batch(second).send_reply(Err(RequestError::Stopping));
    first.send(1, ReplyMessage { result: refused.clone(), applied: None });
    assert_eq!(taken(&results), []);
    first.send(2, ReplyMessage { result: done.clone(), applied: None });
    assert_eq!(taken(&results), [done, refused]);
    drop(first);
    let unknown = RequestError::Replica(Refused::OutcomeUnknown);
    let stopping = RequestError::Stopping;
    assert_eq!(taken(&results), [unknown, stopping.clone(), stopping].map(Err));
    let third = ReplyChannel::Batch(results.batch(1));
    assert!(!third.is_closed());
    drop(results);
    assert!(third.is_closed());
}

#[test]
#[should_panic(expected = "a request completes only once")]
fn second_result_of_a_write_is_a_bug() {
    let results = results_of_writes();
    let mut batch = results.batch(3);
    for _ in 0..2 {
        batch.send(1, ReplyMessage { result: Err(RequestError::NoState), applied: None });
    }
}

#[test]
fn unread_stream_results_are_bounded() {
    let results = results_of_writes();
    let mut batch = results.batch(4);
    let long = Ok(applied(vec![7; 400 << 10].into()));
    for later_writes in [3, 2, 1] {
        batch.send(later_writes, ReplyMessage { result: long.clone(), applied: None });
    }
    let unknown = Err(RequestError::Replica(Refused::OutcomeUnknown));
    assert_eq!(taken(&results), [long.clone(), long.clone(), unknown]);
    batch.send(0, ReplyMessage { result: long.clone(), applied: None });
    assert_eq!(taken(&results), [long]);
}
