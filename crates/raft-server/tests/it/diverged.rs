//! A node whose state has diverged logs this and exits. The other nodes continue, and the node can
//! rejoin with an empty data directory.

use std::sync::Arc;

use raft_api::pb;
use raft_core::{Compact, Persist};
use raft_replica::{Disk, Identity, RealDisk, SnapshotStore, Wal};
use test_support::{Cluster, Permit, until};

/// Enough writes, across all clients, for the leader to publish its state hash.
const WRITES: u64 = 4_200;
const WRITERS: u64 = 12;

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_diverged_node_exits() {
    let _permit = Permit::load();
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    for number in 0..10 {
        cluster.put(&format!("before {number}"), b"value").await;
    }
    let victim = cluster.ids().find(|&id| id != 1).unwrap();
    let index = cluster.status(cluster.leader().await).await.applied_index;
    until("all to be applied", async || index <= cluster.status(victim).await.applied_index).await;
    cluster.kill(victim);
    forge(&cluster, victim);
    cluster.start(victim);

    write_many(&cluster).await;
    let status = cluster.ended(victim).await;
    assert_eq!(status.code(), Some(1), "{}", cluster.log(victim));
    let log = cluster.log(victim);
    let error =
        log.lines().find(|line| line.contains("the replicated state has diverged")).unwrap();
    assert!(error.contains("after entry 4096, its hash is"), "{error}");
    assert!(error.contains(&format!("set-config --remove {victim}")), "{error}");
    assert!(error.ends_with("; exiting cause=diverged"), "{error}");

    // After a restart, the node finds the published hash in its own log.
    cluster.clear_log(victim);
    cluster.start(victim);
    assert_eq!(cluster.ended(victim).await.code(), Some(1));
    cluster.wait_for_log(victim, "has diverged");
    cluster.kill(victim);
    cluster.put("after", b"value").await;
    assert_eq!(cluster.get("after").await.as_deref(), Some(b"value".as_slice()));
    for id in cluster.ids().filter(|&id| id != victim) {
        assert!(!cluster.log(id).contains("diverged"), "{}", cluster.log(id));
    }
}

/// Gives a stopped node a snapshot that is valid, except that its store is empty.
fn forge(cluster: &Cluster, id: u64) {
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let dir = cluster.data_dir(id);
    let identity = Identity::load(&*disk, &dir).unwrap().unwrap();
    let options = identity.wal_options(1 << 20);
    let (mut wal, recovered, _) = Wal::open(Arc::clone(&disk), &dir, &options).unwrap();
    let last = recovered.entries.last().unwrap().id;
    let mut store = SnapshotStore::open(Arc::clone(&disk), &dir, identity.cluster).unwrap();
    let snapshot = store
        .write(last, &identity.bootstrap, |payload| {
            // The fields are the format, the term and index of the last entry, the state hash, the
            // clock, the time of the last session check, and the number of sessions.
            for number in [1, last.term.0, last.index.0, 0xBAD, 0, 0, 0] {
                payload.write_all(&u64::to_le_bytes(number))?;
            }
            raft_kv::Store::default().image().write_to(payload)
        })
        .unwrap();
    let compact = Some(Compact { snapshot, first_kept: last.index.next() });
    wal.run(vec![Persist { seq: 1, compact, ..Persist::default() }]).unwrap();
}

/// Writes through several concurrent clients.
async fn write_many(cluster: &Cluster) {
    let kv = cluster.kv(cluster.leader().await).await;
    let mut writers = tokio::task::JoinSet::new();
    for writer in 0..WRITERS {
        let mut kv = kv.clone();
        writers.spawn(async move {
            for number in 0..WRITES / WRITERS {
                let key = format!("{writer}/{number}").into();
                let request = pb::PutRequest { key, value: "value".into(), session: None };
                let header = kv.put(request).await.unwrap().into_inner().header.unwrap();
                assert!(header.success, "{header:?}");
            }
        });
    }
    writers.join_all().await;
}
