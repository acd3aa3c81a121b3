//! Membership changes, leadership transfers and follower reads, with real processes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::MemberRole::{Learner, Voter};
use test_support::{Cluster, TIME_LIMIT, connect, server, until};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

/// Retries a configuration change until the leader accepts it.
async fn reconfigure(cluster: &Cluster, members: Vec<pb::Member>) -> pb::SetConfigurationResponse {
    until("the leader to accept the configuration", async || {
        let response = try_reconfigure(cluster, members.clone(), Vec::new()).await;
        if response.header.as_ref().unwrap().success { Ok(response) } else { Err(response) }
    })
    .await
}

async fn try_reconfigure(
    cluster: &Cluster,
    members: Vec<pb::Member>,
    expected: Vec<pb::Member>,
) -> pb::SetConfigurationResponse {
    let leader = cluster.leader().await;
    let request = pb::SetConfigurationRequest { members, expected, ..Default::default() };
    let mut management = cluster.management(leader).await;
    management.set_configuration(request).await.unwrap().into_inner()
}

/// Returns the time of the last line in the node's log that contains this text.
fn logged_at(cluster: &Cluster, id: u64, what: &str) -> String {
    let log = cluster.log(id);
    let line = log.lines().rfind(|line| line.contains(what));
    let time = line.and_then(|line| line.split_whitespace().next());
    time.unwrap_or_else(|| panic!("no line has `{what}`:\n{log}")).to_owned()
}

async fn caught_up(cluster: &Cluster, id: u64) {
    let leader = cluster.leader().await;
    let index = cluster.status(leader).await.commit_index;
    until("a node to catch up", async || index <= cluster.status(id).await.applied_index).await;
}

fn ids(members: &[pb::Member]) -> Vec<(u64, pb::MemberRole)> {
    members.iter().map(|member| (member.id, member.role())).collect()
}

/// Two nodes join with empty data directories, and the initial member is removed. The new members
/// have all data and find each other after a restart. The removed node detects its removal and
/// refers clients to the members.
#[tokio::test]
async fn every_initial_member_is_replaced() {
    let mut cluster = Cluster::with_newcomers(1, 2);
    cluster.start(1);
    for number in 0..20 {
        cluster.put(&format!("key {number}"), b"value").await;
    }
    cluster.join(2);
    cluster.join(3);
    until("n2 to wait", async || cluster.log(2).contains("waiting to join a cluster")).await;
    let mut health = HealthClient::new(connect(&cluster.client_address(2)).await);
    let kv_check = || HealthCheckRequest { service: "raft.v1.Kv".to_owned() };
    assert_eq!(
        health.check(kv_check()).await.unwrap().get_ref().status(),
        ServingStatus::NotServing
    );
    let mut health = HealthClient::new(connect(&cluster.client_address(1)).await);
    let mut changes = health.watch(kv_check()).await.unwrap().into_inner();
    assert_eq!(changes.message().await.unwrap().unwrap().status(), ServingStatus::Serving);

    let voters = |ids: &[u64]| ids.iter().map(|&id| cluster.member(id, Voter)).collect::<Vec<_>>();
    let response = reconfigure(&cluster, voters(&[1, 2, 3])).await;
    assert_eq!(ids(&response.members), [(1, Voter), (2, Voter), (3, Voter)]);
    assert!(!response.joint);
    caught_up(&cluster, 2).await;
    caught_up(&cluster, 3).await;

    // The leader removes itself, and another node becomes leader.
    let request = pb::SetConfigurationRequest {
        members: voters(&[2, 3]),
        ..pb::SetConfigurationRequest::default()
    };
    let mut initial_member = cluster.management(1).await;
    let response = initial_member.set_configuration(request).await.unwrap().into_inner();
    assert!(response.header.unwrap().success);
    until("n1 to learn of its removal", async || cluster.status(1).await.removed).await;
    let change = timeout(TIME_LIMIT, changes.message()).await.unwrap();
    assert_eq!(change.unwrap().unwrap().status(), ServingStatus::NotServing);
    // The removed node rejects requests immediately, because it will never have a leader. If each
    // request waited for one, this loop would time out.
    let rejections = async {
        for _ in 0..200 {
            let request = pb::OpenSessionRequest {};
            let header = initial_member.open_session(request).await.unwrap().into_inner().header;
            assert_eq!(header.unwrap().refusal(), pb::Refusal::Removed);
        }
    };
    timeout(TIME_LIMIT, rejections).await.expect("a removed node responds immediately");
    // The removed node reports its removal and the remaining members.
    let response = initial_member.get_leader(pb::GetLeaderRequest {}).await.unwrap().into_inner();
    assert!(response.removed && response.leader_id == 0, "{response:?}");
    assert_eq!(response.member_addrs, [2, 3].map(|id| cluster.client_address(id)));
    let header =
        initial_member.open_session(pb::OpenSessionRequest {}).await.unwrap().into_inner().header;
    let message = header.unwrap().message;
    assert!(message.contains(&cluster.client_address(3)), "{message}");
    cluster.kill(1);
    cluster.put("later", b"value").await;
    until("n2 to catch up", async || cluster.status(2).await.keys == 21).await;

    for id in [2, 3] {
        cluster.kill(id);
        cluster.join(id);
    }
    cluster.put("latest", b"value").await;
    assert_eq!(cluster.get("key 7").await.as_deref(), Some(&b"value"[..]));
    let leader = cluster.leader().await;
    let mut management = cluster.management(leader).await;
    let now = management.get_configuration(pb::GetConfigurationRequest {}).await.unwrap();
    assert_eq!(ids(&now.into_inner().members), [(2, Voter), (3, Voter)]);
}

