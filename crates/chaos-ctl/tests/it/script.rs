//! `scripts/local-cluster.sh` from `start` to `clean`, with the output of `status` in between.

use std::path::Path;
use std::process::{Command, Output};

use test_support::{Cluster, built, finish, output, root, text, wait_for};

use super::readme::shell;
use super::support::write_script;

/// Runs a command of the script.
fn run_script(cluster: &Cluster, bin: &Path, command: &str) -> Output {
    finish(shell(cluster, bin, &format!("scripts/local-cluster.sh {command}")))
}

fn expect(code: i32, words: &[&str], output: &Output) {
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    for words in words {
        assert!(printed.contains(words), "{words} not found in:\n{printed}");
    }
}

/// With `--dir`, `chaos-ctl run` would replace an earlier run that failed.
#[test]
fn demo_uses_the_default_directory() {
    let cluster = Cluster::supervised();
    for binary in ["chaos-ctl", "raft-server", "raft-client"] {
        write_script(&cluster, binary, "echo \"$PWD: $*\"");
    }
    let demo = |args: &[&str]| {
        let mut command = Command::new(root().join("scripts/local-cluster.sh"));
        command.arg("demo").args(args).current_dir(cluster.path(""));
        let output = output(command.env("RAFT_BIN", "."));
        text(&output.stdout) + &text(&output.stderr)
    };
    let here = |dir: &Path| dir.canonicalize().unwrap().display().to_string();
    let root = here(&root());
    let other = here(&cluster.path(""));
    let expected = format!("{root}: run failure-modes -f configs/cluster.yaml --baseline\n");
    assert_eq!(demo(&[]), expected);
    let expected = format!("{root}: run failure-modes --baseline --system etcd\n");
    assert_eq!(demo(&["--system", "etcd"]), expected);
    std::fs::write(cluster.path("mine.yaml"), "").unwrap();
    let expected = format!("{root}: run failure-modes -f {other}/mine.yaml --baseline\n");
    assert_eq!(demo(&["-f", "mine.yaml"]), expected);
    let printed = demo(&["--dir", "mine", "--rounds", "2", "-f", "mine.yaml"]);
    let expected = "run kill-leader -f mine.yaml --baseline --dir mine --rounds 2";
    assert_eq!(printed, format!("{other}: {expected}\n"));
}

#[test]
fn script_fails_fast_on_an_unsupported_os() {
    let cluster = Cluster::supervised();
    write_script(&cluster, "uname", "echo Darwin");
    let path = format!("{}:{}", cluster.path("").display(), std::env::var("PATH").unwrap());
    let mut command = Command::new(root().join("scripts/local-cluster.sh"));
    let output = output(command.arg("demo").env("PATH", path));
    let stderr = text(&output.stderr);
    assert!(
        stderr.starts_with("error: the binaries run only on Linux") && stderr.lines().count() == 1,
        "{stderr}"
    );
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn script_kills_and_restarts_a_node_and_cleans_up() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    built("raft-client");
    let bin = server.parent().unwrap();
    let run_script = |command: &str| run_script(&cluster, bin, command);
    expect(0, &["ready in"], &run_script("start"));
    expect(2, &["needs a node"], &run_script("kill"));
    expect(2, &["no node n9"], &run_script("kill 9"));
    expect(2, &["one node"], &run_script("kill 1 2"));
    expect(2, &["chaos-ctl up --kill-interval"], &run_script("start --kill-interval 15-30s"));
    expect(0, &["n2", "SIGKILL"], &run_script("kill 2"));
    expect(8, &["down"], &run_script("status"));
    expect(8, &["already running", "down", "start NODE"], &run_script("start"));
    expect(0, &["n2 started"], &run_script("start 2"));
    wait_for("a healthy cluster", || run_script("status").status.success());
    expect(0, &["already running"], &run_script("start"));
    expect(0, &["n1", "SIGTERM", "n1 started"], &run_script("restart 1"));
    let home = cluster.path(".raft/test");
    expect(0, &["kept", "removed 0"], &run_script("clean --yes"));
    assert!(home.is_dir());
    expect(0, &["all processes exited"], &run_script("stop"));
    expect(0, &["--yes removes"], &run_script("clean"));
    assert!(home.is_dir());
    expect(0, &["removed 1"], &run_script("clean --yes"));
    assert!(!home.exists());
    expect(0, &["nothing in"], &run_script("clean"));
}
