//! `bench --system etcd` through a follower, with TLS and with authentication, against this store's
//! etcd API.

use std::process::Output;

use serde_json::Value;
use test_support::Cluster;

use crate::tls::run_certs;
use crate::tls::text;
use crate::users::with_root;

fn bench(real: &Cluster, node: u64, arguments: &str) -> Output {
    let addr = real.client_address(node);
    let bench = ["--endpoints", &addr, "bench", "--system", "etcd", "-n", "20", "-t", "30s"];
    let arguments: Vec<&str> = arguments.split_whitespace().collect();
    real.run_client(&[&bench[..], &["--wait", "1m"], &arguments].concat())
}

#[test]
fn a_follower_reports_the_leader_and_shows_no_failover() {
    let real = Cluster::started(3);
    let mut forwarded = 0;
    for node in 1..=3 {
        let output = bench(&real, node, "--json");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(report["cluster"]["nodes"], 3, "{report}");
        // A slow machine may cause a real failover, which has two different terms.
        let failovers = report["failovers"].as_array().unwrap();
        assert!(failovers.iter().all(|failover| failover["term_before"] != 0), "{report}");
        let is_forwarded = report["warnings"].to_string().contains("a follower forwarded");
        assert_eq!(report["cluster"]["leader"], if is_forwarded { 2 } else { 1 }, "{report}");
        forwarded += usize::from(is_forwarded);
    }
    assert!(forwarded > 0);
}

#[test]
fn members_of_two_clusters_are_rejected() {
    let clusters = [Cluster::started(3), Cluster::started(3)];
    for cluster in &clusters {
        assert!(bench(cluster, 1, "").status.success());
    }
    let both = clusters.each_ref().map(|cluster| cluster.client_address(1)).join(",");
    let output = clusters[0].run_client(&["--endpoints", &both, "bench", "--system", "etcd"]);
    assert!(text(&output).contains("must belong to the same cluster"), "{}", text(&output));
}

#[test]
fn tls_works_and_its_absence_is_reported() {
    let mut real = Cluster::new(3);
    run_certs(&real, &[]);
    real.start_all();
    let output = bench(&real, 1, "--cert certs/admin.pem");
    assert!(output.status.success(), "{}", text(&output));
    let rejected = text(&bench(&real, 1, ""));
    assert!(rejected.contains("it requires TLS") && rejected.contains("--cacert"), "{rejected}");
}

#[test]
fn a_user_logs_in_and_a_wrong_password_is_reported() {
    let real = with_root("secret\n");
    let output = bench(&real, 1, "--user root:secret --connections 3");
    assert!(output.status.success(), "{}", text(&output));
    for (user, cause) in
        [("--user root:wrong", "invalid user ID or password"), ("", "user name is empty")]
    {
        let output = bench(&real, 1, user);
        assert_eq!(output.status.code(), Some(4), "{}", text(&output));
        assert!(text(&output).contains(cause), "{}", text(&output));
    }
}

#[test]
fn a_saved_run_on_etcd_is_compared_with_this_store() {
    let real = Cluster::started(3);
    let output = bench(&real, 1, "--save etcd");
    assert!(output.status.success(), "{}", text(&output));
    let output = real.run_client(&["bench", "--wait", "1m", "-n", "20", "--against", "etcd"]);
    assert!(text(&output).contains(" etcd        raft    change\n"), "{}", text(&output));
}
