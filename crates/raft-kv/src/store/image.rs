//! Snapshot serialization. An *image* is the store's part of a snapshot. Its format version equals
//! the state machine version.
//!
//! ```text
//! version 1  "raftkv1\n" · proposals u64 · their hash u64 · pairs u64 · (key bytes · value bytes)…
//! version 2  "raftkv2\n" · proposals u64 · their hash u64 · pairs u64 ·
//!            revision · compacted revision · last serial number · leases ·
//!            (id · ttl · serial number)… ·
//!            (key bytes · version)… ·
//!            history
//! version 3  "raftkv3\n" · the fields of version 2 · auth revision · auth enabled ·
//!            users · (Protobuf bytes)… · roles · (Protobuf bytes)… ·
//!            token keys · (Protobuf bytes)…
//! version 4  "raftkv4\n" · the fields of version 3
//! version 5  "raftkv5\n" · the fields of version 3
//! version    value bytes · create revision · mod revision · version · lease
//! ```
//!
//! The history is a [`redo_log`] up to version 4, and an [`undo_log`] since version 5.
//!
//! Untyped numbers are Protobuf varints. Keys and serial numbers are strictly ascending, so every
//! state has exactly one image, apart from the length of its history. The image is self-delimiting,
//! and other data may follow it. It has no checksum, because the snapshot file has one.

mod encoding;
mod redo_log;
mod undo_log;

use std::io::{self, Read, Write};

use prost::Message;

use self::encoding::{
    corrupt, read_array, read_bytes, read_entry, read_into, read_number, read_u64, read_varint,
    write_bytes, write_numbers, write_varints, write_version,
};
use super::history::WINDOW_BYTES;
use super::leases::Lease;
use super::version::Entry;
use super::{
    MACHINE_VERSION_MAX, Store, VERSION_WITH_REVISIONS, VERSION_WITH_UNDO_LOG, VERSION_WITH_USERS,
};
use crate::KEY_BYTES_MAX;
use crate::auth::Auth;
use crate::key::Key;
use crate::messages::{KeyValue, Role};
use crate::request::NO_LEASE;

/// A point-in-time copy of the store, for a snapshot.
#[derive(Clone, Debug)]
pub struct StoreImage(pub(super) Store);

/// Reads the keys of an image one at a time, in ascending order.
#[derive(Debug)]
pub struct ImageKeys {
    /// Everything that precedes the keys.
    store: Store,
    unread: u64,
    key: Vec<u8>,
    previous: Vec<u8>,
}

/// Size of the write buffer for the snapshot file.
const WRITE_BYTES: usize = 64 << 10;

/// Far more than the largest user or role.
const MESSAGE_BYTES_MAX: usize = 256 << 20;

impl Store {
    /// Takes an image of the current state, with up to this many bytes of history, but at least the
    /// window that all nodes share. The caller can write it while the store applies more commands.
    pub fn image(&self, bytes: u64) -> StoreImage {
        // Erased values take no space.
        let bytes = if self.history.bytes() <= bytes { u64::MAX } else { bytes };
        let first = self.history.start_of_newest(bytes.max(WINDOW_BYTES)).max(self.compacted);
        StoreImage(Self { history: self.history.since(first), ..self.clone() })
    }

    /// Restores a store from an image. Consumes exactly the image's bytes in small reads, so the
    /// input should be buffered.
    pub fn restore(input: &mut dyn Read) -> io::Result<Self> {
        Self::restore_within(input, u64::MAX)
    }

