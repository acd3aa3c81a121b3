//! The commands in the README and in the experiment must succeed, in the given order.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use nix::sys::signal::Signal;
use test_support::{
    Cluster, Permit, built, code_blocks, console_commands, finish, has_python, root, signal, text,
    wait_for,
};

use crate::support::random_faults_are_over;

const WAIT_UNTIL_HEALTHY: &str = "sh -c 'until chaos-ctl status > /dev/null; do sleep 0.1; done'";

/// The commands of a page.
pub(super) fn commands(page: &str) -> Vec<String> {
    console_commands(&std::fs::read_to_string(root().join(page)).unwrap())
}

/// How the test runs a command. It shortens the run and uses the binaries that it has built.
enum Plan {
    /// Run the command with these replacements.
    Run(String),
    /// Run the command until the page starts another cluster, and then interrupt it.
    Background(String),
    /// Skip the command, because it builds the binaries or runs this test, or because another test
    /// runs it.
    Skip,
}

fn plan(command: &str) -> Plan {
    match command {
        _ if command.starts_with("cargo ") || command.starts_with("export PATH") => Plan::Skip,
        _ if command.starts_with("python3 ") && !has_python() => Plan::Skip,
        _ if command.contains("--consistency stale") => Plan::Skip,
        // The test of the installation page runs the single node.
        "raft-server --dev &" | "kill $!" => Plan::Skip,
        _ if command.contains("config/mode") => Plan::Skip,
        // The README mentions the demo twice.
        _ if command.starts_with("scripts/local-cluster.sh demo  ") => Plan::Skip,
        "scripts/local-cluster.sh demo" => Plan::Run(format!("{command} --rounds 2")),
        _ if command.contains("chaos-ctl up") => {
            Plan::Background(command.replace("15-30s", "1s --downtime 1s --max-faults 1"))
        }
        _ if command.contains("chaos-ctl run") => {
            Plan::Run(format!("{command} --rounds 1 --dir $RAFT_RUN_DIR"))
        }
        _ => {
            let shorter = command.replace("-z 1m", "-z 2s").replace("-z 45s", "-z 2s");
            Plan::Run(shorter.replace(".raft/run-power-loss", "$RAFT_RUN_DIR"))
        }
    }
}

/// Runs a command in a shell. Environment variables select the test's cluster, so that no other
/// cluster on this machine is used.
pub(super) fn shell(cluster: &Cluster, bin: &Path, command: &str) -> Child {
    let command = command.replace("target/release/", &format!("{}/", bin.display()));
    let config = cluster.config();
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
    Command::new("bash")
        .args(["-c", &format!("exec {command}")])
        .current_dir(root())
        .env("PATH", path)
        .env("RAFT_BIN", bin)
        .env("RAFT_DEMO_DIR", cluster.path("demo"))
        .env("RAFT_RUN_DIR", cluster.path("run"))
        .env("CLUSTER", &config)
        .env("RAFT_CONFIG", &config)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Sends Ctrl-C to a command that is running a cluster.
fn interrupt(chaos: Child) {
    signal(&chaos, Signal::SIGINT);
    let output = finish(chaos);
    let out = text(&output.stdout);
    let err = text(&output.stderr);
    assert!(output.status.success(), "{out}{err}{}", output.status);
}

/// Runs the commands on a page, which must have exactly `count` of them.
fn follow(page: &str, count: usize) {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    built("raft-client");
    let run = |command: &str| {
        let output = finish(shell(&cluster, server.parent().unwrap(), command));
        let out = text(&output.stdout);
        let err = text(&output.stderr);
        assert!(output.status.success(), "$ {command}\n{out}{err}{}", output.status);
    };
    let typed = commands(page);
    assert_eq!(typed.len(), count, "{typed:?}");
    let mut background: Option<Child> = None;
    let mut has_random_faults = false;
    for command in typed {
        let starts_cluster = ["chaos-ctl up", "chaos-ctl run", "local-cluster.sh"]
            .iter()
            .any(|starter| command.contains(starter));
        if starts_cluster && let Some(supervisor) = background.take() {
            // Ctrl-C exits with code 8 while a node is down, so no fault may be pending.
            if has_random_faults {
                wait_for("the last fault", || random_faults_are_over(&cluster));
                run(WAIT_UNTIL_HEALTHY);
            }
            interrupt(supervisor);
        }
        match plan(&command) {
            Plan::Skip => (),
            Plan::Background(command) => {
                background = Some(shell(&cluster, server.parent().unwrap(), &command));
                has_random_faults = command.contains("--kill-interval");
            }
            Plan::Run(command) => run(&command),
        }
        // A user would wait for the cluster to recover.
        if background.is_some() {
            run(WAIT_UNTIL_HEALTHY);
        }
    }
    assert!(background.is_none(), "{page} leaves its cluster running");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn readme_commands_work() {
    follow("README.md", 13);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn experiment_commands_work() {
    follow("docs/start/experiment.md", 10);
}

/// Debug binaries run a fifth of the load, for the same duration.
#[test]
#[ignore = "long: scripts/check runs it"]
fn readme_experiment_shows_failover_and_recovery() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    let commands = code_blocks(&readme, "sh")[0].replace("10000 --rate 500", "2000 --rate 100");
    let mut printed = String::new();
    for command in commands.lines() {
        let output = finish(shell(&cluster, server.parent().unwrap(), command));
        assert!(output.status.success(), "{command}: {output:?}");
        printed += &text(&output.stdout);
    }
    for start in ["healthy  ", "failover  ", "node down  ", "the cluster had fully recovered"] {
        assert!(printed.lines().any(|line| line.starts_with(start)), "{start}: {printed}");
    }
}
