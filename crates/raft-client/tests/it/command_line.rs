//! The command line as a user sees it: output, errors and exit codes.

use std::process::Output;

use assert_cmd::Command;

use crate::fake::{Fakes, mute, nobody, other_service};

/// Runs the client in a directory without any configuration.
pub(crate) fn run(arguments: &[&str]) -> Output {
    let anywhere = tempfile::tempdir().unwrap();
    Command::cargo_bin("raft-client")
        .unwrap()
        .args(arguments)
        .current_dir(anywhere.path())
        .output()
        .unwrap()
}

pub(crate) fn stdout(output: &Output) -> &str {
    str::from_utf8(&output.stdout).unwrap()
}

pub(crate) fn stderr(output: &Output) -> &str {
    str::from_utf8(&output.stderr).unwrap()
}

/// Invalid arguments cause exit code 2 and a specific error.
#[test]
fn usage_errors_exit_2() {
    let table: &[(&[&str], &str)] = &[
        (&[], "Usage: raft-client"),
        (&["put", "k"], "<VALUE>"),
        (&["--timeout", "5", "get-leader"], "`5`"),
        (
            &["--endpoints", "nonsense", "get", "k"],
            "error: --endpoints: `nonsense` is not an address",
        ),
        (&["set-config", "--add", "4=nonsense"], "'--add <ID[=ADDR]>': `nonsense` is not an"),
        (&["-f", "nowhere.yaml", "get", "k"], "nowhere.yaml"),
        (&["bench", "-c", "0"], "error: --concurrency must be at least 1"),
        (&["bench", "-n", "0"], "error: --requests must be at least 1"),
        (&["bench", "-n", "many"], "`many`"),
        (&["bench", "--value-size", "9MiB"], "error: --value-size must be at most 8388544 bytes"),
        (&["bench", "--keys", "0"], "error: --keys must be at least 1"),
        (&["bench", "-z", "0s"], "the minimum is 1ms"),
        (&["--endpoints", "", "get", "k"], "--endpoints contains no address"),
        (&["bench", "-t", "0s"], "the minimum is 1ms"),
        (&["bench", "--op-deadline", "999us"], "the minimum is 1ms"),
        (&["--timeout", "0ms", "get-leader"], "the minimum is 1ms"),
        (&["--timeout", "9999999999999d", "get-leader"], "the maximum is one year"),
        (&["--config", "/", "get-leader"], "error: /: is a directory, not a file"),
        (&["bench", "--verify", "--propose"], "cannot be used with"),
        (&["bench", "--put", "--append"], "cannot be used with"),
        (&["status", "--watch", "--stages"], "cannot be used with"),
        (&["status", "--for", "1s"], "--stages"),
    ];
    for (arguments, expected) in table {
        let output = run(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {}", stderr(&output));
        assert!(stderr(&output).contains(expected), "{arguments:?}: {}", stderr(&output));
        assert_eq!(stdout(&output), "", "{arguments:?}");
    }
}

/// The error for an invalid address reports its source: the option, the variable or the file.
#[test]
fn invalid_address_is_reported_with_its_origin() {
    let mut command = Command::cargo_bin("raft-client").unwrap();
    let output = command.args(["get", "k"]).env("RAFT_ENDPOINTS", "a:1,nonsense").output().unwrap();
    let printed = stderr(&output);
    assert!(
        printed.starts_with("error: RAFT_ENDPOINTS: `nonsense` is not an address: "),
        "{printed}"
    );

    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.yaml");
    let yaml = format!(
        "cluster: {{name: fake}}\nnodes: [{{id: 1, addr: 127.0.0.1:7001, client: '{}'}}]\n",
        fakes.addr(1)
    );
    std::fs::write(&file, yaml).unwrap();
    let output = run(&["-f", file.to_str().unwrap(), "set-config", "--add", "70000"]);
    let printed = stderr(&output);
    assert_eq!(output.status.code(), Some(2), "{printed}");
    assert!(printed.starts_with("error: --add 70000: "), "{printed}");
    assert!(printed.contains("\nhint: use --add 70000=HOST:PORT"), "{printed}");
}

/// The client rejects keys and values that the store would reject. It sends nothing, and truncates
/// a long key in the error.
#[test]
fn oversized_key_or_value_is_not_sent() {
    let (_nobody, addr) = nobody();
    let long = "k".repeat(5000);
    let table: &[(&[&str], &str)] = &[
        (&["put", "", "v"], "error: could not put ``: the key is empty\nhint: "),
        (&["get", ""], "error: could not read ``: the key is empty\nhint: "),
        (&["get", "", "--stale"], "error: could not read ``: the key is empty\nhint: "),
        (&["del", ""], "error: could not delete ``: the key is empty\nhint: "),
        (&["cas", "", "a", "b"], "error: could not change ``: the key is empty\nhint: "),
        (&["put", &long, "v"], "kkk… (5000 bytes)`: the key has 5000 bytes, more than the 4096"),
        (&["get", &long], "the key has 5000 bytes, more than the 4096 allowed\n"),
        (&["del", &long], "the key has 5000 bytes, more than the 4096 allowed\n"),
        (&["cas", &long, "a", "b"], "the key has 5000 bytes, more than the 4096 allowed\n"),
    ];
    for (arguments, expected) in table {
        let output = run(&[&["--timeout", "10m", "--endpoints", &*addr][..], arguments].concat());
        let printed = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{printed}");
        assert!(printed.contains(expected) && printed.len() < 500, "{printed}");
    }
    for arguments in [&["put", "k", "-"][..], &["propose", "-"], &["cas", "k", "old", "-"]] {
        let output = Command::cargo_bin("raft-client")
            .unwrap()
            .args(["--timeout", "10m", "--endpoints", &addr])
            .args(arguments)
            .write_stdin(vec![b'v'; (8 << 20) + 1])
            .output()
            .unwrap();
        let printed = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{printed}");
        assert!(
            printed.starts_with("error: standard input exceeds the maximum value size of 8388608 "),
            "{printed}"
        );
    }
}

/// The client immediately detects that a port serves a different gRPC service.
#[test]
fn other_grpc_service_is_detected() {
    let (_runtime, addr) = other_service();
    for arguments in [&["get-leader"][..], &["put", "k", "v"], &["get", "k", "--stale"]] {
        let output = run(&[&["--timeout", "10m", "--endpoints", &*addr][..], arguments].concat());
        let printed = stderr(&output);
        assert_eq!(output.status.code(), Some(3), "{arguments:?}: {printed}");
        assert!(printed.contains("does not serve clients"), "{arguments:?}: {printed}");
        assert!(printed.contains("\nhint: use the node's client port"), "{arguments:?}: {printed}");
    }
}

/// Without a cluster, the exit code is 3. The error lists why each attempt failed, and gives a
/// hint.
#[test]
fn without_a_cluster_everything_exits_3() {
    let (_nobody, addr) = nobody();
    let table: &[&[&str]] = &[
        &["get-leader"],
        &["get-config"],
        &["get", "k"],
        &["get", "k", "--stale"],
        &["put", "k", "v"],
        &["bench", "--wait", "300ms"],
    ];
    for arguments in table {
        let mut all = vec!["--endpoints", &addr, "--timeout", "300ms"];
        all.extend_from_slice(arguments);
        let output = run(&all);
        let printed = stderr(&output);
        assert_eq!(output.status.code(), Some(3), "{arguments:?}: {printed}");
        assert!(printed.contains("no node could be reached in "), "{arguments:?}: {printed}");
        let reason = format!("({addr}: connection refused)\nhint: ");
        assert!(
            printed.starts_with("error: ") && printed.contains(&reason),
            "{arguments:?}: {printed}"
        );
        assert_eq!(stdout(&output), "", "{arguments:?}");
    }
    let output = run(&["--endpoints", &addr, "status"]);
    assert_eq!(output.status.code(), Some(3));
    assert!(stdout(&output).contains("connection refused"), "{}", stdout(&output));
    assert!(stdout(&output).ends_with("\n0/1 up\n"), "{}", stdout(&output));
}

#[test]
fn store_commands_work_together() {
    let fakes = Fakes::start(3);
    let addr = fakes.addr(2);
    let run = |arguments: &[&str]| {
        let mut all = vec!["--endpoints", &addr];
        all.extend_from_slice(arguments);
        let output = run(&all);
        (output.status.code().unwrap(), stdout(&output).to_owned(), stderr(&output).to_owned())
    };
    let printed = |code, out: &str, err: &str| (code, out.to_owned(), err.to_owned());
    assert_eq!(run(&["get-leader"]), printed(0, &format!("n1 {} term 1\n", fakes.addr(1)), ""));
    assert_eq!(run(&["get", "k"]), printed(7, "", "`k` is not set\n"));
    assert_eq!(run(&["put", "k", "--", "-1"]), printed(0, "index 1 term 1\n", ""));
    assert_eq!(run(&["get", "k"]), printed(0, "-1", ""), "the value and nothing else");
    assert_eq!(run(&["cas", "k", "5", "6"]), printed(7, "", "`k` has the value -1\n"));
    assert_eq!(run(&["cas", "nil", "5", "6"]), printed(7, "", "`nil` is not set\n"));
    assert_eq!(run(&["cas", "k", "--", "-1", "a\tb"]), printed(0, "", ""));
    assert_eq!(run(&["put", "l", "2"]), printed(0, "index 5 term 1\n", ""));
    assert_eq!(run(&["del", "k"]), printed(0, "", "the deletion is revision 5\n"));
    assert_eq!(run(&["del", "k"]), printed(0, "", "`k` was not set\n"));
    assert_eq!(run(&["propose", "data"]), printed(0, "index 8 term 1 leader n1\n", ""));
    let (code, out, _) = run(&["status"]);
    assert_eq!(code, 0, "{out}");
    let line = "\ncluster fake   3/3 up   leader n1 term 1   the 3 nodes at index 8 applied the same entries with the same results   survives 1 more failure\n";
    assert!(out.ends_with(line), "{out}");
    let ids: Vec<&str> = out.lines().skip(1).filter_map(|row| row.split(' ').next()).collect();
    assert_eq!(ids[..3], ["n1", "n2", "n3"], "regardless of the first endpoint: {out}");
}

/// If no node has rejected the request, the error suggests a longer timeout.
#[test]
fn short_timeout_gets_its_own_hint() {
    let (_held, addr) = mute();
    let output = run(&["--endpoints", &addr, "--timeout", "1ms", "get", "k"]);
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    let printed = stderr(&output);
    assert!(!printed.contains(" 0s "), "{printed}");
    assert!(
        printed
            .ends_with("hint: the timeout was too short for a response: use a longer --timeout\n"),
        "{printed}"
    );
}

/// The client drops log lines that it cannot write, and continues.
#[test]
fn a_log_that_cannot_be_written_changes_nothing() {
    let fakes = Fakes::start(1);
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = std::process::Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    command.args(["--endpoints", &fakes.addrs().join(","), "get-leader"]).stderr(full);
    let output = command.env("RUST_LOG", "trace").output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
}

/// A closed standard input is an error, whereas an empty one is an empty value.
#[test]
fn closed_stdin_is_not_an_empty_value() {
    let fakes = Fakes::start(1);
    let put = |input: &str| {
        let binary = assert_cmd::cargo::cargo_bin("raft-client");
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &format!("\"$0\" --endpoints \"$1\" put k - {input}")]);
        shell.arg(binary).arg(fakes.addr(1)).output().unwrap()
    };
    let output = put("<&-");
    let printed = "error: standard input is closed\nhint: use '' for an empty value\n";
    assert_eq!((output.status.code(), stderr(&output)), (Some(2), printed));
    assert_eq!(fakes.world().writes, []);
    for input in ["</dev/null", "<>/dev/null"] {
        assert_eq!(put(input).status.code(), Some(0), "{input}");
    }
}