/// A node that has joined, but is not in the cluster file, starts again without --join and --addr.
/// Its data directory contains its addresses.
#[tokio::test]
async fn a_node_that_joined_starts_again_by_itself() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.join(2);
    reconfigure(&cluster, vec![cluster.member(1, Voter), cluster.member(2, Voter)]).await;
    caught_up(&cluster, 2).await;
    cluster.kill(2);
    cluster.start(2);
    cluster.put("key", b"other").await;
    assert_eq!(cluster.status(2).await.node_id, 2);
}

/// Changes that are invalid, based on a stale configuration, or would lose quorum are rejected and
/// have no effect.
#[tokio::test]
async fn bad_changes_are_rejected() {
    let mut cluster = Cluster::with_newcomers(3, 1);
    for id in 1..=3 {
        cluster.start(id);
    }
    cluster.put("key", b"value").await;
    let voters = |ids: &[u64]| ids.iter().map(|&id| cluster.member(id, Voter)).collect::<Vec<_>>();
    let learner = |id| cluster.member(id, Learner);
    let nowhere =
        |id, peer: &str| pb::Member { id, peer_addr: peer.to_owned(), ..pb::Member::default() };
    let cases = [
        (vec![learner(1)], vec![], pb::Refusal::MembershipSenseless),
        (voters(&[1, 1]), vec![], pb::Refusal::Invalid),
        (vec![pb::Member::default()], vec![], pb::Refusal::Invalid),
        ((1..=5000).map(|id| nowhere(id, "")).collect(), vec![], pb::Refusal::MembershipTooMany),
        (vec![nowhere(1, ""), nowhere(2, "host\n:7001")], vec![], pb::Refusal::Invalid),
        (vec![nowhere(1, ""), nowhere(2, " 127.0.0.1:7001")], vec![], pb::Refusal::Invalid),
        (
            vec![nowhere(1, ""), nowhere(2, &format!("{}:1", "h".repeat(300)))],
            vec![],
            pb::Refusal::Invalid,
        ),
        (vec![nowhere(1, ""), nowhere(2, "no address")], vec![], pb::Refusal::Invalid),
        (voters(&[1, 2]), voters(&[1, 2]), pb::Refusal::MembershipChanged),
    ];
    for (members, expected, refusal) in cases {
        let response = try_reconfigure(&cluster, members.clone(), expected).await;
        assert_eq!(response.header.unwrap().refusal(), refusal, "{members:?}");
    }
    // n4 is not running, so it cannot catch up and remains a learner.
    let response = try_reconfigure(&cluster, voters(&[1, 2, 3, 4]), voters(&[1, 2, 3])).await;
    assert_eq!(response.header.unwrap().refusal(), pb::Refusal::MembershipBehind);
    assert_eq!(ids(&response.members), [(1, Voter), (2, Voter), (3, Voter), (4, Learner)]);
    // A majority of the two requested voters needs both, and one of them is down.
    let leader = cluster.leader().await;
    let followers: Vec<u64> = (1..=3).filter(|&id| id != leader).collect();
    cluster.kill(followers[0]);
    until("the leader to lose contact", async || {
        let peers = cluster.status(leader).await.peers;
        peers.iter().any(|peer| peer.id == followers[0] && peer.heard_ms > 1000)
    })
    .await;
    let two = [leader, followers[0]].map(|id| cluster.member(id, Voter)).to_vec();
    let response = try_reconfigure(&cluster, two, vec![]).await;
    assert_eq!(response.header.unwrap().refusal(), pb::Refusal::MembershipUnreachable);
    cluster.put("other", b"value").await;
}

