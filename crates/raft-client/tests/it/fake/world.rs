//! The fake servers' shared state and scripted behaviour.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_api::pb::{self, Diagnostics};
use raft_kv::Store;

/// A scripted reaction to a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    /// Applies the write, as without a script.
    Apply,
    /// Redirects the client to node `hint`.
    NotLeader { hint: u64 },
    /// Rejects the write.
    Refuse(pb::Refusal),
    /// Applies the write, but reports an unknown outcome.
    ApplyInDoubt,
    /// Applies the write and never responds.
    ApplyAndHang,
    /// Does nothing and never responds.
    Hang,
    /// Acknowledges the write without applying it.
    Lose,
    /// Applies the write twice.
    ApplyTwice,
}

/// A scripted reaction to a membership change or leadership transfer. It returns the refusal, or
/// `None` if the node never responds.
type Reaction<R> = Box<dyn FnOnce(&mut World, &R) -> Option<(pb::Refusal, &'static str)> + Send>;

/// The state that all nodes share.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "scripts set each of them independently")]
pub(crate) struct World {
    /// The cluster's name.
    pub(crate) cluster: String,
    /// The cluster ID.
    pub(crate) cluster_id: u64,
    /// Nodes running on copied data directories.
    pub(crate) copied: BTreeSet<u64>,
    /// The nodes that accept connections without a certificate.
    pub(crate) open: BTreeSet<u64>,
    /// The permissions checksum of each node that uses TLS.
    pub(crate) rights: BTreeMap<u64, u32>,
    /// Days until expiry, for certificates that expire soon.
    pub(crate) certificate_days_left: BTreeMap<u64, i64>,
    /// Whether the nodes report no cluster ID, as at format version 1.
    pub(crate) lacks_id: bool,
    /// The number of format version upgrades, and the leader's reason for rejecting one, if any.
    pub(crate) upgrades: u32,
    pub(crate) obstacle: &'static str,
    /// The reported format version, and the highest that each node supports.
    pub(crate) format_version: u32,
    pub(crate) format_version_max: BTreeMap<u64, u32>,
    /// The cluster's state machine version, and the highest that the nodes support.
    pub(crate) machine_version: u32,
    pub(crate) machine_version_max: u32,
    /// The name of the state machine, if the nodes report it. The store serves the requests unless
    /// `echoes` is set.
    pub(crate) state_machine: Option<String>,
    /// Whether the state machine accepts every command and query, and echoes it back.
    pub(crate) echoes: bool,
    /// The digests of the nodes whose state machine has one.
    pub(crate) digests: BTreeMap<u64, u64>,
    /// What the nodes send for the next backups.
    pub(crate) backups: VecDeque<Vec<pb::BackupResponse>>,
    /// Number of `GetIdentity` requests.
    pub(crate) identified: u64,
    /// How long each node takes to report the leader.
    pub(crate) get_leader_delay: Duration,
    /// Whether the nodes fail to list the members.
    pub(crate) hides_members: bool,
    /// How long each node takes to serve a read.
    pub(crate) read_delay: Duration,
    /// Whether the response to the next write waits until another write has arrived.
    pub(crate) responds_after_retry: bool,
    /// Whether followers also serve linearizable reads, and forward writes on request.
    pub(crate) followers_serve: bool,
    /// Number of reads that reached any node.
    pub(crate) reads: u64,
    pub(crate) leader: u64,
    pub(crate) term: u64,
    pub(crate) addrs: BTreeMap<u64, String>,
    pub(crate) store: Store,
    /// Number of applied commands, excluding duplicates.
    pub(crate) applied: u64,
    /// Every write that reached a node, as node and session.
    pub(crate) writes: Vec<(u64, pb::Session)>,
    /// How each node handles its next writes.
    pub(crate) script: BTreeMap<u64, VecDeque<Act>>,
    /// A node that has lost its data, and that the other nodes therefore reject.
    pub(crate) wiped: Option<u64>,
    /// Nodes that once acknowledged all entries, with the last log index that they still have.
    pub(crate) truncated_logs: BTreeMap<u64, u64>,
    /// Nodes that never get past this index, although the leader hears from them.
    pub(crate) stalled: BTreeMap<u64, u64>,
    /// When the nodes started. Without it, their uptime is 0.
    pub(crate) started_at: Option<Instant>,
    /// Nodes that may have lost state.
    pub(crate) in_doubt: BTreeSet<u64>,
    /// Nodes whose state is disputed.
    pub(crate) disputed: BTreeSet<u64>,
    /// The members that the leader is readmitting.
    pub(crate) readmitting: Vec<u64>,
    /// Whether no follower has acknowledged any entries to the leader.
    pub(crate) confirmed_nothing: bool,
    /// Number of messages that the nodes dropped because of a wrong incarnation.
    pub(crate) messages_dropped: u64,
    /// Time since the leader last heard from each node, in milliseconds.
    pub(crate) unheard_ms: BTreeMap<u64, u64>,
    /// The problems that nodes report. The other nodes have none.
    pub(crate) diagnostics: BTreeMap<u64, Diagnostics>,
    /// Free space on each node's disk. Nodes without an entry have enough space.
    pub(crate) disk_space: BTreeMap<u64, pb::DiskSpace>,
    /// Nodes without space for a snapshot. The other nodes do not report their memory.
    pub(crate) snapshot_needs_space: Vec<u64>,
    /// Nodes whose state has diverged, with their state hash.
    pub(crate) hashes: BTreeMap<u64, u64>,
    /// The members. Other nodes may run without being members.
    pub(crate) members: BTreeMap<u64, pb::Member>,
    /// Number of reads until the cluster leaves the joint configuration.
    pub(crate) joint_reads_left: Option<u32>,
    /// Log index of the current configuration.
    pub(crate) members_as_of: u64,
    /// Removed nodes, with their last known member addresses.
    pub(crate) removed: BTreeMap<u64, Vec<String>>,
    /// The node that the removed nodes consider the leader, or 0.
    pub(crate) former_leader: u64,
    /// All membership changes that reached the leader. `change_reactions` contains the reactions to
    /// the next changes.
    pub(crate) changes: Vec<pb::SetConfigurationRequest>,
    pub(super) change_reactions: VecDeque<Reaction<pb::SetConfigurationRequest>>,
    pub(super) transfer_reactions: VecDeque<Reaction<u64>>,
    pub(super) results: BTreeMap<(u64, u64), Bytes>,
    /// Number of opened sessions. Sessions with an ID up to `forgotten` have expired.
    pub(super) sessions: u64,
    pub(super) forgotten: u64,
}

impl World {
    pub(crate) fn elect(&mut self, leader: u64) {
        self.leader = leader;
        self.term += 1;
    }

    /// Creates a member's configuration entry.
    pub(crate) fn member(&self, id: u64, role: pb::MemberRole) -> pb::Member {
        pb::Member {
            id,
            peer_addr: format!("10.0.0.1:{}", 7000 + id),
            client_addr: self.addrs.get(&id).cloned().unwrap_or_default(),
            role: role.into(),
            http_addr: format!("10.0.0.1:{}", 7200 + id),
        }
    }

    /// Changes the configuration to the requested members. Empty addresses keep their old values.
    pub(crate) fn become_target(&mut self, request: &pb::SetConfigurationRequest) {
        let before = std::mem::take(&mut self.members);
        for member in &request.members {
            let mut member = member.clone();
            if member.peer_addr.is_empty() {
                let known = &before[&member.id];
                member.peer_addr.clone_from(&known.peer_addr);
                member.client_addr.clone_from(&known.client_addr);
                member.http_addr.clone_from(&known.http_addr);
            }
            self.members.insert(member.id, member);
        }
    }

    /// Adds the new members as learners, which is the first step of a change.
    pub(crate) fn stage(&mut self, request: &pb::SetConfigurationRequest) {
        for member in &request.members {
            let learner = pb::Member { role: pb::MemberRole::Learner.into(), ..member.clone() };
            self.members.entry(member.id).or_insert(learner);
        }
    }

    /// Enters the joint configuration, until it has been read `reads` times.
    pub(crate) fn join(&mut self, request: &pb::SetConfigurationRequest, reads: u32) {
        let before = self.members.clone();
        self.become_target(request);
        for (id, member) in before {
            let stays =
                self.members.get(&id).is_some_and(|now| now.role() == pb::MemberRole::Voter);
            if member.role() == pb::MemberRole::Voter && !stays {
                let role = pb::MemberRole::Outgoing.into();
                self.members.insert(id, pb::Member { role, ..member });
            }
        }
        self.joint_reads_left = Some(reads);
    }

    pub(super) fn read_members(&mut self) -> (Vec<pb::Member>, bool) {
        if self.joint_reads_left == Some(0) {
            self.members.retain(|_, member| member.role() != pb::MemberRole::Outgoing);
            self.joint_reads_left = None;
        }
        self.joint_reads_left = self.joint_reads_left.map(|reads| reads - 1);
        (self.members.values().cloned().collect(), self.joint_reads_left.is_some())
    }

    pub(super) fn change(
        &mut self,
        node: u64,
        request: &pb::SetConfigurationRequest,
    ) -> Option<(pb::Refusal, &'static str)> {
        if self.leader != node {
            return Some((pb::Refusal::NotLeader, ""));
        }
        self.changes.push(request.clone());
        if let Some(reaction) = self.change_reactions.pop_front() {
            return reaction(self, request);
        }
        if self.joint_reads_left.is_some() {
            return Some((pb::Refusal::MembershipInProgress, "under way"));
        }
        let roles = |members: &mut dyn Iterator<Item = &pb::Member>| {
            members.map(|member| (member.id, member.role)).collect::<BTreeMap<_, _>>()
        };
        if roles(&mut request.expected.iter()) != roles(&mut self.members.values()) {
            return Some((pb::Refusal::MembershipChanged, "changed"));
        }
        self.become_target(request);
        Some((pb::Refusal::None, ""))
    }

    pub(super) fn transfer(&mut self, node: u64, to: u64) -> Option<(pb::Refusal, &'static str)> {
        if self.leader != node {
            return Some((pb::Refusal::NotLeader, ""));
        }
        if let Some(reaction) = self.transfer_reactions.pop_front() {
            return reaction(self, &to);
        }
        let voter = |id: &u64| {
            self.members.get(id).is_some_and(|member| member.role() == pb::MemberRole::Voter)
        };
        let others = self.members.keys().copied().filter(|id| *id != node);
        let to = if to == 0 { others.filter(voter).min() } else { Some(to).filter(voter) };
        let Some(to) = to else {
            return Some((pb::Refusal::Transfer, "that node is not a voter"));
        };
        if to != node {
            self.elect(to);
        }
        Some((pb::Refusal::None, ""))
    }

    /// Demotes a voter to learner.
    pub(crate) fn member_is_learner(&mut self, id: u64) {
        self.members.get_mut(&id).unwrap().role = pb::MemberRole::Learner.into();
    }

    pub(super) fn header(&self, node: u64, refusal: pb::Refusal) -> pb::Header {
        pb::Header {
            success: refusal == pb::Refusal::None,
            refusal: refusal.into(),
            message: String::new(),
            leader_id: self.leader,
            leader_addr: self.addrs.get(&self.leader).cloned().unwrap_or_default(),
            term: self.term,
            index: self.applied,
            node_id: node,
            members_as_of: self.members_as_of,
        }
    }

    /// Applies a command, unless the session has a cached result for it. Also returns whether it
    /// was a duplicate.
    pub(super) fn apply(&mut self, session: pb::Session, command: &Bytes) -> (Bytes, bool) {
        let key = (session.id, session.sequence);
        if let Some(result) = self.results.get(&key) {
            return (result.clone(), true);
        }
        let result = if self.echoes { command.clone() } else { self.store.apply_bytes(command) };
        self.applied += 1;
        self.results.insert(key, result.clone());
        (result, false)
    }
}
