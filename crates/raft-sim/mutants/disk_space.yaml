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
      find: limits.quota.min(cluster.quota())
      replace: limits.quota

- name: a leader ignores the size of its followers' disks
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: self.disk_sizes.followers.insert(extension.from, report);
      replace: let _ = report;

- name: the quota ignores other files on the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: sizes.chain(self.available_to_quorum())
      replace: sizes

- name: other files on one disk lower the whole cluster's quota
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: node.is_quorum(|id| has(id, space))).max()
      replace: node.is_quorum(|id| has(id, space))).min()

- name: the quota relies on the disk of a dead voter
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: self.replica.node().is_alive(id)
      replace: self.replica.node().membership().contains(id)

- name: a node is promoted although its disk is too small
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: report.disk.size.quota() < self.replica.state_bytes()
      replace: report.disk.size.quota() == 0

- name: a leader fills the disks of its followers with overwrites
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/space.rs
      find: self.space.is_quorum_short || self.rejects_for_disk_full()
      replace: self.rejects_for_disk_full()

- name: a leader without space for a snapshot rejects deletions
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/space.rs
      find: self.space.is_low && self.rejects_for_disk_full()
      replace: self.rejects_for_disk_full()

- name: deletions wait for a snapshot that does not fit
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: None if self.failed_snapshots.any() => self.log_memory_budget(),
      replace: ''

- name: the saved history ignores the size of the disk
  found_by:
    - test raft-replica driver::the_saved_history_fits_on_the_disk
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: history_saved.min(snapshot_bytes_max.saturating_sub(state))
      replace: history_saved.max(snapshot_bytes_max.saturating_sub(state))

- name: the log ignores the size of the disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/memory.rs
      find: let on_disk = self.memory.log_disk.log_bytes_max();
      replace: let on_disk = u64::MAX;

- name: an operator promotes a node whose disk is too small
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/change.rs
      find: must_wait && self.disqualified.contains(&id)
      replace: must_wait && self.disqualified.len() > MEMBERS_MAX

- name: files that were set aside count as the node's own
  found_by:
    - test raft-admin memory::disk::tests::files_that_were_set_aside_are_other_files
  places:
    - file: crates/raft-admin/src/memory/disk.rs
      find: list_current(&RealDisk, dir)
      replace: raft_replica::Disk::list(&RealDisk, dir)

- name: the log ignores the size of its own disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/disk_sizes.rs
      find: let log = own.min(limits.disk.wal);
      replace: let log = own;
