//! Retries: which requests are retried, with which sequence numbers, and with what results.

use std::time::Duration;

use raft_api::pb::Refusal;
use raft_sdk::internal::commands::{self, CasOutcome};
use raft_sdk::{Client, ClientError, FailedKind, FaultKind, Found, Options};
use test_support::{SHORT_TIMEOUT, TIME_LIMIT};

use crate::fake::{Act, Fakes};

/// Creates a client that has made its first write, with sequence number 1. It never times out.
async fn warm(fakes: &Fakes) -> Client {
    warm_with_attempt_timeout(fakes, TIME_LIMIT).await
}

async fn warm_with_attempt_timeout(fakes: &Fakes, attempt_timeout: Duration) -> Client {
    let client = Client::new(Options {
        attempt_timeout,
        operation_timeout: TIME_LIMIT,
        ..Options::new([fakes.addr(1)])
    });
    put(&client).await.unwrap();
    client
}

async fn put(client: &Client) -> Result<Found<bool>, ClientError> {
    commands::put(client, "k".into(), "v".into()).await
}

/// Node, sequence number and first outstanding number of every write that reached a node.
fn arrived(fakes: &Fakes) -> Vec<(u64, u64, u64)> {
    let world = fakes.world();
    let row = |(node, session): &(u64, raft_api::pb::Session)| {
        (*node, session.sequence, session.first_outstanding)
    };
    world.writes.iter().map(row).collect()
}

#[tokio::test]
async fn writes_have_consecutive_sequence_numbers() {
    let fakes = Fakes::start(1);
    let client = warm(&fakes).await;
    put(&client).await.unwrap();
    let swapped =
        commands::cas(&client, "k".into(), Some("v".into()), Some("w".into())).await.unwrap();
    assert_eq!(swapped.value, CasOutcome::Swapped);
    assert_eq!(arrived(&fakes), [(1, 1, 1), (1, 2, 2), (1, 3, 3)]);
    assert_eq!(client.counters(), raft_sdk::Counters::default());
}

/// The client follows a leader hint immediately, and retries with the same sequence number.
#[tokio::test]
async fn a_hint_is_followed() {
    let fakes = Fakes::start(2);
    let client = warm(&fakes).await;
    fakes.elect(2);
    let receipt = put(&client).await.unwrap().receipt;
    assert_eq!((receipt.node, receipt.leader, receipt.term, receipt.attempts), (2, 2, 2, 2));
    assert_eq!(arrived(&fakes)[1..], [(1, 2, 2), (2, 2, 2)]);
}

/// If two nodes redirect to each other, the client backs off.
#[tokio::test]
async fn redirect_loop_backs_off() {
    let fakes = Fakes::start(2);
    let client = warm(&fakes).await;
    fakes.elect(0);
    fakes.script(1, [Act::NotLeader { hint: 2 }; 100]);
    fakes.script(2, [Act::NotLeader { hint: 1 }; 100]);
    let (written, ()) = tokio::join!(put(&client), async {
        fakes.wait_for_writes(3).await;
        tokio::time::sleep(Duration::from_millis(200)).await;
        fakes.world().script.clear();
        fakes.elect(2);
    });
    let attempts = written.unwrap().receipt.attempts;
    assert!((3..40).contains(&attempts), "{attempts} attempts");
}

/// The client retries after a transient rejection, because the write had no effect.
#[tokio::test]
async fn transient_rejections_are_retried() {
    let fakes = Fakes::start(1);
    let client = warm(&fakes).await;
    let refusals = [Refusal::Overloaded, Refusal::Stopping, Refusal::DiskFull];
    fakes.script(1, refusals.map(Act::Refuse));
    let receipt = put(&client).await.unwrap().receipt;
    assert_eq!((receipt.attempts, receipt.duplicate), (4, false));
    let kinds: Vec<_> = client.counters().faults.into_iter().map(|(kind, _)| kind).collect();
    assert_eq!(kinds, [FaultKind::Overloaded, FaultKind::Stopping, FaultKind::DiskFull]);
}

