//! The timeouts of forwarding, and the outcomes that they report.

use std::io::ErrorKind;

use raft_api::pb::Refusal;
use raft_core::LogId;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;

use super::testing::{
    Fixture, LOCAL, Reaction, SECOND, SILENT, deadline_in, default_deadline, rejects_after, timed,
};
use super::*;
use crate::service::leader_channel::connect_to_peer_port;

fn with_session(leader: Option<NodeId>, script: &[Reaction]) -> Fixture {
    let fixture = Fixture::new(leader, script);
    fixture.forwarder.sessions.add(1);
    fixture
}

fn applies_after(seconds: u32) -> Reaction {
    let applied = Outcome::Applied { id: LogId::ZERO, result: Bytes::new(), duplicate: false };
    (seconds * SECOND, Ok(applied))
}

/// Returns a request's outcome, and how many milliseconds it took.
async fn outcome<T>(request: impl Future<Output = Result<T, ForwardError>>) -> (Refusal, u128) {
    let (result, millis) = timed(request).await;
    (result.err().map_or(Refusal::None, |error| error.into_header().0.refusal()), millis)
}

async fn write(fixture: &Fixture, deadline: WriteDeadline) -> (Refusal, u128) {
    outcome(fixture.forwarder.write("command".into(), None, INTERNAL_OWNER, deadline)).await
}

