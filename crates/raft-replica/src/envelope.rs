//! The log entry payload: a command with its session, or an internal entry from the leader.
//!
//! ```text
//! kind u8 · log time u64 (ms) · rest, all little-endian
//! 0 command            rest: the command
//! 1 session command    rest: session u64 · sequence u64 · first outstanding u64 · the command
//! 2 open session       rest: TTL u64 (ms) · since format 2: ID u64 · since format 4: the
//!                      client name, which may be empty
//! 3 check              rest: index u64 · state hash u64 · node u64 · since format 3, if the state
//!                      machine has a digest: digest u64; its time is 0 (none)
//! 4 upgrade            rest: format version u64 · cluster ID u64 · since format 3: state machine
//!                      version u64 · since format 4: the state machine name; its
//!                      time is 0 (none)
//! 5 client command     since format 4; rest: session u64 · sequence u64 · first outstanding u64 ·
//!                      name length u64 · the client name · the command
//! ```
//!
//! A node panics if it applies an entry with an unsupported format version.

use std::mem;

use bytes::{Buf as _, Bytes, TryGetError};
use raft_core::pack::BytesArena;
use raft_core::{Entry, Index, NodeId, Payload};

use crate::request::SessionHeader;
use crate::sessions::Owner;

/// An entry's content, and the log time at which the leader proposed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Envelope {
    /// The log time in milliseconds; see [`crate::log_time`]. It drives session expiry, so a
    /// session expires at the same entry on every replica. 0 in checks and upgrades, which are not
    /// timestamped.
    pub(crate) clock_ms: u64,
    pub(crate) content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    Command {
        session: Option<SessionHeader>,
        /// The client that sent the command. Only encoded if there is a session.
        client: Owner,
        command: Bytes,
    },
    /// The entry carries the TTL, because every replica must use the same value.
    OpenSession {
        ttl_ms: u64,
        /// A random session ID. If absent, the entry's index is the session ID.
        id: Option<u64>,
        /// Only encoded if there is an ID.
        client: Owner,
    },
    /// A hash of the leader's state. Only stored logs contain these, and they have no effect.
    Check(Check),
    /// Switches the cluster to a new format version, starting at this entry.
    Upgrade(Upgrade),
}

/// The hash of a leader's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Check {
    /// The applied index at which the hash was taken.
    pub(crate) index: Index,
    pub(crate) hash: u64,
    /// The leader that appended the entry.
    pub(crate) by: NodeId,
    /// The digest of its state machine.
    pub(crate) digest: Option<u64>,
}

/// Raises the format version and the state machine version, and assigns the random cluster ID if
/// there is none yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Upgrade {
    pub(crate) format_version: u64,
    pub(crate) cluster_id: u64,
    /// The new state machine version, or `None` if it is unchanged.
    pub(crate) machine_version: Option<u64>,
    /// The state machine's name. Empty before format version 4. Only encoded along with
    /// `machine_version`.
    pub(crate) machine: Bytes,
}

/// Maximum number of bytes before the names and the command: the kind and five numbers.
const HEADER_BYTES_MAX: usize = 41;

const COMMAND: u8 = 0;
const SESSION_COMMAND: u8 = 1;
const OPEN_SESSION: u8 = 2;
const CHECK: u8 = 3;
const UPGRADE: u8 = 4;
const CLIENT_COMMAND: u8 = 5;

impl Envelope {
    /// Decodes an entry. Returns `None` if it has no data that this version can read.
    pub(crate) fn from_entry(entry: &Entry) -> Option<Self> {
        match &entry.payload {
            Payload::Data(data) => Self::decode(data.clone()),
            Payload::Noop | Payload::Config(_) => None,
        }
    }

    /// Encodes the envelope into an arena shared with other small entries.
    pub(crate) fn encode(&self, arena: &mut BytesArena) -> Bytes {
        let (kind, numbers, name, command): (_, &[u64], &[u8], &[u8]) = match &self.content {
            Content::Command { session: None, command, .. } => (COMMAND, &[], &[], command),
            Content::Command { session: Some(header), client, command }
                if client.is_anonymous() =>
            {
                (
                    SESSION_COMMAND,
                    &[header.id, header.sequence, header.first_outstanding],
                    &[],
                    command,
                )
            }
            Content::Command { session: Some(header), client: Owner(name), command } => (
                CLIENT_COMMAND,
                &[header.id, header.sequence, header.first_outstanding, name.len() as u64],
                name,
                command,
            ),
            Content::OpenSession { ttl_ms, id: None, .. } => (OPEN_SESSION, &[*ttl_ms], &[], &[]),
            Content::OpenSession { ttl_ms, id: Some(id), client: Owner(name) } => {
                (OPEN_SESSION, &[*ttl_ms, *id], name, &[])
            }
            Content::Upgrade(Upgrade {
                format_version, cluster_id, machine_version: None, ..
            }) => (UPGRADE, &[*format_version, *cluster_id], &[], &[]),
            Content::Upgrade(Upgrade {
                format_version,
                cluster_id,
                machine_version: Some(machine_version),
                machine,
            }) => (UPGRADE, &[*format_version, *cluster_id, *machine_version], machine, &[]),
            Content::Check(Check { index, hash, by, digest: None }) => {
                (CHECK, &[index.0, *hash, by.0], &[], &[])
            }
            Content::Check(Check { index, hash, by, digest: Some(digest) }) => {
                (CHECK, &[index.0, *hash, by.0, *digest], &[], &[])
            }
        };

        let mut head = [0; HEADER_BYTES_MAX];
        head[0] = kind;
        let (slots, _) = head[1..].as_chunks_mut();
        slots[0] = self.clock_ms.to_le_bytes();
        for (slot, number) in slots[1..].iter_mut().zip(numbers) {
            *slot = number.to_le_bytes();
        }
        let head_len = 1 + 8 + 8 * numbers.len(); // The kind, the time and the numbers.
        arena.pack(&[&head[..head_len], name, command])
    }

