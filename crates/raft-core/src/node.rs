//! A member's Raft state machine.
//!
//! A [`Node`] is a pure function of its inputs. [`Node::step`] takes a message, a request, a tick
//! or a write completion, and changes only the node. Effects accumulate until the application takes
//! them, so several inputs can be batched into one write and one message per peer. This module
//! handles terms and roles, and dispatches each message to the election, replication, read,
//! membership or snapshot module.
//!
//! # Invariants
//!
//! * The term never decreases. On a role change, every request pending in the old role completes as
//!   rejected or unknown.
//! * Only committed entries are applied or compacted: base ≤ evicted ≤ `applying` ≤ `commit` ≤ last
//!   entry, and `applied` ≤ `applying`.
//! * The durable index is never beyond the last entry, and a snapshot covers all entries before the
//!   log.
//! * A message that depends on persistent state is held until the term, vote and log are durable.
//! * After a failed write, the node sends nothing, and rejects every request.

mod view;

use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;

use crate::config::{Config, Restored};
use crate::effects::{DropReason, Effects, Event, Persist, Spare};
use crate::entries::Entries;
use crate::error::RestoreError;
use crate::incarnations::{VerifiedSenders, is_bootstrap_member};
use crate::input::Input;
use crate::log::{Log, RESTORED_BATCH_MAX};
use crate::membership::Membership;
use crate::membership_history::MembershipHistory;
use crate::message::{Body, HeartbeatReply, Message, NO_ROUND, SnapshotChunk};
use crate::pending_writes::PendingWrites;
use crate::priority::Priorities;
use crate::quorum::VoteResult;
use crate::rng::Rng;
use crate::role::{Follower, Role};
use crate::transfer::AwaitedSuccessor;
use crate::types::{Entry, HardState, Index, Instant, LogId, NodeId, Payload, SnapshotMeta, Term};

/// The highest valid term. Elections never reach it. Accepting a higher term could exhaust the term
/// space.
pub(crate) const TERM_MAX: Term = Term(1 << 62);

/// The maximum number of terms by which one node can be ahead of another. A thousand elections a
/// second do not exceed it within a month. It prevents a single forged message from exhausting the
/// term space.
const TERMS_AHEAD_MAX: u64 = 1 << 32;

/// A member's consensus state. Only [`Node::step`] changes it. Effects accumulate until
/// [`Node::take_effects`].
#[derive(Clone, Debug)]
pub struct Node {
    pub(crate) config: Config,
    /// The node's clock.
    pub(crate) now: Instant,
    pub(crate) hard_state: HardState,
    pub(crate) role: Role,
    pub(crate) log: Log,
    pub(crate) members: MembershipHistory,
    /// The result of [`Node::compute_verified_senders`] for the active configuration and the known
    /// peers.
    pub(crate) verified_senders: VerifiedSenders,
    /// The newest local snapshot. The leader sends it to peers that need compacted entries.
    pub(crate) snapshot: Option<SnapshotMeta>,
    /// The maximum size of the entries retained behind the next snapshot.
    pub(crate) kept_bytes_max: u64,
    /// The sizes of the snapshot chunks being staged, oldest first.
    pub(crate) staging: VecDeque<usize>,
    /// The last entry known to be committed.
    pub(crate) commit: Index,
    /// The last entry that was delivered to the state machine.
    pub(crate) applying: Index,
    /// The last entry that the state machine has applied.
    pub(crate) applied: Index,
    pub(crate) disk: PendingWrites,
    pub(crate) effects: Effects,
    /// The entries for the next write, in their original batches.
    pub(crate) entries_to_persist: Vec<Entries>,
    /// Buffers recycled from earlier effects.
    pub(crate) spare: Spare,
    pub(crate) rng: Rng,
    /// The last leader, if its exit was detected, and the time of detection. Cleared on hearing
    /// from a leader.
    pub(crate) failed_leader: Option<(NodeId, Instant)>,
    pub(crate) priorities: Priorities,
    /// The highest term seen in a PreVote rejection.
    pub(crate) heard_term: Term,
    /// When this node last voted, if it has voted since startup.
    pub(crate) voted_at: Option<Instant>,
    /// The number of consecutive elections in which this node campaigned and nobody won.
    pub(crate) undecided: u32,
    /// The voters that the first election does not wait for.
    pub(crate) excused: BTreeSet<NodeId>,
    /// The nodes that a unanimous election waits for, besides the voters.
    pub(crate) consulted: BTreeSet<NodeId>,
    /// The learners that only a forced change promotes.
    pub(crate) disqualified: BTreeSet<NodeId>,
    /// The time until which this node may campaign although it is not a voter in its own log: see
    /// [`Node::allow_campaign`].
    pub(crate) promotable_until: Instant,
    /// The transfer request that is waiting for the next leader.
    pub(crate) awaited_successor: Option<AwaitedSuccessor>,
    /// A peer's removal notice: the committed entry as of which this node is not a member, and when
    /// the notice expires.
    pub(crate) removed: Option<(LogId, Instant)>,
    /// Whether this disk belongs to an initial member of the cluster.
    pub(crate) is_bootstrap_member: bool,
    /// A nonce chosen at startup. It distinguishes this process's ReadIndex requests from an
    /// earlier process's.
    pub(crate) start: u64,
    /// The number of ReadIndex requests since startup.
    pub(crate) questions: u64,
    /// Whether the disk has failed. If so, the node is permanently halted.
    pub(crate) failed: bool,
}

