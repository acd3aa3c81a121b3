//! Results for clients, with a limit in bytes for each turn.
//!
//! A short request can have a long result, for example a read of a large value or a failed compare-and-swap. If the
//! replica answered many such requests in one turn, all their results would be in memory at the same time. A turn
//! therefore ends with the result that exceeds the limit. The replica applies the remaining entries and answers the
//! remaining queries in the next turns, in the same order.
//!
//! The work for long commands has a limit for each turn, too, so that heartbeats leave in time.

use bytes::Bytes;
use raft_core::{Apply, Committed, Index, Token};

use super::{Reading, Replica};
use crate::envelope::Envelope;
use crate::request::{Answer, Outcome, Refused};
use crate::state_machine::{Invalid, StateMachine};

/// Bytes of results in a turn, before the last result, unless the driver sets another limit.
pub(super) const TURN_BYTES_MAX: usize = 8 << 20;

/// The maximum number of reads in a turn that the driver executes itself. Each may take long.
const MACHINE_READS_MAX: usize = 64;

/// The cost of [`StateMachine::prepare`] in a turn, which takes a few milliseconds. A higher cost also counts for the
/// following turns. They are then short, so the messages that have waited can pass through all queues.
const TURN_COST_MAX: u64 = 32_768;

impl<S: StateMachine> Replica<S> {
    /// Whether the last turn ended at its limit, so that the next turn has more results at once. Before that turn, the
    /// driver should send the results that it has.
    pub fn has_more_results(&self) -> bool {
        let can_apply = !self.backlog.is_empty() && !self.backlog_awaits_disk();
        self.loading.is_none() && (can_apply || self.reads.has_due())
    }

    /// Sets the limit in bytes for the results of a turn. The default is 8 MiB.
    pub fn limit_results(&mut self, bytes: usize) {
        self.result_bytes_max = bytes;
    }

    fn is_full(&self) -> bool {
        self.result_bytes_max < self.result_bytes
    }

    /// Lets the state machine prepare the next entry. Returns whether this turn can apply it.
    pub(super) fn prepare(&mut self, envelope: Option<&Envelope>) -> bool {
        while self.may_apply() {
            match self.state.prepare(envelope) {
                0 => return true,
                cost => self.cost += cost,
            }
        }
        false
    }

    fn may_apply(&self) -> bool {
        !self.is_full() && self.cost < TURN_COST_MAX
    }

    /// Renews the limits for the next turn.
    pub(super) fn end_turn(&mut self) {
        (self.result_bytes, self.cost) = (0, self.cost.saturating_sub(TURN_COST_MAX));
    }

    /// Applies committed entries until the turn is full, a snapshot must be loaded, or an entry waits for the disk.
    pub(super) fn apply_backlog(&mut self) {
        while self.loading.is_none()
            && self.may_apply()
            && !self.backlog_awaits_disk()
            && let Some(apply) = self.backlog.pop_front()
        {
            self.apply(apply);
        }
    }

    /// Keeps the entries from position `at` on for the next turn.
    pub(super) fn postpone(&mut self, committed: &Committed, at: usize) {
        let entries = committed.entries.part(at..committed.entries.len());
        let first = entries.first().map_or(Index(0), |entry| entry.id.index);
        let tokens = committed.tokens.iter().filter(|(index, _)| first <= *index);
        let tokens = tokens.copied().collect();
        self.backlog.push_front(Apply::Entries(Committed { entries, tokens }));
    }

    /// Answers queries whose index is applied until the turn is full. They wait while a snapshot is being loaded.
    pub(super) fn answer_ready(&mut self) {
        let applied = self.state.applied.index;
        self.reads.note_applied(applied);
        while self.loading.is_none()
            && !self.is_full()
            && let Some((token, reading)) = self.reads.pop_due()
        {
            match reading {
                Reading::Query(query) => self.answer_query(token, &query),
                Reading::Backup(request) => self.await_snapshot(token, request),
                Reading::Machine => {
                    self.result_bytes += self.result_bytes_max / MACHINE_READS_MAX;
                    self.answer(token, Outcome::Read { applied, result: Bytes::new() });
                }
                Reading::Applied => {
                    self.answer(token, Outcome::Read { applied, result: Bytes::new() });
                }
            }
        }
    }

    fn answer_query(&mut self, token: Token, query: &[u8]) {
        let applied = self.state.applied.index;
        let outcome = match self.state.machine.query(query) {
            Ok(result) => Outcome::Read { applied, result },
            Err(Invalid(text)) => Outcome::Refused(Refused::Invalid(text)),
        };
        self.answer(token, outcome);
    }

    pub(super) fn answer(&mut self, token: Token, outcome: Outcome) {
        self.count_result(&outcome);
        self.turn.answers.push(Answer { token, outcome });
    }

    /// Counts a result. A follower needs as much time for it as the leader.
    pub(super) fn count_result(&mut self, outcome: &Outcome) {
        if let Outcome::Applied { result, .. } | Outcome::Read { result, .. } = outcome {
            self.result_bytes += result.len();
        }
    }
}
