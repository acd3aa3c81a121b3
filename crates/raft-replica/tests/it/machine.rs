//! A complete single-node replica on any disk, with a simple state machine and driver.

use std::assert_matches;
use std::cell::Cell;
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{
    ClusterId, Config, Incarnation, Instant, Member, Membership, MembershipChange, NodeId, Token,
};
use raft_replica::{
    Answer, Backup, Consistency, Disk, FORMAT_VERSION_MAX, Image, Invalid, OpenError, OpenReport,
    Opened, Options, Outcome, Owner, Replica, Request, RequestKind, SessionHeader, SnapshotStore,
    StateMachine, Turn, Wal, open_at_format_version,
};

/// A command and a query with a long result.
pub(crate) const LONG: &[u8] = b"long";
pub(crate) const LONG_BYTES: usize = 1 << 20;

/// A command that removes all lines.
pub(crate) const CLEAR: &[u8] = b"clear";

/// A command that changes nothing.
pub(crate) const NOOP: &[u8] = b"-";

/// A command that is invalid if the state already has this line.
pub(crate) const UNIQUE: &str = "unique";

thread_local! {
    /// The latest state machine version that the simulated binary supports.
    pub(crate) static SUPPORTED_VERSION: Cell<u32> = const { Cell::new(1) };
}

/// A state machine that stores each other command as a line. The number is its active
/// version. Since version 2, it marks each new line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lines(pub(crate) Vec<Bytes>, u32);

impl StateMachine for Lines {
    type Image = Self;

    fn apply(&mut self, command: &Bytes) -> Bytes {
        if command == NOOP {
            return Bytes::new();
        }
        if command == CLEAR {
            self.0.clear();
            return Bytes::new();
        }
        let is_marked = self.1 >= 2;
        self.0.push(if is_marked {
            [b"new ", &command[..]].concat().into()
        } else {
            command.clone()
        });
        if command == LONG {
            return Bytes::from(vec![b'r'; LONG_BYTES]);
        }
        Bytes::from(self.0.len().to_string())
    }

    fn version(&self) -> u32 {
        SUPPORTED_VERSION.get()
    }

    fn use_version(&mut self, version: u32) {
        self.1 = version;
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        let is_second = command == UNIQUE.as_bytes() && self.0.iter().any(|line| line == UNIQUE);
        if is_second { Err(Invalid::new("the line exists")) } else { Ok(()) }
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        Ok(if query == LONG { Bytes::from(vec![b'r'; LONG_BYTES]) } else { Bytes::new() })
    }

    fn image(&self) -> Self {
        self.clone()
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        let mut all = Vec::new();
        source.read_to_end(&mut all)?;
        let mut lines: Vec<Bytes> =
            all.split(|&byte| byte == b'\n').map(Bytes::copy_from_slice).collect();
        lines.pop();
        Ok(Self(lines, 0))
    }

    fn len(&self) -> u64 {
        self.0.len() as u64
    }

    fn bytes(&self) -> u64 {
        self.0.iter().map(|line| line.len() as u64).sum()
    }

    fn growth(&self, command: &[u8]) -> u64 {
        if command == CLEAR { 0 } else { command.len() as u64 }
    }
}

impl Image for Lines {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        for line in &self.0 {
            sink.write_all(line)?;
            sink.write_all(b"\n")?;
        }
        Ok(())
    }
}

/// A command in a session. The replica applies it only once, even if it is sent again.
pub(crate) fn once(session: u64, sequence: u64, line: &str) -> RequestKind {
    let session = Some(SessionHeader { id: session, sequence, first_outstanding: 1 });
    RequestKind::Command { session, command: Bytes::copy_from_slice(line.as_bytes()) }
}

/// The only member of a cluster.
pub(crate) struct SingleNode<S: StateMachine = Lines> {
    pub(crate) replica: Replica<S>,
    pub(crate) report: OpenReport,
    /// The client that sends the next requests.
    pub(crate) client: Owner,
    wal: Wal,
    pub(crate) snapshots: SnapshotStore,
    now: Instant,
    tokens: u64,
    pub(crate) answers: Vec<Answer>,
    /// The largest total result size of any turn.
    pub(crate) result_bytes_max: usize,
    /// Whether snapshot jobs never complete.
    pub(crate) holds_jobs: bool,
}

