//! Snapshot serialization. An *image* is the store's part of a snapshot. Its format version equals
//! the state machine version.
//!
//! ```text
//! version 1  "raftkv1\n" · proposals u64 · their hash u64 · pairs u64 · (key bytes · value bytes)…
//! version 2  "raftkv2\n" · proposals u64 · their hash u64 · pairs u64 ·
//!            revision · compacted revision · last serial number · leases ·
//!            (id · ttl · serial number)… ·
//!            (key bytes · version)… ·
//!            first revision of the history · changes ·
//!            (revision · key bytes · old version · new version)…
//! version 3  "raftkv3\n" · the fields of version 2 · auth revision · auth enabled ·
//!            users · (Protobuf bytes)… · roles · (Protobuf bytes)… ·
//!            token keys · (Protobuf bytes)…
//! version 4  "raftkv4\n" · the fields of version 3
//! version    value bytes · create revision · mod revision · version · lease
//! ```
//!
//! Each version in a change starts with a flag byte: 0 if it is absent, 1 if it follows, and 2 for
//! an old version that equals the new version of an earlier change in the image.
//!
//! The changes of the compacted revision omit their old versions. In their place, the history
//! starts with *padding*: a change of the same size, or 1 MiB if that is less, which deletes zeros
//! from the empty key. No client can watch that key. A binary that treats the padding as an
//! ordinary change therefore sends no wrong event, and computes the same shared window.
//!
//! No change is smaller than 96 bytes, so the padding's `version` holds the bytes by which it is
//! too large. Versions up to 0.1.4 count them. Such a node disagrees with the others only if a
//! write transaction reads the compacted revision while that is within those bytes of leaving the
//! window.
//!
//! Untyped numbers are Protobuf varints. Keys and serial numbers are strictly ascending, so every
//! state has exactly one image, apart from the length of its history. The image is self-delimiting,
//! and other data may follow it. It has no checksum, because the snapshot file has one.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use bytes::Bytes;
use prost::Message;

use super::history::{History, WINDOW_BYTES};
use super::leases::Lease;
use super::version::{CHANGE_OVERHEAD, Change, Entry, KeyInfo, Value, Version};
use super::{RULES_MAX, RULES_WITH_REVISIONS, RULES_WITH_USERS, Store};
use crate::auth::Auth;
use crate::key::Key;
use crate::messages::Role;
use crate::request::NO_LEASE;
use crate::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// A point-in-time copy of the store, for a snapshot.
#[derive(Clone, Debug)]
pub struct StoreImage(pub(super) Store);

/// Size of the write buffer for the snapshot file.
const WRITE_BYTES: usize = 64 << 10;

/// The first byte of a version in a change.
const ABSENT: u8 = 0;
const PRESENT: u8 = 1;
const REPEATED: u8 = 2;

impl Store {
    /// Takes an image of the current state. The caller can write it while the store keeps applying
    /// commands.
    pub fn image(&self) -> StoreImage {
        self.image_with_history(WINDOW_BYTES)
    }

    /// Like [`Store::image`], with up to this many bytes of history, but at least the window that
    /// all nodes share. Internal.
    #[doc(hidden)]
    pub fn image_with_history(&self, bytes: u64) -> StoreImage {
        // Erased values take no space.
        let bytes = if self.history.bytes() <= bytes { u64::MAX } else { bytes };
        let first = self.history.start_of_newest(bytes.max(WINDOW_BYTES)).max(self.compacted);
        StoreImage(Self { history: self.history.since(first), ..self.clone() })
    }

