//! Applies committed entries and loaded snapshots to the state machine.

use raft_core::{Apply, Committed, Input, Instant};

use super::slow_calls::Call;
use super::{INTERNAL_TOKEN, Replica};
use crate::envelope::Envelope;
use crate::jobs::{Job, SnapshotJob};
use crate::request::Outcome;
use crate::state::State;
use crate::state_machine::StateMachine;

impl<S: StateMachine> Replica<S> {
    pub(super) fn apply(&mut self, item: Apply) {
        match item {
            Apply::Install(meta) => {
                self.abandon_next_snapshot();
                self.free_memory_for_loading();
                let job = Job::Load(meta.clone(), self.loading_limits());
                self.turn.snapshots.push(SnapshotJob(job));
                self.loading = Some(meta);
            }
            Apply::Entries(committed) => self.apply_entries(&committed),
        }
    }

    /// Applies entries and responds to their clients. If an entry must wait for the disk or the
    /// next turn, it and all later entries return to the backlog.
    fn apply_entries(&mut self, committed: &Committed) {
        let clock_ms = self.state.sessions.clock_ms();
        for (position, (entry, token)) in committed.iter().enumerate() {
            if self.halt.is_some() {
                return;
            }
            let envelope = Envelope::from_entry(entry);
            if self.awaits_disk(entry, envelope.as_ref()) || !self.prepare(envelope.as_ref()) {
                self.defer_entries(committed, position);
                break;
            }

            let deleted_before = self.state.machine.items_deleted();
            let started_at = self.call_timer.now();
            let outcome = self.state.apply_decoded(entry, envelope.as_ref());
            self.call_timer.record(Call::Apply(entry.id.index), started_at);
            self.report_if_due();
            self.record_copies(entry);
            let deleted = self.state.machine.items_deleted().saturating_sub(deleted_before);
            self.audit.record::<S>(envelope.as_ref(), &outcome, deleted);
            self.report_command(envelope.as_ref(), &outcome);
            self.complete_forwarded(envelope.as_ref(), &outcome);
            if let Outcome::Applied { duplicate: true, .. } = &outcome {
                self.duplicates += 1;
            }
            match token.filter(|token| *token != INTERNAL_TOKEN) {
                Some(token) => self.respond(token, outcome),
                None => self.count_result(&outcome),
            }
        }
        if self.state.sessions.clock_ms() != clock_ms {
            self.update_log_time();
        }
    }

    /// Reports the applied index to the core, which bounds the number of unapplied entries.
    pub(super) fn report_applied(&mut self) {
        if self.loading.is_none() {
            let index = self.state.applied.index;
            // This input is not an external event, so it does not advance the node's time.
            self.node.step(Instant::default(), Input::Applied { index });
        }
    }

    /// Switches to a state loaded from a snapshot.
    pub(super) fn replace_state(&mut self, loaded: State<S>) {
        let old = std::mem::replace(&mut self.state, loaded);
        self.discard(old.machine);
        self.reset_state_peak();
        self.limit_history();
        self.report_if_due();
        self.log_time.follow(self.node.now(), self.state.sessions.clock_ms());
    }
}
