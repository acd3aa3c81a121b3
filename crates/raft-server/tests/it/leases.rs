//! Leases, locks and elections through etcd's API, while nodes fail.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use nix::sys::signal::Signal;
use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::{
    CampaignRequest, LeaderRequest, LeaseGrantRequest, LeaseKeepAliveRequest, LeaseLeasesRequest,
    LeaseRevokeRequest, LeaseTimeToLiveRequest, LockRequest, PutRequest, UnlockRequest,
};
use test_support::{Cluster, Permit, TIME_LIMIT, connect, until};
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

/// Starts three nodes. Returns their IDs and connections, with the leader first.
async fn started(more: &str) -> (Cluster, [u64; 3], [Channel; 3]) {
    let mut cluster = Cluster::with(3, more);
    cluster.start_all();
    let leader = cluster.leader().await;
    let ids = [leader, leader % 3 + 1, (leader + 1) % 3 + 1];
    let to = async |at: usize| connect(&cluster.client_address(ids[at])).await;
    let channels = [to(0).await, to(1).await, to(2).await];
    (cluster, ids, channels)
}

async fn grant(node: &Channel, ttl: i64) -> Result<i64, Code> {
    let granted =
        LeaseClient::new(node.clone()).lease_grant(LeaseGrantRequest { ttl, id: 0 }).await;
    granted.map(|response| response.get_ref().id).map_err(|status| status.code())
}

async fn attach(node: &Channel, lease: i64, key: &'static str) {
    let put = PutRequest { key: key.into(), lease, ..PutRequest::default() };
    KvClient::new(node.clone()).put(put).await.unwrap();
}

/// Renews a lease, and returns its TTL.
async fn renew(node: &Channel, id: i64, requires_leader: bool) -> Result<i64, Status> {
    let mut request = Request::new(stream::iter([LeaseKeepAliveRequest { id }]));
    if requires_leader {
        request.metadata_mut().insert("hasleader", "true".try_into().unwrap());
    }
    let mut responses =
        LeaseClient::new(node.clone()).lease_keep_alive(request).await?.into_inner();
    Ok(responses.message().await?.unwrap().ttl)
}

/// The keys of a lease, if it exists.
async fn keys(node: &Channel, id: i64) -> Option<Vec<String>> {
    let request = LeaseTimeToLiveRequest { id, keys: true };
    let lease = LeaseClient::new(node.clone()).lease_time_to_live(request).await.unwrap();
    let keys = lease.get_ref().keys.iter().map(|key| String::from_utf8(key.to_vec()).unwrap());
    (lease.get_ref().ttl >= 0).then(|| keys.collect())
}

async fn until_key_count(node: &Channel, lease: i64, count: usize) {
    until("the keys of a lease", async || keys(node, lease).await.unwrap().len() == count).await;
}

#[tokio::test]
async fn renewed_lease_survives_a_killed_leader_and_expires_when_abandoned() {
    let (mut cluster, [leader, ..], [_, follower, other]) = started("").await;
    let lease = grant(&follower, 3).await.unwrap();
    let ttl = Duration::from_secs(3);
    let granted = Instant::now();
    attach(&follower, lease, "key").await;
    cluster.kill(leader);
    let mut sent = granted;
    while sent < granted + ttl * 5 / 4 {
        sleep(ttl / 20).await;
        sent = Instant::now();
        assert_eq!(renew(&follower, lease, false).await.unwrap(), 3);
    }
    until("the expiry", async || keys(&other, lease).await.is_none()).await;
    assert!(sent.elapsed() >= ttl);
    assert_eq!(cluster.get("key").await, None);
    assert_eq!(renew(&follower, lease, false).await.unwrap(), 0);
}

#[tokio::test]
async fn lease_is_not_confirmed_without_a_quorum_and_survives_a_restart() {
    let (mut cluster, [leader, second, third], [node, ..]) = started("").await;
    let long = grant(&node, 600).await.unwrap();
    attach(&node, long, "long").await;
    let short = grant(&node, 2).await.unwrap();
    cluster.kill(second);
    cluster.kill(third);
    assert_eq!(renew(&node, long, true).await.unwrap_err().code(), Code::Unavailable);
    cluster.kill(leader);
    cluster.start_all();
    let node = connect(&cluster.client_address(cluster.leader().await)).await;
    until("the expiry", async || keys(&node, short).await.is_none()).await;
    assert_eq!(keys(&node, long).await.unwrap(), ["long"]);
    assert_eq!(renew(&node, long, true).await.unwrap(), 600);
}

