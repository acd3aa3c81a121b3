//! Locks and elections on an in-memory node.

use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::{
    CampaignRequest, CompactionRequest, LeaderKey, LeaderRequest, ProclaimRequest, ResignRequest,
};
use raft_kv::auth::Rights;
use raft_kv::request::Revoke;
use tonic::Code;

use super::*;
use crate::testing::{Fixture, settle};

mod failed_calls;

type Call = JoinSet<Result<Response<LockResponse>, Status>>;

fn with_leases(fixture: Fixture) -> Fixture {
    (1..=3).for_each(|id| fixture.lease_with(id, 600, &[]));
    fixture
}

fn job(lease: i64) -> LockRequest {
    LockRequest { name: "job".into(), lease }
}

/// Starts a call. Dropping the result cancels it.
async fn start_call(fixture: &Fixture, lease: i64) -> Call {
    let mut client = LockClient::new(fixture.routes.clone());
    let mut call = Call::new();
    let request = fixture.request(job(lease));
    call.spawn(async move { client.lock(request).await });
    settle().await;
    call
}

/// Starts a call and waits until it has written its key.
async fn enqueue_call(fixture: &Fixture, lease: i64) -> Call {
    let before = fixture.node.store().revision();
    let call = start_call(fixture, lease).await;
    fixture.until_store(|store| store.revision() > before).await;
    call
}

async fn result_of(mut call: Call) -> Result<LockResponse, Status> {
    let ended = tokio::time::timeout(Duration::from_mins(1), call.join_next()).await;
    ended.unwrap().unwrap().unwrap().map(Response::into_inner)
}

/// Waits until the node has `count` watchers. Each waiting call has two.
async fn until_watchers(fixture: &Fixture, count: u64) {
    let reached = async {
        while fixture.backend.watchers().load(std::sync::atomic::Ordering::Relaxed) != count {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), reached).await.unwrap();
}

fn revoke(fixture: &Fixture, id: i64) {
    fixture.node.apply(&request::Request::Revoke(Revoke::new(id))).unwrap();
}

#[tokio::test]
async fn waiter_whose_lease_ends_gets_an_error_and_the_next_one_still_waits() {
    let fixture = with_leases(Fixture::start());
    let held = result_of(enqueue_call(&fixture, 1).await).await.unwrap();
    let second = enqueue_call(&fixture, 2).await;
    let third = enqueue_call(&fixture, 3).await;
    revoke(&fixture, 2);
    assert_eq!(result_of(second).await.unwrap_err().message(), "mutex: session is expired");
    let unlock = fixture.request(UnlockRequest { key: held.key });
    let unlocked = LockClient::new(fixture.routes.clone()).unlock(unlock).await.unwrap();
    let next = result_of(third).await.unwrap();
    assert_eq!((next.key, next.header), ("job/3".into(), unlocked.into_inner().header));
}

#[tokio::test]
async fn waiter_whose_lease_ends_with_that_of_the_holder_never_gets_the_lock() {
    let fixture = with_leases(Fixture::start());
    result_of(enqueue_call(&fixture, 1).await).await.unwrap();
    let second = enqueue_call(&fixture, 2).await;
    revoke(&fixture, 1);
    revoke(&fixture, 2);
    assert_eq!(result_of(second).await.unwrap_err().code(), Code::Unknown);
}

#[tokio::test]
async fn waiter_survives_a_compaction_of_the_deletion() {
    let fixture = with_leases(Fixture::start());
    result_of(enqueue_call(&fixture, 1).await).await.unwrap();
    let second = enqueue_call(&fixture, 2).await;
    until_watchers(&fixture, 2).await;
    revoke(&fixture, 1);
    let compact = CompactionRequest { revision: fixture.node.put("other", ""), physical: false };
    fixture.node.apply(&request::Request::Compact(compact)).unwrap();
    assert_eq!(result_of(second).await.unwrap().key, "job/2");
}

#[tokio::test]
async fn waiters_beyond_the_limit_are_rejected() {
    let fixture = with_leases(Fixture::with(|settings| {
        settings.stream_bytes_max = (16 * WAITER_BYTES).into();
    }));
    result_of(enqueue_call(&fixture, 1).await).await.unwrap();
    let mut waiters = Vec::new();
    for _ in 0..16 {
        // The node grants a lease to a call without one.
        waiters.push(enqueue_call(&fixture, 0).await);
    }
    let rejected = LockClient::new(fixture.routes.clone()).lock(fixture.request(job(2))).await;
    assert_eq!(rejected.unwrap_err().code(), Code::ResourceExhausted);
    assert_eq!((fixture.node.store().len(), fixture.node.store().lease_count()), (17, 19));
}

