//! Runs the examples in docs/guides/applications.md, and the worker in docs/guides/rust-client.md,
//! against real servers.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;

use raft_sdk::internal::commands;
use raft_sdk::{Event, Keys, Kv, Mirror, Op, StoreError, Txn};
use test_support::{Cluster, KillOnDrop, code_blocks, example, installed, until, within};
use tokio::sync::watch;

use crate::library::library_client;

const PAGE: &str = include_str!("../../../../docs/guides/applications.md");

async fn follow(kv: &Kv, apply: impl Fn(&Mirror)) -> Result<(), StoreError> {
    let mut config = kv.mirror(Keys::prefix("config/")).await?;
    loop {
        apply(&config);
        config.changed().await?;
    }
}

async fn publish(kv: &Kv, report: &str) -> Result<bool, StoreError> {
    let lock = kv.lock("report", Duration::from_secs(10)).await?;
    let write = Txn::new().when(lock.held()).then(Op::put("latest-report", report));
    let written = kv.txn(write).await?.succeeded;
    lock.unlock().await?;
    Ok(written)
}

async fn lead(kv: &Kv, work: impl Future<Output = ()>) -> Result<(), StoreError> {
    let leadership = kv.campaign("scheduler", "host-c:8080", Duration::from_secs(10)).await?;
    tokio::select! {
        () = work => leadership.unlock().await,
        reason = leadership.keep_alive().loss() => Err(reason),
    }
}

async fn register(kv: &Kv, key: &str, address: &str) -> StoreError {
    loop {
        let error = match kv.lease(Duration::from_secs(10)).await {
            Ok(lease) => match kv.put_with_lease(key, address, lease.id()).await {
                Ok(()) => lease.ended().await,
                Err(error) => error,
            },
            Err(error) => error,
        };
        if error != StoreError::LeaseNotFound && !error.is_transient() {
            return error;
        }
    }
}

#[tokio::test]
async fn examples_in_rust_work() {
    let examples = code_blocks(PAGE, "rust");
    assert_eq!(examples.len(), 4);
    for example in examples {
        let function = &example[example.find("async fn").unwrap()..];
        assert!(include_str!("applications.rs").contains(function), "{function}");
    }
    let real = Cluster::started(3);
    let kv = library_client(&real).await.kv();
    kv.put("config/old", "1").await.unwrap();
    let (applied, mut config) = watch::channel(Vec::new());
    let change = async {
        config.wait_for(|keys| keys.len() == 1).await.unwrap();
        let txn =
            Txn::new().then(Op::delete(Keys::one("config/old"))).then(Op::put("config/new", "2"));
        kv.txn(txn).await.unwrap();
        config.changed().await.unwrap();
        assert_eq!(*config.borrow(), ["config/new"]);
    };
    let apply =
        |config: &Mirror| drop(applied.send(config.iter().map(|pair| pair.0.clone()).collect()));
    tokio::select! {
        result = follow(&kv, apply) => panic!("{result:?}"),
        () = change => (),
    }
    assert_eq!(publish(&kv, "fine").await, Ok(true));
    let elected = async || kv.elected("scheduler").await.unwrap().map(|leader| leader.value);
    lead(&kv, async { assert_eq!(elected().await.unwrap(), "host-c:8080") }).await.unwrap();
    assert_eq!(elected().await, None);

    let mut services = kv.watch(Keys::prefix("services/")).await.unwrap();
    let revoke_twice = async {
        let mut revoked = 0;
        while revoked < 2 {
            if let Some(Event::Put(service)) = services.next().await.unwrap().pop() {
                kv.revoke(service.lease.unwrap()).await.unwrap();
                revoked += 1;
            }
        }
    };
    tokio::select! {
        error = register(&kv, "services/web/host-b", "host-b:8080") => panic!("{error}"),
        () = within(revoke_twice) => (),
    }
}

#[tokio::test]
async fn second_worker_continues_after_the_first() {
    let binary = example("worker");
    let real = Cluster::started(3);
    let kv = library_client(&real).await.kv();
    let mut done = kv.mirror(Keys::prefix("done/")).await.unwrap();
    let mut tokens = Vec::new();
    for job in ["a", "b"] {
        let mut command = Command::new(&binary);
        command.args(&kv.client().options().endpoints).stdout(Stdio::piped());
        let mut worker = KillOnDrop(command.spawn().unwrap());
        let line = BufReader::new(worker.0.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        tokens.push(line.rsplit(' ').next().unwrap().parse::<i64>().unwrap());
        kv.put(format!("jobs/{job}"), "text").await.unwrap();
        within(done.changed()).await.unwrap();
        assert_eq!(done.get(format!("done/{job}")).unwrap(), "TEXT");
    }
    assert!(tokens[0] < tokens[1], "{tokens:?}");
    assert_eq!(kv.scan("jobs/").next().await, Ok(None));
}

#[tokio::test]
async fn worker_needs_about_one_log_entry_per_job() {
    const JOBS: u64 = 100;

    let mut worker = Command::new(example("worker"));
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    let kv = client.kv();
    let puts = (0..JOBS).map(|job| Op::put(format!("jobs/{job}"), "text"));
    kv.txn(puts.fold(Txn::new(), Txn::then)).await.unwrap();
    worker.args(&client.options().endpoints).stdout(Stdio::null());
    let _worker = KillOnDrop(worker.spawn().unwrap());

    let is_idle = async || kv.count(Keys::prefix("jobs/")).await == Ok(0);
    until("all jobs", is_idle).await;
    // The worker sees this job only after the deletions of the others.
    kv.put("jobs/last", "text").await.unwrap();
    until("the last job", is_idle).await;
    let entries = commands::put(&client, "end".into(), "".into()).await.unwrap().receipt.index;
    assert!(entries < 3 * JOBS, "{entries} entries");
}

/// The commands print what the page shows. Background commands must keep running until the end.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn examples_in_the_shell_work() {
    let real = Cluster::started(3);
    let address = library_client(&real).await.options().endpoints[0].clone();
    let has_etcdctl = installed("etcdctl").is_some();
    // A child that has not called `exec` yet can lose a SIGTERM to the shell's handler.
    let mut script = vec!["set -e; trap 'kill -KILL $started; wait' EXIT".to_owned()];
    let mut shown = Vec::new();
    for line in code_blocks(PAGE, "console").concat().lines() {
        match line.strip_prefix("$ ") {
            None => shown.push(line.to_owned()),
            Some(command) if command.starts_with("etcdctl") && !has_etcdctl => (),
            Some(command) if command.ends_with('&') => {
                script.push(format!("{command} started+=\" $!\""));
            }
            // Unlike a person typing, the script can get here before the candidate has started.
            Some(command) if command.ends_with("--holder") => {
                script.push(format!(
                    "for try in $(seq 500); do {command} && break; sleep 0.02; done; echo"
                ));
            }
            Some(command) => script.push(command.to_owned()),
        }
    }
    script.push("for pid in $started; do kill -0 $pid; done".to_owned());
    let script = script.join("\n").replace("127.0.0.1:7101", &address);
    let output = real.bash(&script).output().unwrap();
    assert!(output.status.success(), "{script}\n{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();
    for line in shown {
        assert!(printed.lines().any(|actual| actual == line), "{line} is not in {printed}");
    }
}
