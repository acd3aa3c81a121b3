- name: applied entries are applied again after a restart
  found_by:
    - simulation
    - script restart/state_is_rebuilt_from_the_snapshot
  places:
    - file: crates/raft-core/src/node.rs
      find: 'applying: since.index,'
      replace: 'applying: Index(0),'

- name: uncommitted entries are applied
  found_by:
    - simulation
    - script replication/write_end_to_end
  places:
    - file: crates/raft-core/src/replication/outcomes.rs
      find: self.log.last_within(self.applying, self.commit, bytes_max)
      replace: self.log.last_within(self.applying, self.log.last().index, bytes_max)

- name: a write is acknowledged when it is proposed
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/writes.rs
      find: let data = Envelope { clock_ms, content }.encode(&mut self.arena);
      replace: |
        // Fake the result of a raft-kv put. Other writes return different results.
        let is_put = matches!(&content, Content::Command { command, .. } if command.first() == Some(&1));
        let mut token = token;
        if is_put && self.is_leader() {
            let id = raft_core::LogId::new(self.node.term(), self.node.last().index.next());
            let result = Bytes::from_static(&[1, 0]);
            self.respond(token, crate::Outcome::Applied { id, result, duplicate: false });
            token = super::INTERNAL_TOKEN; // The client already has its response.
        }
        let data = Envelope { clock_ms, content }.encode(&mut self.arena);

- name: an unknown outcome is reported as a refusal
  found_by:
    - simulation
    - script replication/every_request_completes_once
  places:
    - file: crates/raft-core/src/replication/outcomes.rs
      find: |
        for token in tokens.into_iter().map(|(_, token)| token).chain(change) {
            self.reject(token, Refusal::Unknown);
      replace: |
        for token in tokens.into_iter().map(|(_, token)| token).chain(change) {
            self.reject(token, not_leader);

- name: only the node that received a write remembers its answer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/apply.rs
      find: 'if let Outcome::Applied { duplicate: true, .. } = &outcome {'
      replace: |
        if token.is_none() {
            self.state.sessions.clear_responses();
        }
        if let Outcome::Applied { duplicate: true, .. } = &outcome {

- name: a repeated write is applied again
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/state.rs
      find: 'DedupResult::Duplicate(id, result) => Outcome::Applied { id, result, duplicate: true },'
      replace: |
        DedupResult::Duplicate(..) => {
            let result = self.machine.apply(command);
            Outcome::Applied { id, result, duplicate: false }
        }

- name: a repeated write gets another answer
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/sessions.rs
      find: DedupResult::Duplicate(*at, result.clone())
      replace: DedupResult::Duplicate(*at, Bytes::from_static(&[0, 0]))

- name: a sequence number whose answer was deleted counts as new
  found_by:
    - test raft-replica sessions::tests::answers_are_kept_until_the_client_has_them
  places:
    - file: crates/raft-replica/src/sessions.rs
      find: |
        if header.sequence < self.first_outstanding {
            return Some(DedupResult::Refused(Refused::SessionStale));
        }
      replace: ''

- name: sessions expire by the local clock
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/apply.rs
      find: 'if let Outcome::Applied { duplicate: true, .. } = &outcome {'
      replace: |
        let ahead_ms = self.state.sessions.clock_ms() + self.node.id().0 * 500;
        self.state.sessions.advance(ahead_ms);
        if let Outcome::Applied { duplicate: true, .. } = &outcome {

- name: a snapshot has no sessions
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/state.rs
      find: 'sessions: Sessions::read_from(source, format)?,'
      replace: 'sessions: Sessions::read_from(source, format).map(|_| Sessions::default())?,'

- name: a snapshot does not contain the answers of sessions
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/sessions.rs
      find: |
        session.large_result_bytes += sessions.usage.add(&header, &cached);
        session.responses.insert(sequence, cached);
      replace: ''

- name: a session gets the id of an expired session
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/sessions.rs
      find: while id == 0 || table.open.contains_key(&id) {
      replace: |
        id = table.open.last_key_value().map_or(1, |(&id, _)| id.saturating_add(1));
        while id == 0 || table.open.contains_key(&id) {
