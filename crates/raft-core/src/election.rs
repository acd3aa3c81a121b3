//! Elections (Raft paper §5.2, §5.4.1; pre-vote: dissertation §9.6).
//!
//! A follower that hears no leader for an election timeout tries to replace it, in two rounds. In the *pre-vote*, it
//! asks whether the other nodes would vote for it, which changes no term and no vote. If a majority would, it raises
//! its term, votes for itself, and asks for real votes. So a node that is cut off never raises its term, and does not
//! depose the leader when it returns.
//!
//! Any two majorities share a node. That node votes only once in a term, so a term has at most one leader. It also
//! refuses a candidate whose log is less up to date than its own log, so the winner has every committed entry.
//!
//! # Invariants
//!
//! * A vote leaves a node only when it is durable. Otherwise the node could vote again after a crash.
//! * A candidate asks for votes, and leads, only when its own term, vote and log are durable.
//! * A node that hears its leader supports no candidate, except in a transfer of leadership.
//! * A new leader appends an empty entry at once. The commit of this entry also commits the entries of earlier terms.
//! * Timeouts decide only how soon a leader is found, never whether the election is safe.

use alloc::collections::{BTreeSet, VecDeque};
use core::time::Duration;

use crate::effects::{ElectionCause, Event};
use crate::message::{Body, Message, VoteReply, VoteRequest};
use crate::node::Node;
use crate::progress::Peer;
use crate::quorum::{self, Tally};
use crate::role::{Campaign, Follower, Leader, Role};
use crate::types::{Instant, LogId, NodeId, Payload, Term};

/// The number of election timeouts for which a node that is not a voter may campaign, after it had
/// to refuse a vote because its own log is more complete. The refused candidate asks again after
/// one or two timeouts, and this node's own campaign may take as long to begin.
const NON_VOTER_CAMPAIGN_TIMEOUTS: u32 = 4;

/// The number of disk writes for which an election has time: the writes under way, the candidate's
/// vote, and the votes of the other nodes.
pub(crate) const SYNCS_PER_ELECTION: u32 = 3;

/// How often the time for an election can double. It doubles after each election that no node has
/// won.
const DOUBLINGS_MAX: u32 = 4;

/// The maximum additional time for a first election, in election timeouts. A single stall of the disk must
/// not delay elections for long. But every sync may be that slow, so this limit also doubles after
/// each election that no node has won.
const SLACK_TIMEOUTS_MAX: u32 = 20;

impl Node {
    /// Asks the other nodes whether they would vote for this node, because the leader is silent.
    /// The request does not change the term of any node. A node that is cut off asks in vain for
    /// ever, and does not disturb the leader when it returns.
    pub(crate) fn start_pre_vote(&mut self) {
        self.refuse_pending();
        if matches!(self.role, Role::Candidate(..)) {
            self.undecided = self.undecided.saturating_add(1);
        }
        let asked = self.next_term();
        let cause = match self.removed {
            Some(_) => ElectionCause::Doubt,
            None if self.leader_is_lost() => ElectionCause::LeaderLost,
            None => ElectionCause::Timeout,
        };
        self.effects.events.push(Event::Campaigning { cause, term: asked });
        self.role = Role::PreCandidate(self.new_campaign());
        self.announce_role();
        for to in self.other_voters() {
            let vote_request = self.vote_request(to, false);
            self.send_in(to, asked, Body::PreVote(vote_request));
        }
        self.campaign_if_pre_vote_won();
    }

    /// Asks for votes, once the term, the node's own vote and the log that the requests describe
    /// are durable. Otherwise, a crash could take them back. The node could then campaign in the
    /// same term again with a shorter log, and win with votes for the longer log, without entries
    /// that were committed since.
    pub(crate) fn campaign(&mut self, handed_over: bool) {
        self.hard_state.term = self.next_term();
        self.hard_state.vote = Some(self.config.id);
        self.voted_at = Some(self.now);
        self.persist_hard_state();
        let vote_seq = self.next_persist().seq;
        let deadline = self.draw_decision_deadline();
        self.role = Role::Candidate(Campaign { votes: self.own_vote(), deadline }, vote_seq);
        self.announce_role();
        for to in self.other_voters() {
            let vote_request = Body::Vote(self.vote_request(to, handed_over));
            self.send_after_persist(to, vote_request);
        }
    }

