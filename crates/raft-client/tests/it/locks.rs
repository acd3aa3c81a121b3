//! Library locks and the `lock` command, against real servers.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Child, ChildStdout, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use raft_console::process_stat::ProcessStat;
use raft_sdk::{Client, Keys, Op, Txn};
use test_support::{Cluster, captured_stderr, signal, until, within};
use tokio::time::sleep;

use crate::library::library_client;
use crate::screen::Terminal;

/// A TTL long enough that only a release can free a lock during a test.
const LONG: Duration = Duration::from_hours(1);

async fn until_queue_has(client: &Client, keys: u64) {
    let has_keys = async || client.kv().count(Keys::prefix("job/")).await.unwrap() == keys;
    until(&format!("{keys} keys in the queue"), has_keys).await;
}

/// Starts a script under the lock and waits for its first line. The output reaches EOF when all its
/// processes have exited.
fn hold(real: &Cluster, options: &str, script: &str) -> (Child, BufReader<ChildStdout>) {
    let mut command = real.client(&["lock", "job"]);
    command.args(options.split(' ')).args(["--", "sh", "-c", script]);
    let mut child = command.stdout(Stdio::piped()).stderr(captured_stderr()).spawn().unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap());
    assert_ne!(output.read_line(&mut String::new()).unwrap(), 0);
    (child, output)
}

#[tokio::test]
async fn lock_over_ordinary_keys_is_rejected() {
    let real = Cluster::started(3);
    let client = library_client(&real).await;
    client.kv().put("job/mode", "fast").await.unwrap();
    let errors =
        [client.kv().lock("job", LONG).await.err(), client.kv().elected("job").await.err()];
    assert!(errors.iter().all(|error| error.as_ref().unwrap().to_string().contains("`job/mode`")));
    until_queue_has(&client, 1).await;
}

#[tokio::test]
async fn lock_passes_to_the_next_contender_with_a_higher_token() {
    let mut real = Cluster::started(3);
    let client = library_client(&real).await;
    let first = client.kv().lock("job", LONG).await.unwrap();
    // A contender that gives up leaves the queue.
    tokio::select! {
        lock = client.kv().lock("job", LONG) => panic!("two holders: {lock:?}"),
        () = until_queue_has(&client, 2) => (),
    }
    until_queue_has(&client, 1).await;
    let old_token = first.token();
    let old_write = Txn::new().when(first.held()).then(Op::put("k", ""));
    let release = async {
        until_queue_has(&client, 2).await;
        real.kill(client.get_leader().await.unwrap().node);
        assert!(client.kv().txn(old_write.clone()).await.unwrap().succeeded);
        first.unlock().await.unwrap();
    };
    let acquire = async {
        let lock = client.kv().lock("job", LONG).await.unwrap();
        assert!(!client.kv().txn(old_write.clone()).await.unwrap().succeeded);
        lock
    };
    let (second, ()) = tokio::join!(acquire, release);
    assert!(old_token < second.token() && !second.keep_alive().is_lost());
    client.kv().delete(second.key()).await.unwrap();
    tokio::time::timeout(Duration::from_secs(30), second.lost()).await.unwrap();
}

#[tokio::test]
async fn lock_command_forwards_signals_and_the_exit_code() {
    let real = Cluster::started(3);
    let client = library_client(&real).await;
    let script =
        "trap 'echo first >> order; exit 42' TERM; echo $RAFT_LOCK_REVISION; sleep 600 & wait";
    let (mut first, _output) = hold(&real, "--ttl 1h", script);
    let contender = |script| {
        real.client(&["lock", "job", "--ttl", "1h", "--", "sh", "-c", script]).spawn().unwrap()
    };
    let mut interrupted = contender("echo interrupted >> order");
    until_queue_has(&client, 2).await;
    let mut second = contender("echo second >> order; sleep 600 & kill -KILL $$");
    until_queue_has(&client, 3).await;
    signal(&interrupted, Signal::SIGTERM);
    assert_eq!(interrupted.wait().unwrap().code(), Some(130));
    signal(&first, Signal::SIGTERM);
    assert_eq!(
        [first.wait(), second.wait()].map(|status| status.unwrap().code()),
        [Some(42), Some(137)]
    );
    assert_eq!(std::fs::read_to_string(real.path("order")).unwrap(), "first\nsecond\n");
    assert_eq!(client.kv().leases().await, Ok(Vec::new()));
}

/// A job with a child, and with an orphan in a session of its own. They all ignore SIGTERM.
const STUBBORN: &str = "trap '' TERM; (setsid sleep 600 &); sleep 600 & echo; wait";

