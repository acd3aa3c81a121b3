# Bugs in the driver: admission, backpressure, stalls, announcements, shutdown, bulk data and pauses.

- name: requests do not wait for a leader
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: if request.operation.needs_leader() {
      replace: if false {

- name: requests do not wait for a leadership transfer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: '&& !self.is_transferring'
      replace: '&& true'

- name: parked requests are not resumed
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.submit_parked(now, env);
      replace: ''

- name: parked requests expire late
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.parked.next_deadline(),
      replace: None,

- name: parked requests are unbounded
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/parked.rs
      find: 'Self { queue: VecDeque::new(), free_bytes: bytes_max }'
      replace: 'Self { queue: VecDeque::new(), free_bytes: usize::MAX }'

- name: a cancelled parked write is appended
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: self.parked.pop() { if env.is_cancelled(request.token) {
      replace: self.parked.pop() { if false {

- name: a cancelled delayed write is appended
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: self.take_delayed() { if env.is_cancelled(request.token) {
      replace: self.take_delayed() { if false {

- name: a stale read sees the empty state after a restart
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: self.replica.applied() == Index(0)
      replace: 'false'

- name: a new leader does not wait for its state
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: '|| self.must_wait_for_state(writes)'
      replace: '|| false'

- name: a leader ignores its memory
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/delayed.rs
      find: '|| self.small_write_capacity == 0'
      replace: '|| false'

- name: a follower ignores its memory
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/held_appends.rs
      find: self.held_appends.capacity = capacity.small_writes;
      replace: self.held_appends.capacity = u64::MAX;

- name: appends are dropped instead of held
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/held_appends.rs
      find: self.held_appends.push(message);
      replace: drop(message);

- name: free memory is not polled
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: awaits_capacity.then(
      replace: false.then(

- name: delayed writes never expire
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/delayed.rs
      find: write.deadline <= now ||
      replace: false ||

- name: large writes have no window
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/delayed.rs
      find: '&& in_flight < max'
      replace: '&& true'

- name: completed large writes still fill the window
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/in_flight.rs
      find: if !self.large.is_empty() {
      replace: if false {

- name: a small write overtakes its own stream
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/delayed.rs
      find: request.stream.is_some_and(|stream| self.streams.contains_key(&stream))
      replace: 'false'

- name: writes ignore the WAL backlog
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: '|| self.is_disk_behind() || self.must'
      replace: '|| self.must'

- name: admin requests ignore the WAL backlog
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/submission.rs
      find: '&& request.operation.is_admin()'
      replace: '&& false'

- name: peers can fill the WAL queue
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/watchdog.rs
      find: self.backlog() < backlog_max
      replace: 'true'

- name: a WAL stall is not reported
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/watchdog.rs
      find: self.wal_watchdog.waited.max(self.snapshot_watchdog.waited)
      replace: self.snapshot_watchdog.waited

- name: a leader with stalled snapshots stays
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/watchdog.rs
      find: threshold <= self.snapshot_watchdog.waited
      replace: 'false'

- name: commits wait for the next heartbeat
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.announce_at, ]
      replace: None, ]

- name: watchers wait for the delayed announcement
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/announce.rs
      find: '|| env.has_watchers(to)'
      replace: '|| false'

- name: a rejected PreVote is not reconsidered
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/peers.rs
      find: self.replica.receive(now, request);
      replace: drop(request);

- name: a leader stops without a transfer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/shutdown.rs
      find: if self.is_leader() && self.replica
      replace: if false && self.replica

- name: a node stops without draining
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/shutdown.rs
      find: self.in_flight.is_empty()
      replace: 'true'

- name: a draining node rejects reads
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/shutdown.rs
      find: self.leader.is_none()
      replace: 'true'

- name: an incomplete message is silence
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/peers.rs
      find: self.repeat_heartbeat(now, from);
      replace: ''

- name: a backlog of appends is silence
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/peers.rs
      find: self.repeat_heartbeat(now, message.from); self.on_entries
      replace: self.on_entries

- name: bulk data precedes the first heartbeat
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.send_first_heartbeat(now);
      replace: ''
    # The read that measures the lag starts a heartbeat round too.
    - file: crates/raft-replica/src/driver/health.rs
      find: self.replica.node().leader().is_some() && self.health
      replace: self.replica.node().leader().is_some() && !(self.replica.is_leader() && self.replica.applied() < self.replica.node().last().index) && self.health

- name: a repeated heartbeat starts a new round
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/peers.rs
      find: '*delivered_at = now;'
      replace: |
        *delivered_at = now;
        if let Body::Heartbeat(heartbeat) = &mut heartbeat.body {
            heartbeat.round += 1;
        }

- name: a pause is silence
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/clock.rs
      find: self.pauses.total += pause;
      replace: ''

- name: a follower sleeps through a pause
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.next_pause_check(now),
      replace: None,

- name: sleep counts as a pause
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver.rs
      find: self.pauses.sleep_until(deadline);
      replace: ''

- name: a stale TimeoutNow starts an election
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/driver/clock.rs
      find: now < self.stale_until
      replace: 'false'
