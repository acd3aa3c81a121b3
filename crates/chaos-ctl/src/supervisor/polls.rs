//! Polls the nodes to detect leader changes, completed catch-ups and state divergence.

use std::time::Duration;

use chaos_files::events::LeaderLoss;
use chaos_files::states::Role;
use tokio::time::Instant;

use super::{Election, MemberStatus, Node, Phase, Supervisor};
use crate::NodeId;
use crate::events::{Event, micros, monotonic_us};
use crate::observe::{REQUEST_TIMEOUT, View};
use crate::system::adapter::Hashes;
use crate::system::status::NodeReport;

/// If a node takes longer than this to catch up, the supervisor reports it.
const CATCH_UP_WARN_THRESHOLD: Duration = Duration::from_secs(10);

impl Node {
    /// Whether the node has lost state, and the leader has yet to restore its vote.
    fn awaits_readmission(&self, status: &NodeReport) -> bool {
        let is_replaced =
            self.voter_incarnation.is_some_and(|known| Some(known) != status.incarnation());
        // An empty node calls itself a follower until it receives its demotion.
        is_replaced && (status.applied_index == 0 || status.role == Role::Learner)
    }
}

impl Supervisor {
    /// Polls the running nodes, and updates the supervisor's state.
    pub(crate) async fn observe(&mut self) -> View {
        self.observe_within(REQUEST_TIMEOUT).await
    }

    /// Like [`Self::observe`], for a caller that cannot wait longer than `wait_max` for slow nodes.
    pub(crate) async fn observe_within(&mut self, wait_max: Duration) -> View {
        self.detect_frozen_nodes();
        self.search_logs();
        let running = |id| {
            self.nodes[&id].membership != MemberStatus::Former
                && self.cluster.process(id).is_running()
        };
        let view = self.poller.poll_nodes(running, wait_max).await;
        self.polled_at = view.at;
        for (id, status) in view.responses() {
            let node = self.nodes.get_mut(&id).expect("only supervised nodes are polled");
            node.applied = status.applied_index;
            if matches!(node.phase, Phase::Up) {
                let is_voter = status.role != Role::Learner;
                node.voter_incarnation = status.incarnation().filter(|_| is_voter);
            }
        }
        self.compare_hashes(&view);
        self.catch_up.record(&view);
        self.health.record(&view);
        if self.is_observed() {
            self.record(&view, wait_max).await;
        }
        self.detect_leader_change(&view);
        self.detect_caught_up(&view);
        self.update_health();
        view
    }

    /// Detects nodes stopped by an external SIGSTOP, so that polls do not wait for them.
    pub(super) fn detect_frozen_nodes(&mut self) {
        let unpaused = self.nodes.keys().copied().filter(|id| !self.is_paused(*id));
        self.health.frozen = unpaused.filter(|id| self.is_pause_confirmed(*id)).collect();
        for id in &self.health.frozen {
            self.poller.expect_silence(*id);
        }
    }

    pub(super) fn compare_hashes(&mut self, view: &View) {
        let reports = matches!(
            self.poller.observer.hashes(),
            Hashes::Always | Hashes::WhenIdle { is_in_status: true, .. }
        );
        if !reports {
            return;
        }
        for (id, status) in view.responses() {
            let found = self.hashes.record_hash(id.0, status.applied_index, status.state_hash);
            let Some(found) = found else { continue };
            self.record_divergence(found.index, found.one, found.other);
        }
    }

    /// Records the first divergence, with each node's ID and hash. Diverged states usually differ
    /// at every later index too.
    pub(super) fn record_divergence(&mut self, index: u64, one: (u64, u64), other: (u64, u64)) {
        if self.journal.summary().diverged == 0 {
            let (node, hash) = one;
            let (other, other_hash) = other;
            self.journal.record(&Event::Diverged {
                node,
                other,
                index,
                hash: format!("{hash:016x}"),
                other_hash: format!("{other_hash:016x}"),
            });
        }
    }

