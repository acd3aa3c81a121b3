//! Two clusters have the same name. A client uses only the first, and sends nothing to the second.

use std::assert_matches;
use std::time::Duration;

use assert_cmd::Command;
use raft_api::pb::MemberRole;
use raft_sdk::internal::commands;
use raft_sdk::{Client, ClientError, Consistency, FaultKind, Options, ReadFrom};
use test_support::{SHORT_TIMEOUT, TIME_LIMIT, within};

use crate::fake::{Fakes, mute, nobody};
use crate::library::long_timeouts;

fn client(endpoints: impl IntoIterator<Item = String>) -> Client {
    Client::new(long_timeouts(endpoints))
}

/// Nodes 1 to 3 form a cluster, but node 3's host has bootstrapped a separate one. Returns the
/// original cluster, node 3's cluster, and the client's endpoints.
fn split(lacks_id: bool) -> (Fakes, Fakes, [String; 3]) {
    let mut ours = Fakes::start(3);
    let theirs = Fakes::start_with_ids(3..=3);
    ours.kill(3);
    let stolen = theirs.addr(3);
    ours.world().addrs.insert(3, stolen.clone());
    ours.world().members.get_mut(&3).unwrap().client_addr.clone_from(&stolen);
    for fakes in [&ours, &theirs] {
        fakes.world().lacks_id = lacks_id;
    }
    let addrs = [stolen, ours.addr(1), ours.addr(2)];
    (ours, theirs, addrs)
}

async fn write(client: &Client, key: &str) -> Result<u64, ClientError> {
    commands::put(client, key.to_owned().into(), "v".into())
        .await
        .map(|written| written.receipt.node)
}

/// For a write that must time out.
async fn write_briefly(client: &Client) -> Result<(), ClientError> {
    let command = raft_kv::Command::Delete { key: "k".into() }.encode();
    client.propose_within(command, SHORT_TIMEOUT).await.map(drop)
}

#[tokio::test]
async fn separately_bootstrapped_node_receives_no_requests() {
    for lacks_id in [false, true] {
        let (mut ours, theirs, addrs) = split(lacks_id);
        for _ in 0..10 {
            assert_eq!(
                write(&client(addrs.clone()), "k").await.unwrap(),
                1,
                "lacks ID: {lacks_id}"
            );
        }
        // The leader is dead and has no successor yet. The client can find only the leader of the
        // other cluster.
        let steady = client(addrs.clone());
        write(&steady, "k").await.unwrap();
        ours.elect(0);
        ours.kill(1);
        let short = Client::new(Options {
            operation_timeout: Duration::from_millis(600),
            ..Options::new(addrs.clone())
        });
        assert!(write(&short, "k").await.is_err(), "lacks ID: {lacks_id}");
        let (written, ()) = tokio::join!(write(&steady, "k"), async {
            tokio::time::sleep(Duration::from_millis(400)).await;
            ours.elect(2);
        });
        assert_eq!(written.unwrap(), 2, "lacks ID: {lacks_id}");
        // Only the other cluster is still responding.
        ours.kill(2);
        assert!(write_briefly(&steady).await.is_err(), "lacks ID: {lacks_id}");
        let world = theirs.world();
        assert_eq!((world.writes.len(), world.reads), (0, 0), "lacks ID: {lacks_id}");
    }
}

/// Another cluster responds first, and the last remaining node of the client's cluster responds
/// late, as on an overloaded machine.
#[tokio::test]
async fn a_client_waits_for_the_slow_nodes_of_its_cluster() {
    for lacks_id in [false, true] {
        let (mut ours, theirs, addrs) = split(lacks_id);
        ours.elect(0);
        ours.kill(1);
        ours.world().get_leader_delay = Duration::from_millis(500);
        assert!(write_briefly(&client(addrs)).await.is_err(), "lacks ID: {lacks_id}");
        assert_eq!(theirs.world().writes.len(), 0, "lacks ID: {lacks_id}");
    }
}

