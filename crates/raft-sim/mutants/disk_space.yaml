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

- name: the quota ignores the size of the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/memory.rs
      find: limits.quota.min(limits.disk.snapshot_bytes_max())
      replace: limits.quota

- name: the log ignores the size of the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: self.memory.disk.log_bytes_max()
      replace: self.memory.disk.log_bytes_max().saturating_mul(1 << 20)

- name: the saved history ignores the size of the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: disk.snapshot_bytes_max().saturating_sub(state)
      replace: disk.snapshot_bytes_max().saturating_mul(1 << 20)
