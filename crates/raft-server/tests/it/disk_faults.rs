//! Real processes with disks that fail, fill up, or disappear.
//!
//! Tests are skipped with a message if privileges or tools are missing.

use std::path::{Path, PathBuf};
use std::process::Command;

use prost::Message as _;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use test_support::{Cluster, is_gone, server, until, works};
use tonic::transport::{Channel, Endpoint};

/// A small file system. It is unmounted when this value is dropped.
pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a small file system, or skips the test.
    pub(crate) fn mount(at: &Path, options: &str) -> Option<Self> {
        std::fs::create_dir_all(at).unwrap();
        let mut mount = Command::new("mount");
        works(mount.args(["-t", "tmpfs", "-o", options, "tmpfs"]).arg(at))
            .then(|| Self(at.to_owned()))
    }

    /// Uses up all free space.
    pub(crate) fn fill(&self) {
        use std::io::Write as _;
        let mut ballast = std::fs::File::create(self.ballast()).unwrap();
        for chunk in [64 << 10, 4 << 10, 512, 1] {
            while ballast.write_all(&vec![1; chunk]).is_ok() {}
        }
    }

    pub(crate) fn free(&self) {
        std::fs::remove_file(self.ballast()).unwrap();
    }

    fn ballast(&self) -> PathBuf {
        self.0.join("ballast")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        drop(Command::new("umount").arg("-l").arg(&self.0).status());
    }
}

/// The server command under strace with this fault injection, or `None` if strace does not work
/// here. With `-D`, the server is the test's direct child, so it exits with the test, and strace
/// exits with the server.
fn injected(cluster: &Cluster, id: u64, injection: &str) -> Option<Command> {
    let trace = injection.split(':').next().unwrap();
    let options =
        ["-D", "-f", "-q", "-o", "/dev/null", "-e", &format!("trace={trace}")].map(str::to_owned);
    if !works(Command::new("strace").args(&options).arg("true")) {
        return None;
    }
    let program = server(&cluster.config(), id);
    let mut command = Command::new("strace");
    command.args(&options).args(["-e", &format!("inject={injection}")]);
    command.arg(program.get_program()).args(program.get_args());
    command.stdin(std::process::Stdio::null()).stdout(std::process::Stdio::null());
    Some(command)
}

/// Sends one write to one node.
async fn put(
    cluster: &Cluster,
    id: u64,
    key: &str,
    bytes: usize,
) -> Result<pb::Header, tonic::Status> {
    put_on(&mut cluster.kv(id).await, key, bytes).await
}

/// Sends one write on an existing connection. A node can also exit between two writes, and a new
/// connection would then wait for it.
async fn put_on(
    kv: &mut KvClient<Channel>,
    key: &str,
    bytes: usize,
) -> Result<pb::Header, tonic::Status> {
    let key = key.to_owned().into();
    let value = vec![7; bytes].into();
    let request = pb::PutRequest { key, value, session: None };
    match kv.put(request).await {
        Ok(done) => Ok(done.into_inner().header.unwrap()),
        Err(status) => match status.metadata().get_bin("raft-header-bin") {
            Some(header) => Ok(pb::Header::decode(header.to_bytes().unwrap()).unwrap()),
            None => Err(status),
        },
    }
}

/// Writes until the disk is full. Returns the number of acknowledged writes.
async fn put_until_full(cluster: &Cluster, id: u64, from: u64) -> u64 {
    for number in from.. {
        let header = put(cluster, id, &format!("key {number}"), 10_000).await.unwrap();
        if !header.success {
            assert_eq!(header.refusal(), pb::Refusal::DiskFull, "{header:?}");
            assert!(header.message.contains("is full: nothing was written"), "{header:?}");
            return number;
        }
        assert!(number < 10_000, "the disk never filled up");
    }
    unreachable!("the range is unbounded")
}

/// A node with a full disk rejects only writes. It keeps running, survives a restart, and accepts
/// writes again once space is freed. No acknowledged write is lost.
#[tokio::test]
async fn a_full_disk_rejects_writes_until_there_is_space() {
    let mut cluster = Cluster::new(1);
    let Some(disk) = SmallDisk::mount(&cluster.data_dir(1), "size=32m") else { return };
    cluster.start(1);
    cluster.put("first", b"value").await;
    disk.fill();
    let count = put_until_full(&cluster, 1, 0).await;
    assert!(count > 10, "the preallocated segments were not used: {count}");
    assert_eq!(cluster.status(1).await.disk_space(), pb::DiskSpace::Short);
    assert_eq!(cluster.get("key 0").await.map(|value| value.len()), Some(10_000));
    for _ in 0..5 {
        assert_eq!(put(&cluster, 1, "no", 10).await.unwrap().refusal(), pb::Refusal::DiskFull);
    }

    cluster.kill(1);
    disk.fill();
    cluster.start(1);
    until("a full disk to be noticed again", async || {
        let header = put(&cluster, 1, "perhaps", 10_000).await.unwrap();
        header.refusal() == pb::Refusal::DiskFull
    })
    .await;
    assert_ne!(cluster.status(1).await.disk_space(), pb::DiskSpace::Enough);
    disk.free();
    let pid = cluster.pid(1);
    cluster.put("last", b"value").await;
    let later_keys = (0..100).map(|number| format!("again {number}"));
    for key in later_keys {
        assert!(put(&cluster, 1, &key, 10_000).await.unwrap().success);
    }
    assert_eq!(pid, cluster.pid(1), "the process restarted");
    assert_eq!(cluster.status(1).await.disk_space(), pb::DiskSpace::Enough);
    for number in 0..count {
        assert!(cluster.get(&format!("key {number}")).await.is_some(), "key {number} of {count}");
    }
    assert_eq!(cluster.get("no").await, None);
}

