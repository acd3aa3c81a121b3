//! User changes reach all nodes, even across elections, restarts and snapshots.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::{join, join_all};
use nix::sys::signal::Signal;
use raft_api::pb;
use tokio::time::timeout;

use super::*;

/// A call counts as blocked if it has no response after this time.
const WAITING: Duration = Duration::from_millis(2500);

/// Retries a write during an election.
async fn put_with_retries(caller: &Caller, key: &str) -> Result<(), Code> {
    until("a leader", async || caller.put(key).await != Err(Code::Unavailable)).await;
    caller.put(key).await
}

/// Restores the only node into a new cluster with this name and these settings.
fn restore(cluster: &mut Cluster, backup: &[u8], name: &str, more: &str) {
    cluster.kill(1);
    fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    fs::write(cluster.config(), cluster.yaml(name, more)).unwrap();
    fs::write(cluster.dir.path().join("file"), backup).unwrap();
    let mut restore = std::process::Command::new(env!("CARGO_BIN_EXE_raft-server"));
    restore.args(["restore", "file", "--id=1", "-f=cluster.yaml"]).current_dir(&cluster.dir);
    assert!(restore.output().unwrap().status.success());
    cluster.start(1);
}

/// The follower is paused during each change, so it has the old users when the call arrives.
#[tokio::test]
async fn lagging_node_uses_current_permissions() {
    let (cluster, root) = started(3, "raft: {election_timeout: 2-4s}\n").await;
    let leader = cluster.leader().await;
    let follower = leader % 3 + 1;
    let root = root.moved(&cluster, leader).await;
    let channel = Caller::at(&cluster, follower).await.channel;
    let resumed = async |caller: &Caller, key: &str| {
        let caller = Caller { channel: channel.clone(), ..caller.clone() };
        let resume = async {
            tokio::task::yield_now().await;
            cluster.signal(follower, Signal::SIGCONT);
        };
        let (result, ()) = tokio::join!(caller.put(key), resume);
        result
    };
    for name in ["a", "b", "c"] {
        let key = format!("{name}/key");
        cluster.signal(follower, Signal::SIGSTOP);
        root.add_user(name).await;
        let user = root.log_in(name, PASSWORD).await.unwrap();
        assert_eq!(resumed(&user, &key).await, Ok(()));
        cluster.signal(follower, Signal::SIGSTOP);
        root.call("Auth/UserRevokeRole", role_request(name, name)).await.unwrap();
        assert_eq!(resumed(&user, &key).await, Err(Code::PermissionDenied));
    }
    let anonymous = Caller { token: None, ..root.clone() };
    for (method, expected) in
        [("Auth/AuthDisable", Ok(())), ("Auth/AuthEnable", Err(Code::InvalidArgument))]
    {
        cluster.signal(follower, Signal::SIGSTOP);
        root.call(method, ()).await.unwrap();
        assert_eq!(resumed(&anonymous, "key").await, expected, "{method}");
    }
}

#[tokio::test]
async fn stream_closes_when_its_user_loses_permission() {
    let (_cluster, root) = started(1, "").await;
    for (at, method) in
        ["Auth/UserRevokeRole", "Auth/RoleDelete", "Auth/UserDelete", "Auth/UserChangePassword"]
            .into_iter()
            .enumerate()
    {
        let name = format!("user{at}");
        root.add_user(&name).await;
        let user = root.log_in(&name, PASSWORD).await.unwrap();
        let key = format!("{name}/key");
        let (mut watch, _created) = user.watch(&key, "").await;
        let mut observer = user
            .start_call::<()>("/v3electionpb.Election/Observe", key.clone(), false)
            .await
            .unwrap();
        // Granting another permission closes nothing.
        root.call("Auth/UserGrantRole", role_request(&name, "web")).await.unwrap();
        root.put(&key).await.unwrap();
        assert_eq!(watch.message().await.unwrap().unwrap().events.len(), 1);

        root.call(method, role_request(&name, &name)).await.unwrap();
        root.put(&key).await.unwrap();
        assert_eq!(watch.message().await.unwrap_err().code(), Code::Unavailable, "{method}");
        observer.message().await.unwrap_err();
        assert!(user.watch(&key, "").await.1.canceled, "{method}");
    }
    root.call("Auth/AuthDisable", ()).await.unwrap();
    let (mut watch, _created) = Caller { token: None, ..root.clone() }.watch("key", "").await;
    root.call("Auth/AuthEnable", ()).await.unwrap();
    root.put("key").await.unwrap();
    watch.message().await.unwrap_err();
}