#[tokio::test(start_paused = true)]
async fn write_that_reaches_no_leader_fails_at_the_send_deadline() {
    for leader in [None, SILENT] {
        for fixture in [Fixture::new(leader, &[]), with_session(leader, &[])] {
            assert_eq!(write(&fixture, default_deadline()).await, (Refusal::NotLeader, 7000));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn write_with_a_deadline_waits_for_a_late_leader() {
    let fixture = with_session(None, &[applies_after(0)]);
    let elected = fixture.set_leader_after(50 * SECOND, LOCAL);
    let (written, ()) = tokio::join!(write(&fixture, deadline_in(60).into()), elected);
    assert_eq!(written, (Refusal::None, 50_000));
}

/// The call may have waited for admission, or the process may have been paused.
#[tokio::test(start_paused = true)]
async fn late_write_is_not_sent_to_an_available_leader() {
    let fixture = with_session(LOCAL, &[applies_after(0)]);
    let deadline = default_deadline();
    sleep(8 * SECOND).await;
    assert_eq!(write(&fixture, deadline).await, (Refusal::NotLeader, 0));
    sleep(SECOND).await;
    assert!(fixture.request_times().is_empty());
}

#[tokio::test(start_paused = true)]
async fn slow_session_only_serves_the_writes_that_may_still_be_sent() {
    let opens = (10 * SECOND, Ok(Outcome::SessionOpened { id: LogId::ZERO, session: 1 }));
    let fixture = Fixture::new(LOCAL, &[opens, applies_after(0)]);
    let outcomes =
        tokio::join!(write(&fixture, default_deadline()), write(&fixture, deadline_in(60).into()));
    assert_eq!(outcomes, ((Refusal::NotLeader, 7000), (Refusal::None, 10_000)));
    assert_eq!(fixture.request_times(), [0, 10_000]);
}

#[tokio::test(start_paused = true)]
async fn sent_write_waits_for_a_slow_commit_but_is_not_resent_late() {
    for (reaction, expected) in [
        (applies_after(29), (Refusal::None, 29_000)),
        (applies_after(31), (Refusal::OutcomeUnknown, 30_000)),
        (rejects_after(9, Refused::OutcomeUnknown), (Refusal::OutcomeUnknown, 9000)),
        (rejects_after(9, Refused::NotLeader { leader: None }), (Refusal::NotLeader, 9000)),
        (rejects_after(9, Refused::SessionUnknown), (Refusal::SessionUnknown, 9000)),
    ] {
        let fixture = with_session(LOCAL, &[reaction]);
        assert_eq!(write(&fixture, default_deadline()).await, expected);
        assert_eq!(fixture.request_times(), [0]);
    }
}

#[tokio::test(start_paused = true)]
async fn write_at_a_deposed_leader_stays_unknown() {
    let fixture = with_session(LOCAL, &[rejects_after(2, Refused::OutcomeUnknown)]);
    let deposed = fixture.set_leader_after(SECOND, None);
    let (written, ()) = tokio::join!(write(&fixture, default_deadline()), deposed);
    assert_eq!(written, (Refusal::OutcomeUnknown, 7000));
}

#[tokio::test(start_paused = true)]
async fn redirected_write_backs_off_until_the_send_deadline() {
    let fixture = with_session(LOCAL, &[rejects_after(0, Refused::NotLeader { leader: None })]);
    assert_eq!(write(&fixture, default_deadline()).await, (Refusal::NotLeader, 7000));
    assert_eq!(fixture.request_times()[..8], [0, 5, 15, 35, 75, 155, 255, 355]);
}

#[tokio::test(start_paused = true)]
async fn leader_change_cuts_the_backoff_short() {
    let fixture = Fixture::new(None, &[]);
    let view = fixture.forwarder.context.handle.view();
    let backoff = timed(fixture.forwarder.backoff(9 * SECOND, view, deadline_in(60)));
    let (((), millis), ()) = tokio::join!(backoff, fixture.set_leader_after(SECOND, LOCAL));
    assert_eq!(millis, 1000);
}

#[tokio::test(start_paused = true)]
async fn overload_is_reported_a_round_trip_before_the_deadline() {
    let fixture = with_session(LOCAL, &[rejects_after(0, Refused::Overloaded)]);
    assert_eq!(write(&fixture, deadline_in(10).into()).await, (Refusal::Overloaded, 9655));
}

#[tokio::test(start_paused = true)]
async fn write_waits_briefly_for_disk_space_and_not_at_all_for_quota() {
    let fixture = with_session(LOCAL, &[rejects_after(0, Refused::DiskFull)]);
    assert_eq!(write(&fixture, default_deadline()).await, (Refusal::DiskFull, 0));

    let started_at = Instant::now();
    let should_wait = |deadline| fixture.forwarder.should_wait_for_space(started_at, deadline);
    sleep(Duration::from_millis(1999)).await;
    assert!(should_wait(deadline_in(60)));
    assert!(!should_wait(Instant::now() + BACKOFF_MAX));
    sleep(Duration::from_millis(1)).await;
    assert!(!should_wait(deadline_in(60)));
}

#[tokio::test(start_paused = true)]
async fn shutdown_leaves_writes_a_grace_period() {
    for (leader, refusal) in [(None, Refusal::NotLeader), (LOCAL, Refusal::OutcomeUnknown)] {
        let fixture = with_session(leader, &[]);
        fixture.forwarder.stop.cancel();
        assert_eq!(write(&fixture, default_deadline()).await, (refusal, 300));
    }
}

#[tokio::test(start_paused = true)]
async fn reads_and_session_requests_time_out_as_definite_failures() {
    for leader in [None, LOCAL] {
        let fixture = Fixture::new(leader, &[]);
        let forwarder = &fixture.forwarder;
        let read = forwarder.read(Bytes::new(), Consistency::Linearizable, deadline_in(20), None);
        assert_eq!(outcome(read).await, (Refusal::NotLeader, 20_000));
        let open = forwarder.open_session(INTERNAL_OWNER, deadline_in(20));
        assert_eq!(outcome(open).await, (Refusal::NotLeader, 20_000));
    }
}

#[tokio::test(start_paused = true)]
async fn read_waits_for_response_budget_until_its_deadline() {
    let read = Outcome::Read { applied: Index(1), result: vec![0; 600_000].into() };
    let fixture = Fixture::new(LOCAL, &[(Duration::ZERO, Ok(read))]);
    let budget = ResponseBudget::shared(1 << 20);
    let _unread = budget.take(600_000).await;
    let read =
        fixture.forwarder.read(Bytes::new(), Consistency::Stale, deadline_in(20), Some(budget));
    assert_eq!(outcome(read).await, (Refusal::Overloaded, 20_000));
}

/// After a graceful close, the kernel would still deliver the writes in its send buffer.
#[tokio::test]
async fn abandoned_leader_connection_is_reset() {
    let Fixture { forwarder, listener, .. } = Fixture::new(SILENT, &[]);
    listener.set_nonblocking(true).unwrap();
    let listener = TcpListener::from_std(listener).unwrap();
    let greeted = async {
        let (mut stream, _address) = listener.accept().await.unwrap();
        stream.read_u8().await.unwrap();
        stream
    };
    let mut stream = tokio::select! {
        stream = greeted => stream,
        Some(_) = connect_to_peer_port(&forwarder.context, SILENT.unwrap()) => unreachable!(),
    };
    let error = stream.read_to_end(&mut Vec::new()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
}
