//! Format version upgrades, with real processes.

use std::sync::atomic::{AtomicU64, Ordering};

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_config::ClusterSpec;
use raft_core::{Incarnation, NodeId};
use raft_kv::messages::LeaseGrantRequest;
use raft_kv::request::{Request, StoreError};
use raft_replica::{FORMAT_VERSION_MAX, Identity, RealDisk};
use test_support::{Cluster, connect, until};

use crate::hostile::{frame, send_frames};

/// Creates three nodes with new data directories at format version 1.
pub(crate) fn bootstrapped_at_format_1() -> Cluster {
    let cluster = Cluster::new(3);
    let config = ClusterSpec::load(&cluster.config()).unwrap();
    for id in cluster.ids() {
        let identity = Identity {
            cluster_name: config.name.clone(),
            cluster: config.cluster_id(),
            node: NodeId(id),
            incarnation: incarnation_of(id),
            bootstrap: config.membership(),
        };
        identity.create(&RealDisk, &cluster.data_dir(id), config.storage.segment_bytes).unwrap();
    }
    cluster
}

/// Waits until every node reports this format version, and returns the cluster ID.
async fn reaches(cluster: &Cluster, format_version: u32) -> u64 {
    let mut ids = Vec::new();
    for id in cluster.ids() {
        until("a node to use the format version", async || {
            let identity = cluster.identity(id).await;
            identity.level == format_version && (identity.cluster_id != 0) == (format_version > 1)
        })
        .await;
        ids.push(cluster.identity(id).await.cluster_id);
    }
    assert!(ids.iter().all(|&id| id == ids[0]), "{ids:x?}");
    ids[0]
}

async fn request_upgrade(cluster: &Cluster, id: u64) -> pb::UpgradeResponse {
    let mut client = ClusterRpcClient::new(connect(&cluster.client_address(id)).await);
    client.upgrade(pb::UpgradeRequest {}).await.unwrap().into_inner()
}

/// Returns the leader's reason for rejecting an upgrade.
async fn upgrade_rejection(cluster: &Cluster) -> String {
    let leader = cluster.leader().await;
    let response = request_upgrade(cluster, leader).await;
    let header = response.header.unwrap();
    assert_eq!((response.level, header.refusal()), (1, pb::Refusal::Invalid), "{header:?}");
    header.message
}

/// Sends a node a command that requires state machine version 2.
async fn grant_at(cluster: &Cluster, id: u64) -> pb::ProposeResponse {
    let data = Request::Grant(LeaseGrantRequest { ttl: 600, id: 1 }).encode();
    let request = pb::ProposeRequest { data, session: None };
    cluster.management(id).await.propose(request).await.unwrap().into_inner()
}

async fn open_session(cluster: &Cluster) -> u64 {
    let mut management = cluster.management(cluster.leader().await).await;
    let response = management.open_session(pb::OpenSessionRequest {}).await.unwrap();
    response.into_inner().session_id
}

/// Sends or retries the first write of a session. Returns whether it was a duplicate.
async fn append_once(cluster: &Cluster, session: u64) -> bool {
    let command = raft_kv::Command::Append { key: "once".into(), data: "x".into() };
    let session = Some(pb::Session { id: session, sequence: 1, first_outstanding: 1 });
    let request = pb::ProposeRequest { data: command.encode(), session };
    let mut management = cluster.management(cluster.leader().await).await;
    let response = management.propose(request).await.unwrap().into_inner();
    assert!(response.success, "{response:?}");
    response.duplicate
}

fn incarnation_of(id: u64) -> Incarnation {
    Incarnation(100 + id)
}

/// A new cluster gets a random ID, which distinguishes it from other clusters with the same name.
#[tokio::test]
async fn a_new_cluster_has_a_unique_id() {
    let mut one = Cluster::new(3);
    let mut two = Cluster::new(1);
    one.start_all();
    two.start_all();
    let id = reaches(&one, FORMAT_VERSION_MAX).await;
    let other = reaches(&two, FORMAT_VERSION_MAX).await;
    assert_ne!(id, other, "they have the same name");
    for id in one.ids() {
        one.kill(id);
    }
    one.start_all();
    assert_eq!(reaches(&one, FORMAT_VERSION_MAX).await, id);
}

/// Requests waiting for the first leader reach it before it has applied the entry that sets the
/// state machine version.
#[tokio::test]
async fn a_new_cluster_never_asks_for_an_upgrade() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let ask = async |id| {
        until("a response from the leader", async || {
            let response = grant_at(&cluster, id).await;
            let refusal = response.refusal();
            assert!(response.success || refusal == pb::Refusal::NotLeader, "{response:?}");
            response.success || response.leader_id != 0
        })
        .await;
    };
    tokio::join!(ask(1), ask(2), ask(3));
    assert_eq!(cluster.identity(cluster.leader().await).await.rules, raft_kv::MACHINE_VERSION_MAX);
}

