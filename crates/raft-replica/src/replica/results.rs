//! Applies committed entries and serves reads, within the [per-turn limits](super::turn_limits).
//! The rest carry over to later turns, in order.

use bytes::Bytes;
use raft_core::{Apply, Committed, Index, Token};

use super::slow_calls::Call;
use super::{ReadKind, Replica};
use crate::envelope::Envelope;
use crate::panic_guard;
use crate::request::{Answer, Outcome, Refused};
use crate::state_machine::{Invalid, StateMachine};

impl<S: StateMachine> Replica<S> {
    /// Whether the last turn hit its limit, so that more results are available immediately. The
    /// event loop should send the results that it has before starting the next turn.
    pub fn has_more_results(&self) -> bool {
        let can_apply = !self.backlog.is_empty() && !self.backlog_awaits_disk();
        self.loading.is_none() && (can_apply || self.reads.has_due())
    }

    /// Sets the maximum total size of a turn's results. The default is 8 MiB.
    pub(crate) fn limit_results(&mut self, bytes: usize) {
        self.turn_limits.set_result_bytes_max(bytes);
    }

    /// Lets the state machine prepare the next entry. Returns whether this turn can apply it.
    pub(super) fn prepare(&mut self, envelope: Option<&Envelope>) -> bool {
        while self.turn_limits.may_apply() {
            match self.state.prepare(envelope) {
                0 => return true,
                cost => self.turn_limits.count_cost(cost),
            }
        }
        false
    }

    /// Applies committed entries until the turn's budget is exhausted, a snapshot must be loaded,
    /// or an entry must become durable first.
    pub(super) fn apply_backlog(&mut self) {
        while self.loading.is_none()
            && self.turn_limits.may_apply()
            && !self.backlog_awaits_disk()
            && let Some(apply) = self.backlog.pop_front()
        {
            self.apply(apply);
        }
    }

    /// Defers the entries from position `at` onwards to the next turn.
    pub(super) fn defer_entries(&mut self, committed: &Committed, at: usize) {
        let entries = committed.entries.part(at..committed.entries.len());
        let first = entries.first().map_or(Index(0), |entry| entry.id.index);
        let tokens = committed.tokens.iter().filter(|(index, _)| first <= *index);
        let tokens = tokens.copied().collect();
        self.backlog.push_front(Apply::Entries(Committed { entries, tokens }));
    }

    /// Serves reads whose index is applied, until the turn's budget is exhausted. Reads wait while
    /// a snapshot is loading, and linearizable ones until the state is trusted.
    pub(super) fn serve_ready_reads(&mut self) {
        let applied = self.state.applied.index;
        if self.is_trusted() {
            self.reads.record_applied(applied);
        }
        while self.loading.is_none()
            && self.turn_limits.has_result_budget()
            && let Some((token, kind)) = self.reads.pop_due()
        {
            match kind {
                ReadKind::Query(query) => self.serve_query(token, &query),
                ReadKind::Backup(request) => self.await_snapshot(token, request),
                ReadKind::Machine => {
                    self.turn_limits.count_machine_read();
                    self.respond(token, Outcome::Read { applied, result: Bytes::new() });
                }
                ReadKind::Applied => {
                    self.respond(token, Outcome::Read { applied, result: Bytes::new() });
                }
            }
        }
    }

    fn serve_query(&mut self, token: Token, query: &[u8]) {
        let applied = self.state.applied.index;
        let started_at = self.call_timer.now();
        let result = panic_guard::catch("query", || self.state.machine.query(query));
        self.call_timer.record(Call::Query(query), started_at);
        let outcome = match result {
            Ok(result) => Outcome::Read { applied, result },
            Err(Invalid(text)) => Outcome::Refused(Refused::Invalid(text)),
        };
        self.respond(token, outcome);
    }

    pub(super) fn respond(&mut self, token: Token, outcome: Outcome) {
        self.count_result(&outcome);
        self.turn.answers.push(Answer { token, outcome });
    }

    /// Counts a result against the limit of this turn. Results without a client count too, because
    /// a follower needs as much time to compute them as the leader.
    pub(super) fn count_result(&mut self, outcome: &Outcome) {
        if let Outcome::Applied { result, .. } | Outcome::Read { result, .. } = outcome {
            self.turn_limits.count_result(result.len());
        }
    }
}
