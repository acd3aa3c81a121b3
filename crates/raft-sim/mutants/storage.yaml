- name: a snapshot has no members
  found_by:
    - simulation
    - script membership/joint_survives_restart_and_snapshot
  places:
    - file: crates/raft-core/src/node.rs
      find: Some(meta) => (meta.last, Membership::clone(&meta.membership)),
      replace: |
        Some(meta) => (meta.last, restored.bootstrap),
        Some(meta) => (meta.last, Membership::clone(&meta.membership)),

- name: an older snapshot is installed
  found_by:
    - simulation
    - script snapshot/old_snapshot_does_not_roll_back_state
  places:
    - file: crates/raft-core/src/snapshot.rs
      find: |
        if meta.last.index <= self.commit {
            self.confirm_installed(from, meta.last);
            return;
        }
      replace: ''
    - file: crates/raft-core/src/snapshot.rs
      find: if self.commit < meta.last.index {
      replace: if true {

- name: a snapshot counts as installed without its data
  found_by:
    - simulation
    - script snapshot/lagging_follower_receives_a_snapshot
  places:
    - file: crates/raft-core/src/snapshot.rs
      find: self.effects.apply.push(Apply::Install(meta.clone()));
      replace: ''

- name: conflicting entries after a snapshot stay in the log
  found_by:
    - simulation
    - script snapshot/conflicting_log_is_discarded
  places:
    - file: crates/raft-core/src/snapshot.rs
      find: if self.log.contains(meta.last) {
      replace: if self.log.contains(meta.last) || meta.last.index <= self.log.last().index {

- name: a snapshot is confirmed before it is durable
  found_by:
    - simulation
    - script snapshot/lagging_follower_receives_a_snapshot
  places:
    - file: crates/raft-core/src/node.rs
      find: if self.effects.persist.is_none() && self.disk.is_idle() {
      replace: if self.effects.persist.is_none() && self.disk.is_idle() || matches!(message.body, Body::SnapshotReply(_)) {

- name: a snapshot claims to contain the whole log
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/snapshots.rs
      find: let image = Box::new(self.state.image());
      replace: |
        let mut image = Box::new(self.state.image());
        image.applied = self.node.last();

- name: a snapshot is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot.rs
      find: file.sync_data().during("sync", &temporary)?;
      replace: ''

- name: the name of a snapshot is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot.rs
      find: sync_parent(&*self.disk, &path)?;
      replace: ''

- name: a received snapshot is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot/staging.rs
      find: |
        self.file.sync_data().during("sync", path)?;
        disk.rename(path, name).during("rename", path)?;
      replace: disk.rename(path, name).during("rename", path)?;

- name: the name of a received snapshot is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot/staging.rs
      find: sync_parent(disk, name)?;
      replace: ''

- name: chunks of a snapshot are accepted in any order
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot/staging.rs
      find: let fits = offset == progress.end && data.len()
      replace: let fits = data.len()
    - file: crates/raft-replica/src/snapshot/staging.rs
      find: |
        if let Err(reason) = verified.unwrap_or(Err((self.start, "the file is unreadable"))) {
            return Ok(Err(reason));
        }
      replace: ''

- name: a snapshot ignores a full disk
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/snapshot/stream.rs
      find: self.file.write_at(self.position, &self.buffer)?;
      replace: drop(self.file.write_at(self.position, &self.buffer));

- name: the log is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal.rs
      find: active.file.sync_data().during("sync", path)?;
      replace: ''

- name: a failed sync is ignored
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal.rs
      find: active.file.sync_data().during("sync", path)?;
      replace: drop(active.file.sync_data());

- name: a failed sync is repeated
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal.rs
      find: active.file.sync_data().during("sync", path)?;
      replace: |
        if active.file.sync_data().is_err() {
            active.file.sync_data().during("sync", path)?;
        }

- name: the name of a segment is not synced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/active.rs
      find: sync_parent(disk, &active.segment_info.path)?;
      replace: ''

- name: the first of several entries is not written
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/record.rs
      find: |
        let entries = u32::try_from(persist.entries.len()).expect("a batch has few entries");
        out.extend_from_slice(&entries.to_le_bytes());
        for entry in &persist.entries {
      replace: |
        let skipped = usize::from(1 < persist.entries.len());
        let entries = u32::try_from(persist.entries.len() - skipped).expect("a batch has few entries");
        out.extend_from_slice(&entries.to_le_bytes());
        for entry in persist.entries.iter().skip(skipped) {

- name: a recycled segment may hold old frames
  found_by:
    - test raft-replica wal::format::tests::a_frame_of_one_segment_does_not_pass_in_another
  places:
    - file: crates/raft-replica/src/wal/format.rs
      find: let seed = crc32c::crc32c(&self.owner.incarnation.0.to_le_bytes());
      replace: |
        return 0;
        let seed = crc32c::crc32c(&self.owner.incarnation.0.to_le_bytes());

- name: the log's checksums are not checked
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/format.rs
      find: self.checksum == self.compute_checksum(seed, payload)
      replace: 'true'

- name: damage in the middle of the log is truncated
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/segment.rs
      find: if let Some(later) = self.find_later_frame()? {
      replace: if let Some(later) = self.find_later_frame()?.filter(|_| false) {

- name: a restart skips a segment that holds needed entries
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/recover.rs
      find: self.first_index() == self.log_metadata.base.index.next()
      replace: self.first_index() <= self.log_metadata.base.index.next().next()

- name: a restart restores entries that a later segment replaced
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/recover.rs
      find: earlier.truncate_from(Some(self.first_index()));
      replace: ''

- name: a vote is not restored after a restart
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/recover.rs
      find: 'hard_state: log_metadata.hard_state.clone(),'
      replace: 'hard_state: raft_core::HardState { vote: None, ..log_metadata.hard_state.clone() },'

- name: a recovery restores only the last snapshot
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/force_new_cluster.rs
      find: state.apply(entry);
      replace: ''

- name: a state is used although it was loaded from corrupt chunks
  found_by:
    - test raft-replica jobs::preload::tests::a_state_from_corrupt_chunks_is_never_used
  places:
    - file: crates/raft-replica/src/jobs/preload.rs
      find: (offset, checksum, state.applied) == (meta.size, meta.checksum, meta.last)
      replace: (offset, state.applied) == (meta.size, meta.last)

- name: a backup completes before its snapshot is durable
  found_by:
    - test raft-replica pipeline::a_backup_of_a_failed_snapshot_never_completes
  places:
    - file: crates/raft-replica/src/snapshot/planned.rs
      find: self.snapshot.growth.advance(len);
      replace: self.snapshot.growth.advance(self.snapshot.meta.size);
