//! Transactions, reads at a revision, watches and leases, against real servers.

use std::assert_matches;
use std::fmt::Write as _;
use std::time::Duration;

use futures_util::future::join_all;
use raft_sdk::internal::commands;
use raft_sdk::{
    Client, ClientError, Condition, Consistency, Event, FailedKind, KeyValue, Keys, Op, Read,
    StoreError, Txn,
};
use test_support::Cluster;

use crate::library::library_client;

async fn leader(client: &Client) -> u64 {
    commands::put(client, "probe".into(), "".into()).await.unwrap().receipt.leader
}

async fn write_pairs(client: Client, count: usize) {
    for _ in 0..count {
        client
            .kv()
            .txn(Txn::new().then(Op::put("w/a", "")).then(Op::put("w/b", "")))
            .await
            .unwrap();
    }
}

fn two_puts(events: &[Event]) -> (&KeyValue, &KeyValue) {
    let [Event::Put(a), Event::Put(b)] = events else { panic!("{events:?}") };
    (a, b)
}

/// Each node is killed once while clients write, so both the watch and the writers lose their node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_and_transactions_survive_killed_nodes() {
    const WRITERS: usize = 4;
    const WRITES: usize = 25;
    let mut real = Cluster::started(3);
    let client = library_client(&real).await;
    let mut watch = client.kv().watch(Keys::prefix("w/")).await.unwrap();
    let mut versions = 0;
    let mut revision = 0;
    for (round, node) in (1..).zip(real.ids()) {
        let mut writers = tokio::task::JoinSet::new();
        for client in vec![client.clone(); WRITERS] {
            writers.spawn(write_pairs(client, WRITES));
        }
        let mut victim = Some(node);
        while versions < i64::try_from(round * WRITERS * WRITES).unwrap() {
            for pair in watch.next().await.unwrap().chunks(2) {
                let (a, b) = two_puts(pair);
                versions += 1;
                assert_eq!((a.version, b.version), (versions, versions));
                assert!(revision < a.mod_revision && a.mod_revision == b.mod_revision);
                revision = a.mod_revision;
            }
            if let Some(node) = victim.take() {
                real.kill(node);
            }
        }
        writers.join_all().await;
        real.start(node);
    }
    assert_eq!(client.kv().read(Keys::one("w/a")).await.unwrap().pairs[0].version, versions);
}

#[tokio::test]
async fn transaction_retried_on_the_next_leader_is_applied_once() {
    let mut real = Cluster::started(3);
    let client = library_client(&real).await;
    let leader = leader(&client).await;
    let txn = Txn::new().when(Condition::missing("owner")).then(Op::put("owner", "me"));
    let session = client.session_state().await.unwrap();
    let first = commands::transact(&client, txn.clone()).await.unwrap();
    real.kill(leader);
    client.resume(session);
    let repeated = commands::transact(&client, txn.clone()).await.unwrap();
    assert!(repeated.receipt.duplicate && repeated.value.succeeded);
    assert_eq!(repeated.value, first.value);
    assert!(!client.kv().txn(txn).await.unwrap().succeeded);
}

/// The reads start on a shared stream. Together, the large results exceed its response budget.
#[tokio::test]
async fn concurrent_reads_get_their_own_values() {
    let real = Cluster::started(3);
    let client = library_client(&real).await;
    let value = |key: u8| vec![key; if key == 0 { 512 << 10 } else { 10 }];
    for key in 0..3 {
        client.kv().put(vec![key], value(key)).await.unwrap();
    }
    let check = async |key| {
        let found =
            commands::get(&client, vec![key].into(), Consistency::Linearizable).await.unwrap();
        assert!(found.value.unwrap() == value(key), "key {key}");
    };
    join_all([0, 1, 2].repeat(100).into_iter().map(check)).await;
}

/// The node rejects the first command after reading it, and the second by its length alone.
#[tokio::test]
async fn oversized_write_fails_as_too_large() {
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    for bytes in [5 << 20, raft_api::pb::COMMAND_BYTES_MAX] {
        let error = client.propose(vec![0; bytes].into()).await.unwrap_err();
        let ClientError::Failed(failed) = error else { panic!("{bytes} bytes: {error}") };
        assert_eq!(failed.kind, FailedKind::TooLarge, "{bytes} bytes: {failed}");
    }
}