#[tokio::test]
async fn retried_campaign_wins_with_its_own_value() {
    let fixture = with_leases(Fixture::start());
    let mut client = ElectionClient::new(fixture.routes.clone());
    for value in ["a", "b"] {
        let request = CampaignRequest { name: "job".into(), lease: 1, value: value.into() };
        let won = client.campaign(fixture.request(request)).await.unwrap().into_inner();
        assert_eq!(won.leader.unwrap().rev, 2);
        let leader = client.leader(fixture.request(LeaderRequest { name: "job".into() })).await;
        assert_eq!(leader.unwrap().into_inner().kv.unwrap().value, value);
    }
}

#[tokio::test]
async fn observer_sees_each_value_and_the_next_leader() {
    let fixture = with_leases(Fixture::start());
    let client = || ElectionClient::new(fixture.routes.clone());
    let election = || fixture.request(LeaderRequest { name: "job".into() });
    let campaign = async |lease, value: &'static str| {
        let request = CampaignRequest { name: "job".into(), lease, value: value.into() };
        client().campaign(fixture.request(request)).await.unwrap().into_inner().leader
    };
    let proclaim = async |leader, value: &'static str| {
        client().proclaim(fixture.request(ProclaimRequest { leader, value: value.into() })).await
    };
    assert_eq!(client().leader(election()).await.unwrap_err().message(), "election: no leader");
    let mut observed = client().observe(election()).await.unwrap().into_inner();
    let mut next = async || observed.message().await.unwrap().unwrap().kv.unwrap().value;
    let first = campaign(1, "a").await;
    assert_eq!(next().await, "a");
    let resigned = async {
        fixture.until_store(|store| store.len() == 2).await;
        proclaim(first.clone(), "b").await.unwrap();
        proclaim(first.clone(), "c").await.unwrap();
        client().resign(fixture.request(ResignRequest { leader: first.clone() })).await.unwrap();
    };
    tokio::join!(campaign(2, "d"), resigned);
    assert_eq!([next().await, next().await, next().await], ["b", "c", "d"]);
    assert_eq!(client().leader(election()).await.unwrap().into_inner().kv.unwrap().value, "d");
    for leader in [first.clone(), first.map(|first| LeaderKey { rev: 0, ..first })] {
        assert_eq!(proclaim(leader, "e").await.unwrap_err().message(), "election: not leader");
    }
}

#[tokio::test]
async fn restricted_client_reaches_no_foreign_lock_or_election() {
    fn web<T>(fixture: &Fixture, message: T) -> Request<T> {
        fixture.request_as(Rights::limited(&["web/"], &["web/"]), message)
    }
    let fixture = &with_leases(Fixture::start());
    let key = result_of(enqueue_call(fixture, 1).await).await.unwrap().key;
    let before = fixture.node.store();
    let name = Bytes::from("job");
    let value = Bytes::new();
    let leader = Some(LeaderKey { name: name.clone(), key: key.clone(), rev: 2, lease: 1 });
    let mut locks = LockClient::new(fixture.routes.clone());
    let mut elections = ElectionClient::new(fixture.routes.clone());
    let campaign = CampaignRequest { name: name.clone(), lease: 2, value: value.clone() };
    let errors = [
        locks.lock(web(fixture, job(0))).await.unwrap_err(),
        locks.unlock(web(fixture, UnlockRequest { key })).await.unwrap_err(),
        elections.campaign(web(fixture, campaign)).await.unwrap_err(),
        elections.resign(web(fixture, ResignRequest { leader: leader.clone() })).await.unwrap_err(),
        elections.proclaim(web(fixture, ProclaimRequest { leader, value })).await.unwrap_err(),
        elections.leader(web(fixture, LeaderRequest { name: name.clone() })).await.unwrap_err(),
        elections.observe(web(fixture, LeaderRequest { name })).await.unwrap_err(),
    ];
    assert_eq!(errors.map(|status| status.code()), [Code::PermissionDenied; 7]);
    assert_eq!(fixture.node.store(), before);
    locks.lock(web(fixture, LockRequest { name: "web/job".into(), lease: 2 })).await.unwrap();
}
