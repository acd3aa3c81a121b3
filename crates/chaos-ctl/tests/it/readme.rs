//! The commands in the README must succeed, in the given order.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use nix::sys::signal::Signal;
use test_support::built;

use super::test_dir::{Permit, TestDir, finish, signal, text};

pub(super) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// The lines with a prompt in the console blocks of a document.
pub(super) fn commands(document: &str) -> Vec<String> {
    let text = std::fs::read_to_string(root().join(document)).unwrap();
    let mut commands = Vec::new();
    let mut inside = false;
    for line in text.lines() {
        if line.starts_with("```") {
            inside = line == "```console";
        } else if inside && let Some(command) = line.strip_prefix("$ ") {
            commands.push(command.to_owned());
        }
    }
    commands
}

/// How the test runs a command. It shortens the command and uses the programs that it has built.
enum Plan {
    /// Run the command with these replacements.
    Run(String),
    /// Run the command until the next cluster starts, and then interrupt it.
    Background(String),
    /// Run the command in the background until all other commands are done, as the shell does with
    /// `&`.
    Beside(String),
    /// Skip the command, because it runs this test.
    Itself,
}

fn plan(command: &str) -> Plan {
    match command {
        "cargo test --workspace" => Plan::Itself,
        "scripts/local-cluster.sh demo" => Plan::Run(format!("{command} --rounds 2")),
        _ if command.ends_with(" &") => {
            // The test has its own cluster file.
            let command = command.trim_end_matches(" &");
            Plan::Beside(command.replace("configs/cluster.yaml", "$RAFT_CONFIG"))
        }
        // A kill just before the interruption would leave the cluster degraded.
        _ if command.contains("chaos-ctl up") => Plan::Background(command.replace("15-30s", "1h")),
        _ if command.contains("chaos-ctl run") && !command.contains(" list") => {
            Plan::Run(format!("{command} --rounds 1 --dir $RAFT_RUN_DIR"))
        }
        _ => Plan::Run(command.replace("-z 2m", "-z 2s").replace("-n 10000", "-n 1000")),
    }
}

/// Runs a command in a shell. Environment variables select the cluster of the test, so that no
/// other cluster on this machine is used.
pub(super) fn shell(test_dir: &TestDir, bin: &Path, command: &str) -> Child {
    let command = command.replace("target/release/", &format!("{}/", bin.display()));
    let config = test_dir.path("cluster.yaml");
    Command::new("bash")
        .args(["-c", &format!("exec {command}")])
        .current_dir(root())
        .env("RAFT_BIN", bin)
        .env("RAFT_DEMO_DIR", test_dir.path("demo"))
        .env("RAFT_RUN_DIR", test_dir.path("run"))
        .env("CLUSTER", &config)
        .env("RAFT_CONFIG", &config)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Sets the base port of the cluster. The ports of nodes that are not in the cluster file follow
/// from it.
fn give_newcomers_ports(test_dir: &TestDir) {
    let free = |port: &u16| {
        [4, 104, 204].iter().all(|more| TcpListener::bind(("127.0.0.1", port + more)).is_ok())
    };
    let base = (11_000..12_000).step_by(7).find(free).expect("ports");
    let file = test_dir.path("cluster.yaml");
    let yaml = std::fs::read_to_string(&file).unwrap();
    let named = "cluster: {name: test";
    let with_ports = yaml.replace(named, &format!("{named}, base_port: {base}"));
    assert_ne!(yaml, with_ports);
    std::fs::write(file, with_ports).unwrap();
}

/// Presses Ctrl-C for a command that runs a cluster.
fn interrupt(chaos: Child) {
    signal(&chaos, Signal::SIGINT);
    let output = finish(chaos);
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{out}{err}{}", output.status);
}

#[test]
fn the_commands_of_the_readme_work() {
    let _permit = Permit::acquire();
    let test_dir = TestDir::new();
    let server = built("raft-server");
    built("raft-client");
    let bin = server.parent().unwrap();
    give_newcomers_ports(&test_dir);
    let mut background: Option<Child> = None;
    let mut beside = Vec::new();
    let mut typed = 0;
    for command in commands("README.md") {
        typed += 1;
        if command == "scripts/local-cluster.sh start" {
            interrupt(background.take().expect("the README first shows random kills"));
        }
        match plan(&command) {
            Plan::Itself => (),
            Plan::Beside(command) => beside.push(shell(&test_dir, bin, &command)),
            Plan::Background(command) => background = Some(shell(&test_dir, bin, &command)),
            Plan::Run(command) => {
                let output = finish(shell(&test_dir, bin, &command));
                let (out, err) = (text(&output.stdout), text(&output.stderr));
                assert!(output.status.success(), "$ {command}\n{out}{err}{}", output.status);
            }
        }
    }
    assert!(typed >= 8, "the README shows commands");
    for process in beside {
        signal(&process, Signal::SIGTERM);
        let output = finish(process);
        assert!(output.status.success(), "{}", text(&output.stderr));
    }
    assert!(background.is_none(), "the README starts a cluster with the script");
}
