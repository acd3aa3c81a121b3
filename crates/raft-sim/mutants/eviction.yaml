# Bugs in the eviction of log entries from memory.

- name: entries are evicted although a member lacks them
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/eviction.rs
      find: map(|(_, peer)| peer.matched);
      replace: map(|(_, peer)| self.commit);

- name: a follower evicts entries before it applies them
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/eviction.rs
      find: index.min(self.applied).min(self.disk.durable())
      replace: index.min(self.disk.durable())

- name: no snapshot is built for a peer that needs evicted entries
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/snapshots.rs
      find: self.backups.need_snapshot() || self.node.peer_needs_new_snapshot()
      replace: self.backups.need_snapshot()
