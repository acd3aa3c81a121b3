# Full, stalled and small disks.

- name: a node with a full disk keeps its clients
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/health.rs
      find: self.space == Space::Out
      replace: 'false'

- name: a node with a stalled disk keeps its clients
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/health.rs
      find: threshold <= disk_wait
      replace: Duration::MAX == disk_wait

- name: a node takes clients again as soon as its disk works
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/health.rs
      find: at.after(RECOVERY_TIME) <= now
      replace: '*at <= now'
