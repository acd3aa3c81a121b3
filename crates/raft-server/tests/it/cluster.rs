//! Three-node clusters of real processes.

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use test_support::{Cluster, until};
use tokio_util::sync::CancellationToken;
use tonic::Code;
use tonic::transport::Channel;

fn put(key: &str, value: &str) -> raft_kv::Command {
    raft_kv::Command::Put { key: key.to_owned().into(), value: value.to_owned().into() }
}

/// Three nodes elect a leader, acknowledged writes reach all nodes, and a follower reports the
/// leader.
#[tokio::test]
async fn cluster_replicates() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    for number in 0..50 {
        cluster.put(&format!("key {number}"), b"value").await;
    }
    let index = cluster.status(leader).await.applied_index;
    let mut hashes = Vec::new();
    for id in cluster.ids() {
        let cluster = &cluster;
        until("a follower to catch up", async || index <= cluster.status(id).await.applied_index)
            .await;
        let status = cluster.status(id).await;
        assert_eq!((status.leader_id, status.keys), (leader, 50));
        if status.applied_index == index {
            hashes.push(status.state_hash);
        }
    }
    assert!(hashes.iter().all(|&hash| hash == hashes[0]), "{hashes:x?}");

    let follower = cluster.ids().find(|&id| id != leader).unwrap();
    let request = pb::ProposeRequest { data: put("x", "y").encode(), session: None };
    let rejected = cluster.management(follower).await.propose(request).await.unwrap().into_inner();
    assert!(!rejected.success);
    assert_eq!(rejected.refusal(), pb::Refusal::NotLeader);
    assert_eq!(rejected.leader_id, leader);
    assert_eq!(rejected.leader_addr, cluster.client_address(leader));

    let mut management = cluster.management(follower).await;
    let configuration = management.get_configuration(pb::GetConfigurationRequest {}).await;
    let configuration = configuration.unwrap().into_inner();
    assert_eq!(configuration.cluster, "test");
    assert_eq!(configuration.members.len(), 3);
    assert_eq!(configuration.members[0].peer_addr, cluster.peer_address(1));
}

/// After each SIGKILL of the leader, another node leads and no acknowledged write is lost. The
/// killed node catches up after its restart.
#[tokio::test]
async fn survives_leader_crashes() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    for round in 0..3 {
        for number in 0..20 {
            cluster.put(&format!("{round}/{number}"), b"value").await;
        }
        let dead = cluster.leader().await;
        cluster.kill(dead);
        let next = cluster.leader().await;
        assert_ne!(next, dead);
        for number in 0..20 {
            let key = format!("{round}/{number}");
            assert_eq!(cluster.get(&key).await.as_deref(), Some(&b"value"[..]), "{key}");
        }
        cluster.start(dead);
    }
    cluster.put("last", b"value").await;
    let leader = cluster.leader().await;
    let index = cluster.status(leader).await.applied_index;
    for id in cluster.ids() {
        let cluster = &cluster;
        until("all to catch up", async || index <= cluster.status(id).await.applied_index).await;
    }
}

/// Every acknowledged write survives killing all nodes at the same time.
#[tokio::test]
async fn cluster_survives_a_kill_of_all_nodes() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    for round in 0..2 {
        for number in 0..30 {
            cluster.put(&format!("{round}/{number}"), b"value").await;
        }
        for id in cluster.ids() {
            cluster.kill(id);
        }
        cluster.start_all();
        let leader = cluster.leader().await;
        for number in 0..30 {
            let key = format!("{round}/{number}");
            assert_eq!(cluster.get(&key).await.as_deref(), Some(&b"value"[..]), "{key}");
        }
        assert_eq!(cluster.status(leader).await.keys, 30 * (round + 1));
    }
}

/// A paused leader is replaced. When it resumes, it follows the new leader and serves no stale
/// linearizable reads.
#[tokio::test]
async fn suspended_leader_steps_down() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"old").await;
    let asleep = cluster.leader().await;
    let mut kv_asleep = cluster.kv(asleep).await;
    cluster.signal(asleep, Signal::SIGSTOP);

    let awake = cluster.ids().find(|&id| id != asleep).unwrap();
    let next = until("another leader", async || {
        let leader = cluster.leader_by(awake).await;
        (leader != 0 && leader != asleep).then_some(leader)
    })
    .await;
    let put = pb::PutRequest { key: "key".into(), value: "new".into(), session: None };
    let done = cluster.kv(next).await.put(put).await.unwrap().into_inner();
    assert!(done.header.unwrap().success);

    cluster.signal(asleep, Signal::SIGCONT);
    let get = pb::GetRequest { key: "key".into(), consistency: 0 };
    let read = kv_asleep.get(get).await.unwrap().into_inner();
    if read.header.unwrap().success {
        assert_eq!(
            read.value.as_deref(),
            Some(&b"new"[..]),
            "a linearizable read returned a stale value"
        );
    }
    let leader = cluster.leader().await;
    assert_eq!(cluster.get("key").await, Some(b"new".to_vec()), "leader {leader}");
}

