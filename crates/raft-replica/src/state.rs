//! The replicated state: the state machine plus sessions, log time, and a rolling hash for
//! divergence detection.
//!
//! The state is a pure function of the committed entries: even timestamps and random IDs come from
//! them. Every replica therefore has the same state at the same index, and a snapshot can replace
//! the entries before it.
//!
//! # Invariants
//!
//! * Each entry is applied exactly once, in order. An entry in an unknown format terminates the
//!   process.
//! * The hash covers each applied entry and its result, so two replicas with different results
//!   almost certainly have different hashes.
//! * The format version (`format_version`) and the state machine version (`machine_version`) only
//!   change through a log entry, and never decrease. The random cluster ID never changes.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_core::{Entry, Fingerprint, LogId, Payload};

use crate::bytes_io::{put_bytes, put_log_id, put_u64, read_bytes, read_log_id, read_u64};
use crate::envelope::{Content, Envelope, Upgrade};
use crate::format_version::{
    FORMAT_VERSION_MAX, FORMAT_WITH_IDS, FORMAT_WITH_MACHINE_VERSIONS, FORMAT_WITH_NAMES,
};
use crate::random::mix;
use crate::request::{Outcome, Refused, SessionHeader};
use crate::sessions::{DedupResult, Owner, Sessions, Table};
use crate::state_machine::{Image, MachineLimits, StateMachine};
use crate::{applying, machine_name};

/// The length of a snapshot's payload prefix: format version, last log ID, and state hash.
pub(crate) const PREFIX_BYTES: u64 = 32;

/// The same prefix plus the cluster ID (since format 2) and the state machine version (since format
/// 3).
pub(crate) const LONG_PREFIX_BYTES: u64 = PREFIX_BYTES + 16;

/// The state derived from the log.
#[derive(Debug)]
pub(crate) struct State<S> {
    /// The last entry that has been applied.
    pub(crate) applied: LogId,
    /// Hash of all indexes, commands and results so far. If two replicas at the same index have
    /// different hashes, one of them is faulty.
    pub(crate) hash: u64,
    /// The cluster's format version.
    pub(crate) format_version: u32,
    /// The random cluster ID, which distinguishes clusters with the same name. 0 until it is
    /// assigned.
    pub(crate) cluster_id: u64,
    /// The state machine version.
    pub(crate) machine_version: u32,
    pub(crate) sessions: Sessions,
    pub(crate) machine: S,
}

/// An immutable copy of a [`State`], from which a snapshot is written.
pub(crate) struct StateImage<I> {
    pub(crate) applied: LogId,
    hash: u64,
    format_version: u32,
    cluster_id: u64,
    machine_version: u32,
    machine_name: &'static str,
    sessions: Table,
    pub(crate) machine: I,
}

impl<S: StateMachine> State<S> {
    pub(crate) fn new(mut machine: S) -> Self {
        machine.use_version(1);
        Self {
            applied: LogId::ZERO,
            hash: 0,
            format_version: 1,
            cluster_id: 0,
            machine_version: 1,
            sessions: Sessions::default(),
            machine,
        }
    }

    /// Applies a committed entry. Returns the outcome for the client that requested it.
    ///
    /// # Panics
    ///
    /// If the entry is out of order or in an unknown format. A replica that guessed would diverge
    /// from the others.
    pub(crate) fn apply(&mut self, entry: &Entry) -> Outcome {
        self.apply_decoded(entry, Envelope::from_entry(entry).as_ref())
    }

    /// Lets the state machine do some of the work for the next entry. See
    /// [`StateMachine::prepare`].
    pub(crate) fn prepare(&mut self, envelope: Option<&Envelope>) -> u64 {
        let Some(Content::Command { command, .. }) = envelope.map(|envelope| &envelope.content)
        else {
            return 0;
        };
        applying::entry(self.applied.index.next(), || self.machine.prepare(command))
    }

    /// Like [`State::apply`], with the result of [`Envelope::from_entry`] for this entry.
    pub(crate) fn apply_decoded(&mut self, entry: &Entry, envelope: Option<&Envelope>) -> Outcome {
        assert_eq!(entry.id.index, self.applied.index.next(), "applied {}", self.applied);
        self.applied = entry.id;
        let (command, outcome): (&[u8], _) = match &entry.payload {
            Payload::Noop | Payload::Config(_) => (&[], empty_outcome(entry.id)),
            Payload::Data(data) => {
                let envelope = envelope.unwrap_or_else(|| {
                    panic!("entry {} is in a format that this version does not support", entry.id)
                });
                let outcome =
                    applying::entry(entry.id.index, || self.apply_envelope(entry.id, envelope));
                (data, outcome)
            }
        };
        self.hash = roll_hash(self.hash, entry.id, command, &outcome);
        outcome
    }

    /// What the divergence check compares.
    pub(crate) fn fingerprint(&self) -> Fingerprint {
        Fingerprint { hash: self.hash, digest: self.machine.digest() }
    }

