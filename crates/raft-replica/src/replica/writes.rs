//! The leader checks the writes of clients, and appends them to the log.
//!
//! The leader refuses a command that is invalid, or for which it lacks disk space, memory or
//! [quota](super::quota). It must decide before the append, because every replica applies a
//! committed entry. The [repetition](super::repetitions) of an earlier write gets the answer to its
//! first attempt instead of a refusal.

use bytes::Bytes;
use raft_core::{Index, Input, Instant, Proposal};

use super::Replica;
use super::memory::command_of;
use crate::envelope::{Content, Envelope};
use crate::request::{Refused, Request, RequestKind};
use crate::sessions::Owner;
use crate::state::{LEVEL_OF_IDS, LEVEL_OF_NAMES};
use crate::state_machine::{Invalid, StateMachine};

/// The most unapplied entries that the leader compares with the state to find their growth. With
/// more entries, it uses the upper bound of their growth.
const COUNTED_MAX: u64 = 4096;

impl<S: StateMachine> Replica<S> {
    /// Appends the requests of clients to the log. `clock_ms` is the wall clock in milliseconds. It
    /// is used only while no entry of the log contains a time. After that, the log's time advances
    /// with `now`.
    pub fn propose(&mut self, now: Instant, clock_ms: u64, requests: Vec<Request>) {
        let anonymous = requests.into_iter().map(|request| (Owner::ANONYMOUS, request));
        self.propose_for(now, clock_ms, anonymous.collect());
    }

    /// Like [`Replica::propose`], with the client that the driver has authenticated for each request.
    /// This method is internal to the programs of this workspace.
    #[doc(hidden)]
    pub fn propose_for(&mut self, now: Instant, clock_ms: u64, requests: Vec<(Owner, Request)>) {
        if let Some(refused) = self.reason_to_refuse_all() {
            for (client, request) in requests {
                self.refuse_write(&client, &request, refused.clone());
            }
            return;
        }
        self.begin_to_lead(now);
        let clock_ms = self.time_of_log(now, clock_ms);

        let mut proposals = Vec::with_capacity(requests.len());
        let mut refused = Vec::new();
        let mut growth_max = requests.iter().map(|(_, it)| self.growth_max(&it.kind)).sum();
        let mut growth = self.growth_of_log_if_near_quota(growth_max);
        for (client, request) in requests {
            match self.reason_to_refuse(&request.kind, growth.as_mut()) {
                None => proposals.push(self.proposal(clock_ms, client, request)),
                Some(why) => {
                    growth_max -= self.growth_max(&request.kind);
                    refused.push((client, request, why));
                }
            }
        }

        let before = self.node.last().index;
        self.node.step(now, Input::Propose(proposals));
        self.note_appended(before, growth_max);
        self.refuse_new_writes(now, clock_ms, refused);
    }

    /// The reason why this leader must refuse every request.
    fn reason_to_refuse_all(&self) -> Option<Refused> {
        if self.refuses_for_space() {
            Some(Refused::DiskFull)
        } else if self.is_loading() && self.is_leader() {
            // Without its state, a leader can check neither the commands nor the quota.
            Some(Refused::Overloaded)
        } else {
            None
        }
    }

    /// Checks a command by the rules that are in use.
    fn validate(&self, command: &Bytes) -> Result<(), Invalid> {
        self.state.machine.validate_by_rules(command, self.state.rules)
    }

    /// Whether a leader has yet to apply entries of earlier terms, or an upgrade of the rules. A
    /// good command may then look invalid or too large. So the leader reports such a refusal as an
    /// overload, after which the client tries again. Internal.
    #[doc(hidden)]
    pub fn has_old_state(&self) -> bool {
        self.state.applied.term < self.node.term() || self.awaits_rules()
    }

    /// Whether a leader may refuse this command as invalid, or because of the quota. Internal.
    #[doc(hidden)]
    pub fn may_refuse(&self, command: &Bytes) -> bool {
        self.validate(command).is_err() || self.may_exceed_quota(command)
    }

    /// The reason why a request must not enter the log, unless it repeats a write. `growth` is the
    /// growth through the log and the requests accepted so far, or `None` if all requests surely
    /// fit into the quota.
    fn reason_to_refuse(&self, kind: &RequestKind, growth: Option<&mut u64>) -> Option<Refused> {
        let RequestKind::Command { command, .. } = kind else { return None };
        // A follower's state may be too old to judge the command. The core will refuse the request
        // and name the leader.
        if !self.is_leader() {
            return None;
        }
        let why = if let Err(Invalid(text)) = self.validate(command) {
            Refused::Invalid(text)
        } else if self.exceeds_memory(command) {
            Refused::Overloaded
        } else if growth.is_some_and(|growth| self.exceeds_quota(command, growth)) {
            Refused::DiskFull
        } else {
            return None;
        };
        Some(if self.has_old_state() { Refused::Overloaded } else { why })
    }

