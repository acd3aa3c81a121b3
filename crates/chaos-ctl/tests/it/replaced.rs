//! `raft-client` with clusters whose members differ from the nodes in the cluster file.

use std::fs;
use std::process::{Command, Output, Stdio};

use serde_json::Value;
use test_support::{KillOnDrop, built, server};

use super::data_wiped::wiped;
use super::test_dir::{TestDir, text, wait_for};

fn client(test_dir: &TestDir, args: &[&str]) -> Output {
    let mut command = Command::new(built("raft-client"));
    command.arg("--config").arg(test_dir.path("cluster.yaml")).args(args);
    command.env_remove("RAFT_CONFIG").env_remove("RAFT_ENDPOINTS");
    command.output().unwrap()
}

/// The exit code and the whole output.
fn code_and_output(test_dir: &TestDir, args: &[&str]) -> (Option<i32>, String) {
    let output = client(test_dir, args);
    (output.status.code(), text(&output.stdout) + &text(&output.stderr))
}

/// A member is bound to its data directory. If the directory was replaced, adding the node again
/// fails, and the error names the node and the necessary steps.
#[test]
fn member_with_a_lost_disk_stays_a_member() {
    let (test_dir, server) = wiped();
    let up = ["up", "--detach", "--wait", "--bin", server.to_str().unwrap()];
    assert_eq!(test_dir.run(&up).status.code(), Some(8));
    let (code, printed) = code_and_output(&test_dir, &["set-config", "--add", "2"]);
    assert_eq!(code, Some(2), "{printed}");
    assert!(printed.contains("error: n2 is a voter already\n"), "{printed}");
    let advice = "the cluster still expects the lost disk: --remove 2 first, then start it with an \
               empty directory and --join, then --add 2";
    assert!(printed.contains(advice), "{printed}");
    assert_eq!(client(&test_dir, &["set-config", "--demote", "2"]).status.code(), Some(0));
    let (code, printed) = code_and_output(&test_dir, &["set-config", "--add", "2"]);
    assert_eq!(code, Some(4), "{printed}");
    assert!(printed.contains("hint: n2 answers at ") && printed.contains(advice), "{printed}");
    assert_eq!(test_dir.run(&["down"]).status.code(), Some(0));
}

fn start(test_dir: &TestDir, file: &str, id: u64, more: &[&str]) -> KillOnDrop {
    KillOnDrop(server(&test_dir.path(file), id).args(more).stderr(Stdio::null()).spawn().unwrap())
}

/// A cluster whose members have been replaced. `cluster.yaml` names n1 to n3, which still run. The
/// members are n4 to n6. `new.yaml` names all six.
fn replaced() -> (TestDir, Vec<KillOnDrop>) {
    let test_dir = TestDir::new();
    let others = TestDir::new();
    let nodes = |test_dir: &TestDir| {
        let yaml = fs::read_to_string(test_dir.path("cluster.yaml")).unwrap();
        let nodes = yaml.lines().filter(|line| line.starts_with("  - {id: "));
        nodes.map(str::to_owned).collect::<Vec<_>>()
    };
    let mut all = nodes(&test_dir);
    for (line, id) in nodes(&others).into_iter().zip(4..) {
        let (_, addresses) = line.split_once(',').unwrap();
        all.push(format!("  - {{id: {id},{addresses}"));
    }
    let yaml = format!("cluster: {{name: test}}\nnodes:\n{}\n", all.join("\n"));
    fs::write(test_dir.path("new.yaml"), yaml).unwrap();
    let old = (1..=3).map(|id| start(&test_dir, "cluster.yaml", id, &[]));
    let new = (4..=6).map(|id| start(&test_dir, "new.yaml", id, &["--join"]));
    let servers = old.chain(new).collect();
    let (code, printed) = code_and_output(&test_dir, &["put", "key", "value", "--timeout", "50s"]);
    assert_eq!(code, Some(0), "{printed}");
    let mut change = Command::new(built("raft-client"));
    change.arg("--config").arg(test_dir.path("new.yaml"));
    change.args(["set-config", "--add", "4,5,6", "--remove", "1,2,3", "--wait"]);
    let changed = change.output().unwrap();
    assert!(changed.status.success(), "{changed:?}");
    (test_dir, servers)
}

