//! A node whose state has diverged logs this and exits. The other nodes continue, and the node
//! rejoins when it is restarted.

use std::sync::Arc;

use raft_core::{Compact, Persist};
use raft_replica::{Disk, Identity, RealDisk, SnapshotStore, Wal};
use test_support::{Cluster, until};

#[tokio::test]
async fn a_diverged_node_exits_without_another_write_and_rejoins() {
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

    let status = cluster.ended(victim).await;
    assert_eq!(status.code(), Some(1), "{}", cluster.log(victim));
    let log = cluster.log(victim);
    let error =
        log.lines().find(|line| line.contains("the replicated state has diverged")).unwrap();
    assert!(error.ends_with("; exiting cause=diverged"), "{error}");

    cluster.kill(victim);
    cluster.put("after", b"value").await;
    cluster.start(victim);
    until("the node to catch up", async || cluster.status(victim).await.keys == 11).await;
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
            raft_kv::Store::default().image(raft_kv::WINDOW_BYTES).write_to(payload)
        })
        .unwrap();
    let compact = Some(Compact { snapshot, first_kept: last.index.next() });
    wal.run(vec![Persist { seq: 1, compact, ..Persist::default() }]).unwrap();
}
