//! Everyday `etcdctl` commands against three members.

use std::path::PathBuf;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use raft_api::etcd::PutRequest;
use raft_api::etcd::kv_client::KvClient;
use test_support::{Cluster, TIME_LIMIT, connect, until};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::{installed, raft_server, start};

struct Etcdctl {
    binary: PathBuf,
    cluster: Cluster,
}

impl Etcdctl {
    async fn start() -> Option<Self> {
        Some(Self { binary: installed("etcdctl")?, cluster: start(raft_server(), 3, &[]).await })
    }

    fn spawn(&self, line: &str) -> Child {
        let all: Vec<_> = self.cluster.ids().map(|id| self.cluster.client_address(id)).collect();
        let mut command = Command::new(&self.binary);
        command.env_clear().args(["--dial-timeout=30s", "--command-timeout=30s", "--endpoints"]);
        command.arg(all.join(",")).args(line.split(' ')).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    /// Returns the output with normalised whitespace, or the error.
    async fn run(&self, line: &str, input: &str) -> Result<String, String> {
        let mut child = self.spawn(line);
        child.stdin.take().unwrap().write_all(input.as_bytes()).await.unwrap();
        let output = timeout(TIME_LIMIT, child.wait_with_output()).await.expect(line).unwrap();
        let out = String::from_utf8_lossy(&output.stdout);
        let error = String::from_utf8_lossy(&output.stderr);
        let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
        if output.status.success() { Ok(words) } else { Err(error.into_owned()) }
    }

    async fn ok(&self, line: &str) -> String {
        self.run(line, "").await.expect(line)
    }

    async fn until_count(&self, prefix: &str, count: usize) {
        let line = format!("get {prefix} --prefix --keys-only");
        until(&line, async || self.ok(&line).await.split_whitespace().count() == count).await;
    }
}

/// Reads lines from a long-running command.
async fn lines(child: &mut Child, count: usize) -> Vec<String> {
    let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
    let mut read = Vec::new();
    while read.len() < count {
        read.push(timeout(TIME_LIMIT, lines.next_line()).await.unwrap().unwrap().unwrap());
    }
    read
}

#[tokio::test]
async fn etcdctl_reads_writes_watches_and_lists_members() {
    let Some(ctl) = Etcdctl::start().await else { return };
    for (line, expected) in [
        ("put a/1 one", "OK"),
        ("put a/1 uno --prev-kv", "OK a/1 one"),
        ("put a/2 two", "OK"),
        ("get a/ --prefix", "a/1 uno a/2 two"),
        ("get a/ --prefix --rev 2", "a/1 one"),
        ("get a/ --prefix --order DESCEND --limit 1 --keys-only", "a/2"),
        ("alarm list", ""),
    ] {
        assert_eq!(ctl.ok(line).await, expected, "{line}");
    }
    let mut watch = ctl.spawn("watch a/ --prefix --rev 4");
    let txn = "value(\"a/1\") = \"uno\"\n\ndel a/1\n\nget a/2\n\n";
    assert_eq!(ctl.run("txn", txn).await.unwrap(), "SUCCESS 1");
    assert_eq!(ctl.run("txn", txn).await.unwrap(), "FAILURE a/2 two");
    assert_eq!(lines(&mut watch, 5).await, ["PUT", "a/2", "two", "DELETE", "a/1"]);
    assert_eq!(ctl.ok("compaction 5").await, "compacted revision 5");
    let error = ctl.run("get a/1 --rev 4", "").await.unwrap_err();
    assert!(error.contains("etcdserver: mvcc: required revision has been compacted"), "{error}");

    let all_started = async || ctl.ok("member list").await.matches(", started, ").count() == 3;
    until("three started members", all_started).await;
    let health = ctl.ok("endpoint health --cluster -w json").await;
    assert_eq!(health.matches("\"health\":true").count(), 3, "{health}");
    let status = ctl.ok("endpoint status").await;
    assert_eq!(status.matches(", true, false, ").count(), 1, "{status}");
    assert!(ctl.run("auth enable", "").await.is_err());
}

#[tokio::test]
async fn etcdctl_uses_leases_locks_and_elections() {
    let Some(ctl) = Etcdctl::start().await else { return };
    let grant = async |ttl: u32| {
        let granted = ctl.ok(&format!("lease grant {ttl}")).await;
        granted.split(' ').nth(1).unwrap().to_owned()
    };
    let lease = grant(600).await;
    ctl.ok(&format!("put long v --lease {lease}")).await;
    let renewed = ctl.ok(&format!("lease keep-alive --once {lease}")).await;
    assert_eq!(renewed, format!("lease {lease} keepalived with TTL(600)"));
    let described = ctl.ok(&format!("lease timetolive --keys {lease}")).await;
    assert!(described.ends_with("attached keys([long])"), "{described}");
    assert_eq!(ctl.ok("lease list").await, format!("found 1 leases {lease}"));
    ctl.ok(&format!("lease revoke {lease}")).await;
    assert_eq!(ctl.ok("get long").await, "");

    // This lease could expire before another `etcdctl` has started.
    let mut kv = KvClient::new(connect(&ctl.cluster.client_address(1)).await);
    let lease = i64::from_str_radix(&grant(3).await, 16).unwrap();
    kv.put(PutRequest { key: "short".into(), lease, ..PutRequest::default() }).await.unwrap();

    // The second process waits until the first unlocks or resigns.
    for (command, count) in [("lock --ttl 60 name", 1), ("elect name proposal", 2)] {
        let mut first = ctl.spawn(command);
        let first_key = lines(&mut first, count).await.remove(0);
        let mut second = ctl.spawn(command);
        ctl.until_count("name/", 2).await;
        let pid = |child: &Child| Pid::from_raw(child.id().unwrap().try_into().unwrap());
        kill(pid(&first), Signal::SIGINT).unwrap();
        let second_key = lines(&mut second, count).await.remove(0);
        assert_ne!(second_key, first_key);
        assert_eq!(ctl.ok("get name/ --prefix --keys-only").await, second_key);
        kill(pid(&second), Signal::SIGINT).unwrap();
        ctl.until_count("name/", 0).await;
    }
    ctl.until_count("short", 0).await;
}
