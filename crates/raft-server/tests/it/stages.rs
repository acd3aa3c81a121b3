//! Per-stage write latency, as measured by three nodes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use hdrhistogram::serialization::Deserializer;
use raft_api::pb;
use raft_kv::Command;
use test_support::{Cluster, until};
use tokio_stream::iter;

const WRITES: usize = 200;

/// Returns a node's measurements since startup.
async fn measurements(cluster: &Cluster, id: u64) -> BTreeMap<String, Histogram<u64>> {
    let request = pb::StatusRequest { stages: true };
    let status = cluster.management(id).await.status(request).await.unwrap().into_inner();
    let stages = status.stages.into_iter().map(|stage| {
        let times: Histogram<u64> =
            Deserializer::new().deserialize(&mut stage.histogram.as_ref()).unwrap();
        assert_eq!(times.len(), stage.count, "{}", stage.name);
        (stage.name, times)
    });
    stages.collect()
}

fn write() -> pb::ProposeRequest {
    pb::ProposeRequest { data: Command::Propose { data: "data".into() }.encode(), session: None }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap()
}

/// The leader measures every acknowledged write, from any kind of request. No stage takes longer
/// than the complete write, and the followers measure their own stages. A status response contains
/// the measurements only on request.
#[tokio::test]
async fn every_write_is_measured() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    // The first write without a session makes the node open a session.
    cluster.put("typed", b"0").await;
    let mut client = cluster.management(leader).await;
    let before = measurements(&cluster, leader).await;
    let mut total = Histogram::<u64>::new(3).unwrap();
    for _ in 0..WRITES {
        let started_at = Instant::now();
        assert!(client.propose(write()).await.unwrap().into_inner().success);
        total.record(nanos(started_at.elapsed())).unwrap();
    }
    assert_eq!(cluster.leader().await, leader, "unexpected leader change");

    let since = |after: &BTreeMap<String, Histogram<u64>>, name: &str| {
        let mut times = after[name].clone();
        times.subtract(&before[name]).unwrap();
        times
    };
    let after = measurements(&cluster, leader).await;
    let mut sum = 0;
    for name in ["queue", "commit", "reply"] {
        let times = since(&after, name);
        assert_eq!(times.len(), WRITES as u64, "{name}");
        // Each write's stage is shorter than the complete write, so this comparison holds on any
        // machine.
        let part = times.value_at_quantile(0.5);
        let total = total.value_at_quantile(0.5);
        assert!(part <= total + total / 50, "{name}: {part} ns of {total} ns");
        sum += part;
    }
    assert!(sum <= 3 * total.value_at_quantile(0.5) + 1000, "{sum} ns");
    for name in ["apply", "wal wait", "wal write", "fsync"] {
        let count = since(&after, name).len();
        assert!((1..=2 * WRITES as u64).contains(&count), "{name}: {count}");
    }
    for id in cluster.ids().filter(|&id| id != leader) {
        until("a follower to measure its stages", || async {
            let measurements = measurements(&cluster, id).await;
            let counted = |name: &str| !measurements[name].is_empty();
            counted("follow") && counted("fsync") && counted("apply") && !counted("queue")
        })
        .await;
    }

    let mut responses =
        client.propose_stream(iter(vec![write(); WRITES])).await.unwrap().into_inner();
    while responses.message().await.unwrap().is_some() {}
    cluster.put("typed", b"1").await;
    let last = measurements(&cluster, leader).await;
    for name in ["queue", "commit", "reply"] {
        assert_eq!(since(&last, name).len(), 2 * WRITES as u64 + 1, "{name}");
    }
    assert_eq!(cluster.status(leader).await.stages, [], "stages were not requested");
}
