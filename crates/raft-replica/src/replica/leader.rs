//! What a leader adds to the log on its own: the format version and log time.

use std::time::Duration;

use bytes::Bytes;
use raft_core::{Index, Input, Instant, Message, Node, NodeId, Payload, Proposal, Term, Token};

use super::{INTERNAL_TOKEN, Replica};
use crate::envelope::{Content, Envelope, Upgrade};
use crate::format_version::{FORMAT_VERSION_MAX, FORMAT_WITH_MACHINE_VERSIONS, FORMAT_WITH_NAMES};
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
    format_version: u32,
    machine_version: u32,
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
                if let Content::Upgrade(Upgrade { format_version, machine_version, .. }) = content {
                    let to_u32 = |number| u32::try_from(number).unwrap_or(u32::MAX);
                    unapplied.format_version = unapplied.format_version.max(to_u32(format_version));
                    unapplied.machine_version =
                        unapplied.machine_version.max(to_u32(machine_version.unwrap_or_default()));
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
    /// Whether this leader has yet to send its commit index to some peer.
    pub(crate) fn has_unannounced_commit(&self) -> bool {
        self.halt.is_none() && self.announcer.is_due(&self.node)
    }

    /// Returns a message with the commit index for each `wanted` peer that does not have it yet.
    pub(crate) fn announce_commit(&mut self, wanted: impl Fn(NodeId) -> bool) -> Vec<Message> {
        if self.halt.is_some() {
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
    pub fn format_version(&self) -> u32 {
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        let format_version =
            if is_leader { self.format_version_at_log_end() } else { self.state.format_version };
        let has_started = self.state.sessions.has_seen_client_entry();
        if has_started { format_version } else { format_version.max(self.bootstrap_format_version) }
    }

    /// The state machine version that a binary must support to be a member of this cluster; see
    /// [`StateMachine::version`]. As with [`Replica::format_version`], it may be one that this
    /// leader has already appended to the log, or with which this node is bootstrapping the
    /// cluster.
    pub fn machine_version(&self) -> u32 {
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        let machine_version =
            if is_leader { self.machine_version_at_log_end() } else { self.state.machine_version };
        // If the cluster is already at this node's format version, the node will not choose the
        // state machine version.
        let format_version =
            if is_leader { self.format_version_at_log_end() } else { self.state.format_version };
        let has_started = self.state.sessions.has_seen_client_entry()
            || self.bootstrap_format_version <= format_version;
        if has_started {
            machine_version
        } else {
            machine_version.max(self.bootstrap_machine_version)
        }
    }

    /// Whether the state machine version is about to increase without operator action: the cluster
    /// is new, or the log contains an unapplied upgrade. Requests that need the newer version
    /// should wait.
    pub fn awaits_version(&self) -> bool {
        let version_in_use = self.state.machine_version;
        if self.newest_machine_version() <= version_in_use {
            return false;
        }
        let is_leader = self.is_leader() && self.unapplied.term == self.node.term();
        if version_in_use < self.machine_version() {
            return true;
        }
        // Only a leader's `machine_version` include the unapplied entries. Other nodes must read
        // them.
        !is_leader
            && version_in_use < UnappliedLog::read(&self.node, self.applied()).machine_version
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
        let mut ids = entries.filter_map(EntryInspection::upgrade).map(|(_format_version, id)| id);
        ids.find(|&id| id != 0).unwrap_or_default()
    }

    /// Upgrades the cluster to format version `format_version` and the latest state machine
    /// version, at an operator's request. The caller must first check that every member supports
    /// both. Neither can be downgraded.
    pub fn upgrade(&mut self, now: Instant, token: Token, format_version: u32) {
        if !self.is_leader() {
            let leader = self.node.leader();
            self.respond(token, Outcome::Refused(Refused::NotLeader { leader }));
            return;
        }
        if format_version <= self.state.format_version
            && !self.has_new_machine_version(self.state.format_version, self.state.machine_version)
        {
            self.respond(token, Outcome::Done);
            return;
        }
        if format_version > FORMAT_VERSION_MAX {
            let text = format!(
                "this binary supports format versions up to {FORMAT_VERSION_MAX}, not {format_version}"
            );
            self.respond(token, Outcome::Refused(Refused::Invalid(text)));
            return;
        }
        if self.rejects_for_disk_full() {
            self.respond(token, Outcome::Refused(Refused::DiskFull));
            return;
        }
        self.prepare_to_lead(now);
        self.propose_format_version(now, token, format_version);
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
        if !has_started && self.format_version_at_log_end() < self.bootstrap_format_version {
            self.propose_format_version(now, INTERNAL_TOKEN, self.bootstrap_format_version);
        }
    }

    /// On a leader, the format version at which the next entry will be applied.
    pub(super) fn format_version_at_log_end(&self) -> u32 {
        self.state.format_version.max(self.unapplied.format_version)
    }

    /// On a leader, the state machine version at which the next entry will be applied.
    fn machine_version_at_log_end(&self) -> u32 {
        self.state.machine_version.max(self.unapplied.machine_version)
    }

    fn newest_machine_version(&self) -> u32 {
        self.state.machine.version()
    }

    /// Whether this binary has a state machine version newer than `machine_version`, and a cluster
    /// at format version `format_version` can use it.
    fn has_new_machine_version(&self, format_version: u32, machine_version: u32) -> bool {
        format_version >= FORMAT_WITH_MACHINE_VERSIONS
            && machine_version < self.newest_machine_version()
    }

    fn propose_format_version(&mut self, now: Instant, token: Token, format_version: u32) {
        let format_version = format_version.max(self.format_version_at_log_end());
        let machine_version = (format_version >= FORMAT_WITH_MACHINE_VERSIONS)
            .then(|| self.newest_machine_version().into());
        let machine = Bytes::from(if format_version >= FORMAT_WITH_NAMES { S::NAME } else { "" });
        let upgrade = Upgrade {
            format_version: format_version.into(),
            cluster_id: self.random.next(),
            machine_version,
            machine,
        };
        let content = Content::Upgrade(upgrade);
        let data = Envelope { clock_ms: 0, content }.encode(&mut self.arena);
        let before = self.node.last();
        self.node.step(now, Input::Propose(vec![Proposal { token, data }]));
        if self.node.last() != before {
            self.unapplied.format_version = format_version;
            self.unapplied.has_started = true;
            if machine_version.is_some() {
                self.unapplied.machine_version = self.newest_machine_version();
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

    /// Fast-forwards log time to `ms`. For tests.
    pub(crate) fn skip_time(&mut self, now: Instant, ms: u64) {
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
}
