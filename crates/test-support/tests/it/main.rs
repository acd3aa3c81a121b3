//! Tests the harness. Each test runs itself again in a child process, and checks the result.

#![cfg(test)]

use std::process::{Command, Output};
use std::{env, thread};

use test_support::{installed, output, text};

const IN_CHILD: &str = "HARNESS_TEST_CHILD";

fn is_child() -> bool {
    env::var_os(IN_CHILD).is_some()
}

fn run_child(variables: &[(&str, &str)]) -> Output {
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", thread::current().name().unwrap()]);
    output(child.env(IN_CHILD, "1").env_remove("RAFT_TEST_NO_SKIP").envs(variables.iter().copied()))
}

#[test]
fn hanging_test_fails_and_leaves_no_process() {
    if is_child() {
        // This process inherits the pipes. If it survived, the parent's `output` would time out.
        let _sleeper = test_support::KillOnDrop(Command::new("sleep").arg("600").spawn().unwrap());
        loop {
            thread::park();
        }
    }
    let output = run_child(&[("RAFT_TEST_TIMEOUT", "1")]);
    assert_eq!(output.status.code(), Some(101));
    assert!(text(&output.stderr).starts_with("error: test hanging_test_fa"), "{output:?}");
}

/// `scripts/check` reads the name from this line, and runs the test again with privileges.
#[test]
fn skip_names_its_test() {
    if is_child() {
        assert_eq!(installed("no-such-tool"), None);
        return;
    }
    let skipped = run_child(&[]);
    assert!(skipped.status.success(), "{skipped:?}");
    assert_eq!(
        text(&skipped.stderr),
        "SKIPPED skip_names_its_test: no-such-tool is not installed\n"
    );
    assert!(!run_child(&[("RAFT_TEST_NO_SKIP", "1")]).status.success());
}

#[test]
fn user_settings_do_not_reach_a_test() {
    if is_child() {
        assert_eq!(["RAFT_ENDPOINTS", "http_proxy"].map(env::var_os), [None, None]);
        assert_eq!(env::var("RAFT_CONNECTION_THREADS").unwrap(), "3");
        return;
    }
    let output = run_child(&[
        ("RAFT_ENDPOINTS", "x"),
        ("http_proxy", "x"),
        ("RAFT_CONNECTION_THREADS", "3"),
    ]);
    assert!(text(&output.stdout).contains("ok. 1 passed"), "{output:?}");
}