/// After a restart, the follower's timer is reset to the full TTL, so the follower must report the
/// leader's remaining TTL instead.
#[tokio::test]
async fn restarted_follower_reports_the_leaders_ttl() {
    let (mut cluster, [_, follower, _], [leader, ..]) =
        started("raft: {election_timeout: 2-3s}\n").await;
    let id = grant(&leader, 600).await.unwrap();
    let seconds = async |node: &Channel| {
        let request = LeaseTimeToLiveRequest { id, keys: false };
        LeaseClient::new(node.clone()).lease_time_to_live(request).await.unwrap().get_ref().ttl
    };
    until("the lease to age", async || seconds(&leader).await < 598).await;
    cluster.kill(follower);
    cluster.start(follower);
    let restarted = connect(&cluster.client_address(follower)).await;
    let times = [seconds(&leader).await, seconds(&restarted).await, seconds(&leader).await];
    assert!(times.is_sorted_by(|earlier, later| later <= earlier), "{times:?}");
}

#[tokio::test]
async fn lock_passes_to_a_waiter_at_another_node_after_a_killed_leader() {
    let (mut cluster, [leader, ..], [first, second, third]) = started("").await;
    let holder = grant(&first, 600).await.unwrap();
    let waiter = grant(&first, 600).await.unwrap();
    let lock = async |node: &Channel, lease| {
        let request = LockRequest { name: "job".into(), lease };
        LockClient::new(node.clone()).lock(request).await.unwrap().into_inner()
    };
    let held = lock(&first, holder).await;
    tokio::select! {
        second = lock(&second, waiter) => panic!("two holders: {second:?}"),
        () = until_key_count(&third, waiter, 1) => (),
    }
    // The cancelled call removes its key.
    until_key_count(&third, waiter, 0).await;
    let unlock = async {
        until_key_count(&third, waiter, 1).await;
        cluster.kill(leader);
        let unlocked = LockClient::new(third.clone()).unlock(UnlockRequest { key: held.key }).await;
        unlocked.unwrap().into_inner().header.unwrap().revision
    };
    let (next, unlocked) = tokio::join!(timeout(TIME_LIMIT, lock(&second, waiter)), unlock);
    assert_eq!(next.unwrap().header.unwrap().revision, unlocked);
}

#[tokio::test]
async fn observer_sees_the_next_leader_after_a_lease_is_revoked() {
    let (_cluster, _, [first, second, third]) = started("").await;
    let old = grant(&first, 600).await.unwrap();
    let new = grant(&first, 600).await.unwrap();
    let campaign = async |node: &Channel, lease, value: &'static str| {
        let request = CampaignRequest { name: "boss".into(), lease, value: value.into() };
        let mut client = ElectionClient::new(node.clone());
        timeout(TIME_LIMIT, client.campaign(request)).await.unwrap().unwrap().into_inner()
    };
    let observed = ElectionClient::new(third).observe(LeaderRequest { name: "boss".into() }).await;
    let mut observed = observed.unwrap().into_inner().map(|response| response.unwrap().kv.unwrap());
    let mut next = async || timeout(TIME_LIMIT, observed.next()).await.unwrap().unwrap();
    campaign(&first, old, "old").await;
    assert_eq!(next().await.value, "old");
    let revoke = async {
        until_key_count(&first, new, 1).await;
        LeaseClient::new(first.clone()).lease_revoke(LeaseRevokeRequest { id: old }).await.unwrap();
    };
    let (response, ()) = tokio::join!(campaign(&second, new, "new"), revoke);
    let elected = response.leader.unwrap();
    let seen = next().await;
    assert_eq!((seen.key, seen.create_revision), (elected.key, elected.rev));
    assert_eq!(seen.value, "new");
}