    /// Encodes a request in the format of the log's level.
    pub(super) fn proposal(
        &mut self,
        clock_ms: u64,
        client: Owner,
        Request { token, kind }: Request,
    ) -> Proposal {
        let level = self.level_of_log();
        let client = if level >= LEVEL_OF_NAMES { client } else { Owner::ANONYMOUS };
        let content = match kind {
            RequestKind::OpenSession => {
                let id = (level >= LEVEL_OF_IDS).then(|| self.random.next());
                Content::OpenSession { ttl_ms: self.policy.session_ttl_ms, id, client }
            }
            RequestKind::Command { session, command } => {
                Content::Command { session, client, command }
            }
        };
        let data = Envelope { clock_ms, content }.encode(&mut self.packer);
        Proposal { token, data }
    }
}

/// The check against the quota.
impl<S: StateMachine> Replica<S> {
    /// Sets the maximum number of bytes of [`crate::MemoryUse::state`]. A leader refuses a command that
    /// would exceed it with [`crate::Refused::DiskFull`], and accepts every command that frees
    /// space. A new leader first applies the entries of earlier terms. If the state may exceed the quota
    /// meanwhile, it refuses any command with [`crate::Refused::Overloaded`]. There is no limit by default.
    pub fn set_quota(&mut self, bytes: u64) {
        self.quota.set_limit(bytes);
    }

    /// The most bytes by which a request can enlarge any state.
    fn growth_max(&self, request: &RequestKind) -> u64 {
        match request {
            RequestKind::Command { command, .. } => self.growth_max_of_command(command),
            RequestKind::OpenSession => 0,
        }
    }

    fn growth_max_of_command(&self, command: &Bytes) -> u64 {
        let machine = &self.state.machine;
        command.len() as u64 + machine.item_overhead() * machine.items_written_max(command)
    }

    /// Notes that a leader's entries after `before` can enlarge the state by this many bytes.
    fn note_appended(&mut self, before: Index, growth_max: u64) {
        self.quota.forget_applied(self.state.applied.index);
        let last = self.node.last().index;
        if before < last {
            self.quota.record_batch(last, growth_max);
        }
    }

    /// Notes the entries that a new leader has not applied. Each is a batch of its own, because the
    /// replica may apply them in many steps.
    pub(super) fn note_inherited_entries(&mut self) {
        let batch =
            |(index, command): (Index, Bytes)| (index, self.growth_max_of_command(&command));
        let batches: Vec<_> = self.unapplied_commands().map(batch).collect();
        self.quota.replace_batches(batches);
    }

    /// The growth through the unapplied entries, if this node leads and a further `growth_max`
    /// bytes could exceed the quota. `None` if the requests need no check against the quota.
    fn growth_of_log_if_near_quota(&self, growth_max: u64) -> Option<u64> {
        (self.is_leader() && !self.surely_fits(growth_max)).then(|| self.growth_of_log())
    }

    /// Whether [`Replica::exceeds_quota`] can be true for this command alone. This does not read the log.
    fn may_exceed_quota(&self, command: &Bytes) -> bool {
        !self.surely_fits(self.growth_max_of_command(command))
    }

    fn surely_fits(&self, growth_max: u64) -> bool {
        self.quota.allows(self.state_bytes() + self.growth_max_of_log() + growth_max)
    }

    /// Whether a command would exceed the quota after the state has grown by `growth`. If the
    /// command fits, adds the command's growth to `growth`.
    fn exceeds_quota(&self, command: &[u8], growth: &mut u64) -> bool {
        let own = self.state.machine.growth(command);
        // In an old state, a command may seem to overwrite a key without growth, although the log
        // deletes this key and gives its space to other keys.
        let may_grow = own != 0 || self.has_old_state();
        let exceeds = may_grow && !self.quota.allows(self.state_bytes() + *growth + own);
        if !exceeds {
            *growth += own;
        }
        exceeds
    }

    /// The number of bytes by which the entries that are not applied yet can enlarge the state. All
    /// of them are compared with the present state. So the sum is no less than the growth after any
    /// of the entries, even if some of them first make a value shorter.
    fn growth_of_log(&self) -> u64 {
        let unapplied = self.node.last().index.0.saturating_sub(self.state.applied.index.0);
        // Under the old rules, the state machine cannot tell the growth through a new command.
        if unapplied > COUNTED_MAX || self.awaits_rules() {
            return self.growth_max_of_log();
        }
        self.unapplied_commands().map(|(_, command)| self.state.machine.growth(&command)).sum()
    }

    fn growth_max_of_log(&self) -> u64 {
        self.quota.growth_max_after(self.state.applied.index)
    }

    fn unapplied_commands(&self) -> impl Iterator<Item = (Index, Bytes)> {
        let indexes = (self.state.applied.index.next().0..=self.node.last().index.0).map(Index);
        indexes.filter_map(|index| Some((index, command_of(self.node.entry(index)?)?)))
    }
}
