//! Read-modify-writes through the client library: leases, limits, contention and cancellation.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::try_join_all;
use raft_sdk::internal::commands;
use raft_server::client::{
    Bytes, Call, Client, FailedKind, Keys, Kv, LeaseId, Options, StoreError,
};
use test_support::{Cluster, Permit};

const LONG: Duration = Duration::from_mins(2);

/// A new client, whose attempts do not time out on a busy machine.
fn connect(cluster: &Cluster) -> Kv {
    let options = Options::new([cluster.client_address(1)]);
    Client::new(Options { operation_timeout: LONG, attempt_timeout: LONG, ..options }).kv()
}

/// Starts a node from the snapshot in a golden directory. It keeps its state machine version.
fn restored(name: &str) -> Cluster {
    let mut cluster = Cluster::new(1);
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../raft-replica/tests/golden/kv");
    let mut snapshots = fs::read_dir(golden.join(name).join("snapshots")).unwrap();
    let mut restore = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    restore.arg("restore").arg(snapshots.next().unwrap().unwrap().path());
    let done = restore.args(["--id", "1", "--config"]).arg(cluster.config()).output().unwrap();
    assert!(done.status.success(), "{done:?}");
    cluster.start_all();
    cluster
}

fn increment(kv: &Kv) -> Call<'static, Option<Bytes>> {
    let number = |text: &[u8]| str::from_utf8(text).unwrap().parse::<u64>().unwrap();
    kv.update("n", move |old| Some((old.map_or(0, number) + 1).to_string()))
}

async fn lease_of(kv: &Kv, key: &str) -> Option<LeaseId> {
    kv.read(Keys::one(key)).await.unwrap().pairs[0].lease
}

#[tokio::test]
async fn update_keeps_the_lease_before_the_upgrade_and_cas_and_append_after_it() {
    for name in ["level4-rules2", "level4-rules3"] {
        let cluster = restored(name);
        let kv = connect(&cluster);
        let lease = kv.grant(LONG).await.unwrap().id;
        kv.put_with_lease("n", "1", lease).await.unwrap();
        increment(&kv).await.unwrap();
        assert_eq!(lease_of(&kv, "n").await, Some(lease), "{name}");

        let upgraded = kv.client().upgrade(LONG).await.unwrap();
        assert!(upgraded.machine_version_before < upgraded.machine_version, "{upgraded:?}");
        kv.append("n", "0").await.unwrap();
        commands::cas(kv.client(), "n".into(), Some("20".into()), Some("30".into())).await.unwrap();
        assert_eq!(increment(&kv).await, Ok(Some("31".into())));
        kv.revoke(lease).await.unwrap();
        assert_eq!(kv.get("n").await, Ok(None), "{name}");
    }
}

#[tokio::test]
async fn update_works_without_transactions() {
    let cluster = restored("level3-rules1");
    let kv = connect(&cluster);
    assert_eq!(kv.count(Keys::all()).await, Err(StoreError::NotUpgraded));
    for expected in ["1", "2", "3"] {
        assert_eq!(increment(&kv).await, Ok(Some(expected.into())));
    }
}

#[tokio::test]
async fn update_has_the_size_limits_of_cas() {
    let mut cluster = Cluster::with(1, "raft: {command_max: 4KiB}");
    cluster.start_all();
    let kv = connect(&cluster);
    let key = "k".repeat(2000);
    let lease = kv.grant(LONG).await.unwrap().id;
    kv.put_with_lease(&key, "", lease).await.unwrap();
    kv.update(&key, |_| Some([0; 2000])).await.unwrap();
    assert_eq!(lease_of(&kv, &key).await, Some(lease));
    for (len, kind) in [(2000, FailedKind::TooLarge), (9 << 20, FailedKind::OutOfBounds)] {
        let error = kv.update(&key, |_| Some(vec![1; len])).await.unwrap_err();
        assert_matches!(&error, StoreError::Failed(failed) if failed.kind == kind);
    }
}

/// Without the queue and the backoff, the number is quadratic.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn concurrent_updates_take_a_linear_number_of_entries() {
    const CALLS: usize = 300;
    let _permit = Permit::load();
    let cluster = Cluster::started(1);
    let kv = connect(&cluster);
    let reset = async || commands::delete(kv.client(), "n".into()).await.unwrap().receipt.index;
    for (clients, entries_max) in [(1, CALLS + 10), (10, 6 * CALLS)] {
        let clients: Vec<Kv> = (0..clients).map(|_| connect(&cluster)).collect();
        let before = reset().await;
        try_join_all(clients.iter().cycle().take(CALLS).map(increment)).await.unwrap();
        assert_eq!(kv.get("n").await, Ok(Some(CALLS.to_string().into())));
        let entries = reset().await - before;
        assert!(entries <= entries_max as u64, "{entries} entries for {} clients", clients.len());
    }
}

#[tokio::test]
async fn update_that_leaves_the_queue_has_no_effect() {
    let cluster = Cluster::started(1);
    let kv = connect(&cluster);
    let [mut head, mut cancelled, mut last] = [&kv; 3].map(increment);
    for call in [&mut head, &mut cancelled, &mut last] {
        assert_eq!(call.now_or_never(), None);
    }
    let error = increment(&kv).within(Duration::from_millis(10)).await.unwrap_err();
    assert!(matches!(error, StoreError::Failed(_)) && error.is_transient(), "{error}");
    drop(head);
    drop(cancelled);
    assert_eq!(last.await, Ok(Some("1".into())));
    assert_eq!(kv.get("n").await, Ok(Some("1".into())));
}
