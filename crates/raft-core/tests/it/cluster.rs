//! A deterministic cluster for scripts. Nothing happens unless the script says so: each node has
//! its own clock and disk, and messages are queued until the script delivers them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{
    Apply, Body, ClusterId, Committed, Config, Entry, Event, Extension, HardState, Incarnation,
    Index, Input, Instant, LogId, Membership, Message, Node, NodeId, Persist, Restored, RoleName,
    SnapshotCommand, SnapshotMeta, Token,
};

/// A node reports a rejection reason if and only if it rejects the vote request.
fn check_reason(request: &Message, response: &Message, reason: Option<&str>) {
    if let (Body::PreVote(_), Body::PreVoteReply(reply)) | (Body::Vote(_), Body::VoteReply(reply)) =
        (&request.body, &response.body)
    {
        assert_eq!(reply.granted, reason.is_none(), "{request}; {response}; {reason:?}");
    }
}

/// The checksum of every snapshot chunk in these tests, unless the chunk is corrupt.
pub(crate) const CHECKSUM: u32 = 99;

/// A node's durable state, and its pending disk I/O.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestDisk {
    pub(crate) durable: Restored,
    queue: VecDeque<Persist>,
    /// Whether writes stay queued until the script says `persist`.
    pub(crate) slow: bool,
    /// Snapshot file I/O, if it is deferred until the script says `serve`.
    files: Option<Vec<SnapshotCommand>>,
    incarnation: u64,
    /// The number of times that the node has started.
    starts: u64,
    /// The snapshot being staged, and the number of bytes written so far.
    staged: Option<(SnapshotMeta, u64)>,
}

#[derive(Debug, Default)]
pub(crate) struct Cluster {
    pub(crate) nodes: BTreeMap<NodeId, Node>,
    pub(crate) disks: BTreeMap<NodeId, TestDisk>,
    clocks: BTreeMap<NodeId, Instant>,
    pub(crate) wires: VecDeque<Message>,
    /// The queued extensions. Only an explicit command delivers them.
    pub(crate) extensions: Vec<Extension>,
    pub(crate) cuts: BTreeSet<(NodeId, NodeId)>,
    /// The entries that each node has applied. Two nodes must never apply different entries at the
    /// same index.
    applied: BTreeMap<NodeId, Vec<Entry>>,
    /// The nodes whose state machines are not reporting progress.
    pub(crate) busy: BTreeSet<NodeId>,
    /// The last applied index of each node.
    last_applied: BTreeMap<NodeId, Index>,
    /// The outcome of each request, or `None` while it is pending.
    requests: BTreeMap<Token, Option<String>>,
    /// The last entry that any node has applied.
    newest: LogId,
    /// For each request, the last index that any node had applied when it started. A read must see
    /// this index.
    floors: BTreeMap<Token, Index>,
    /// Whether the output contains only the lines that `live` shows.
    quiet: bool,
    pub(crate) settings: Settings,
    /// The nodes that are not initial members.
    joined: BTreeSet<NodeId>,
    out: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) voters: u64,
    pub(crate) learners: u64,
    pub(crate) trailing: u64,
    pub(crate) trailing_bytes: u64,
    pub(crate) append_entries: usize,
    pub(crate) inflight: usize,
    pub(crate) inflight_bytes: usize,
    pub(crate) uncommitted_bytes: usize,
    pub(crate) chunk: usize,
    pub(crate) snapshot_size: u64,
    pub(crate) apply_bytes: usize,
    pub(crate) apply_lag: usize,
    pub(crate) transfer_lag: usize,
    pub(crate) election_timeout: Duration,
    pub(crate) fast_failover: bool,
    pub(crate) priorities: BTreeMap<NodeId, u32>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            voters: 3,
            learners: 0,
            trailing: 0,
            trailing_bytes: 1 << 20,
            append_entries: 4096,
            inflight: 8,
            inflight_bytes: 1 << 20,
            uncommitted_bytes: 1 << 20,
            chunk: 10,
            snapshot_size: 25,
            apply_bytes: 1 << 20,
            apply_lag: 1 << 20,
            transfer_lag: 1 << 20,
            election_timeout: Duration::from_millis(300),
            fast_failover: true,
            priorities: BTreeMap::new(),
        }
    }
}

