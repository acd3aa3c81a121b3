# Mutants of the serving state.

- name: a lagging node claims to serve
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/health.rs
      find: 'threshold <= self.lag.get()'
      replace: 'threshold <= self.lag.get() / 1000'

- name: a node is cut off during a short election
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/health.rs
      find: 'since.after(LEADERLESS_TIMEOUTS * config.election_timeout)'
      replace: 'since.after(LEADERLESS_TIMEOUTS * config.heartbeat)'

- name: a lagging read replica turns its clients away
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/serving.rs
      find: 'is_read_replica: !node.membership().is_voter(node.id()),'
      replace: 'is_read_replica: false,'

- name: a node turns its clients away just before it recovers
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/serving.rs
      find: 'is_outdone_for(RECOVERY_TIME)'
      replace: 'is_outdone_for(RECOVERY_TIME * 0)'

- name: a node sends its clients to members that cannot commit
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/serving.rs
      find: '(!must_write || node.is_quorum'
      replace: '(!must_write || true || node.is_quorum'

- name: a removed node keeps its clients
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/serving.rs
      find: 'State::Removed => Self::TurnAway,'
      replace: 'State::Removed => Self::Accept,'

- name: a starting node attracts clients
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/serving.rs
      find: 'State::Starting | State::Joining => Self::Deflect,'
      replace: 'State::Starting | State::Joining => Self::Accept,'

- name: a node that turns clients away serves stale reads
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: 'self.serving.clients == ClientPolicy::TurnAway'
      replace: 'self.serving.clients > ClientPolicy::TurnAway'
