- name: a replaced disk is accepted for its member
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: (_, Some(claimed)) => {
      replace: |
        (Some(_), _) if newest == member => Ok(()),
        (_, Some(claimed)) => {

- name: a configuration counts when it is committed
  found_by:
    - simulation
    - script membership/any_leader_finishes_a_joint_change
  places:
    - file: crates/raft-core/src/replication.rs
      find: let quorum_index = self.reached_by_quorum(self.disk.durable(), |peer| peer.matched);
      replace: |
        let quorum_index = crate::quorum::reached(self.members.at(self.commit), |id| {
            let peer = leader.peers.get(id).filter(|peer| peer.counts(self.commit));
            let matched = peer.map_or(Index(0), |peer| peer.matched);
            if id == self.config.id { self.disk.durable() } else { matched }
        });

- name: a configuration is not rolled back
  found_by:
    - simulation
    - script membership/overwritten_change_is_undone
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: |
        if self.members.truncate_from(index) {
            self.verified_senders = self.compute_verified_senders();
            let membership = self.members.active().clone();
            self.effects.events.push(Event::MembershipChanged { membership });
        }
      replace: ''

- name: a new leader changes members before it has committed anything
  found_by:
    - simulation
    - script membership/no_change_before_a_commit_in_the_term
  places:
    - file: crates/raft-core/src/change.rs
      find: |
        if self.commit < leader.term_start_index {
            return rejected(MembershipRefusal::TooEarly);
        }
      replace: ''
    - file: crates/raft-core/src/change.rs
      find: let has_committed_in_term = leader.term_start_index <= self.commit;
      replace: let has_committed_in_term = true;

- name: a joint configuration is left before it is committed
  found_by:
    - simulation
    - script membership/any_leader_finishes_a_joint_change
  places:
    - file: crates/raft-core/src/change.rs
      find: let is_committed = self.members.since().index <= self.commit;
      replace: let is_committed = self.members.since().index <= self.commit || self.members.active().is_joint();

- name: a joint configuration needs only one common majority
  found_by:
    - simulation
    - script membership/removed_leader_transfers_leadership
  places:
    - file: crates/raft-core/src/quorum.rs
      find: let incoming = reached_by_majority(&membership.voters, &value);
      replace: |
        return reached_by_majority(&(&membership.voters | &membership.outgoing), &value);
        let incoming = reached_by_majority(&membership.voters, &value);

- name: only the new half of a joint configuration counts
  found_by:
    - simulation
    - script membership/outgoing_voter_leads_until_the_change_commits
  places:
    - file: crates/raft-core/src/quorum.rs
      find: if membership.outgoing.is_empty() {
      replace: if true {

- name: new members vote before they have caught up
  found_by:
    - script membership/new_member_catches_up_before_it_votes
  places:
    - file: crates/raft-core/src/change.rs
      find: let must_wait = !change.force;
      replace: let must_wait = false;

- name: a vote identifies the disk of a member
  found_by:
    - script membership/empty_disk_of_a_removed_member
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: (Body::HeartbeatReply(reply), Role::Leader(leader)) => {
      replace: |
        (Body::VoteReply(reply), Role::Candidate(..)) => reply.asked == self.hard_state.term,
        (Body::PreVoteReply(_), _) => true,
        (Body::HeartbeatReply(reply), Role::Leader(leader)) => {

- name: the first disk that replies counts as the original disk
  found_by:
    - script membership/empty_disks_of_removed_initial_members
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: |
        match &message.body {
            Body::PreVoteReply(reply) | Body::VoteReply(reply) => reply.granted,
      replace: |
        return true;
        match &message.body {
            Body::PreVoteReply(reply) | Body::VoteReply(reply) => reply.granted,

- name: a leader never replaces the known disk of a learner
  found_by:
    - script membership/leaders_record_different_learner_incarnations
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: committed.is_voter(member.node) && committed.member_id(member.node) == Some(*member)
      replace: 'true'

- name: a node that never replied becomes a voter
  found_by:
    - simulation
    - script membership/forced_promotion_requires_a_response
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: id == self.config.id || self.members.active().member_id(id).is_some_and(is_known)
      replace: 'true'

- name: a node that has lost committed entries still votes
  found_by:
    - script restart/stale_disk_copy_is_detected
  places:
    - file: crates/raft-core/src/replication/follower.rs
      find: self.enter_doubt();
      replace: ''

- name: messages from a copied disk are accepted
  found_by:
    - simulation
  places:
    - file: crates/raft-core/src/process_fence.rs
      find: if is_unclaimed && place == Place::Expected {
      replace: if true {
    - file: crates/raft-sim/src/world/streams.rs
      find: let Some(host) = self.hosts.get(&at) else { return false };
      replace: |
        self.env.heard_at.insert((at, node), by.at);
        return true;
        let Some(host) = self.hosts.get(&at) else { return false };
    - file: crates/raft-sim/src/agenda.rs
      find: let to = message.to;
      replace: let to = self.heard_at.get(&(by.at, message.to)).copied().unwrap_or(message.to);

- name: a removed leader stays leader
  found_by:
    - simulation
    - script membership/removed_leader_transfers_leadership
  places:
    - file: crates/raft-core/src/change.rs
      find: if !self.members.active().contains(self.config.id) {
      replace: |
        return;
        if !self.members.active().contains(self.config.id) {

- name: a leader transfers leadership to a node with an incomplete log
  found_by:
    - script transfer/leadership_is_transferred
  places:
    - file: crates/raft-core/src/transfer.rs
      find: let ready = peer.matched == last && self.commit == last;
      replace: let ready = true;

- name: replaced disks forget at a restart that they are replaced
  found_by:
    - script hostile/wiped_disks_do_not_cause_split_brain
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: self.hard_state.peers.insert(initial, known);
      replace: ''

- name: replaced disks begin a new cluster beside the old one
  found_by:
    - script hostile/wiped_disks_do_not_cause_split_brain
  places:
    - file: crates/raft-core/src/incarnations.rs
      find: self.is_bootstrap_member = false;
      replace: ''
