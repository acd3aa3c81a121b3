//! Leader election: RequestVote (Raft paper §5.2, §5.4.1) and PreVote (dissertation §9.6).
//!
//! A follower that does not hear from a leader for an election timeout campaigns in two phases.
//! With *PreVote*, it asks whether the other nodes would vote for it, which changes neither terms
//! nor votes. If a majority would, it increments its term, votes for itself, and sends RequestVote.
//! A partitioned node therefore never increments its term, and does not depose the leader when it
//! rejoins.
//!
//! Any two quorums share a node. That node votes only once per term, so a term has at most one
//! leader. It also rejects a candidate whose log is less up to date than its own, so the winner has
//! every committed entry.
//!
//! # Invariants
//!
//! * A vote is sent only once it is durable. Otherwise the node could vote again after a crash.
//! * A candidate requests votes, and becomes leader, only once its term, vote and log are durable.
//! * A node in contact with its leader rejects all candidates (leader stickiness), except during a
//!   leadership transfer.
//! * A new leader immediately appends a no-op entry. Committing it also commits the entries from
//!   earlier terms.
//! * A node that may have lost state helps only in a unanimous election: see [`crate::doubt`].
//! * Timeouts affect only liveness, never safety.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use crate::doubt::{Ballot, Doubt};
use crate::effects::{ElectionCause, Event};
use crate::message::{Body, Message, VoteReply, VoteRequest};
use crate::node::Node;
use crate::progress::Peer;
use crate::quorum::VoteResult;
use crate::role::{Campaign, Follower, Leader, Role};
use crate::types::{Index, Instant, LogId, NodeId, Payload, Term};

/// The number of election timeouts for which a non-voter may campaign after rejecting a candidate
/// with a less up-to-date log. That candidate retries after one or two timeouts, and this node's
/// campaign may take as long to start.
const NON_VOTER_CAMPAIGN_TIMEOUTS: u32 = 4;

/// The number of disk writes that an election allows for: the pending writes, the candidate's vote,
/// and the other nodes' votes.
pub(crate) const SYNCS_PER_ELECTION: u32 = 3;

/// Caps the exponential backoff: the time allowed for an election doubles after each election
/// without a winner.
const BACKOFF_EXPONENT_MAX: u32 = 4;

/// The maximum extra time that the first election attempt allows for slow disk writes, in election
/// timeouts. The cap keeps a single disk stall from delaying elections for long. But the disk may
/// be consistently slow, so the cap doubles after each election without a winner.
const SLACK_TIMEOUTS_MAX: u32 = 20;

impl Node {
    /// Starts the PreVote phase, because the leader is unresponsive. PreVote does not change any
    /// node's term, so a partitioned node can retry indefinitely without disrupting the leader when
    /// it rejoins.
    pub(crate) fn start_pre_vote(&mut self) {
        self.fail_pending_requests();
        if matches!(self.role, Role::Candidate(..)) {
            self.undecided = self.undecided.saturating_add(1);
        }
        let request_term = self.next_term();
        let cause = match self.removed {
            Some(_) => ElectionCause::RemovalCheck,
            None if self.is_leader_lost() => ElectionCause::LeaderLost,
            None => ElectionCause::Timeout,
        };
        self.effects.events.push(Event::Campaigning { cause, term: request_term });
        self.role = Role::PreCandidate(self.new_campaign());
        self.emit_role_change();
        for to in self.other_voters() {
            let vote_request = self.vote_request(to, false);
            self.send_with_term(to, request_term, Body::PreVote(vote_request));
        }
        if self.hard_state.in_doubt {
            self.consult_non_voters();
        }
        self.campaign_if_pre_vote_won();
    }

    /// Sends PreVote to the non-voters that a unanimous election waits for. Other elections do not
    /// involve them.
    fn consult_non_voters(&mut self) {
        for to in Vec::from_iter(self.consulted_non_voters()) {
            let mut vote_request = self.vote_request(to, false);
            // Only the log matters, so any disk may respond, as it may for a member that it has yet
            // to become. But an initial member's response may identify its disk.
            let member = self.members.active().member_id(to);
            if member.is_none_or(|member| !self.would_trust_any_disk(member)) {
                vote_request.yours = LogId::new(self.next_term(), Index(0));
            }
            self.send_with_term(to, self.next_term(), Body::PreVote(vote_request));
        }
    }

