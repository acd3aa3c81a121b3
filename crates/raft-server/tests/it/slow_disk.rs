//! Real processes with slow disks: every fsync on one node takes longer than an election timeout.
//! These tests are skipped with a message if strace is missing or not permitted.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStderr, Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use raft_api::pb;
use test_support::{Cluster, installed, skip, until};

use crate::http::await_response;

/// Delays every fsync of a running process until dropped.
struct SlowDisk {
    tracer: Child,
    /// The error output of strace. strace would exit if the pipe were closed.
    _stderr: BufReader<ChildStderr>,
}

impl SlowDisk {
    fn of(cluster: &Cluster, id: u64) -> Option<Self> {
        Self::with(cluster, id, &["-e", "inject=fdatasync,fsync:delay_enter=900000"])
    }

    /// Stalls only fsyncs of the snapshot directory.
    fn for_snapshots(cluster: &Cluster, id: u64) -> Option<Self> {
        let path = cluster.data_dir(id).join("snapshots");
        let injection = "inject=fdatasync,fsync:delay_enter=600000000";
        Self::with(cluster, id, &["-P", path.to_str().unwrap(), "-e", injection])
    }

    fn with(cluster: &Cluster, id: u64, injection: &[&str]) -> Option<Self> {
        let mut command = Command::new(installed("strace")?);
        command.args(["-f", "-o", "/dev/null", "-e", "trace=fdatasync,fsync"]).args(injection);
        command.arg("-p").arg(cluster.pid(id).to_string());
        #[expect(clippy::zombie_processes, reason = "dropping the result waits for it")]
        let mut child = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stderr = BufReader::new(child.stderr.take()?);
        let mut line = String::new();
        stderr.read_line(&mut line).unwrap();
        let tracer = Self { tracer: child, _stderr: stderr };
        if !line.contains("attached") {
            skip(format_args!("strace cannot attach: {line}"));
            return None;
        }
        Some(tracer)
    }
}

impl Drop for SlowDisk {
    fn drop(&mut self) {
        // strace detaches from the process only on request.
        let pid = Pid::from_raw(self.tracer.id().try_into().unwrap());
        kill(pid, Signal::SIGTERM).unwrap_or_default();
        drop(self.tracer.wait());
    }
}

/// A leader with a stalled disk transfers its leadership before clients notice a long delay. The
/// other nodes do not elect it while the disk is slow. When the disk is fast again, the node can
/// become leader again.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn stalled_disk_transfers_leadership() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("before", b"value").await;
    let slow = cluster.leader().await;
    let Some(stall) = SlowDisk::of(&cluster, slow) else { return };
    until("another leader", async || {
        cluster.put("meanwhile", b"value").await;
        cluster.leader().await != slow
    })
    .await;
    let stalled =
        cluster.log(slow).contains("the disk has stalled: another node should become leader");
    assert!(stalled, "{}", cluster.log(slow));

    // The other nodes continue, even when their leader chooses a transfer target itself.
    for round in 0..5 {
        cluster.put(&format!("round {round}"), b"value").await;
        let leader = cluster.leader().await;
        assert_ne!(leader, slow);
        until("the disk to be reported slow", async || cluster.status(slow).await.disk_slow).await;
        let mut management = cluster.management(leader).await;
        let request = pb::TransferLeadershipRequest::default();
        management.transfer_leadership(request).await.unwrap();
    }
    assert_ne!(cluster.leader().await, slow);

    drop(stall);
    until("the disk to be reported healthy", async || {
        cluster.put("after", b"value").await;
        !cluster.status(slow).await.disk_slow
    })
    .await;
    until("the node to lead again", async || {
        let leader = cluster.leader().await;
        let request = pb::TransferLeadershipRequest { to: slow };
        drop(cluster.management(leader).await.transfer_leadership(request).await);
        cluster.leader().await == slow
    })
    .await;
    for round in 0..5 {
        assert!(cluster.get(&format!("round {round}")).await.is_some());
    }
}

/// Without snapshots, the leader cannot compact its log. The log would soon fill the leader's
/// memory, and delay all writes.
#[tokio::test]
async fn stalled_snapshots_are_reported_and_transfer_leadership() {
    let mut cluster = Cluster::with(3, "raft: {snapshot: {entries: 20}}\n");
    cluster.start_all();
    cluster.put("before", b"value").await;
    let slow = cluster.leader().await;
    let Some(stall) = SlowDisk::for_snapshots(&cluster, slow) else { return };
    for _ in 0..50 {
        cluster.put("meanwhile", b"value").await;
    }
    await_response(&cluster, slow, "/readyz", 503, "the disk has stalled").await;
    until("another leader", async || cluster.leader().await != slow).await;
    cluster.wait_for_log(slow, "the snapshot disk has not finished a write in 5 s");

    drop(stall);
    await_response(&cluster, slow, "/readyz", 200, "ok").await;
}