/// A learner has all data and serves reads, but never becomes leader.
#[tokio::test]
async fn a_learner_reads_and_does_not_lead() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.join(2);
    let members = vec![cluster.member(1, Voter), cluster.member(2, Learner)];
    reconfigure(&cluster, members).await;
    caught_up(&cluster, 2).await;
    let get = pb::GetRequest { key: "key".into(), consistency: 0 };
    let read = cluster.kv(2).await.get(get).await.unwrap().into_inner();
    assert_eq!(read.header.unwrap().node_id, 2);
    assert_eq!(read.value.as_deref(), Some(&b"value"[..]));
    let request = pb::TransferLeadershipRequest { to: 2 };
    let mut management = cluster.management(1).await;
    let rejected = management.transfer_leadership(request).await.unwrap().into_inner();
    assert_eq!(rejected.header.unwrap().refusal(), pb::Refusal::Transfer);
    assert_eq!(cluster.status(2).await.role(), pb::Role::Learner);
}

/// A linearizable read from any node returns every write that was acknowledged before.
#[tokio::test]
async fn every_node_serves_fresh_reads() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    for number in 0..20_u32 {
        cluster.put("key", &number.to_be_bytes()).await;
        for id in cluster.ids() {
            let get = pb::GetRequest { key: "key".into(), consistency: 0 };
            let read = cluster.kv(id).await.get(get).await.unwrap().into_inner();
            assert!(read.header.as_ref().unwrap().success, "{read:?}");
            assert_eq!(read.header.unwrap().node_id, id);
            assert_eq!(read.value.as_deref(), Some(&number.to_be_bytes()[..]));
        }
    }
}

/// The leader transfers its leadership to the requested node. A leader that stops also transfers
/// its leadership, so that no node has to wait for an election timeout.
#[tokio::test]
async fn leadership_is_handed_over() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let to = cluster.ids().find(|&id| id != leader).unwrap();
    let mut management = cluster.management(leader).await;
    let request = pb::TransferLeadershipRequest { to };
    let response = management.transfer_leadership(request).await.unwrap().into_inner();
    assert!(response.header.unwrap().success);
    until("the target to become leader", async || cluster.leader().await == to).await;
    assert_eq!(cluster.status(to).await.campaigns_transfer, 1);

    cluster.signal(to, Signal::SIGTERM);
    assert!(cluster.ended(to).await.success());
    cluster.kill(to);
    let next = cluster.leader().await;
    assert_eq!(cluster.status(next).await.campaigns_transfer, 1);
    cluster.wait_for_log(to, "transferring leadership");
}

/// If another node is down, a leader delays its shutdown until that node is back. Otherwise its
/// successor would have no quorum.
#[tokio::test]
async fn stopping_leader_waits_for_a_quorum() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let away = cluster.ids().find(|&id| id != leader).unwrap();
    cluster.kill(away);
    until("the leader to notice", async || {
        let status = cluster.status(leader).await;
        status.peers.iter().any(|peer| peer.id == away && peer.heard_ms > 200)
    })
    .await;
    cluster.signal(leader, Signal::SIGTERM);
    cluster.start(away);
    assert!(cluster.ended(leader).await.success());
    let handed_over = logged_at(&cluster, leader, "transferring leadership");
    // The log of this node contains the lines of both runs.
    assert!(logged_at(&cluster, away, " ready ") < handed_over, "{}", cluster.log(leader));
    cluster.kill(leader);
    cluster.put("key", b"other").await;
}