    /// Sends RequestVote once the term, the node's vote and the advertised log are durable.
    /// Otherwise, a crash could roll them back. The node could then campaign again in the same term
    /// with a shorter log, and win with votes cast for the longer log, while missing entries
    /// committed since.
    pub(crate) fn campaign(&mut self, is_transfer: bool) {
        self.hard_state.term = self.next_term();
        self.hard_state.vote = Some(self.config.id);
        self.voted_at = Some(self.now);
        self.persist_hard_state();
        let vote_seq = self.next_persist().seq;
        let deadline = self.random_vote_deadline();
        self.role = Role::Candidate(Campaign { votes: self.own_vote(), deadline }, vote_seq);
        self.emit_role_change();
        for to in self.other_voters() {
            let vote_request = Body::Vote(self.vote_request(to, is_transfer));
            self.send_after_persist(to, vote_request);
        }
    }

    /// The term of this node's next campaign.
    pub(crate) fn next_term(&self) -> Term {
        self.hard_state.term.max(self.heard_term).next()
    }

    /// Restarts PreVote if a node in a higher term has rejected it. This node does not wait for its
    /// next timeout, and does not persist the term, which would delay its vote on a slow disk.
    pub(crate) fn retry_in_higher_term(&mut self, term: Term, reply: &VoteReply) {
        if !reply.granted && self.next_term() <= term {
            self.heard_term = term;
            self.start_pre_vote();
        }
    }

    /// Handles PreVote. It is granted only if the term is higher, the sender's log is at least as
    /// up to date, and this node has not heard from a leader either.
    pub(crate) fn on_pre_vote(&mut self, from: NodeId, request_term: Term, request: &VoteRequest) {
        let is_higher_term = self.hard_state.term < request_term;
        let log_ok = self.is_up_to_date(request.last);
        let is_eligible = is_higher_term
            && !self.has_other_live_leader(from)
            && !self.has_pending_vote_for_other(from);
        if is_eligible && log_ok && self.matches_incarnation(request.yours) {
            self.send_pre_vote_reply(from, VoteReply { granted: true, asked: request_term });
            self.yield_to_rival(from, request.last);
            return;
        }
        self.reject_pre_vote(from, request_term);
        // A restored candidate's log may be too old to know this member.
        if is_eligible && !log_ok {
            self.allow_campaign();
            self.campaign_soon(from);
        }
    }

    /// Abandons a PreVote round in favour of a rival's. A node in doubt needs every vote, so two
    /// candidates would both lose. On slow links, most rounds overlap with another.
    fn yield_to_rival(&mut self, rival: NodeId, rival_last: LogId) {
        if self.hard_state.in_doubt
            && matches!(self.role, Role::PreCandidate(_))
            && self.is_outranked_by(rival, rival_last)
        {
            self.lose_election();
        }
    }

    /// Whether a rival candidate has a more up-to-date log, or an equal log and a lower ID.
    fn is_outranked_by(&self, rival: NodeId, rival_last: LogId) -> bool {
        self.is_up_to_date(rival_last) && (self.log.last() < rival_last || rival < self.config.id)
    }

    /// Whether this node has voted for a candidate other than `id` (possibly itself), and the votes
    /// are probably still being persisted. Another campaign would only depose the winner.
    fn has_pending_vote_for_other(&self, id: NodeId) -> bool {
        self.hard_state.vote.is_some_and(|vote| vote != id)
            && self.voted_at.is_some_and(|at| self.now < at.after(self.expected_persist_time()))
    }

    /// Brings the next campaign forward, because a node with a less up-to-date log is trying to
    /// start an election.
    fn campaign_soon(&mut self, candidate: NodeId) {
        let earlier_deadline = self.staggered_deadline(self.now, candidate);
        if let Role::Follower(Follower { deadline, .. })
        | Role::PreCandidate(Campaign { deadline, .. }) = &self.role
            && (self.leader().is_none() || self.config.fast_failover)
            && earlier_deadline < *deadline
        {
            self.role.set_deadline(earlier_deadline);
        }
    }

