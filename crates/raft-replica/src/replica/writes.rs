//! Admission control: the leader checks client writes and appends them to the log.
//!
//! The leader rejects a command if it is invalid, or if there is not enough disk space, memory or
//! [quota](super::quota). It must decide before appending, because every replica applies a
//! committed entry. A [retry](super::retries) of an earlier write receives the original
//! response instead of a rejection.

use bytes::Bytes;
use raft_core::{Index, Input, Instant, Proposal};

use super::Replica;
use super::memory::decode_command;
use crate::envelope::{Content, Envelope};
use crate::format_version::{FORMAT_WITH_IDS, FORMAT_WITH_NAMES};
use crate::panic_guard;
use crate::request::{Refused, Request, RequestKind};
use crate::sessions::Owner;
use crate::state_machine::{Invalid, StateMachine};

/// The maximum number of unapplied entries whose growth the leader evaluates against the state.
/// Beyond that, it uses the upper bound.
const SCANNED_ENTRIES_MAX: u64 = 4096;

impl<S: StateMachine> Replica<S> {
    /// Appends requests to the log, each with its authenticated client. `clock_ms` is the wall
    /// clock in milliseconds. It is only used until an entry carries a timestamp. After that, log
    /// time advances with `now`.
    pub fn propose(&mut self, now: Instant, clock_ms: u64, requests: Vec<(Owner, Request)>) {
        if let Some(rejected) = self.reason_to_reject_all() {
            for (client, request) in requests {
                self.reject_write(&client, &request, rejected.clone());
            }
            return;
        }
        self.prepare_to_lead(now);
        let clock_ms = self.entry_timestamp(now, clock_ms);

        let mut proposals = Vec::with_capacity(requests.len());
        let mut rejected = Vec::new();
        let mut growth_max =
            requests.iter().map(|(_, request)| self.growth_max(&request.kind)).sum();
        let mut growth = self.unapplied_growth_if_near_quota(growth_max);
        for (client, request) in requests {
            match self.reason_to_reject(&request.kind, growth.as_mut()) {
                None => proposals.push(self.proposal(clock_ms, client, request)),
                Some(reason) => {
                    growth_max -= self.growth_max(&request.kind);
                    rejected.push((client, request, reason));
                }
            }
        }

        let before = self.node.last().index;
        self.node.step(now, Input::Propose(proposals));
        self.record_appended(before, growth_max);
        self.reject_new_writes(now, clock_ms, rejected);
    }

    /// The reason to reject all requests right now, if there is one.
    fn reason_to_reject_all(&self) -> Option<Refused> {
        if self.rejects_deletions() {
            Some(Refused::DiskFull)
        } else if self.is_loading() && self.is_leader() {
            // While a snapshot is loading, the leader can check neither the commands nor the quota.
            Some(Refused::Overloaded)
        } else {
            None
        }
    }

    /// Validates a command against the active state machine version.
    fn validate(&self, command: &Bytes) -> Result<(), Invalid> {
        panic_guard::catch("validate", || {
            self.state.machine.validate_at_version(command, self.state.machine_version)
        })
    }

    /// Whether a leader has yet to apply entries from earlier terms, or a state machine upgrade. A
    /// valid command may then look invalid or too large, so the leader reports such a rejection as
    /// overload, and the client retries.
    pub(crate) fn has_old_state(&self) -> bool {
        self.state.applied.term < self.node.term() || self.awaits_version()
    }

    /// Whether a leader might reject this command as invalid or over quota.
    pub(crate) fn may_refuse(&self, command: &Bytes) -> bool {
        self.validate(command).is_err() || self.may_exceed_quota(command)
    }

    /// Why a request must not be appended, unless it is a retry. `growth` is the growth from the
    /// log and the requests accepted so far, or `None` if all requests are certain to fit within
    /// the quota.
    fn reason_to_reject(&self, kind: &RequestKind, growth: Option<&mut u64>) -> Option<Refused> {
        let RequestKind::Command { command, .. } = kind else { return None };
        // A follower's state may be too stale to validate the command. The core will reject the
        // request with a leader hint.
        if !self.is_leader() {
            return None;
        }
        let reason = if let Err(Invalid(text)) = self.validate(command) {
            Refused::Invalid(text)
        } else if self.exceeds_memory(command) {
            Refused::Overloaded
        } else if (self.accepts_only_deletions() && !self.state.machine.frees_space(command))
            || growth.is_some_and(|growth| self.exceeds_quota(command, growth))
        {
            Refused::DiskFull
        } else {
            return None;
        };
        Some(if self.has_old_state() { Refused::Overloaded } else { reason })
    }