/// Without space for a snapshot, the WAL will fill the disk. The node reports this while it is
/// still accepting writes.
#[tokio::test]
async fn a_snapshot_without_space_is_reported() {
    let mut cluster = Cluster::with(1, "raft: {snapshot: {entries: 400, trailing: 10}}\n");
    let Some(disk) = SmallDisk::mount(&cluster.data_dir(1), "size=64m") else { return };
    cluster.start(1);
    // The state and the log stay below the limits that a full disk implies.
    for number in 0..300 {
        cluster.put(&format!("key {number}"), &[7; 500]).await;
    }
    assert!(!cluster.memory(1).await.snapshot_needs_space);
    disk.fill();
    cluster.wait_for_log(1, "the available disk space has changed");
    let needs_space_after_writes = async || {
        for _ in 0..20 {
            cluster.put("small", b"value").await;
        }
        cluster.memory(1).await.snapshot_needs_space
    };
    until("a snapshot without space", needs_space_after_writes).await;
    assert_eq!(cluster.status(1).await.disk_space(), pb::DiskSpace::Enough);
    disk.free();
    until("a snapshot", async || !needs_space_after_writes().await).await;
    assert_ne!(cluster.status(1).await.snapshot_index, 0);
}

/// A leader with a full disk transfers its leadership. The other nodes continue without it.
/// When there is free space, the node follows again.
#[tokio::test]
async fn full_disk_transfers_leadership() {
    let mut cluster = Cluster::new(3);
    let disks: Vec<_> =
        cluster.ids().map_while(|id| SmallDisk::mount(&cluster.data_dir(id), "size=64m")).collect();
    if disks.len() < 3 {
        return;
    }
    cluster.start_all();
    let full = cluster.leader().await;
    let disk = &disks[usize::try_from(full).unwrap() - 1];
    disk.fill();
    until("another leader", async || {
        for number in 0..20 {
            drop(put(&cluster, full, &format!("early {number}"), 10_000).await);
        }
        cluster.leader().await != full
    })
    .await;
    let pid = cluster.pid(full);
    // These writes need more space than the full disk has.
    for number in 0..300 {
        cluster.put(&format!("key {number}"), &[7; 10_000]).await;
    }
    let has_no_space = async || cluster.status(full).await.disk_space() == pb::DiskSpace::Out;
    until("the log to run out of space", has_no_space).await;
    let leader = cluster.leader().await;
    assert_ne!(leader, full);
    assert_eq!(cluster.status(leader).await.disk_space(), pb::DiskSpace::Enough);
    assert!(
        cluster.log(full).contains("rejecting writes: the disk is full"),
        "{}",
        cluster.log(full)
    );
    disk.free();
    assert_converged(&cluster).await;
    assert_eq!(pid, cluster.pid(full), "the process restarted");
}

/// Waits until all nodes have applied the same entries, and compares their states.
async fn assert_converged(cluster: &Cluster) {
    let replicas = until("all nodes to apply the same entries", async || {
        let mut replicas = Vec::new();
        for id in cluster.ids() {
            let status = cluster.status(id).await;
            replicas.push((status.applied_index, status.state_hash));
        }
        let (first_index, _) = replicas[0];
        if replicas.iter().all(|&(index, _)| index == first_index) {
            Ok(replicas)
        } else {
            Err(replicas)
        }
    })
    .await;
    assert!(replicas.iter().all(|&state| state == replicas[0]), "replicas differ: {replicas:?}");
}

/// After a failed write or sync, the node acknowledges nothing and the process exits. The other
/// nodes continue, and after its restart the node reaches the same state.
#[tokio::test]
async fn a_disk_error_is_fatal_and_acknowledges_nothing() {
    for (call, when, expected) in [
        ("fdatasync", 60, "could not sync"),
        // The write is an append, or on a slow machine the trailer that follows an idle period.
        ("pwrite64", 60, "could not write to the WAL"),
        ("fdatasync", 61, "could not sync"),
    ] {
        let mut cluster = Cluster::new(3);
        let injection = format!("{call}:error=EIO:when={when}");
        let Some(command) = injected(&cluster, 1, &injection) else { return };
        cluster.run(1, command);
        cluster.start(2);
        cluster.start(3);
        cluster.leader().await;
        let mut written = 0;
        while !cluster.log(1).contains("; exiting") {
            put_anywhere(&cluster, &format!("key {written}")).await;
            written += 1;
            assert!(written < 5_000, "{call} never failed:\n{}", cluster.log(1));
        }
        assert_eq!(cluster.ended(1).await.code(), Some(1), "{}", cluster.log(1));
        let log = cluster.log(1);
        assert!(log.contains(expected) && log.contains("Input/output error"), "{call}:\n{log}");
        cluster.start(1);
        for number in 0..written {
            let key = format!("key {number}");
            assert!(cluster.get(&key).await.is_some(), "{key} of {written}, {call}");
        }
        assert_converged(&cluster).await;
    }
}

