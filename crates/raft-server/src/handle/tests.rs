//! Tests admission control and result ordering.

use raft_replica::{Outcome, Owner, RequestKind};

use super::*;

fn handle() -> (Handle, DriverChannels) {
    let view = NodeView {
        role: RoleName::Leader,
        term: Term(1),
        leader: None,
        removed: false,
        is_member: true,
        has_lost_data: false,
        members_as_of: Index(1),
    };
    Handle::new(view, 1 << 20, &usize::MAX.into(), Arc::default())
}

/// A command with this cost in bytes.
fn command(cost: usize) -> RequestKind {
    RequestKind::Command { session: None, command: vec![1; cost - OVERHEAD].into() }
}

fn submit(handle: &Handle, kind: RequestKind) -> Result<Pending, Rejection> {
    handle.send(Operation::write(kind, Owner::ANONYMOUS), Rejection::Stopping)
}

fn is_refused(request: &Result<Pending, Rejection>) -> bool {
    matches!(request, Err(Rejection::Replica(Refused::Overloaded)))
}

/// Small requests are still accepted after large ones have completely exhausted their budget.
#[test]
fn large_requests_leave_room_for_small_ones() {
    let (handle, _ends) = handle();
    let large = command(1 << 20);
    let mut under_way = Vec::new();
    while let Ok(request) = submit(&handle, large.clone()) {
        under_way.push(request);
    }
    assert_eq!(under_way.len(), BYTES_MAX >> 20);
    assert!(!handle.has_room_for(1, (1 << 20) - OVERHEAD));
    assert!(is_refused(&submit(&handle, command(SMALL_MAX + 1))));

    let small = command(SMALL_MAX);
    let small_ones = BYTES_OF_SMALL_MAX / SMALL_MAX;
    let more: Vec<_> = (0..small_ones).map(|_| submit(&handle, small.clone())).collect();
    assert!(more.iter().all(Result::is_ok));
    assert!(is_refused(&submit(&handle, small.clone())));
    assert!(!handle.has_room_for(1, 1));

    // A completed request frees capacity only in the budget that it used.
    drop(more);
    assert!(handle.has_room_for(1, 1) && submit(&handle, small).is_ok());
    assert!(is_refused(&submit(&handle, large.clone())));
    under_way.pop();
    assert!(submit(&handle, large).is_ok());
}

fn results_of_writes() -> StreamResults {
    StreamResults::new(raft_rpc::ResponseBudget::shared(1 << 20), Refused::OutcomeUnknown)
}

/// Submits a stream batch of `count` small writes.
fn submit_batch(handle: &Handle, results: &StreamResults, count: usize) -> bool {
    let writes = (0..count).map(|_| Write {
        client: Owner::ANONYMOUS,
        kind: command(300),
        delay_max: DELAY_MAX_DEFAULT,
    });
    handle.submit(Ok(Operation::Propose(writes.collect())), results.batch(count), 1).is_some()
}

fn taken(results: &StreamResults) -> Vec<RequestResult> {
    let mut replies = std::collections::VecDeque::new();
    results.take(std::task::Waker::noop(), &mut replies);
    replies.into_iter().map(|reply| reply.ended).collect()
}

fn applied(result: Bytes) -> Outcome {
    Outcome::Applied { id: raft_core::LogId::ZERO, result, duplicate: false }
}

#[test]
fn limit_of_the_queue_counts_each_write_of_a_batch() {
    let (handle, mut ends) = handle();
    let results = results_of_writes();
    assert!((0..REQUESTS_MAX / 128).all(|_| submit_batch(&handle, &results, 128)));
    assert!(!handle.has_room_for(1, 1) && !submit_batch(&handle, &results, 1));
    drop(ends.requests.try_recv().unwrap());
    assert!(handle.has_room_for(128, 128) && !handle.has_room_for(129, 129));
}

/// The replica rejects a write immediately, before it has applied the preceding ones.
#[test]
fn results_of_a_stream_keep_the_order_of_the_writes() {
    let results = results_of_writes();
    let mut first = results.batch(3);
    let second = results.batch(2);
    let done = Ok(applied("done".into()));
    let refused = Err(Rejection::NoState);
    ReplyChannel::Batch(second).send_reply(Err(Rejection::Stopping));
    first.send(1, ReplyMessage { ended: refused.clone(), applied: None });
    assert_eq!(taken(&results), []);
    first.send(2, ReplyMessage { ended: done.clone(), applied: None });
    assert_eq!(taken(&results), [done, refused]);
    drop(first);
    let unknown = Rejection::Replica(Refused::OutcomeUnknown);
    let stopping = Rejection::Stopping;
    assert_eq!(taken(&results), [unknown, stopping.clone(), stopping].map(Err));
    let third = ReplyChannel::Batch(results.batch(1));
    assert!(!third.is_gone());
    drop(results);
    assert!(third.is_gone());
}

#[test]
#[should_panic(expected = "a request completes only once")]
fn second_result_of_a_write_is_a_bug() {
    let results = results_of_writes();
    let mut batch = results.batch(3);
    for _ in 0..2 {
        batch.send(1, ReplyMessage { ended: Err(Rejection::NoState), applied: None });
    }
}

#[test]
fn unread_results_of_a_stream_have_a_limit() {
    let results = results_of_writes();
    let mut batch = results.batch(4);
    let long = Ok(applied(vec![7; 400 << 10].into()));
    for later_writes in [3, 2, 1] {
        batch.send(later_writes, ReplyMessage { ended: long.clone(), applied: None });
    }
    let unknown = Err(Rejection::Replica(Refused::OutcomeUnknown));
    assert_eq!(taken(&results), [long.clone(), long.clone(), unknown]);
    batch.send(0, ReplyMessage { ended: long.clone(), applied: None });
    assert_eq!(taken(&results), [long]);
}
