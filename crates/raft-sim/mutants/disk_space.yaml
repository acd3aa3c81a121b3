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
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: limits.quota.min(disk.quota())
      replace: limits.quota

- name: a leader ignores the size of its followers' disks
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: smallest.min(*disk)
      replace: smallest.max(*disk)

- name: the log ignores the size of the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: let on_disk = self.memory.disk.log_bytes_max();
      replace: let on_disk = u64::MAX;