    /// Restores a store from an image. Consumes exactly the image's bytes in small reads, so the
    /// input should be buffered.
    pub fn restore(input: &mut dyn Read) -> io::Result<Self> {
        let rules = match &read_array::<8>(input)? {
            b"raftkv1\n" => 1,
            b"raftkv2\n" => 2,
            b"raftkv3\n" => 3,
            b"raftkv4\n" => 4,
            [b'r', b'a', b'f', b't', b'k', b'v', version, b'\n'] => {
                return Err(unsupported_version(*version));
            }
            _ => return Err(corrupt("bad magic number")),
        };
        let proposals = read_u64(input)?;
        let proposals_hash = read_u64(input)?;
        let mut store = Self { proposals, proposals_hash, rules, ..Self::new() };
        let count = read_u64(input)?;
        if rules >= RULES_WITH_REVISIONS {
            store.revision = read_number(input)?;
            store.compacted = read_number(input)?;
            store.base_revision = store.revision;
            store.read_leases(input)?;
        }

        let mut previous = Bytes::new(); // The empty key sorts before every other key.
        for _ in 0..count {
            let key = read_bytes(input, KEY_BYTES_MAX)?;
            if key <= previous {
                return Err(corrupt("keys out of order"));
            }
            let entry = read_entry(input, rules)?;
            if entry.info.lease != NO_LEASE && store.lease(entry.info.lease).is_none() {
                return Err(corrupt("a key is attached to an unknown lease"));
            }
            store.bytes += (key.len() + entry.value.len()) as u64;
            store.insert(Key::from_slice(&key), entry);
            previous = key;
        }

        if rules >= RULES_WITH_REVISIONS {
            store.read_history(input)?;
        }
        if rules >= RULES_WITH_USERS {
            store.auth = read_auth(input)?.into();
        }
        Ok(store)
    }

    fn read_leases(&mut self, input: &mut dyn Read) -> io::Result<()> {
        self.leases.serial = read_varint(input)?;
        let mut previous = 0;
        for _ in 0..read_varint(input)? {
            let id = read_number(input)?;
            let ttl = read_number(input)?;
            let serial = read_varint(input)?;
            if serial <= previous || self.leases.serial < serial || self.lease(id).is_some() {
                return Err(corrupt("leases out of order"));
            }
            self.leases.insert(Lease { id, ttl, serial });
            previous = serial;
        }
        Ok(())
    }

    fn read_history(&mut self, input: &mut dyn Read) -> io::Result<()> {
        let mut previous = read_number(input)?;
        self.history = History::from_revision(previous);
        let mut latest = BTreeMap::new();
        let count = read_varint(input)?;
        for index in 0..count {
            let revision = read_number(input)?;
            let key = read_bytes(input, KEY_BYTES_MAX)?;
            if !(previous..=self.revision).contains(&revision) {
                return Err(corrupt("changes out of order"));
            }
            let mut version = || match read_array(input)? {
                [ABSENT] => Ok(None),
                [PRESENT] => read_entry(input, self.rules).map(Some),
                [REPEATED] => latest.remove(&key).ok_or_else(|| corrupt("a version is missing")),
                _ => Err(corrupt("a version has an unknown flag")),
            };
            let old = version()?;
            let mut new = version()?;
            // The image has a second copy of a current value. Share the map's instead.
            if let Some(current) = self.entry(&key)
                && History::is_shared(&current.value)
                && new.as_ref() == Some(current)
            {
                new = Some(current.clone());
            }
            let change = Change {
                revision,
                key: &key,
                old: old.as_ref().map(Entry::version),
                new: new.as_ref().map(Entry::version),
            };
            if !key.is_empty() {
                self.history.push(&change);
            } else if index == 0 && count > 1 && revision == self.compacted {
                let excess = change.old.map_or(0, |old| old.info.version.unsigned_abs());
                self.history.start_with_erased(revision, change.size().saturating_sub(excess));
            } else {
                return Err(corrupt("misplaced padding"));
            }
            latest.insert(key, new);
            previous = revision;
        }
        Ok(())
    }
}

impl StoreImage {
    /// Writes the image. The same state always gives the same bytes.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self(store) = self;
        let out = &mut io::BufWriter::with_capacity(WRITE_BYTES, out);
        writeln!(out, "raftkv{}", store.rules)?;
        for number in [store.proposals, store.proposals_hash, store.pairs.len() as u64] {
            out.write_all(&number.to_le_bytes())?;
        }
        if store.rules == 1 {
            for (key, value) in store.iter() {
                write_bytes(out, key)?;
                write_bytes(out, value)?;
            }
            return out.flush();
        }