#[tokio::test]
async fn token_and_permissions_survive_an_election_a_received_snapshot_and_a_restart_of_all_nodes()
{
    let (mut cluster, root) = started(3, "raft: {snapshot: {entries: 10, trailing: 0}}\n").await;
    cluster.kill(3);
    put_with_retries(&root, "key").await.unwrap();
    root.add_user("late").await;
    let late = root.log_in("late", PASSWORD).await.unwrap();
    for _ in 0..40 {
        root.put("key").await.unwrap();
    }
    cluster.start(3);
    let check = async |cluster: &Cluster, id| {
        let late = late.moved(cluster, id).await;
        let responses =
            [put_with_retries(&late, "late/a").await, put_with_retries(&late, "web/a").await];
        assert_eq!(responses, [Ok(()), Err(Code::PermissionDenied)], "n{id}");
    };
    check(&cluster, 3).await;
    assert!(cluster.status(3).await.snapshot_bytes_received > 0);
    // The process that signed the token is gone.
    cluster.kill(1);
    check(&cluster, 2).await;
    cluster.ids().for_each(|id| cluster.kill(id));
    cluster.start_all();
    for id in cluster.ids() {
        check(&cluster, id).await;
    }
}

#[tokio::test]
async fn restored_cluster_has_the_passwords_but_no_tokens_and_its_leases_expire() {
    let (mut cluster, root) = started(1, "").await;
    root.call("Lease/LeaseGrant", etcd::LeaseGrantRequest { ttl: 3, id: 7 }).await.unwrap();
    root.call("KV/Put", etcd::PutRequest { lease: 7, ..put("web/a") }).await.unwrap();
    let mut files = Vec::new();
    for method in ["/raft.v1.ClusterRpc/Backup", "Maintenance/Snapshot"] {
        let chunks = root.start_call::<FileChunk>(method, (), false).await.unwrap();
        files.push(chunks.map(|chunk| chunk.unwrap().blob.to_vec()).concat().await);
    }
    for (at, file) in files.into_iter().enumerate() {
        restore(&mut cluster, &file, &format!("new{at}"), "");
        let old = root.moved(&cluster, 1).await;
        assert_eq!(put_with_retries(&old, "key").await, Err(Code::Unauthenticated));
        let web = old.log_in("web", PASSWORD).await.unwrap();
        let count = async || {
            web.request::<etcd::RangeResponse>("KV/Range", "web/a".to_owned()).await.unwrap().count
        };
        until("the expiry", async || count().await == 0).await;
    }
}

#[tokio::test]
async fn file_replaces_a_lost_root_password() {
    let (cluster, root) = started(1, "").await;
    fs::write(cluster.dir.path().join("root.txt"), "\u{feff}new password\r\n").unwrap();
    until("the password", async || root.log_in("root", "new password").await.is_ok()).await;
    assert_eq!(root.put("key").await, Err(Code::Unauthenticated));
    root.log_in("web", PASSWORD).await.unwrap();
    cluster.wait_for_log(1, "passwords do not protect the peer port");

    let mut without_file = Cluster::with(1, AUTH);
    without_file.start(1);
    assert_eq!(without_file.ended(1).await.code(), Some(2));
    assert!(
        without_file.log(1).contains("root.txt cannot be read")
            && !without_file.data_dir(1).exists()
    );
}

/// At this cost, bcrypt takes days to hash the root password.
#[tokio::test]
async fn new_cluster_serves_no_client_before_root_has_its_password() {
    let mut cluster = Cluster::with(1, "auth: {root_password_file: root.txt, bcrypt_cost: 31}\n");
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    cluster.start(1);
    cluster.leader().await;
    timeout(WAITING, Caller::at(&cluster, 1).await.put("key")).await.unwrap_err();
}

