//! An idle node uses almost no CPU time.

use std::time::Duration;

use raft_console::process_stat::ProcessStat;
use test_support::Cluster;

/// The CPU time of a process in all its threads.
fn cpu(cluster: &Cluster, id: u64) -> Duration {
    ProcessStat::of(cluster.pid(id)).unwrap().cpu_time
}

/// The CPU time that an idle node uses in two seconds.
async fn used(cluster: &Cluster, id: u64) -> Duration {
    // Exclude startup.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = cpu(cluster, id);
    tokio::time::sleep(Duration::from_secs(2)).await;
    cpu(cluster, id).saturating_sub(before)
}

const IDLE_CPU_MAX: Duration = Duration::from_millis(200);

/// A node backs off when dialling unreachable peers.
#[tokio::test]
async fn unreachable_peers_cost_little() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    cluster.status(1).await;
    let used = used(&cluster, 1).await;
    assert!(used < IDLE_CPU_MAX, "{used:?}");
}

/// The leader of an idle cluster is idle.
#[tokio::test]
async fn idle_cluster_costs_little() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let used = used(&cluster, leader).await;
    assert!(used < IDLE_CPU_MAX, "{used:?}");
}

/// Writes, backups and peers wait for the snapshot thread. With a low priority, that thread would
/// stall them on a busy machine.
#[tokio::test]
async fn the_snapshot_thread_has_the_normal_priority() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    let nice_of = |name: &str| {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", cluster.pid(1))).unwrap();
        let mut stats =
            tasks.filter_map(|task| std::fs::read_to_string(task.ok()?.path().join("stat")).ok());
        let stat = stats.find(|stat| stat.contains(&format!("({name})"))).unwrap();
        stat.split(' ').nth(18).unwrap().to_owned()
    };
    assert_eq!(nice_of("snapshots"), nice_of("log"));
}
