//! The follower side of replication: handles AppendEntries and heartbeats, and overwrites entries
//! that conflict with the leader's log. See the [parent module](super) for the invariants.

use crate::effects::{DropReason, Event};
use crate::entries::Entries;
use crate::message::{Append, AppendReply, Body, Heartbeat, NO_ROUND};
use crate::node::Node;
use crate::role::Role;
use crate::types::{Entry, Index, LogId, NodeId};

impl Node {
    pub(crate) fn on_append(&mut self, from: NodeId, append: Append) {
        if !self.check_incarnations(from, &append.met) || !self.accept_leader(from) {
            return;
        }
        if self.is_replacement(&append.met) {
            self.drop_message(from, DropReason::Forgotten);
            return;
        }
        let Append { prev, entries, commit, met, clearance } = append;
        if !is_valid_sequence(prev, &entries, self.hard_state.term) {
            self.drop_message(from, DropReason::Malformed);
            return;
        }
        let Some(new) = self.truncate_conflict(from, prev, entries) else { return };
        let last_match = new.end;
        if !new.entries.is_empty() {
            self.append_batch(new.entries);
            self.merge_incarnations(&met);
        }
        let received = self.record_received(last_match);
        self.commit = self.commit.max(commit.min(received));
        if let Some(clearance) = clearance {
            self.on_clearance(from, clearance, received);
        }
        self.send_after_persist(from, Body::AppendReply(AppendReply::Matched { index: received }));
    }

    /// Finds the new entries in an append, and truncates any that conflict with them. Returns
    /// `None` if the append is rejected or dropped.
    fn truncate_conflict(
        &mut self,
        from: NodeId,
        prev: LogId,
        mut entries: Entries,
    ) -> Option<NewEntries> {
        if prev == self.log.last() {
            let end = entries.last().map_or(prev.index, |entry| entry.id.index);
            return Some(NewEntries { entries, end }); // Fast path.
        }

        // Committed entries match every later leader's log (Leader Completeness, §5.4.3), so they
        // need not be compared, and may already be compacted. But the append must not contradict
        // those still in memory.
        if prev.index < self.commit {
            let committed = entries.iter().filter(|entry| entry.id.index <= self.commit).count();
            let committed_part = entries.part(0..committed);
            let mut ids = committed_part.iter().map(|entry| entry.id).chain([prev]);
            if ids.any(|id| self.has_other_entry(id)) {
                self.drop_message(from, DropReason::Contradiction);
                return None;
            }
            entries = entries.part(committed..usize::MAX);
            if entries.is_empty() {
                let end = Index(prev.index.0.saturating_add(u64::try_from(committed).unwrap_or(0)));
                return Some(NewEntries { entries, end });
            }
        } else if !self.has_prev_entry(prev) {
            self.reject_append(from, prev);
            return None;
        }

        let end = entries.last().map_or(prev.index, |entry| entry.id.index);
        // Keep matching entries and everything after them, because the append may be stale. Only a
        // conflict truncates the log.
        let is_in_log = |entry: &&Entry| self.log.contains(entry.id);
        let matching = entries.iter().take_while(is_in_log).count();
        if matching > 0 {
            entries = entries.part(matching..usize::MAX);
        }
        if let Some(first) = entries.first()
            && first.id.index <= self.log.last().index
        {
            // A leader's log is append-only (§5.3), so it cannot overwrite entries that it has
            // already sent in this term. No leader can overwrite committed entries.
            if first.id.index <= self.commit.max(self.received()) {
                self.drop_message(from, DropReason::Contradiction);
                return None;
            }
            self.truncate_from(first.id.index);
        }
        Some(NewEntries { entries, end })
    }

    /// Whether the log has a different entry at the index of `id`. Terms never decrease, so no
    /// compacted entry has a later one than the base.
    fn has_other_entry(&self, id: LogId) -> bool {
        let base = self.log.base();
        (id.index < base.index && base.term < id.term)
            || self.log.term_at(id.index).is_some_and(|term| term != id.term)
    }

    /// The AppendEntries consistency check (§5.3).
    fn has_prev_entry(&self, prev: LogId) -> bool {
        self.log.contains(prev)
    }

    fn reject_append(&mut self, to: NodeId, rejected: LogId) {
        let hint = self.log.find_conflict_by_term(rejected.term, rejected.index.prev());
        // If all entries in memory have a later term, the hint is the base of the log. The base is
        // committed, so it matches the leader's log.
        let hint = hint.unwrap_or_else(|| self.log.base());
        let reply = Body::AppendReply(AppendReply::Conflict { rejected, hint });
        // The rejection depends only on the term. If that is durable, the leader can be told
        // immediately which entries are missing.
        if self.disk.term() == self.hard_state.term {
            self.send(to, reply);
        } else {
            self.send_after_persist(to, reply);
        }
    }

