//! The encoding of typed state machines, and the bugs that the `testing` module must find in them.

use std::assert_matches;
use std::collections::{BTreeMap, HashSet};
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use futures_util::FutureExt as _;
use raft_server::client::{ClientError, FailedKind, Op, Txn};
use raft_server::testing::{Cluster, assert_deterministic, assert_deterministic_raw};
use raft_server::{Image as _, KvStore, StateMachine, Typed};
use serde::{Deserialize, Serialize};
use test_support::admit;

/// A state machine with one command for each fault.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Faulty {
    ordered: BTreeMap<(u8, u8), f64>,
    unordered: HashSet<u64>,
    #[serde(skip)]
    unsaved: u64,
    #[serde(with = "shared")]
    shared: Arc<Mutex<u64>>,
}

mod shared {
    use super::{Arc, Deserialize, Mutex, Serialize};

    pub(super) fn serialize<S: serde::Serializer>(
        value: &Mutex<u64>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        value.serialize(to)
    }

    pub(super) fn deserialize<'a, D: serde::Deserializer<'a>>(
        from: D,
    ) -> Result<Arc<Mutex<u64>>, D::Error> {
        Mutex::deserialize(from).map(Arc::new)
    }
}

#[derive(Serialize, Deserialize)]
enum Command {
    Sound { key: u8 },
    Version,
    Clock,
    ClockByOldRules,
    Global,
    Unordered(u64),
    Unsaved,
    UnsavedForQueries,
    Shared,
    Panic,
    Unencodable,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Reply {
    Number(u64),
    Map(BTreeMap<(u8, u8), u8>),
}

impl Typed for Faulty {
    const NAME: &str = "faulty";
    const VERSION: u32 = 2;
    type Command = Command;
    type Reply = Reply;
    type Query = ();
    type Answer = (usize, u64);

    fn apply(&mut self, command: Command, version: u32) -> Reply {
        static GLOBAL: AtomicU64 = AtomicU64::new(0);
        let now = || SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs();
        let count = |number: &mut u64| std::mem::replace(number, *number + 1);
        match command {
            Command::Sound { key } => self.ordered.extend([((key, 1), 0.5)]),
            Command::Version => return Reply::Number(version.into()),
            Command::Clock => return Reply::Number(now()),
            Command::ClockByOldRules => return Reply::Number(if version < 2 { now() } else { 0 }),
            Command::Global => {
                self.unordered.extend([GLOBAL.fetch_add(1, Ordering::Relaxed)]);
            }
            Command::Unordered(key) => self.unordered.extend([key]),
            Command::Unsaved => return Reply::Number(count(&mut self.unsaved)),
            Command::UnsavedForQueries => self.unsaved += 1,
            Command::Shared => *self.shared.lock().unwrap() += 1,
            Command::Panic => panic!("a bug"),
            Command::Unencodable => return Reply::Map([((1, 2), 3)].into()),
        }
        Reply::Number(0)
    }

