# Bugs in the detection and repair of storage faults.

- name: an idle WAL writes no trailer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal.rs
      find: active.needs_trailer = true;
      replace: ''

- name: a restart leaves the last write without a trailer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/segment.rs
      find: self.last_frame != FIRST_FRAME
      replace: 'false'

- name: the trailer shares a block with the last write
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/trailer.rs
      find: end.next_multiple_of(BLOCK as u64)
      replace: end

- name: a segment does not name its successor
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal.rs
      find: 'Trailer { frame: header.first_frame, has_successor: true }'
      replace: 'Trailer { frame: header.first_frame - 1, has_successor: false }'

- name: recovery skips a corrupt segment with needed entries
  found_by:
    - test raft-replica repair::recovery_skips_corrupt_segments_that_the_snapshot_covers
  places:
    - file: crates/raft-replica/src/wal/recover.rs
      find: replay.continues_snapshot() && is_disposable(&error)
      replace: is_disposable(&error)

- name: an unneeded segment prevents startup
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/recover.rs
      find: error.blames_file() && !matches!(error, StorageError::Foreign { .. })
      replace: error.blames_file() && false

- name: a deleted spare becomes a segment
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/spare.rs
      find: self.spare.take_if(is_corrupt)
      replace: self.spare.take_if(|spare| is_corrupt(spare) && false)

- name: the WAL stays in a corrupt segment
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: if self.spare.is_none() {
      replace: if true {

- name: a scrub blames a segment that was recycled meanwhile
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: number < oldest.number || Some(number) <= self.last_corrupt
      replace: Some(number) <= self.last_corrupt

- name: the log keeps the entries of a corrupt segment
  found_by:
    - test raft-replica repair::an_idle_node_replaces_a_corrupt_segment
  places:
    - file: crates/raft-replica/src/replica/repairs.rs
      find: intact_bytes.min(self.bytes_for_peers_max())
      replace: self.bytes_for_peers_max()

- name: a scrub does not restore the identity
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: file.identity.replace(&*self.disk, self.root(), file.format_version)
      replace: Ok::<(), DiskError>(())

- name: a failed repair of the identity is never retried
  found_by:
    - test raft-replica repair::a_failed_identity_repair_is_retried_on_the_timer
  places:
    - file: crates/raft-replica/src/wal/space.rs
      find: self.allow_identity_retry();
      replace: ''

- name: a corrupt identity delays the repair of a segment
  found_by:
    - test raft-replica repair::a_corrupt_identity_does_not_delay_the_repair_of_a_segment
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: Some(last) => RepairState::AwaitsCompaction(last),
      replace: Some(last) if !self.is_identity_corrupt() => RepairState::AwaitsCompaction(last),
    - file: crates/raft-replica/src/wal/repair.rs
      find: None if self.is_identity_corrupt() => RepairState::AwaitsWal,
      replace: Some(_) => RepairState::AwaitsWal, None if self.is_identity_corrupt() => RepairState::AwaitsWal,

- name: the WAL reports the state from before its findings
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: self.record_findings(findings);
      replace: |
        let state = self.repair_state();
        self.record_findings(findings);
    - file: crates/raft-replica/src/wal/repair.rs
      find: let state = self.repair_state();
      replace: ''

- name: a repair completes before the WAL has left the corrupt segment
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/repairs.rs
      find: self.repairs.wal == RepairState::Intact
      replace: self.repairs.corrupt_entries().is_none()

- name: the WAL does not report that it has left the corrupt segment
  found_by:
    - test raft-replica repair::an_idle_node_replaces_a_corrupt_segment
  places:
    - file: crates/raft-replica/src/wal/repair.rs
      find: has_changed || !findings.is_empty()
      replace: (has_changed && false) || !findings.is_empty()

- name: a corrupt snapshot is replaced only after new entries
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/repairs.rs
      find: self.is_snapshot_corrupt() && covered <= applied
      replace: self.is_snapshot_corrupt() && covered < applied

- name: a transfer keeps waiting for a replaced snapshot
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/repairs.rs
      find: self.restart_transfers(now, &corrupt);
      replace: ''

- name: a snapshot is verified only for its first transfer
  found_by:
    - test raft-replica transfer::a_corrupt_snapshot_is_not_sent
  places:
    - file: crates/raft-replica/src/snapshot.rs
      find: if len < rest {
      replace: if true {

- name: a leader ignores a report of lost entries
  found_by:
    - simulation
    - script restart/stale_disk_copy_is_detected
  places:
    - file: crates/raft-core/src/progress.rs
      find: if self.matched == Index(0) {
      replace: if true {

- name: a heartbeat lets a node with lost entries vote again
  found_by:
    - script restart/stale_disk_copy_is_detected
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: let received = self.record_received(self.verified_commit(heartbeat));
      replace: |
        self.hard_state.in_doubt = false;
        let received = self.record_received(self.verified_commit(heartbeat));

- name: evicted entries are never read from the WAL
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica.rs
      find: self.read_evicted_entries_for_peer();
      replace: ''