/// The other nodes detect a killed leader by its closed connections, unless that is disabled.
#[tokio::test]
async fn a_killed_leader_is_noticed_by_its_sockets() {
    // With a short timeout, a pause of the machine could start the election first.
    for (fast, timeout) in [(true, "2-4s"), (false, "300-600ms")] {
        let more = format!("raft: {{fast_failover: {fast}, election_timeout: {timeout}}}\n");
        let mut cluster = Cluster::with(3, &more);
        cluster.start_all();
        cluster.put("key", b"value").await;
        let dead = cluster.leader().await;
        let alive: Vec<u64> = cluster.ids().filter(|&id| id != dead).collect();
        let campaigns = async |cluster: &Cluster| {
            let mut lost = 0;
            let mut silent = 0;
            for &id in &alive {
                let status = cluster.status(id).await;
                lost += status.campaigns_leader_lost;
                silent += status.campaigns_timeout;
            }
            (lost, silent)
        };
        let before = campaigns(&cluster).await;
        cluster.kill(dead);
        cluster.put("key", b"other").await;
        let (lost, silent) = campaigns(&cluster).await;
        assert_eq!(lost > 0, fast, "lost {lost}, silent {silent}, before {before:?}");
        let (_, silent_before) = before;
        assert!(fast || silent_before < silent);
    }
}

/// A node that lost its data directory rejoins as a new member with its old ID. A removed node that
/// is still running detects its removal, and does not disrupt the cluster.
#[tokio::test]
async fn a_replaced_disk_comes_back_as_a_new_member() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let lost = cluster.ids().find(|&id| id != leader).unwrap();
    cluster.kill(lost);
    std::fs::remove_dir_all(cluster.data_dir(lost)).unwrap();
    let others: Vec<u64> = cluster.ids().filter(|&id| id != lost).collect();
    let voters = |cluster: &Cluster, ids: &[u64]| {
        ids.iter().map(|&id| cluster.member(id, Voter)).collect::<Vec<_>>()
    };
    reconfigure(&cluster, voters(&cluster, &others)).await;
    cluster.start_joining(lost);
    reconfigure(&cluster, voters(&cluster, &[1, 2, 3])).await;
    caught_up(&cluster, lost).await;
    for warning in ["data directory has changed", "a different data directory"] {
        assert!(!cluster.log(leader).contains(warning), "{}", cluster.log(leader));
    }

    let term = cluster.status(leader).await.term;
    reconfigure(&cluster, voters(&cluster, &others)).await;
    until("the node to learn of its removal", async || cluster.status(lost).await.removed).await;
    sleep(Duration::from_secs(1)).await;
    cluster.put("key", b"other").await;
    assert_eq!(cluster.status(leader).await.term, term, "{}", cluster.log(lost));
}

/// No node dials a removed node that is stopped. This applies to nodes that knew it as a member,
/// and to a node that starts later and finds it in the cluster file.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn a_removed_node_is_not_dialled_any_more() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let followers: Vec<u64> = cluster.ids().filter(|&id| id != leader).collect();
    let [removed, other] = followers[..] else { panic!("{followers:?}") };
    cluster.kill(removed);
    // A listener takes over the address and counts the connections.
    let calls = Arc::new(AtomicU64::new(0));
    let listener = TcpListener::bind(cluster.peer_address(removed)).await.unwrap();
    let mut other_process = JoinSet::new();
    let seen = Arc::clone(&calls);
    other_process.spawn(async move {
        while listener.accept().await.is_ok() {
            seen.fetch_add(1, Ordering::Relaxed);
        }
    });
    until("a connection to the stopped member", async || calls.load(Ordering::Relaxed) > 0).await;

    let members = [leader, other].map(|id| cluster.member(id, Voter));
    reconfigure(&cluster, members.into()).await;
    cluster.kill(other);
    cluster.start(other);
    cluster.put("key", b"value").await;
    let quiet = async || {
        let before = calls.load(Ordering::Relaxed);
        sleep(Duration::from_secs(2)).await;
        before == calls.load(Ordering::Relaxed)
    };
    until("the dialling to stop", quiet).await;
    cluster.put("key", b"other").await;
    assert!(quiet().await, "the removed node is dialled again");
}

