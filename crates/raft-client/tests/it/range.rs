//! A dump of many keys shows one revision, whatever happens while its reader is slow.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout, Stdio};

use raft_kv::messages::CompactionRequest;
use raft_kv::request::Request;
use raft_sdk::{Client, Keys, Op, Txn};
use serde_json::Value;
use test_support::Cluster;

use crate::library::library_client;

/// The first page has only small values. The others exceed all buffers between a node and the pipe.
const SMALL_KEYS: usize = 1000;
const LARGE_KEYS: usize = 24;

/// A `range` command that has printed its first line, and is blocked on its output.
struct Dump {
    process: Child,
    output: BufReader<ChildStdout>,
}

impl Dump {
    /// Starts a dump, and then changes the first and the last key from `old` to `new`.
    async fn overtaken(real: &Cluster, client: &Client) -> Self {
        let small = (0..SMALL_KEYS).map(|key| Op::put(format!("k/{key:04}"), ".".repeat(100)));
        client.kv().txn(small.fold(Txn::new(), Txn::then)).await.unwrap();
        for key in 0..LARGE_KEYS {
            client.kv().put(format!("l/{key:02}"), vec![b'.'; 1 << 20]).await.unwrap();
        }
        let both = |value| Txn::new().then(Op::put("a", value)).then(Op::put("z", value));
        client.kv().txn(both("old")).await.unwrap();

        let mut command = real.client(&["--timeout", "1m", "range", "-o", "raw"]);
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut output = BufReader::new(process.stdout.take().unwrap());
        let mut first = String::new();
        output.read_line(&mut first).unwrap();
        assert_eq!(first, "a\told\n");
        client.kv().txn(both("new")).await.unwrap();
        Self { process, output }
    }

    /// The exit code, and the remaining lines.
    fn finish(self) -> (Option<i32>, Vec<String>) {
        let lines = self.output.lines().map(Result::unwrap).collect();
        (self.process.wait_with_output().unwrap().status.code(), lines)
    }

    fn assert_complete(self) {
        let (code, lines) = self.finish();
        assert_eq!((code, lines.len()), (Some(0), SMALL_KEYS + LARGE_KEYS + 1));
        assert!(lines.is_sorted_by(|line, next| line < next));
        assert_eq!(lines.last().unwrap(), "z\told");
    }
}

async fn compact(client: &Client) {
    let revision = client.kv().read(Keys::one("a")).await.unwrap().revision;
    let request = Request::Compact(CompactionRequest { revision, physical: false });
    client.propose(request.encode()).await.unwrap();
}

#[tokio::test]
async fn dump_survives_a_compaction() {
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    let dump = Dump::overtaken(&real, &client).await;
    compact(&client).await;
    dump.assert_complete();
}

#[tokio::test]
async fn dump_resumes_on_the_next_leader() {
    let mut real = Cluster::started(3);
    let client = library_client(&real).await;
    let dump = Dump::overtaken(&real, &client).await;
    real.kill(client.get_leader().await.unwrap().node);
    dump.assert_complete();
}

#[tokio::test]
async fn dump_fails_if_its_revision_is_gone() {
    let mut real = Cluster::started(1);
    let client = library_client(&real).await;
    let dump = Dump::overtaken(&real, &client).await;
    compact(&client).await;
    real.kill(1);
    real.start(1);
    let (code, lines) = dump.finish();
    assert_eq!(code, Some(4));
    assert!(!lines.iter().any(|line| line.starts_with('z')));
}

/// The limit ends a read in its first page, or in the stream after it.
#[tokio::test]
async fn limit_applies_across_pages() {
    let real = Cluster::started(1);
    let puts = (0..1500).map(|key| Op::put(format!("{key:04}"), ""));
    library_client(&real).await.kv().txn(puts.fold(Txn::new(), Txn::then)).await.unwrap();
    for limit in [0, 1000, 1001, 1500, 1501] {
        let output = real.run_client(&["range", "--json", "--limit", &limit.to_string()]);
        let found: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(found["pairs"].as_array().unwrap().len(), limit.min(1500));
        assert_eq!(found["complete"], limit >= 1500, "{limit}");
    }
}