/// On a single node, acknowledged writes must survive a failed fsync. An unacknowledged write may
/// survive too.
#[tokio::test]
async fn single_node_acknowledges_nothing_after_a_failed_sync() {
    for when in [12, 13, 20] {
        let mut cluster = Cluster::new(1);
        let injection = format!("fdatasync:error=EIO:when={when}+");
        let Some(command) = injected(&cluster, 1, &injection) else { return };
        cluster.run(1, command);
        let mut kv = cluster.kv(1).await;
        let mut acknowledged = 0;
        loop {
            let key = format!("key {acknowledged}");
            match put_on(&mut kv, &key, 10).await {
                Ok(header) if header.success => acknowledged += 1,
                Ok(header) => assert!(!header.success),
                Err(status) => {
                    assert!(is_gone(&status), "{status:?}");
                    break;
                }
            }
            assert!(acknowledged < 1_000, "no fsync failed");
        }
        assert_eq!(cluster.ended(1).await.code(), Some(1), "{}", cluster.log(1));
        cluster.start(1);
        // The read waits until the node has applied all entries.
        assert_eq!(cluster.get("no such key").await, None);
        let keys = cluster.status(1).await.keys;
        assert!((acknowledged..=acknowledged + 1).contains(&keys), "{keys} of {acknowledged}");
    }
}

/// An unreadable file is not reported as corrupt. The error includes its path.
#[tokio::test]
async fn a_read_error_prevents_startup() {
    let mut cluster = Cluster::new(1);
    let Some(_) = injected(&cluster, 1, "pread64:error=EIO:when=1") else { return };
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    cluster.clear_log(1);
    let mut failed = 0;
    // The dynamic loader uses the same system call, so the injected fault hits it first.
    for when in 1..20 {
        let injection = format!("pread64:error=EIO:when={when}");
        let command = injected(&cluster, 1, &injection).expect("strace worked before");
        cluster.run(1, command);
        let status = exited_or_ready(&mut cluster, 1).await;
        let log = cluster.log(1);
        cluster.clear_log(1);
        if status == Some(2) && log.contains("could not read ") {
            assert!(log.contains("Input/output error"), "{log}");
            assert!(!log.contains("is corrupt") && log.contains("hint: the disk failed"), "{log}");
            failed += 1;
        } else if status.is_none() {
            break;
        }
    }
    assert!(failed >= 1, "nothing was read");
    cluster.kill(1);
    cluster.start(1);
    assert_eq!(cluster.get("key").await.as_deref(), Some(&b"value"[..]));
}

/// If the data directory of a running node is deleted, the node notices at the next write and does
/// not acknowledge it.
#[tokio::test]
async fn a_deleted_data_directory_is_fatal() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let mut kv = cluster.kv(1).await;
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    let response = put_on(&mut kv, "other", 10).await;
    assert!(response.as_ref().is_err_and(is_gone), "{response:?}");
    assert_eq!(cluster.ended(1).await.code(), Some(1));
    cluster.wait_for_log(1, "was deleted while it was in use");
}

/// A node does not start from a data directory that it cannot write.
#[test]
fn a_read_only_disk_prevents_startup() {
    let cluster = Cluster::new(1);
    let Some(_disk) = SmallDisk::mount(&cluster.data_dir(1), "size=8m,ro") else { return };
    let output = server(&cluster.config(), 1).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("Read-only file system") && stderr.contains("hint: "), "{stderr}");
}

/// Sets a key through any available node, while nodes stop and start.
async fn put_anywhere(cluster: &Cluster, key: &str) {
    until("a node to accept a put", async || {
        for id in cluster.ids() {
            if try_put(cluster, id, key).await {
                return true;
            }
        }
        false
    })
    .await;
}

/// Sends a write to a node that may be down.
async fn try_put(cluster: &Cluster, id: u64, key: &str) -> bool {
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.client_address(id)));
    let Ok(channel) = endpoint.unwrap().connect().await else { return false };
    let key = key.to_owned().into();
    let value = vec![7; 10].into();
    let request = pb::PutRequest { key, value, session: None };
    let response = KvClient::new(channel).put(request).await;
    response.is_ok_and(|response| response.into_inner().header.unwrap().success)
}

/// Returns the exit code of a node that failed to start, or `None` if it started.
async fn exited_or_ready(cluster: &mut Cluster, id: u64) -> Option<i32> {
    until("the node to exit or to serve", async || {
        cluster.has_ended(id).is_some() || cluster.log(id).contains("ready")
    })
    .await;
    cluster.has_ended(id)?.code()
}
