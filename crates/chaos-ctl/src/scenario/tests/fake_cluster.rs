//! A model of a replicated store with one leader. Its nodes share one copy of the data, so it is
//! safe, and only its availability depends on the faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chaos_net::Link;
use chaos_protocol::{Answer, Reply, Request, Status};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

/// How a cluster reacts to faults.
#[derive(Clone, Debug)]
pub(super) struct Behavior {
    /// The time from the loss of a leader until the next one is elected.
    pub(super) failover: Duration,
    /// The time that a node needs to catch up after it has rejoined.
    pub(super) catch_up: Duration,
    /// The time that a node stays a learner after it has started without its data.
    pub(super) readmission: Duration,
    /// Whether a leader that receives nothing steps down. Otherwise its heartbeats keep it in
    /// office.
    pub(super) check_quorum: bool,
    pub(super) reports_applied: bool,
    pub(super) on_damage: OnDamage,
    pub(super) defect: Option<Defect>,
}

/// What a node does if its data file is damaged when it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnDamage {
    Ignores,
    /// The node exits after this time.
    Exits(Duration),
    /// The node deletes the file's content, and can never start again.
    Breaks,
}

impl Default for Behavior {
    fn default() -> Self {
        Self {
            failover: Duration::from_millis(300),
            catch_up: Duration::from_millis(100),
            readmission: Duration::from_secs(1),
            check_quorum: true,
            reports_applied: true,
            on_damage: OnDamage::Ignores,
            defect: None,
        }
    }
}

/// A bug that appears once a node has restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Defect {
    /// The node never responds.
    Hangs,
    /// The node exits at once.
    Crashes,
    /// The node logs a panic, and keeps running.
    Panics,
    /// The node reports another state than its peers.
    Diverges,
    /// The node ignores SIGTERM from the start.
    IgnoresSigterm,
    /// The cluster rejects the workload's writes for this long.
    RejectsWrites(Duration),
    /// The cluster rejects the workload's writes to existing keys.
    RejectsOverwrites,
    /// The cluster rejects reads of this key for this long.
    RejectsReads(&'static str, Duration),
}

/// A handle to the model. Clones share their state.
#[derive(Clone, Debug)]
pub(super) struct FakeCluster(Arc<Mutex<Model>>);

#[derive(Debug)]
pub(super) struct Model {
    pub(super) behavior: Behavior,
    pub(super) nodes: BTreeMap<u64, Node>,
    /// The links that drop messages.
    pub(super) cuts: BTreeSet<Link>,
    /// The number of times that the links have been changed.
    pub(super) link_changes: u64,
    pub(super) leader: u64,
    term: u64,
    leaderless_since: Option<Instant>,
    updated_at: Instant,
    index: u64,
    pub(super) data: BTreeMap<String, String>,
    /// When a node first restarted.
    pub(super) restarted_at: Option<Instant>,
    /// The scripts that have started, each with its node and the running nodes: `wipe 2, up: 1 3`.
    pub(super) scripts: Vec<String>,
}

#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) is_running: bool,
    pub(super) is_paused: bool,
    pub(super) starts: u32,
    /// Whether the node exits as soon as it starts.
    pub(super) is_broken: bool,
    /// When the node started without its data, in order.
    pub(super) wiped_at: Vec<Instant>,
    applied: u64,
    /// When the node last could not reach the leader.
    absent_at: Option<Instant>,
}

impl FakeCluster {
    pub(super) fn new(behavior: Behavior, nodes: u16) -> Self {
        Self(Arc::new(Mutex::new(Model {
            behavior,
            nodes: (1..=nodes).map(|id| (id.into(), Node::default())).collect(),
            cuts: BTreeSet::new(),
            link_changes: 0,
            leader: 1,
            term: 1,
            leaderless_since: None,
            updated_at: Instant::now(),
            index: 0,
            data: BTreeMap::new(),
            restarted_at: None,
            scripts: Vec::new(),
        })))
    }

    /// The model at the current time.
    pub(super) fn model(&self) -> MutexGuard<'_, Model> {
        let mut model = self.0.lock();
        if model.index > 0 && model.updated_at < Instant::now() {
            model.updated_at = Instant::now();
            model.elect();
            model.replicate();
        }
        model
    }

    pub(super) fn running(&self) -> usize {
        self.model().nodes.values().filter(|node| node.is_running).count()
    }
}

