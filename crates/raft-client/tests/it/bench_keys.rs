//! `bench` leaves a store as it found it.

use std::process::{Command, Stdio};

use bytes::Bytes;
use nix::sys::signal::Signal;
use raft_sdk::{Client, Keys};
use serde_json::Value;
use test_support::{Cluster, output, signal, until, wait_for};

use crate::command_line::{run, stderr};
use crate::fake::{Act, Fakes};
use crate::library::library_client;
use crate::tls::text;

/// An application's keys. The first two look like those of a benchmark.
const OTHERS: [&str; 3] = ["bench/00000000/1", "bench/0000000001", "orders/1"];

async fn add_other_keys(real: &Cluster) -> Client {
    let client = library_client(real).await;
    for key in OTHERS {
        client.kv().put(key, "kept").await.unwrap();
    }
    client
}

/// The keys that benchmarks have left. Checks that the application's keys are unchanged.
async fn benchmark_keys(client: &Client) -> Vec<Bytes> {
    let pairs = client.kv().read(Keys::all()).await.unwrap().pairs;
    let (others, left): (Vec<_>, Vec<_>) =
        pairs.into_iter().partition(|pair| OTHERS.iter().any(|key| pair.key == key));
    assert_eq!(others.len(), OTHERS.len());
    assert!(others.iter().all(|pair| pair.value == "kept"), "{others:?}");
    left.into_iter().map(|pair| pair.key).collect()
}

fn bench(real: &Cluster, arguments: &str) -> Command {
    let mut command = real.client(&["bench", "--json", "--no-files", "--wait", "1m", "-t", "30s"]);
    command.args(arguments.split(' '));
    command
}