impl Cluster {
    pub(crate) fn membership(&self) -> Membership {
        let all = 1..=self.settings.voters + self.settings.learners;
        let (voters, learners): (BTreeSet<_>, BTreeSet<_>) =
            all.map(NodeId).partition(|id| id.0 <= self.settings.voters);
        Membership { voters, learners, ..Membership::default() }
    }

    /// Starts a node from its disk. A node without one gets an empty disk of incarnation 1.
    pub(crate) fn start(&mut self, id: NodeId) {
        let settings = self.settings.clone();
        let bootstrap = self.membership();
        let disk = self.disks.entry(id).or_default();
        let is_new_disk = disk.incarnation == 0;
        if is_new_disk {
            disk.incarnation = 1;
        }
        // A joining node does not know the members, even if it reuses an initial member's ID.
        if bootstrap.contains(id) && !self.joined.contains(&id) {
            disk.durable.bootstrap = bootstrap;
        }
        let incarnation = Incarnation(disk.incarnation);
        disk.starts += 1;
        let config = Config {
            seed: id.0 + 1000 * (disk.starts - 1),
            trailing_entries: settings.trailing,
            trailing_bytes_max: settings.trailing_bytes,
            append_entries_max: settings.append_entries,
            inflight_messages_max: settings.inflight,
            inflight_bytes_max: settings.inflight_bytes,
            uncommitted_bytes_max: settings.uncommitted_bytes,
            snapshot_chunk_bytes: settings.chunk,
            apply_bytes_max: settings.apply_bytes,
            apply_lag_bytes_max: settings.apply_lag,
            transfer_lag_bytes_max: settings.transfer_lag,
            election_timeout: settings.election_timeout,
            fast_failover: settings.fast_failover,
            priority: settings.priorities.get(&id).copied().unwrap_or(0),
            ..Config::new(ClusterId(7), id, incarnation)
        };
        let now = *self.clocks.entry(id).or_default();
        let node = match Node::restore(config, disk.durable.clone(), now) {
            Ok(node) => node,
            Err(error) => {
                self.say(&format!("{id} does not start: {error:?}"));
                return;
            }
        };
        let since = node.commit_index();
        self.applied.entry(id).or_default().retain(|entry| entry.id.index <= since);
        self.last_applied.insert(id, since);
        self.nodes.insert(id, node);
    }

    /// Starts a node that is not a member yet.
    pub(crate) fn join(&mut self, id: NodeId) {
        self.joined.insert(id);
        self.start(id);
    }

    /// All nodes that ever were members or asked to join.
    pub(crate) fn all_nodes(&self) -> BTreeSet<NodeId> {
        self.membership().members().into_iter().chain(self.joined.iter().copied()).collect()
    }

    /// Kills a process. Its unsynced data and its undelivered messages are lost.
    pub(crate) fn crash(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        if let Some(disk) = self.disks.get_mut(&id) {
            disk.queue.clear();
            disk.files = disk.files.take().map(|_| Vec::new());
        }
        self.wires.retain(|message| message.to != id);
    }

    /// Replaces the disk with an empty one.
    pub(crate) fn wipe(&mut self, id: NodeId) {
        self.crash(id);
        let incarnation = self.disks.get(&id).map_or(1, |disk| disk.incarnation) + 1;
        self.disks.insert(id, TestDisk { incarnation, ..TestDisk::default() });
    }

    pub(crate) fn advance(&mut self, id: NodeId, micros: u64) {
        self.clocks.entry(id).or_default().0 += micros;
    }

    /// Moves the node's clock to its next deadline.
    pub(crate) fn advance_to_deadline(&mut self, id: NodeId) {
        let deadline = self.nodes[&id].next_deadline();
        let clock = self.clocks.entry(id).or_default();
        assert_ne!(deadline, Instant(u64::MAX), "{id} has no deadline");
        *clock = deadline.max(*clock);
    }

    pub(crate) fn step(&mut self, id: NodeId, input: Input) {
        let now = self.clocks[&id];
        let message =
            if let Input::Message(message) = &input { Some(message.clone()) } else { None };
        self.nodes.get_mut(&id).expect("the node is running").step(now, input);
        let reason = message.as_ref().and_then(|message| self.nodes[&id].reason_to_refuse(message));
        let sent_before = self.wires.len();
        self.settle(id);
        if let Some(request) = message
            && !self.disks[&id].slow
        {
            for response in self.wires.iter().skip(sent_before) {
                check_reason(&request, response, reason);
            }
        }
    }

