//! The client library's `Kv` handle, against in-process clusters.

use std::assert_matches;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, TryStreamExt as _};
use raft_api::etcd::CompactionRequest;
use raft_api::etcd::kv_client::KvClient;
use raft_server::KvStore;
use raft_server::client::{Event, Keys, Op, StoreError, Txn, connect};
use raft_server::testing::Cluster;
use test_support::{admit, within};
use tokio::time::timeout;

const SHORT: Duration = Duration::from_millis(300);
const TTL: Duration = Duration::from_mins(1);

#[tokio::test]
async fn invalid_address_fails_immediately_with_a_readable_error() {
    let rejected = async |endpoints: &[&str]| {
        let connecting = connect(endpoints.iter().copied());
        let error = futures_util::FutureExt::now_or_never(connecting).unwrap().unwrap_err();
        format!("{:?}", StoreError::from(error))
    };
    assert_eq!(rejected(&[]).await, "the list of addresses is empty");
    assert_eq!(
        rejected(&["127.0.0.1:1", "http://a:7"]).await,
        "`http://a:7` is not an address: write it without `http://`"
    );
}

#[tokio::test]
async fn concurrent_updates_lose_nothing_when_the_leader_dies() {
    admit();
    let cluster = Cluster::<KvStore>::start(3).await.unwrap();
    let kv = cluster.kv();
    let number = |text: &[u8]| str::from_utf8(text).unwrap().parse::<u64>().unwrap();
    let add = || kv.update("n", |old| Some((old.map_or(0, number) + 1).to_string()));
    let kill = async {
        add().await.unwrap();
        cluster.kill_leader().await
    };
    let (added, killed) = tokio::join!(try_join_all((0..20).map(|_| add())), kill);
    added.unwrap();
    assert_eq!(kv.get("n").await.unwrap().unwrap(), "21");

    let revision = async || kv.read(Keys::all()).await.unwrap().revision;
    let before = revision().await;
    kv.update("n", |old| old.map(<[u8]>::to_vec)).await.unwrap();
    assert_eq!(revision().await, before, "an unchanged value is not written");
    assert_eq!(kv.update("n", |_| None::<&str>).await, Ok(None));
    assert_eq!(kv.delete(String::from("n")).await, Ok(false));
    cluster.restart(killed).await.unwrap();
    cluster.assert_equal_states().await;
}

#[tokio::test]
async fn each_call_has_its_own_deadline_and_consistency() {
    admit();
    let cluster = Cluster::<KvStore>::start(3).await.unwrap();
    let kv = cluster.kv();
    kv.put("k", b"v").within(Duration::MAX).await.unwrap();
    let unsent = kv.put("k", "w").within(Duration::ZERO).await;
    assert_matches!(unsent, Err(StoreError::Failed(_)));
    cluster.assert_equal_states().await;
    cluster.kill(1).await;
    cluster.kill(2).await;

    let started_at = Instant::now();
    assert!(kv.get("k").within(SHORT).await.unwrap_err().is_transient());
    assert!(kv.txn(Txn::new().then(Op::put("k", "w"))).within(SHORT).await.is_err());
    assert!(kv.scan("k").within(SHORT).next().await.is_err());
    assert!(started_at.elapsed() < kv.client().options().operation_timeout);
    assert_eq!(kv.get("k").stale().await.unwrap().unwrap(), "v");
    assert_eq!(kv.read(Keys::all()).stale().await.unwrap().count, 1);
    assert_eq!(kv.scan("k").stale().count().await, 1);
}

#[tokio::test]
async fn scan_returns_all_pages_at_one_revision() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let kv = cluster.kv();
    let keys: Vec<String> = (0..1200).map(|n| format!("jobs/{n:04}")).collect();
    for keys in keys.chunks(100) {
        kv.txn(keys.iter().fold(Txn::new(), |txn, key| txn.then(Op::put(key, "")))).await.unwrap();
    }
    kv.put("jobs0", "").await.unwrap();
    let mut scan = kv.scan("jobs/");
    assert_eq!(scan.next().await.unwrap().unwrap().key, keys[0]);
    kv.delete("jobs/1199").await.unwrap();
    let rest: Vec<_> = scan.map_ok(|pair| pair.key).try_collect().await.unwrap();
    assert_eq!(rest, keys[1..]);
    let results: Vec<_> = kv.scan("").collect().await;
    assert_matches!(results[..], [Err(StoreError::Invalid(_))], "{results:?}");
}

