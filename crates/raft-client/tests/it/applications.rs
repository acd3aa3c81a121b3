//! Runs the examples of docs/applications.md against real servers.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use raft_client::{Client, Event, Keys, Op, StoreError, Txn};
use tokio::sync::watch;

use crate::real::Real;

const PAGE: &str = include_str!("../../../../docs/applications.md");

fn blocks(language: &str) -> Vec<&'static str> {
    PAGE.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

async fn follow(
    client: &Client,
    apply: impl Fn(&BTreeMap<Bytes, Bytes>),
) -> Result<(), StoreError> {
    loop {
        let found = client.read(Keys::prefix("config/")).await?;
        let mut watch = client.watch_from(Keys::prefix("config/"), found.revision + 1).await?;
        let mut config = found.pairs.into_iter().map(|pair| (pair.key, pair.value)).collect();
        loop {
            apply(&config);
            let events = match watch.next().await {
                Err(StoreError::Compacted { .. }) => break,
                Err(error) if error.is_transient() => continue,
                events => events?,
            };
            for event in events {
                match event {
                    Event::Put(pair) => config.insert(pair.key, pair.value),
                    deletion => config.remove(deletion.key()),
                };
            }
        }
    }
}

async fn publish(client: &Client, report: &'static str) -> Result<bool, StoreError> {
    let lock = client.lock("report", Duration::from_secs(10)).await?;
    let write = Txn::new().when(lock.held()).then(Op::put("latest-report", report));
    let written = client.txn(write).await?.value.succeeded;
    lock.unlock().await?;
    Ok(written)
}

async fn lead(client: &Client, work: impl Future<Output = ()>) -> Result<(), StoreError> {
    let leadership = client.campaign("scheduler", "host-c:8080", Duration::from_secs(10)).await?;
    tokio::select! {
        () = work => (),
        () = leadership.lost() => (),
    }
    leadership.unlock().await
}

#[tokio::test]
async fn examples_in_rust_work() {
    let examples = blocks("rust");
    assert_eq!(examples.len(), 3);
    for example in examples {
        let function = &example[example.find("async fn").unwrap()..];
        assert!(include_str!("applications.rs").contains(function), "{function}");
    }
    let real = Real::start();
    let client = real.library().await;
    client.put("config/old".into(), "1".into()).await.unwrap();
    let (applied, mut config) = watch::channel(BTreeMap::new());
    let change = async {
        config.wait_for(|config| config.len() == 1).await.unwrap();
        let txn =
            Txn::new().then(Op::delete(Keys::one("config/old"))).then(Op::put("config/new", "2"));
        client.txn(txn).await.unwrap();
        config.changed().await.unwrap();
        assert_eq!(*config.borrow(), [("config/new".into(), "2".into())].into());
    };
    tokio::select! {
        ended = follow(&client, |config| drop(applied.send(config.clone()))) => panic!("{ended:?}"),
        () = change => (),
    }
    assert_eq!(publish(&client, "fine").await, Ok(true));
    let elected = async || client.elected("scheduler").await.unwrap().map(|leader| leader.value);
    lead(&client, async { assert_eq!(elected().await.unwrap(), "host-c:8080") }).await.unwrap();
    assert_eq!(elected().await, None);
}

/// The commands print what the page shows. Those in the background must run until the end.
#[tokio::test]
async fn examples_in_the_shell_work() {
    let real = Real::start();
    let address = real.library().await.options().endpoints[0].clone();
    let etcd = std::env::var("RAFT_ETCD_BIN").ok();
    let has_etcdctl = etcd.is_some();
    if !has_etcdctl {
        println!("skipped: the commands with etcdctl, because RAFT_ETCD_BIN is not set");
    }
    // A child that has not started its program yet can lose a SIGTERM in the shell's handler.
    let mut script = vec!["set -e; trap 'kill -KILL $started; wait' EXIT".to_owned()];
    script.extend(etcd.map(|dir| format!("PATH='{dir}':$PATH")));
    let mut shown = Vec::new();
    for line in blocks("console").concat().lines() {
        match line.strip_prefix("$ ") {
            None => shown.push(line.to_owned()),
            Some(command) if command.starts_with("etcdctl") && !has_etcdctl => (),
            Some(command) if command.ends_with('&') => {
                script.push(format!("{command} started+=\" $!\""));
            }
            // A person types more slowly than a candidate starts.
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
        assert!(printed.lines().any(|it| it == line), "{line} is not in {printed}");
    }
}
