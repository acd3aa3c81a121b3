//! The MVCC store, and its image: a copy-on-write view from which a snapshot is written.
//!
//! The map is a persistent data structure: cloning takes constant time and shares all data. The
//! server can therefore take a snapshot without blocking later commands. The map is a B-tree that
//! stores short keys inline. A lookup among a hundred thousand keys follows only a handful of
//! pointers; a binary tree would follow several at each level. The store copies keys and values out
//! of the command, because a small value would otherwise pin the whole message in memory. Only
//! [`Store::apply_and_keep`] shares a large value's buffer with its command.
//!
//! A new store starts at state machine version 1, which has only keys and values. Version 2 adds
//! revisions, history, leases and the commands in [`crate::request`]. Version 3 adds the users and
//! roles in [`crate::auth`]. Since version 4, a compare-and-swap or append keeps the key's lease.
//! Version 5 has a smaller image.
//!
//! # Invariants
//!
//! * The same commands in the same order produce the same replies and the same image. The store
//!   never reads a clock.
//! * Since version 2, a command that changes any number of keys increments the revision by
//!   exactly 1.
//! * Commands are atomic to readers, even long ones that execute incrementally.
//! * Replicated commands may depend only on the most recent 1 MiB of MVCC history, because that is
//!   all that every node is guaranteed to retain.

mod authorization;
mod by_revision;
mod execution;
mod history;
mod image;
mod import;
mod leases;
mod long_commands;
mod range;
mod range_view;
mod revisions;
mod txn;
mod usage;
mod version;

use std::sync::Arc;

use bytes::Bytes;

pub use self::by_revision::ByRevision;
pub(crate) use self::history::History;
pub use self::history::{HistoryLimits, WINDOW_BYTES};
pub use self::image::{ImageKeys, StoreImage};
pub use self::import::HistoryImport;
pub use self::leases::Lease;
use self::leases::Leases;
pub use self::long_commands::LongCommands;
pub use self::range::{RangeScan, ReadBudget};
pub use self::range_view::RangeView;
pub use self::usage::{PrefixUsage, Usage};
pub use self::version::{Change, KeyInfo, Version};
use self::version::{Entry, Value};
use crate::auth::{Auth, AuthChange};
use crate::command::{Command, CommandRef, InvalidCommand, Reply};
use crate::key::Key;
use crate::query::{Answer, Query};
use crate::request::{NO_LEASE, Outline, Request, Response, StoreError};
use crate::tree::Tree;
use crate::{KeyRange, RANGE_BYTES_MAX, RANGE_PAIRS_MAX, VALUE_BYTES_MAX};

/// An ordered map of keys to values. Cloning takes constant time.
#[derive(Clone, Debug)]
pub struct Store {
    pairs: Tree<Key, Entry>,
    /// Total length of all keys and values.
    bytes: u64,
    /// Number of proposals applied so far.
    proposals: u64,
    /// A running hash over the data and the order of all proposals.
    proposals_hash: u64,
    /// The state machine version.
    version: u32,
    /// Incremented by each command that changes a key.
    revision: i64,
    /// The store revision before the current command started.
    base_revision: i64,
    /// The revision of the last compaction. -1 before the first compaction.
    compacted: i64,
    history: History,
    leases: Leases,
    auth: Arc<Auth>,
    /// The number of keys deleted since the store was loaded. It is not replicated state.
    keys_deleted: u64,
}

/// The first state machine version with revisions, history and leases.
const VERSION_WITH_REVISIONS: u32 = 2;

/// The first state machine version with users and roles.
const VERSION_WITH_USERS: u32 = 3;

/// The first state machine version in which a read-modify-write keeps the key's lease.
const VERSION_KEEPING_LEASES: u32 = 4;

/// The first state machine version whose image holds each value once.
const VERSION_WITH_UNDO_LOG: u32 = 5;

/// The latest state machine version.
pub const MACHINE_VERSION_MAX: u32 = 5;

impl Default for Store {
    fn default() -> Self {
        Self {
            pairs: Tree::default(),
            bytes: 0,
            proposals: 0,
            proposals_hash: 0,
            version: 1,
            revision: 1,
            base_revision: 1,
            compacted: -1,
            history: History::default(),
            leases: Leases::default(),
            auth: Arc::default(),
            keys_deleted: 0,
        }
    }
}