/// The client may read from any member, and the configuration contains the address of the foreign
/// node.
#[tokio::test]
async fn reads_from_any_member_do_not_reach_another_cluster() {
    for lacks_id in [false, true] {
        let (ours, theirs, addrs) = split(lacks_id);
        ours.world().followers_serve = true;
        let key = raft_kv::Query::Get { key: "k".into() }.encode();
        for from in [ReadFrom::Any, ReadFrom::Followers] {
            for _ in 0..5 {
                let client = client(addrs.clone());
                let within = TIME_LIMIT;
                client.query_from(key.clone(), Consistency::Stale, from, within).await.unwrap();
                let read = client.query_from(key.clone(), Consistency::Linearizable, from, within);
                read.await.unwrap();
            }
        }
        assert_eq!(theirs.world().reads, 0, "lacks ID: {lacks_id}");
    }
}

/// Each host's cluster file lists only that host. The client cannot know which cluster the user
/// means.
#[tokio::test]
async fn without_a_majority_in_one_cluster_nothing_is_sent() {
    for lacks_id in [false, true] {
        let clusters = [1, 2, 3].map(|id| Fakes::start_with_ids(id..=id));
        for fakes in &clusters {
            fakes.world().lacks_id = lacks_id;
        }
        let addrs: Vec<String> = clusters.iter().flat_map(Fakes::addrs).collect();
        // Retrying cannot help. If the client retried even once, it would back off forever.
        let client = Client::new(Options {
            operation_timeout: Duration::MAX,
            backoff_min: Duration::MAX,
            backoff_max: Duration::MAX,
            ..long_timeouts(addrs.clone())
        });
        let error = within(write(&client, "k")).await.unwrap_err();
        assert_matches!(error, ClientError::Failed(_));
        let printed = error.to_string();
        assert!(printed.contains("3 different clusters"), "{printed}");
        assert!(addrs.iter().all(|addr| printed.contains(addr)), "{printed}");
        assert!(clusters.iter().all(|fakes| fakes.world().writes.is_empty()));
        let mut command = Command::cargo_bin("raft-client").unwrap();
        let output =
            command.args(["--endpoints", &addrs.join(","), "put", "k", "v"]).output().unwrap();
        let printed = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(3), "{printed}");
        assert!(printed.contains("hint: a node whose cluster file lists only itself"), "{printed}");
    }
}

/// Two of three nodes have lost their data and bootstrapped a new cluster. The user specifies only
/// the third node, which still has the data, so the client must not use the new cluster.
#[tokio::test]
async fn member_discovery_does_not_switch_clusters() {
    for lacks_id in [false, true] {
        let mut ours = Fakes::start(3);
        let theirs = Fakes::start_with_ids(1..=2);
        for id in [1, 2] {
            ours.kill(id);
            let stolen = theirs.addr(id);
            ours.world().addrs.insert(id, stolen.clone());
            ours.world().members.get_mut(&id).unwrap().client_addr = stolen;
        }
        ours.elect(0);
        for fakes in [&ours, &theirs] {
            fakes.world().lacks_id = lacks_id;
        }
        for _ in 0..5 {
            let short = Options {
                operation_timeout: Duration::from_millis(600),
                ..Options::new([ours.addr(3)])
            };
            assert!(write(&Client::new(short), "k").await.is_err(), "lacks ID: {lacks_id}");
        }
        assert!(theirs.world().writes.is_empty(), "lacks ID: {lacks_id}");
    }
}

/// The client has a stale cluster file, whose other endpoints no longer respond.
#[tokio::test]
async fn a_cluster_that_was_shrunk_works_with_an_old_file() {
    for lacks_id in [false, true] {
        let fakes = Fakes::start(1);
        fakes.world().lacks_id = lacks_id;
        let (_one, one) = nobody();
        let (_other, other) = nobody();
        let client = client([one, other, fakes.addr(1)]);
        assert_eq!(write(&client, "k").await.unwrap(), 1);
    }
}

