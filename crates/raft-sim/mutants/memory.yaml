# Bugs in write pacing, and in the reactions to memory pressure.

- name: a snapshot does not limit the growth of the log
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pacing.rs
      find: 'free.min(log_growth_max.saturating_sub(self.log_growth(build)))'
      replace: 'free.min(log_growth_max)'

- name: a snapshot withholds no capacity
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pacing.rs
      find: 'self.withheld_capacity(build) / 4 * 3'
      replace: '0'

- name: the progress of a snapshot adds no capacity
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pacing.rs
      find: 'Build { written, ..build }'
      replace: 'build'

- name: large writes use the reserve for small ones
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pacing.rs
      find: 'self.small_write_capacity().saturating_sub(self.reserve)'
      replace: 'self.small_write_capacity()'

- name: a snapshot is throttled while writes wait
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/memory.rs
      find: 'self.pacer.is_snapshot_urgent()'
      replace: 'false'

- name: freed memory is not released
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/gauge.rs
      find: 'if is_large && (may_retry || has_grown(self.used_after_release, used)) {'
      replace: 'if false {'

- name: clients stay connected at the last watermark
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/gauge.rs
      find: 'self.is_above(Watermark::Connections) &&'
      replace: 'false &&'

- name: clients stay connected after the last stage
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/gauge.rs
      find: 'report.is_exhausted.then('
      replace: 'false.then('

- name: memory pressure does not delay writes
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: '_ if is_above(Watermark::Writes) => PressureLevel::StopWrites,'
      replace: '_ if false => PressureLevel::StopWrites,'

- name: memory pressure escalates at once
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: '_ if now.since(since) < STAGE_DURATION =>'
      replace: '_ if false =>'

- name: sustained pressure does not reload the state
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: 'Some(Stage::State) => PressureLevel::Reload,'
      replace: 'Some(Stage::State) => PressureLevel::StopWrites,'

- name: sustained pressure delays writes forever
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: '=> PressureLevel::RefuseGrowth,'
      replace: '=> PressureLevel::StopWrites,'

- name: an exhausted node accepts growth
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: 'Some(Stage::Exhausted) if is_above(Watermark::Writes) =>'
      replace: 'Some(Stage::Exhausted) if false =>'

- name: fragmentation does not reload the state
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/pressure.rs
      find: '_ if self.fragmentation.needs_reload() =>'
      replace: '_ if false =>'