/// The client does not retry after a permanent rejection.
#[tokio::test]
async fn permanent_rejections_are_not_retried() {
    let table = [
        (Refusal::TooLarge, FailedKind::TooLarge),
        (Refusal::Invalid, FailedKind::Invalid),
        (Refusal::SessionStale, FailedKind::Rejected),
    ];
    for (refusal, kind) in table {
        let fakes = Fakes::start(1);
        let client = warm(&fakes).await;
        fakes.script(1, [Act::Refuse(refusal)]);
        let error = put(&client).await.unwrap_err();
        let ClientError::Failed(failed) = error else { panic!("{refusal:?}: {error}") };
        assert_eq!(failed.kind, kind);
        assert_eq!(arrived(&fakes).len(), 2, "{refusal:?} is not retried");
    }
}

/// Creates a client whose next write gets its first response only after it has been retried.
async fn warm_before_late_response(fakes: &Fakes) -> Client {
    let client = warm_with_attempt_timeout(fakes, Duration::from_millis(300)).await;
    fakes.world().responds_after_retry = true;
    client
}

/// An attempt that has timed out had no effect if the node rejects it after all.
#[tokio::test]
async fn write_fails_if_every_attempt_is_rejected_however_late() {
    for first in [Refusal::TooLarge, Refusal::Overloaded] {
        let fakes = Fakes::start(1);
        let client = warm_before_late_response(&fakes).await;
        fakes.script(1, [Act::Refuse(first)]);
        fakes.script(1, [Act::Refuse(Refusal::TooLarge); 10]);
        let error = put(&client).await.unwrap_err();
        let ClientError::Failed(failed) = error else { panic!("{first:?}: {error}") };
        assert_eq!(failed.kind, FailedKind::TooLarge);
    }
}

/// A retry can reach a node with a lower limit, so its rejection says nothing about the first
/// attempt.
#[tokio::test]
async fn late_success_outranks_the_rejection_of_its_retry() {
    let fakes = Fakes::start(1);
    let client = warm_before_late_response(&fakes).await;
    fakes.script(1, [Act::Apply]);
    fakes.script(1, [Act::Refuse(Refusal::TooLarge); 10]);
    put(&client).await.unwrap();
}

#[tokio::test]
async fn rejected_retry_leaves_an_unanswered_attempt_unknown() {
    for first in [Act::ApplyAndHang, Act::ApplyInDoubt] {
        let fakes = Fakes::start(1);
        let client = warm_before_late_response(&fakes).await;
        fakes.script(1, [first]);
        fakes.script(1, [Act::Refuse(Refusal::TooLarge); 10]);
        let command = raft_kv::Command::Delete { key: "k".into() }.encode();
        let error = client.propose_within(command, SHORT_TIMEOUT).await.unwrap_err();
        assert!(matches!(error, ClientError::Unknown(_)), "{first:?}: {error}");
    }
}

/// The node applied the write, but could not acknowledge it. The retry has the same sequence
/// number, so it is deduplicated.
#[tokio::test]
async fn retry_after_an_unknown_outcome_applies_once() {
    for act in [Act::ApplyInDoubt, Act::ApplyAndHang] {
        let fakes = Fakes::start(1);
        let client = warm_with_attempt_timeout(&fakes, SHORT_TIMEOUT).await;
        fakes.script(1, [act]);
        let receipt = put(&client).await.unwrap().receipt;
        assert_eq!((receipt.attempts, receipt.duplicate), (2, true), "{act:?}");
        assert_eq!(arrived(&fakes)[1..], [(1, 2, 2), (1, 2, 2)]);
        assert_eq!(fakes.world().applied, 2);
        assert_eq!(client.counters().duplicates, 1);
    }
}

