# Bugs in commit delegation.

- name: a leader delegates entries that are not on its disk
  found_by:
    - simulation
    - script delegation/follower_commits_after_both_fsyncs
    - explore --terms 1 --timeouts 1 --hints 0 --delegations 1
  places:
    - file: crates/raft-core/src/delegation.rs
      find: let index = self.disk.durable();
      replace: let index = self.log.last().index;

- name: a follower commits delegated entries that are not on its disk
  found_by:
    - simulation
    - script delegation/follower_commits_after_both_fsyncs
    - explore --terms 1 --timeouts 1 --hints 0 --delegations 1
  places:
    - file: crates/raft-core/src/delegation.rs
      find: follower.delegated.min(self.disk.durable())
      replace: follower.delegated.min(self.log.last().index)

- name: a follower commits more than the leader has delegated
  found_by:
    - simulation
    - explore --terms 1 --timeouts 1 --hints 0 --delegations 1
  places:
    - file: crates/raft-core/src/delegation.rs
      find: follower.delegated = follower.delegated.max(index);
      replace: follower.delegated = crate::Index(u64::MAX);

- name: a follower commits a delegated entry of an earlier term
  found_by:
    - script delegation/entry_of_an_earlier_term_is_not_committed
    - explore --entries 0 --hints 0 --crashes 0 --append-entries 1 --delegations 1
  places:
    - file: crates/raft-core/src/delegation.rs
      find: '&& self.log.term_at(index) == Some(self.hard_state.term)'
      replace: ''

- name: a leader delegates to a node that forms no quorum with it
  found_by:
    - simulation
    - script delegation/leader_delegates_only_to_a_quorum
    - explore --with-leader --nodes 4 --terms 1 --timeouts 0 --crashes 0 --delegations 1
  places:
    - file: crates/raft-core/src/delegation.rs
      find: is_config_committed && self.forms_quorum_with(peer)
      replace: is_config_committed

- name: a leader delegates during a membership change
  found_by:
    - script delegation/nothing_is_delegated_during_a_membership_change
  places:
    - file: crates/raft-core/src/delegation.rs
      find: self.members.since().index <= self.commit
      replace: 'true'

- name: a wiped disk accepts a delegation
  found_by:
    - script delegation/wiped_disk_ignores_a_delegation
  places:
    - file: crates/raft-core/src/delegation.rs
      find: recipient != self.config.incarnation
      replace: 'false'

- name: an extension from an earlier term is accepted
  found_by:
    - script delegation/delegation_of_an_earlier_term_is_ignored
  places:
    - file: crates/raft-core/src/extension.rs
      find: extension.term == self.hard_state.term
      replace: extension.term <= self.hard_state.term

- name: a read does not wait for delegated entries
  found_by:
    - simulation
    - script delegation/leader_read_waits_for_delegated_entries
    - explore --with-leader --terms 1 --timeouts 0 --crashes 0 --reads 1 --delegations 1
  places:
    - file: crates/raft-core/src/role.rs
      find: self.term_start_index.max(self.delegated)
      replace: self.term_start_index

- name: an immediate ReadIndex response ignores delegated entries
  found_by:
    - simulation
    - script delegation/follower_read_waits_for_delegated_entries
    - explore --with-leader --terms 1 --timeouts 0 --crashes 0 --reads 1 --delegations 1
  places:
    - file: crates/raft-core/src/read.rs
      find: if leader.delegated <= self.commit {
      replace: if true {

- name: a delegated read index is the leader's commit index
  found_by:
    - simulation
    - script delegation/follower_read_waits_for_delegated_entries
  places:
    - file: crates/raft-core/src/delegation.rs
      find: 'index: leader.delegated,'
      replace: 'index: self.commit,'

- name: a follower without extensions gets no response to ReadIndex
  found_by:
    - script delegation/follower_without_extensions_gets_a_response
  places:
    - file: crates/raft-core/src/read.rs
      find: self.delegate_read(from, id);
      replace: return self.delegate_read(from, id);

- name: a read is released before its delegated index is committed
  found_by:
    - simulation
    - script delegation/uncommitted_read_index_is_rejected_with_its_leader
  places:
    - file: crates/raft-core/src/read.rs
      find: asked.index.is_some_and(|wanted| wanted <= index)
      replace: asked.index.is_some()

- name: a delegation releases the reads of later requests
  found_by:
    - script delegation/delegated_index_releases_only_earlier_reads
  places:
    - file: crates/raft-core/src/read.rs
      find: .take_while(|asked| asked.number <= id.number)
      replace: ''

- name: a delegation releases the reads of a later process
  found_by:
    - script delegation/delegated_index_from_before_a_restart_is_ignored
  places:
    - file: crates/raft-core/src/read.rs
      find: if self.is_own_request(id) && let
      replace: if let

- name: a follower with a forwarded write does not subscribe
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/subscriptions.rs
      find: self.replica.has_forwarded_writes() ||
      replace: ''

- name: a subscription never expires
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/subscriptions.rs
      find: is_leader && now < subscriber.expires_at
      replace: is_leader

- name: a forwarded write gets the result of another client's write
  found_by:
    - test raft-replica driver::only_the_owner_of_a_session_gets_a_forwarded_result
  places:
    - file: crates/raft-replica/src/replica/forwarded.rs
      find: sessions.is_usable_by(header.id, client)
      replace: 'true'

- name: a forwarded write gets the rejection of another client's write
  found_by:
    - test raft-replica driver::only_the_owner_of_a_session_gets_a_forwarded_result
  places:
    - file: crates/raft-replica/src/replica/forwarded.rs
      find: '&& let Outcome::Applied { .. } = outcome'
      replace: ''

- name: a follower acknowledges a permission change before its leader applies it
  found_by:
    - test raft-replica driver::only_the_leader_acknowledges_a_permission_change
  places:
    - file: crates/raft-replica/src/replica/forwarded.rs
      find: '&& !S::changes_permissions(command)'
      replace: ''

- name: a read waits for delegated entries that no follower can write
  found_by:
    - simulation
    - script delegation/read_does_not_wait_for_full_disks
  places:
    - file: crates/raft-core/src/read.rs
      find: '|| read.round <= covered'
      replace: '|| u64::MAX == covered'

- name: a restarted follower's response shows how far its log is durable
  found_by:
    - script delegation/restarted_follower_may_have_committed
  places:
    - file: crates/raft-core/src/delegation.rs
      find: reply.matched < reply.received
      replace: reply.matched <= reply.received

- name: a follower's disk backlog releases later reads
  found_by:
    - script delegation/earlier_backlog_does_not_release_a_read
  places:
    - file: crates/raft-core/src/read.rs
      find: '|| read.round <= covered'
      replace: '|| covered != 0'

- name: a leader delegates although the other follower cannot write
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/subscriptions.rs
      find: '|| !self.replica.node().has_healthy_voters()'
      replace: ''

- name: a leader checks the quota before it has applied a delegated deletion
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/subscriptions.rs
      find: writes.iter().filter_map(Write::command).any(may_exceed_quota)
      replace: writes.iter().filter_map(Write::command).take(0).any(may_exceed_quota)
