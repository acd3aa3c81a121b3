- name: a vote in doubt counts in a mere majority
  found_by:
    - simulation
    - explore --with-leader --crashes 0 --hints 0 --timeouts 1 --reverts 1
  places:
    - file: crates/raft-core/src/doubt.rs
      find: '*ballot == Ballot::Granted'
      replace: '*ballot != Ballot::Rejected'

- name: a candidate in doubt wins without unanimity
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/doubt.rs
      find: if self.hard_state.in_doubt { return VoteResult::Lost;
      replace: if false { return VoteResult::Lost;

- name: an acknowledgement in doubt counts for a commit
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/replication.rs
      find: let quorum_index = self.reached_by_quorum(self.disk.durable(), |peer| peer.matched);
      replace: |
        let quorum_index = crate::quorum::reached(self.members.active(), |id| {
            let matched = leader.peers.get(id).map_or(Index(0), |peer| peer.matched);
            if id == self.config.id { self.disk.durable() } else { matched }
        });

- name: an acknowledgement in doubt counts for a read
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/read.rs
      find: self.reached_by_quorum(leader.round, |peer| peer.acked_round)
      replace: |
        crate::quorum::reached(self.members.active(), |id| {
            let acked = leader.peers.get(id).map_or(0, |peer| peer.acked_round);
            if id == self.config.id { leader.round } else { acked }
        })

- name: a doubt is cleared without a committed no-op
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/doubt.rs
      find: doubt.is_reported && self.counts(commit)
      replace: doubt.is_reported

- name: a doubt ends before the log has caught up
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/doubt.rs
      find: self.doubt() == Some(clearance.doubt) && clearance.index <= received
      replace: self.doubt() == Some(clearance.doubt)

- name: a doubt is not persisted
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/open.rs
      find: if !is_new {
      replace: if false {

- name: a doubt ends without recording a vote
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/doubt.rs
      find: self.hard_state.vote = Some(leader);
      replace: ''

- name: an empty initial member is not in doubt
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/open.rs
      find: (options.is_copy || is_empty_member)
      replace: options.is_copy

- name: a member is readmitted while its former process is alive
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/readmission.rs
      find: self.replacements.remove(&from);
      replace: ''

- name: a readmitted voter stays a learner
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/readmission.rs
      find: set_wants_vote(&mut target, id, true, env);
      replace: ''

- name: a unanimous election waits for no other node
  found_by:
    - simulation
    - script doubt/learner_with_newer_log_takes_over
  places:
    - file: crates/raft-core/src/election.rs
      find: self.tally_pre_votes(&campaign.votes)
      replace: self.tally(&campaign.votes)

- name: a consulted node's rejection counts as consent
  found_by:
    - simulation
    - script doubt/learner_with_newer_log_takes_over
  places:
    - file: crates/raft-core/src/doubt.rs
      find: Some(Ballot::Rejected) => VoteResult::Lost,
      replace: Some(Ballot::Rejected) => VoteResult::Won,

- name: a compacted entry matches any entry of the leader
  found_by:
    - script doubt/leader_lacks_compacted_entries
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: id.index < base.index && base.term < id.term
      replace: id.index < base.index && false

- name: a follower accepts a read index below its commit index
  found_by:
    - script doubt/leader_repeats_a_term_with_fewer_entries
  places:
    - file: crates/raft-core/src/read.rs
      find: asked.number <= id.number && index < asked.commit
      replace: asked.number <= id.number && index < asked.commit && false

- name: a future voter is ready
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/node/view.rs
      find: is_entering || (is_learner && is_future_voter(&membership.contact(id)))
      replace: is_entering

- name: a new voter is ready in the joint configuration
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/node/view.rs
      find: is_entering || (is_learner && is_future_voter(&membership.contact(id)))
      replace: is_learner && is_future_voter(&membership.contact(id))

- name: a restarted member serves before its state is verified
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/checks.rs
      find: Checks::new(if is_trusted { Standing::Trusted } else { Standing::Unverified(None) })
      replace: Checks::new(Standing::Trusted)

- name: a minority decides a divergence
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/check.rs
      find: if !node.is_quorum(|id| agrees_with(own, id) != Some(false)) {
      replace: if true {

- name: a contradiction is ignored
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica.rs
      find: self.halt_on_contradiction(&events);
      replace: ''

- name: a heartbeat without a term commits an unverified entry
  found_by:
    - script doubt/heartbeat_for_a_compacted_entry
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: let is_verified = heartbeat.commit_term.is_some()
      replace: let is_verified = true

- name: a new disk gets entries before its readmission is committed
  found_by:
    - script doubt/replaced_disk_stays_empty_until_readmitted
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: let committed = self.members.at(self.commit).member_id(id);
      replace: let committed = active.member_id(id);

- name: a restored voter ignores the term of a learner that it does not know
  found_by:
    - script doubt/unknown_learner_is_in_a_later_term
  places:
    - file: crates/raft-core/src/doubt.rs
      find: is_pre_candidate && message.term <= self.credible_term_max()
      replace: is_pre_candidate && message.term == Term(0)

- name: a learner offers its log only to a candidate that knows it
  found_by:
    - script doubt/learner_was_a_voter_on_another_disk
  places:
    - file: crates/raft-core/src/election.rs
      find: is_eligible && !log_ok
      replace: is_eligible && !log_ok && self.matches_incarnation(request.yours)

- name: a consulted node must have the expected membership entry
  found_by:
    - test raft-sim regressions::plans::consulted_node_is_no_longer_a_member
  places:
    - file: crates/raft-core/src/election.rs
      find: vote_request.yours = LogId::new(self.next_term(), Index(0));
      replace: vote_request.yours = vote_request.yours.min(LogId::new(self.next_term(), Index(0)));

- name: a follower ignores a check that it has passed
  found_by:
    - test raft-replica check::a_check_below_the_commit_index_makes_a_follower_ask_for_a_read_index
  places:
    - file: crates/raft-replica/src/replica/checks.rs
      find: if index < self.node.commit_index() {
      replace: if false {

- name: empty nodes are a cluster
  found_by:
    - test raft-sdk identity::tests::empty_nodes_are_no_cluster
  places:
    - file: crates/raft-sdk/src/identity.rs
      find: node.has_cluster() && !node.is_empty
      replace: node.has_cluster()

- name: a copy that reuses the inodes goes undetected
  found_by:
    - test raft-admin start::origin::tests::handles_replace_missing_creation_times
  places:
    - file: crates/raft-admin/src/start/origin.rs
      find: differs("origin_handle") || differs("wal_handle")
      replace: 'false'

- name: a restore adds a constant to the revision
  found_by:
    - test raft-replica revision_bump::tests::later_restore_starts_above_an_earlier_one_whatever_the_backup
  places:
    - file: crates/raft-replica/src/revision_bump.rs
      find: .map_or(FIXED_BUMP, |ticks| ticks - revision)
      replace: .map_or(FIXED_BUMP, |_| FIXED_BUMP)

- name: a restarted member forgets what is committed
  found_by:
    - test raft-replica check::a_restarted_replica_halts_before_it_truncates_a_committed_entry
  places:
    - file: crates/raft-replica/src/replica/checks.rs
      find: self.node.id_at(id.index) == Some(id)
      replace: self.node.id_at(id.index).is_none()