    fn apply_envelope(&mut self, id: LogId, envelope: &Envelope) -> Outcome {
        self.sessions.advance(envelope.clock_ms);
        match &envelope.content {
            Content::OpenSession { ttl_ms, id: random, client } => {
                let requested_id = random.unwrap_or(id.index.0);
                let session = self.sessions.open(client, requested_id, id.index.0, *ttl_ms);
                Outcome::SessionOpened { id, session }
            }
            Content::Command { session: None, command, .. } => {
                let result = self.machine.apply_at_version(
                    command,
                    self.machine_version,
                    self.sessions.clock_ms(),
                );
                Outcome::Applied { id, result, duplicate: false }
            }
            Content::Command { session: Some(header), client, command } => {
                self.apply_once(id, client, header, command)
            }
            Content::Check(_) => empty_outcome(id),
            Content::Upgrade(upgrade) => {
                self.upgrade(id, upgrade);
                empty_outcome(id)
            }
        }
    }

    /// Raises the format version and the state machine version. Never lowers them, and never
    /// changes the cluster ID.
    fn upgrade(&mut self, id: LogId, upgrade: &Upgrade) {
        let &Upgrade { format_version, cluster_id, machine_version, ref machine } = upgrade;
        if let Err(error) = machine_name::check::<S>(machine) {
            panic!("entry {id}: {error}");
        }
        let supported = u32::try_from(format_version)
            .ok()
            .filter(|&format_version| format_version <= FORMAT_VERSION_MAX);
        let format_version = supported.unwrap_or_else(|| {
            panic!(
                "entry {id} needs format version {format_version}, but this binary supports up to \
                 {FORMAT_VERSION_MAX}"
            )
        });
        self.set_format_version(self.format_version.max(format_version), cluster_id);
        let Some(machine_version) = machine_version else { return };
        let newest = self.machine.version();
        let supported = u32::try_from(machine_version)
            .ok()
            .filter(|&machine_version| machine_version <= newest);
        let machine_version = supported.unwrap_or_else(|| {
            panic!(
                "entry {id} upgrades the state machine to version {machine_version}, but this binary \
                 supports up to {newest}"
            )
        });
        if self.machine_version < machine_version {
            self.machine_version = machine_version;
            self.machine.use_version(machine_version);
        }
    }

    /// Sets the format version, and the cluster ID if there is none yet.
    pub(crate) fn set_format_version(&mut self, format_version: u32, cluster_id: u64) {
        self.format_version = format_version;
        if format_version >= FORMAT_WITH_NAMES {
            self.sessions.raise_result_limit();
        }
        if format_version >= FORMAT_WITH_IDS {
            self.sessions.enable_result_limits();
            let has_id = self.cluster_id != 0;
            if !has_id {
                self.cluster_id = cluster_id;
            }
        }
    }

    fn apply_once(
        &mut self,
        id: LogId,
        client: &Owner,
        header: &SessionHeader,
        command: &Bytes,
    ) -> Outcome {
        match self.sessions.check_duplicate(client, header, id.index.0) {
            DedupResult::New => {
                let result = self.machine.apply_at_version(
                    command,
                    self.machine_version,
                    self.sessions.clock_ms(),
                );
                self.sessions.cache_response(header, id, result.clone());
                Outcome::Applied { id, result, duplicate: false }
            }
            DedupResult::Duplicate(id, result) => Outcome::Applied { id, result, duplicate: true },
            DedupResult::Refused(refused) => Outcome::Refused(refused),
        }
    }

    pub(crate) fn image(&self) -> StateImage<S::Image> {
        StateImage {
            applied: self.applied,
            hash: self.hash,
            format_version: self.format_version,
            cluster_id: self.cluster_id,
            machine_version: self.machine_version,
            machine_name: S::NAME,
            sessions: self.sessions.table().clone(),
            machine: self.machine.image(),
        }
    }

    pub(crate) fn restore(source: &mut dyn Read, limits: MachineLimits) -> io::Result<Self> {
        Self::restore_with(source, |source| S::restore_within(source, limits))
    }

    /// Like [`State::restore`], but `read_machine` reads the rest of the source.
    pub(crate) fn restore_with(
        source: &mut dyn Read,
        read_machine: impl FnOnce(&mut dyn Read) -> io::Result<S>,
    ) -> io::Result<Self> {
        // A snapshot format is numbered after the first cluster format version that uses it.
        let format = read_u64(source)?;
        let supported =
            u32::try_from(format).ok().filter(|format| (1..=FORMAT_VERSION_MAX).contains(format));
        let Some(format) = supported else {
            let text = format!(
                "its state is in format version {format}, but this binary reads versions up to \
                 {FORMAT_VERSION_MAX}"
            );
            return Err(io::Error::new(io::ErrorKind::Unsupported, text));
        };
        let applied = read_log_id(source)?;
        let hash = read_u64(source)?;
        let cluster_id = if format >= FORMAT_WITH_IDS { read_u64(source)? } else { 0 };
        let machine_version =
            if format >= FORMAT_WITH_MACHINE_VERSIONS { read_u64(source)? } else { 1 };
        if format >= FORMAT_WITH_NAMES {
            machine_name::check::<S>(&read_bytes(source)?)?;
        }
        let mut state = Self {
            applied,
            hash,
            format_version: format,
            cluster_id,
            machine_version: u32::try_from(machine_version).unwrap_or(u32::MAX),
            sessions: Sessions::read_from(source, format)?,
            machine: read_machine(source)?,
        };
        state.set_format_version(format, cluster_id);
        let newest = state.machine.version();
        if newest < state.machine_version {
            let text = format!(
                "the cluster uses version {machine_version} of the state machine, but this binary supports \
                 versions up to {newest}"
            );
            return Err(io::Error::new(io::ErrorKind::Unsupported, text));
        }
        state.machine.use_version(state.machine_version);
        Ok(state)
    }
}

