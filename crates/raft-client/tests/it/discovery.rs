//! Leader discovery.

use std::time::Duration;

use raft_api::pb::MemberRole;
use raft_sdk::internal::commands;
use raft_sdk::{Client, ClientError, Consistency, FailedKind, FaultKind, Options, ReadFrom};
use test_support::{SHORT_TIMEOUT, TIME_LIMIT};
use tokio::task::JoinSet;
use tokio::time::{interval, timeout};

use crate::fake::{Act, Fakes, mute, nobody};
use crate::library::long_timeouts;

fn client(endpoints: impl IntoIterator<Item = String>) -> Client {
    let attempt_timeout = Duration::from_millis(400);
    Client::new(Options { attempt_timeout, ..long_timeouts(endpoints) })
}

/// One live endpoint is enough, even if it is a follower and the others are down or unresponsive.
#[tokio::test]
async fn any_live_endpoint_leads_to_the_leader() {
    let fakes = Fakes::start(3);
    let (_mute, mute) = mute();
    let (_nobody, nobody) = nobody();
    let client = client([nobody, mute, fakes.addr(2)]);
    let leader = client.get_leader().await.unwrap();
    assert_eq!((leader.node, leader.addr, leader.term), (1, fakes.addr(1), 1));
    let known: Vec<String> = client.status_all().await.into_iter().map(|node| node.addr).collect();
    assert!(fakes.addrs().iter().all(|addr| known.contains(addr)), "all members are discovered");
}

/// Callers arrive steadily, and give up after a second. If the longest-waiting caller always owned
/// the next search, each search would be cancelled after 20 ms.
#[tokio::test]
async fn search_survives_cancelled_callers() {
    let fakes = Fakes::start(1);
    fakes.world().get_leader_delay = Duration::from_hours(1);
    let attempt_timeout = Duration::from_mins(1);
    let options = Options::new(fakes.addrs());
    let client =
        Client::new(Options { attempt_timeout, operation_timeout: attempt_timeout, ..options });
    let mut callers = JoinSet::new();
    let mut arrivals = interval(Duration::from_millis(20));
    for _ in 0..500 {
        arrivals.tick().await;
        let client = client.clone();
        callers.spawn(timeout(Duration::from_secs(1), async move { client.get_leader().await }));
        match callers.try_join_next().transpose().unwrap() {
            Some(Ok(leader)) => {
                assert_eq!(leader.unwrap().node, 1);
                return;
            }
            Some(Err(_elapsed)) => fakes.world().get_leader_delay = Duration::from_millis(200),
            None => (),
        }
    }
    panic!("no caller found the leader");
}

/// A removed node reports its removal and the last known members, which the client tries next.
#[tokio::test]
async fn removed_endpoint_leads_to_the_members() {
    let fakes = Fakes::start(4);
    fakes.world().members.remove(&3);
    fakes.world().members.remove(&4);
    fakes.world().removed = [(3, vec![fakes.addr(4)]), (4, vec![fakes.addr(2)])].into();
    let client = client([fakes.addr(3)]);
    assert_eq!(client.get_leader().await.unwrap().node, 1);
    assert_eq!(client.removed_endpoints(), [fakes.addr(3)]);
    // If no member can help, the error also mentions the removal.
    fakes.elect(0);
    let operation_timeout = SHORT_TIMEOUT;
    let lost = Client::new(Options { operation_timeout, ..Options::new([fakes.addr(3)]) });
    let error = commands::put(&lost, "k".into(), "v".into()).await.unwrap_err().to_string();
    assert!(error.contains("removed from the cluster"), "{error}");
}

/// A removed node still reports the leader that removed it, which has since been removed too.
#[tokio::test]
async fn leader_hint_from_a_removed_node_is_verified() {
    let fakes = Fakes::start(4);
    for id in [1, 2] {
        fakes.world().members.remove(&id);
        let left = vec![fakes.addr(3), fakes.addr(4)];
        fakes.world().removed.insert(id, left);
    }
    fakes.world().former_leader = 2;
    fakes.elect(4);
    let leader = client([fakes.addr(1)]).get_leader().await.unwrap();
    assert_eq!((leader.node, leader.addr), (4, fakes.addr(4)));
}

