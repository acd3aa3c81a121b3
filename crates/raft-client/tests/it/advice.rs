//! Advice from `status` and error hints match the cluster's state.

use assert_cmd::Command;

use crate::fake::Fakes;

/// Runs the client, and returns its exit code and output.
fn run(addrs: &[String], arguments: &[&str]) -> (i32, String) {
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", &addrs.join(","), "--timeout", "2s"]).args(arguments);
    code_and_output(&mut command)
}

fn code_and_output(command: &mut Command) -> (i32, String) {
    let output = command.output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(printed).unwrap())
}

/// Two of three nodes respond. If they report no leader, the client does not blame its own
/// connection to the leader.
#[test]
fn hint_blames_the_leader_only_if_the_nodes_report_one() {
    let mut fakes = Fakes::start(3);
    let addrs = fakes.addrs();
    fakes.kill(1);
    let (code, printed) = run(&addrs, &["get", "k"]);
    assert_eq!(code, 3, "{printed}");
    assert!(
        printed.contains("\nhint: the nodes report a leader that is not responding"),
        "{printed}"
    );
    fakes.elect(0);
    let (code, printed) = run(&addrs, &["get", "k"]);
    assert_eq!(code, 3, "{printed}");
    assert!(
        printed.contains("\nhint: a quorum of nodes must be running, have their data"),
        "{printed}"
    );
}

/// `raft-server recover` created a cluster with a different name, but the client has the old file.
#[test]
fn a_cluster_with_another_name_needs_another_file() {
    let fakes = Fakes::start(1);
    fakes.world().cluster = "fake-2".to_owned();
    let dir = tempfile::tempdir().unwrap();
    let node = format!("{{id: 1, peer: 'h:1', client: '{}'}}", fakes.addr(1));
    let yaml = format!("cluster: {{name: fake}}\nnodes: [{node}]\n");
    std::fs::write(dir.path().join("cluster.yaml"), yaml).unwrap();
    let run = |command: &str| {
        let mut client = Command::cargo_bin("raft-client").unwrap();
        client.current_dir(dir.path()).args(["-f", "cluster.yaml", "--timeout", "2s", command]);
        code_and_output(&mut client)
    };
    let (code, printed) = run("get-leader");
    assert_eq!(code, 3, "{printed}");
    assert!(printed.contains("it serves 'fake-2', not 'fake'"), "{printed}");
    assert!(
        printed.contains("\nhint: the nodes belong to a cluster with a different name. If"),
        "{printed}"
    );
    let (code, printed) = run("status");
    assert_eq!(code, 8, "{printed}");
    let line = "serves the cluster `fake-2`, not `fake`. If `fake-2` is the right cluster, use its cluster \
                file, or correct `cluster.name` in ";
    assert!(printed.contains(line), "{printed}");
}

/// n1 and n2 have lost their data directories, and only some nodes are running.
#[test]
fn status_says_what_a_cluster_without_a_leader_needs() {
    let table = [
        (
            &[1, 2][..],
            "2 of the 3 nodes must be running with their data, and only n3 is. Start n1, n2. If \
             too many data directories are lost, create a new cluster from the data on n3 with \
             `raft-server recover`\n",
        ),
        (
            &[2],
            "2 of the 3 nodes must be running with their data, and only n3 is. Start n2, or \
             restore the previous data directory of n1: the current one is new. If too many",
        ),
        (
            &[3],
            "no responding voter has data. A new cluster waits for all its nodes: start n3. If this \
             cluster has never had data, `raft-client set-config --file FILE --bootstrap` starts \
             it with only 2 of the 3 nodes\n",
        ),
    ];
    for (down, expected) in table {
        let mut fakes = Fakes::start(3);
        fakes.world().applied = 22;
        fakes.world().truncated_logs = [(1, 0), (2, 0)].into();
        fakes.elect(0);
        let addrs = fakes.addrs();
        for id in down {
            fakes.kill(*id);
        }
        let (code, printed) = run(&addrs, &["status"]);
        assert_eq!(code, 8, "{printed}");
        assert!(
            printed.contains("\nthere is no leader") && printed.contains(expected),
            "{printed}"
        );
    }
}

/// JSON lists every reason why the cluster is degraded, even those that text output shows in the
/// table.
#[test]
fn json_lists_unresponsive_nodes_as_problems() {
    let mut fakes = Fakes::start(3);
    fakes.world().applied = 7;
    let addrs = fakes.addrs();
    fakes.kill(3);
    let problems = |command: &str| {
        let (code, printed) = run(&addrs, &[command, "-o", "json"]);
        assert_eq!(code, 8, "{printed}");
        let printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
        printed["problems"].clone()
    };
    let text = "n3 is not responding: connection refused";
    assert_eq!(problems("status"), serde_json::json!([{ "node": 3, "message": text }]));
    assert_eq!(problems("health"), serde_json::json!([text]));
}

/// A removed node does not exit by itself.
#[test]
fn running_removed_node_does_not_degrade_the_status() {
    let fakes = Fakes::start(4);
    fakes.world().applied = 7;
    fakes.world().members.remove(&4);
    let left = fakes.addrs()[..3].to_vec();
    fakes.world().removed.insert(4, left);
    for addrs in [vec![fakes.addr(4)], fakes.addrs()] {
        let (code, printed) = run(&addrs, &["status"]);
        assert_eq!(code, 0, "{printed}");
        assert!(printed.contains("3/3 up   leader n1 term 1 "), "{printed}");
        let note = format!(
            "\nn4 was removed from the cluster, but is still running at {}: stop it\n",
            fakes.addr(4)
        );
        assert!(printed.contains(&note), "{printed}");
    }
}

/// Each hint works in the shell, where `--help` is not a command.
#[test]
fn the_shell_gives_hints_for_the_shell() {
    let shell = |line: &str| {
        let mut command = Command::cargo_bin("raft-client").unwrap();
        code_and_output(command.arg("shell").write_stdin(format!("{line}\n"))).1
    };
    let table = [
        ("nonsense", "\nhint: `help` lists the commands\n"),
        ("--nonsense", "\nhint: `help` lists the commands\n"),
        ("member nonsense", "\nhint: `help member` lists its commands\n"),
        ("put k", "\nhint: Usage: put <KEY> <VALUE>\n"),
        ("put 'k", "\nhint: close the quote. "),
        ("put k\\", "\nhint: put the whole command on one line. "),
        ("help", "\n  exit             Exit the shell\n"),
    ];
    for (line, expected) in table {
        let printed = shell(line);
        assert!(printed.contains(expected), "{line}: {printed}");
    }
}
