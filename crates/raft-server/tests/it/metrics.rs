//! The metrics of real nodes.

use std::collections::{BTreeMap, BTreeSet};

use raft_api::pb;
use raft_kv::Command;
use serde_json::Value;
use test_support::{Cluster, until};

use crate::http::get;
use crate::scrape::Scrape;

const WRITES: u64 = 50;

async fn started(size: usize) -> Cluster {
    let mut cluster = Cluster::new(size);
    cluster.start_all();
    cluster.leader().await;
    cluster
}

async fn write(cluster: &Cluster, leader: u64) {
    let mut client = cluster.management(leader).await;
    for _ in 0..WRITES {
        let data = Command::Put { key: "key".into(), value: "value".into() }.encode();
        let request = pb::ProposeRequest { data, session: None };
        assert!(client.propose(request).await.unwrap().into_inner().success);
    }
}

/// All metrics exist before the first request, counters are monotonic, and every response is
/// counted.
#[tokio::test]
async fn counters_are_complete_and_monotonic() {
    let cluster = started(3).await;
    let leader = cluster.leader().await;
    let first = Scrape::of(&cluster, leader).await;
    assert_eq!(first.count("raft_requests_total", &[("kind", "write"), ("end", "done")]), 0);
    write(&cluster, leader).await;
    let second = Scrape::of(&cluster, leader).await;
    let query = raft_kv::Query::Get { key: "key".into() }.encode();
    let query = pb::QueryRequest { data: query, consistency: 0 };
    let mut client = cluster.management(leader).await;
    assert!(client.query(query).await.unwrap().into_inner().header.unwrap().success);
    let rejected = pb::TransferLeadershipRequest { to: 9 };
    client.transfer_leadership(rejected).await.unwrap();
    let third = Scrape::of(&cluster, leader).await;
    assert_eq!(cluster.leader().await, leader, "unexpected leader change");

    for (before, after) in [(&first, &second), (&second, &third)] {
        assert_eq!(before.series(), after.series());
        for (series, value) in after.samples.iter().filter(|((name, _), _)| after.is_counter(name))
        {
            let old: f64 = before.samples[series].parse().unwrap();
            let new: f64 = value.parse().unwrap();
            assert!(old <= new, "{series:?}");
        }
    }
    let completed = |scrape: &Scrape, kind: &str, end: &str| {
        scrape.count("raft_requests_total", &[("kind", kind), ("end", end)])
    };
    assert_eq!(completed(&second, "write", "done"), WRITES);
    assert_eq!(completed(&third, "read", "done"), 1);
    assert_eq!(completed(&third, "admin", "refused"), 1);
    let total: u64 = ["write", "read", "admin"]
        .iter()
        .flat_map(|kind| ["done", "refused", "overloaded", "unknown"].map(|end| (kind, end)))
        .map(|(kind, end)| completed(&third, kind, end))
        .sum();
    assert_eq!(total, WRITES + 2);
}

/// Histogram buckets are cumulative, and the count and sum cover the same samples as the status's
/// `Stages`.
#[tokio::test]
async fn histograms_are_consistent() {
    let cluster = started(1).await;
    write(&cluster, 1).await;
    let request = pb::StatusRequest { stages: true };
    let status = cluster.management(1).await.status(request).await.unwrap().into_inner();
    let scrape = Scrape::of(&cluster, 1).await;
    assert_eq!(status.stages.len(), 8);
    for stage in status.stages {
        let name = stage.name.replace(' ', "_");
        let labels = [("stage", name.as_str())];
        let mut buckets: Vec<(f64, u64)> = scrape
            .samples
            .iter()
            .filter(|((series, labels), _)| {
                series == "raft_stage_seconds_bucket" && labels["stage"] == name
            })
            .map(|((_, labels), count)| (labels["le"].parse().unwrap(), count.parse().unwrap()))
            .collect();
        buckets.sort_by(|one, other| one.0.total_cmp(&other.0));
        assert_eq!(buckets.len(), 17);
        assert!(buckets.is_sorted_by_key(|bucket| bucket.1), "{name}: {buckets:?}");
        let count = scrape.count("raft_stage_seconds_count", &labels);
        let (limit, all) = *buckets.last().unwrap();
        assert_eq!((limit.is_infinite(), all), (true, count));
        if ["queue", "commit", "reply"].contains(&name.as_str()) {
            assert_eq!((count, stage.count), (WRITES, WRITES), "{name}");
        }
        let sum = scrape.value("raft_stage_seconds_sum", &labels);
        assert_eq!(sum > 0.0, count > 0, "{name}");
        // Each sample exceeds the previous bucket's upper bound.
        let least: f64 = buckets
            .windows(2)
            .map(|pair| {
                let (lower_limit, lower_count) = pair[0];
                let (_, upper_count) = pair[1];
                lower_limit * f64::from(u32::try_from(upper_count - lower_count).unwrap())
            })
            .sum();
        assert!(least <= sum, "{name}: {least} {sum}");
    }
}