    /// Temporarily allows this node to campaign even though its own log does not list it as a
    /// voter.
    ///
    /// This is needed when a candidate depends on this node's vote, but cannot get it because the
    /// candidate's log is less up to date. Otherwise, no node might ever win. Any server may
    /// campaign (dissertation §4.2.2). This node then does not count its own vote, and if it wins,
    /// it transfers leadership as soon as its configuration is committed.
    fn allow_campaign(&mut self) {
        if self.is_promotable() {
            return;
        }
        let timeout = self.config.election_timeout;
        self.promotable_until = self.now.after(timeout.saturating_mul(NON_VOTER_CAMPAIGN_TIMEOUTS));
        let deadline = self.random_campaign_deadline();
        self.role.set_deadline(deadline);
    }

    pub(crate) fn reject_pre_vote(&mut self, to: NodeId, request_term: Term) {
        self.send_pre_vote_reply(to, VoteReply { granted: false, asked: request_term });
    }

    /// Responds to PreVote. The response is not binding, so it does not wait for pending writes. It
    /// does wait if the disk is hung, because a real vote would not arrive either. It always
    /// carries a durable term.
    fn send_pre_vote_reply(&mut self, to: NodeId, reply: VoteReply) {
        let is_hung = self.disk.is_hung(self.now, self.config.election_timeout);
        if is_hung {
            self.send_after_persist(to, Body::PreVoteReply(reply));
        } else {
            self.send_with_term(to, self.disk.term(), Body::PreVoteReply(reply));
        }
    }

    pub(crate) fn on_pre_vote_reply(&mut self, message: &Message, reply: &VoteReply) {
        let request_term = self.next_term();
        let ballot = self.pre_vote_ballot(message, reply);
        let Role::PreCandidate(campaign) = &mut self.role else { return };
        if reply.asked != request_term {
            return;
        }
        let is_first_doubt =
            ballot.is_in_doubt() && !campaign.votes.values().any(Ballot::is_in_doubt);
        campaign.votes.insert(message.from, ballot);
        if is_first_doubt && !self.hard_state.in_doubt {
            self.consult_non_voters();
        }
        self.campaign_if_pre_vote_won();
    }

    /// Handles RequestVote. Grants at most one vote per term (§5.2), and only to a candidate whose
    /// log is at least as up to date as this node's (§5.4.1). These rules ensure Election Safety
    /// and Leader Completeness.
    pub(crate) fn on_vote(&mut self, from: NodeId, request: &VoteRequest) {
        let request_term = self.hard_state.term;
        let can_vote = self.hard_state.vote.is_none_or(|vote| vote == from);
        let log_ok = self.is_up_to_date(request.last);
        // Only a leaderless follower can still vote, because a candidate has voted for itself.
        let leaderless = matches!(&self.role, Role::Follower(Follower { leader: None, .. }));
        if !(can_vote && log_ok && leaderless && self.matches_incarnation(request.yours)) {
            self.reject_vote(from, request_term);
            self.break_tie(from, request.last);
            return;
        }
        if self.hard_state.vote.is_none() {
            self.hard_state.vote = Some(from);
            self.voted_at = Some(self.now);
            self.persist_hard_state();
        }
        // The candidate may soon be leader, so this node gives it time.
        let deadline = self.random_vote_deadline();
        self.role.set_deadline(deadline);
        self.send_after_persist(
            from,
            Body::VoteReply(VoteReply { granted: true, asked: request_term }),
        );
    }

    /// Keeps a split vote from recurring. Of two candidates in a term, the one with the less
    /// up-to-date log, or else the higher ID, restarts its timer and adds the whole jitter range.
    /// Given equal backoff and disk latency, its rival thus retries first, by at least a message
    /// delay. Random timeouts alone rarely give such a head start on slow links.
    fn break_tie(&mut self, rival: NodeId, rival_last: LogId) {
        if self.is_outranked_by(rival, rival_last) && matches!(self.role, Role::Candidate(..)) {
            let deadline = self.random_vote_deadline().after(self.config.election_jitter);
            self.role.set_deadline(deadline);
        }
    }