/// Waits until no process has the output open.
async fn until_all_have_exited(mut output: BufReader<ChildStdout>) {
    let (done, finished) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || done.send(output.read_to_end(&mut Vec::new()).unwrap()));
    assert_eq!(within(finished).await, Ok(0));
}

#[tokio::test]
async fn job_dies_with_a_killed_holder() {
    let real = Cluster::started(1);
    library_client(&real).await;
    let (mut holder, output) = hold(&real, "--ttl 1h", STUBBORN);
    holder.kill().unwrap();
    holder.wait().unwrap();
    until_all_have_exited(output).await;
}

#[tokio::test]
async fn job_dies_with_a_killed_watchdog() {
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    let (mut holder, output) = hold(&real, "--ttl 1h", "sleep 600 & echo; kill -KILL $PPID; wait");
    until_all_have_exited(output).await;
    assert!(!holder.wait().unwrap().success());
    until_queue_has(&client, 0).await;
}

#[tokio::test]
async fn job_of_a_suspended_holder_ends_before_the_next_one_starts() {
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    let (mut holder, _output) = hold(&real, "--ttl 3s", "sleep 600 & echo $! > pid; echo; wait");
    let pid = std::fs::read_to_string(real.path("pid")).unwrap();
    signal(&holder, Signal::SIGSTOP);
    let _next = client.kv().lock("job", LONG).await.unwrap();
    let is_running = ProcessStat::of(pid.trim()).is_some_and(|stat| stat.is_alive());
    signal(&holder, Signal::SIGCONT);
    assert!(!is_running);
    assert_eq!(holder.wait().unwrap().code(), Some(4));
}

#[tokio::test]
async fn job_outlasts_the_ttl_while_its_lease_is_renewed() {
    let real = Cluster::started(1);
    library_client(&real).await;
    let output = real.run_client(&["lock", "job", "--ttl", "3s", "--", "sleep", "3.1"]);
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn job_reads_the_terminal_and_receives_ctrl_c() {
    let real = Cluster::started(1);
    library_client(&real).await;
    let script = "trap 'exit 42' INT; read name; echo \"hello $name\"; while :; do sleep 0.1; done";
    let arguments = ["lock", "job", "--ttl", "1h", "--", "sh", "-c", script];
    let mut terminal = Terminal::start(&real, &arguments, [80, 24]);
    terminal.press(b"you\n");
    terminal.await_text("hello you");
    terminal.press(b"\x03");
    assert_eq!(terminal.child.wait().unwrap().code(), Some(42));
}

/// The script is longer than the shell's input buffer.
#[tokio::test]
async fn job_does_not_consume_the_script_that_runs_it() {
    let real = Cluster::started(1);
    library_client(&real).await;
    let script = format!("lock job -- cat\n#{}\nlock job -- sh -c 'exit 42'\n", "-".repeat(20_000));
    std::fs::write(real.path("script"), script).unwrap();
    let output = real.bash("raft-client shell < script").output().unwrap();
    assert_eq!((output.status.code(), output.stdout.len()), (Some(42), 0));
}

/// The processes ignore SIGTERM, and one of them is an orphan in a session of its own.
#[tokio::test]
async fn holder_without_quorum_kills_its_command_before_lease_expiry() {
    let mut real = Cluster::started(3);
    let leader = library_client(&real).await.get_leader().await.unwrap().node;
    let (mut holder, mut output) =
        hold(&real, "--ttl 4s --timeout 2s", "trap '' TERM; (setsid sleep 600 &); echo; sleep 600");
    for follower in (1..=3).filter(|&node| node != leader) {
        real.kill(follower);
    }
    let cut_off = Instant::now();
    let children = format!("/proc/{0}/task/{0}/children", holder.id());
    while !std::fs::read_to_string(&children).unwrap().is_empty() {
        assert!(cut_off.elapsed() < Duration::from_secs(4), "the command outlives the lease");
        sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(holder.wait().unwrap().code(), Some(4));
    assert_eq!(output.read_to_end(&mut Vec::new()).unwrap(), 0);
}

#[tokio::test]
async fn lock_command_reports_a_deleted_key() {
    let real = Cluster::started(1);
    library_client(&real).await;
    let script = "raft-client lock job --json --ttl 1h -- sh -c 'raft-client del $RAFT_LOCK_KEY 2>&1; sleep 600'";
    let output = real.bash(script).output().unwrap();
    let error: serde_json::Value = serde_json::from_slice(&output.stderr).unwrap();
    assert_eq!((output.status.code(), error["kind"].as_str()), (Some(4), Some("lease_lost")));
    let reason = raft_sdk::StoreError::LockRevoked.to_string();
    assert!(error["message"].as_str().unwrap().ends_with(&reason), "{error}");
}