    /// Detects a leader change. Followers may still report a killed leader, so only a node that
    /// claims leadership itself counts.
    fn detect_leader_change(&mut self, view: &View) {
        let leaderless = self.leaderless_since.take();
        let Some((leader, claim)) = view.leader() else {
            if self.leader.is_some() {
                self.leaderless_since = Some(leaderless.unwrap_or(view.at));
            }
            return;
        };
        let seen = (leader, claim.term);
        // A leader that was paused and resumed may still be the leader.
        let has_resumed = |election: &Election| {
            election.cause == LeaderLoss::Pause && election.term == claim.term
        };
        if self.election.as_ref().is_some_and(has_resumed) {
            self.election = None;
        }
        let known_term = self.leader.map_or(0, |(_, term)| term);
        let observer = &self.poller.observer;
        let is_unchanged = self.leader == Some(seen) && self.election.is_none();
        if is_unchanged || !observer.can_be_current(claim.term, known_term) {
            return;
        }

        // Find out how and when the previous leader was lost.
        let election = self
            .election
            .take_if(|election| observer.can_be_current(claim.term, election.term + 1));
        let cut_off = self.leader.and_then(|(former, _)| self.nodes.get(&former)?.cut_off_since);
        let (cause, since) = match (election, cut_off) {
            (Some(election), _) => (Some(election.cause), Some(election.since)),
            (None, Some(since)) => (Some(LeaderLoss::Partition), Some(since)),
            (None, None) => (None, leaderless),
        };
        let elected_at = self.time_of_election(leader, claim.term).unwrap_or(view.at);
        let after_us = since.map(|since| micros(elected_at.duration_since(since)));
        if self.leader != Some(seen) {
            self.leader = Some(seen);
            self.health.publish_leader(leader, claim.term, after_us);
            let term = self.reported_term(claim.term);
            self.journal.record(&Event::Leader { node: leader.0, term, after_us, cause });
        }
    }

    /// When a node became the leader of this term, if its trace shows it.
    fn time_of_election(&self, leader: NodeId, term: u64) -> Option<Instant> {
        let step = self.nodes.get(&leader)?.steps.elected.filter(|step| step.term == term)?;
        let ago = Duration::from_micros(monotonic_us().saturating_sub(step.mono_us));
        Instant::now().checked_sub(ago)
    }

    /// Detects nodes that have caught up.
    fn detect_caught_up(&mut self, view: &View) {
        let commit = view.leader().map(|(_, claim)| claim.commit_index);
        for id in self.node_ids() {
            let node = self.nodes.get_mut(&id).expect("IDs come from the configuration");
            let is_member = node.membership == MemberStatus::Member;
            let status = view.status(id);
            let lacks_vote = status.is_some_and(|status| node.awaits_readmission(status));
            let Phase::Joining { since, target_index, missed_from, is_reported_late } =
                &mut node.phase
            else {
                continue;
            };
            // The target must include the readmission, because older entries show a stale role.
            *target_index = if lacks_vote { None } else { target_index.or(commit) };
            let has_caught_up = status
                .zip(*target_index)
                .is_some_and(|(status, index)| status.has_caught_up_to(index));
            if self.poller.observer.is_serving(id, view.at, has_caught_up) {
                let target_index = target_index.unwrap_or(0);
                let took_us = micros(since.elapsed());
                let entries = target_index.saturating_sub(*missed_from);
                node.phase = Phase::Up;
                if self.is_healthy() {
                    self.fault_timer.start();
                }
                let next_us = self.fault_timer.remaining_us();
                self.journal.record(&Event::Healthy { node: id.0, entries, took_us, next_us });
            } else if is_member && !*is_reported_late && since.elapsed() > CATCH_UP_WARN_THRESHOLD {
                *is_reported_late = true;
                let goal = if lacks_vote { "regained its vote" } else { "caught up" };
                let text = format!("{id} has not {goal} after {CATCH_UP_WARN_THRESHOLD:?}");
                self.journal.record(&Event::note(text));
            }
        }
    }
}