/// A client stays with its first cluster, even if only another cluster is still responding.
#[tokio::test]
async fn a_client_stays_with_its_cluster() {
    let mut ours = Fakes::start(2);
    let theirs = Fakes::start_with_ids(1..=1);
    let client = client([ours.addr(1), ours.addr(2), theirs.addr(1)]);
    assert_eq!(write(&client, "k").await.unwrap(), 1);
    ours.kill(1);
    ours.kill(2);
    let error = write_briefly(&client).await.unwrap_err();
    // Whether the outcome is unknown depends on when the client notices the broken connection.
    let reasons = error.reasons();
    let kinds: Vec<FaultKind> = reasons.iter().map(|(_, fault)| fault.kind).collect();
    assert!(kinds.contains(&FaultKind::OtherCluster), "{error}");
    assert!(theirs.world().writes.is_empty());
}

/// The cluster is assigned an ID while the client is using it.
#[tokio::test]
async fn a_cluster_that_gets_an_id_is_still_the_same() {
    let mut fakes = Fakes::start(3);
    fakes.world().cluster_id = 0;
    let client = client(fakes.addrs());
    write(&client, "k").await.unwrap();
    fakes.world().cluster_id = 7;
    write(&client, "k").await.unwrap();
    fakes.elect(2);
    fakes.kill(1);
    assert_eq!(write(&client, "k").await.unwrap(), 2);
}

/// The client checks the node's identity once per connection, not per request.
#[tokio::test]
async fn identity_is_checked_once_per_connection() {
    let fakes = Fakes::start(1);
    let client = client(fakes.addrs());
    for _ in 0..20 {
        write(&client, "k").await.unwrap();
    }
    assert_eq!(fakes.world().identified, 1);
}

fn run(addrs: &[String], command: &[&str]) -> (i32, String) {
    let mut binary = Command::cargo_bin("raft-client").unwrap();
    let output = binary.args(["--endpoints", &addrs.join(",")]).args(command).output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(text).unwrap())
}

#[test]
fn status_says_which_node_belongs_to_which_cluster() {
    let (ours, theirs, addrs) = split(false);
    ours.world().applied = 7;
    theirs.world().applied = 7;
    theirs.world().hashes.insert(3, 5);
    let (code, printed) = run(&addrs, &["status"]);
    assert_eq!(code, 8, "separate clusters may differ at the same index: {printed}");
    let line = "2 clusters have the name `fake`: n1, n2 (leader n1); n3 (leader n3)";
    assert!(printed.contains(line), "{printed}");
    assert!(printed.contains("n3 has formed its own cluster"), "{printed}");
    assert!(printed.contains("The leader then readmits it"), "{printed}");

    let ids = [&ours, &theirs].map(|fakes| format!("{:016x}", fakes.world().cluster_id));
    for (nodes, id) in ["n1, n2", "n3"].into_iter().zip(&ids) {
        assert!(printed.contains(&format!("\n{nodes}: cluster ID {id}\n")), "{printed}");
    }
    let (_, printed) = run(&addrs, &["status", "-o", "json"]);
    let printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
    let shown = printed["nodes"].as_array().unwrap().iter().map(|node| &node["cluster_id"]);
    assert!(shown.eq([&ids[0], &ids[0], &ids[1]]), "{printed:#}");
}

/// The user specifies one node from each of two healthy clusters. No data has been lost.
#[test]
fn status_advises_nothing_for_two_healthy_clusters() {
    let one = Fakes::start(3);
    let other = Fakes::start(3);
    one.world().applied = 7;
    other.world().applied = 22;
    for (first, second) in [(1, 2), (2, 2), (3, 1)] {
        let (_, printed) = run(&[one.addr(first), other.addr(second)], &["status"]);
        assert!(printed.contains("2 clusters have the name `fake`"), "{printed}");
        assert!(!printed.contains("recover") && !printed.contains("director"), "{printed}");
    }
}