/// Two stores are equal if all commands have the same effect on them. Their older history may
/// differ.
impl PartialEq for Store {
    fn eq(&self, other: &Self) -> bool {
        let numbers = |store: &Self| {
            (
                store.proposals,
                store.proposals_hash,
                store.version,
                store.revision,
                store.compacted,
                store.window_start(),
            )
        };
        let first = self.window_start();
        let after_compaction = |change| Change::after_compaction(change, self.compacted);
        let [window, other_window] =
            [self, other].map(|store| store.history.changes(first).map(after_compaction));
        numbers(self) == numbers(other)
            && self.pairs == other.pairs
            && self.leases == other.leases
            && self.auth == other.auth
            && self.history.size_from(first) == other.history.size_from(first)
            && window.eq(other_window)
    }
}

impl Eq for Store {}

impl Store {
    /// Creates an empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies a command. A command that exceeds a limit changes nothing.
    pub fn apply(&mut self, command: &Command) -> Reply {
        let command = command.view();
        match command.check() {
            Ok(()) => self.run(|store| store.apply_valid(command, None)),
            Err(error) => Reply::Invalid(error.to_string()),
        }
    }

    /// Applies an encoded command and encodes the reply. Bytes that are not a valid command change
    /// nothing.
    pub fn apply_bytes(&mut self, command: &Bytes) -> Bytes {
        self.apply_encoded(command, None)
    }

    /// Like [`Store::apply_bytes`], but does not copy a value that makes up most of the command.
    /// Such a value pins the command's buffer, which should therefore not be a slice of a larger
    /// allocation.
    pub fn apply_and_keep(&mut self, command: &Bytes) -> Bytes {
        self.apply_encoded(command, Some(command))
    }

    fn apply_encoded(&mut self, command: &Bytes, buffer: Option<&Bytes>) -> Bytes {
        if !self.needs_authorization(command) {
            return self.apply_authorized(command, buffer);
        }
        match self.authorize(command) {
            Ok(command) => self.apply_authorized(&command, buffer),
            Err(error) => Response::encode(&Err(error)),
        }
    }

    fn apply_authorized(&mut self, command: &Bytes, buffer: Option<&Bytes>) -> Bytes {
        if self.is_auth_change(command) {
            return self.change_auth(command);
        }
        if self.is_request(command) {
            return Response::encode(&self.run(|store| store.apply_request(command, buffer)));
        }
        match CommandRef::parse_valid(command) {
            Ok(command) => self.run(|store| store.apply_valid(command, buffer)),
            Err(error) => Reply::Invalid(error.to_string()),
        }
        .encode()
    }

    /// How many bytes an encoded command would currently add to the store. 0 if it is invalid or
    /// frees space. A compare-and-swap is assumed to succeed, because earlier commands may still
    /// write the expected value.
    ///
    /// Each new [item](Store::items) counts `overhead` more bytes.
    pub fn growth(&self, command: &[u8], overhead: u64) -> u64 {
        let command = self.strip_identity(command);
        if self.is_auth_change(command) {
            let adds_item =
                AuthChange::of_command(command).is_some_and(|change| change.adds_item());
            return if adds_item { command.len() as u64 + overhead } else { 0 };
        }
        if self.is_request(command) {
            let request = Request::decode(&Bytes::copy_from_slice(command));
            return request.map_or(0, |request| self.request_growth(&request, overhead));
        }
        let Ok(command) = CommandRef::parse_valid(command) else { return 0 };
        let (key, len) = match command {
            CommandRef::Put { key, value } | CommandRef::Cas { key, value: Some(value), .. } => {
                (key, value.len())
            }
            CommandRef::Append { key, data } => {
                (key, self.get(key).map_or(0, Bytes::len) + data.len())
            }
            CommandRef::Cas { .. } | CommandRef::Delete { .. } | CommandRef::Propose { .. } => {
                return 0;
            }
        };
        match self.get(key) {
            Some(value) => len.saturating_sub(value.len()) as u64,
            None => (key.len() + len) as u64 + overhead,
        }
    }

    /// Whether a command only deletes keys or history. A lease expiry does not count: a node that
    /// accepts nothing else also rejects the renewals.
    pub fn frees_space(&self, command: &Bytes) -> bool {
        let payload = self.strip_identity(command);
        if !self.is_request(payload) {
            let command = CommandRef::parse(payload);
            return matches!(
                command,
                Ok(CommandRef::Delete { .. } | CommandRef::Cas { value: None, .. })
            );
        }
        match Request::decode(&command.slice_ref(payload)) {
            Ok(Request::DeleteRange(_) | Request::Compact(_)) => true,
            Ok(Request::Txn(_)) => Outline::of(payload).items_written_max == 0,
            Ok(Request::Revoke(revoke)) => revoke.serial.is_none(),
            Ok(Request::Put(_) | Request::Grant(_) | Request::Renew(_)) | Err(_) => false,
        }
    }

