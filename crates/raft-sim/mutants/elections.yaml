- name: a vote is sent before it is durable
  found_by:
    - simulation
    - script election/vote_is_sent_only_when_durable
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/node.rs
      find: if self.effects.persist.is_none() && self.disk.is_idle() {
      replace: if self.effects.persist.is_none() && self.disk.is_idle() || matches!(message.body, Body::VoteReply(_)) {

- name: a term is written without its vote
  found_by:
    - script restart/vote_is_remembered
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/node.rs
      find: self.next_persist().hard_state = Some(self.hard_state.clone());
      replace: 'self.next_persist().hard_state = Some(crate::HardState { vote: None, ..self.hard_state.clone() });'

- name: a vote is kept for the next term
  found_by:
    - simulation
    - script election/random_timeouts_resolve_a_split_vote
  places:
    - file: crates/raft-core/src/node.rs
      find: self.hard_state.vote = None;
      replace: ''

- name: a node votes twice in a term
  found_by:
    - simulation
    - script election/vote_once_per_term
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/election.rs
      find: let can_vote = self.hard_state.vote.is_none_or(|vote| vote == from);
      replace: let can_vote = true;

- name: a node votes for any log
  found_by:
    - simulation
    - script election/incomplete_log_cannot_win
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/election.rs
      find: self.log.last() <= last
      replace: 'true'

- name: votes depend only on the length of the log
  found_by:
    - simulation
    - script election/incomplete_log_cannot_win
  places:
    - file: crates/raft-core/src/election.rs
      find: self.log.last() <= last
      replace: self.log.last().index <= last.index

- name: an equal log gets no vote
  found_by:
    - simulation
    - script election/first_leader
  places:
    - file: crates/raft-core/src/election.rs
      find: self.log.last() <= last
      replace: self.log.last() < last

- name: a vote of another term counts
  found_by:
    - simulation
    - script election/stale_responses_are_ignored
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 0 --audit
  places:
    - file: crates/raft-core/src/election.rs
      find: |
        if reply.asked == request_term {
            campaign.votes.insert(from, Ballot::new(reply.granted, doubt));
            self.become_leader_if_elected();
      replace: |
        if true {
            campaign.votes.insert(from, Ballot::new(reply.granted, doubt));
            self.become_leader_if_elected();
    - file: crates/raft-core/src/node.rs
      find: Body::PreVoteReply(reply) => self.on_pre_vote_reply(message, reply),
      replace: |
        Body::PreVoteReply(reply) => self.on_pre_vote_reply(message, reply),
        Body::VoteReply(reply) => {
            self.on_vote_reply(message.from, reply, message.doubt);
        }

- name: a pre-vote counts as a vote
  found_by:
    - simulation
    - script election/first_leader
  places:
    - file: crates/raft-core/src/election.rs
      find: let Role::PreCandidate(campaign) = &mut self.role else { return };
      replace: |
        if let Role::Candidate(campaign, _) = &mut self.role
            && reply.granted
        {
            campaign.votes.insert(message.from, ballot);
            return self.become_leader_if_elected();
        }
        let Role::PreCandidate(campaign) = &mut self.role else { return };

- name: a pre-vote raises the term
  found_by:
    - simulation
    - script election/first_leader
  places:
    - file: crates/raft-core/src/node.rs
      find: Body::PreVote(_) => return true,
      replace: Body::PreVote(_) => (),

- name: a node starts an election without a pre-vote
  found_by:
    - simulation
    - script election/partitioned_node_rejoins_without_disruption
  places:
    - file: crates/raft-core/src/election.rs
      find: |
        for to in self.other_voters() {
            let vote_request = self.vote_request(to, false);
      replace: |
        return self.campaign(false);
        for to in self.other_voters() {
            let vote_request = self.vote_request(to, false);

- name: a candidate leads before its own vote is durable
  found_by:
    - script election/leader_waits_for_its_own_vote
    - explore --terms 2 --entries 0 --hints 0 --timeouts 2 --crashes 1
  places:
    - file: crates/raft-core/src/election.rs
      find: self.send_after_persist(to, vote_request);
      replace: self.send(to, vote_request);
    - file: crates/raft-core/src/election.rs
      find: VoteResult::Won if self.disk.is_durable(*vote_seq) =>
      replace: VoteResult::Won =>

- name: a candidate asks for votes before its log is durable
  found_by:
    - script election/request_vote_waits_for_a_durable_log
    - explore --terms 2 --entries 0 --hints 0 --timeouts 3 --crashes 1
  places:
    - file: crates/raft-core/src/election.rs
      find: self.send_after_persist(to, vote_request);
      replace: self.send(to, vote_request);

- name: a voter does not wait for the new leader
  found_by:
    - script election/granted_vote_resets_the_timer
  places:
    - file: crates/raft-core/src/election.rs
      find: |
        let deadline = self.random_vote_deadline();
        self.role.set_deadline(deadline);
      replace: ''

- name: all election timeouts are equal
  found_by:
    - script election/response_carries_the_higher_term
  places:
    - file: crates/raft-core/src/node.rs
      find: let jitter = core::time::Duration::from_micros(self.rng.up_to(jitter));
      replace: |
        let jitter = 0;
        let jitter = core::time::Duration::from_micros(self.rng.up_to(jitter));

- name: a leader ignores a later term in a reply
  found_by:
    - script election/response_carries_the_higher_term
  places:
    - file: crates/raft-core/src/node.rs
      find: Body::PreVote(_) => return true,
      replace: |
        Body::PreVote(_) => return true,
        Body::AppendReply(_) | Body::HeartbeatReply(_) => return false,

- name: a deposed leader postpones the next election
  found_by:
    - script election/deposed_leader_does_not_reset_the_timer
  places:
    - file: crates/raft-core/src/node.rs
      find: let none = Index(0);
      replace: |
        let deadline = self.random_election_deadline();
        self.role.set_deadline(deadline);
        let none = Index(0);

- name: the term of a heartbeat is ignored
  found_by:
    - simulation
    - script transfer/new_term_aborts_the_transfer
  places:
    - file: crates/raft-core/src/node.rs
      find: if message.term < self.hard_state.term {
      replace: if message.term < self.hard_state.term && !matches!(message.body, Body::Heartbeat(_)) {

- name: half is a majority
  found_by:
    - simulation
    - script election/random_timeouts_resolve_a_split_vote
    - explore --nodes 2 --terms 1 --entries 0 --hints 0 --timeouts 2 --crashes 0
  places:
    - file: crates/raft-core/src/quorum.rs
      find: values.len().div_ceil(2).checked_sub(1)
      replace: Some(values.len() / 2)

- name: learners count for a majority
  found_by:
    - simulation
    - script hostile/learners_do_not_count
  places:
    - file: crates/raft-core/src/quorum.rs
      find: let incoming = reached_by_majority(&membership.voters, &value);
      replace: |
        if !membership.learners.is_empty() {
            return reached_by_majority(&(&membership.voters | &membership.learners), &value);
        }
        let incoming = reached_by_majority(&membership.voters, &value);
