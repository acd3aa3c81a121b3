- name: a leader answers reads without contacting a majority
  found_by:
    - simulation
    - script read/deposed_leader_does_not_serve_reads
  places:
    - file: crates/raft-core/src/read.rs
      find: let confirmed = self.confirmed_round();
      replace: let confirmed = u64::MAX;

- name: a read joins a heartbeat round that has begun
  found_by:
    - simulation
    - script read/read_does_not_join_an_inflight_round
  places:
    - file: crates/raft-core/src/read.rs
      find: let round = leader.round.saturating_add(1);
      replace: let round = leader.round;
    - file: crates/raft-core/src/read.rs
      find: 'commit_min: leader.read_commit_min() });'
      replace: |
        commit_min: leader.read_commit_min() });
        self.release_reads();

- name: a read does not wait until earlier writes are applied
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/pending_reads.rs
      find: self.ready.pop_front_if(|(index, _)| *index <= applied)
      replace: self.ready.pop_front()

- name: a new leader answers reads before its first commit
  found_by:
    - simulation
    - script read/new_leader_reads_only_after_its_own_commit
  places:
    - file: crates/raft-core/src/role.rs
      find: self.term_start_index.max(self.delegated)
      replace: self.delegated

- name: a follower answers reads without asking the leader
  found_by:
    - simulation
    - script read/follower_requests_the_read_index
  places:
    - file: crates/raft-core/src/read.rs
      find: Role::Follower(follower) if follower.leader.is_some() => follower.reads.push(token),
      replace: |
        Role::Follower(_) => {
            self.effects.reads.push(ReadReady { token, index: self.commit });
        }
        Role::Follower(follower) if follower.leader.is_some() => follower.reads.push(token),

- name: an answer releases the reads of later requests
  found_by:
    - script read/late_response_releases_only_earlier_reads
  places:
    - file: crates/raft-core/src/read.rs
      find: follower.asked.pop_front_if(|asked| asked.number <= id.number)
      replace: follower.asked.pop_front()

- name: a follower ignores the answer to a request that it has repeated
  found_by:
    - simulation
    - script read/lost_read_index_is_retried
  places:
    - file: crates/raft-core/src/read.rs
      find: id.number <= self.questions
      replace: id.number == self.questions

- name: a read waits for the answers to the round under way
  found_by:
    - simulation
    - script read/read_does_not_join_an_inflight_round
  places:
    - file: crates/raft-core/src/read.rs
      find: leader.heartbeat_due.min(self.now.after(batch_delay))
      replace: leader.heartbeat_due.max(self.now.after(batch_delay))

- name: the answer to a read commits entries of another leader
  found_by:
    - script read/response_commits_only_received_entries
  places:
    - file: crates/raft-core/src/read.rs
      find: index.min(follower.received)
      replace: index.min(self.log.last().index)

- name: a leader responds to ReadIndex at once without a quorum
  found_by:
    - script read/request_without_a_quorum_needs_a_round
    - script read/request_of_a_learner_needs_a_round
  places:
    - file: crates/raft-core/src/read.rs
      find: self.forms_quorum_with(from) &&
      replace: ''

- name: two nodes are a quorum with one half of a joint configuration
  found_by:
    - script read/request_needs_both_joint_majorities
  places:
    - file: crates/raft-core/src/node/view.rs
      find: self.is_quorum(|id| id == self.config.id || (id == peer && counts))
      replace: |
        let mut half = self.members.active().clone();
        if !half.outgoing.is_empty() {
            half.voters = core::mem::take(&mut half.outgoing);
        }
        crate::quorum::reached(&half, |id| id == self.config.id || (id == peer && counts))

- name: a new leader responds to ReadIndex before its first commit
  found_by:
    - simulation
    - script read/request_waits_for_the_first_commit
  places:
    - file: crates/raft-core/src/read.rs
      find: '&& leader.term_start_index <= self.commit {'
      replace: '{'

- name: a ReadIndex request confirms the reads of other nodes
  found_by:
    - script read/request_confirms_only_its_own_reads
    - explore --with-leader --timeouts 1 --entries 0 --crashes 0 --reads 2
  places:
    - file: crates/raft-core/src/read.rs
      find: 'self.send(from, Body::ReadIndexReply { id, index: self.commit });'
      replace: |
        self.send(from, Body::ReadIndexReply { id, index: self.commit });
        if let Role::Leader(leader) = &mut self.role
            && let Some(peer) = leader.peers.get_mut(from)
        {
            peer.acked_round = leader.round;
        }
        self.release_reads();

- name: a ReadIndex request from any incarnation counts
  found_by:
    - script read/request_of_another_incarnation_is_dropped
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: if self.verified_senders.0.contains(&(message.from, message.incarnation)) {
      replace: if matches!(message.body, Body::ReadIndex(_)) || self.verified_senders.0.contains(&(message.from, message.incarnation)) {
