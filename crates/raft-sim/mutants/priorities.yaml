- name: a leader never makes way for a higher priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/transfer.rs
      find: self.make_way_if_outranked();
      replace: ''

- name: a leader makes way for an equal priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: self.config.priority < voter.announcement.priority
      replace: self.config.priority <= voter.announcement.priority
    - file: crates/raft-core/src/priority.rs
      find: '&& self.config.priority < priority'
      replace: '&& self.config.priority <= priority'

- name: a leader makes way before the higher priority has settled
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: voter.settle_time() <= self.now.since(since)
      replace: voter.penalty <= self.now.since(since)

- name: an outage does not restart the settle time of a higher priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: is_healthy.then(|| peer.healthy_since.unwrap_or(self.now));
      replace: peer.healthy_since.or(is_healthy.then_some(self.now));

- name: a leader makes way for a higher priority with a stalled disk
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: self.check_target(id, peer).is_ok()
      replace: peer.is_alive(self.now, self.config.election_timeout)

- name: reads postpone the handover to a higher priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/node.rs
      find: leader.review_due <= now;
      replace: false;

- name: a crash loop earns a higher priority no penalty
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: voter.record_end(lasted, lasted.saturating_add(SETTLE_TIME));
      replace: let _ = lasted;

- name: lost terms earn a higher priority no penalty
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: voter.record_end(lasted, voter.penalty.max(SETTLE_TIME));
      replace: ''

- name: the first failure earns a higher priority a penalty
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/priority.rs
      find: '} else if self.is_suspect {'
      replace: '} else {'

- name: campaigns ignore the priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/failover.rs
      find: (Reverse(self.priority_of(id)), id)
      replace: (Reverse(0), id)

- name: a voter rejects a candidate below the highest priority
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/election.rs
      find: '&& !self.has_pending_vote_for_other(from);'
      replace: '&& !self.has_pending_vote_for_other(from) && self.other_voters().iter().all(|id| self.priority_of(*id) <= self.priority_of(from));'

- name: a graceful handover ignores the priority
  found_by:
    - test raft-core priority::graceful_handover_picks_the_next_priority
  places:
    - file: crates/raft-core/src/transfer.rs
      find: self.priority_of(*id), distance,
      replace: '*id == self.config.id, distance,'

- name: a handover among equal priorities ignores the distance
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/transfer.rs
      find: peer.round_trip.distance()
      replace: '0'

- name: a handover to a higher priority interrupts a membership change
  found_by:
    - test raft-core priority::handover_waits_for_a_membership_change
  places:
    - file: crates/raft-core/src/priority.rs
      find: leader.change.is_some() ||
      replace: ''

- name: a bootstrap waits for an initial learner
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/doubt.rs
      find: let everyone = membership.voters.iter().chain(&membership.outgoing);
      replace: let learners = membership.learners.iter().filter(|_| self.is_bootstrapping()); let everyone = membership.voters.iter().chain(&membership.outgoing).chain(learners);

- name: a commit waits for an initial learner
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/replication.rs
      find: if self.commit < quorum_index
      replace: if self.commit < quorum_index && leader.peers.iter().all(|(id, peer)| self.members.active().is_voter(id) || quorum_index <= peer.matched)

- name: a leader makes way for the priority of a former process
  found_by:
    - test raft-core priority::withdrawn_priority_attracts_no_leadership
  places:
    - file: crates/raft-core/src/priority.rs
      find: has_settled && since <= voter.heard_at
      replace: has_settled

- name: a leader makes way for a voter that cannot reach a member
  found_by:
    - test raft-core priority::handover_waits_until_the_target_reaches_every_member_that_the_leader_reaches
  places:
    - file: crates/raft-core/src/priority.rs
      find: let reaches_all = self.unreached_by(id).is_empty();
      replace: let reaches_all = true;

- name: a stopping leader chooses a voter that cannot reach a member
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/transfer.rs
      find: '(self.unreached_by(*id).is_empty(), '
      replace: '(true, '