/// After a membership change, the client refreshes the members on its next operation. It must not
/// wait, because the old members may soon be gone.
#[tokio::test]
async fn client_learns_members_after_a_newer_configuration() {
    let mut fakes = Fakes::start(2);
    fakes.world().members.remove(&2);
    let client = client([fakes.addr(1)]);
    client.kv().put("k", "1").await.unwrap();
    client.kv().put("k", "2").await.unwrap();
    let known = async |client: &Client| {
        let nodes = client.status_all().await;
        nodes.into_iter().map(|node| node.addr).collect::<Vec<_>>()
    };
    assert_eq!(known(&client).await, [fakes.addr(1)]);
    let joined = fakes.world().member(2, MemberRole::Voter);
    fakes.world().members.insert(2, joined);
    fakes.world().members_as_of = 7;
    // One operation is usually enough. If the refresh is slow, a later operation retries it. A
    // hundred operations still take less time than the periodic refresh interval.
    for _ in 0..100 {
        client.kv().put("k", "3").await.unwrap();
        if known(&client).await.len() == 2 {
            break;
        }
    }
    assert_eq!(known(&client).await, [fakes.addr(1), fakes.addr(2)]);
    fakes.kill(1);
    fakes.elect(2);
    client.kv().put("k", "4").await.unwrap();
}

/// The client detects a leader crash from the broken connection. It finds the successor although
/// the followers keep reporting the old leader for a while.
#[tokio::test]
async fn a_dead_leaders_successor_is_found() {
    let mut fakes = Fakes::start(3);
    let client = client(fakes.addrs());
    client.kv().put("k", "1").await.unwrap();
    fakes.kill(1);
    let (written, ()) = tokio::join!(commands::put(&client, "k".into(), "2".into()), async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        fakes.elect(3);
    });
    let receipt = written.unwrap().receipt;
    assert_eq!((receipt.node, receipt.term), (3, 2));
    let found = commands::get(&client, "k".into(), Consistency::Linearizable).await.unwrap();
    assert_eq!((found.value, found.receipt.node), (Some("2".into()), 3));
}

/// If the leader is briefly unresponsive, the client queries the other nodes, without waiting for
/// the attempt or the operation to time out.
#[tokio::test]
async fn unresponsive_leader_is_abandoned_for_its_successor() {
    let fakes = Fakes::start(3);
    let long_timeout = Duration::from_mins(1);
    let client = Client::new(Options {
        attempt_timeout: long_timeout,
        operation_timeout: long_timeout,
        ..Options::new(fakes.addrs())
    });
    client.kv().put("k", "1").await.unwrap();
    fakes.script(1, [Act::ApplyAndHang]);
    let (written, ()) = tokio::join!(commands::put(&client, "k".into(), "2".into()), async {
        fakes.wait_for_writes(2).await;
        fakes.elect(2);
    });
    let receipt = written.unwrap().receipt;
    assert_eq!((receipt.node, receipt.attempts, receipt.duplicate), (2, 2, true));
    assert_eq!(fakes.world().applied, 2);
    assert_eq!(client.counters().faults, [(FaultKind::Superseded, 1)]);
}

#[tokio::test]
async fn stale_read_uses_any_node() {
    let fakes = Fakes::start(2);
    let client = client([fakes.addr(2)]);
    let found = commands::get(&client, "k".into(), Consistency::Stale).await.unwrap();
    assert_eq!((found.value, found.receipt.node), (None, 2));
}

/// If no node responds, the operation fails in time, and the error gives a reason for each node.
#[tokio::test]
async fn without_a_cluster_every_node_has_its_reason() {
    let (_dead, dead) = nobody();
    let (_mute, mute) = mute();
    let operation_timeout = Duration::from_millis(600);
    let attempt_timeout = Duration::from_millis(200);
    let endpoints = [dead.clone(), mute.clone()];
    let client =
        Client::new(Options { operation_timeout, attempt_timeout, ..Options::new(endpoints) });
    let error = commands::put(&client, "k".into(), "v".into()).await.unwrap_err();
    let ClientError::Failed(failed) = error else { panic!("{error}") };
    assert_eq!(failed.kind, FailedKind::NoCluster);
    let reasons: Vec<_> = failed.reasons.iter().map(|(addr, fault)| (addr, fault.kind)).collect();
    let mut expected = [(&*dead, FaultKind::ConnectRefused), (&*mute, FaultKind::TimedOut)];
    expected.sort_unstable();
    assert_eq!(reasons, expected);
}

#[tokio::test]
async fn without_a_leader_the_nodes_say_so() {
    let fakes = Fakes::start(2);
    fakes.elect(0);
    let operation_timeout = SHORT_TIMEOUT;
    let client = Client::new(Options { operation_timeout, ..Options::new(fakes.addrs()) });
    let error = commands::put(&client, "k".into(), "v".into()).await.unwrap_err();
    let ClientError::Failed(failed) = error else { panic!("{error}") };
    assert_eq!(failed.kind, FailedKind::NoLeader);
    assert_eq!(failed.reasons.iter().count(), 2);
}

