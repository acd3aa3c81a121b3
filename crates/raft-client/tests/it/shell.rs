//! The `shell` command: input lines, help, and interrupted requests.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};

use assert_cmd::Command;
use nix::sys::signal::Signal;
use test_support::signal;

use crate::command_line::{stderr, stdout};
use crate::fake::{Fakes, nobody};

/// After an interrupted read, the message does not mention a possible write.
#[test]
fn shell_distinguishes_interrupted_reads_and_writes() {
    for (line, expected) in [
        ("get k\n", "\ninterrupted\n"),
        ("member list\n", "\ninterrupted\n"),
        ("put k v\n", "\ninterrupted: the change may have taken effect\n"),
    ] {
        let (_held, addr) = nobody();
        let mut shell = std::process::Command::new(assert_cmd::cargo::cargo_bin("raft-client"))
            .args(["--endpoints", &addr, "--trace", "--timeout", "1m", "shell"])
            .stdin(std::process::Stdio::piped())
            .stderr(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        shell.stdin.take().unwrap().write_all(line.as_bytes()).unwrap();
        let mut printed = BufReader::new(shell.stderr.take().unwrap());
        let mut all = String::new();
        assert!(printed.read_line(&mut all).unwrap() > 0, "the request has started");
        signal(&shell, Signal::SIGINT);
        printed.read_to_string(&mut all).unwrap();
        assert!(all.ends_with(expected), "{line}: {all}");
        assert_eq!(shell.wait().unwrap().code(), Some(130));
    }
}

/// The shell reports a line that is not UTF-8, and executes the lines around it.
#[test]
fn invalid_utf8_does_not_exit_the_shell() {
    let fakes = Fakes::start(1);
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", &fakes.addr(1), "shell"]);
    let output = command.write_stdin(&b"put a 1\nput b \xFF\nget a\n"[..]).output().unwrap();
    let printed =
        "error: the line is not valid UTF-8\nhint: use `put KEY @FILE` to store binary data\n";
    assert_eq!((output.status.code(), stderr(&output)), (Some(0), printed));
    assert!(stdout(&output).ends_with("\n1\n"), "{}", stdout(&output));
    assert_eq!(fakes.world().writes.len(), 1);
}

/// In the shell, `--help` and `help` print the same text.
#[test]
fn the_shell_has_help_for_each_command() {
    let help = |line: &str| {
        let mut command = Command::cargo_bin("raft-client").unwrap();
        let output = command.arg("shell").write_stdin(format!("{line}\n")).output().unwrap();
        assert_eq!((output.status.code(), stderr(&output)), (Some(0), ""));
        stdout(&output).to_owned()
    };
    assert!(help("put --help").contains("Usage: put"), "{}", help("put --help"));
    assert_eq!(help("put --help"), help("help put"));
}