#[tokio::test]
async fn watch_continues_a_scan_without_a_gap() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let kv = cluster.kv();
    kv.put("jobs/before", "").await.unwrap();
    for (prefix, scanned) in [("jobs/", 1), ("none/", 0)] {
        let mut scan = kv.scan(prefix);
        let revision = scan.revision().await.unwrap();
        let between = format!("{prefix}between");
        kv.put(&between, "").await.unwrap();
        assert_eq!(scan.by_ref().count().await, scanned);
        assert_eq!(scan.revision().await, Ok(revision));
        let mut watch = kv.watch_from(Keys::prefix(prefix), revision + 1).await.unwrap();
        assert_eq!(watch.next().await.unwrap()[0].key(), &between);
    }
    let mut rejected = kv.scan("");
    assert!(rejected.next().await.is_err() && rejected.revision().await.is_err());
}

#[tokio::test]
async fn handle_counts_deletes_and_manages_leases() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let kv = cluster.kv();
    assert_eq!((kv.append("k/1", "ab").await, kv.append("k/1", "c").await), (Ok(2), Ok(3)));
    let lease = kv.grant(TTL).await.unwrap().id;
    kv.put_with_lease("k/2", "", lease).await.unwrap();
    assert_eq!(kv.leases().await, Ok(vec![lease]));
    assert_eq!(kv.lease_status(lease).await.unwrap().keys, ["k/2"]);
    assert_eq!(kv.renew(lease).await.unwrap().ttl, TTL);
    assert_eq!(kv.keep_alive(lease).await.unwrap().id(), lease);
    assert_eq!(kv.count(Keys::prefix("k/")).await, Ok(2));
    assert_eq!(kv.read_pages(Keys::all()).next().await.unwrap().unwrap().pairs.len(), 2);
    assert_eq!(kv.delete_keys(Keys::prefix("k/")).await, Ok(2));
    kv.revoke(lease).await.unwrap();
    assert_eq!(kv.renew(lease).await, Err(StoreError::LeaseNotFound));
}

/// The timeout for creating a watch or lease must not limit its lifetime.
#[tokio::test]
async fn watch_and_lease_outlast_their_call_and_an_outage() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let options = cluster.raw_client().options().clone();
    let options = raft_server::client::Options {
        operation_timeout: SHORT,
        backoff_max: Duration::MAX,
        ..options
    };
    let kv = cluster.kv();
    let hasty = raft_server::client::Client::new(options).kv();
    let limit = Duration::from_secs(3);
    let mut watch = hasty.watch(Keys::one("up")).within(limit).await.unwrap();
    cluster.kill(1).await;
    assert!(timeout(3 * SHORT, watch.next()).await.is_err());
    cluster.restart(1).await.unwrap();

    let lease = kv.lease(limit).within(limit).await.unwrap();
    kv.put_with_lease("up", "yes", lease.id()).await.unwrap();
    assert_matches!(within(watch.next()).await.unwrap()[..], [Event::Put(_)]);
    assert!(timeout(2 * limit, lease.lost()).await.is_err());
    kv.revoke(lease.id()).await.unwrap();
    assert_matches!(watch.next().await.unwrap()[..], [Event::Delete { .. }]);
}

#[tokio::test]
async fn mirror_reads_again_after_a_compaction() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let kv = cluster.kv();
    kv.put("c/old", "1").await.unwrap();
    let mut mirror = kv.mirror(Keys::prefix("c/")).await.unwrap();
    assert_eq!(mirror.get("c/old").unwrap(), "1");
    cluster.restart(1).await.unwrap();
    kv.delete("c/old").await.unwrap();
    let revision = kv.txn(Txn::new().then(Op::put("c/new", "2"))).await.unwrap().revision;
    let address = format!("http://{}", kv.client().options().endpoints[0]);
    let mut etcd = KvClient::connect(address).await.unwrap();
    etcd.compact(CompactionRequest { revision, physical: true }).await.unwrap();

    mirror.changed().await.unwrap();
    assert_eq!(mirror.iter().collect::<Vec<_>>(), [(&"c/new".into(), &"2".into())]);
    kv.delete("c/new").await.unwrap();
    mirror.changed().await.unwrap();
    assert_eq!(mirror.iter().len(), 0);
}

#[tokio::test]
async fn lock_waiter_times_out_and_leaves_the_queue() {
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    let kv = cluster.kv();
    let first = kv.campaign("l", "first", TTL).await.unwrap();
    assert_eq!(kv.lock("l", TTL).within(SHORT).await.unwrap_err(), StoreError::LockTimeout);
    assert_eq!(kv.elected("l").await.unwrap().unwrap().value, "first");
    let token = first.token();
    first.unlock().await.unwrap();
    assert!(kv.lock("l", TTL).within(TTL / 2).await.unwrap().token() > token);
}
