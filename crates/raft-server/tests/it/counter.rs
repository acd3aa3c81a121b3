//! Runs `examples/counter.rs`, an application with a custom state machine, as a three-node cluster.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::sys::signal::Signal;
use raft_api::pb;
use test_support::{Cluster, example, server, until};
use tonic::Code;

use crate::scrape::Scrape;

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn node(cluster: &Cluster, id: u64) -> Command {
    let mut command = Command::new(example("counter"));
    command.arg("--id").arg(id.to_string()).arg("--config").arg(cluster.config());
    command.stdin(Stdio::null()).stdout(Stdio::null());
    command
}

async fn propose(cluster: &Cluster, data: &'static str) -> pb::ProposeResponse {
    let mut leader = cluster.management(cluster.leader().await).await;
    let request = pb::ProposeRequest { data: data.into(), session: None };
    leader.propose(request).await.unwrap().into_inner()
}

/// Sends a linearizable query to a node.
async fn query(cluster: &Cluster, id: u64, data: &'static str) -> pb::QueryResponse {
    let request = pb::QueryRequest { data: data.into(), consistency: 0 };
    cluster.management(id).await.query(request).await.unwrap().into_inner()
}

#[tokio::test]
async fn a_counter_is_replicated() {
    let mut cluster = Cluster::with(3, "raft: {snapshot: {entries: 10}}\n");
    for id in cluster.ids() {
        cluster.run(id, node(&cluster, id));
    }
    let mut sum = 0;
    for _ in 0..10 {
        assert_eq!(propose(&cluster, "add 5").await.result, (sum + 5).to_string());
        assert_eq!(propose(&cluster, "add -2").await.result, (sum + 3).to_string());
        sum += 3;
    }
    for id in cluster.ids() {
        assert_eq!(query(&cluster, id, "value").await.result, "30");
        assert_eq!(query(&cluster, id, "largest").await.result, "32");
    }

    // The state machine rejects invalid commands before they get into the log.
    let last = cluster.status(1).await.last_index;
    let rejected = propose(&cluster, "multiply 5").await;
    assert_eq!(rejected.refusal(), pb::Refusal::Invalid);
    assert!(rejected.message.contains("a command is `add`"), "{}", rejected.message);
    let rejected = query(&cluster, 2, "smallest").await.header.unwrap();
    assert_eq!(rejected.refusal(), pb::Refusal::Invalid);
    assert_eq!(cluster.status(1).await.last_index, last);
    // The methods of the key-value store do not exist.
    let get = pb::GetRequest { key: "x".into(), consistency: 0 };
    let unknown = cluster.kv(1).await.get(get).await.unwrap_err();
    assert_eq!(unknown.code(), Code::Unimplemented);

    // After a restart, the node recovers from its snapshot.
    until("a snapshot", async || cluster.status(3).await.snapshot_index > 0).await;
    cluster.signal(3, Signal::SIGKILL);
    cluster.ended(3).await;
    cluster.run(3, node(&cluster, 3));
    until("the node to be back", async || cluster.status(3).await.leader_id != 0).await;
    assert_eq!(query(&cluster, 3, "largest").await.result, "32");
}

/// The counter has no snapshot, so only its log identifies its state machine.
#[tokio::test]
async fn the_store_rejects_counter_data() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, node(&cluster, 1));
    propose(&cluster, "add 5").await;
    cluster.kill(1);
    let refusal = "belongs to the state machine `counter`, but this binary runs `raft-kv`";
    let started = server(&cluster.config(), 1).output().unwrap();
    assert_eq!(started.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&started.stderr).contains(refusal), "{started:?}");
    let mut inspect = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    let inspected = inspect.arg("inspect").arg(cluster.data_dir(1)).output().unwrap();
    assert_eq!(inspected.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&inspected.stdout).contains(refusal), "{inspected:?}");
    cluster.run(1, node(&cluster, 1));
    assert_eq!(propose(&cluster, "add 1").await.result, "6");
}

/// A key-value node receives no entries from the counter, even with an empty data directory.
#[tokio::test]
async fn the_store_cannot_join_the_counter() {
    let mut cluster = Cluster::new(3);
    for id in [1, 2] {
        cluster.run(id, node(&cluster, id));
    }
    propose(&cluster, "add 5").await;
    cluster.start_joining(3);
    let refusal = "n3 runs the state machine `raft-kv`";
    until(refusal, async || [1, 2].iter().all(|&id| cluster.log(id).contains(refusal))).await;
    assert_eq!(cluster.status(3).await.last_index, 0);
}

/// Runs the counter in this directory and returns all its output.
fn output(dir: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(example("counter"));
    // Only the key-value store takes etcd's variables as its command line.
    command.env_clear().env("ETCD_NAME", "a");
    let output = command.args(arguments).current_dir(dir).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn help_uses_the_binary_name() {
    let dir = tempfile::tempdir().unwrap();
    let output = |arguments: &[&str]| output(dir.path(), arguments);
    let own = format!("raft-server {VERSION}");
    assert_eq!(output(&["--version"]), format!("counter {VERSION} ({own})\n"));
    let store = Command::new(env!("CARGO_BIN_EXE_raft-server")).arg("--version").output().unwrap();
    assert_eq!(String::from_utf8_lossy(&store.stdout), format!("{own}\n"));

    let mut pages = vec![output(&["--help"]), output(&["completions", "zsh"])];
    for command in ["certs", "disk-probe", "inspect", "replay", "recover", "restore", "reset"] {
        pages.push(output(&[command, "--help"]));
        assert!(!pages.last().unwrap().contains("etcd"), "{:?}", pages.last());
    }
    assert_eq!(output(&["man", "."]), "");
    pages.push(fs::read_to_string(dir.path().join("counter-recover.1")).unwrap());
    for page in pages {
        let page = page.replace("\\-", "-").replace(&own, "");
        assert!(page.contains("counter") && !page.contains("raft-server"), "{page}");
    }
    assert!(output(&[]).contains("`counter --dev` runs"));
    assert!(output(&["--name", "a"]).contains("unexpected argument '--name'"));
}

#[tokio::test]
async fn status_and_hints_use_the_binary_name() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, node(&cluster, 1));
    propose(&cluster, "add 5").await;
    let version = format!("{VERSION} (raft-server {VERSION})");
    assert_eq!(cluster.status(1).await.version, version);
    let metrics = Scrape::of(&cluster, 1).await.text;
    assert!(metrics.contains(&format!("raft_build_info{{version=\"{version}\"")), "{metrics}");
    cluster.kill(1);

    // The paths contain the name of the library, and must not change.
    let dir = cluster.dir.path();
    fs::rename(cluster.data_dir(1), dir.join("raft-server data")).unwrap();
    fs::write(dir.join("raft-server new.yaml"), cluster.yaml("new", "")).unwrap();
    let rejected = output(dir, &["recover", ".", "-f", "raft-server new.yaml"]);
    assert!(rejected.contains("hint: `counter inspect DATA_DIR`"), "{rejected}");
    let recover =
        ["recover", "raft-server data", "-f", "raft-server new.yaml", "--accept-data-loss"];
    let steps = output(dir, &recover);
    let reset =
        format!("  counter reset --id N --config '{}/raft-server new.yaml'\n", dir.display());
    assert!(steps.contains(&reset), "{steps}");
}
