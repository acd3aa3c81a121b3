//! `scripts/local-cluster.sh` from `start` to `clean`, with the output of `status` in between.

use std::path::Path;
use std::process::{Command, Output};

use test_support::built;

use super::readme::{root, shell};
use super::test_dir::{TestDir, finish, text, wait_for};

/// Runs a command of the script.
fn typed(test_dir: &TestDir, bin: &Path, command: &str) -> Output {
    finish(shell(test_dir, bin, &format!("scripts/local-cluster.sh {command}")))
}

fn expect(code: i32, words: &[&str], output: &Output) {
    let said = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{said}");
    for words in words {
        assert!(said.contains(words), "{words} is in:\n{said}");
    }
}

/// With `--dir`, `chaos-ctl run` would replace an earlier run that failed.
#[test]
fn the_demo_uses_the_usual_directory() {
    let test_dir = TestDir::new();
    for program in ["chaos-ctl", "raft-server", "raft-client"] {
        test_dir.script(program, "echo \"$PWD: $*\"");
    }
    let demo = |args: &[&str]| {
        let mut command = Command::new(root().join("scripts/local-cluster.sh"));
        command.arg("demo").args(args).current_dir(test_dir.path(""));
        let output = command.env("RAFT_BIN", ".").env_remove("RAFT_DEMO_DIR").output().unwrap();
        text(&output.stdout) + &text(&output.stderr)
    };
    let here = |dir: &Path| dir.canonicalize().unwrap().display().to_string();
    let root = here(&root());
    let other = here(&test_dir.path(""));
    assert_eq!(demo(&[]), format!("{root}: run scripts/demo.yaml --against-calm\n"));
    let link = std::fs::read_link(format!("{root}/.raft/demo-run")).unwrap();
    assert_eq!(link, Path::new(&root).join(".raft/run-kill-leader"));
    let said = demo(&["--dir", "mine", "--rounds", "2"]);
    assert_eq!(said, format!("{other}: run kill-leader --against-calm --dir mine --rounds 2\n"));
    let mut plan = Command::new(assert_cmd::cargo::cargo_bin!("chaos-ctl"));
    let plan = plan.args(["plan", "scripts/demo.yaml"]).current_dir(&root).output().unwrap();
    assert!(plan.status.success(), "{}", text(&plan.stderr));
}

#[test]
fn the_script_stops_at_once_on_another_system() {
    let test_dir = TestDir::new();
    test_dir.script("uname", "echo Darwin");
    let path = format!("{}:{}", test_dir.path("").display(), std::env::var("PATH").unwrap());
    let mut command = Command::new(root().join("scripts/local-cluster.sh"));
    let output = command.arg("demo").env("PATH", path).output().unwrap();
    let said = text(&output.stderr);
    assert!(
        said.starts_with("error: the programs run only on Linux") && said.lines().count() == 1,
        "{said}"
    );
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn a_node_is_killed_and_restarted_by_the_script_and_all_is_cleaned() {
    let test_dir = TestDir::new();
    let server = built("raft-server");
    built("raft-client");
    let bin = server.parent().unwrap();
    let typed = |command: &str| typed(&test_dir, bin, command);
    expect(0, &["ready in"], &typed("start"));
    expect(2, &["needs a node"], &typed("kill"));
    expect(2, &["no node n9"], &typed("kill 9"));
    expect(2, &["one node"], &typed("kill 1 2"));
    expect(2, &["chaos-ctl up --kill-interval"], &typed("start --kill-interval 15-30s"));
    expect(0, &["n2", "SIGKILL"], &typed("kill 2"));
    expect(8, &["down"], &typed("status"));
    expect(0, &["n2 started"], &typed("start 2"));
    wait_for("a whole cluster", || typed("status").status.success().then_some(()));
    expect(0, &["n1", "SIGTERM", "n1 started"], &typed("restart 1"));
    let home = test_dir.path(".raft/test");
    expect(0, &["kept", "removed 0"], &typed("clean --yes"));
    assert!(home.is_dir());
    expect(0, &["all processes ended"], &typed("stop"));
    expect(0, &["--yes removes"], &typed("clean"));
    assert!(home.is_dir());
    expect(0, &["removed 1"], &typed("clean --yes"));
    assert!(!home.exists());
    expect(0, &["nothing in"], &typed("clean"));
}