impl Model {
    /// Whether a node has restarted with this defect.
    pub(super) fn shows(&self, id: u64, defect: Defect) -> bool {
        self.behavior.defect == Some(defect) && self.nodes[&id].starts > 1
    }

    fn is_up(&self, id: u64) -> bool {
        let node = &self.nodes[&id];
        node.is_running && !node.is_paused && !self.shows(id, Defect::Hangs)
    }

    fn can_send(&self, from: u64, to: u64) -> bool {
        self.is_up(from) && self.is_up(to) && !self.cuts.contains(&Link::new(from, to))
    }

    fn are_linked(&self, one: u64, other: u64) -> bool {
        self.can_send(one, other) && self.can_send(other, one)
    }

    fn is_majority(&self, is_member: impl Fn(u64) -> bool) -> bool {
        self.nodes.len() < 2 * self.nodes.keys().filter(|id| is_member(**id)).count()
    }

    fn has_quorum(&self, id: u64) -> bool {
        self.is_majority(|other| self.are_linked(id, other))
    }

    fn elect(&mut self) {
        let is_heard = self.is_majority(|id| self.can_send(self.leader, id));
        if self.has_quorum(self.leader) || (is_heard && !self.behavior.check_quorum) {
            self.leaderless_since = None;
            return;
        }
        let Some(candidate) = self.nodes.keys().copied().find(|id| self.has_quorum(*id)) else {
            return;
        };
        let since = *self.leaderless_since.get_or_insert_with(Instant::now);
        if self.behavior.failover <= since.elapsed() {
            self.leader = candidate;
            self.term += 1;
            self.leaderless_since = None;
        }
    }

    fn replicate(&mut self) {
        for id in self.nodes.keys().copied().collect::<Vec<_>>() {
            let is_linked = self.are_linked(id, self.leader);
            let is_absent = !self.is_up(id) || (!is_linked && self.has_quorum(self.leader));
            let node = self.nodes.get_mut(&id).unwrap();
            if is_absent && node.applied > 0 {
                node.absent_at = Some(Instant::now());
            }
            let is_behind = node.absent_at.is_some_and(|at| at.elapsed() < self.behavior.catch_up);
            if is_linked && (id == self.leader || !is_behind) {
                node.applied = self.index;
            }
        }
    }

    /// A node's response to a request. Followers forward requests, even while they catch up.
    pub(super) fn respond(&mut self, id: u64, request: &Request) -> Answer {
        let fail = |error: &str| Answer::Fail(error.to_owned());
        if !self.is_up(id) {
            return fail("connection refused");
        }
        let can_serve = self.are_linked(id, self.leader) && self.has_quorum(self.leader);
        if *request != Request::Status && !can_serve {
            return fail("no leader");
        }
        if self.is_rejected(request) {
            return fail("rejected");
        }
        Answer::Ok(match request {
            Request::Status => Reply::Status(self.status(id)),
            Request::Get { key } => Reply::Value(self.data.get(key).cloned()),
            Request::Put { key, value } => {
                self.data.insert(key.clone(), value.clone());
                self.index += 1;
                Reply::Done
            }
            _ => unreachable!("the system file does not list {request:?}"),
        })
    }

    fn is_rejected(&self, request: &Request) -> bool {
        let Some(restarted_at) = self.restarted_at else { return false };
        match (self.behavior.defect, request) {
            (_, Request::Put { key, .. }) if key == "probe" => false,
            (Some(Defect::RejectsWrites(time)), Request::Put { .. }) => {
                restarted_at.elapsed() < time
            }
            (Some(Defect::RejectsOverwrites), Request::Put { key, .. }) => {
                self.data.contains_key(key)
            }
            (Some(Defect::RejectsReads(rejected, time)), Request::Get { key }) => {
                key == rejected && restarted_at.elapsed() < time
            }
            _ => false,
        }
    }

    fn status(&self, id: u64) -> Status {
        let applied = self.behavior.reports_applied.then_some(self.nodes[&id].applied);
        let status =
            Status { leader: id == self.leader, term: Some(self.term), applied, hash: None };
        if self.behavior.defect != Some(Defect::Diverges) {
            return status;
        }
        let hash = self.shows(id, Defect::Diverges).to_string();
        Status { applied: Some(1), hash: Some(hash), ..status }
    }
}