/// The error distinguishes an unresponsive leader from an unknown one.
#[tokio::test]
async fn error_distinguishes_a_dead_leader_from_no_leader() {
    let mut fakes = Fakes::start(2);
    let operation_timeout = SHORT_TIMEOUT;
    let client = Client::new(Options { operation_timeout, ..Options::new(fakes.addrs()) });
    client.kv().put("k", "1").within(TIME_LIMIT).await.unwrap();
    fakes.kill(1);
    let error = commands::put(&client, "k".into(), "2".into()).await.unwrap_err().to_string();
    assert!(error.contains("redirected to n1, which is unavailable"), "{error}");
    assert!(!error.contains("no known leader") && !error.contains("no leader is known"), "{error}");
}

/// A different cluster is running at the known addresses, for example after disaster recovery. The
/// client sends it no requests.
#[tokio::test]
async fn another_cluster_at_the_same_addresses_is_not_used() {
    let fakes = Fakes::start(2);
    let client = |cluster: &str| {
        Client::new(Options {
            cluster: Some(cluster.to_owned()),
            operation_timeout: SHORT_TIMEOUT,
            ..Options::new(fakes.addrs())
        })
    };
    client("fake").kv().put("k", "1").within(TIME_LIMIT).await.unwrap();
    let error = commands::put(&client("mine"), "k".into(), "2".into()).await.unwrap_err();
    let ClientError::Failed(failed) = error else { panic!("{error}") };
    let kinds: Vec<_> = failed.reasons.iter().map(|(_, fault)| fault.kind).collect();
    assert_eq!(kinds, [FaultKind::OtherCluster; 2]);
    assert!(failed.to_string().contains("it serves 'fake', not 'mine'"), "{failed}");
    let members = client("mine").configuration().await;
    assert!(members.is_err(), "{members:?}");
    for addrs in [fakes.addrs(), vec![fakes.addrs()[0].clone()]] {
        let mine = Client::new(Options {
            cluster: Some("mine".to_owned()),
            operation_timeout: SHORT_TIMEOUT,
            ..Options::new(addrs)
        });
        // After a while without a leader, the client falls back to any node.
        for consistency in [Consistency::Linearizable, Consistency::Stale] {
            let read = commands::get(&mine, "k".into(), consistency).await;
            assert!(read.is_err(), "{read:?}");
        }
    }
}

/// The endpoints belong to two clusters. The client uses the one with the most endpoints, and sends
/// nothing to the other.
#[tokio::test]
async fn endpoints_of_another_cluster_are_not_read_from() {
    let ours = Fakes::start(2);
    let theirs = Fakes::start(1);
    theirs.world().cluster = "another".into();
    let client = Client::new(long_timeouts([theirs.addr(1), ours.addr(1), ours.addr(2)]));
    ours.world().followers_serve = true;
    for _ in 0..20 {
        let key = raft_kv::Query::Get { key: "k".into() }.encode();
        let format_version = Consistency::Linearizable;
        let found =
            client.query_from(key, format_version, ReadFrom::Any, TIME_LIMIT).await.unwrap();
        assert_eq!(found.receipt.attempts, 1);
    }
    assert_eq!((ours.world().reads, theirs.world().reads), (20, 0));
    client.ready(TIME_LIMIT).await.unwrap();
    assert_eq!(client.strange_endpoints(), [theirs.addr(1)]);
}

/// An unresponsive member delays one read by half its timeout. Later reads avoid that member.
#[tokio::test]
async fn a_silent_member_is_avoided_by_reads_from_any() {
    let fakes = Fakes::start(2);
    let (_mute, mute) = mute();
    let silent = raft_api::pb::Member {
        client_addr: mute.clone(),
        ..fakes.world().member(2, MemberRole::Voter)
    };
    fakes.world().members.insert(2, silent);
    let client = client([fakes.addr(1)]);
    client.ready(TIME_LIMIT).await.unwrap();
    let mut attempts = Vec::new();
    for _ in 0..40 {
        let key = raft_kv::Query::Get { key: "k".into() }.encode();
        let format_version = Consistency::Linearizable;
        let within = Duration::from_millis(600);
        let found = client.query_from(key, format_version, ReadFrom::Any, within).await.unwrap();
        attempts.push(found.receipt.attempts);
    }
    let twice = attempts.iter().filter(|count| **count > 1).count();
    assert!((1..=2).contains(&twice), "{attempts:?}");
    assert_eq!(client.counters().retries, twice as u64, "read retries are counted");
}