    /// Encodes a request in the log's format version.
    pub(super) fn proposal(
        &mut self,
        clock_ms: u64,
        client: Owner,
        Request { token, kind }: Request,
    ) -> Proposal {
        let format_version = self.format_version_at_log_end();
        let client = if format_version >= FORMAT_WITH_NAMES { client } else { Owner::ANONYMOUS };
        let content = match kind {
            RequestKind::OpenSession => {
                let id = (format_version >= FORMAT_WITH_IDS).then(|| self.random.next());
                Content::OpenSession { ttl_ms: self.policy.session_ttl_ms, id, client }
            }
            RequestKind::Command { session, command } => {
                Content::Command { session, client, command }
            }
        };
        let data = Envelope { clock_ms, content }.encode(&mut self.arena);
        Proposal { token, data }
    }
}

/// Quota enforcement.
impl<S: StateMachine> Replica<S> {
    /// Sets the limit for [`crate::MemoryUse::state`] in bytes. There is none by default.
    ///
    /// A leader rejects a command that would exceed it with [`crate::Refused::DiskFull`], and
    /// accepts every command that frees space. A new leader first applies the entries from earlier
    /// terms. If the state might exceed the quota in the meantime, it rejects any command with
    /// [`crate::Refused::Overloaded`].
    pub fn set_quota(&mut self, bytes: u64) {
        self.quota.set_limit(bytes);
    }

    /// An upper bound on how many bytes a request can add to any state.
    fn growth_max(&self, request: &RequestKind) -> u64 {
        match request {
            RequestKind::Command { command, .. } => self.command_growth_max(command),
            RequestKind::OpenSession => 0,
        }
    }

    fn command_growth_max(&self, command: &Bytes) -> u64 {
        let machine = &self.state.machine;
        command.len() as u64 + machine.item_overhead() * machine.items_written_max(command)
    }

    /// Records that the leader's entries after `before` can grow the state by this many bytes.
    fn record_appended(&mut self, before: Index, growth_max: u64) {
        self.quota.drop_applied(self.state.applied.index);
        let last = self.node.last().index;
        if before < last {
            self.quota.record_batch(last, growth_max);
        }
    }

    /// Records a new leader's unapplied entries. Each is a separate batch, because the replica may
    /// apply them in many steps.
    pub(super) fn record_inherited_entries(&mut self) {
        let batch = |(index, command): (Index, Bytes)| (index, self.command_growth_max(&command));
        let batches: Vec<_> = self.unapplied_commands().map(batch).collect();
        self.quota.replace_batches(batches);
    }

    /// The growth from the unapplied entries, if this node is the leader and another `growth_max`
    /// bytes could exceed the quota. `None` if the requests do not need a quota check.
    fn unapplied_growth_if_near_quota(&self, growth_max: u64) -> Option<u64> {
        (self.is_leader() && !self.fits_in_worst_case(growth_max)).then(|| self.unapplied_growth())
    }

    /// Whether [`Replica::exceeds_quota`] can be true for this command alone. This does not read
    /// the log.
    pub(crate) fn may_exceed_quota(&self, command: &Bytes) -> bool {
        !self.fits_in_worst_case(self.command_growth_max(command))
    }

    fn fits_in_worst_case(&self, growth_max: u64) -> bool {
        self.quota.allows(self.state_bytes() + self.unapplied_growth_max() + growth_max)
    }

    /// Whether a command would exceed the quota after the state has grown by `growth`. If the
    /// command fits, adds the command's growth to `growth`.
    fn exceeds_quota(&self, command: &[u8], growth: &mut u64) -> bool {
        let command_growth = self.state.machine.growth(command);
        // Against a stale state, a command may appear to overwrite a key without growth, even
        // though unapplied entries delete that key and use the freed space for other keys.
        let may_grow = command_growth != 0 || self.has_old_state();
        let exceeds = may_grow && !self.quota.allows(self.state_bytes() + *growth + command_growth);
        if !exceeds {
            *growth += command_growth;
        }
        exceeds
    }

    /// How many bytes the unapplied entries can add to the state. Each is evaluated against the
    /// current state, so the sum bounds the growth after any of them, even if some first shrink a
    /// value.
    fn unapplied_growth(&self) -> u64 {
        let unapplied = self.node.last().index.0.saturating_sub(self.state.applied.index.0);
        // At its old version, the state machine cannot compute the growth from a new command.
        if unapplied > SCANNED_ENTRIES_MAX || self.awaits_version() {
            return self.unapplied_growth_max();
        }
        self.unapplied_commands().map(|(_, command)| self.state.machine.growth(&command)).sum()
    }

    fn unapplied_growth_max(&self) -> u64 {
        self.quota.growth_max_after(self.state.applied.index)
    }

    fn unapplied_commands(&self) -> impl Iterator<Item = (Index, Bytes)> {
        let indexes = (self.state.applied.index.next().0..=self.node.last().index.0).map(Index);
        indexes.filter_map(|index| Some((index, decode_command(self.node.entry(index)?)?)))
    }
}
