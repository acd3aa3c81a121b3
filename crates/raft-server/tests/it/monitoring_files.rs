//! The Prometheus and Grafana files in deploy/, and the examples on the monitoring page.
//!
//! `promtool` checks them. If it is not installed, those checks are skipped with a message.

use std::collections::BTreeSet;
use std::fs::{read_to_string, write};
use std::process::{Command, Stdio};

use raft_api::etcd::PutRequest;
use raft_api::etcd::kv_client::KvClient;
use serde_json::{Value, json};
use test_support::{Cluster, code_blocks, connect, installed, root, until};

use crate::api_page::run;
use crate::scrape::{LabelSet, Scrape, parse_series};

fn promtool(arguments: &[&str]) -> Command {
    let mut command = Command::new("promtool");
    command.args(arguments).current_dir(root().join("deploy"));
    command
}

fn alerts() -> String {
    read_to_string(root().join("deploy/alerts.yaml")).unwrap()
}

/// The queries of the dashboard. Its variables have values that select everything.
fn queries() -> Vec<String> {
    let dashboard = read_to_string(root().join("deploy/dashboard.json")).unwrap();
    let dashboard: Value = serde_json::from_str(&dashboard).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let targets = panels.iter().flat_map(|panel| panel["targets"].as_array().unwrap());
    let queries = targets.map(|target| target["expr"].as_str().unwrap().to_owned());
    queries.map(|query| query.replace("$job", ".*").replace("$__rate_interval", "5m")).collect()
}

/// The series that a text mentions, each with the labels that it must have. Prometheus itself adds
/// the labels `job` and `instance`.
fn mentioned(text: &str) -> BTreeSet<(String, LabelSet)> {
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let starts = ["raft_", "process_"].into_iter().flat_map(|prefix| text.match_indices(prefix));
    let starts = starts.filter(|(at, _)| !text[..*at].ends_with(is_name));
    starts
        .map(|(at, _)| {
            let rest = &text[at..];
            let end = rest.find(|letter| !is_name(letter)).unwrap_or(rest.len());
            let labels = rest[end..].strip_prefix('{').and_then(|rest| rest.split('}').next());
            let labels = labels.unwrap_or_default().split(',').map(str::trim);
            let exact = labels.filter(|label| label.contains("=\"")).collect::<Vec<_>>().join(",");
            match exact.as_str() {
                "" => (rest[..end].to_owned(), LabelSet::new()),
                labels => parse_series(&format!("{}{{{labels}}}", &rest[..end])),
            }
        })
        .collect()
}

/// The alerts and the dashboard only use series that a node really has.
#[tokio::test]
async fn alerts_and_dashboard_use_existing_series() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let scrape = Scrape::of(&cluster, leader).await;
    let alerts = alerts();
    let expressions = alerts.split("expr:").skip(1).map(|rest| rest.split("labels:").next());
    let expressions: Vec<String> =
        expressions.map(|expression| expression.unwrap().to_owned()).chain(queries()).collect();
    assert!(expressions.len() > 25, "{expressions:?}");
    for expression in &expressions {
        for (name, labels) in mentioned(expression) {
            let has = |(series, own): &(String, LabelSet)| {
                *series == name && labels.iter().all(|(key, value)| own.get(key) == Some(value))
            };
            assert!(scrape.samples.keys().any(has), "{name} {labels:?} in {expression}");
        }
    }

    if installed("promtool").is_some() {
        let mut check = promtool(&["check", "metrics"]);
        let mut check = check.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        // etcd has gauges whose names end in `_total`, and dashboards depend on these names.
        let lines = scrape.text.split_inclusive('\n');
        let text: String = lines.filter(|line| !line.contains("etcd_debugging_mvcc_")).collect();
        std::io::Write::write_all(&mut check.stdin.take().unwrap(), text.as_bytes()).unwrap();
        let output = check.wait_with_output().unwrap();
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && stdout.is_empty(), "{stdout}");
    }
}

/// Each alert links to its runbook.
#[test]
fn every_alert_has_a_runbook() {
    let page = include_str!("../../../../docs/reference/monitoring.md");
    let sections: BTreeSet<&str> =
        page.lines().filter_map(|line| line.strip_prefix("### ")).collect();
    let alerts = alerts();
    let values = |key: &str| -> Vec<String> {
        let values = alerts.lines().filter_map(|line| line.split_once(key));
        values.map(|(_, value)| value.trim().to_owned()).collect()
    };
    let names = values("- alert:");
    assert_eq!(names.iter().map(String::as_str).collect::<BTreeSet<_>>(), sections);
    let links =
        names.iter().map(|name| format!("docs/reference/monitoring.md#{}", name.to_lowercase()));
    assert_eq!(values("runbook:"), links.collect::<Vec<_>>());
}