/// With `hasleader`, a client asks for an error if its node cannot reach a leader.
#[tokio::test]
async fn hasleader_fails_fast_instead_of_waiting_for_users() {
    let mut cluster = Cluster::with(3, AUTH);
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    cluster.start(1);
    let mut request = Request::new(put("key"));
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    let mut client = etcd::kv_client::KvClient::new(Caller::at(&cluster, 1).await.channel);
    assert_eq!(client.put(request).await.unwrap_err().message(), "etcdserver: no leader");
}

#[tokio::test]
async fn restarted_node_without_a_quorum_does_not_report_authentication_as_disabled() {
    let (mut cluster, _root) = started(3, "").await;
    (1..=3).for_each(|id| cluster.kill(id));
    cluster.start(1);
    let anonymous = Caller::at(&cluster, 1).await;
    let status = anonymous.request::<etcd::AuthStatusResponse>("Auth/AuthStatus", ());
    let mut calls = pin!(join(status, anonymous.log_in("root", ROOT_PASSWORD)));
    assert!(timeout(WAITING, &mut calls).await.is_err());
    cluster.start(2);
    let (status, login) = calls.await;
    assert!(status.unwrap().enabled);
    login.unwrap();
}

#[tokio::test]
async fn follower_forwards_membership_changes() {
    let (cluster, root) = started(3, "").await;
    let root = root.moved(&cluster, cluster.leader().await % 3 + 1).await;
    let add =
        etcd::MemberAddRequest { peer_ur_ls: vec!["http://127.0.0.1:1".into()], is_learner: true };
    let id = root
        .request::<etcd::MemberAddResponse>("Cluster/MemberAdd", add)
        .await
        .unwrap()
        .member
        .unwrap()
        .id;
    let refusal = root.request::<()>("Cluster/MemberPromote", id).await.unwrap_err();
    assert!(refusal.message().contains("in sync with leader"), "{refusal}");
    root.call("Cluster/MemberRemove", id).await.unwrap();
}

#[tokio::test]
async fn login_flood_is_served_without_blocking_writes() {
    let (cluster, root) = started(1, "").await;
    let logins =
        (0..1000).map(|at| root.log_in("web", if at % 2 == 0 { PASSWORD } else { "guess" }));
    let (logins, written) = tokio::join!(join_all(logins), root.put("key"));
    written.unwrap();
    for (at, login) in logins.iter().enumerate() {
        let expected = if at % 2 == 0 { Code::Ok } else { Code::InvalidArgument };
        let code = login.as_ref().err().map_or(Code::Ok, Status::code);
        assert_eq!(code, expected, "{at}");
    }
    let status: pb::StatusResponse = cluster.status(1).await;
    assert_eq!(status.term, 1);
}

/// All three clusters have the same key, and the same users with the same passwords.
#[tokio::test]
async fn restore_invalidates_tokens_from_a_configured_key() {
    let auth = AUTH.replace('}', ", jwt: {method: HS256, private_key: key.txt}}");
    let mut cluster = Cluster::with(1, &auth);
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    fs::write(cluster.dir.path().join("key.txt"), "a secret of more than thirty-two bytes")
        .unwrap();
    cluster.start(1);
    let mut earlier = vec![set_up(&cluster).await];
    let chunks = earlier[0].start_call::<FileChunk>("/raft.v1.ClusterRpc/Backup", (), false);
    let backup = chunks.await.unwrap().map(|chunk| chunk.unwrap().blob.to_vec()).concat().await;
    for name in ["second", "third"] {
        restore(&mut cluster, &backup, name, &auth);
        let root = Caller::at(&cluster, 1).await.log_in("root", ROOT_PASSWORD).await.unwrap();
        root.add_user("new").await;
        for old in &earlier {
            assert_eq!(old.moved(&cluster, 1).await.put("key").await, Err(Code::Unauthenticated));
        }
        earlier.push(root);
    }
}