/// A client that knows only removed nodes must find the current members through them, and accept
/// answers only from the members.
#[test]
fn removed_nodes_lead_to_their_replacements() {
    let (test_dir, _servers) = replaced();
    let (code, printed) = code_and_output(&test_dir, &["get-leader"]);
    assert_eq!(code, Some(0), "{printed}");
    assert!(["n4 ", "n5 ", "n6 "].iter().any(|name| printed.starts_with(name)), "{printed}");
    assert_eq!(text(&client(&test_dir, &["get", "key"]).stdout), "value");
    let output = client(&test_dir, &["get-config", "-o", "json"]);
    let config: Value = serde_json::from_slice(&output.stdout).unwrap();
    let members = config["members"].as_array().unwrap();
    let ids: Vec<u64> = members.iter().map(|member| member["id"].as_u64().unwrap()).collect();
    assert_eq!((ids, &config["outdated_by"]), (vec![4, 5, 6], &Value::Null));
    let (code, printed) = code_and_output(&test_dir, &["get-config"]);
    assert_eq!(code, Some(0), "{printed}");
    assert!(
        printed.contains("\nn1 is listed in ") && printed.contains(" but is not a member\n"),
        "{printed}"
    );
    let printed = wait_for("a status without a flaw", || {
        let (code, printed) = code_and_output(&test_dir, &["status"]);
        (code == Some(0)).then_some(printed)
    });
    let rows: Vec<&str> = printed.lines().skip(1).take(3).map(|row| &row[..3]).collect();
    assert_eq!(rows, ["n4 ", "n5 ", "n6 "], "{printed}");
    assert!(printed.contains("   3/3 up   "), "{printed}");
}

/// If the current members are gone, the removed nodes form no cluster. The client must show their
/// last known members as outdated.
#[test]
fn answers_of_removed_nodes_are_marked() {
    let (test_dir, mut servers) = replaced();
    servers.truncate(3);
    let (code, printed) = code_and_output(&test_dir, &["get-config"]);
    assert_eq!(code, Some(8), "{printed}");
    assert!(printed.contains("\nn4 ") && printed.contains("knew when it was removed"), "{printed}");
    let (code, printed) = code_and_output(&test_dir, &["status"]);
    assert_eq!(code, Some(8), "{printed}");
    assert!(printed.contains("  removed  "), "{printed}");
    for part in ["\nn4 ", "  DOWN  ", "   no leader", "knew when it was removed"] {
        assert!(printed.contains(part), "no {part} in:\n{printed}");
    }
}

/// If no node in the cluster file runs any more, a single error must say so and explain what to do.
#[test]
fn cluster_file_with_only_removed_nodes() {
    let (test_dir, mut servers) = replaced();
    servers.drain(..3);
    for command in [&["get-config"][..], &["get", "key"], &["get-leader"]] {
        let (code, printed) = code_and_output(&test_dir, &[command, &["--timeout", "1s"]].concat());
        assert_eq!(code, Some(3), "{printed}");
        assert!(printed.contains("no node could be reached in 1"), "{printed}");
        let hint = "If all these nodes were replaced by others, name one of those with --endpoints";
        assert!(printed.trim_end().ends_with(hint), "{printed}");
    }
    let yaml = fs::read_to_string(test_dir.path("new.yaml")).unwrap();
    let node = yaml.lines().find(|line| line.contains("{id: 5,")).unwrap();
    let addr = node.split("client: ").nth(1).unwrap().split(',').next().unwrap();
    assert_eq!(text(&client(&test_dir, &["--endpoints", addr, "get", "key"]).stdout), "value");
}
