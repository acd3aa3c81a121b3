//! After an outage or a restore, each handle recovers or returns the reason.

use std::assert_matches;
use std::time::Instant;

use futures_util::FutureExt as _;
use raft_sdk::FaultCause;
use test_support::within;

use super::*;

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn long_outage_ends_a_lock_but_not_a_lease_or_a_waiter() {
    let mut cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let holder = kv.lock("lock", SHORT_TTL).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "lock", SHORT_TTL).await;
    let lease = kv.lease(SHORT_TTL).await.unwrap();
    kv.put_with_lease("service", "", lease.id()).await.unwrap();
    let before = kv.read(Keys::all()).await.unwrap().revision;

    cluster.kill(1);
    let killed_at = Instant::now();
    assert_eq!(within(holder.keep_alive().loss()).await, StoreError::LeaseLost);
    assert!(Instant::now() < holder.keep_alive().expires_at());
    until("the TTL to elapse", async || killed_at.elapsed() > SHORT_TTL).await;
    cluster.start(1);
    assert_eq!(holder.proclaim("stale").await, Err(StoreError::LeaseLost));

    // The holder's handle still exists, but must not renew its lease.
    let successor = within(waiter).await.unwrap();
    assert!(successor.token() <= before, "the waiter keeps its place");
    assert!(!successor.keep_alive().is_lost());
    assert!(lease.is_lost() && Instant::now() < lease.expires_at());
    assert!(kv.get("service").await.unwrap().is_some());

    kv.revoke(lease.id()).await.unwrap();
    assert_eq!(within(lease.ended()).await, StoreError::LeaseNotFound);
    assert_eq!(lease.loss().await, StoreError::LeaseLost);
}

#[tokio::test]
async fn paused_waiter_rejoins_the_queue_with_a_new_lease() {
    let cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let holder = kv.lock("lock", LONG_TTL).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "lock", SHORT_TTL).await;
    // This blocks the test's only runtime thread, and thus the renewals.
    test_support::wait_for("the waiter's lease to expire", || {
        cluster.run_client(&["get", "--prefix", "lock/", "--count"]).stdout == b"1\n"
    });
    holder.unlock().await.unwrap();
    let successor = within(waiter).await.unwrap();
    assert_eq!(kv.elected("lock").await.unwrap().unwrap().key, successor.key());
}

#[tokio::test]
async fn waiter_paused_before_its_first_renewal_rejoins_the_queue() {
    let cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let queued = async || kv.count(Keys::prefix("lock")).await.unwrap();
    let holder = kv.lock("lock", LONG_TTL).await.unwrap();
    let mut waiter = Box::pin(kv.lock("lock", SHORT_TTL));
    until("a waiter in the queue", async || {
        let is_queued = queued().await == 2;
        assert!(is_queued || (&mut waiter).now_or_never().is_none());
        is_queued
    })
    .await;
    // Block the runtime, in case the renewals have already started.
    test_support::wait_for("the waiter's lease to expire", || {
        cluster.run_client(&["get", "--prefix", "lock/", "--count"]).stdout == b"1\n"
    });
    holder.unlock().await.unwrap();
    let successor = within(waiter).await.unwrap();
    assert_eq!(kv.elected("lock").await.unwrap().unwrap().key, successor.key());
}

#[tokio::test]
async fn restore_ends_every_handle() {
    let mut cluster = Cluster::started(1);
    connect(&cluster).await;
    let kv = Client::new(Options::new([cluster.client_address(1)])).kv();
    let mut watch = kv.watch(Keys::one("k")).await.unwrap();
    let mut mirror = kv.mirror(Keys::one("k")).await.unwrap();
    let lease = kv.lease(SHORT_TTL).await.unwrap();
    let holder = kv.lock("lock", LONG_TTL).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "lock", SHORT_TTL).await;

    assert!(cluster.run_client(&["backup", "saved"]).status.success());
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    std::fs::write(cluster.config(), cluster.yaml("restored", "")).unwrap();
    let restored = cluster.run_server(&["restore", "saved", "--id", "1"]);
    assert!(restored.status.success(), "{restored:?}");
    cluster.start(1);

    let (events, changed) = tokio::join!(within(watch.next()), within(mirror.changed()));
    for error in [
        events.unwrap_err(),
        changed.unwrap_err(),
        within(lease.ended()).await,
        within(holder.keep_alive().loss()).await,
        within(waiter).await.unwrap_err(),
    ] {
        assert_matches!(&error, StoreError::Failed(failed) if failed.reasons.are_other_cluster());
    }
}

#[tokio::test]
async fn new_cluster_with_the_same_name_ends_a_watch() {
    let mut cluster = Cluster::started(1);
    cluster.put("k", b"").await;
    let kv = Client::new(Options::new([cluster.client_address(1)])).kv();
    let mut watch = kv.watch(Keys::one("k")).await.unwrap();
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    cluster.start(1);
    let error = within(watch.next()).await.unwrap_err();
    assert_matches!(&error, StoreError::Failed(failed) if failed.reasons.have_cause(FaultCause::OtherId));
}

#[tokio::test]
async fn only_the_current_leader_can_proclaim() {
    let cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let leader = kv.campaign("election", "old", LONG_TTL).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "election", LONG_TTL).await;
    leader.proclaim("new").await.unwrap();
    let elected = kv.elected("election").await.unwrap().unwrap();
    assert_eq!((elected.value, elected.lease), ("new".into(), Some(leader.keep_alive().id())));

    kv.delete_keys(Keys::prefix("election/")).await.unwrap();
    assert_eq!(leader.proclaim("stale").await, Err(StoreError::LockRevoked));
    assert_eq!(within(waiter).await.unwrap_err(), StoreError::LeaseLost);
    assert_eq!(kv.elected("election").await, Ok(None));
}
