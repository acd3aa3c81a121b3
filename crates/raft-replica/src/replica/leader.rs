//! What a leader adds to the log on its own: the format version, log time, and its state hash.

use std::time::Duration;

use bytes::Bytes;
use raft_core::{Index, Input, Instant, Message, Node, NodeId, Payload, Proposal, Term, Token};

use super::{INTERNAL_TOKEN, Replica};
use crate::envelope::{Content, Envelope, Upgrade};
use crate::format_version::{LEVEL_MAX, LEVEL_WITH_NAMES, LEVEL_WITH_RULES};
use crate::inspection::EntryInspection;
use crate::random::Random;
use crate::request::{Outcome, Refused};
use crate::state_machine::StateMachine;

/// A leader's summary of its unapplied entries.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UnappliedLog {
    /// The term in which this replica is leader. 0 if it has not been leader yet.
    term: Term,
    /// The format version and the state machine version after the last log entry.
    level: u32,
    rules: u32,
    /// Whether the log contains a client entry or an upgrade entry.
    has_started: bool,
    /// The latest time in the log, in milliseconds.
    clock_ms: u64,
}

impl UnappliedLog {
    /// Reads the entries after `applied`.
    fn read(node: &Node, applied: Index) -> Self {
        let mut unapplied = Self { term: node.term(), ..Self::default() };
        for index in applied.next().0..=node.last().index.0 {
            let Some(Payload::Data(data)) = node.entry(Index(index)).map(|entry| &entry.payload)
            else {
                continue;
            };
            unapplied.has_started = true;
            if let Some(Envelope { clock_ms, content }) = Envelope::decode(data.clone()) {
                unapplied.clock_ms = unapplied.clock_ms.max(clock_ms);
                if let Content::Upgrade(Upgrade { level, rules, .. }) = content {
                    let to_u32 = |number| u32::try_from(number).unwrap_or(u32::MAX);
                    unapplied.level = unapplied.level.max(to_u32(level));
                    unapplied.rules = unapplied.rules.max(to_u32(rules.unwrap_or_default()));
                }
            }
        }
        unapplied
    }
}

/// Whether the node has a snapshot, an upgrade entry or a client entry.
pub(super) fn has_data(node: &Node) -> bool {
    let indexes = node.first_index().0..=node.last().index.0;
    let mut entries = indexes.filter_map(|index| node.entry(Index(index)));
    node.snapshot().is_some() || entries.any(|entry| matches!(entry.payload, Payload::Data(_)))
}

impl<S: StateMachine> Replica<S> {
    /// Whether this leader has yet to send its commit index to some peer. Internal.
    #[doc(hidden)]
    pub fn has_unannounced_commit(&self) -> bool {
        self.divergence().is_none() && self.announcer.is_due(&self.node)
    }

    /// Returns a message with the commit index for each `wanted` peer that does not have it yet.
    /// Internal.
    #[doc(hidden)]
    pub fn announce_commit(&mut self, wanted: impl Fn(NodeId) -> bool) -> Vec<Message> {
        if self.divergence().is_some() {
            return Vec::new();
        }
        self.announcer.announce(&self.node, wanted)
    }

    /// Makes a leader send heartbeats in this turn, as it does for any read.
    pub(crate) fn start_heartbeat_round(&mut self, now: Instant) {
        self.node.step(now, Input::Read(INTERNAL_TOKEN));
    }

    /// Sets the random number source for session and cluster IDs. Use a cryptographic generator,
    /// because anyone who guesses a session ID can write in that session. By default, the numbers
    /// derive from [`raft_core::Config::seed`], which must then differ on every start.
    pub fn set_random(&mut self, next: impl FnMut() -> u64 + Send + 'static) {
        self.random = Random::new(next);
    }

    /// The format version that a binary must support to be a member of this cluster.
    ///
    /// This is the version in use, or a higher one that this leader has already appended to the
    /// log. Until the log contains an upgrade or a client entry, it is at least the version at
    /// which this node bootstrapped the cluster.
    pub fn level(&self) -> u32 {
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        let level = if is_leader { self.level_at_log_end() } else { self.state.level };
        let has_started = self.state.sessions.has_seen_client_entry();
        if has_started { level } else { level.max(self.bootstrap_level) }
    }

    /// The state machine version that a binary must support to be a member of this cluster; see
    /// [`StateMachine::version`]. As with [`Replica::level`], it may be one that this leader has
    /// already appended to the log, or with which this node is bootstrapping the cluster.
    pub fn rules(&self) -> u32 {
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        let rules = if is_leader { self.rules_at_log_end() } else { self.state.rules };
        // If the cluster is already at this node's format version, the node will not choose the
        // state machine version.
        let level = if is_leader { self.level_at_log_end() } else { self.state.level };
        let has_started =
            self.state.sessions.has_seen_client_entry() || self.bootstrap_level <= level;
        if has_started { rules } else { rules.max(self.bootstrap_rules) }
    }

    /// Whether the state machine version is about to increase without operator action: the cluster
    /// is new, or the log contains an unapplied upgrade. Requests that need the newer version
    /// should wait. Internal.
    #[doc(hidden)]
    pub fn awaits_version(&self) -> bool {
        let rules_in_use = self.state.rules;
        if self.newest_rules() <= rules_in_use {
            return false;
        }
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        if rules_in_use < self.rules() {
            return true;
        }
        // Only a leader's `rules` include the unapplied entries. Other nodes must read them.
        !is_leader && rules_in_use < UnappliedLog::read(&self.node, self.applied()).rules
    }

    /// The random cluster ID, which distinguishes clusters with the same name. 0 until it is
    /// assigned.
    pub fn cluster_id(&self) -> u64 {
        self.state.cluster_id
    }

