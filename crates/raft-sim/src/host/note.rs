//! Counts, validates and traces the events that a node reports.

use raft_core::{DropReason, ElectionCause, Event, NodeId, RoleName, Token, TransferRefusal};
use raft_replica::{Outcome, Refused, Replica};

use super::Host;
use super::process::LogBeforeTurn;
use crate::agenda::Env;
use crate::invariants::Violation;
use crate::sometimes::Mark;

impl Host {
    /// Handles the events of a turn, in order.
    pub(super) fn record_events(
        &mut self,
        env: &mut Env,
        before: &LogBeforeTurn,
        events: &[Event],
    ) -> Result<(), Violation> {
        for (position, event) in events.iter().enumerate() {
            let after = events.get(position + 1);
            match (event, after) {
                (Event::Truncated { .. }, Some(Event::MembershipChanged { .. })) => {
                    env.witness.sometimes.hit(Mark::MembershipRolledBack);
                }
                (Event::DiskStalled, Some(Event::Transferring { .. })) => {
                    env.witness.sometimes.hit(Mark::StalledHandedOver);
                }
                (Event::SnapshotInstalled { last }, _) => {
                    let ledger = &env.witness.ledger;
                    let held = before.tail.iter().filter(|id| id.index <= last.index);
                    let has_conflict = held.copied().any(|id| ledger.contradicts(id));
                    env.witness.sometimes.add(Mark::SnapshotOverConflict, u64::from(has_conflict));
                }
                _ => (),
            }
            if let Event::Truncated { .. } = event {
                self.end_before_truncation =
                    self.end_before_truncation.max(Some(before.last.index));
            }
            self.record_event(env, event)?;
        }
        let last = self.replica().map(|replica| replica.node().last().index);
        if self.end_before_truncation.take_if(|cut| last.is_some_and(|last| *cut < last)).is_some()
        {
            env.witness.sometimes.hit(Mark::Regrown);
        }
        Ok(())
    }

    fn record_event(&mut self, env: &mut Env, event: &Event) -> Result<(), Violation> {
        if let Event::Became { role: RoleName::Candidate, term } = event {
            env.witness.on_campaign(self.id, *term);
        }
        let has_former = env.has_former();
        let is_blind = env.witness.is_blind();
        let marks = &mut env.witness.sometimes;
        match event {
            Event::Became { role: RoleName::Leader, .. } => marks.hit(Mark::Elected),
            Event::LeaderChanged { leader: Some(leader), .. } => {
                let before = self.last_leader.replace(*leader);
                if before.is_some_and(|before| before != *leader) {
                    marks.hit(Mark::LeaderChanged);
                }
                if let Some(process) = &mut self.process {
                    let has_transferred =
                        std::mem::take(&mut process.transfers_for_space) && *leader != self.id;
                    marks.add(Mark::FullHandedOver, u64::from(has_transferred));
                }
            }
            Event::QuorumLost => marks.hit(Mark::QuorumLost),
            Event::Truncated { .. } => marks.hit(Mark::Truncated),
            Event::SnapshotStarted { .. } => marks.hit(Mark::SnapshotSent),
            Event::SnapshotInstalled { .. } => {
                marks.hit(Mark::SnapshotInstalled);
                marks.add(Mark::NewcomerBySnapshot, u64::from(self.bootstrap.is_empty()));
            }
            Event::Campaigning { cause, .. } => marks.hit(match cause {
                ElectionCause::Timeout | ElectionCause::RemovalCheck => Mark::CampaignTimeout,
                ElectionCause::LeaderLost => Mark::CampaignLost,
                ElectionCause::Transfer => Mark::CampaignTransfer,
            }),
            Event::Transferring { .. } => {
                if let Some(process) = &mut self.process {
                    process.transfers_for_space = process.is_short_of_space();
                    marks.add(Mark::MadeWay, u64::from(process.replica().node().is_making_way()));
                }
            }
            Event::TransferFailed { reason, .. } => {
                let timed_out = *reason == TransferRefusal::TimedOut;
                marks.add(Mark::TransferTimedOut, u64::from(timed_out));
                if let Some(process) = &mut self.process {
                    process.transfers_for_space = false;
                }
            }
            Event::Removed { .. } => marks.hit(Mark::RemovedTold),
            Event::Stranger { .. } if self.was_disk_replaced => marks.hit(Mark::StrangerTold),
            Event::Became { .. }
            | Event::LeaderChanged { leader: None, .. }
            | Event::MembershipChanged { .. }
            | Event::LeaderLost { .. }
            | Event::DiskStalled
            // A node is not a member until it learns that it was added, or after it was removed.
            | Event::Dropped { reason: DropReason::NotAMember, .. } => (),
            Event::Dropped { reason: DropReason::Forgotten, .. }
                if self.was_disk_replaced || self.has_bad_disk => {}
            // A node that never knew a lost disk has recorded its replacement.
            Event::Dropped { reason: DropReason::OtherDisk { of }, .. }
                if env.witness.ledger.has_lost_state(*of) => {}
            Event::Dropped { from, reason: DropReason::WrongIncarnation }
                if env.witness.ledger.has_lost_state(*from) => {}
            // The nodes of the former cluster continue to run.
            Event::Dropped { reason: DropReason::WrongCluster, .. } if has_former => {
                marks.hit(Mark::FormerHeard);
            }
            Event::Dropped { .. } | Event::Stranger { .. } if !is_blind => {
                // No node is Byzantine, so these messages should never be dropped.
                let description = format!("{}: {event:?}", self.id);
                return Err(Violation::named("nodes accept each other's messages")(description));
            }
            // All other events are only traced.
            _ => (),
        }
        env.witness.trace.note(env.now_us, format_args!("{} {event:?}", self.id));
        Ok(())
    }

    /// Counts the coverage marks hit by a client response.
    pub(super) fn record_response(&mut self, env: &mut Env, token: Token, outcome: &Outcome) {
        let Some(process) = &mut self.process else { return };
        let read_term = process.reads.remove(&token);
        let node = process.replica().node();
        match outcome {
            Outcome::Refused(refused) => {
                let is_still_leader =
                    node.role() == RoleName::Leader && read_term == Some(node.term());
                let marks = &mut env.witness.sometimes;
                marks.add(Mark::ReadAborted, u64::from(read_term.is_some() && !is_still_leader));
                let mark =
                    if env.scenario.has_quota() { Mark::OverQuota } else { Mark::RefusedWhenFull };
                marks.add(mark, u64::from(*refused == Refused::DiskFull));
            }
            Outcome::Read { .. } => self.record_read(env),
            Outcome::Applied { id, duplicate: true, .. } => {
                let covered = node.snapshot().is_some_and(|meta| id.index <= meta.last.index);
                let marks = &mut env.witness.sometimes;
                marks.add(Mark::DuplicateAfterSnapshot, u64::from(covered));
                marks.add(Mark::DuplicateAfterChange, u64::from(id.term < node.term()));
            }
            _ => (),
        }
    }

    fn record_read(&self, env: &mut Env) {
        let Some(node) = self.replica().map(Replica::node) else { return };
        let is_voter = |id: NodeId| node.membership().is_voter(id);
        match (node.role(), is_voter(self.id)) {
            (RoleName::Leader, _) => (),
            (_, true) => env.witness.sometimes.hit(Mark::ReadByFollower),
            (_, false) => env.witness.sometimes.hit(Mark::ReadByLearner),
        }
    }
}