    /// Executes a query.
    pub fn query(&self, query: &Query) -> Answer {
        match query {
            Query::Get { key } => Answer::Value(self.get(key).cloned()),
            Query::Range { start, end, limit } => self.pairs_between(start, end, *limit),
        }
    }

    /// Executes an encoded query and encodes the response.
    pub fn query_bytes(&self, query: &[u8]) -> Result<Bytes, String> {
        let denied = |error| Ok(Response::encode(&Err(error)));
        let (rights, query) = match self.auth.resolve_sender(query) {
            Ok(resolved) => resolved,
            Err(error) => return denied(error),
        };
        let query = Query::decode(&Bytes::copy_from_slice(query))
            .map_err(|error| format!("invalid key-value store query: {error}"))?;
        if rights.decide_query(&query).is_err() {
            return denied(StoreError::PermissionDenied);
        }
        Ok(self.query(&query).encode())
    }

    /// The value of a key, if it is set.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.entry(key).map(|entry| &entry.value)
    }

    /// Number of keys that are set.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// Whether no key is set.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Total length of all keys and values.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Number of keys deleted since the store was loaded.
    pub fn keys_deleted(&self) -> u64 {
        self.keys_deleted
    }

    /// Number of proposals applied so far.
    pub fn proposals(&self) -> u64 {
        self.proposals
    }

    /// All keys with their values, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Bytes)> {
        self.pairs.iter().map(|(key, entry)| (key.as_slice(), &entry.value))
    }

    fn entry(&self, key: &[u8]) -> Option<&Entry> {
        let found = match Key::short(key) {
            Some(short) => self.pairs.get(&short),
            None => self.pairs.get(key),
        };
        found.map(|(_, entry)| entry)
    }

    /// Applies a valid command. If `buffer` holds the command, a large value may share it.
    fn apply_valid(&mut self, command: CommandRef<'_>, buffer: Option<&Bytes>) -> Reply {
        match command {
            CommandRef::Put { key, value } => {
                Reply::Put { replaced: self.set(key, value, NO_LEASE, buffer) }
            }
            CommandRef::Delete { key } => Reply::Deleted { existed: self.remove(key) },
            CommandRef::Cas { key, expected, value } => {
                let entry = self.entry(key);
                let actual = entry.map(|entry| &entry.value);
                if actual.map(|actual| &**actual) != expected {
                    return Reply::Cas { swapped: false, actual: actual.cloned() };
                }
                match value {
                    Some(value) => self.set(key, value, self.kept_lease(entry), buffer),
                    None => self.remove(key),
                };
                Reply::Cas { swapped: true, actual: None }
            }
            CommandRef::Append { key, data } => self.append(key, data),
            CommandRef::Propose { data } => {
                self.proposals += 1;
                self.proposals_hash = mix(self.proposals_hash, data);
                Reply::Proposed { count: self.proposals }
            }
        }
    }

    /// The lease of a key after a read-modify-write of this entry.
    fn kept_lease(&self, entry: Option<&Entry>) -> i64 {
        match entry {
            Some(entry) if self.version >= VERSION_KEEPING_LEASES => entry.info.lease,
            Some(_) | None => NO_LEASE,
        }
    }

    /// Sets a key, and attaches it to `lease`, which may be [`NO_LEASE`]. Returns whether the key
    /// existed. If `buffer` contains the value, the store may share it instead of copying it.
    fn set(&mut self, key: &[u8], value: &[u8], lease: i64, buffer: Option<&Bytes>) -> bool {
        let shared_value = buffer.and_then(|buffer| share_buffer(value, buffer));
        let existing = match Key::short(key) {
            Some(short) => self.pairs.get_mut(&short),
            None => self.pairs.get_mut(key),
        };
        // The map and the history share a long value.
        let shared_value = shared_value
            .or_else(|| History::is_shared(value).then(|| Bytes::copy_from_slice(value)));

        let mut info = KeyInfo::FIRST;
        if self.version >= VERSION_WITH_REVISIONS {
            let revision = self.base_revision + 1;
            let old = existing.as_ref().map(|(_, entry)| entry.version());
            info = KeyInfo::after_put(old.map(|old| old.info), revision, lease);
            let value = shared_value.as_ref().map_or(Value::Copied(value), Value::Shared);
            self.history.push(&Change { revision, key, old, new: Some(Version { info, value }) });
            self.revision = revision;
        }

        self.bytes += (key.len() + value.len()) as u64;
        let Some((stored_key, entry)) = existing else {
            let value = shared_value.unwrap_or_else(|| Bytes::copy_from_slice(value));
            self.insert(Key::from_slice(key), Entry { value, info });
            return false;
        };
        self.bytes -= (key.len() + entry.value.len()) as u64;
        let value =
            shared_value.unwrap_or_else(|| copy_reusing(std::mem::take(&mut entry.value), value));
        let old_lease = std::mem::replace(entry, Entry { value, info }).info.lease;
        self.leases.reattach(stored_key, old_lease, info.lease);
        true
    }

    /// Adds a new key to the map and to its lease.
    fn insert(&mut self, key: Key, entry: Entry) {
        self.leases.reattach(&key, NO_LEASE, entry.info.lease);
        self.pairs.insert(key, entry);
    }

    /// Removes a key. Returns whether it had a value.
    fn remove(&mut self, key: &[u8]) -> bool {
        let Some((key, old)) = self.pairs.remove(key) else { return false };
        self.keys_deleted += 1;
        self.bytes -= (key.as_slice().len() + old.value.len()) as u64;
        if self.version >= VERSION_WITH_REVISIONS {
            self.revision = self.base_revision + 1;
            self.history.push_deletion(self.revision, &key, &old);
            self.leases.reattach(&key, old.info.lease, NO_LEASE);
        }
        true
    }

    fn append(&mut self, key: &[u8], data: &[u8]) -> Reply {
        let entry = self.entry(key);
        let old = entry.map_or(&[][..], |entry| &entry.value);
        let len = old.len() + data.len();
        if len > VALUE_BYTES_MAX {
            return Reply::Invalid(InvalidCommand::ValueTooLong(len).to_string());
        }
        let value = Bytes::from([old, data].concat());
        self.set(key, &value, self.kept_lease(entry), Some(&value));
        Reply::Appended { len: len as u64 }
    }

    fn pairs_between(&self, start: &[u8], end: &[u8], limit: u32) -> Answer {
        let limit = match usize::try_from(limit) {
            Ok(0) | Err(_) => RANGE_PAIRS_MAX,
            Ok(limit) => limit.min(RANGE_PAIRS_MAX),
        };
        let mut pairs = Vec::new();
        let mut size = 0;
        let range = match end {
            [] => KeyRange::new(start, KeyRange::ALL.range_end),
            // No valid key sorts before `[0]`, but `KeyRange` would treat this end as unbounded.
            [0] => return Answer::Pairs { pairs, more: false },
            end => KeyRange::new(start, end),
        };
        for (key, Entry { value, .. }) in self.entries(range) {
            let key = key.as_slice();
            size += key.len() + value.len();
            if limit <= pairs.len() || (size > RANGE_BYTES_MAX && !pairs.is_empty()) {
                return Answer::Pairs { pairs, more: true };
            }
            pairs.push((Bytes::copy_from_slice(key), value.clone()));
        }
        Answer::Pairs { pairs, more: false }
    }
}

