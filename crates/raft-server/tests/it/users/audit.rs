//! Audit logging: nodes log user changes and failed logins, without leaking secrets.

use super::*;
use crate::scrape::Scrape;

const MISPLACED: &str = "m1spl4ced";

/// Waits for a line with all these parts and returns the number of such lines.
async fn lines_with(cluster: &Cluster, id: u64, parts: &[&str]) -> usize {
    let count = || {
        cluster.log(id).lines().filter(|line| parts.iter().all(|part| line.contains(part))).count()
    };
    until(parts[0], async || count() > 0).await;
    count()
}

#[tokio::test]
async fn every_node_logs_each_change_once() {
    let (mut cluster, root) = started(3, "").await;
    root.call("Auth/UserGrantRole", role_request("web", MISPLACED)).await.unwrap_err();
    root.call("Auth/RoleAdd", format!("odd\nname:{MISPLACED}")).await.unwrap();
    root.call("Auth/UserDelete", "web".to_owned()).await.unwrap();
    root.call("Auth/AuthDisable", ()).await.unwrap();
    for id in cluster.ids() {
        for parts in [
            ["added a user", r#"user="web""#],
            [
                "granted a permission to a role",
                r#"role="web" keys="[web/, web0)" access="READWRITE""#,
            ],
            ["granted a role to a user", r#"user="web" role="web""#],
            ["added a role", r#"role="odd\nname:***""#],
            ["deleted a user", r#"user="web" by="root""#],
            ["disabled authentication", r#"by="root""#],
        ] {
            assert_eq!(lines_with(&cluster, id, &parts).await, 1, "{parts:?}");
        }
        assert!(![MISPLACED, "$2b$", "replayed"].iter().any(|text| cluster.log(id).contains(text)));
    }
    cluster.kill(2);
    cluster.start(2);
    lines_with(&cluster, 2, &["deleted a user", "replayed=true"]).await;
}

#[tokio::test]
async fn failed_logins_are_counted_and_logged_rarely() {
    let (cluster, root) = started(1, "").await;
    for (name, password) in [("web", MISPLACED); 5].into_iter().chain([(MISPLACED, "web")]) {
        root.log_in(name, password).await.map(drop).unwrap_err();
    }
    assert_eq!(lines_with(&cluster, 1, &["unknown user", "from=127.0.0.1:"]).await, 1);
    assert_eq!(
        lines_with(&cluster, 1, &["wrong password", r#"user="web" from=127.0.0.1:"#]).await,
        1
    );
    assert!(!cluster.log(1).contains(MISPLACED));
    assert_eq!(Scrape::of(&cluster, 1).await.count("raft_logins_failed_total", &[]), 6);
}