/// A follower that was down while the leader compacted its log receives a snapshot and reaches the
/// same state.
#[tokio::test]
async fn follower_catches_up_by_snapshot() {
    let low = "raft: {snapshot: {entries: 50, trailing: 10}}\n";
    let mut cluster = Cluster::with(3, low);
    cluster.start_all();
    let leader = cluster.leader().await;
    let away = cluster.ids().find(|&id| id != leader).unwrap();
    cluster.put("first", b"value").await;
    cluster.kill(away);
    for number in 0..200 {
        cluster.put(&format!("key {number}"), &[b'v'; 1000]).await;
    }
    let first = cluster.status(leader).await.first_index;
    assert!(first > 100, "the log was not compacted: {first}");
    cluster.start(away);
    let index = cluster.status(leader).await.applied_index;
    until("the snapshot", async || index <= cluster.status(away).await.applied_index).await;
    let status = cluster.status(away).await;
    assert_eq!(status.keys, 201);
    assert!(status.snapshot_index >= 100, "{status:?}");
    cluster.wait_for_log(away, "installed snapshot");
}

/// A member that lost its data directory is not accepted, and both sides log that.
#[tokio::test]
async fn wrong_incarnation_is_ignored() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("every node to apply the write", async || {
            cluster.status(id).await.applied_index >= 2
        })
        .await;
    }
    cluster.kill(3);
    std::fs::rename(cluster.data_dir(3), cluster.dir.path().join("old")).unwrap();
    cluster.start(3);
    let count_lines =
        |id, what: &str| cluster.log(id).lines().filter(|line| line.contains(what)).count();
    until("the node's warning", async || {
        count_lines(3, "a peer expects a different data directory for this node") != 0
    })
    .await;
    let member = "ignoring a peer whose data directory has changed";
    until("a member's warning", async || count_lines(1, member) + count_lines(2, member) != 0)
        .await;
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    std::fs::rename(cluster.dir.path().join("old"), cluster.data_dir(3)).unwrap();
    cluster.start(3);
    cluster.put("key", b"other").await;
    until("the restored node to catch up", async || {
        let ours = cluster.status(3).await;
        let theirs = cluster.status(1).await;
        ours.leader_id != 0 && ours.applied_index == theirs.applied_index
    })
    .await;
    assert!(cluster.log(1).matches(member).count() <= 1, "{}", cluster.log(1));
}

/// Increments `counter` with compare-and-swap, round-robin across the nodes, until `stop` is
/// cancelled. Returns the final value.
async fn count(nodes: Vec<KvClient<Channel>>, stop: CancellationToken) -> u64 {
    let value = |number: u64| Some(number.to_string().into());
    let mut number = 0;
    for mut kv in nodes.into_iter().cycle() {
        if stop.is_cancelled() {
            break;
        }
        let expected = if number == 0 { None } else { value(number) };
        let key = "counter".into();
        let request = pb::CasRequest { key, expected, value: value(number + 1), session: None };
        let done = kv.cas(request).await.unwrap().into_inner();
        assert!(done.header.as_ref().unwrap().success && done.swapped, "{number}: {done:?}");
        number += 1;
    }
    number
}

/// Every node serves writes. Two followers receive writes while their leader is killed and while
/// the next leader transfers its leadership. Each write takes effect exactly once: if a swap took
/// effect a second time, it would find another number.
#[tokio::test]
async fn every_node_serves_writes_across_leader_changes() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let first = cluster.leader().await;
    let others: Vec<u64> = cluster.ids().filter(|&id| id != first).collect();
    let mut nodes = Vec::new();
    for &id in &others {
        nodes.push(cluster.kv(id).await);
    }
    let stop = CancellationToken::new();
    let mut counting = tokio::task::JoinSet::new();
    counting.spawn(count(nodes, stop.clone()));
    until("some writes", async || {
        cluster.get("counter").await.is_some_and(|value| number(&value) > 20)
    })
    .await;
    cluster.kill(first);
    cluster.start(first);
    let second = cluster.leader().await;
    let mut management = cluster.management(second).await;
    let transferred =
        management.transfer_leadership(pb::TransferLeadershipRequest { to: 0 }).await.unwrap();
    assert!(transferred.into_inner().header.is_some());
    let seen = number(&cluster.get("counter").await.unwrap());
    until("more writes", async || seen + 20 < number(&cluster.get("counter").await.unwrap())).await;
    stop.cancel();
    let last = counting.join_next().await.unwrap().unwrap();
    assert_eq!(number(&cluster.get("counter").await.unwrap()), last);
}

fn number(value: &[u8]) -> u64 {
    std::str::from_utf8(value).unwrap().parse().unwrap()
}

/// A session is valid on every node: a write retried on another node takes effect exactly once.
#[tokio::test]
async fn a_session_is_valid_on_every_node() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let mut management = cluster.management(leader).await;
    let opened = management.open_session(pb::OpenSessionRequest {}).await.unwrap().into_inner();
    let session = |id| Some(pb::Session { id, sequence: 1, first_outstanding: 1 });
    let request = pb::CasRequest {
        key: "key".into(),
        expected: None,
        value: Some("value".into()),
        session: session(opened.session_id),
    };
    let mut indexes = Vec::new();
    for id in cluster.ids() {
        let done = cluster.kv(id).await.cas(request.clone()).await.unwrap().into_inner();
        assert!(done.swapped, "n{id}: {done:?}");
        indexes.push(done.header.unwrap().index);
    }
    assert!(indexes.iter().all(|&index| index == indexes[0]), "{indexes:?}");

    let unknown = pb::CasRequest { session: session(opened.session_id + 1), ..request };
    for id in cluster.ids() {
        let rejected = cluster.kv(id).await.cas(unknown.clone()).await.unwrap_err();
        assert_eq!(rejected.code(), Code::FailedPrecondition, "{rejected:?}");
    }
}