fn report(real: &Cluster, arguments: &str, code: i32) -> Value {
    let output = output(&mut bench(real, arguments));
    assert_eq!(output.status.code(), Some(code), "{arguments}: {}", text(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn through_etcd_api(real: &Cluster) -> String {
    format!("--system etcd --endpoints {}", real.client_address(1))
}

#[tokio::test]
async fn a_run_deletes_its_keys_and_touches_no_others() {
    let real = Cluster::started(1);
    let client = add_other_keys(&real).await;
    let etcd = through_etcd_api(&real);
    let loads = [
        ("--mix put,get,cas", 0),
        ("--put --clean", 0),
        ("--verify", 0),
        ("--write-once", 0),
        ("--expect max<1us", 6),
        (&etcd, 0),
    ];
    for (load, code) in loads {
        let before = client.kv().read(Keys::all()).await.unwrap().revision;
        report(&real, &format!("-c 2 -n 40 --key-dist seq {load}"), code);
        assert!(before < client.kv().read(Keys::all()).await.unwrap().revision);
        assert_eq!(benchmark_keys(&client).await, [""; 0], "{load}");
    }
}

/// Meanwhile, another benchmark starts and finishes, and must spare the keys of the first.
#[tokio::test]
async fn an_interrupted_run_deletes_its_keys() {
    let real = Cluster::started(1);
    let client = add_other_keys(&real).await;
    for (load, stop) in [
        ("--rate 100 --duration 10m -w 0s", Signal::SIGINT),
        ("--rate 100 --warmup 10m", Signal::SIGTERM),
    ] {
        let mut command = bench(&real, &format!("--keys 5 --key-dist seq {load}"));
        let mut running = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        until("the benchmark to write", async || benchmark_keys(&client).await.len() == 5).await;
        signal(&running, Signal::SIGSTOP);
        let keys = benchmark_keys(&client).await;
        report(&real, "--keys 5 -n 20", 0);
        assert_eq!(benchmark_keys(&client).await, keys);

        signal(&running, Signal::SIGCONT);
        signal(&running, stop);
        assert_eq!(running.wait().unwrap().code(), Some(130));
        assert_eq!(benchmark_keys(&client).await, [""; 0], "{load}");
    }
}

/// The read-only run reaches the quota before its measurement starts.
#[tokio::test]
async fn a_run_that_reaches_the_quota_frees_it() {
    let mut real = Cluster::with(1, "  quota: 256KiB\n");
    real.start_all();
    let client = add_other_keys(&real).await;
    for load in ["--put", "--mix get", &through_etcd_api(&real)] {
        let output = output(&mut bench(&real, &format!("-n 100 --value-size 8k {load}")));
        assert_eq!(output.status.code(), Some(4), "{load}: {}", text(&output));
        assert_eq!(benchmark_keys(&client).await, [""; 0], "{load}");
    }
}

#[tokio::test]
async fn a_read_only_run_writes_its_keys_before_it_measures() {
    let real = Cluster::started(1);
    let client = add_other_keys(&real).await;
    for system in ["--system raft", &through_etcd_api(&real)] {
        let report = report(&real, &format!("--mix get --keys 300 -n 900 {system}"), 0);
        assert_eq!((&report["ok"], &report["ops"][0]["misses"]), (&900.into(), &0.into()));
        assert!(report["writes"].is_null(), "{report}");
        assert_eq!(benchmark_keys(&client).await, [""; 0], "{system}");
    }
}

#[tokio::test]
async fn kept_keys_are_shared_only_by_name() {
    let real = Cluster::started(1);
    let client = add_other_keys(&real).await;
    for (load, total) in [
        ("--keep-keys", 10),
        ("--keep-keys", 20),
        ("--keep-keys=a", 30),
        ("--keep-keys=a", 30),
        ("--keep-keys=a --put --verify -c 1", 40),
        ("--put", 40),
    ] {
        report(&real, &format!("--keys 10 --key-dist seq -n 10 {load}"), 0);
        assert_eq!(benchmark_keys(&client).await.len(), total, "{load}");
    }
    let before = client.kv().read(Keys::all()).await.unwrap().revision;
    let reads = report(&real, "--keys 10 -n 50 --mix get --keep-keys=a", 0);
    assert_eq!(reads["ops"][0]["misses"], 0);
    assert_eq!(client.kv().read(Keys::all()).await.unwrap().revision, before);
}

/// The first deletion finds nothing, as if it had overtaken the write that timed out.
#[test]
fn a_write_with_an_unknown_outcome_does_not_outlive_the_run() {
    let fakes = Fakes::start(1);
    fakes.script(1, [Act::ApplyAndHang, Act::Lose]);
    let addr = fakes.addr(1);
    let load = ["-n", "1", "-t", "1m", "--op-deadline", "500ms", "--wait", "1m"];
    let output = run(&[&["--endpoints", &addr, "bench"][..], &load].concat());
    assert_eq!(output.status.code(), Some(4), "{}", text(&output));
    assert!(fakes.world().store.is_empty());
}

#[tokio::test]
async fn keys_that_remain_come_with_the_command_that_deletes_them() {
    let mut real = Cluster::started(1);
    let client = add_other_keys(&real).await;
    let load = ["bench", "--json", "--no-files", "-z", "10m", "-w", "0s", "--rate", "100"];
    let mut command = real.client(&[&load[..], &["--give-up", "2s", "--wait", "2s"]].concat());
    let mut running = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    until("the benchmark to write", async || !benchmark_keys(&client).await.is_empty()).await;
    real.kill(1);
    wait_for("the benchmark to give up", || running.try_wait().unwrap().is_some());
    let failed = running.wait_with_output().unwrap();
    assert_eq!(failed.status.code(), Some(4), "{}", stderr(&failed));
    let warning: Value = serde_json::from_str(stderr(&failed).lines().last().unwrap()).unwrap();
    let suggestion = warning["hint"].as_str().unwrap().lines().last().unwrap();

    real.start(1);
    let client = library_client(&real).await;
    assert!(!benchmark_keys(&client).await.is_empty());
    let deleted = output(Command::new("sh").args(["-c", suggestion]).current_dir(real.path("")));
    assert!(deleted.status.success(), "{suggestion}: {}", text(&deleted));
    assert_eq!(benchmark_keys(&client).await, [""; 0]);
}