    fn query(&self, (): ()) -> (usize, u64) {
        (self.ordered.len(), self.unsaved)
    }
}

fn message(panic: &(dyn std::any::Any + Send)) -> String {
    panic.downcast_ref::<String>().unwrap().clone()
}

/// Clusters persist these bytes, so later versions must not change the encoding.
#[test]
fn encoding_is_stable() {
    let mut machine = Faulty::default();
    let reply = StateMachine::apply(&mut machine, &r#"{"Sound":{"key":7}}"#.into());
    assert_eq!(reply, r#"{"Number":0}"#);
    let mut snapshot = Vec::new();
    machine.image().write_to(&mut snapshot).unwrap();
    let stored =
        b"\x83\xa7ordered\x81\x92\x07\x01\xcb\x3f\xe0\0\0\0\0\0\0\xa9unordered\x90\xa6shared\0";
    assert_eq!(snapshot, stored);
    assert_eq!(Faulty::restore(&mut &stored[..]).unwrap().ordered, machine.ordered);
    assert!(Faulty::restore(&mut &stored[..20]).is_err());
}

/// A node survives a full disk only if it sees the OS error.
#[test]
fn snapshot_preserves_the_os_error() {
    struct Full;
    impl Write for Full {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(nix::errno::Errno::ENOSPC.into())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }
    for keys in [1, 10_000] {
        let machine = Faulty { unordered: (0..keys).collect(), ..Faulty::default() };
        let error = machine.image().write_to(&mut Full).unwrap_err();
        assert_eq!(error.raw_os_error(), Some(nix::errno::Errno::ENOSPC as i32));
    }
}

#[test]
fn check_reports_each_bug() {
    type Commands = fn(u64) -> Command;
    let cases: [(Commands, &str); 7] = [
        (|_| Command::Clock, "not deterministic"),
        (
            |_| Command::ClockByOldRules,
            "After command 1 (`\"ClockByOldRules\"`) at state machine version 1",
        ),
        (|_| Command::Global, "the snapshots differ"),
        (Command::Unordered, "not deterministic"),
        (|_| Command::Unsaved, "a snapshot loses part of the state"),
        (|_| Command::UnsavedForQueries, "the query results differ"),
        (|_| Command::Shared, "a snapshot changes with later commands"),
    ];
    std::thread::scope(|threads| {
        for (command, expected) in cases {
            threads.spawn(move || {
                let check = || assert_deterministic::<Faulty>((0..30).map(command), [()]);
                let text = message(&*catch_unwind(check).unwrap_err());
                assert!(text.contains(expected), "{text}");
            });
        }
        threads.spawn(|| {
            assert_deterministic::<Faulty>((0..=255).map(|key| Command::Sound { key }), [()]);
        });
    });
    let text =
        message(&*catch_unwind(|| assert_deterministic_raw::<KvStore>(["?"], ["?"])).unwrap_err());
    assert!(text.contains("no command was applied"), "{text}");
}

#[tokio::test]
async fn leader_rejects_what_it_cannot_decode_completely() {
    admit();
    let cluster = Cluster::<Faulty>::start(1).await.unwrap();
    let client = cluster.client();
    assert_eq!(client.propose(Command::Version).await, Ok(Reply::Number(2)));
    for (command, expected) in [
        (r#"{"Sound":{"key":1,"dry_run":true}}"#, "unknown field `dry_run`"),
        (r#"{"Sound":{"key":1}} x"#, "trailing characters"),
        (r#""Other""#, "unknown variant `Other`"),
        (r#""\u001b""#, "unknown variant `\u{fffd}`"),
        ("", "EOF"),
    ] {
        let error = cluster.raw_client().propose(command.into()).await.unwrap_err();
        assert_matches!(&error, ClientError::Failed(failed) if failed.kind == FailedKind::Invalid);
        assert!(error.to_string().contains(expected), "{error}");
    }
    let error = client.propose(Command::Unencodable).await.unwrap_err();
    assert!(
        matches!(error, ClientError::Unknown(_)) && error.to_string().contains("was applied"),
        "{error}"
    );
    assert_eq!(client.query(()).await, Ok((0, 0)));
}

#[tokio::test]
async fn cluster_finds_different_states() {
    admit();
    let cluster = Cluster::<Faulty>::start(2).await.unwrap();
    cluster.assert_equal_states().await;
    cluster.client().propose(Command::Global).await.unwrap();
    let panic = AssertUnwindSafe(cluster.assert_equal_states()).catch_unwind().await.unwrap_err();
    assert!(message(&*panic).contains("the states differ"), "{}", message(&*panic));
}

#[tokio::test]
async fn panic_of_a_node_fails_the_test() {
    admit();
    let cluster = Cluster::<Faulty>::start(1).await.unwrap();
    let proposed = cluster.client().propose(Command::Panic).within(Duration::from_secs(3)).await;
    assert!(proposed.is_err());
    let text = message(&*catch_unwind(AssertUnwindSafe(|| drop(cluster))).unwrap_err());
    assert!(text.contains("node 1 exited") && text.contains("a bug"), "{text}");
}

#[tokio::test]
async fn cluster_rejects_invalid_requests() {
    let error = Cluster::<KvStore>::start(0).await.unwrap_err();
    assert_eq!(format!("{error:?}"), "a cluster must have 1 to 9 nodes, not 0");
    admit();
    let cluster = Cluster::<KvStore>::start(1).await.unwrap();
    assert_eq!(cluster.restart(2).await.unwrap_err().to_string(), "the cluster has no node 2");
    let error = cluster.rolling_update::<Faulty>().await.map(drop).unwrap_err().to_string();
    assert!(error.contains("node 1 failed to start") && error.contains("faulty"), "{error}");
}

#[tokio::test]
async fn rejections_report_their_real_cause() {
    admit();
    let cluster = Cluster::<Faulty>::start(1).await.unwrap();
    let kv = cluster.raw_client().kv();
    let errors = [
        kv.put("k", "v").await.unwrap_err(),
        kv.get("k").await.unwrap_err(),
        kv.txn(Txn::new().then(Op::put("k", "v"))).await.unwrap_err(),
        kv.scan("k").next().await.unwrap_err(),
        kv.lock("k", Duration::from_secs(5)).await.unwrap_err(),
    ];
    for error in errors.map(|error| error.to_string()) {
        assert!(error.contains("runs the state machine `faulty`"), "{error}");
    }
    let bare = cluster.raw_client().propose("Version".into()).await.unwrap_err().to_string();
    assert!(bare.contains("a bare word must be quoted"), "{bare}");
    assert_eq!(cluster.client().propose(Command::Version).await, Ok(Reply::Number(2)));
}

/// Replies with the log's time.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Stopwatch(Option<SystemTime>);

impl Typed for Stopwatch {
    const NAME: &str = "stopwatch";
    type Command = ();
    type Reply = SystemTime;
    type Query = ();
    type Answer = ();

    fn set_time(&mut self, now: SystemTime, _version: u32) {
        self.0 = Some(now);
    }

    fn apply(&mut self, (): (), _version: u32) -> SystemTime {
        self.0.unwrap()
    }

    fn query(&self, (): ()) {}
}

#[tokio::test]
async fn all_nodes_use_the_log_time_that_a_test_advances() {
    admit();
    let cluster = Cluster::<Stopwatch>::start(3).await.unwrap();
    let hour = Duration::from_hours(1);
    let client = cluster.client();
    let mut before = client.propose(()).await.unwrap();
    for _ in 0..3 {
        let killed = cluster.kill_leader().await;
        cluster.advance_time(hour).await;
        cluster.restart(killed).await.unwrap();
        let now = client.propose(()).await.unwrap();
        let passed = now.duration_since(before).unwrap();
        assert!(hour <= passed && passed < 2 * hour, "{passed:?}");
        // These commands trigger a snapshot, which the next restart loads.
        for _ in 0..25 {
            before = client.propose(()).await.unwrap();
        }
    }
    cluster.assert_equal_states().await;
    cluster.rolling_update::<Stopwatch>().await.expect("the replay uses the original times");
    assert_deterministic::<Stopwatch>([(); 3], [()]);
}

#[tokio::test]
async fn log_time_saturates() {
    admit();
    let cluster = Cluster::<Stopwatch>::start(1).await.unwrap();
    cluster.advance_time(Duration::MAX).await;
    cluster.advance_time(Duration::from_secs(1)).await;
    let end = SystemTime::UNIX_EPOCH + Duration::from_millis(u64::MAX);
    assert_eq!(cluster.client().propose(()).await, Ok(end));
}
