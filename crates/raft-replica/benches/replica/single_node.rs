//! The replica of a single-node cluster. It commits every request without waiting for peers.

use std::sync::Arc;

use raft_core::{ClusterId, Config, Incarnation, Instant, Membership, NodeId, Token};
use raft_replica::{
    Answer, Disk, KvStore, Opened, Options, Outcome, Owner, Replica, Request, RequestKind,
    SessionHeader, SnapshotStore, Turn, Wal, open,
};

use crate::disk::Unsynced;
use crate::{directory, put};

/// The replica, and the session of its client.
pub(crate) struct SingleNode {
    replica: Replica<KvStore>,
    wal: Wal,
    snapshots: SnapshotStore,
    now: Instant,
    tokens: u64,
    session: u64,
    sequence: u64,
    _dir: tempfile::TempDir,
}

impl SingleNode {
    pub(crate) fn new() -> Self {
        let dir = directory();
        let disk: Arc<dyn Disk> = Arc::new(Unsynced);
        let now = Instant::default();
        let opened = open(&disk, dir.path(), options(), KvStore::default, now);
        let Opened { replica, wal, snapshots, .. } = opened.expect("the directory is new");
        let mut node =
            Self { replica, wal, snapshots, now, tokens: 0, session: 0, sequence: 0, _dir: dir };
        while node.replica.node().leader().is_none() {
            node.now = node.replica.next_deadline();
            node.replica.tick(node.now);
            node.settle();
        }
        let request = node.request(RequestKind::OpenSession);
        node.replica.propose(node.now, 1, vec![request]);
        let answers = node.settle();
        let [Answer { outcome: Outcome::SessionOpened { session, .. }, .. }] = &*answers else {
            panic!("no session: {answers:?}")
        };
        node.session = *session;
        node
    }

    /// Proposes a batch of `count` writes, and returns once all are applied.
    pub(crate) fn write(&mut self, count: u64) {
        let first_outstanding = self.sequence + 1;
        let requests = (0..count).map(|_| {
            self.sequence += 1;
            let id = self.session;
            let sequence = self.sequence;
            let session = Some(SessionHeader { id, sequence, first_outstanding });
            self.request(RequestKind::Command { session, command: put(sequence) })
        });
        let requests = requests.collect();
        self.replica.propose(self.now, 1, requests);
        let answers = self.settle();
        let applied =
            answers.iter().filter(|response| matches!(response.outcome, Outcome::Applied { .. }));
        assert_eq!(applied.count() as u64, count, "all are applied: {answers:?}");
    }

    fn request(&mut self, kind: RequestKind) -> (Owner, Request) {
        self.tokens += 1;
        (Owner::ANONYMOUS, Request { token: Token(self.tokens), kind })
    }

    /// Runs the replica until it has no more work.
    fn settle(&mut self) -> Vec<Answer> {
        let mut all = Vec::new();
        loop {
            let Turn { persist, answers, snapshots, .. } = self.replica.take();
            let idle = persist.is_none() && snapshots.is_empty();
            all.extend(answers);
            if let Some(persist) = persist {
                let durable = self.wal.run(vec![persist]).expect("the disk works");
                self.replica.persisted(self.now, durable.seq);
            }
            for job in snapshots {
                let done = self.snapshots.run(job).expect("the disk works");
                self.replica.snapshot_done(self.now, done);
            }
            if let Some(job) = self.wal.prepare() {
                self.wal.prepared(job.run().expect("the disk works"));
            }
            if idle {
                return all;
            }
        }
    }
}

/// The default cluster options.
fn options() -> Options {
    let cluster = ClusterId(7);
    let id = NodeId(1);
    let incarnation = Incarnation(5);
    Options {
        cluster,
        cluster_name: "bench".to_owned(),
        id,
        bootstrap: Membership::of_voters([id]),
        fresh_incarnation: incarnation,
        core: Config::new(cluster, id, incarnation),
        segment_bytes: 64 << 20,
        snapshot_entries: 100_000,
        snapshot_bytes: 64 << 20,
        session_ttl_ms: 60_000,
        check_interval: std::time::Duration::from_secs(30),
        is_copy: false,
        memory_budget: u64::MAX,
        record: None,
    }
}
