//! Starting a process, signalling it together with its children, and classifying its exit.

use std::ffi::OsString;
use std::future::Future;
use std::path::PathBuf;

use chaos_ctl::NodeId;
use chaos_ctl::process::node_process::{Exit, LaunchSpec, Process};
use chaos_ctl::process::spawner::Spawner;
use nix::sys::signal::Signal;
use test_support::{Cluster, wait_for};
use tokio::runtime::Handle;

use super::support::{script_pids, wait_until_gone};

fn in_runtime<T>(test: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(test)
}

fn shell(cluster: &Cluster, script: &str) -> Process {
    let args: Vec<OsString> = vec!["-c".into(), script.into()];
    let program = PathBuf::from("/bin/sh");
    let env = vec![("WHO".to_owned(), "n1".to_owned())];
    let log = cluster.path("n1.log");
    Process::new(
        NodeId(1),
        LaunchSpec { program, args, env, log, piped: false, ends_by_signal: false },
    )
}

async fn run(cluster: &Cluster, script: &str, signals: &[Signal]) -> Exit {
    let spawner = Spawner::start(Handle::current()).unwrap();
    let mut process = shell(cluster, script);
    process.start(&spawner).await.unwrap();
    wait_for("the first log line", || process.tail().first().map(|_| ()));
    for signal in signals {
        process.signal(*signal);
    }
    let exit = process.exit().await.unwrap();
    assert!(!process.is_running());
    exit
}

#[test]
fn exit_is_expected_only_after_its_signal() {
    let cluster = Cluster::supervised();
    let fails_on_sigterm = "trap 'exit 3' TERM; echo up; while :; do sleep 0.01; done";
    let exits_on_sigterm = "trap 'exit 0' TERM; echo up; while :; do sleep 0.01; done";
    let cases = [
        ("echo up; exit 0", &[][..], false, "exit code 0"),
        ("echo up; kill -ABRT $$", &[], false, "SIGABRT"),
        ("echo up; kill -KILL $$", &[], false, "SIGKILL"),
        ("echo up; exec sleep 1000", &[Signal::SIGKILL], true, "SIGKILL"),
        ("echo up; exec sleep 1000", &[Signal::SIGSTOP, Signal::SIGKILL], true, "SIGKILL"),
        (exits_on_sigterm, &[Signal::SIGTERM], true, "exit code 0"),
        // The process has just started, and has no signal handler yet.
        ("echo up; exec sleep 1000", &[Signal::SIGTERM], true, "SIGTERM"),
        (fails_on_sigterm, &[Signal::SIGTERM], false, "exit code 3"),
    ];
    for (script, signals, expected, cause) in cases {
        let exit = in_runtime(run(&cluster, script, signals));
        assert_eq!((exit.is_expected(), exit.cause().as_str()), (expected, cause), "{script}");
    }
}

#[test]
fn log_is_appended_and_tail_covers_only_the_current_process() {
    let cluster = Cluster::supervised();
    in_runtime(run(&cluster, "echo earlier life of $WHO; exit 1", &[]));
    let script = "i=1; while [ $i -le 30 ]; do echo line $i >&2; i=$((i+1)); done";
    let exit = in_runtime(run(&cluster, script, &[]));
    let expected: Vec<String> = (11..=30).map(|n| format!("line {n}")).collect();
    assert_eq!(exit.tail, expected);
    let exit = in_runtime(run(&cluster, "echo once more", &[]));
    assert_eq!(exit.tail, ["once more"]);
    let log = std::fs::read_to_string(cluster.path("n1.log")).unwrap();
    assert!(log.starts_with("earlier life of n1\nline 1\n"), "{log}");
}

#[test]
fn children_exit_with_their_parent() {
    let cluster = Cluster::supervised();
    let pids = cluster.path("pids");
    let script =
        format!("sleep 1000 & echo $! >> {0}; echo $$ >> {0}; echo up; wait", pids.display());
    in_runtime(run(&cluster, &script, &[Signal::SIGKILL]));
    wait_until_gone(&script_pids(&cluster, 2));
    // The same applies if the process group leader exits while its child is still running.
    let script = format!("sleep 1000 & echo $! >> {}; echo up; exit 1", pids.display());
    let exit = in_runtime(run(&cluster, &script, &[]));
    wait_until_gone(&script_pids(&cluster, 3));
    assert_eq!(exit.identity.group_members(), Vec::<i32>::new());
}

#[test]
fn children_die_with_the_spawner_thread() {
    let cluster = Cluster::supervised();
    in_runtime(async {
        let spawner = Spawner::start(Handle::current()).unwrap();
        let mut process = shell(&cluster, "echo up; exec sleep 1000");
        process.start(&spawner).await.unwrap();
        drop(spawner);
        let exit = process.exit().await.unwrap();
        assert_eq!((exit.is_expected(), exit.cause().as_str()), (false, "SIGKILL"));
    });
}

#[test]
fn missing_binary_is_an_error() {
    let cluster = Cluster::supervised();
    in_runtime(async {
        let spawner = Spawner::start(Handle::current()).unwrap();
        let program = cluster.path("nothing");
        let args = Vec::new();
        let env = Vec::new();
        let log = cluster.path("n1.log");
        let mut process = Process::new(
            NodeId(1),
            LaunchSpec { program, args, env, log, piped: false, ends_by_signal: false },
        );
        process.start(&spawner).await.unwrap_err();
        assert!(!process.is_running());
    });
}