/// The gauges have the values of the status, on the leader and on a follower.
#[tokio::test]
async fn gauges_show_the_state() {
    let mut cluster = started(3).await;
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    let down = cluster.ids().find(|&id| id != leader).unwrap();
    let follower = cluster.ids().find(|&id| id != leader && id != down).unwrap();
    cluster.kill(down);
    let label = down.to_string();
    let down_labels = [("peer", label.as_str())];
    until("the leader to lose contact", async || {
        let scrape = Scrape::of(&cluster, leader).await;
        scrape.count("raft_peer_connected", &down_labels) == 0
            && scrape.value("raft_peer_heard_seconds", &down_labels) > 0.0
    })
    .await;
    cluster.put("key", b"other").await;
    for id in [leader, follower] {
        until("the node to apply everything", async || {
            let status = cluster.status(id).await;
            status.applied_index == cluster.status(leader).await.last_index
        })
        .await;
        // This connection stays open, so the metrics count it.
        let mut client = cluster.management(id).await;
        let status = client.status(pb::StatusRequest::default()).await.unwrap().into_inner();
        let scrape = Scrape::of(&cluster, id).await;
        let value = |name: &str| scrape.count(name, &[]);
        let leads = u64::from(id == leader);
        assert_eq!((value("raft_is_leader"), value("raft_has_leader")), (leads, 1));
        assert_eq!((value("raft_is_voter"), value("raft_keys")), (1, 1));
        assert_eq!(value("raft_data_bytes"), 8, "`key` and `other`");
        assert_eq!(value("raft_state_bytes"), 168, "the overhead of a key");
        assert_eq!(value("raft_term"), status.term);
        assert_eq!(value("raft_applied_index"), status.applied_index);
        assert_eq!(value("raft_disk_short"), 0);
        assert_eq!(value("raft_storage_repairs_total"), 0);
        assert_eq!((value("raft_in_doubt"), value("raft_disputed")), (0, 0));
        assert_eq!(scrape.count("raft_peer_awaited", &down_labels), 0, "there is a leader");
        let size = value("raft_disk_size_bytes");
        assert!(size > 0 && value("raft_disk_free_bytes") <= size);
        assert!(value("raft_leader_changes_total") >= 1);
        assert!(scrape.count("raft_connections", &[("port", "client")]) >= 1);
        let behind = scrape.count("raft_peer_behind_entries", &down_labels);
        assert_eq!(behind > 0, id == leader, "{behind}");
        let other = if id == leader { follower } else { leader }.to_string();
        assert_eq!(scrape.count("raft_peer_connected", &[("peer", &other)]), 1);
        drop(client);
    }
}

/// The monitoring page lists all metrics with their types and labels, and no others.
#[tokio::test]
async fn the_page_lists_all_metrics() {
    let cluster = started(3).await;
    let scrape = Scrape::of(&cluster, 1).await;
    let mut labels: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for name in scrape.types.keys() {
        labels.entry(name).or_default();
    }
    for (series, names) in scrape.samples.keys() {
        let metric = scrape.types.keys().filter(|name| series.starts_with(*name));
        let metric = metric.max_by_key(|name| name.len()).unwrap();
        let names = names.keys().map(String::as_str).filter(|name| *name != "le");
        labels.entry(metric).or_default().extend(names);
    }
    let served: BTreeMap<String, String> = labels
        .into_iter()
        .map(|(name, labels)| {
            let labels: Vec<&str> = labels.into_iter().collect();
            (format!("{name} {}", labels.join(",")), scrape.types[name].clone())
        })
        .collect();

    let own = include_str!("../../../../docs/reference/monitoring.md");
    let etcd_page = include_str!("../../../../docs/dev/etcd-compatibility.md");
    let page = [own, etcd_page].map(|page| page.split_once("\n## Metrics").unwrap().1).concat();
    let mut listed = BTreeMap::new();
    for row in page.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.split(" | ").collect();
        for metric in cells[0].split('`').filter(|text| text.contains('_')) {
            let (name, labels) = metric.split_once('{').unwrap_or((metric, "}"));
            let mut labels: Vec<&str> = labels.trim_end_matches('}').split(',').collect();
            labels.sort_unstable();
            listed.insert(format!("{name} {}", labels.join(",")), cells[1].to_owned());
        }
    }
    assert_eq!(listed, served);
}

/// `/status` has the fields of the client's report for this node.
#[tokio::test]
async fn the_status_is_served_as_json() {
    let cluster = started(1).await;
    cluster.put("key", b"value").await;
    let response = async || get(&cluster, 1, "/status").filter(|(code, _)| *code == 200);
    let (_, text) = until("the page", response).await;
    let page: Value = serde_json::from_str(&text).unwrap();
    let status = cluster.status(1).await;
    assert_eq!(page["role"], "leader");
    assert_eq!(page["addr"], cluster.client_address(1));
    assert_eq!(page["commit"], status.commit_index);
    assert_eq!(page["state_hash"], format!("{:016x}", status.state_hash));
    assert_eq!(page["memory"]["data"], 8);
}