/// Prometheus evaluates the condition of etcd's alert on the samples of a real node.
#[tokio::test]
async fn etcd_no_leader_fires_only_without_a_leader() {
    if installed("promtool").is_none() {
        return;
    }
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    let alone = Scrape::of(&cluster, 1).await.count("etcd_server_has_leader", &[]);
    cluster.start(2);
    let has_leader = async || Scrape::of(&cluster, 1).await.count("etcd_server_has_leader", &[]);
    until("a leader", async || has_leader().await != alone).await;
    let values = format!("{alone} {alone} {}", has_leader().await);

    let dir = tempfile::tempdir().unwrap();
    let condition = r#"etcd_server_has_leader{job=~".*etcd.*"} == 0"#;
    let rule = json!({ "alert": "etcdNoLeader", "expr": condition, "for": "1m" });
    let rules = json!({ "groups": [{ "name": "etcd", "rules": [rule] }] });
    let at = |time, alerts| json!({ "eval_time": time, "alertname": "etcdNoLeader", "exp_alerts": alerts });
    let test = json!({ "rule_files": ["rules.yaml"], "tests": [{
        "interval": "1m",
        "input_series": [{ "series": r#"etcd_server_has_leader{job="etcd"}"#, "values": values }],
        "alert_rule_test": [at("1m", json!([{ "exp_labels": { "job": "etcd" } }])), at("2m", json!([]))],
    }]});
    write(dir.path().join("rules.yaml"), rules.to_string()).unwrap();
    write(dir.path().join("test.yaml"), test.to_string()).unwrap();
    run(promtool(&["test", "rules", "test.yaml"]).current_dir(dir.path()));
}

/// Conditions on the metrics that etcd's other alerts and its dashboard read. Each must have a
/// result.
const ETCD_QUERIES: [&str; 14] = [
    r#"rate(etcd_network_peer_sent_failures_total{To!=""}[5m]) < 0.01"#,
    r#"histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{To!=""}[5m])) > 0"#,
    "histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0",
    "histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 0",
    r#"histogram_quantile(0.99, rate(grpc_server_handling_seconds_bucket{grpc_type="unary"}[5m])) > 0"#,
    r#"rate(grpc_server_handled_total{grpc_code="OK"}[5m]) > 0"#,
    r#"rate(grpc_server_started_total{grpc_type="unary"}[5m]) > 0"#,
    "increase(etcd_server_leader_changes_seen_total[5m]) + rate(etcd_server_proposals_failed_total[5m]) >= 0",
    "etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes < 0.95",
    "etcd_mvcc_db_total_size_in_use_in_bytes / etcd_mvcc_db_total_size_in_bytes >= 0.5",
    "rate(etcd_network_client_grpc_received_bytes_total[5m]) * rate(etcd_network_client_grpc_sent_bytes_total[5m]) > 0",
    "sum(rate(etcd_network_peer_received_bytes_total[5m])) * sum(rate(etcd_network_peer_sent_bytes_total[5m])) > 0",
    "rate(etcd_server_proposals_committed_total[5m]) * rate(etcd_server_proposals_applied_total[5m]) > 0",
    "etcd_server_proposals_pending + rate(etcd_mvcc_put_total[5m]) > 0",
];

/// Prometheus evaluates [`ETCD_QUERIES`] on two scrapes of a real leader, before and after a write.
#[tokio::test]
async fn queries_of_etcds_alerts_and_dashboard_have_results() {
    if installed("promtool").is_none() {
        return;
    }
    let mut cluster = Cluster::new(2);
    cluster.start_all();
    let leader = cluster.leader().await;
    let before = Scrape::of(&cluster, leader).await;
    let kv = KvClient::new(connect(&cluster.client_address(leader)).await);
    let put = PutRequest { key: "k".into(), ..PutRequest::default() };
    until("a write", async || kv.clone().put(put.clone()).await.is_ok()).await;
    let name = "etcd_network_peer_round_trip_time_seconds_count";
    let to = (3 - leader).to_string();
    let round_trips = |scrape: &Scrape| scrape.count(name, &[("To", &to)]);
    until("a heartbeat", async || {
        round_trips(&Scrape::of(&cluster, leader).await) > round_trips(&before)
    })
    .await;
    let after = Scrape::of(&cluster, leader).await;

    let series = after.samples.iter().map(|(key @ (name, labels), value)| {
        let labels: Vec<_> = labels.iter().map(|(key, value)| format!("{key}={value:?}")).collect();
        let first = before.samples.get(key).map_or("0", String::as_str);
        json!({ "series": format!("{name}{{{}}}", labels.join(",")), "values": format!("{first} {value}") })
    });
    let checks =
        ETCD_QUERIES.map(|query| json!({ "expr": format!("absent({query})"), "eval_time": "1m" }));
    let test = json!({ "interval": "1m", "input_series": series.collect::<Vec<_>>(), "promql_expr_test": checks });
    let dir = tempfile::tempdir().unwrap();
    write(dir.path().join("test.yaml"), json!({ "tests": [test] }).to_string()).unwrap();
    run(promtool(&["test", "rules", "test.yaml"]).current_dir(dir.path()));
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn prometheus_accepts_the_files() {
    if installed("promtool").is_none() {
        return;
    }
    run(&mut promtool(&["check", "rules", "alerts.yaml"]));
    let tests = run(&mut promtool(&["test", "rules", "alerts_test.yaml"]));
    assert!(tests.contains("SUCCESS"), "{tests}");

    let dir = tempfile::tempdir().unwrap();
    let rules: Vec<Value> = queries()
        .iter()
        .enumerate()
        .map(|(number, query)| json!({ "record": format!("query_{number}"), "expr": query }))
        .collect();
    let rules = json!({ "groups": [{ "name": "dashboard", "rules": rules }] });
    write(dir.path().join("dashboard.yaml"), rules.to_string()).unwrap();
    run(promtool(&["check", "rules", "dashboard.yaml"]).current_dir(dir.path()));

    let page = include_str!("../../../../docs/reference/monitoring.md");
    let config = code_blocks(page, "yaml")[0];
    write(dir.path().join("prometheus.yml"), config).unwrap();
    write(dir.path().join("alerts.yaml"), alerts()).unwrap();
    run(promtool(&["check", "config", "prometheus.yml"]).current_dir(dir.path()));
}