impl Node {
    /// Restores a node from its on-disk state. Everything in `restored` must be durable, because
    /// the node's votes and acknowledgements depend on it.
    pub fn restore(config: Config, restored: Restored, now: Instant) -> Result<Self, RestoreError> {
        let covered = restored.snapshot.as_ref().map(|meta| meta.last);
        let is_bootstrap_member = is_bootstrap_member(&restored, &config);
        let (since, membership) = match &restored.snapshot {
            Some(meta) => (meta.last, Membership::clone(&meta.membership)),
            None => (LogId::ZERO, restored.bootstrap),
        };
        let mut members = MembershipHistory::new(since, membership);
        for entry in &restored.entries {
            if let Payload::Config(membership) = &entry.payload
                && since.index < entry.id.index
            {
                members.push(entry.id, Membership::clone(membership));
            }
        }

        let log = restore_log(restored.base, restored.entries)?;
        let last = log.last();
        if covered.unwrap_or_default().index < restored.base.index
            || covered.is_some_and(|covered| !log.contains(covered))
        {
            return Err(RestoreError::Gap { base: restored.base, snapshot: covered });
        }
        if restored.hard_state.term < last.term {
            return Err(RestoreError::TermBehind { term: restored.hard_state.term, last });
        }

        let mut node = Self {
            disk: PendingWrites::new(last.index, restored.hard_state.term),
            start: Rng::new(config.seed.rotate_left(32)).up_to(u64::MAX),
            rng: Rng::new(config.seed),
            config,
            now,
            hard_state: restored.hard_state,
            role: Role::Follower(Follower::new(None, Instant(0), now)),
            log,
            members,
            verified_senders: VerifiedSenders::default(),
            snapshot: restored.snapshot,
            kept_bytes_max: u64::MAX,
            staging: VecDeque::new(),
            commit: since.index,
            applying: since.index,
            applied: since.index,
            effects: Effects::default(),
            entries_to_persist: Vec::new(),
            spare: Spare::default(),
            failed_leader: None,
            priorities: Priorities::new(now),
            heard_term: Term(0),
            voted_at: None,
            undecided: 0,
            excused: BTreeSet::new(),
            consulted: BTreeSet::new(),
            disqualified: BTreeSet::new(),
            promotable_until: Instant(0),
            awaited_successor: None,
            removed: None,
            is_bootstrap_member,
            questions: 0,
            failed: false,
        };
        // A single voter need not wait for other nodes.
        if !node.is_only_voter() {
            node.follow(None);
        }
        node.verified_senders = node.compute_verified_senders();
        node.assert_invariants();
        Ok(node)
    }