    /// The random cluster ID according to this node's log, even if its entry is not yet known to be
    /// committed. 0 if the log contains none.
    pub fn cluster_id_in_log(&self) -> u64 {
        let indexes = self.node.first_index().0..=self.node.last().index.0;
        let entries = indexes.filter_map(|index| self.node.entry(Index(index)));
        let mut ids = entries.filter_map(EntryInspection::upgrade).map(|(_level, id)| id);
        ids.find(|&id| id != 0).unwrap_or_default()
    }

    /// Upgrades the cluster to format version `level` and the latest state machine version, at an
    /// operator's request. The caller must first check that every member supports both. Neither can
    /// be downgraded.
    pub fn upgrade(&mut self, now: Instant, token: Token, level: u32) {
        if !self.is_leader() {
            let leader = self.node.leader();
            self.respond(token, Outcome::Refused(Refused::NotLeader { leader }));
            return;
        }
        if level <= self.state.level && !self.has_new_rules(self.state.level, self.state.rules) {
            self.respond(token, Outcome::Done);
            return;
        }
        if level > LEVEL_MAX {
            let text =
                format!("this binary supports format versions up to {LEVEL_MAX}, not {level}");
            self.respond(token, Outcome::Refused(Refused::Invalid(text)));
            return;
        }
        if self.rejects_for_disk_full() {
            self.respond(token, Outcome::Refused(Refused::DiskFull));
            return;
        }
        self.prepare_to_lead(now);
        self.propose_level(now, token, level);
    }

    /// Prepares a new leader to accept client requests: scans the unapplied entries, and sets a new
    /// cluster's format version.
    pub(super) fn prepare_to_lead(&mut self, now: Instant) {
        if !self.is_leader() {
            return;
        }
        if self.unapplied.term != self.node.term() {
            self.unapplied = UnappliedLog::read(&self.node, self.state.applied.index);
            self.log_time.advance_to(now, self.unapplied.clock_ms);
            self.record_inherited_entries();
        }
        let has_started = self.unapplied.has_started || self.state.sessions.has_seen_client_entry();
        if !has_started && self.level_at_log_end() < self.bootstrap_level {
            self.propose_level(now, INTERNAL_TOKEN, self.bootstrap_level);
        }
    }

    /// On a leader, the format version at which the next entry will be applied.
    pub(super) fn level_at_log_end(&self) -> u32 {
        self.state.level.max(self.unapplied.level)
    }

    /// On a leader, the state machine version at which the next entry will be applied.
    fn rules_at_log_end(&self) -> u32 {
        self.state.rules.max(self.unapplied.rules)
    }

    fn newest_rules(&self) -> u32 {
        self.state.machine.version()
    }

    /// Whether this binary has a state machine version newer than `rules`, and a cluster at format
    /// version `level` can use it.
    fn has_new_rules(&self, level: u32, rules: u32) -> bool {
        level >= LEVEL_WITH_RULES && rules < self.newest_rules()
    }

    fn propose_level(&mut self, now: Instant, token: Token, level: u32) {
        let level = level.max(self.level_at_log_end());
        let rules = (level >= LEVEL_WITH_RULES).then(|| self.newest_rules().into());
        let machine = Bytes::from(if level >= LEVEL_WITH_NAMES { S::NAME } else { "" });
        let upgrade =
            Upgrade { level: level.into(), cluster_id: self.random.next(), rules, machine };
        let content = Content::Upgrade(upgrade);
        let data = Envelope { clock_ms: 0, content }.encode(&mut self.arena);
        let before = self.node.last();
        self.node.step(now, Input::Propose(vec![Proposal { token, data }]));
        if self.node.last() != before {
            self.unapplied.level = level;
            self.unapplied.has_started = true;
            if rules.is_some() {
                self.unapplied.rules = self.newest_rules();
            }
        }
    }

    /// The timestamp for a new entry. The wall clock is only used if no entry has carried one yet.
    pub(super) fn entry_timestamp(&mut self, now: Instant, wall_ms: u64) -> u64 {
        if self.log_time.now(now).is_none() {
            self.log_time.advance_to(now, wall_ms.max(1));
        }
        self.log_time.now(now).unwrap_or(wall_ms)
    }

    /// Fast-forwards log time to `ms`. Internal, for tests.
    #[doc(hidden)]
    pub fn skip_time(&mut self, now: Instant, ms: u64) {
        self.log_time.advance_to(now, ms);
    }

    /// Keeps log time in step with real time, although the replica's clock stops during a pause.
    pub(crate) fn add_pause_to_log_time(&mut self, pause: Duration) {
        self.log_time.add(pause);
    }

    /// Updates log time after an entry has been applied.
    pub(super) fn update_log_time(&mut self) {
        let now = self.node.now();
        let ms = self.state.sessions.clock_ms();
        if self.is_leader() {
            self.log_time.advance_to(now, ms);
        } else {
            self.log_time.follow(now, ms);
        }
    }

    /// Appends the hash of the leader's state when the leader has applied enough entries.
    pub(super) fn propose_check(&mut self) {
        if !self.is_leader() {
            return;
        }
        if let Some(mut check) = self.state.checks.take_due(self.node.id()) {
            if self.level_at_log_end() < LEVEL_WITH_RULES {
                check.digest = None;
            }
            let data =
                Envelope { clock_ms: 0, content: Content::Check(check) }.encode(&mut self.arena);
            let proposal = Proposal { token: INTERNAL_TOKEN, data };
            // This input is not an external event, so it does not advance the node's time.
            self.node.step(Instant::default(), Input::Propose(vec![proposal]));
        }
    }
}