#[tokio::test]
async fn restricted_client_reaches_only_its_own_keys_through_leases() {
    let cluster = crate::permissions::started().await;
    let connect =
        async |who| crate::tls::channel(crate::permissions::dial(&cluster, who).await).await;
    let admin = connect("admin").await;
    let web = connect("web").await;
    let reader = connect("reader").await;
    let lease = grant(&web, 600).await.unwrap();
    attach(&web, lease, "web/a").await;
    attach(&admin, lease, "secret").await;
    assert_eq!(keys(&web, lease).await.unwrap(), ["web/a"]);
    let lock = |name: &'static str| LockRequest { name: name.into(), lease };
    let mut leases = LeaseClient::new(web.clone());
    let mut locks = LockClient::new(web);
    let refusals = [
        leases.lease_revoke(LeaseRevokeRequest { id: lease }).await.unwrap_err().code(),
        leases.lease_leases(LeaseLeasesRequest {}).await.unwrap_err().code(),
        locks.lock(lock("job")).await.unwrap_err().code(),
        grant(&reader, 600).await.unwrap_err(),
        renew(&reader, lease, false).await.unwrap_err().code(),
    ];
    assert_eq!(refusals, [Code::PermissionDenied; 5]);
    assert_eq!(keys(&admin, lease).await.unwrap(), ["secret", "web/a"]);
    assert_eq!(locks.lock(lock("web/job")).await.unwrap_err().code(), Code::PermissionDenied);
    locks.lock(LockRequest { lease: 0, ..lock("web/job") }).await.unwrap();
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn flood_of_leases_causes_no_election_and_stops_at_the_quota() {
    let _permit = Permit::load();
    let more = "  quota: 200k\nraft: {election_timeout: 1-2s}\n";
    let (cluster, [leader, ..], [node, ..]) = started(more).await;
    let flood = |ttl, count| {
        let node = &node;
        stream::iter(0..count).map(move |_| grant(node, ttl)).buffered(100).collect::<Vec<_>>()
    };
    let term = cluster.status(leader).await.term;
    assert!(flood(2, 1200).await.iter().all(Result::is_ok));
    until("all expiries", async || {
        let leases = LeaseClient::new(node.clone()).lease_leases(LeaseLeasesRequest {}).await;
        leases.unwrap().into_inner().leases.is_empty()
    })
    .await;
    let (granted, rejected): (Vec<_>, Vec<_>) =
        flood(600, 1400).await.into_iter().partition(Result::is_ok);
    assert!((1200..1300).contains(&granted.len()), "{}", granted.len());
    assert!(rejected.iter().all(|result| *result == Err(Code::ResourceExhausted)));
    // A node waits two seconds for a leader with more disk space, but not for a larger quota.
    let started_at = Instant::now();
    assert!(flood(600, 1).await[0].is_err() && started_at.elapsed() < Duration::from_secs(2));
    assert_eq!(renew(&node, granted[0].unwrap(), true).await.unwrap(), 600);
    assert_eq!(cluster.status(leader).await.term, term);
}

/// If a waiter's key were left behind, it would acquire the lock later, and hold it until its lease
/// expires.
#[tokio::test]
async fn stopping_node_deletes_the_keys_of_its_lock_waiters() {
    let (mut cluster, ids, nodes) = started("raft: {election_timeout: 2-4s}\n").await;
    let lock = async |node: &Channel, lease| {
        LockClient::new(node.clone()).lock(LockRequest { name: "lock".into(), lease }).await
    };
    let observer = &nodes[2];
    lock(observer, grant(observer, 600).await.unwrap()).await.unwrap();
    for position in [1, 0] {
        let lease = grant(observer, 600).await.unwrap();
        let stop = async {
            until_key_count(observer, lease, 1).await;
            cluster.signal(ids[position], Signal::SIGTERM);
        };
        let (waited, ()) = tokio::join!(lock(&nodes[position], lease), stop);
        assert_eq!(waited.unwrap_err().code(), Code::Unavailable);
        assert!(cluster.ended(ids[position]).await.success());
        cluster.start(ids[position]);
        assert_eq!(keys(observer, lease).await, Some(Vec::new()));
    }
}
