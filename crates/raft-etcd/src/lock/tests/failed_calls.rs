//! A failed call removes its key, but never takes the lock from another call with the same lease.

use raft_api::etcd::KeyValue;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

const LONG_STALL: Duration = Duration::from_mins(30);

/// Lease 1 holds the lock.
async fn with_held_lock() -> Fixture {
    let fixture = with_leases(Fixture::start());
    result_of(enqueue_call(&fixture, 1).await).await.unwrap();
    fixture
}

/// The key of lease 2.
fn key(fixture: &Fixture) -> Option<KeyValue> {
    let request = raft_api::etcd::RangeRequest { key: "job/2".into(), ..Default::default() };
    fixture.node.store().range(&request, ReadBudget::SHORT).unwrap().kvs.pop()
}

fn delete(fixture: &Fixture, key: &'static str) {
    let delete = DeleteRangeRequest { key: key.into(), ..Default::default() };
    fixture.node.apply(&request::Request::DeleteRange(delete)).unwrap();
}

async fn cancel(call: Call) {
    drop(call);
    settle().await;
}

#[tokio::test]
async fn cancelled_calls_leave_no_key_in_any_order() {
    // The calls are numbered as they start, and cancelled in this order.
    for order in [&[0][..], &[0, 1], &[1, 0], &[1, 2, 0]] {
        let fixture = with_held_lock().await;
        let mut calls = Vec::new();
        for _ in order {
            calls.push(Some(start_call(&fixture, 2).await));
        }
        for &number in order {
            assert!(key(&fixture).is_some(), "{order:?}");
            cancel(calls[number].take().unwrap()).await;
        }
        assert_eq!(key(&fixture), None, "{order:?}");
    }
}

/// The member that served the first call has crashed.
#[tokio::test]
async fn failed_retry_removes_a_key_that_still_waits() {
    let fixture = with_held_lock().await;
    fixture.node.apply(&request::Request::Txn(locks::enqueue(b"job", 2, None))).unwrap();
    cancel(start_call(&fixture, 2).await).await;
    assert_eq!(key(&fixture), None);
}

/// A stalled member can start a call after the client has retried it, so either call can be the
/// cancelled one.
#[tokio::test]
async fn call_that_still_waits_gets_the_lock() {
    for cancelled in 0..2 {
        let fixture = with_held_lock().await;
        let mut calls = vec![start_call(&fixture, 2).await, start_call(&fixture, 2).await];
        cancel(calls.remove(cancelled)).await;
        revoke(&fixture, 1);
        assert_eq!(result_of(calls.remove(0)).await.unwrap().key, "job/2");
        assert!(key(&fixture).is_some());
    }
}

#[tokio::test]
async fn late_call_keeps_the_key_of_its_retry() {
    let fixture = with_held_lock().await;
    let repeated = start_call(&fixture, 2).await;
    let late = start_call(&fixture, 2).await;
    fixture.node.stall();
    cancel(late).await;
    revoke(&fixture, 1);
    result_of(repeated).await.unwrap();
    fixture.node.resume_after(Duration::ZERO);
    settle().await;
    assert!(key(&fixture).is_some());
}

/// The first call's member is partitioned while the retry acquires and releases the lock.
#[tokio::test]
async fn abandoned_call_does_not_take_a_released_lock_again() {
    let fixture = with_held_lock().await;
    let abandoned = start_call(&fixture, 2).await;
    revoke(&fixture, 1);
    // Simulate the retry: write the key to take the lock, and delete it to unlock.
    let claim = Claim { key: "job/2".into(), revision: key(&fixture).unwrap().create_revision };
    fixture.node.apply(&request::Request::Txn(claim.proclaim(2, Bytes::new()))).unwrap();
    delete(&fixture, "job/2");
    result_of(abandoned).await.unwrap_err();
    assert_eq!(key(&fixture), None);
}

#[tokio::test]
async fn calls_that_fail_during_a_long_stall_leave_a_free_lock_free() {
    for calls in 1..=3 {
        let fixture = with_leases(Fixture::start());
        fixture.node.stall();
        for _ in 0..calls {
            cancel(start_call(&fixture, 2).await).await;
        }
        fixture.node.resume_after(LONG_STALL);
        settle().await;
        assert_eq!(key(&fixture), None, "{calls} calls");
    }
}

