//! Methods that wait for an event make progress even if their future is dropped after every poll.

use futures_util::FutureExt as _;
use raft_api::etcd::CompactionRequest;
use raft_api::etcd::kv_client::KvClient;
use raft_sdk::{Op, Txn};
use test_support::within;

use super::*;

/// Calls a method as a busy `select!` loop would: each future is polled once, and then dropped.
async fn cancelling<T>(mut method: impl AsyncFnMut() -> T) -> T {
    until("a call to complete in its first poll", async || method().now_or_never()).await
}

fn restart_all(cluster: &mut Cluster) {
    for id in cluster.ids() {
        cluster.kill(id);
    }
    cluster.start_all();
}

#[tokio::test]
async fn cancelled_calls_lose_nothing_across_restarts() {
    let mut cluster = Cluster::started(3);
    let kv = connect(&cluster).await;
    let keys = Keys::prefix("k/");
    let mut watch = kv.watch(keys.clone()).await.unwrap();
    let mut mirror = kv.mirror(keys.clone()).await.unwrap();
    let lock = kv.lock("lock", LONG_TTL).await.unwrap();

    for (round, key) in ["k/1", "k/2"].into_iter().enumerate() {
        restart_all(&mut cluster);
        let (put, events, changed) = tokio::join!(
            kv.put(key, ""),
            cancelling(async || watch.next().await),
            cancelling(async || mirror.changed().await),
        );
        put.and(changed).unwrap();
        assert_eq!(events.unwrap().iter().map(raft_sdk::Event::key).collect::<Vec<_>>(), [key]);
        assert_eq!(mirror.iter().len(), round + 1);
    }

    restart_all(&mut cluster);
    let mut pages = kv.read_pages(keys);
    let [mut scan, mut unread_scan] = ["k/"; 2].map(|prefix| kv.scan(prefix));
    let (page, pair, revision) = tokio::join!(
        cancelling(async || pages.next().await),
        cancelling(async || scan.next().await),
        cancelling(async || unread_scan.revision().await),
    );
    assert_eq!(page.unwrap().unwrap().pairs.len(), 2);
    assert_eq!(pair.unwrap().unwrap().key, "k/1");
    assert_eq!(revision, Ok(watch.revision()));

    let lease = lock.keep_alive();
    assert!(!lease.is_lost());
    let (deleted, (), (), loss, end) = tokio::join!(
        kv.delete(lock.key()),
        cancelling(async || lock.lost().await),
        cancelling(async || lease.lost().await),
        cancelling(async || lease.loss().await),
        cancelling(async || lease.ended().await),
    );
    assert_eq!((deleted, loss, end), (Ok(true), StoreError::LockRevoked, StoreError::LockRevoked));
}

#[tokio::test]
async fn cancelled_mirror_rereads_after_a_compaction() {
    let mut cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let mut mirror = kv.mirror(Keys::prefix("k/")).await.unwrap();
    restart_all(&mut cluster);
    kv.put("k/1", "").await.unwrap();
    let revision = kv.txn(Txn::new().then(Op::put("k/2", ""))).await.unwrap().revision;
    let mut etcd = KvClient::new(test_support::connect(&cluster.client_address(1)).await);
    etcd.compact(CompactionRequest { revision, physical: true }).await.unwrap();

    cancelling(async || mirror.changed().await).await.unwrap();
    assert_eq!(mirror.iter().len(), 2);
}

/// The scan is cancelled during leader discovery, which all requests of the client share.
#[tokio::test]
async fn idle_handle_does_not_block_other_requests() {
    let cluster = Cluster::started(1);
    let kv = Client::new(options(&cluster)).kv();
    let mut scan = kv.scan("k/");
    assert!(scan.next().now_or_never().is_none());
    within(kv.put("other", "")).await.unwrap();
    assert_eq!(scan.next().await, Ok(None));
}