        write_numbers(out, [store.revision, store.compacted])?;
        write_varints(out, [store.leases.serial, store.lease_count() as u64])?;
        for Lease { id, ttl, serial } in store.leases_after(0) {
            write_numbers(out, [id, ttl])?;
            write_varints(out, [serial])?;
        }
        for (key, entry) in store.pairs.iter() {
            write_bytes(out, key.as_slice())?;
            write_version(out, entry.version())?;
        }

        write_history(out, &store.history, store.compacted)?;
        if store.rules >= RULES_WITH_USERS {
            write_auth(out, &store.auth)?;
        }
        out.flush()
    }

    /// Number of keys in the image.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the image has no keys.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn write_history(out: &mut impl Write, history: &History, compacted: i64) -> io::Result<()> {
    let first = history.complete_from();
    let count = history.changes(first).count() as u64;
    let mut changes = history.changes(first);
    write_numbers(out, [first])?;

    let old_bytes = if first == compacted { history.old_bytes(compacted) } else { 0 };
    if old_bytes == 0 {
        write_varints(out, [count])?;
        return changes.try_for_each(|change| write_change(out, change, first));
    }

    let size = usize::try_from(old_bytes.min(WINDOW_BYTES)).expect("the window fits in memory");
    let zeros = vec![0; size.saturating_sub(CHANGE_OVERHEAD)];
    let excess = i64::try_from(CHANGE_OVERHEAD.saturating_sub(size)).expect("it is small");
    let info = KeyInfo { version: excess, ..KeyInfo::default() };
    let old = Some(Version { info, value: Value::Copied(&zeros) });
    write_varints(out, [count + 1])?;
    write_change(out, Change { revision: compacted, key: &[], old, new: None }, first)?;
    changes.try_for_each(|change| write_change(out, change.after_compaction(compacted), first))
}

/// Writes a change of a history that starts at revision `first`.
fn write_change(out: &mut impl Write, change: Change<'_>, first: i64) -> io::Result<()> {
    let Change { revision, key, old, new } = change;
    write_numbers(out, [revision])?;
    write_bytes(out, key)?;
    if old.is_some_and(|old| first <= old.info.mod_revision) {
        out.write_all(&[REPEATED])?;
    } else {
        write_optional(out, old)?;
    }
    write_optional(out, new)
}

fn write_auth(out: &mut impl Write, auth: &Auth) -> io::Result<()> {
    write_varints(out, [auth.revision(), auth.is_enabled().into()])?;
    write_messages(out, auth.users().map(Message::encode_to_vec))?;
    write_messages(out, auth.roles().map(|role| role.encode_to_vec()))?;
    write_messages(out, auth.token_keys().iter().map(Message::encode_to_vec))
}

fn write_messages(
    out: &mut impl Write,
    mut messages: impl ExactSizeIterator<Item = Vec<u8>>,
) -> io::Result<()> {
    write_varints(out, [messages.len() as u64])?;
    messages.try_for_each(|message| write_bytes(out, &message))
}

fn read_auth(input: &mut dyn Read) -> io::Result<Auth> {
    let mut auth = Auth::at_revision(read_varint(input)?, read_varint(input)? != 0);
    read_messages(input, |user| auth.put_user(user).ok())?;
    read_messages(input, |Role { name, key_permission }| {
        auth.put_role(str::from_utf8(&name).ok()?, key_permission).ok()
    })?;
    read_messages(input, |key| {
        auth.token_keys.push(key);
        Some(())
    })?;
    Ok(auth)
}

/// `add` returns `None` for a message that the store cannot have written.
fn read_messages<M: Message + Default>(
    input: &mut dyn Read,
    mut add: impl FnMut(M) -> Option<()>,
) -> io::Result<()> {
    for _ in 0..read_varint(input)? {
        let message = M::decode(&*read_bytes(input, usize::MAX)?).ok();
        message.and_then(&mut add).ok_or_else(|| corrupt("invalid user, role or key"))?;
    }
    Ok(())
}