    pub(crate) fn on_heartbeat(&mut self, from: NodeId, heartbeat: &Heartbeat) {
        if !self.check_incarnations(from, &heartbeat.met) || !self.accept_leader(from) {
            return;
        }
        self.announce_priority();
        let expected = heartbeat.commit_term.map(|term| LogId::new(term, heartbeat.commit));
        let differs = expected.is_some_and(|id| self.has_other_entry(id));
        if differs && heartbeat.commit <= self.commit {
            self.drop_message(from, DropReason::Contradiction);
            return;
        }
        if differs || self.log.last().index < heartbeat.commit {
            self.report_lost_entries(from, heartbeat);
            return;
        }
        let received = self.record_received(self.verified_commit(heartbeat));
        self.commit = self.commit.max(received.min(heartbeat.commit));
        if let Some(clearance) = heartbeat.clearance {
            self.on_clearance(from, clearance, received);
        }
        let matched = received.min(self.disk.durable());
        let reply = self.heartbeat_reply(heartbeat.round, received, matched);
        self.retry_read_index(from);
        // The reply does not wait for the disk, because the entries up to `matched` are already
        // durable. It also implies that this node has not moved past the term, which holds even if
        // the term is lost in a crash.
        self.send(from, Body::HeartbeatReply(reply));
    }

    /// The heartbeat's commit index if the logs are known to match up to it, and otherwise 0. This
    /// member has acknowledged that index, but a reverted disk can hold an overwritten entry there.
    /// A leader that has compacted the entry cannot name its term.
    fn verified_commit(&self, heartbeat: &Heartbeat) -> Index {
        let is_verified = heartbeat.commit_term.is_some()
            || heartbeat.commit <= self.commit
            || self.log.term_at(heartbeat.commit) == Some(self.hard_state.term);
        if is_verified { heartbeat.commit } else { Index(0) }
    }

    /// Responds to a leader that expects an entry which this member once held durably. The response
    /// confirms nothing. It makes the leader check this node's incarnation, and then send the
    /// entries again.
    fn report_lost_entries(&mut self, leader: NodeId, heartbeat: &Heartbeat) {
        // A replacement disk has made no promises, and will become a new member.
        if !self.is_replacement(&heartbeat.met) {
            self.enter_doubt();
        }
        let none = Index(0);
        let reply = self.heartbeat_reply(NO_ROUND, none, none);
        self.send_after_persist(leader, Body::HeartbeatReply(reply));
        self.drop_message(leader, DropReason::Forgotten);
    }

    /// Accepts the sender as the leader of this term. Returns false if it cannot be the leader.
    pub(crate) fn accept_leader(&mut self, from: NodeId) -> bool {
        let now = self.now;
        let deadline = self.random_follower_deadline(from);
        match &mut self.role {
            Role::Follower(follower) if follower.leader == Some(from) => {
                follower.heard = now;
                follower.deadline = deadline;
            }
            Role::Leader(_) => {
                self.drop_message(from, DropReason::Contradiction);
                return false;
            }
            Role::Follower(follower) if follower.leader.is_some() => {
                self.drop_message(from, DropReason::Contradiction);
                return false;
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                let was_follower = matches!(self.role, Role::Follower(_));
                self.follow(Some(from));
                self.complete_transfer(from);
                if !was_follower {
                    self.emit_role_change();
                }
                self.record_leader(from);
                let event = Event::LeaderChanged { leader: Some(from), term: self.hard_state.term };
                self.effects.events.push(event);
            }
        }
        // The leader is alive, and considers this node a member.
        self.failed_leader = None;
        self.undecided = 0;
        self.removed = None;
        true
    }

    /// The last index up to which the log is known to match the leader's log.
    fn received(&self) -> Index {
        match &self.role {
            Role::Follower(follower) => follower.received,
            Role::PreCandidate(_) | Role::Candidate(..) | Role::Leader(_) => Index(0),
        }
    }

    /// Records that the log matches the leader's up to `index`. Returns the highest index known to
    /// match.
    pub(crate) fn record_received(&mut self, index: Index) -> Index {
        let Role::Follower(follower) = &mut self.role else { return Index(0) };
        follower.received = follower.received.max(index);
        follower.received
    }

    fn truncate_from(&mut self, index: Index) {
        self.log.truncate_from(index);
        self.disk.clamp(index.prev());
        for batch in &mut self.entries_to_persist {
            *batch = batch.upto(index.prev());
        }
        let persist = self.next_persist();
        persist.truncate_from = Some(persist.truncate_from.map_or(index, |from| from.min(index)));
        self.effects.events.push(Event::Truncated { from: index });
        if self.members.truncate_from(index) {
            self.verified_senders = self.compute_verified_senders();
            let membership = self.members.active().clone();
            self.effects.events.push(Event::MembershipChanged { membership });
        }
    }
}

/// The result of comparing an append with the log.
struct NewEntries {
    /// The entries that the log does not contain yet.
    entries: Entries,
    /// With these entries, the log matches the leader's log up to this index.
    end: Index,
}

/// Whether the entries follow `prev` without a gap, and their terms neither decrease nor exceed the
/// leader's term.
fn is_valid_sequence(prev: LogId, entries: &[Entry], term: crate::types::Term) -> bool {
    let mut last = prev;
    for entry in entries {
        if entry.id.index != last.index.next() || entry.id.term < last.term {
            return false;
        }
        last = entry.id;
    }
    last.term <= term && last.index.0 < u64::MAX
}