/// `raft-server recover` has created a cluster with a different name from the data on n3.
#[test]
fn status_does_not_advise_undoing_a_recovery() {
    let (_ours, theirs, addrs) = split(false);
    theirs.world().cluster = "recovered".to_owned();
    let (code, printed) = run(&addrs, &["status"]);
    assert_eq!(code, 8, "{printed}");
    assert!(printed.contains("the nodes belong to 2 clusters"), "{printed}");
    assert!(!printed.contains("formed") && !printed.contains("director"), "{printed}");
    // The names can be equal if the other nodes were started with the new cluster file.
    theirs.world().cluster = "fake".to_owned();
    theirs.world().applied = 22;
    let (_, printed) = run(&addrs, &["status"]);
    assert!(!printed.contains("formed") && !printed.contains("director"), "{printed}");
}

/// Two of three nodes have lost their data directories, and bootstrapped a new cluster.
#[test]
fn status_and_set_config_keep_the_only_copy_of_the_data() {
    let (ours, theirs, addrs) = split(false);
    ours.world().applied = 2;
    theirs.world().applied = 22;
    theirs.elect(0);
    let members = ours.world().members.clone();
    theirs.world().members = members;
    let (code, printed) = run(&addrs, &["status"]);
    assert_eq!(code, 8, "{printed}");
    assert!(
        printed.contains("n1, n2 have new data directories, and only n3 has the earlier log"),
        "{printed}"
    );
    assert!(printed.contains("the earlier log, up to index 22"), "{printed}");
    assert!(printed.contains("raft-server recover"), "{printed}");
    let (code, printed) = run(&addrs, &["set-config", "--remove", "3"]);
    assert_eq!(code, 4, "{printed}");
    assert!(printed.contains("raft-server recover") && printed.contains("--force"), "{printed}");
    assert!(ours.world().members.contains_key(&3));
    let (code, printed) = run(&addrs, &["set-config", "--remove", "3", "--force"]);
    assert_eq!(code, 0, "{printed}");
}

/// `localhost` and 127.0.0.1 are the same host.
#[test]
fn a_node_is_counted_once_however_its_address_is_spelled() {
    let fakes = Fakes::start(3);
    fakes.world().applied = 4;
    let spelled = |addr: String| addr.replace("127.0.0.1", "localhost");
    for addrs in [fakes.addrs().into_iter().map(spelled).collect(), vec![spelled(fakes.addr(1))]] {
        let (code, printed) = run(&addrs, &["status"]);
        assert!(code == 0 && printed.contains("3/3 up"), "{printed}");
        let (code, printed) = run(&addrs, &["hash"]);
        assert!(
            code == 0
                && printed.contains(
                    "all 3 nodes applied the same entries with the same results up to index 4"
                ),
            "{printed}"
        );
    }
}

/// The nodes have new addresses, but the configuration still has the old ones.
#[test]
fn member_at_a_new_address_does_not_count_as_down() {
    let fakes = Fakes::start(2);
    fakes.world().applied = 4;
    let addrs = fakes.addrs();
    let (_nobody, nobody) = nobody();
    let mut moved = fakes.world().member(2, MemberRole::Voter);
    moved.client_addr.clone_from(&nobody);
    fakes.world().members.insert(2, moved);
    let (code, printed) = run(&addrs, &["status"]);
    assert!(code == 0 && printed.contains("2/2 up"), "{printed}");
    assert!(printed.contains(&nobody) && printed.contains("set-config --file"), "{printed}");
}

/// A node does not even respond to `GetIdentity`, so the connection eventually breaks. The next
/// request must report a timeout again.
#[tokio::test]
async fn silent_node_is_reported_each_time() {
    let (_mute, mute) = mute();
    let attempt_timeout = Duration::from_millis(200);
    let client = Client::new(Options { attempt_timeout, ..Options::new([mute.clone()]) });
    for _ in 0..2 {
        let fault = client.status(&mute).await.status.unwrap_err();
        assert_eq!(fault.kind, FaultKind::TimedOut, "{fault}");
        tokio::time::sleep(Duration::from_millis(2500)).await;
    }
}