    /// Delivers the matching extensions in order, even across a partition.
    pub(crate) fn deliver_extensions(&mut self, wanted: impl Fn(&Extension) -> bool) {
        let due: Vec<_> = self.extensions.extract_if(.., |extension| wanted(extension)).collect();
        for extension in due {
            if self.nodes.contains_key(&extension.to) {
                self.step(extension.to, Input::Extension(extension));
            }
        }
    }

    /// Passes an input to a node. The effects wait for the next turn.
    fn step_only(&mut self, id: NodeId, input: Input) {
        self.nodes.get_mut(&id).expect("the node is running").step(self.clocks[&id], input);
    }

    /// Reports that the state machine has applied everything.
    pub(crate) fn report_applied(&mut self, id: NodeId) {
        self.busy.remove(&id);
        let index = self.last_applied[&id];
        self.step(id, Input::Applied { index });
    }

    /// Ticks the node until its next deadline is in the future.
    pub(crate) fn take_turns(&mut self, id: NodeId) {
        while self.nodes[&id].next_deadline() <= self.clocks[&id] {
            self.step(id, Input::Tick);
        }
    }

    /// Passes several inputs to a node in a single turn.
    pub(crate) fn step_all(&mut self, id: NodeId, inputs: Vec<Input>) {
        let now = self.clocks[&id];
        for input in inputs {
            self.nodes.get_mut(&id).expect("the node is running").step(now, input);
        }
        self.settle(id);
    }

