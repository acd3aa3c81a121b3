//! The server as a drop-in replacement for etcd: with etcd's flags, with `etcdctl`, and compared
//! with a real etcd.

mod comparison;
mod etcdctl;
mod flags;
mod incomplete_imports;
mod installers;
mod json;
mod lost_data;
mod members;
mod moves;
mod readmission;
mod rehearsal;
mod requests;
mod runbooks;
mod snapshots;
mod tls;

use std::path::Path;
use std::process::{Command, Stdio};

use raft_api::etcd::RangeRequest;
use raft_api::etcd::kv_client::KvClient;
use test_support::{Cluster, connect, installed, until};

fn raft_server() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_raft-server"))
}

/// Returns a member's command, without the bootstrap flags. The member is named `m` followed by its
/// ID.
fn restarted_member(binary: &Path, cluster: &Cluster, id: u64) -> Command {
    let mut command = Command::new(binary);
    command.stdin(Stdio::null()).stdout(Stdio::null());
    command.args(["--name", &format!("m{id}"), "--data-dir"]).arg(cluster.data_dir(id));
    command.arg(format!("--listen-peer-urls=http://{}", cluster.peer_address(id)));
    for flag in ["listen", "advertise"] {
        command.arg(format!("--{flag}-client-urls=http://{}", cluster.client_address(id)));
    }
    command.args(["--heartbeat-interval=50", "--election-timeout=500"]);
    command
}

/// Returns the command of a member of a new cluster.
fn member(binary: &Path, cluster: &Cluster, id: u64) -> Command {
    let all = cluster.ids().map(|id| format!("m{id}=http://{}", cluster.peer_address(id)));
    let mut command = restarted_member(binary, cluster, id);
    command.arg(format!("--initial-cluster={}", all.collect::<Vec<_>>().join(",")));
    command.arg(format!("--initial-advertise-peer-urls=http://{}", cluster.peer_address(id)));
    command
}

/// Starts a new cluster of this server or of etcd, and waits until all members serve reads.
async fn start(binary: &Path, size: usize, more: &[&str]) -> Cluster {
    let mut cluster = Cluster::new(size);
    for id in cluster.ids() {
        let mut command = member(binary, &cluster, id);
        command.args(more);
        cluster.run(id, command);
    }
    for id in cluster.ids() {
        let kv = KvClient::new(connect(&cluster.client_address(id)).await);
        let read = RangeRequest { key: "a".into(), ..RangeRequest::default() };
        until("a read", async || kv.clone().range(read.clone()).await.is_ok()).await;
    }
    cluster
}