/// A new member that could not be reached, because its address was wrong, becomes a voter when it
/// runs and is added again.
#[tokio::test]
async fn adding_an_unreachable_node_can_be_retried() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let nowhere = pb::Member { peer_addr: "127.0.0.1:1".to_owned(), ..cluster.member(2, Voter) };
    let response = try_reconfigure(&cluster, vec![cluster.member(1, Voter), nowhere], vec![]).await;
    assert_eq!(response.header.unwrap().refusal(), pb::Refusal::MembershipBehind);
    cluster.join(2);
    let both = vec![cluster.member(1, Voter), cluster.member(2, Voter)];
    let response = try_reconfigure(&cluster, both, vec![]).await;
    assert!(response.header.as_ref().unwrap().success, "{response:?}");
    assert_eq!(ids(&response.members), [(1, Voter), (2, Voter)]);
    assert_eq!(response.members[1].peer_addr, cluster.peer_address(2));
}

/// A node started without --join has bootstrapped a separate cluster. Adding it fails with this
/// reason.
#[tokio::test]
async fn a_node_of_another_cluster_cannot_be_added() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let yaml = cluster.yaml("test", "");
    let without_first = yaml.lines().filter(|line| !line.contains("{id: 1,"));
    let file = cluster.dir.path().join("alone.yaml");
    std::fs::write(&file, without_first.collect::<Vec<_>>().join("\n")).unwrap();
    cluster.run(2, server(&file, 2));
    until("the other cluster", async || cluster.identity(2).await.cluster_id != 0).await;

    let members = vec![cluster.member(1, Voter), cluster.member(2, Voter)];
    let request = pb::SetConfigurationRequest { members, ..Default::default() };
    let response = cluster.management(1).await.set_configuration(request).await.unwrap();
    let header = response.into_inner().header.unwrap();
    assert_eq!(header.refusal(), pb::Refusal::MembershipBehind);
    let expected = "n2 belongs to another cluster that is also named test";
    assert!(header.message.contains(expected), "{}", header.message);
    assert_eq!(cluster.has_ended(2), None, "{}", cluster.log(2));
}

/// The file of the first node lists only that node, as after `raft-server restore`.
#[tokio::test]
async fn empty_node_that_bootstrapped_alone_stops_for_its_former_peer() {
    let mut cluster = Cluster::with_newcomers(1, 1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.join(2);
    let both = vec![cluster.member(1, Voter), cluster.member(2, Voter)];
    assert!(try_reconfigure(&cluster, both, vec![]).await.header.unwrap().success);
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    cluster.start(1);
    assert_eq!(cluster.ended(1).await.code(), Some(1), "{}", cluster.log(1));
}

#[tokio::test]
async fn new_cluster_says_why_it_waits_for_a_joining_node() {
    let mut cluster = Cluster::new(2);
    cluster.start_joining(2);
    cluster.start(1);
    cluster.wait_for_log(1, "n2 is waiting to join a cluster, and does not vote for a new one");
    cluster.kill(2);
    std::fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    cluster.start(2);
    cluster.put("key", b"value").await;
}

/// The members keep entries in memory only while one of them lacks these entries, even across a
/// leader change. Only a new member then needs a snapshot.
#[tokio::test]
async fn only_a_new_member_needs_a_snapshot_after_log_eviction() {
    let mut cluster = Cluster::with_newcomers(3, 1);
    for id in 1..=3 {
        cluster.start(id);
    }
    cluster.put("key", b"").await;
    caught_up(&cluster, 3).await;
    cluster.kill(3);
    for _ in 0..20 {
        cluster.put("key", &vec![7; 256 << 10]).await;
    }
    for id in [1, 2] {
        caught_up(&cluster, id).await;
        assert!(cluster.memory(id).await.log_bytes > 5 << 20);
    }

    let leader = cluster.leader().await;
    cluster.kill(leader);
    cluster.start(3);
    cluster.put("key", b"").await;
    cluster.start(leader);
    for id in 1..=3 {
        caught_up(&cluster, id).await;
        until("the eviction", async || cluster.memory(id).await.log_bytes < 3 << 20).await;
        assert_eq!(cluster.status(id).await.snapshot_index, 0);
    }

    cluster.join(4);
    reconfigure(&cluster, (1..=4).map(|id| cluster.member(id, Voter)).collect()).await;
    caught_up(&cluster, 4).await;
    assert_ne!(cluster.status(4).await.snapshot_index, 0);
}