/// A cluster created by an older version is upgraded on request, while clients are writing. It
/// keeps its data and sessions, and gets a random ID that survives a restart.
#[tokio::test]
async fn an_old_cluster_is_upgraded_under_load() {
    let mut cluster = bootstrapped_at_format_1();
    cluster.start_all();
    assert_eq!(reaches(&cluster, 1).await, 0);
    let old_session = open_session(&cluster).await;
    assert!(old_session < 100, "{old_session} is not the index of an entry");
    assert!(!append_once(&cluster, old_session).await);
    let rejected = grant_at(&cluster, cluster.leader().await).await;
    assert_eq!(rejected.refusal(), pb::Refusal::Invalid);
    assert!(rejected.message.contains(&StoreError::NotUpgraded.to_string()), "{rejected:?}");

    let written = AtomicU64::new(0);
    let load = async {
        loop {
            let number = written.load(Ordering::Relaxed);
            cluster.put(&format!("key {number}"), b"value").await;
            written.store(number + 1, Ordering::Relaxed);
        }
    };
    let upgrade = async {
        until("some writes", async || written.load(Ordering::Relaxed) >= 20).await;
        let leader = cluster.leader().await;
        let follower = cluster.ids().find(|&id| id != leader).unwrap();
        let header = request_upgrade(&cluster, follower).await.header.unwrap();
        assert_eq!((header.refusal(), header.leader_id), (pb::Refusal::NotLeader, leader));
        let response = request_upgrade(&cluster, leader).await;
        assert!(response.header.as_ref().unwrap().success, "{response:?}");
        assert_eq!((response.level_before, response.level), (1, FORMAT_VERSION_MAX));
        assert_eq!((response.rules_before, response.rules), (1, raft_kv::MACHINE_VERSION_MAX));
        assert!(grant_at(&cluster, leader).await.success);
        let before = written.load(Ordering::Relaxed);
        until("more writes", async || before + 20 <= written.load(Ordering::Relaxed)).await;
    };
    tokio::select! {
        () = load => unreachable!("the workload never stops"),
        () = upgrade => (),
    }
    let cluster_id = reaches(&cluster, FORMAT_VERSION_MAX).await;
    let second_upgrade = request_upgrade(&cluster, cluster.leader().await).await;
    assert!(second_upgrade.header.unwrap().success, "upgrading is idempotent");
    assert_eq!(
        (second_upgrade.level_before, second_upgrade.level),
        (FORMAT_VERSION_MAX, FORMAT_VERSION_MAX)
    );

    for id in cluster.ids() {
        cluster.kill(id);
    }
    cluster.start_all();
    assert_eq!(reaches(&cluster, FORMAT_VERSION_MAX).await, cluster_id);
    assert!(append_once(&cluster, old_session).await, "sessions outlive an upgrade");
    let new_session = open_session(&cluster).await;
    assert!(u64::from(u32::MAX) < new_session, "{new_session} can be guessed");
    for number in 0..written.load(Ordering::Relaxed) {
        let value = cluster.get(&format!("key {number}")).await;
        assert_eq!(value.as_deref(), Some(&b"value"[..]), "key {number}");
    }
}

/// A cluster is upgraded only if every member is known to support the new format version.
/// Afterwards, an older node is rejected with a message that says what to do.
#[tokio::test]
async fn an_older_node_is_reported_and_then_rejected() {
    let mut cluster = bootstrapped_at_format_1();
    cluster.start(1);
    cluster.start(2);
    let silent = "n3 has not been heard from, so it may be running an older version";
    assert_eq!(upgrade_rejection(&cluster).await, silent);

    let incarnation = incarnation_of(3).0;
    let first_frame = pb::PeerFrame { from: 3, incarnation, level: 1, ..frame(&cluster) };
    let as_older_version = |to| vec![pb::PeerFrame { to, ..first_frame.clone() }];
    for id in [1, 2] {
        assert_eq!(send_frames(&cluster, id, as_older_version(id)).await.1, None, "it is a member");
    }
    assert_eq!(upgrade_rejection(&cluster).await, "n3 is running an older version");

    cluster.start(3);
    until("the cluster to be upgraded", async || {
        let leader = cluster.leader().await;
        request_upgrade(&cluster, leader).await.header.unwrap().success
    })
    .await;
    reaches(&cluster, FORMAT_VERSION_MAX).await;
    cluster.kill(3);
    let (_, last) = send_frames(&cluster, 1, as_older_version(1)).await;
    let refusal =
        "n3 is running an older version that cannot read this cluster's log: upgrade it first"
            .to_owned();
    assert_eq!(last.map(|last| last.refusal), Some(refusal));
}

/// A restarted node without a leader has not applied its log yet. It still reports its cluster ID,
/// because the other nodes may have lost their data and bootstrapped another cluster with the same
/// name.
#[tokio::test]
async fn a_node_without_a_leader_reports_its_cluster_id() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let id = reaches(&cluster, FORMAT_VERSION_MAX).await;
    for node in cluster.ids() {
        cluster.kill(node);
    }
    cluster.start(1);
    let identity = cluster.identity(1).await;
    assert_eq!(identity.cluster_id, id);
    assert_eq!(cluster.status(1).await.applied_index, 0);
}