    /// Decodes an envelope. Returns `None` for bytes that [`Envelope::encode`] cannot have
    /// produced: they come from another version, or are corrupt despite a valid checksum. The
    /// replica must not guess.
    pub(crate) fn decode(mut data: Bytes) -> Option<Self> {
        let kind = data.try_get_u8().ok()?;
        let clock_ms = data.try_get_u64_le().ok()?;
        let content = match kind {
            COMMAND => {
                let command = mem::take(&mut data);
                Content::Command { session: None, client: Owner::ANONYMOUS, command }
            }
            SESSION_COMMAND | CLIENT_COMMAND => {
                let session = SessionHeader {
                    id: data.try_get_u64_le().ok()?,
                    sequence: data.try_get_u64_le().ok()?,
                    first_outstanding: data.try_get_u64_le().ok()?,
                };
                let client =
                    if kind == CLIENT_COMMAND { take_client(&mut data)? } else { Owner::ANONYMOUS };
                Content::Command { session: Some(session), client, command: mem::take(&mut data) }
            }
            OPEN_SESSION => {
                let ttl_ms = data.try_get_u64_le().ok()?;
                let id = take_trailing_number(&mut data).ok()?;
                Content::OpenSession { ttl_ms, id, client: Owner(mem::take(&mut data)) }
            }
            UPGRADE => {
                let format_version = data.try_get_u64_le().ok()?;
                let cluster_id = data.try_get_u64_le().ok()?;
                let machine_version = take_trailing_number(&mut data).ok()?;
                Content::Upgrade(Upgrade {
                    format_version,
                    cluster_id,
                    machine_version,
                    machine: mem::take(&mut data),
                })
            }
            CHECK => Content::Check(Check {
                index: Index(data.try_get_u64_le().ok()?),
                hash: data.try_get_u64_le().ok()?,
                by: NodeId(data.try_get_u64_le().ok()?),
                digest: take_trailing_number(&mut data).ok()?,
            }),
            _ => return None,
        };
        data.is_empty().then_some(Self { clock_ms, content })
    }
}

impl Content {
    /// Decodes an entry's content. Returns `None` if it has no data that this version can read.
    pub(crate) fn from_entry(entry: &Entry) -> Option<Self> {
        Some(Envelope::from_entry(entry)?.content)
    }
}

/// Decodes a length-prefixed client name.
fn take_client(data: &mut Bytes) -> Option<Owner> {
    let length = usize::try_from(data.try_get_u64_le().ok()?).ok()?;
    (1..=data.len()).contains(&length).then(|| Owner(data.split_to(length)))
}

/// Decodes an optional trailing number.
fn take_trailing_number(data: &mut Bytes) -> Result<Option<u64>, TryGetError> {
    if data.is_empty() { Ok(None) } else { data.try_get_u64_le().map(Some) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn an_envelope_survives_a_round_trip(
            clock_ms in any::<u64>(),
            session in any::<Option<(u64, u64, u64)>>(),
            command in proptest::collection::vec(any::<u8>(), 0..40),
            name in "[a-z]{0,9}",
        ) {
            let name_if = |has_one: bool| if has_one { Bytes::from(name.clone()) } else { Bytes::new() };
            let session = session.map(|(id, sequence, first_outstanding)| {
                SessionHeader { id, sequence, first_outstanding }
            });
            let client = Owner(name_if(session.is_some()));
            let content = Content::Command { session, client, command: command.into() };
            let envelope = Envelope { clock_ms, content };
            prop_assert_eq!(Envelope::decode(envelope.encode(&mut BytesArena::default())), Some(envelope));
            for id in [None, Some(!clock_ms)] {
                let client = Owner(name_if(id.is_some()));
                let content = Content::OpenSession { ttl_ms: clock_ms, id, client };
                let envelope = Envelope { clock_ms, content };
                let bytes = envelope.encode(&mut BytesArena::default());
                prop_assert_eq!(Envelope::decode(bytes), Some(envelope));
            }
            for more in [None, Some(clock_ms ^ 7)] {
                let machine = name_if(more.is_some());
                let upgrade = Upgrade { format_version: clock_ms, cluster_id: !clock_ms, machine_version: more, machine };
                let index = Index(clock_ms);
                let by = NodeId(clock_ms ^ 5);
                let check = Check { index, hash: !clock_ms, by, digest: more };
                for content in [Content::Upgrade(upgrade), Content::Check(check)] {
                    let envelope = Envelope { clock_ms: 0, content };
                    let bytes = envelope.encode(&mut BytesArena::default());
                    prop_assert_eq!(Envelope::decode(bytes), Some(envelope));
                }
            }
        }

        #[test]
        fn garbage_is_rejected_or_read_never_a_panic(
            bytes in proptest::collection::vec(prop_oneof![9 => Just(0), 3 => 0..7_u8, 1 => any::<u8>()], 0..60),
        ) {
            if let Some(envelope) = Envelope::decode(bytes.clone().into()) {
                prop_assert_eq!(envelope.encode(&mut BytesArena::default()), Bytes::from(bytes));
            }
        }
    }
}