    /// Carries out the node's effects in the order of the fields.
    fn settle(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).expect("the node is running");
        let effects = node.take_effects();
        for extension in effects.extensions {
            self.say_lazily(|| extension.to_string());
            self.extensions.push(extension);
        }
        for event in &effects.events {
            let is_notable = !matches!(event, Event::Dropped { .. });
            self.say_if(is_notable, &format!("{id} {event}"));
        }
        for message in effects.send {
            self.say_lazily(|| message.to_string());
            self.wires.push_back(message);
        }
        if let Some(persist) = effects.persist {
            self.say_lazily(|| format!("{id} persist {persist}"));
            self.disks.entry(id).or_default().queue.push_back(persist);
        }
        for apply in Self::one_by_one(effects.apply) {
            self.say_lazily(|| format!("{id} {apply}"));
            let index = self.apply(id, apply);
            if !self.busy.contains(&id) {
                self.step_only(id, Input::Applied { index });
            }
        }
        for read in effects.reads {
            let floor = self.floors[&read.token];
            assert!(floor <= read.index, "#{} is stale: {} < {floor}", read.token.0, read.index);
            self.end(read.token, format!("read at {}", read.index));
            self.say_if(true, &format!("{id} read #{} at {}", read.token.0, read.index));
        }
        for token in effects.done {
            self.say_if(true, &format!("{id} has done #{}", token.0));
            self.end(token, "done".to_owned());
        }
        for (token, refusal) in effects.refused {
            let why = refusal.to_string();
            self.say_if(true, &format!("{id} refuses #{}: {why}", token.0));
            self.end(token, why);
        }
        if !self.disks[&id].slow {
            self.persist(id, usize::MAX);
        }
        for command in effects.snapshots {
            match &mut disk_of(&mut self.disks, id).files {
                Some(waiting) => waiting.push(command),
                None => self.serve_snapshot(id, command),
            }
        }
    }

    /// Completes the first `count` disk writes and sends the messages that depend on them.
    pub(crate) fn persist(&mut self, id: NodeId, count: usize) {
        let disk = self.disks.get_mut(&id).expect("the node has a disk");
        let jobs: Vec<Persist> = disk.queue.drain(..count.min(disk.queue.len())).collect();
        let Some(seq) = jobs.last().map(|job| job.seq) else { return };
        for job in jobs {
            write(&mut disk_of(&mut self.disks, id).durable, &job);
            for message in job.then_send {
                self.say_lazily(|| message.to_string());
                self.wires.push_back(message);
            }
        }
        self.step(id, Input::Persisted { seq });
    }

    /// Delivers the matching queued messages in order. Their replies stay queued.
    pub(crate) fn deliver(&mut self, wanted: impl Fn(&Message) -> bool) -> usize {
        let waiting: Vec<Message> = self.wires.drain(..).collect();
        let (now, later): (Vec<_>, Vec<_>) = waiting.into_iter().partition(&wanted);
        self.wires.extend(later);
        let count = now.len();
        for message in now {
            self.arrive(message);
        }
        count
    }

    /// Delivers the oldest queued message. Returns whether there was one.
    pub(crate) fn deliver_first(&mut self) -> bool {
        let Some(message) = self.wires.pop_front() else { return false };
        self.arrive(message);
        true
    }

    fn arrive(&mut self, message: Message) {
        if self.cuts.contains(&(message.from, message.to)) {
            self.say_lazily(|| format!("lost: {message}"));
        } else if self.nodes.contains_key(&message.to) {
            self.step(message.to, Input::Message(message));
        } else {
            self.say_lazily(|| format!("nobody home: {message}"));
        }
    }

    /// Advances all clocks in lockstep, from deadline to deadline.
    pub(crate) fn live(&mut self, micros: u64) {
        let mut left = micros;
        let was_quiet = std::mem::replace(&mut self.quiet, true);
        loop {
            while self.deliver(|_| true) > 0 {
                self.check();
            }
            let until = |(id, node): (&NodeId, &Node)| {
                node.next_deadline().0.saturating_sub(self.clocks[id].0)
            };
            let next = self.nodes.iter().map(until).min().unwrap_or(left).max(1);
            let elapsed = next.min(left);
            for clock in self.clocks.values_mut() {
                clock.0 += elapsed;
            }
            left -= elapsed;
            if left == 0 {
                break;
            }
            let due = |(id, node): (&NodeId, &Node)| {
                (node.next_deadline() <= self.clocks[id]).then_some(*id)
            };
            let due: Vec<NodeId> = self.nodes.iter().filter_map(due).collect();
            for id in due {
                self.step(id, Input::Tick);
            }
        }
        self.quiet = was_quiet;
    }

    pub(crate) fn say(&mut self, line: &str) {
        self.say_if(false, line);
    }

    /// Prints a line that is expensive to format, unless the cluster is quiet.
    fn say_lazily(&mut self, line: impl FnOnce() -> String) {
        if !self.quiet {
            self.say(&line());
        }
    }

    /// Enables quiet mode, which prints only notable events.
    pub(crate) fn set_quiet(&mut self) {
        self.quiet = true;
    }

    /// Prints a line. In quiet mode, it is printed only if it is notable.
    fn say_if(&mut self, is_notable: bool, line: &str) {
        if is_notable || !self.quiet {
            writeln!(self.out, "{line}").expect("writing to a string cannot fail");
        }
    }

    /// Records the start of a request.
    pub(crate) fn ask(&mut self, token: Token) {
        self.requests.insert(token, None);
        self.floors.insert(token, self.newest.index);
    }

    /// Records the outcome of a request. Each request has exactly one outcome.
    fn end(&mut self, token: Token, outcome: String) {
        let request = self.requests.get_mut(&token).expect("the request was registered");
        assert!(request.is_none(), "#{} completed twice: {request:?}, {outcome}", token.0);
        *request = Some(outcome);
    }

    pub(crate) fn requests(&self) -> impl Iterator<Item = String> {
        self.requests.iter().map(|(token, outcome)| {
            format!("#{} {}", token.0, outcome.as_deref().unwrap_or("waits"))
        })
    }

    pub(crate) fn take_output(&mut self) -> String {
        std::mem::take(&mut self.out)
    }

    /// Creates a snapshot of the state that the node has applied.
    pub(crate) fn snapshot(&mut self, id: NodeId) {
        let node = &self.nodes[&id];
        let last = node.id_at(node.commit_index()).expect("the entry is in memory");
        let membership = node.membership_at(last.index).clone();
        let size = self.settings.snapshot_size;
        let meta = SnapshotMeta { last, membership: membership.into(), size, checksum: 0 };
        self.step(id, Input::SnapshotBuilt(meta));
    }

    pub(crate) fn slow_files(&mut self, id: NodeId) {
        disk_of(&mut self.disks, id).files.get_or_insert_default();
    }

    /// Runs the deferred snapshot file I/O.
    pub(crate) fn serve(&mut self, id: NodeId) {
        let waiting = disk_of(&mut self.disks, id).files.as_mut().map(std::mem::take);
        for command in waiting.unwrap_or_default() {
            self.serve_snapshot(id, command);
        }
    }

    fn serve_snapshot(&mut self, id: NodeId, command: SnapshotCommand) {
        let input = match command {
            SnapshotCommand::Read { to, meta, offset, len } => {
                let end = meta.size.min(offset + len as u64);
                let data = Bytes::from(vec![b'x'; usize::try_from(end - offset).expect("small")]);
                Input::SnapshotRead { to, meta, offset, data, checksum: CHECKSUM }
            }
            SnapshotCommand::Stage { meta, offset, data, checksum } => {
                let staged = &mut disk_of(&mut self.disks, id).staged;
                let end = match staged {
                    Some((held, end)) if *held == meta => end,
                    _ => &mut staged.insert((meta.clone(), 0)).1,
                };
                if *end == offset && (checksum == CHECKSUM || data.is_empty()) {
                    *end += data.len() as u64;
                }
                let next_offset = *end;
                Input::SnapshotStaged { complete: next_offset == meta.size, meta, next_offset }
            }
        };
        self.step(id, input);
    }

    /// Splits the applied entries into single entries.
    fn one_by_one(apply: Vec<Apply>) -> Vec<Apply> {
        let mut single = Vec::new();
        for apply in apply {
            let Apply::Entries(committed) = &apply else {
                single.push(apply);
                continue;
            };
            for (entry, token) in committed.iter() {
                let tokens = token.map(|token| (entry.id.index, token)).into_iter().collect();
                let entries = vec![entry.clone()].into();
                single.push(Apply::Entries(Committed { entries, tokens }));
            }
        }
        single
    }

    /// Checks state-machine safety (§5.4.3): two nodes never apply different entries at the same
    /// index, and no node applies an entry twice or skips an entry. Returns the last applied index.
    fn apply(&mut self, id: NodeId, apply: Apply) -> Index {
        let last_applied = self.last_applied.get_mut(&id).expect("the node was started");
        match apply {
            Apply::Entries(committed) => {
                let (entry, token) = committed.iter().next().expect("each batch has one entry");
                let entry = entry.clone();
                assert_eq!(entry.id.index, last_applied.next(), "{id} applies {}", entry.id);
                *last_applied = entry.id.index;
                if let Some(token) = token {
                    if self.quiet {
                        self.say_if(true, &format!("{id} answers #{}", token.0));
                    }
                    self.end(token, format!("applied at {}", entry.id));
                }
                for (other, applied) in &self.applied {
                    if let Some(theirs) =
                        applied.iter().find(|seen| seen.id.index == entry.id.index)
                    {
                        assert_eq!(*theirs, entry, "{id} and {other} applied different entries");
                    }
                }
                let index = entry.id.index;
                self.newest = self.newest.max(entry.id);
                self.applied.entry(id).or_default().push(entry);
                index
            }
            Apply::Install(meta) => {
                assert!(*last_applied < meta.last.index, "{id} rolled back to {}", meta.last);
                *last_applied = meta.last.index;
                meta.last.index
            }
        }
    }

    /// The last applied index of the node's state machine.
    pub(crate) fn last_applied(&self, id: NodeId) -> Index {
        self.last_applied[&id]
    }

    pub(crate) fn slow_disk(&mut self, id: NodeId, slow: bool) {
        disk_of(&mut self.disks, id).slow = slow;
    }

    /// Checks every acknowledged write against the log of `id`, as far as this node still has the
    /// entries.
    pub(crate) fn check_acknowledged(&self, id: NodeId) {
        for (token, outcome) in &self.requests {
            let Some(position) =
                outcome.as_deref().and_then(|outcome| outcome.strip_prefix("applied at "))
            else {
                continue;
            };
            let (index, _) = position.split_once('@').expect("index@term");
            let index = Index(index.parse().expect("a number"));
            assert!(index <= self.nodes[&id].commit_index(), "#{} is lost", token.0);
            let held = self.nodes[&id].id_at(index).map(|log_id| log_id.to_string());
            assert!(
                held.is_none_or(|held| held == position),
                "#{} at {position} is overwritten",
                token.0
            );
        }
    }

    /// Checks election safety (§5.2) and log matching (§5.3) for all running nodes.
    pub(crate) fn check(&self) {
        for (id, node) in &self.nodes {
            for (other, peer) in self.nodes.range(NodeId(id.0 + 1)..) {
                let both_lead = node.role() == RoleName::Leader && peer.role() == RoleName::Leader;
                assert!(
                    !both_lead || node.term() != peer.term(),
                    "{id} and {other} lead the same term"
                );
                check_logs(node, peer);
            }
        }
    }

    pub(crate) fn status(&self, id: NodeId) -> String {
        let Some(node) = self.nodes.get(&id) else { return format!("{id} is down") };
        let mut line = format!(
            "{id} {:?} term={} last={} durable={} commit={}",
            node.role(),
            node.term(),
            node.last(),
            node.durable_index(),
            node.commit_index()
        );
        if node.is_in_doubt() {
            line.push_str(" in doubt");
        }
        if let Some(leader) = node.leader() {
            write!(line, " leader={leader}").expect("writing to a string cannot fail");
        }
        for peer in node.peers() {
            write!(line, " {}:{}:{}→{}", peer.id, peer.state, peer.matched, peer.next)
                .expect("writing to a string cannot fail");
        }
        line
    }

    /// Writes a log onto the disk of a node that has not started yet.
    pub(crate) fn prepare(
        &mut self,
        id: NodeId,
        hard_state: HardState,
        base: LogId,
        covers: LogId,
        log: &[LogId],
    ) {
        let membership = self.membership();
        let disk = self.disks.entry(id).or_default();
        disk.durable.hard_state = hard_state;
        disk.durable.base = base;
        disk.durable.snapshot = (covers != LogId::ZERO).then_some(SnapshotMeta {
            last: covers,
            membership: membership.into(),
            size: self.settings.snapshot_size,
            checksum: 0,
        });
        let payload = |id: &LogId| Bytes::from(format!("t{}", id.term));
        disk.durable.entries = log
            .iter()
            .map(|id| Entry { id: *id, payload: raft_core::Payload::Data(payload(id)) })
            .collect();
    }
}