/// The cluster file can be a named pipe or a process substitution. The client needs the file
/// several times, but can read a pipe only once.
#[test]
fn a_cluster_file_can_be_a_pipe() {
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let yaml = format!(
        "cluster: {{name: fake}}\nnodes: [{{id: 1, peer: 'h:1', client: '{}'}}]\n",
        fakes.addr(1)
    );
    std::fs::write(dir.path().join("file"), yaml).unwrap();
    let binary = assert_cmd::cargo::cargo_bin("raft-client");
    // The address of n4 is derived from the file.
    let command = "set-config --add 4 --dry-run";
    for script in [
        format!("\"$0\" -f <(cat file) {command}"),
        format!("mkfifo pipe; cat file > pipe & \"$0\" -f pipe {command}"),
    ] {
        let mut shell = std::process::Command::new("timeout");
        shell.args(["60", "bash", "-c", &script]).arg(&binary).current_dir(dir.path());
        let output = shell.output().unwrap();
        assert_eq!((output.status.code(), stderr(&output)), (Some(0), ""), "{script}");
        assert!(stdout(&output).contains("+ n4   voter             127.0.0.1:7004"), "{output:?}");
    }
}

/// The write took effect, although its result could not be printed. A script must not retry it.
#[test]
fn output_failure_reports_whether_a_write_may_have_applied() {
    let fakes = Fakes::start(1);
    let may_be_done = |arguments: &[&str]| {
        let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
        let mut command = std::process::Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        command.args(["--endpoints", &fakes.addr(1), "-o", "json"]).args(arguments).stdout(full);
        let output = command.output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{arguments:?}");
        let error: serde_json::Value = serde_json::from_str(stderr(&output)).unwrap();
        error["may_be_done"].as_bool().unwrap()
    };
    assert!(may_be_done(&["put", "k", "1"]));
    assert!(may_be_done(&["cas", "k", "1", "2"]));
    assert!(!may_be_done(&["cas", "k", "1", "2"]), "the key had a different value");
    assert!(!may_be_done(&["get", "k"]));
    assert!(may_be_done(&["del", "k"]));
}

/// The `bench` subcommands send nothing, so they are safe to retry.
#[test]
fn output_failure_in_explain_reports_no_change() {
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = std::process::Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    let output = command.args(["bench", "explain"]).stdout(full).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let printed =
        "error: could not write to standard output: No space left on device (os error 28)\n";
    assert_eq!(stderr(&output), printed);
}

/// Only one of three voters responds, along with two removed nodes.
#[test]
fn removed_nodes_do_not_count_towards_quorum() {
    let mut fakes = Fakes::start(5);
    let addrs = fakes.addrs();
    for id in [4, 5] {
        fakes.world().members.remove(&id);
        fakes.world().removed.insert(id, addrs[..3].to_vec());
    }
    fakes.elect(0);
    fakes.kill(2);
    fakes.kill(3);
    let output = run(&["--endpoints", &addrs.join(","), "--timeout", "1s", "put", "k", "v"]);
    assert_eq!(output.status.code(), Some(3));
    let hint = "\nhint: a quorum of nodes must be running";
    assert!(stderr(&output).contains(hint), "{}", stderr(&output));
}
