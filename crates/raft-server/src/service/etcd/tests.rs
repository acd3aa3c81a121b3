//! The timeouts and retries of the node behind the etcd services, on a paused clock.

use raft_api::pb::{ChangeKind, MemberRecord};
use raft_core::Index;

use super::*;
use crate::service::forwarding::testing::{
    Fixture, LOCAL, Reaction, SILENT, deadline_in, default_deadline, rejects_after, timed,
};
use crate::service::transfer_error_message;

const SUCCEEDS: Reaction = (Duration::ZERO, Ok(Outcome::Done));

#[tokio::test(start_paused = true)]
async fn timeouts_say_whether_there_was_a_leader() {
    for (leader, error, member_error) in [
        (None, NodeError::NoLeader, MemberError::NoLeader),
        (SILENT, NodeError::TimedOut, MemberError::TimedOut),
    ] {
        let fixture = Fixture::new(leader, &[]);
        let node = EtcdNode::new(&fixture.forwarder);
        assert_eq!(timed(node.write(Bytes::new(), default_deadline())).await, (Err(error), 7000));
        assert_eq!(timed(node.commit(Bytes::new(), default_deadline())).await, (Err(error), 7000));
        let read = node.inspect(Freshness::Linearizable, deadline_in(9), Box::new(|_store| ()));
        assert_eq!(timed(read).await, (Err(error), 9000));
        let query = node.ask_other_leader(LeaderQuery::default(), deadline_in(9));
        assert_eq!(timed(query).await, (Err(error), 9000));

        let change = MemberChange::new(ChangeKind::Remove, 2, MemberRecord::default());
        let (changed, millis) = timed(node.change_members(change, default_deadline())).await;
        assert_eq!(changed, Err(member_error));
        assert!((6990..=7000).contains(&millis), "{millis}");
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_read_is_retried_after_a_delay() {
    let fixture = Fixture::new(LOCAL, &[rejects_after(0, Refused::Overloaded), SUCCEEDS]);
    let node = EtcdNode::new(&fixture.forwarder);
    let read = node.inspect(Freshness::Linearizable, deadline_in(9), Box::new(|_store| ()));
    assert_eq!(timed(read).await, (Ok(()), 10));
    assert!(node.has_caught_up());
}

#[tokio::test(start_paused = true)]
async fn follower_polls_until_a_committed_entry_arrives() {
    let read = |index| Outcome::Read { applied: Index(index), result: Bytes::new() };
    let fixture = Fixture::new(SILENT, &[3, 4, 5].map(|index| (Duration::ZERO, Ok(read(index)))));
    let mut written = ServedRequest::default();
    written.index = Index(5);
    EtcdNode::new(&fixture.forwarder).apply(&written, Term(1)).await.unwrap();
    assert_eq!(fixture.request_times(), [0, 50, 100]);
}

/// "No leader" would tell the client that the write had no effect.
#[tokio::test(start_paused = true)]
async fn committed_write_that_is_not_applied_locally_has_an_unknown_outcome() {
    let mut written = ServedRequest::default();
    written.index = Index(5);
    for leader in [SILENT, None] {
        let fixture = Fixture::new(leader, &[]);
        let node = EtcdNode::new(&fixture.forwarder);
        let applied = node.apply_before(&written, Term(1), default_deadline());
        assert_eq!(timed(applied).await, (Err(NodeError::TimedOut), 30_000));
    }
}

#[tokio::test(start_paused = true)]
async fn catching_up_delays_a_membership_response_by_at_most_an_election_timeout() {
    for (script, timeout_ms, expected_ms) in
        [(&[SUCCEEDS][..], 9000, 0), (&[], 9000, 1000), (&[], 200, 200)]
    {
        let fixture = Fixture::new(SILENT, script);
        let node = EtcdNode::new(&fixture.forwarder);
        let deadline = Instant::now() + Duration::from_millis(timeout_ms);
        assert_eq!(timed(node.catch_up_briefly(deadline.into())).await, ((), expected_ms));
    }
}

#[tokio::test(start_paused = true)]
async fn transfer_waits_through_transient_rejections_only() {
    use TransferRefusal::{Behind, NotAVoter, Slow, TimedOut};

    let rejects = |cause| rejects_after(0, Refused::Transfer(cause));
    let error = |cause| Err(transfer_error_message(cause, None));
    for (script, expected) in [
        ([rejects(Slow), SUCCEEDS], (Ok(()), 50)),
        ([rejects(Slow), rejects_after(0, Refused::NotLeader { leader: SILENT })], (Ok(()), 50)),
        ([rejects_after(1, Refused::Transfer(TimedOut)), SUCCEEDS], (Ok(()), 2000)),
        ([rejects(Slow), rejects(Behind)], (error(Behind), 8900)),
        ([rejects(NotAVoter), SUCCEEDS], (error(NotAVoter), 0)),
    ] {
        let fixture = Fixture::new(LOCAL, &script);
        let node = EtcdNode::new(&fixture.forwarder);
        assert_eq!(timed(node.transfer_leadership(2, deadline_in(9))).await, expected);
    }
}