    /// Returns the main reason why this node rejects a RequestVote or PreVote
    /// that it has just received, if it does.
    pub fn reason_to_refuse(&self, message: &Message) -> Option<&'static str> {
        let (Body::PreVote(request) | Body::Vote(request)) = &message.body else { return None };
        let is_pre_vote = matches!(message.body, Body::PreVote(_));
        let term = self.hard_state.term;
        let vote = self.hard_state.vote;
        let is_own_term = !is_pre_vote && message.term == term;
        let is_stale_term = if is_pre_vote { message.term <= term } else { message.term < term };
        let has_voted = if is_pre_vote {
            self.has_pending_vote_for_other(message.from)
        } else {
            is_own_term && vote.is_some_and(|candidate| candidate != message.from)
        };
        let has_leader = is_own_term && self.leader().is_some();
        let reasons = [
            ("newer_log", !self.is_up_to_date(request.last)),
            ("leads", matches!(self.role, Role::Leader(_))),
            ("has_leader", has_leader || self.has_other_live_leader(message.from)),
            ("voted_for_itself", has_voted && vote == Some(self.id())),
            ("voted_for_other", has_voted),
            ("campaigns", is_own_term && matches!(self.role, Role::PreCandidate(_))),
            ("later_term", is_stale_term),
            ("other_member", !self.matches_incarnation(request.yours)),
        ];
        reasons.into_iter().find(|(_, applies)| *applies).map(|(name, _)| name)
    }

    /// Whether a log that ends with `last` is at least as up to date as this node's (§5.4.1).
    fn is_up_to_date(&self, last: LogId) -> bool {
        self.log.last() <= last
    }

    pub(crate) fn reject_vote(&mut self, to: NodeId, request_term: Term) {
        self.send_after_persist(
            to,
            Body::VoteReply(VoteReply { granted: false, asked: request_term }),
        );
    }

    pub(crate) fn on_vote_reply(&mut self, from: NodeId, reply: &VoteReply, doubt: Option<Doubt>) {
        let request_term = self.hard_state.term;
        let Role::Candidate(campaign, _) = &mut self.role else { return };
        if reply.asked == request_term {
            campaign.votes.insert(from, Ballot::new(reply.granted, doubt));
            self.become_leader_if_elected();
        }
    }

    fn campaign_if_pre_vote_won(&mut self) {
        let Role::PreCandidate(campaign) = &self.role else { return };
        match self.tally_pre_votes(&campaign.votes) {
            VoteResult::Won => self.campaign(false),
            // Too many rejections. Wait to hear from a leader, or for the next timeout.
            VoteResult::Lost => self.lose_election(),
            VoteResult::Pending => (),
        }
    }

    fn lose_election(&mut self) {
        self.follow(None);
        if self.is_leader_lost() {
            let deadline = self.random_campaign_deadline();
            self.role.set_deadline(deadline);
        }
        self.emit_role_change();
    }

    /// Becomes leader once a quorum has voted for this node, and its own term and vote are durable.
    /// Without the second condition, a leader that crashes could campaign in the same term again,
    /// and two different entries could be committed at the same index.
    pub(crate) fn become_leader_if_elected(&mut self) {
        let Role::Candidate(campaign, vote_seq) = &self.role else { return };
        match self.tally(&campaign.votes) {
            VoteResult::Won if self.disk.is_durable(*vote_seq) => {
                self.become_leader(&campaign.votes.clone());
            }
            VoteResult::Lost => self.lose_election(),
            VoteResult::Won | VoteResult::Pending => (),
        }
    }

    fn become_leader(&mut self, votes: &BTreeMap<NodeId, Ballot>) {
        let is_unanimous = self.is_unanimous(votes);
        let next = self.log.last().index.next();
        let mut members = self.members.active().members();
        members.remove(&self.config.id);
        let peers = members.into_iter().map(|id| (id, Peer::new(next, self.now, 0))).collect();
        self.role = Role::Leader(Leader {
            peers,
            tokens: VecDeque::new(),
            term_start_index: next,
            round: 0,
            quorum_until: self.first_quorum_check(),
            heartbeat_due: self.now.after(self.config.heartbeat),
            review_due: self.now.after(self.config.heartbeat),
            delegated: Index(0),
            reads: VecDeque::new(),
            change: None,
            removed_peers: BTreeSet::new(),
            transfer: None,
            was_disk_behind_commit: false,
        });
        self.failed_leader = None;
        self.undecided = 0;
        self.complete_transfer(self.config.id);
        self.emit_role_change();
        self.record_leader(self.config.id);
        let event =
            Event::LeaderChanged { leader: Some(self.config.id), term: self.hard_state.term };
        self.effects.events.push(event);
        self.inherit_doubts(votes, is_unanimous);
        // A leader can commit only entries from its own term by counting replicas (§5.4.2, Figure
        // 8), and reads must wait for such an entry (§8). It therefore appends a no-op immediately.
        self.append_as_leader(Payload::Noop);
        self.advance_commit();
    }

    /// When a new leader first checks its quorum. A unanimous election is slow to repeat, so its
    /// winner allows for a round trip as long as the vote has taken.
    fn first_quorum_check(&self) -> Instant {
        match self.voted_at {
            Some(voted_at) if self.hard_state.in_doubt => {
                self.now.after(self.now.since(voted_at)).after(self.config.election_timeout)
            }
            Some(_) | None => self.now,
        }
    }

    /// Picks a randomised deadline for the vote. The candidate must persist its vote, and then the
    /// other nodes must persist theirs, probably on similar disks. If theirs are slower, nobody
    /// wins, and the next election is given more time. Without this backoff, nodes with slow disks
    /// would depose each other's candidates indefinitely.
    fn random_vote_deadline(&mut self) -> Instant {
        let timeout = self.config.election_timeout;
        let extra_timeouts = (1 << self.undecided.min(BACKOFF_EXPONENT_MAX)) - 1;
        let backoff = timeout.saturating_mul(extra_timeouts);
        let slack = self.expected_persist_time().max(backoff).max(self.vote_round_trip_allowance());
        self.random_campaign_deadline().after(slack)
    }

    /// The expected duration of an election's disk writes.
    fn expected_persist_time(&self) -> Duration {
        let writes = self.disk.expected_latency(self.now).saturating_mul(SYNCS_PER_ELECTION);
        let timeouts_max = SLACK_TIMEOUTS_MAX << self.undecided.min(BACKOFF_EXPONENT_MAX);
        writes.min(self.config.election_timeout.saturating_mul(timeouts_max))
    }

    /// Extends the current election to allow for disk latency. After startup, a node assumes a fast
    /// disk until it has timed its first write.
    pub(crate) fn extend_election(&mut self) {
        let deadline = match &self.role {
            Role::Candidate(campaign, _) => campaign.deadline,
            Role::Follower(follower)
                if follower.leader.is_none() && self.hard_state.vote.is_some() =>
            {
                follower.deadline
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Leader(_) => return,
        };
        self.role.set_deadline(deadline.after(self.expected_persist_time()));
    }

    fn vote_request(&self, to: NodeId, is_transfer: bool) -> VoteRequest {
        let yours = self.members.active().member_id(to).map_or_default(|member| member.since);
        VoteRequest {
            last: self.log.last(),
            since: self.own_membership_entry(),
            yours,
            handed_over: is_transfer,
        }
    }

    fn new_campaign(&mut self) -> Campaign {
        Campaign { votes: self.own_vote(), deadline: self.random_campaign_deadline() }
    }

    fn other_voters(&self) -> Vec<NodeId> {
        let membership = self.members.active();
        let mut voters = membership.voters.clone();
        voters.extend(&membership.outgoing);
        voters.remove(&self.config.id);
        voters.into_iter().collect()
    }
}
