//! The audit log, and the record of backups.

use test_support::{installed, wait_for};

use super::*;
use crate::permissions::started;

fn deletions(cluster: &Cluster, node: u64) -> Vec<String> {
    let log = cluster.log(node);
    log.lines().filter(|line| line.contains("WARN deleted")).map(str::to_owned).collect()
}

#[test]
fn every_node_logs_a_large_deletion_through_any_api() {
    if installed("curl").is_none() {
        return;
    }
    let cluster = Cluster::started(3);
    for (prefix, keys) in [("few/", 99), ("native\n/", 100), ("json/", 150)] {
        fill(&cluster, prefix, keys, 1);
    }
    let script = format!(
        r#"set -e; raft-client del --prefix few/; raft-client del --prefix $'native\n/'
        curl -sSf http://{}/v3/kv/deleterange -d '{{"key": "anNvbi8=", "range_end": "anNvbjA="}}'"#,
        cluster.client_address(2)
    );
    expect(&cluster, 0, &script);
    for node in 1..=3 {
        let lines =
            wait_for("two lines", || Some(deletions(&cluster, node)).filter(|it| it.len() > 1));
        let [native, json] = &lines[..] else { panic!("{lines:#?}") };
        assert_has(
            native,
            &["100 keys, which revision 5 ", r#"keys=prefix("native\n/")"#, "revision=6"],
        );
        assert_has(json, &["150 keys", r#"keys=prefix("json/")"#, r#"by="anonymous" from="127."#]);
    }
}

#[tokio::test]
async fn routine_deletions_do_not_hide_those_of_another_client() {
    let cluster = started().await;
    write_keys(&cluster, "web/", 100, 1);
    let script = "set -e; for round in $(seq 12); do
            raft-client load keys.jsonl; raft-client --cert certs/web.pem del --prefix web/
        done
        raft-client load keys.jsonl; raft-client del --prefix web/";
    assert_has(&expect(&cluster, 0, script), &["| raft-client --cert certs/web.pem load"]);
    cluster.wait_for_log(1, r#"by="admin""#);
    assert_has(&deletions(&cluster, 1)[0], &[r#"by="web""#]);
}

#[test]
fn all_nodes_remember_a_complete_backup_across_a_restart() {
    if installed("curl").is_none() {
        return;
    }
    let mut cluster = Cluster::started(3);
    let metric = |cluster: &Cluster, node| {
        let script = format!("curl -sSf http://{}/metrics", cluster.http_address(node));
        let metrics = wait_for("the metrics", || {
            Some(run(cluster, &script)).filter(|it| it.status.success())
        });
        let metrics = text(&metrics.stdout);
        let value = metrics
            .lines()
            .find_map(|line| line.strip_prefix("raft_last_backup_timestamp_seconds "));
        value.unwrap().parse::<u64>().unwrap()
    };
    fill(&cluster, "a/", 1, 1);
    assert!(!run(&cluster, "raft-client backup - > /dev/full").status.success());
    assert_eq!([1, 2, 3].map(|node| metric(&cluster, node)), [0; 3]);

    let backup = json_of(&cluster, "raft-client backup file >&2; raft-server inspect file --json");
    assert_eq!(backup["revision"], 2);
    let taken = expect(&cluster, 0, &format!("date -d {} +%s", backup["time"]));
    let taken: u64 = taken.trim().parse().unwrap();
    wait_for("the file", || {
        cluster.data_dir(3).join("LAST_BACKUP").metadata().is_ok_and(|it| it.len() > 0)
    });
    cluster.stop(3);
    cluster.start(3);
    for node in 1..=3 {
        assert!((taken..taken + 100).contains(&metric(&cluster, node)), "n{node}");
    }
}
