//! `raft-client usage`.

use raft_sdk::{Client, Options};
use test_support::{TIME_LIMIT, installed, wait_for};

use super::*;
use crate::permissions::started;

#[tokio::test]
async fn usage_names_prefixes_and_clients_within_the_permissions() {
    let cluster = started().await;
    fill(&cluster, "hog/a/", 50, 989);
    fill(&cluster, "web/", 3, 1);
    let web = "raft-client --cert certs/web.pem";
    expect(&cluster, 0, &format!("{web} lease grant 1h; {web} lease grant 1h"));
    let mut watch = cluster.bash(&format!("exec {web} watch --prefix web/")).spawn().unwrap();
    let usage = wait_for("the watch", || {
        let usage = json_of(&cluster, "raft-client usage --json");
        let mut clients = usage["clients"].as_array().unwrap().iter();
        let web = clients.find(|client| client["name"] == "web" && client["watches"] == 1);
        Some((web?.clone(), usage.clone()))
    });
    watch.kill().unwrap();
    watch.wait().unwrap();
    let (client, usage) = usage;
    assert_eq!(client["leases"], 2, "{usage:#}");
    assert_eq!(usage["prefixes"][0], json!({"prefix": "hog/", "keys": 50, "bytes": 50_000}));
    let admin =
        usage["clients"].as_array().unwrap().iter().find(|client| client["name"] == "admin");
    assert!(admin.unwrap()["received_bytes"].as_u64().unwrap() > 50_000, "{usage:#}");

    let printed = expect(&cluster, 0, "raft-client usage hog/; raft-client usage hog/a/ --limit 1");
    assert_has(&printed, &["hog/a/ ", "(49 more)"]);
    assert!(!printed.contains("vvv"), "{printed}");

    let printed = expect(&cluster, 0, &format!("{web} usage"));
    assert_has(&printed, &["web/ ", "the clients are not shown"]);
    assert!(!printed.contains("hog") && !printed.contains("admin"), "{printed}");
}

/// The certificate alone would grant full access.
#[tokio::test]
async fn usage_runs_as_the_given_user() {
    if installed("etcdctl").is_none() {
        return;
    }
    let cluster = started().await;
    fill(&cluster, "web/", 1, 1);
    let script = format!(
        "set -e; export ETCDCTL_ENDPOINTS=https://{} ETCDCTL_COMMAND_TIMEOUT=50s ETCDCTL_DIAL_TIMEOUT=50s
        export ETCDCTL_CACERT=certs/ca.crt ETCDCTL_CERT=certs/admin.pem ETCDCTL_KEY=certs/admin.pem
        etcdctl user add root:a; etcdctl auth enable; etcdctl user add bob:b
        etcdctl role add web; etcdctl role grant-permission web --prefix read web/; etcdctl user grant-role bob web",
        cluster.client_address(1)
    );
    expect(&cluster, 0, &script);
    let usage = json_of(&cluster, "raft-client --user bob:b usage --json");
    assert_eq!(
        (&usage["total"]["keys"], &usage["clients"]),
        (&1.into(), &Value::Null),
        "{usage:#}"
    );
    expect(&cluster, 4, "raft-client --user bob:wrong usage");
    cluster.wait_for_log(1, r#"user="bob" by="admin" from="127."#);
}

/// The test blocks, so another thread must close the connection that `started` has dropped.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn usage_lists_the_users_of_the_old_ca_until_they_have_new_certificates() {
    let cluster = started().await;
    let old_ca = || json_of(&cluster, "raft-client usage --json")["old_ca"].clone();
    let wait_for_users = |nodes: usize, clients: &[(&str, bool)]| {
        wait_for(&format!("{nodes} nodes and {clients:?}"), || {
            let users = old_ca();
            let listed = users["clients"].as_array()?.iter();
            let listed = listed.map(|row| (row["name"].as_str().unwrap(), row["connections"] != 0));
            let has_clients = listed.eq(clients.iter().copied());
            (has_clients && users["nodes"].as_array()?.len() == nodes).then_some(())
        });
    };
    // `backup` connects only before the rotation, and `web` keeps its old file.
    expect(&cluster, 0, "raft-client --cert certs/backup.pem get-leader; cp certs/web.pem old.pem");
    let watch = "exec raft-client --cert old.pem watch --prefix web/";
    let mut watch = cluster.bash(watch).spawn().unwrap();
    assert_eq!(old_ca(), Value::Null);

    expect(&cluster, 0, "raft-server certs --new-authority");
    wait_for_users(1, &[("admin", true), ("backup", false), ("web", true)]);
    assert_has(
        &expect(&cluster, 0, "raft-client usage --limit 1"),
        &["OLD CA", "(node)", "backup"],
    );

    expect(&cluster, 0, "raft-server certs; raft-client --cert certs/web.pem get-leader");
    wait_for_users(0, &[("backup", false), ("web", true)]);

    watch.kill().unwrap();
    watch.wait().unwrap();
    for client in ["web", "backup"] {
        expect(&cluster, 0, &format!("raft-client --cert certs/{client}.pem get-leader"));
    }
    wait_for_users(0, &[]);
    assert_has(&expect(&cluster, 0, "raft-client usage"), &["\nnobody uses the old CA\n"]);

    expect(&cluster, 0, "rm certs/n2.*; raft-server certs --remove-old-authority");
    wait_for("the end of the rotation", || old_ca().is_null().then_some(()));
}

/// A node also closes its connections when it reloads its certificates.
#[tokio::test]
async fn usage_is_requested_again_if_the_node_has_closed_the_connection() {
    let mut cluster = Cluster::started(1);
    cluster.put("key", b"value").await;
    let addr = cluster.client_address(1);
    let timeouts = Options { operation_timeout: TIME_LIMIT, ..Options::new([&addr]) };
    let client = Client::new(Options { attempt_timeout: TIME_LIMIT, ..timeouts });
    let client = client.connect().await.unwrap();
    client.client_usage(&addr).await.unwrap();
    // This blocks the only runtime thread, so the client does not notice the closed connection.
    cluster.kill(1);
    cluster.start(1);
    wait_for("the node", || cluster.run_client(&["get", "key"]).status.success().then_some(()));
    client.client_usage(&addr).await.unwrap();
}
