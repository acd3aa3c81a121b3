//! A running node finds and replaces its corrupt files, so that it can start again.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use test_support::{Cluster, until, wait_for};

const REPAIRED: &str = "repaired all corrupt files";

/// The last file in a subdirectory with this extension.
fn newest(cluster: &Cluster, dir: &str, extension: &str) -> PathBuf {
    let entries = fs::read_dir(cluster.data_dir(1).join(dir)).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|found| found == extension)).max().unwrap()
}

fn flip(path: &Path, offset: u64) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 1], offset).unwrap();
    file.sync_data().unwrap();
}

/// Flips a bit in the last copy of this text in the newest WAL segment.
fn flip_in_wal(cluster: &Cluster, text: &[u8]) {
    let path = newest(cluster, "wal", "log");
    let offset = fs::read(&path).unwrap().windows(text.len()).rposition(|found| found == text);
    flip(&path, offset.unwrap() as u64);
}

/// Waits until the WAL has the trailer of its last write, which contains this text.
pub(crate) fn wait_for_trailer(cluster: &Cluster, text: &[u8]) {
    let path = newest(cluster, "wal", "log");
    let has_text = |sector: &[u8]| sector.windows(text.len()).any(|found| found == text);
    // The trailer is the only frame with a payload of one byte.
    let is_trailer = |block: &[u8]| block.starts_with(&[1, 0, 0, 0]);
    let last_frame = |block: &[u8]| u64::from_le_bytes(block[8..16].try_into().unwrap());
    wait_for("the trailer of the last write", || {
        let bytes = fs::read(&path).unwrap();
        let write = bytes.chunks(512).find(|sector| has_text(sector));
        let trailer = bytes.chunks(4096).find(|block| is_trailer(block));
        trailer.map(last_frame) == write.map(last_frame)
    });
}

/// A single node has no other copy of its data.
#[tokio::test]
async fn a_node_repairs_each_kind_of_file() {
    let mut cluster = Cluster::with(1, "  scrub_interval: 100ms");
    let faults: [fn(&Cluster); 4] = [
        // This repair takes the first snapshot.
        |cluster| flip_in_wal(cluster, b"the value"),
        |cluster| flip(&newest(cluster, "snapshots", "snap"), 150),
        |cluster| fs::remove_dir_all(cluster.data_dir(1).join("snapshots")).unwrap(),
        |cluster| fs::remove_file(cluster.data_dir(1).join("IDENTITY")).unwrap(),
    ];
    cluster.start(1);
    cluster.put("key", b"the value").await;
    for fault in faults {
        fault(&cluster);
        cluster.wait_for_log(1, REPAIRED);
        assert_eq!(cluster.log(1).matches("disk fault").count(), 1);
        cluster.kill(1);
        cluster.clear_log(1);
        cluster.start(1);
        assert_eq!(cluster.get("key").await.unwrap(), b"the value");
        assert!(!cluster.log(1).contains("is a copy"));
    }
}

#[tokio::test]
async fn a_failed_repair_is_pending_until_a_retry_succeeds() {
    let mut cluster = Cluster::with(3, "  scrub_interval: 100ms");
    cluster.start_all();
    cluster.put("key", b"the value").await;
    for id in [1, 2] {
        until("the write", async || cluster.status(id).await.keys == 1).await;
    }
    let obstacle = cluster.data_dir(1).join("IDENTITY.tmp");
    fs::create_dir(&obstacle).unwrap();
    let [own, other] = [1, 2].map(|id| cluster.data_dir(id).join("IDENTITY"));
    fs::copy(other, own).unwrap();
    cluster.wait_for_log(1, "disk fault");
    cluster.put("key", b"another value").await;
    cluster.wait_for_log(1, "could not replace IDENTITY");
    assert!(!cluster.log(1).contains(REPAIRED));

    fs::remove_dir(obstacle).unwrap();
    cluster.wait_for_log(1, REPAIRED);
    assert_eq!(cluster.log(1).matches("disk fault").count(), 1);
    cluster.kill(1);
    cluster.start(1);
    until("the restart", async || cluster.status(1).await.keys == 1).await;
}

#[tokio::test]
async fn a_corrupt_last_write_prevents_startup() {
    for is_graceful in [true, false] {
        let mut cluster = Cluster::started(1);
        cluster.put("key", b"the value").await;
        if is_graceful {
            cluster.stop(1);
        } else {
            wait_for_trailer(&cluster, b"the value");
            cluster.kill(1);
        }
        flip_in_wal(&cluster, b"the value");
        cluster.start(1);
        assert!(!cluster.ended(1).await.success());
        assert!(cluster.log(1).contains("is corrupt"), "{}", cluster.log(1));
    }
}

/// From the second, each repair waits for its backoff. A restart in the meantime would fail.
#[tokio::test]
async fn a_planned_restart_waits_for_the_repair() {
    let mut cluster = Cluster::with(3, "  scrub_interval: 100ms");
    cluster.start_all();
    cluster.put("key", b"the value").await;
    until("the write", async || cluster.status(1).await.keys == 1).await;
    let count = |cluster: &Cluster, text| cluster.log(1).matches(text).count();
    for is_graceful in [true, false] {
        for round in 1..=3 {
            wait_for("the earlier repairs", || count(&cluster, REPAIRED) == round - 1);
            if is_graceful && round == 1 {
                // The repair takes the first snapshot.
                flip(&newest(&cluster, "wal", "log"), 20);
            } else {
                flip(&newest(&cluster, "snapshots", "snap"), 150);
            }
            wait_for("the finding", || count(&cluster, "disk fault") == round);
        }
        if is_graceful {
            cluster.stop(1);
        } else {
            assert!(cluster.run_client(&["health", "--can-stop", "1"]).status.success());
            cluster.kill(1);
        }
        cluster.clear_log(1);
        cluster.start(1);
        until("the restart", async || cluster.status(1).await.keys == 1).await;
    }
}