    /// Processes an input. Never fails or blocks. The resulting effects accumulate until the
    /// application takes them. `now` matters only if the input [advances the
    /// clock](Input::advances_clock).
    pub fn step(&mut self, now: Instant, input: Input) {
        // Handle deadlines first, so that a late message cannot cancel a timeout that has already
        // expired.
        if input.advances_clock() {
            self.advance_clock(now);
        }
        if self.failed {
            self.reject_input(input);
            return;
        }
        match input {
            Input::Tick => (),
            Input::Message(message) => self.on_message(message),
            Input::Propose(proposals) => self.on_propose(proposals),
            Input::Read(token) => self.on_read(token),
            Input::ChangeMembership(change) => self.on_change_membership(change),
            Input::Transfer { token, to } => self.on_transfer(token, to),
            Input::Applied { index } => self.applied = index.clamp(self.applied, self.applying),
            Input::PeerDown { peer } => self.on_peer_down(peer),
            Input::Persisted { seq } => self.on_persisted(seq),
            Input::PersistFailed => self.on_persist_failed(),
            Input::SnapshotPlanned(meta) => self.on_snapshot_planned(&meta),
            Input::SnapshotBuilt(meta) => self.on_snapshot_built(meta),
            Input::SnapshotRead { to, meta, offset, data, checksum } => {
                let met = self.known_incarnations();
                self.on_snapshot_read(to, SnapshotChunk { meta, offset, data, checksum, met });
            }
            Input::SnapshotStaged { meta, next_offset, complete } => {
                self.on_snapshot_staged(&meta, next_offset, complete);
            }
            Input::SnapshotFailed { last } => self.on_snapshot_failed(last),
            Input::Extension(extension) => self.on_extension(extension),
            Input::LimitKeptBytes(bytes) => self.kept_bytes_max = bytes,
            Input::LearnCommit { index, term } => self.learn_commit(index, term),
            Input::Evict(index) => self.evict(index),
            Input::RestoreEvicted(entries) => self.log.restore_evicted(&entries),
            Input::Delegate(to) => self.delegate(to),
            Input::Excuse(voters) => self.excused = voters,
            Input::Consult(nodes) => self.consulted = nodes,
            Input::Disqualify(learners) => self.disqualified = learners,
        }
        // Debug builds check the invariants after every input. Other builds check them only when
        // the effects are taken, which is still before anything is sent.
        if cfg!(debug_assertions) {
            self.assert_invariants();
            assert_eq!(
                self.verified_senders,
                self.compute_verified_senders(),
                "stale sender cache for {:?}",
                self.hard_state.peers
            );
        }
    }

    /// Takes the effects accumulated since the last call. An application may batch many inputs
    /// first. They then share one write, one message per peer and one heartbeat round.
    pub fn take_effects(&mut self) -> Effects {
        let mut effects = Effects::default();
        self.take_effects_into(&mut effects);
        effects
    }

    /// Like [`Node::take_effects`], but reuses the allocations in `effects`, and discards its
    /// contents.
    pub fn take_effects_into(&mut self, effects: &mut Effects) {
        self.spare.take_from(effects);
        if !self.failed {
            self.drive_change();
            self.drive_transfer();
            self.replicate();
            self.start_read_round();
            self.request_read_index();
            self.commit_delegated();
            self.release_delegated_reads();
            self.deliver_committed();
            if let Some(persist) = &mut self.effects.persist {
                persist.entries = Entries::concat(&mut self.entries_to_persist);
                let term = persist.hard_state.as_ref().map(|state| state.term);
                self.disk.start(self.log.last().index, term, self.now);
            }
            self.assert_invariants();
        }
        self.effects.move_to(effects);
    }

    /// The time of the latest step that advanced the clock.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// The time by which the application must step the node again.
    pub fn next_deadline(&self) -> Instant {
        if self.failed {
            return Instant(u64::MAX);
        }
        if self.applying < self.commit && self.may_deliver() {
            return self.now; // There are more committed entries to deliver.
        }
        let role_deadline = match &self.role {
            Role::Leader(leader) => leader.heartbeat_due,
            Role::Follower(follower) if follower.leader.is_some() => follower.deadline,
            _ if !self.is_eligible() => Instant(u64::MAX),
            Role::Follower(follower) => follower.deadline.max(self.removal_notice_expiry()),
            Role::PreCandidate(campaign) | Role::Candidate(campaign, _) => campaign.deadline,
        };
        self.awaited_successor
            .as_ref()
            .map_or(role_deadline, |awaited| role_deadline.min(awaited.until))
    }

    fn advance_clock(&mut self, now: Instant) {
        self.now = self.now.max(now);
        if !self.failed {
            self.handle_timeouts();
        }
    }

