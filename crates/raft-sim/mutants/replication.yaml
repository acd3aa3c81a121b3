- name: a follower does not check the previous entry
  found_by:
    - simulation
    - script replication/conflicting_suffix_is_replaced
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: self.log.contains(prev)
      replace: 'true'

- name: a follower checks only the index of the previous entry
  found_by:
    - simulation
    - script replication/conflicting_suffix_is_replaced
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: self.log.contains(prev)
      replace: self.log.contains(prev) || prev.index <= self.log.last().index

- name: an old append truncates later entries
  found_by:
    - simulation
    - script replication/stale_append_does_not_truncate
    - explore --terms 2 --entries 1 --hints 0 --timeouts 2 --crashes 0 --append-entries 1
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: if let Some(first) = entries.first()
      replace: |
        if entries.is_empty() && end < self.log.last().index {
            self.truncate_from(end.next());
        }
        if let Some(first) = entries.first()

- name: conflicting entries are not truncated
  found_by:
    - simulation
    - script replication/conflicting_suffix_is_replaced
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: 'let is_in_log = |entry: &&Entry| self.log.contains(entry.id);'
      replace: 'let is_in_log = |entry: &&Entry| self.log.contains(entry.id) || self.log.get(entry.id.index).is_some();'

- name: any match counts as a match of the whole log
  found_by:
    - simulation
    - script replication/pipelined_appends
  places:
    - file: crates/raft-core/src/replication.rs
      find: if self.log.last().index < index {
      replace: |
        let index = self.log.last().index;
        if self.log.last().index < index {

- name: the match index of a follower decreases
  found_by:
    - simulation
    - script replication/match_index_never_decreases
  places:
    - file: crates/raft-core/src/progress.rs
      find: self.matched = self.matched.max(index);
      replace: self.matched = index;

- name: a reply of an earlier term counts
  found_by:
    - script replication/acknowledgement_from_a_stale_term
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 0 --audit
  places:
    - file: crates/raft-core/src/node.rs
      find: Body::PreVoteReply(reply) => self.on_pre_vote_reply(message, reply),
      replace: |
        Body::PreVoteReply(reply) => self.on_pre_vote_reply(message, reply),
        Body::AppendReply(reply) => {
            self.on_append_reply(message.from, reply);
        }

- name: a leader does not go back to a snapshot for a slow follower
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/replication.rs
      find: peer.probe(next);
      replace: peer.probe(next.max(base.next()));

- name: a leader ignores the rejection of a pipelined append
  found_by:
    - script replication/stale_rejection_is_ignored
  places:
    - file: crates/raft-core/src/replication.rs
      find: peer.matched < rejected.index && rejected.index < *next
      replace: 'false'

- name: lost appends are not sent again
  found_by:
    - simulation
    - script replication/lost_append_is_noticed_by_the_next_heartbeat
  places:
    - file: crates/raft-core/src/progress.rs
      find: 'let lost = |append: &Inflight| append.round < round && received < append.last;'
      replace: 'let lost = |_: &Inflight| false;'

- name: an append is acknowledged before it is durable
  found_by:
    - simulation
    - script replication/write_end_to_end
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/node.rs
      find: if self.effects.persist.is_none() && self.disk.is_idle() {
      replace: if self.effects.persist.is_none() && self.disk.is_idle() || matches!(message.body, Body::AppendReply(_)) {

- name: a leader counts its own entries before they are durable
  found_by:
    - simulation
    - script replication/leader_counts_only_durable_entries
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/replication.rs
      find: self.reached_by_quorum(self.disk.durable(), |peer| peer.matched)
      replace: self.reached_by_quorum(self.log.last().index, |peer| peer.matched)

- name: nodes acknowledge entries before they are synced
  found_by:
    - simulation
    - script replication/leader_counts_only_durable_entries
  places:
    - file: crates/raft-core/src/node.rs
      find: if self.effects.persist.is_none() && self.disk.is_idle() {
      replace: if self.effects.persist.is_none() && self.disk.is_idle() || matches!(message.body, Body::AppendReply(_)) {
    - file: crates/raft-core/src/replication.rs
      find: self.reached_by_quorum(self.disk.durable(), |peer| peer.matched)
      replace: self.reached_by_quorum(self.log.last().index, |peer| peer.matched)

- name: an entry of an earlier term is committed by counting
  found_by:
    - simulation
    - script replication/figure_8
    - explore --terms 2 --entries 1 --hints 0 --timeouts 2 --crashes 0 --append-entries 1
  places:
    - file: crates/raft-core/src/replication.rs
      find: if self.commit < quorum_index && self.log.term_at(quorum_index) == Some(self.hard_state.term) {
      replace: if self.commit < quorum_index {

- name: the commit index is taken from unsorted match indexes
  found_by:
    - simulation
    - script election/first_leader
  places:
    - file: crates/raft-core/src/quorum.rs
      find: values.sort_unstable();
      replace: ''

- name: a follower commits entries that may conflict
  found_by:
    - script replication/follower_commits_only_matching_entries
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: commit.min(received)
      replace: commit.min(self.log.last().index)

- name: a heartbeat commits entries that the follower may not have
  found_by:
    - simulation
    - script replication/idle_followers_learn_the_commit
  places:
    - file: crates/raft-core/src/replication.rs
      find: 'let commit = peer.matched.min(self.commit);'
      replace: 'let commit = self.commit;'

- name: a new leader appends no entry
  found_by:
    - simulation
    - script election/first_leader
  places:
    - file: crates/raft-core/src/election.rs
      find: self.append_as_leader(Payload::Noop);
      replace: ''

- name: a leader sends one chunk of a snapshot in each round trip
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/chunk_flow.rs
      find: offset < size && has_capacity;
      replace: offset < size && has_capacity && false;

- name: the ninth append waits for a second round trip
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/replication.rs
      find: self.config.inflight_messages_max <= inflight.len()
      replace: self.config.inflight_messages_max.min(8) <= inflight.len()

- name: a follower ignores a probe for an older snapshot
  found_by:
    - test raft-sim regressions::plans::leader_falls_back_to_an_older_snapshot
  places:
    - file: crates/raft-core/src/snapshot.rs
      find: '!data.is_empty() && follower.incoming'
      replace: follower.incoming