pub(crate) const CLUSTER: ClusterId = ClusterId(7);

pub(crate) fn options() -> Options {
    let cluster = CLUSTER;
    let id = NodeId(1);
    let incarnation = Incarnation(0xABCD);
    Options {
        cluster,
        cluster_name: "test".to_owned(),
        id,
        bootstrap: Membership::of_voters([id]),
        fresh_incarnation: incarnation,
        core: Config { trailing_entries: 3, ..Config::new(cluster, id, incarnation) },
        segment_bytes: 8 << 10,
        snapshot_entries: 12,
        snapshot_bytes: 1 << 20,
        session_ttl_ms: 60_000,
        check_interval: Duration::from_secs(30),
        is_copy: false,
        memory_budget: u64::MAX,
        record: None,
    }
}

impl SingleNode {
    pub(crate) fn open(
        disk: &(impl Disk + Clone + 'static),
        dir: &Path,
    ) -> Result<Self, OpenError> {
        Self::open_with(disk, dir, options())
    }

    pub(crate) fn open_with(
        disk: &(impl Disk + Clone + 'static),
        dir: &Path,
        options: Options,
    ) -> Result<Self, OpenError> {
        Self::open_at(disk, dir, options, FORMAT_VERSION_MAX)
    }

    /// Opens a directory. If it is new, the cluster starts at format version `format_version`.
    pub(crate) fn open_at(
        disk: &(impl Disk + Clone + 'static),
        dir: &Path,
        options: Options,
        format_version: u32,
    ) -> Result<Self, OpenError> {
        Self::open_as(disk, dir, options, format_version)
    }
}

impl<S: StateMachine + Default> SingleNode<S> {
    /// Like [`SingleNode::open_at`], with any state machine.
    pub(crate) fn open_as(
        disk: &(impl Disk + Clone + 'static),
        dir: &Path,
        options: Options,
        format_version: u32,
    ) -> Result<Self, OpenError> {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let now = Instant::default();
        let Opened { replica, wal, snapshots, lock: _, report } =
            open_at_format_version(&disk, dir, options, format_version, S::default, now)?;
        Ok(Self {
            replica,
            report,
            client: Owner::ANONYMOUS,
            wal,
            snapshots,
            now,
            tokens: 0,
            answers: Vec::new(),
            result_bytes_max: 0,
            holds_jobs: false,
        })
    }

    /// Makes the node leader and applies all committed entries.
    pub(crate) fn lead(mut self) -> Self {
        for _ in 0..100 {
            if self.replica.node().leader().is_some() {
                return self;
            }
            self.now = self.replica.next_deadline();
            self.replica.tick(self.now);
            self.settle();
        }
        panic!("the node was not elected: {:?}", self.replica.status(self.now));
    }

    /// Makes the node leader, but does not let it commit an entry of its term.
    pub(crate) fn lead_without_applying(&mut self) {
        self.now = self.now.max(self.replica.next_deadline());
        self.replica.tick(self.now);
        let vote = self.replica.take().persist.expect("the node votes for itself");
        let durable = self.wal.run(vec![vote]).unwrap();
        self.replica.persisted(self.now, durable.seq);
        assert!(self.replica.node().leader().is_some());
    }

    pub(crate) fn now(&self) -> Instant {
        self.now
    }

    /// Advances the time.
    pub(crate) fn wait(&mut self, time: Duration) {
        self.now = self.now.after(time);
        self.replica.tick(self.now);
        self.settle();
    }

    /// Writes a line without a session and returns when it is applied.
    pub(crate) fn write(&mut self, line: &str) {
        let command = Bytes::copy_from_slice(line.as_bytes());
        let outcome = self.request(RequestKind::Command { session: None, command });
        assert_matches!(outcome, Outcome::Applied { .. });
    }

    pub(crate) fn request(&mut self, kind: RequestKind) -> Outcome {
        self.request_at(1_000 * (self.tokens + 1), kind)
    }

    /// Like [`SingleNode::request`], with this time on the wall clock.
    pub(crate) fn request_at(&mut self, wall_ms: u64, kind: RequestKind) -> Outcome {
        self.tokens += 1;
        let token = Token(self.tokens);
        let requests = vec![(self.client.clone(), Request { token, kind })];
        self.replica.propose(self.now, wall_ms, requests);
        self.outcome(token)
    }

    /// Submits these writes and reads in one turn, and runs the replica until it is idle.
    pub(crate) fn request_all(&mut self, writes: Vec<RequestKind>, reads: Vec<Consistency>) {
        let mut token = || {
            self.tokens += 1;
            Token(self.tokens)
        };
        let requests = writes
            .into_iter()
            .map(|kind| (Owner::ANONYMOUS, Request { token: token(), kind }))
            .collect();
        let reads: Vec<_> = reads.into_iter().map(|consistency| (token(), consistency)).collect();
        self.replica.propose(self.now, 1, requests);
        for (token, consistency) in reads {
            self.replica.query(self.now, token, Bytes::from_static(LONG), consistency);
        }
        self.settle();
    }

    pub(crate) fn open_session(&mut self) -> u64 {
        match self.request(RequestKind::OpenSession) {
            Outcome::SessionOpened { session, .. } => session,
            other => panic!("{other:?}"),
        }
    }

    /// Upgrades the cluster to format version `format_version`.
    pub(crate) fn upgrade(&mut self, format_version: u32) -> Outcome {
        self.tokens += 1;
        self.replica.upgrade(self.now, Token(self.tokens), format_version);
        self.outcome(Token(self.tokens))
    }

    /// Requests a backup.
    pub(crate) fn back_up(&mut self) -> (Outcome, Backup) {
        self.tokens += 1;
        let token = Token(self.tokens);
        let backup = Backup::default();
        self.replica.back_up(self.now, token, &backup);
        (self.outcome(token), backup)
    }

    fn outcome(&mut self, token: Token) -> Outcome {
        self.settle();
        let position = self.answers.iter().position(|response| response.token == token);
        self.answers.swap_remove(position.expect("a single node responds immediately")).outcome
    }

    /// Adds a learner.
    pub(crate) fn add_learner(&mut self, id: NodeId, contact: &'static [u8]) {
        self.tokens += 1;
        let token = Token(self.tokens);
        let mut target = self.replica.node().membership().clone();
        target.learners.insert(id);
        let member = Member { contact: Bytes::from_static(contact), ..Member::default() };
        target.records.insert(id, member);
        let change = MembershipChange { token, target, from: None, force: true, replaced: None };
        self.replica.change_membership(self.now, change);
        self.settle();
        let done = self.answers.iter().any(|response| response.outcome == Outcome::Done);
        assert!(done, "{:?}", self.answers);
    }

    /// Runs the replica until it has no more work.
    pub(crate) fn settle(&mut self) {
        loop {
            let Turn { persist, answers, snapshots, .. } = self.replica.take();
            let idle =
                persist.is_none() && snapshots.is_empty() && !self.replica.has_more_results();
            let result_bytes = answers.iter().map(|response| match &response.outcome {
                Outcome::Applied { result, .. } | Outcome::Read { result, .. } => result.len(),
                _ => 0,
            });
            self.result_bytes_max = self.result_bytes_max.max(result_bytes.sum());
            self.answers.extend(answers);
            if let Some(persist) = persist {
                let durable = self.wal.run(vec![persist]).unwrap();
                self.replica.persisted(self.now, durable.seq);
            }
            for job in snapshots.into_iter().filter(|_| !self.holds_jobs) {
                let done = self.snapshots.run(job).unwrap();
                self.replica.snapshot_done(self.now, done);
            }
            if let Some(job) = self.wal.prepare() {
                self.wal.prepared(job.run().unwrap());
            }
            if idle {
                return;
            }
        }
    }
}