fn write_optional(out: &mut impl Write, version: Option<Version<'_>>) -> io::Result<()> {
    let Some(version) = version else { return out.write_all(&[ABSENT]) };
    out.write_all(&[PRESENT])?;
    write_version(out, version)
}

fn write_version(out: &mut impl Write, version: Version<'_>) -> io::Result<()> {
    let info = version.info;
    write_bytes(out, version.value())?;
    write_numbers(out, [info.create_revision, info.mod_revision, info.version, info.lease])
}

fn read_entry(input: &mut dyn Read, rules: u32) -> io::Result<Entry> {
    let value = read_bytes(input, VALUE_BYTES_MAX)?;
    if rules == 1 {
        return Ok(Entry { value, info: KeyInfo::FIRST });
    }
    let info = KeyInfo {
        create_revision: read_number(input)?,
        mod_revision: read_number(input)?,
        version: read_number(input)?,
        lease: read_number(input)?,
    };
    Ok(Entry { value, info })
}

fn write_numbers<const COUNT: usize>(
    out: &mut impl Write,
    numbers: [i64; COUNT],
) -> io::Result<()> {
    write_varints(out, numbers.map(i64::cast_unsigned))
}

fn write_varints<const COUNT: usize>(
    out: &mut impl Write,
    numbers: [u64; COUNT],
) -> io::Result<()> {
    const VARINT_BYTES_MAX: usize = 10;
    let mut buffer = [[0; VARINT_BYTES_MAX]; COUNT];
    let mut rest = buffer.as_flattened_mut();
    for number in numbers {
        prost::encoding::encode_varint(number, &mut rest);
    }
    let len = VARINT_BYTES_MAX * COUNT - rest.len();
    out.write_all(&buffer.as_flattened()[..len])
}

fn read_number(input: &mut dyn Read) -> io::Result<i64> {
    read_varint(input).map(u64::cast_signed)
}

fn read_varint(input: &mut dyn Read) -> io::Result<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let [byte] = read_array(input)?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Err(corrupt("varint too long"))
}

fn write_bytes(out: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    let len = u32::try_from(bytes.len()).expect("keys and values were validated on insertion");
    out.write_all(&len.to_le_bytes())?;
    out.write_all(bytes)
}

fn read_bytes(input: &mut dyn Read, len_max: usize) -> io::Result<Bytes> {
    let len = u32::from_le_bytes(read_array(input)?);
    if usize::try_from(len).map_or(true, |len| len_max < len) {
        return Err(corrupt("key or value too long"));
    }
    // The buffer grows with the actual data, so a wrong length wastes no memory.
    let mut bytes = Vec::with_capacity(usize::try_from(len).unwrap_or(0).min(WRITE_BYTES));
    input.take(u64::from(len)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 != u64::from(len) {
        return Err(truncated());
    }
    // Drops the unused capacity, because the store may have a million values.
    Ok(bytes.into_boxed_slice().into())
}

fn read_u64(input: &mut dyn Read) -> io::Result<u64> {
    read_array(input).map(u64::from_le_bytes)
}

fn read_array<const LEN: usize>(input: &mut dyn Read) -> io::Result<[u8; LEN]> {
    let mut array = [0; LEN];
    match input.read_exact(&mut array) {
        Ok(()) => Ok(array),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(truncated()),
        Err(error) => Err(error),
    }
}

fn truncated() -> io::Error {
    let message = "the store image is truncated";
    io::Error::new(io::ErrorKind::UnexpectedEof, message)
}

/// The image may be intact, but it has an unknown format version.
fn unsupported_version(version: u8) -> io::Error {
    let text = format!(
        "the store image has format version {}, but this binary only reads up to {RULES_MAX}",
        version.escape_ascii()
    );
    io::Error::new(io::ErrorKind::Unsupported, text)
}

fn corrupt(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("invalid store image: {reason}"))
}