#[tokio::test]
async fn withdrawal_survives_an_outage_in_which_the_lock_becomes_free() {
    let fixture = with_held_lock().await;
    let call = start_call(&fixture, 2).await;
    let errors = [NodeError::NoLeader, NodeError::TimedOut, NodeError::NoSpace];
    fixture.node.write_errors.lock().extend(errors);
    cancel(call).await;
    revoke(&fixture, 1);
    fixture.until_store(|store| store.get(b"job/2").is_none()).await;
}

#[tokio::test]
async fn calls_that_fail_without_a_leader_write_nothing() {
    let fixture = with_held_lock().await;
    let revision = fixture.node.store().revision();
    fixture.node.set_leader(None);
    cancel(start_call(&fixture, 2).await).await;
    fixture.node.set_leader(Some(1));
    settle().await;
    assert_eq!(fixture.node.store().revision(), revision);
}

#[derive(Clone, Copy)]
enum Step {
    StartCall,
    CancelCall,
    FinishWrite,
    Unlock,
}

/// A run starts with this many random steps. Later steps only cancel calls and complete writes.
const RANDOM_STEPS: usize = 12;

fn choose_step(number: usize, random: &mut StdRng) -> Step {
    use Step::{CancelCall, FinishWrite, StartCall, Unlock};
    if number < RANDOM_STEPS {
        let steps = [
            StartCall,
            StartCall,
            CancelCall,
            CancelCall,
            FinishWrite,
            FinishWrite,
            FinishWrite,
            Unlock,
        ];
        steps[random.random_range(0..steps.len())]
    } else {
        let steps = [CancelCall, CancelCall, FinishWrite, FinishWrite];
        steps[number % steps.len()]
    }
}

/// Calls sharing a lease start and are cancelled while the holder unlocks, and their writes take
/// effect in any order.
#[tokio::test]
async fn random_calls_keep_a_reported_lock_and_leave_no_other_key() {
    let mut held = 0;
    let mut removed = 0;
    for seed in 0..200 {
        let fixture = with_held_lock().await;
        let mut random = StdRng::seed_from_u64(seed);
        let mut calls = Vec::<Call>::new();
        let mut held_revision = None;
        let mut has_taken_lock = false;
        fixture.node.stall();
        for step in 0.. {
            let writes = fixture.node.stalled_writes();
            match choose_step(step, &mut random) {
                Step::StartCall => calls.push(start_call(&fixture, 2).await),
                Step::CancelCall if !calls.is_empty() => {
                    drop(calls.remove(random.random_range(..calls.len())));
                }
                Step::Unlock => delete(&fixture, "job/1"),
                Step::FinishWrite | Step::CancelCall if writes > 0 => {
                    fixture.node.finish_write(random.random_range(..writes), LONG_STALL);
                }
                _ if step >= RANDOM_STEPS && calls.is_empty() => break,
                _ => (),
            }
            settle().await;
            let is_first = fixture.node.store().get(b"job/1").is_none();
            let key = key(&fixture);
            // A call that did not create the key writes it just before it reports the lock as held.
            let is_rewritten = key.as_ref().is_some_and(|kv| kv.version > 1);
            if is_first && is_rewritten {
                has_taken_lock = true;
            }
            for ended in calls.iter_mut().filter_map(Call::try_join_next) {
                assert!(ended.unwrap().is_ok() && is_first, "seed {seed}");
                held_revision.get_or_insert(key.as_ref().unwrap().create_revision);
            }
            calls.retain(|call| !call.is_empty());
            assert!(
                held_revision.is_none() || held_revision == key.map(|kv| kv.create_revision),
                "seed {seed}"
            );
        }
        // A client can always give up just as its call is taking the free lock.
        assert!(
            key(&fixture).is_none() || held_revision.is_some() || has_taken_lock,
            "seed {seed}"
        );
        held += usize::from(held_revision.is_some());
        removed += usize::from(key(&fixture).is_none());
    }
    assert!(held >= 20 && removed >= 20, "{held} held, {removed} removed");
}