/// Reads the state hash from the first [`PREFIX_BYTES`] bytes of a snapshot's payload. `None` if
/// the format is unknown.
pub(crate) fn parse_hash(mut prefix: &[u8]) -> Option<u64> {
    let format = read_u64(&mut prefix).ok()?;
    read_log_id(&mut prefix).ok()?;
    let hash = read_u64(&mut prefix).ok()?;
    (1..=u64::from(FORMAT_VERSION_MAX)).contains(&format).then_some(hash)
}

/// Reads the cluster ID from the first [`LONG_PREFIX_BYTES`] bytes of a snapshot's payload. `None`
/// if it is absent or the format is unknown.
pub(crate) fn parse_cluster_id(prefix: &[u8]) -> Option<u64> {
    let format = read_u64(&mut &*prefix).ok()?;
    let mut rest = prefix.get(usize::try_from(PREFIX_BYTES).ok()?..)?;
    if (u64::from(FORMAT_WITH_IDS)..=u64::from(FORMAT_VERSION_MAX)).contains(&format) {
        read_u64(&mut rest).ok()
    } else {
        None
    }
}

/// Reads the state machine version from the first [`LONG_PREFIX_BYTES`] bytes of a snapshot's
/// payload. `None` if it is absent or the format is unknown.
pub(crate) fn parse_machine_version(prefix: &[u8]) -> Option<u64> {
    let format = u32::try_from(read_u64(&mut &*prefix).ok()?).ok()?;
    let mut rest = prefix.get(usize::try_from(PREFIX_BYTES + 8).ok()?..)?;
    if (FORMAT_WITH_MACHINE_VERSIONS..=FORMAT_VERSION_MAX).contains(&format) {
        read_u64(&mut rest).ok()
    } else {
        None
    }
}

impl<I: Image> StateImage<I> {
    pub(crate) fn applied(&self) -> LogId {
        self.applied
    }

    pub(crate) fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        put_u64(sink, self.format_version.into())?;
        put_log_id(sink, self.applied)?;
        put_u64(sink, self.hash)?;
        if self.format_version >= FORMAT_WITH_IDS {
            put_u64(sink, self.cluster_id)?;
        }
        if self.format_version >= FORMAT_WITH_MACHINE_VERSIONS {
            put_u64(sink, self.machine_version.into())?;
        }
        if self.format_version >= FORMAT_WITH_NAMES {
            put_bytes(sink, self.machine_name.as_bytes())?;
        }
        self.sessions.write_to(sink, self.format_version)?;
        self.machine.write_to(sink)
    }
}

impl<I> std::fmt::Debug for StateImage<I> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StateImage").field("applied", &self.applied).finish_non_exhaustive()
    }
}

/// The outcome of an entry that no client requested.
fn empty_outcome(id: LogId) -> Outcome {
    Outcome::Applied { id, result: Bytes::new(), duplicate: false }
}

/// Folds an applied entry into the hash: its index, its term, and the checksums of its command and
/// result. The hash detects accidental divergence, but not tampering.
fn roll_hash(hash: u64, id: LogId, command: &[u8], outcome: &Outcome) -> u64 {
    // An outcome without result bytes is hashed as a constant that only identifies its variant.
    let result = match outcome {
        Outcome::Applied { result, duplicate, .. } => {
            crc32c::crc32c_append(u32::from(*duplicate), result)
        }
        Outcome::SessionOpened { .. } => 2,
        Outcome::Read { .. } | Outcome::Done => 3,
        Outcome::Refused(refused) => match refused {
            Refused::SessionUnknown => 4,
            Refused::SessionStale => 5,
            Refused::Overloaded => 6,
            Refused::NotLeader { .. }
            | Refused::OutcomeUnknown
            | Refused::DiskFull
            | Refused::Invalid(_)
            | Refused::Transferring { .. }
            | Refused::Membership(_)
            | Refused::Transfer(_) => 7,
        },
    };
    let sums = u64::from(crc32c::crc32c(command)) << 32 | u64::from(result);
    let mut z = mix(hash ^ sums);
    z = mix(z ^ id.index.0);
    mix(z ^ id.term.0)
}