    /// The term of this node's next campaign.
    pub(crate) fn next_term(&self) -> Term {
        self.hard_state.term.max(self.heard_term).next()
    }

    /// Asks again, because another node has reached a later term. This node does not wait for its
    /// next timeout, and does not write the term down, which would delay its vote on a slow disk.
    pub(crate) fn ask_in_later_term(&mut self, reached: Term) {
        self.heard_term = reached;
        self.start_pre_vote();
    }

    /// Answers whether this node would vote for the sender. It would do so only for a later term,
    /// for a log that is as complete as its own, and if it does not hear a leader either.
    pub(crate) fn on_pre_vote(&mut self, from: NodeId, asked: Term, request: &VoteRequest) {
        let later = self.hard_state.term < asked;
        let complete = self.is_up_to_date(request.last);
        let wanted = later
            && self.is_meant_for_this_disk(request.yours)
            && !self.hears_other_leader(from)
            && !self.awaits_other_winner(from);
        if wanted && complete {
            self.answer_pre_vote(from, VoteReply { granted: true, asked });
            return;
        }
        self.refuse_pre_vote(from, asked);
        if wanted {
            self.allow_campaign();
            self.campaign_soon(from);
        }
    }

    /// Whether this node has voted for another candidate than `id`, or for itself, and the votes are
    /// probably still being written. Another campaign would only depose the winner.
    fn awaits_other_winner(&self, id: NodeId) -> bool {
        self.hard_state.vote.is_some_and(|vote| vote != id)
            && self.voted_at.is_some_and(|at| self.now < at.after(self.time_for_writes()))
    }

    /// Begins this node's next campaign soon, because another node would like a leader, but its log
    /// is less complete than this node's log.
    fn campaign_soon(&mut self, asker: NodeId) {
        let soon = self.in_turn(self.now, asker);
        if let Role::Follower(Follower { deadline, .. })
        | Role::PreCandidate(Campaign { deadline, .. }) = &self.role
            && (self.leader().is_none() || self.config.fast_failover)
            && soon < *deadline
        {
            self.role.set_deadline(soon);
        }
    }

    /// Allows this node to campaign for a while although it is not a voter in its own log. Another
    /// candidate needs this node's vote and cannot have it, because the candidate's log is less
    /// complete. Without this rule, perhaps no node could ever win. Any server may campaign
    /// (dissertation §4.2.2). This node does not count its own vote then, and if it wins, it
    /// transfers leadership as soon as its configuration is committed.
    fn allow_campaign(&mut self) {
        if self.is_promotable() {
            return;
        }
        let timeout = self.config.election_timeout;
        self.promotable_until = self.now.after(timeout.saturating_mul(NON_VOTER_CAMPAIGN_TIMEOUTS));
        let deadline = self.draw_campaign_deadline();
        self.role.set_deadline(deadline);
    }

    pub(crate) fn refuse_pre_vote(&mut self, to: NodeId, asked: Term) {
        self.answer_pre_vote(to, VoteReply { granted: false, asked });
    }

    /// Answers a pre-vote request. The answer promises nothing, so it does not wait for earlier
    /// writes. But if the disk hangs, the answer waits, because a vote would not arrive either. The
    /// answer contains a term that a crash cannot take back.
    fn answer_pre_vote(&mut self, to: NodeId, reply: VoteReply) {
        let hangs = self.disk.hangs(self.now, self.config.election_timeout);
        if hangs {
            self.send_after_persist(to, Body::PreVoteReply(reply));
        } else {
            self.send_in(to, self.disk.term(), Body::PreVoteReply(reply));
        }
    }

    pub(crate) fn on_pre_vote_reply(&mut self, from: NodeId, reply: &VoteReply) {
        let asked = self.next_term();
        let Role::PreCandidate(campaign) = &mut self.role else { return };
        if reply.asked == asked {
            campaign.votes.insert(from, reply.granted);
            self.campaign_if_pre_vote_won();
        }
    }