    /// Like [`Store::restore`], but skips the oldest history if the store would otherwise exceed
    /// about `bytes_max`. The window that all nodes share is always kept.
    pub fn restore_within(input: &mut dyn Read, bytes_max: u64) -> io::Result<Self> {
        let mut keys = ImageKeys::open(input)?;
        while let Some(entry) = keys.next_entry(input)? {
            keys.store.bytes += (keys.key.len() + entry.value.len()) as u64;
            keys.store.insert(Key::from_slice(&keys.key), entry);
        }

        let mut store = keys.store;
        let version = store.version;
        let history_max = bytes_max.saturating_sub(store.deletable_bytes()).max(WINDOW_BYTES);
        if version >= VERSION_WITH_UNDO_LOG {
            store.history = undo_log::read(input, &store, history_max)?;
        } else if version >= VERSION_WITH_REVISIONS {
            store.history = redo_log::read(input, &store, history_max)?;
        }
        if version >= VERSION_WITH_USERS {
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
}

impl ImageKeys {
    /// Reads an image up to its first key.
    pub fn open(input: &mut dyn Read) -> io::Result<Self> {
        let version = match &read_array::<8>(input)? {
            b"raftkv1\n" => 1,
            b"raftkv2\n" => 2,
            b"raftkv3\n" => 3,
            b"raftkv4\n" => 4,
            b"raftkv5\n" => 5,
            [b'r', b'a', b'f', b't', b'k', b'v', version, b'\n'] => {
                return Err(unsupported_version(*version));
            }
            _ => return Err(corrupt("bad magic number")),
        };
        let proposals = read_u64(input)?;
        let proposals_hash = read_u64(input)?;
        let mut store = Store { proposals, proposals_hash, version, ..Store::new() };
        let unread = read_u64(input)?;
        if version >= VERSION_WITH_REVISIONS {
            store.revision = read_number(input)?;
            store.compacted = read_number(input)?;
            store.base_revision = store.revision;
            store.read_leases(input)?;
        }
        // The empty key sorts before every other key.
        Ok(Self { store, unread, key: Vec::new(), previous: Vec::new() })
    }

    /// The revision of the image.
    pub fn revision(&self) -> i64 {
        self.store.revision
    }

    /// Reads the next key from the input that [`ImageKeys::open`] has read.
    pub fn next_key(&mut self, input: &mut dyn Read) -> io::Result<Option<KeyValue>> {
        Ok(self.next_entry(input)?.map(|Entry { value, info }| KeyValue {
            key: self.key.clone().into(),
            create_revision: info.create_revision,
            mod_revision: info.mod_revision,
            version: info.version,
            value,
            lease: info.lease,
        }))
    }

    fn next_entry(&mut self, input: &mut dyn Read) -> io::Result<Option<Entry>> {
        let Some(unread) = self.unread.checked_sub(1) else { return Ok(None) };
        self.unread = unread;
        std::mem::swap(&mut self.previous, &mut self.key);
        read_into(input, KEY_BYTES_MAX, &mut self.key)?;
        if self.key <= self.previous {
            return Err(corrupt("keys out of order"));
        }
        let entry = read_entry(input, self.store.version)?;
        if entry.info.lease != NO_LEASE && self.store.lease(entry.info.lease).is_none() {
            return Err(corrupt("a key is attached to an unknown lease"));
        }
        Ok(Some(entry))
    }
}

impl StoreImage {
    /// Writes the image. The same state always gives the same bytes.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self(store) = self;
        let out = &mut io::BufWriter::with_capacity(WRITE_BYTES, out);
        writeln!(out, "raftkv{}", store.version)?;
        for number in [store.proposals, store.proposals_hash, store.pairs.len() as u64] {
            out.write_all(&number.to_le_bytes())?;
        }
        if store.version == 1 {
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

        if store.version >= VERSION_WITH_UNDO_LOG {
            undo_log::write(out, store)?;
        } else {
            redo_log::write(out, &store.history, store.compacted)?;
        }
        if store.version >= VERSION_WITH_USERS {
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
        let message = M::decode(&*read_bytes(input, MESSAGE_BYTES_MAX)?).ok();
        message.and_then(&mut add).ok_or_else(|| corrupt("invalid user, role or key"))?;
    }
    Ok(())
}

/// The image may be intact, but it has an unknown format version.
fn unsupported_version(version: u8) -> io::Error {
    let text = format!(
        "the store image has format version {}, but this binary only reads up to {MACHINE_VERSION_MAX}",
        version.escape_ascii()
    );
    io::Error::new(io::ErrorKind::Unsupported, text)
}