/// The large values do not fit in one message, so the client must also adapt the page size.
#[tokio::test]
async fn pages_are_from_one_revision() {
    let real = Cluster::started(3);
    let client = library_client(&real).await;
    let small = (0..1500).map(|key| Op::put(format!("k/{key:04}"), "old"));
    client.kv().txn(small.fold(Txn::new(), Txn::then)).await.unwrap();
    let mut pages = client.kv().read_pages(Keys::prefix("k/"));
    let first = pages.next().await.unwrap().unwrap();
    assert_eq!(client.kv().delete_keys(Keys::prefix("k/")).await.unwrap(), 1500);
    let second = pages.next().await.unwrap().unwrap();
    assert_eq!((first.pairs.len() + second.pairs.len(), second.count), (1500, 1500));
    assert_eq!((second.revision, pages.next().await), (first.revision, Ok(None)));
    assert_eq!(client.kv().count(Keys::all()).await, Ok(0));
    let old = Read::new(Keys::all()).at(first.revision).limit(1200).keys_only();
    let old = client.kv().read(old).await.unwrap();
    assert_eq!((old.pairs.len(), old.count, old.pairs[0].value.len()), (1200, 1500, 0));

    for key in 0..6 {
        client.kv().put(format!("large/{key}"), vec![7; 3 << 20]).await.unwrap();
    }
    assert_eq!(client.kv().read(Keys::prefix("large/")).await.unwrap().pairs.len(), 6);
}

#[tokio::test]
async fn compacted_revision_is_a_typed_error() {
    let real = Cluster::started(3);
    let client = library_client(&real).await;
    for written in join_all((0..4).map(|_| client.kv().put("k", ""))).await {
        written.unwrap();
    }
    let compact = raft_kv::messages::CompactionRequest { revision: 4, physical: false };
    client.propose(raft_kv::request::Request::Compact(compact).encode()).await.unwrap();
    let found = client.kv().read(Read::new(Keys::all()).at(2)).await;
    assert_matches!(found, Err(StoreError::Compacted { .. }));
    // The watch may be on a follower, which applies the compaction slightly later.
    let error = loop {
        match client.kv().watch_from(Keys::all(), 2).await.unwrap().next().await {
            Ok(events) => assert_eq!(events[0].revision(), 2),
            Err(error) => break error,
        }
    };
    assert_matches!(error, StoreError::Compacted { oldest: Some(4), .. });
}

/// Compares the output of each command with tests/screens/store.txt.
#[tokio::test]
async fn key_commands_print_their_results_and_errors() {
    let real = Cluster::started(3);
    let lease = library_client(&real)
        .await
        .kv()
        .grant(Duration::from_hours(1))
        .await
        .unwrap()
        .id
        .to_string();
    let mut transcript = String::new();
    for line in include_str!("../screens/store.txt").lines().filter(|line| line.starts_with("$ ")) {
        let words = shell_words::split(&line[2..].replace("LEASE", &lease)).unwrap();
        let output = real.run_client(&words[1..].iter().map(String::as_str).collect::<Vec<_>>());
        let mut printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        if let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(&printed) {
            // These fields depend on the election and on the time.
            for name in ["index", "term", "node", "leader", "attempts", "duplicate", "remaining_us"]
            {
                fields.remove(name);
            }
            printed = serde_json::Value::Object(fields).to_string();
        }
        writeln!(transcript, "{line}").unwrap();
        let printed =
            printed.replace(test_support::built("raft-client").to_str().unwrap(), "raft-client");
        for line in printed.replace(&lease, "LEASE").lines() {
            writeln!(transcript, "{line}").unwrap();
        }
        if !output.status.success() {
            writeln!(transcript, "exit {}", output.status.code().unwrap()).unwrap();
        }
    }
    let mut mint = goldenfile::Mint::new("tests/screens");
    std::fs::write(mint.new_goldenpath("store.txt").unwrap(), transcript).unwrap();
}
