//! The `shell` command: input lines, help, and interrupted requests.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::Output;

use assert_cmd::Command;
use nix::sys::signal::Signal;
use test_support::{Cluster, captured_stderr, signal, wait_for};

use crate::command_line::{stderr, stdout};
use crate::fake::{Fakes, nobody};
use crate::screen::Terminal;

/// After an interrupted read, the message does not mention a possible write.
#[test]
fn shell_distinguishes_interrupted_reads_and_writes() {
    for (line, expected) in [
        ("get k\n", "\nline 1: interrupted\n"),
        ("member list\n", "\nline 1: interrupted\n"),
        ("put k v\n", "\nline 1: interrupted: the change may have taken effect\n"),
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

fn run_script(fakes: &Fakes, script: &[u8]) -> Output {
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", &fakes.addr(1), "shell"]).write_stdin(script).output().unwrap()
}

#[test]
fn script_stops_at_its_first_failure() {
    let fakes = Fakes::start(1);
    let table: [(&[u8], i32); 10] = [
        (b"get nothing", 7),
        (b"cas a 2 3", 7),
        (b"put b @nowhere", 2),
        (b"put b \xFF", 2),
        (b"put b \0", 2),
        (b"put b 'open", 2),
        (b"nonsense", 2),
        (b"exit 3", 2),
        (b"# a comment\rput b 1", 2),
        (b"lease grant 10s", 4),
    ];
    for (line, code) in table {
        let output = run_script(&fakes, &[b"put a 1\n\n", line, b"\ndel a\n"].concat());
        let printed = stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{printed}");
        assert_eq!(printed.matches("line 3: ").count(), 1, "{printed}");
        assert_eq!(stdout(&run_script(&fakes, b"get a")), "1\n", "{printed}");
    }
}

/// A file from a Windows editor, even after `cat`, has the same commands. So has one with a
/// backspace, which a line editor would apply.
#[test]
fn script_is_read_as_it_was_written() {
    let fakes = Fakes::start(1);
    let script = "\u{feff}put a 1\r\n\r\n\u{feff}put b 'x\x08 '\r\nget a -o raw\r\nget b -o raw\r";
    for bytes in [script.as_bytes(), &utf16(script)] {
        let output = run_script(&fakes, bytes);
        assert_eq!((output.status.code(), stderr(&output)), (Some(0), ""));
        assert!(stdout(&output).ends_with("\n1x\x08 "), "{output:?}");
    }
}

#[test]
fn corrupt_utf16_stores_nothing() {
    let fakes = Fakes::start(1);
    let start = utf16("\u{feff}put a 1");
    // Half a character, and a lone surrogate.
    for end in [&b"2"[..], b"\0\xd8\n\0"] {
        let output = run_script(&fakes, &[&start, end].concat());
        assert_eq!(output.status.code(), Some(2), "{output:?}");
    }
    assert_eq!(run_script(&fakes, b"get a").status.code(), Some(7));
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// The pipe stays open, so this also shows that a line runs as soon as it arrives.
#[test]
fn interrupt_between_commands_stops_a_script() {
    interrupt_after(b"put a 1\n");
    interrupt_after(&utf16("\u{feff}put a 1\r\n"));
}

fn interrupt_after(line: &[u8]) {
    let fakes = Fakes::start(1);
    let mut shell = std::process::Command::new(assert_cmd::cargo::cargo_bin("raft-client"))
        .args(["--endpoints", &fakes.addr(1), "shell"])
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .stderr(captured_stderr())
        .spawn()
        .unwrap();
    let mut input = shell.stdin.take().unwrap();
    input.write_all(line).unwrap();
    BufReader::new(shell.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    signal(&shell, Signal::SIGINT);
    assert_eq!(wait_for("the shell to exit", || shell.try_wait().unwrap()).code(), Some(130));
}

#[test]
fn errors_do_not_exit_an_interactive_shell() {
    let real = Cluster::started(1);
    let arguments = ["--timeout", "1m", "shell", "--history", "history"];
    let mut terminal = Terminal::start(&real, &arguments, [80, 24]);
    for (line, shown) in [("nonsense\n", "hint: "), ("get k\n", "not set"), ("put k v\n", "term ")]
    {
        terminal.await_text("raft> ");
        terminal.press(line.as_bytes());
        terminal.await_text(shown);
        terminal.seen = terminal.seen.split_once(shown).unwrap().1.to_owned();
    }
    terminal.await_text("raft> ");
    terminal.press(b"exit\n");
    assert_eq!(terminal.child.wait().unwrap().code(), Some(0));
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
