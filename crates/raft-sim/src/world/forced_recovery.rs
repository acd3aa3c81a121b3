//! Cloned disks and disaster recovery. Either a second process runs on a copy of a disk, or the
//! quorum is permanently lost and the operator bootstraps a new cluster from a survivor.

use std::collections::BTreeSet;

use lin_check::{History, OpId, Outcome as OpOutcome};
use raft_core::{ClusterId, Entry, Incarnation, Membership, NodeId, Payload, Token};
use raft_replica::{Outcome, RequestKind};

use super::World;
use crate::agenda::{Event, Party};
use crate::client::Ask;
use crate::host::{End, Host};
use crate::invariants::{Violation, Witness, has_quorum};
use crate::rng::Rng;
use crate::sometimes::Mark;
use crate::word::{Salt, Span};

/// The address of a copied disk is this number plus the node ID.
const COPY_ADDRESS_BASE: u64 = 100;

impl World {
    /// Runs a second process on a copy of a node's disk for a while. The original process stops for
    /// `downtime`, or keeps running if that is 0.
    pub(super) fn copy_disk(&mut self, id: NodeId, downtime: Span, duration: Span) {
        let at = NodeId(COPY_ADDRESS_BASE + id.0);
        let Some(host) = self.hosts.get(&id) else { return };
        if host.party != Party::Cluster || self.hosts.contains_key(&at) {
            return;
        }
        let copy = host.copy(&self.env.scenario, at);
        self.env.witness.sometimes.hit(Mark::Copied);
        self.hosts.insert(at, copy);
        self.env.after(1_000, Event::Start(at));
        self.env.after(duration.0, Event::EndCopy(at));
        if downtime != Span(0) {
            self.crash(id, End::Kill, downtime);
        }
    }

    /// Kills the process on a copied disk and deletes the copy.
    pub(super) fn remove_copy(&mut self, at: NodeId) {
        self.on_host(at, |host, env| {
            if host.replica().is_some() {
                host.end(env, End::Kill);
            }
        });
        self.hosts.remove(&at);
    }

    /// Deletes all copies.
    pub(super) fn remove_copies(&mut self) {
        let copies =
            self.hosts.range(NodeId(COPY_ADDRESS_BASE)..).map(|(at, _)| *at).collect::<Vec<_>>();
        for at in copies {
            self.remove_copy(at);
        }
    }

    /// Destroys enough disks to lose the quorum, and bootstraps a new cluster from this node's
    /// disk. The old cluster's other survivors may keep running, and the clients continue.
    pub(super) fn force_new_cluster(
        &mut self,
        id: NodeId,
        Salt(salt): Salt,
    ) -> Result<(), Violation> {
        let ledger = &self.env.witness.ledger;
        let is_member =
            ledger.membership().contains(id) && !ledger.is_lost(ledger.membership(), id);
        if self.env.has_former() || !is_member {
            return Ok(());
        }

        let mut rng = Rng::stream(salt, "found anew");
        let survivors = self.draw_survivors(id, &mut rng);
        let cluster = ClusterId(rng.draw());
        let incarnation = Incarnation(rng.draw());
        let bootstrapped =
            self.on_host(id, |host, env| host.found_anew(env, (cluster, incarnation)));
        let Some((members, recovered_state)) = bootstrapped.transpose()?.flatten() else {
            self.env.after(1_000, Event::Start(id));
            return Ok(());
        };

        self.remove_copies();
        self.env.witness.sometimes.hit(Mark::FoundedAnew);
        self.env.witness.trace.note(
            self.env.now_us,
            format_args!("{id} founds a new cluster; {survivors:?} remain in the old cluster"),
        );
        self.env.scenario.found_anew(cluster, members);
        for (&other, host) in self.hosts.iter_mut().filter(|(other, _)| **other != id) {
            if survivors.contains(&other) {
                host.is_left_behind();
            } else {
                host.wipe(&mut self.env);
                self.env.after(rng.between(1_000, 1_500_000), Event::Start(other));
            }
        }

        let ledger = &self.env.witness.ledger;
        let is_committed = |entry: &&Entry| {
            ledger.committed(entry.id.index).is_some_and(|known| known.entry.id == entry.id)
        };
        let last_surviving_index =
            recovered_state.entries.iter().take_while(is_committed).count() as u64;
        self.mark_in_doubt_after(last_surviving_index);
        self.env.succeed(Witness::heir(&self.env.scenario, recovered_state));
        self.clear_pending_changes();
        // Requests to the old cluster no longer get a response.
        self.tokens.clear();
        self.env.after(1_000, Event::Start(id));
        self.replace_applications(id)
    }

    /// Chooses the old cluster's nodes that keep their disks. They cannot form a quorum, whatever
    /// the outcome of pending changes.
    fn draw_survivors(&mut self, initial_member: NodeId, rng: &mut Rng) -> BTreeSet<NodeId> {
        let mut survivors = BTreeSet::new();
        for id in self.env.scenario.ids() {
            let candidates: BTreeSet<NodeId> = survivors.iter().copied().chain([id]).collect();
            let forms_quorum =
                |membership: &Membership| has_quorum(membership, |id| candidates.contains(&id));
            let is_minority = !self.future_memberships().iter().any(forms_quorum);
            let is_on = self.hosts.get(&id).is_some_and(Host::is_on);
            if id != initial_member && is_on && is_minority && rng.chance(700) {
                survivors = candidates;
            }
        }
        survivors
    }

    /// Marks the old cluster's responses after this index as in doubt, because their data may be
    /// lost.
    fn mark_in_doubt_after(&mut self, index: u64) {
        for (position, operation) in self.history.operations().iter().enumerate() {
            let is_acknowledged = matches!(operation.outcome, OpOutcome::Ok(_));
            if is_acknowledged && operation.index.is_none_or(|placed| index < placed) {
                self.in_doubt.insert(OpId(position));
            }
        }
        let lost = self.in_doubt.len() as u64;
        self.env.witness.sometimes.add(Mark::LostWithMajority, lost);
    }

    /// The history, with the old cluster's in-doubt operations marked as unknown.
    pub(crate) fn history_with_unknowns(&self) -> History {
        let mut history = History::new();
        for (position, operation) in self.history.operations().iter().enumerate() {
            let mut operation = operation.clone();
            if self.in_doubt.contains(&OpId(position)) {
                operation.outcome = OpOutcome::Unknown;
                operation.returned_ns = None;
                operation.index = None;
            }
            history.push(operation).expect("the operation was already recorded once");
        }
        history
    }

    /// Checks that an acknowledged write is in the log at the reported index.
    pub(super) fn check_reply(&mut self, token: Token, outcome: &Outcome) -> Result<(), Violation> {
        let Some(command) = self.pending_commands.remove(&token) else { return Ok(()) };
        let Outcome::Applied { id, duplicate, .. } = outcome else { return Ok(()) };
        let committed = self.env.witness.ledger.committed(id.index);
        let holds = |entry: &Entry| matches!(&entry.payload, Payload::Data(data) if data.ends_with(&command));
        if committed.is_some_and(|known| known.entry.id == *id && holds(&known.entry)) {
            return Ok(());
        }
        let write = if *duplicate { "an earlier attempt of the write" } else { "the write" };
        let description =
            format!("{write} was acknowledged at {id}, but the log has a different entry there");
        Err(Violation::named("acknowledged writes are in the log")(description))
    }

    /// Remembers the command of a request.
    pub(super) fn record_request(&mut self, token: Token, ask: &Ask) {
        if let Ask::Write(RequestKind::Command { command, .. }) = ask {
            self.pending_commands.insert(token, command.clone());
        }
    }
}
