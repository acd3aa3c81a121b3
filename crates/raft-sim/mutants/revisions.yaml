- name: a failed transaction is not undone
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/execution.rs
      find: '*store = *before;'
      replace: drop(before);

- name: a transaction ignores all comparisons but the last
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/txn.rs
      find: succeeded = succeeded && self.evaluate(compare, budget)?;
      replace: succeeded = self.evaluate(compare, budget)?;

- name: a transaction reads the history that only its node keeps
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/execution.rs
      find: store.plan(txn, || store.window_start(), &mut budget)?
      replace: store.plan(txn, || store.oldest_revision(), &mut budget)?

- name: a read at an old revision undoes only the last change of a key
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/range.rs
      find: past.versions.entry(change.key).or_insert(change.old);
      replace: past.versions.insert(change.key, change.old);

- name: the history in a snapshot lacks the old versions
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/image/undo_log.rs
      find: changes.push(&change);
      replace: 'changes.push(&Change { old: None, ..change });'

- name: a compaction removes the old versions of the next revision
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/version.rs
      find: self.old.filter(|_| compacted < self.revision)
      replace: self.old.filter(|_| compacted + 1 < self.revision)

- name: a recovered cluster repeats the revisions of its former cluster
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/revisions.rs
      find: if self.version >= VERSION_WITH_REVISIONS && count > 0 {
      replace: if self.version >= VERSION_WITH_REVISIONS && count == 1 {

- name: a watcher with a full stream loses an event
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers/pass.rs
      find: watcher.next = change.revision;
      replace: watcher.next = change.revision + 1;

- name: a watcher that catches up gets an event twice
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers/pass.rs
      find: is_accepted && self.next <= change.revision
      replace: is_accepted && self.next <= change.revision + 1

- name: a watcher is told of progress before its events
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers/requests.rs
      find: self.state == WatcherState::UpToDate && self.options.start_revision <= revision
      replace: self.options.start_revision <= revision
    - file: crates/raft-kv/src/watchers/requests.rs
      find: if stream.is_behind || !std::mem::take(&mut stream.progress_pending) {
      replace: if !std::mem::take(&mut stream.progress_pending) {

- name: a watcher skips dropped history silently
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers/pass.rs
      find: compacted.push(watch_id);
      replace: first = first.min(store.oldest_revision());

- name: a watcher skips the changes in a received snapshot
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers.rs
      find: watcher.next = watcher.next.max(old);
      replace: watcher.next = watcher.next.max(position);

- name: an expiry ignores the serial number of its lease
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/lease_clock.rs
      find: expiries.push(Revoke::expiry(id, timer.serial));
      replace: expiries.push(Revoke::new(id));

- name: the deadline of a lease ignores a renewal
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/lease_clock.rs
      find: let deadline = nanos(now + ttl(lease));
      replace: |
        let old = self.timers.get(&lease.id).map(|(_, timer)| timer.deadline);
        let deadline = old.unwrap_or(nanos(now + ttl(lease)));

- name: a new leader never ends a lease that was overdue before
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/lease_clock.rs
      find: timer.due = now + 1;
      replace: timer.due = Nanos::MAX;

- name: a leader does not repeat the lost expiry of a lease
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/lease_clock.rs
      find: timer.due = now + nanos(RETRY);
      replace: timer.due = Nanos::MAX;

- name: a key stays with its lease after a put without one
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/leases.rs
      find: if from != to && from != NO_LEASE {
      replace: if from != to && from != NO_LEASE && to != NO_LEASE {

- name: a lock goes to the second in line
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/locks.rs
      find: 'max_create_revision: self.revision - 1,'
      replace: 'max_create_revision: self.revision - 2,'

- name: a lock goes to a client whose key is gone
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/locks.rs
      find: return Some(Self::Lost);
      replace: return Some(Self::Holds);

- name: a transaction applies only its first put
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/execution.rs
      find: Some(OpResult::ResponsePut(store.put(put, buffer, budget)?))
      replace: |
        if results.is_empty() {
            Some(OpResult::ResponsePut(store.put(put, buffer, budget)?))
        } else {
            Some(OpResult::ResponsePut(store.clone().put(put, buffer, budget)?))
        }

- name: a watcher that catches up misses deletions
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/watchers/pass.rs
      find: '|| !watcher.wants(change) {'
      replace: '|| !watcher.wants(change) || (pass.stream.is_some() && change.new.is_none()) {'

- name: a client holds a lock as soon as it waits for it
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/locks.rs
      find: .first()?.create_revision == revision;
      replace: .first()?.create_revision <= revision;