    /// Grants at most a single vote per term (§5.2), and only to a candidate whose log is at least
    /// as complete as this node's log (§5.4.1). Together, these rules allow at most a single leader
    /// per term, and never a leader without a committed entry.
    pub(crate) fn on_vote(&mut self, from: NodeId, request: &VoteRequest) {
        let asked = self.hard_state.term;
        let can_vote = self.hard_state.vote.is_none_or(|vote| vote == from);
        let complete = self.is_up_to_date(request.last);
        // Only a follower without a leader may still have its vote, because a candidate has voted
        // for itself.
        let leaderless = matches!(&self.role, Role::Follower(Follower { leader: None, .. }));
        if !(can_vote && complete && leaderless && self.is_meant_for_this_disk(request.yours)) {
            self.refuse_vote(from, asked);
            return;
        }
        if self.hard_state.vote.is_none() {
            self.hard_state.vote = Some(from);
            self.voted_at = Some(self.now);
            self.persist_hard_state();
        }
        // The candidate may soon be leader, so this node gives it time.
        let deadline = self.draw_decision_deadline();
        self.role.set_deadline(deadline);
        self.send_after_persist(from, Body::VoteReply(VoteReply { granted: true, asked }));
    }

    /// Internal, for traces. If this node refuses a request for a vote or a pre-vote that it has just received, returns
    /// the name of the most important reason.
    #[doc(hidden)]
    pub fn reason_to_refuse(&self, message: &Message) -> Option<&'static str> {
        let (Body::PreVote(request) | Body::Vote(request)) = &message.body else { return None };
        let is_pre_vote = matches!(message.body, Body::PreVote(_));
        let term = self.hard_state.term;
        let vote = self.hard_state.vote;
        let is_own_term = !is_pre_vote && message.term == term;
        let is_late = if is_pre_vote { message.term <= term } else { message.term < term };
        let has_voted = if is_pre_vote {
            self.awaits_other_winner(message.from)
        } else {
            is_own_term && vote.is_some_and(|it| it != message.from)
        };
        let has_leader = is_own_term && self.leader().is_some();
        let reasons = [
            ("newer_log", !self.is_up_to_date(request.last)),
            ("leads", matches!(self.role, Role::Leader(_))),
            ("has_leader", has_leader || self.hears_other_leader(message.from)),
            ("voted_for_itself", has_voted && vote == Some(self.id())),
            ("voted_for_other", has_voted),
            ("campaigns", is_own_term && matches!(self.role, Role::PreCandidate(_))),
            ("later_term", is_late),
            ("other_member", !self.is_meant_for_this_disk(request.yours)),
        ];
        reasons.into_iter().find(|(_, applies)| *applies).map(|(name, _)| name)
    }

    /// Whether a log that ends with `last` is as complete as this node's log (§5.4.1), and also
    /// reaches the entries that this node has acknowledged and then lost.
    fn is_up_to_date(&self, last: LogId) -> bool {
        self.log.last() <= last && self.lost_commit <= last.index
    }

    pub(crate) fn refuse_vote(&mut self, to: NodeId, asked: Term) {
        self.send_after_persist(to, Body::VoteReply(VoteReply { granted: false, asked }));
    }

    pub(crate) fn on_vote_reply(&mut self, from: NodeId, reply: &VoteReply) {
        let asked = self.hard_state.term;
        let Role::Candidate(campaign, _) = &mut self.role else { return };
        if reply.asked == asked {
            campaign.votes.insert(from, reply.granted);
            self.become_leader_if_elected();
        }
    }

    fn campaign_if_pre_vote_won(&mut self) {
        let Role::PreCandidate(campaign) = &self.role else { return };
        match quorum::tally(self.members.active(), &campaign.votes) {
            Tally::Won => self.campaign(false),
            // Too many nodes refused. The node waits for the leader that they hear, or for its next
            // timeout.
            Tally::Lost => self.lose_election(),
            Tally::Open => (),
        }
    }

    fn lose_election(&mut self) {
        self.follow(None);
        if self.leader_is_lost() {
            let deadline = self.draw_campaign_deadline();
            self.role.set_deadline(deadline);
        }
        self.announce_role();
    }

    /// Becomes leader once a quorum has voted for this node, and its own term and vote are durable.
    /// Without the second condition, a leader that crashes could campaign in the same term again,
    /// and two different entries could be committed at the same index.
    pub(crate) fn become_leader_if_elected(&mut self) {
        let Role::Candidate(campaign, vote_seq) = &self.role else { return };
        match quorum::tally(self.members.active(), &campaign.votes) {
            Tally::Won if self.disk.is_durable(*vote_seq) => {
                self.become_leader();
            }
            Tally::Lost => self.lose_election(),
            Tally::Won | Tally::Open => (),
        }
    }

    fn become_leader(&mut self) {
        let next = self.log.last().index.next();
        let mut members = self.members.active().members();
        members.remove(&self.config.id);
        let peers = members.into_iter().map(|id| (id, Peer::new(next, self.now, 0))).collect();
        self.role = Role::Leader(Leader {
            peers,
            tokens: VecDeque::new(),
            term_start_index: next,
            round: 0,
            quorum_until: self.now,
            heartbeat_due: self.now.after(self.config.heartbeat),
            reads: VecDeque::new(),
            change: None,
            removed_peers: BTreeSet::new(),
            transfer: None,
        });
        self.failed_leader = None;
        self.undecided = 0;
        self.note_successor(self.config.id);
        self.announce_role();
        let event =
            Event::LeaderChanged { leader: Some(self.config.id), term: self.hard_state.term };
        self.effects.events.push(event);
        // A leader can commit only entries of its own term by counting replicas (§5.4.2, Figure 8),
        // and reads must wait for such an entry (§8). So the leader appends an empty entry at once.
        self.append_own(Payload::Noop);
        self.advance_commit();
    }

    /// Draws the time at which this node gives up an election. A candidate needs its own vote on
    /// its disk, and then the other votes on the disks of the other nodes, which are probably about
    /// as fast. If they are slower, no node wins, and the next election gets more time. Otherwise,
    /// nodes with slow disks would depose each other's candidates for ever.
    fn draw_decision_deadline(&mut self) -> Instant {
        let timeout = self.config.election_timeout;
        let extra_timeouts = (1 << self.undecided.min(DOUBLINGS_MAX)) - 1;
        let backoff = timeout.saturating_mul(extra_timeouts);
        let slack = self.time_for_writes().max(backoff).max(self.time_for_distant_votes());
        self.draw_campaign_deadline().after(slack)
    }

    /// The time that the disk writes of an election take.
    fn time_for_writes(&self) -> Duration {
        let writes = self.disk.expected_latency(self.now).saturating_mul(SYNCS_PER_ELECTION);
        let timeouts_max = SLACK_TIMEOUTS_MAX << self.undecided.min(DOUBLINGS_MAX);
        writes.min(self.config.election_timeout.saturating_mul(timeouts_max))
    }

    /// Gives the election under way as much time as the disk needs. A node that has just started
    /// learns from its first write how long a write takes. Before that, it expected a fast disk.
    pub(crate) fn extend_election(&mut self) {
        let deadline = match &self.role {
            Role::Candidate(campaign, _) => campaign.deadline,
            Role::Follower(it) if it.leader.is_none() && self.hard_state.vote.is_some() => {
                it.deadline
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Leader(_) => return,
        };
        self.role.set_deadline(deadline.after(self.time_for_writes()));
    }

    fn vote_request(&self, to: NodeId, handed_over: bool) -> VoteRequest {
        let yours =
            self.members.active().member_id(to).map(|member| member.since).unwrap_or_default();
        VoteRequest { last: self.log.last(), since: self.own_since(), yours, handed_over }
    }

    fn new_campaign(&mut self) -> Campaign {
        Campaign { votes: self.own_vote(), deadline: self.draw_campaign_deadline() }
    }

    fn other_voters(&self) -> alloc::vec::Vec<NodeId> {
        let membership = self.members.active();
        let mut voters = membership.voters.clone();
        voters.extend(&membership.outgoing);
        voters.remove(&self.config.id);
        voters.into_iter().collect()
    }
}