fn disk_of(disks: &mut BTreeMap<NodeId, TestDisk>, id: NodeId) -> &mut TestDisk {
    disks.get_mut(&id).expect("the node has a disk")
}

/// Checks that two logs with a common entry are equal up to this entry.
fn check_logs(node: &Node, peer: &Node) {
    let mut agree = false;
    for index in (1..=node.last().index.0.min(peer.last().index.0)).rev().map(Index) {
        let Some(ours) = node.entry(index) else { return };
        let Some(theirs) = peer.entry(index) else { return };
        if ours.id == theirs.id {
            agree = true;
        }
        assert!(!agree || ours == theirs, "{} and {} differ at {index}", node.id(), peer.id());
    }
}

/// Applies a write to the durable state.
pub(crate) fn write(durable: &mut Restored, job: &Persist) {
    if let Some(meta) = &job.install {
        if durable.entries.iter().any(|entry| entry.id == meta.last) {
            durable.entries.retain(|entry| meta.last.index < entry.id.index);
        } else {
            durable.entries.clear();
        }
        durable.base = meta.last;
        durable.snapshot = Some(meta.clone());
    }
    if let Some(compact) = &job.compact {
        let gone = durable.entries.iter().rfind(|entry| entry.id.index < compact.first_kept);
        durable.base = gone.map_or(durable.base, |entry| entry.id);
        durable.entries.retain(|entry| compact.first_kept <= entry.id.index);
        durable.snapshot = Some(compact.snapshot.clone());
    }
    if let Some(from) = job.truncate_from {
        durable.entries.retain(|entry| entry.id.index < from);
    }
    if let Some(hard_state) = &job.hard_state {
        durable.hard_state = hard_state.clone();
    }
    durable.entries.extend(job.entries.iter().cloned());
}