    fn handle_timeouts(&mut self) {
        let now = self.now;
        if self.awaited_successor.as_ref().is_some_and(|awaited| awaited.until <= now) {
            self.fail_pending_transfer();
        }
        match &self.role {
            Role::Leader(leader) => {
                let due = leader.heartbeat_due <= now;
                let is_review_due = leader.review_due <= now;
                if self.has_lost_quorum() {
                    self.effects.events.push(Event::QuorumLost);
                    self.become_follower(self.hard_state.term, None);
                } else if due {
                    self.review_leadership();
                    self.broadcast_heartbeat();
                } else if is_review_due {
                    self.review_leadership();
                }
            }
            Role::Follower(Follower { deadline, .. }) if now < *deadline => (),
            Role::PreCandidate(campaign) | Role::Candidate(campaign, _)
                if now < campaign.deadline => {}
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                if self.disk.is_hung(now, self.config.election_timeout) {
                    // This node could not lead before its vote is durable, so it lets others try.
                    self.clear_leader();
                    let deadline = self.random_election_deadline();
                    self.role.set_deadline(deadline);
                } else if self.is_promotable() {
                    self.start_pre_vote();
                } else {
                    self.clear_leader();
                }
            }
        }
    }

    /// Forgets an unresponsive leader, for a node that must not campaign.
    fn clear_leader(&mut self) {
        if self.leader().is_some() {
            self.fail_pending_requests();
            self.follow(None);
            let event = Event::LeaderChanged { leader: None, term: self.hard_state.term };
            self.effects.events.push(event);
        }
    }

    fn on_message(&mut self, message: Message) {
        let from = message.from;
        if let Err(reason) = self.verify_sender(&message) {
            self.on_unverified_message(&message, reason);
            return;
        }
        if let Body::PreVote(request) | Body::Vote(request) = &message.body
            && self.notify_if_removed(from, request.last)
        {
            return;
        }
        self.report_joining_voter(&message);
        if message.term < self.hard_state.term {
            self.on_stale_message(&message);
            return;
        }
        if self.hard_state.term < message.term && !self.adopt_term(&message) {
            return;
        }
        self.note_doubt(from, message.doubt);
        match message.body {
            Body::PreVote(request) => self.on_pre_vote(from, message.term, &request),
            Body::PreVoteReply(ref reply) => self.on_pre_vote_reply(&message, reply),
            Body::Vote(request) => self.on_vote(from, &request),
            Body::VoteReply(reply) => self.on_vote_reply(from, &reply, message.doubt),
            Body::Append(append) => self.on_append(from, append),
            Body::AppendReply(reply) => self.on_append_reply(from, &reply),
            Body::Heartbeat(heartbeat) => self.on_heartbeat(from, &heartbeat),
            Body::HeartbeatReply(reply) => self.on_heartbeat_reply(from, &reply),
            Body::SnapshotChunk(chunk) => self.on_snapshot_chunk(from, *chunk),
            Body::SnapshotReply(reply) => self.on_snapshot_reply(from, &reply),
            Body::Stranger { known } => self.on_stranger(from, known),
            Body::TimeoutNow => self.on_timeout_now(from),
            Body::ReadIndex(id) => self.on_read_index(from, id),
            Body::ReadIndexReply { id, index } => self.on_read_index_reply(from, id, index),
            Body::Removed { as_of } => self.on_removed(from, as_of),
        }
    }

    /// Handles a message with a stale term, typically from a deposed leader or an outdated
    /// candidate. The sender must learn the current term, or it would never rejoin the cluster
    /// (etcd #8501).
    fn on_stale_message(&mut self, message: &Message) {
        match &message.body {
            Body::PreVote(_) => self.reject_pre_vote(message.from, message.term),
            Body::Vote(_) => self.reject_vote(message.from, message.term),
            Body::Append(_) | Body::Heartbeat(_) | Body::SnapshotChunk(_) => {
                let none = Index(0);
                let reply = self.heartbeat_reply(NO_ROUND, none, none);
                self.send_after_persist(message.from, Body::HeartbeatReply(reply));
            }
            // A PreVote response is about this node's prospective term, so it is valid even if the
            // sender's own term is stale.
            Body::PreVoteReply(reply) => self.on_pre_vote_reply(message, reply),
            // A committed entry stays committed, whatever the term of the message.
            Body::Removed { as_of } => self.on_removed(message.from, *as_of),
            Body::VoteReply(_)
            | Body::AppendReply(_)
            | Body::HeartbeatReply(_)
            | Body::SnapshotReply(_)
            | Body::Stranger { .. }
            | Body::TimeoutNow
            | Body::ReadIndex(_)
            | Body::ReadIndexReply { .. } => (),
        }
    }

    /// Builds a follower's heartbeat response.
    pub(crate) fn heartbeat_reply(
        &self,
        round: u64,
        received: Index,
        matched: Index,
    ) -> HeartbeatReply {
        let slow = self.disk.is_slow(self.now, self.config.election_timeout);
        let empty = self.log.last() == LogId::ZERO;
        HeartbeatReply { round, received, matched, slow, founder: self.is_bootstrap_member, empty }
    }

    /// Advances to a message's higher term. Returns whether the node may process the message.
    fn adopt_term(&mut self, message: &Message) -> bool {
        match &message.body {
            // PreVote carries a prospective term, and changes nothing (dissertation §9.6).
            Body::PreVote(_) => return true,
            // Leader stickiness: a node in contact with its leader ignores RequestVote, except
            // during a leadership transfer (dissertation §4.2.3).
            Body::Vote(request)
                if !request.handed_over && self.has_other_live_leader(message.from) =>
            {
                return false;
            }
            // A new member may send messages before this node learns that it was added.
            Body::Vote(_)
            | Body::PreVoteReply(_)
            | Body::VoteReply(_)
            | Body::Append(_)
            | Body::AppendReply(_)
            | Body::Heartbeat(_)
            | Body::HeartbeatReply(_)
            | Body::SnapshotChunk(_)
            | Body::SnapshotReply(_)
            | Body::Stranger { .. }
            | Body::TimeoutNow
            | Body::ReadIndex(_)
            | Body::ReadIndexReply { .. }
            | Body::Removed { .. } => (),
        }
        // One message raises the term by at most `TERMS_AHEAD_MAX`. A message that is further ahead
        // is dropped, but the term still advances by that much. A higher term without a vote is
        // harmless, and nodes that really are so far apart must be able to converge.
        let credible_term_max = self.credible_term_max();
        if let Body::PreVoteReply(reply) = &message.body
            && matches!(self.role, Role::PreCandidate(_))
            && message.term <= credible_term_max
        {
            self.retry_in_higher_term(message.term, reply);
            return true;
        }
        self.become_follower(message.term.min(credible_term_max), None);
        if credible_term_max < message.term {
            self.drop_message(message.from, DropReason::Malformed);
        }
        message.term <= credible_term_max
    }

    /// The highest term that one message can take this node to.
    pub(crate) fn credible_term_max(&self) -> Term {
        Term(self.hard_state.term.0.saturating_add(TERMS_AHEAD_MAX))
    }

    /// Whether `id` is absent from all known configurations.
    pub(crate) fn is_unknown_node(&self, id: NodeId) -> bool {
        !self.members.active().is_empty() && !self.members.all().any(|known| known.contains(id))
    }

    fn on_persisted(&mut self, seq: u64) {
        let was_latency_unknown = self.disk.latency().is_zero();
        self.disk.finish(seq, self.now, self.config.election_timeout);
        if was_latency_unknown {
            self.extend_election();
        }
        self.become_leader_if_elected();
        self.advance_commit();
    }

    fn on_persist_failed(&mut self) {
        self.become_follower(self.hard_state.term, None);
        self.fail_pending_transfer();
        self.failed = true;
        // Nothing that depends on the lost write may be sent. Rejections of client requests are
        // still valid, so they are kept.
        self.effects.send.clear();
        self.effects.extensions.clear();
        self.effects.persist = None;
        self.entries_to_persist.clear();
        self.effects.apply.clear();
        self.effects.reads.clear();
        self.effects.done.clear();
    }

    /// Steps down to follower, advancing to `term` if it is higher. Discards all role-specific
    /// state.
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        if self.hard_state.term < term {
            self.hard_state.term = term;
            self.hard_state.vote = None;
            self.persist_hard_state();
        }
        self.fail_pending_requests();
        // A higher term alone does not reset the election timer. Only a message from the leader or
        // granting a vote does. Otherwise, a candidate that cannot win could keep the other nodes
        // from campaigning.
        let deadline = match &self.role {
            Role::Follower(Follower { deadline, .. }) => *deadline,
            Role::PreCandidate(campaign) | Role::Candidate(campaign, _) => campaign.deadline,
            Role::Leader(_) => self.random_election_deadline(),
        };
        self.follow(leader);
        if let Role::Follower(follower) = &mut self.role {
            follower.deadline = deadline;
        }
        self.emit_role_change();
    }

    /// Follows `leader`, or waits for any leader.
    pub(crate) fn follow(&mut self, leader: Option<NodeId>) {
        let deadline = match leader {
            Some(leader) => self.random_follower_deadline(leader),
            None => self.random_election_deadline(),
        };
        self.role = Role::Follower(Follower::new(leader, self.now, deadline));
    }

    pub(crate) fn emit_role_change(&mut self) {
        let event = Event::Became { role: self.role.name(), term: self.hard_state.term };
        self.effects.events.push(event);
    }

    pub(crate) fn drop_message(&mut self, from: NodeId, reason: DropReason) {
        self.effects.events.push(Event::Dropped { from, reason });
    }

    /// Picks a randomised election deadline (§5.2).
    pub(crate) fn random_election_deadline(&mut self) -> Instant {
        let jitter = u64::try_from(self.config.election_jitter.as_micros()).unwrap_or(u64::MAX);
        let jitter = core::time::Duration::from_micros(self.rng.up_to(jitter));
        self.now.after(self.config.election_timeout).after(jitter)
    }

    /// Sends a message immediately. Only for messages that do not depend on persistent state.
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        let term = self.hard_state.term;
        self.send_with_term(to, term, body);
    }

    /// Like [`Node::send`], but with an explicit term.
    pub(crate) fn send_with_term(&mut self, to: NodeId, term: Term, body: Body) {
        let message = self.message(to, term, body);
        self.effects.send.push(message);
    }

    /// Sends a message once the current term, vote and log are durable, so that a crash cannot
    /// invalidate it.
    pub(crate) fn send_after_persist(&mut self, to: NodeId, body: Body) {
        let message = self.message(to, self.hard_state.term, body);
        if self.effects.persist.is_none() && self.disk.is_idle() {
            self.effects.send.push(message);
        } else {
            self.next_persist().then_send.push(message);
        }
    }

    pub(crate) fn message(&self, to: NodeId, term: Term, body: Body) -> Message {
        let Config { cluster, id: from, incarnation, .. } = self.config;
        Message { cluster, from, incarnation, to, term, doubt: self.doubt(), body }
    }

    /// The write currently being assembled.
    pub(crate) fn next_persist(&mut self) -> &mut Persist {
        let seq = self.disk.next_seq();
        let then_send = &mut self.spare.messages;
        self.effects.persist.get_or_insert_with(|| {
            let then_send = core::mem::take(then_send);
            Persist { seq, then_send, ..Persist::default() }
        })
    }

    pub(crate) fn persist_hard_state(&mut self) {
        self.next_persist().hard_state = Some(self.hard_state.clone());
        self.verified_senders = self.compute_verified_senders();
    }

    fn is_only_voter(&self) -> bool {
        self.is_promotable() && self.tally(&self.own_vote()) == VoteResult::Won
    }

    /// Whether this node has recently heard from a leader other than `id`, or is the leader itself.
    pub(crate) fn has_other_live_leader(&self, id: NodeId) -> bool {
        match &self.role {
            Role::Leader(_) => true,
            Role::Follower(Follower { leader: Some(leader), heard, .. }) => {
                *leader != id && self.now < heard.after(self.config.election_timeout)
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => false,
        }
    }

    fn assert_invariants(&self) {
        let last = self.log.last();
        let base = self.log.base();
        assert!(
            last.term <= self.hard_state.term,
            "log {last} is ahead of term {}",
            self.hard_state.term
        );
        assert!(self.commit <= last.index, "commit {} is beyond the log {last}", self.commit);
        let Self { applied, applying, commit, .. } = *self;
        assert!(applying <= commit, "applying {applying} > {commit}");
        assert!(applied <= applying, "applied {applied} > {applying}");
        let evicted = self.log.evicted();
        assert!(evicted <= applying, "evicted {evicted} > applying {applying}");
        assert!(self.disk.durable() <= last.index, "durable {} > {last}", self.disk.durable());
        let covered = self.snapshot.as_ref().map_or(LogId::ZERO, |meta| meta.last);
        assert!(base.index <= covered.index, "nothing covers the log before {base}: {covered}");
        if let Role::Leader(leader) = &self.role {
            for (id, peer) in leader.peers.iter() {
                let matched = peer.matched;
                let next = peer.next();
                assert!(matched < next, "{id}: matched {matched}, next {next}");
                assert!(matched <= last.index, "{id}: matched {matched} beyond {last}");
            }
        }
    }
}

/// Builds the log from the restored entries, after validating their order.
fn restore_log(base: LogId, entries: Vec<Entry>) -> Result<Log, RestoreError> {
    let mut last = base;
    for entry in &entries {
        if entry.id.index != last.index.next() || entry.id.term < last.term {
            return Err(RestoreError::Disorder { after: last, found: entry.id });
        }
        last = entry.id;
    }

    // Allocate each batch separately, so that it can be freed independently.
    let mut log = Log::new(base);
    let mut entries = entries.into_iter().peekable();
    while entries.peek().is_some() {
        log.append(entries.by_ref().take(RESTORED_BATCH_MAX).collect());
    }
    Ok(log)
}
