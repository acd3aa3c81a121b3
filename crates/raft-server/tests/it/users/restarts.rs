//! A restarted node allows nothing that it denied before, even without a leader.

use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb;
use raft_sdk::{Client, Options};
use tokio::time::timeout;

use super::*;

const SETTINGS: &str = "auth: {bcrypt_cost: 4}\n";

/// A call counts as blocked if it has no response after this time. A node gives up looking for a
/// leader much earlier.
const WAITING: Duration = Duration::from_millis(2500);

/// Starts three nodes with a key. Returns a client at node 1.
async fn with_secret() -> (Cluster, Caller) {
    let mut cluster = Cluster::with(3, SETTINGS);
    cluster.start_all();
    cluster.put("web/secret", b"value").await;
    let anonymous = Caller::at(&cluster, 1).await;
    (cluster, anonymous)
}

/// A backup makes the node write a snapshot.
async fn take_snapshot(cluster: &Cluster, admin: &Caller) {
    let chunks = admin.start_call::<()>("/raft.v1.ClusterRpc/Backup", (), false).await.unwrap();
    chunks.for_each(async |chunk| chunk.unwrap()).await;
    until("a snapshot", async || cluster.status(1).await.snapshot_index > 0).await;
    // Once a later entry is durable, the log's record of the snapshot is durable too.
    admin.put("later").await.unwrap();
    let last = cluster.status(1).await.last_index;
    until("the disk", async || last <= cluster.status(1).await.durable_index).await;
}

/// Returns a client with root's token.
async fn enable(anonymous: &Caller) -> Caller {
    anonymous.add_user("root").await;
    anonymous.call("Auth/AuthEnable", ()).await.unwrap();
    anonymous.log_in("root", PASSWORD).await.unwrap()
}

async fn restart_alone(cluster: &mut Cluster) -> Caller {
    cluster.ids().for_each(|id| cluster.kill(id));
    cluster.start(1);
    Caller::at(cluster, 1).await
}

async fn read_stale(caller: &Caller) -> Result<(), Code> {
    let consistency = pb::Consistency::Stale.into();
    caller.call("/raft.v1.Kv/Get", pb::GetRequest { key: "web/secret".into(), consistency }).await
}

async fn waits<T>(call: impl Future<Output = T>) -> bool {
    timeout(WAITING, call).await.is_err()
}

#[tokio::test]
async fn node_does_not_forget_that_authentication_is_enabled() {
    let (mut cluster, anonymous) = with_secret().await;
    take_snapshot(&cluster, &anonymous).await;
    enable(&anonymous).await;
    assert_eq!(read_stale(&anonymous).await, Err(Code::Unauthenticated));

    let anonymous = restart_alone(&mut cluster).await;
    let others =
        ["Cluster/MemberList", "Maintenance/Defragment", "/raft.v1.ClusterRpc/SetStopNotice"];
    let others = join_all(others.map(|method| waits(anonymous.call(method, ()))));
    assert_eq!(tokio::join!(waits(read_stale(&anonymous)), others), (true, vec![true; 3]));
    // The native client learns the reason.
    let options = Options {
        operation_timeout: WAITING,
        attempt_timeout: WAITING,
        ..Options::new([cluster.client_address(1)])
    };
    let library = Client::new(options).kv();
    until("the reason", async || {
        let error = library.get("web/secret").stale().await.unwrap_err();
        format!("{error:?}").contains("no leader")
    })
    .await;
    // Monitoring needs no user.
    cluster.status(1).await;
    cluster.start(2);
    assert_eq!(read_stale(&anonymous).await, Err(Code::Unauthenticated));
}

#[tokio::test]
async fn node_does_not_forget_the_deletion_of_a_user() {
    let (mut cluster, anonymous) = with_secret().await;
    let root = enable(&anonymous).await;
    root.add_user("web").await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    take_snapshot(&cluster, &root).await;
    root.call("Auth/UserDelete", "web".to_owned()).await.unwrap();

    let anonymous = restart_alone(&mut cluster).await;
    let web = web.moved(&cluster, 1).await;
    let calls = tokio::join!(waits(anonymous.log_in("web", PASSWORD)), waits(read_stale(&web)));
    assert_eq!(calls, (true, true));
}

#[tokio::test]
async fn node_whose_snapshot_has_the_latest_users_serves_stale_reads_without_a_leader() {
    for has_users in [false, true] {
        let (mut cluster, anonymous) = with_secret().await;
        let admin = if has_users { enable(&anonymous).await } else { anonymous };
        take_snapshot(&cluster, &admin).await;
        restart_alone(&mut cluster).await;
        assert_eq!(read_stale(&admin.moved(&cluster, 1).await).await, Ok(()));
    }
}