/// The client may send a write in a new session if it has never sent it in the lost session.
#[tokio::test]
async fn an_expired_session_is_replaced_if_nothing_is_in_doubt() {
    let fakes = Fakes::start(1);
    let client = warm(&fakes).await;
    fakes.expire_sessions();
    let receipt = put(&client).await.unwrap().receipt;
    assert!(!receipt.duplicate);
    let sessions: Vec<u64> = fakes.world().writes.iter().map(|(_, session)| session.id).collect();
    assert_eq!(sessions, [1, 1, 2]);
}

/// A process exits during a write, and the next process resumes its session and retries. The write
/// is applied exactly once, whether or not the first process had sent it.
#[tokio::test]
async fn resumed_session_deduplicates_the_earlier_write() {
    for was_made in [true, false] {
        let fakes = Fakes::start(1);
        let before = warm(&fakes).await;
        let state = before.session_state().await.unwrap();
        assert_eq!((state.id, state.next), (1, 2));
        if was_made {
            put(&before).await.unwrap();
        }
        let client = Client::new(Options::new([fakes.addr(1)]));
        client.resume(state);
        assert_eq!(client.session_state().await, Ok(state));
        let receipt = put(&client).await.unwrap().receipt;
        assert_eq!((receipt.duplicate, fakes.world().applied), (was_made, 2));
        // The new process's next write is not a duplicate.
        assert!(!put(&client).await.unwrap().receipt.duplicate);
        assert_eq!(arrived(&fakes).last(), Some(&(1, 3, 3)));
        assert_eq!(fakes.world().applied, 3);
    }
}

/// If a resumed session has expired, the client cannot know whether the first write was applied, so
/// it does not retry in a new session.
#[tokio::test]
async fn a_resumed_session_that_expired_leaves_its_first_write_unknown() {
    let fakes = Fakes::start(1);
    let before = warm(&fakes).await;
    let state = before.session_state().await.unwrap();
    fakes.expire_sessions();
    let client = Client::new(Options::new([fakes.addr(1)]));
    client.resume(state);
    let error = put(&client).await.unwrap_err();
    let ClientError::Unknown(unknown) = error else { panic!("{error}") };
    assert!(unknown.session_lost);
    assert_eq!(fakes.world().applied, 1, "not applied in another session");
    assert!(!put(&client).await.unwrap().receipt.duplicate, "the next write uses a new session");
    assert_eq!(client.session_state().await.unwrap().id, 2);
}

/// After an attempt with unknown outcome, a new session could apply the write twice.
#[tokio::test]
async fn session_expiry_during_a_retry_is_an_unknown_outcome() {
    let fakes = Fakes::start(1);
    let client = warm(&fakes).await;
    fakes.script(1, [Act::ApplyInDoubt]);
    fakes.script(1, [Act::Refuse(Refusal::SessionUnknown)]);
    let error = put(&client).await.unwrap_err();
    let ClientError::Unknown(unknown) = error else { panic!("{error}") };
    assert!(unknown.session_lost);
    assert_eq!(fakes.world().applied, 2, "the write was in fact applied");
}

/// If a write receives no response, its outcome is unknown. Other writes continue.
#[tokio::test]
async fn silence_until_the_deadline_is_an_unknown_outcome() {
    let fakes = Fakes::start(1);
    let client = warm(&fakes).await;
    fakes.script(1, [Act::Hang; 10]);
    let command = raft_kv::Command::Delete { key: "k".into() }.encode();
    let within = Duration::from_millis(500);
    let error = client.propose_within(command, within).await.unwrap_err();
    let ClientError::Unknown(unknown) = error else { panic!("{error}") };
    assert!(!unknown.session_lost);
    assert!(within <= unknown.after);
    fakes.world().script.clear();
    put(&client).await.unwrap();
    let last = *arrived(&fakes).last().unwrap();
    assert_eq!(last, (1, 3, 3), "write 2 is no longer outstanding");
}