/// Returns the value as a slice of the command's buffer, if it makes up most of the command.
fn share_buffer(value: &[u8], buffer: &Bytes) -> Option<Bytes> {
    let fills_buffer = buffer.len() < value.len() + value.len() / 4;
    (fills_buffer && buffer.as_ptr_range().contains(&value.as_ptr()))
        .then(|| buffer.slice_ref(value))
}

/// Copies a value, reusing the old value's buffer unless an image or a response shares it.
fn copy_reusing(old: Bytes, value: &[u8]) -> Bytes {
    match old.try_into_mut() {
        Ok(mut old) if old.len() == value.len() => {
            old.copy_from_slice(value);
            old.freeze()
        }
        Ok(_) | Err(_) => Bytes::copy_from_slice(value),
    }
}

/// Mixes data and its length into a hash, eight bytes at a time. The hash detects accidental
/// differences, not attacks.
fn mix(hash: u64, data: &[u8]) -> u64 {
    /// The multiplier of rustc's hash, an odd number with well distributed bits.
    const MULTIPLIER: u64 = 0xf135_7aea_2e62_a9c5;
    let step = |hash: u64, word: u64| {
        (hash.rotate_left(23) ^ word).wrapping_mul(MULTIPLIER).wrapping_add(MULTIPLIER)
    };
    let (words, rest) = data.as_chunks::<8>();
    let mut tail = [0; 8];
    tail[..rest.len()].copy_from_slice(rest);
    let hash = words.iter().fold(hash, |hash, word| step(hash, u64::from_le_bytes(*word)));
    let hash = step(step(hash, u64::from_le_bytes(tail)), data.len() as u64);
    hash ^ hash >> 32
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn append(store: &mut Store, data: &[u8]) -> Reply {
        let key = Bytes::from_static(b"list");
        let data = Bytes::copy_from_slice(data);
        let command = Command::Append { key, data }.encode();
        Reply::decode(&store.apply_bytes(&command)).unwrap()
    }

    /// Predicted growth matches actual growth, but is never negative.
    #[test]
    fn growth_is_predicted() {
        let key = Bytes::from_static(b"key");
        let mut store = Store::new();
        let value = |len: usize| Bytes::from(vec![7; len]);
        let put = |len| Command::Put { key: key.clone(), value: value(len) };
        let cas = |expected: Option<usize>, new: Option<usize>| Command::Cas {
            key: key.clone(),
            expected: expected.map(value),
            value: new.map(value),
        };
        let commands = [
            (put(10), 13, 13),
            (put(12), 2, 15),
            (put(2), 0, 5),
            (cas(Some(9), Some(99)), 97, 5),
            (cas(Some(2), Some(4)), 2, 7),
            (Command::Append { key: key.clone(), data: value(5) }, 5, 12),
            (Command::Propose { data: value(5) }, 0, 12),
            (cas(Some(9), None), 0, 0),
            (Command::Append { key: key.clone(), data: value(5) }, 8, 8),
            (Command::Delete { key: key.clone() }, 0, 0),
            (Command::Delete { key: key.clone() }, 0, 0),
        ];
        for (command, growth, bytes) in commands {
            let encoded = command.encode();
            assert_eq!(store.growth(&encoded, 0), growth, "{command:?}");
            store.apply_bytes(&encoded);
            assert_eq!(store.bytes(), bytes, "{command:?}");
        }
        assert_eq!(store.growth(b"no command", 0), 0);
    }

    /// A new value reuses the buffer of an old value of the same length, unless an image or a
    /// response still references it.
    #[test]
    fn overwritten_value_survives_in_images_and_responses() {
        let key = Bytes::from_static(b"key");
        let mut store = Store::new();
        let put = |store: &mut Store, value: u8| {
            let value = Bytes::from(vec![value; 100]);
            store.apply_bytes(&Command::Put { key: key.clone(), value }.encode());
            store.get(&key).unwrap().as_ptr()
        };
        let first = put(&mut store, 1);
        assert_eq!(put(&mut store, 2), first);
        let image = store.image(WINDOW_BYTES);
        let response = store.get(b"key").unwrap().clone();
        assert_ne!(put(&mut store, 3), first);
        assert_eq!(response, [2; 100][..]);
        assert_eq!(image.0.get(b"key"), Some(&response));
        assert_eq!(store.get(b"key").unwrap(), &[3; 100][..]);
    }

    /// Only a large value shares its command's buffer, and only if the caller allows it.
    #[test]
    fn large_value_shares_the_command_buffer() {
        for (len, allowed, is_kept) in [(1000, true, true), (10, true, false), (1000, false, false)]
        {
            let key = Bytes::from_static(b"12345");
            let value = Bytes::from(vec![7; len]);
            let command = Command::Put { key: key.clone(), value }.encode();
            let mut store = Store::new();
            store.apply_bytes(&command); // An old value of the same length changes nothing.
            if allowed {
                store.apply_and_keep(&command)
            } else {
                store.apply_bytes(&command)
            };
            let value = store.get(&key).unwrap();
            assert_eq!(
                command.as_ptr_range().contains(&value.as_ptr()),
                is_kept,
                "{len} {allowed}"
            );
        }
    }

    /// The value shows that the data was appended twice. Appending nothing still sets the key. If
    /// the value would exceed the limit, it does not change.
    #[test]
    fn append_extends_the_value() {
        let mut store = Store::new();
        assert_eq!(append(&mut store, b""), Reply::Appended { len: 0 });
        assert_eq!(append(&mut store, b"ab"), Reply::Appended { len: 2 });
        assert_eq!(append(&mut store, b"ab"), Reply::Appended { len: 4 });
        assert_eq!(store.get(b"list").map(|value| &value[..]), Some(&b"abab"[..]));
        let rejected = append(&mut store, &vec![0; VALUE_BYTES_MAX - 3]);
        assert_matches!(rejected, Reply::Invalid(_));
        assert_eq!(store.get(b"list").map(Bytes::len), Some(4));
    }
}
