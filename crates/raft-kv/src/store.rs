//! The ordered map, and its image in snapshots.
//!
//! The map is a persistent data structure: a clone shares all data with its original and is created
//! in constant time. So the server takes a snapshot image without stopping the following commands.
//! The map is a B-tree whose nodes contain short keys directly. A search among a hundred thousand
//! keys follows only a handful of pointers; a binary tree would follow several at each level. The
//! store copies keys and values out of the command, because a small value would otherwise keep the
//! whole message in memory. Only [`Store::apply_and_keep`] keeps a large value where it is.
//!
//! ```text
//! image  "raftkv1\n" · proposals u64 · their hash u64 · pairs u64 · (key bytes · value bytes)…
//! ```
//!
//! The keys are in strictly ascending order, so every state has exactly one image. The image
//! contains its own length, and other data may follow it. It has no checksum, because the snapshot
//! file has its own.

use std::io::{self, Read, Write};
use std::ops::Bound;

use bytes::Bytes;
use imbl::OrdMap;

use crate::command::{Command, CommandRef, InvalidCommand, Reply};
use crate::key::Key;
use crate::query::{Answer, Query};
use crate::{KEY_BYTES_MAX, RANGE_BYTES_MAX, RANGE_PAIRS_MAX, VALUE_BYTES_MAX};

/// An ordered map of keys to values. Cloning takes constant time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Store {
    pairs: OrdMap<Key, Bytes>,
    /// Total length of all keys and values.
    bytes: u64,
    /// Number of proposals applied so far.
    proposals: u64,
    /// A running hash over the data and the order of all proposals.
    proposals_hash: u64,
}

/// The state of the store at a certain moment, for a snapshot.
#[derive(Clone, Debug)]
pub struct StoreImage(Store);

/// The first bytes of every image. The digit is the version of the format.
const MAGIC: &[u8; 8] = b"raftkv1\n";

/// Size of the write buffer for the snapshot file.
const WRITE_BYTES: usize = 64 << 10;

impl Store {
    /// Creates an empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies a command. A command that exceeds a limit changes nothing.
    pub fn apply(&mut self, command: &Command) -> Reply {
        let command = command.view();
        match command.check() {
            Ok(()) => self.apply_valid(command, None),
            Err(error) => Reply::Invalid(error.to_string()),
        }
    }

    /// Applies an encoded command, and encodes the reply. Bytes that are not a valid command change
    /// nothing.
    pub fn apply_bytes(&mut self, command: &Bytes) -> Bytes {
        self.apply_encoded(command, None)
    }

    /// Applies a command like [`Store::apply_bytes`], but does not copy a value that makes up most
    /// of the command. This value keeps the memory of the command, which should therefore not be a
    /// part of a larger piece of memory.
    pub fn apply_and_keep(&mut self, command: &Bytes) -> Bytes {
        self.apply_encoded(command, Some(command))
    }

    fn apply_encoded(&mut self, command: &Bytes, memory: Option<&Bytes>) -> Bytes {
        match CommandRef::parse_valid(command) {
            Ok(command) => self.apply_valid(command, memory),
            Err(error) => Reply::Invalid(error.to_string()),
        }
        .encode()
    }

    /// The number of bytes by which an encoded command would enlarge the store now. 0 for a command
    /// that is invalid or frees space. A compare-and-swap counts as if it found the expected value,
    /// because earlier commands may still write that value.
    pub fn growth(&self, command: &[u8]) -> u64 {
        self.growth_with(command, 0)
    }

    /// Like [`Store::growth`], if a new key needs `overhead` more bytes. Internal.
    #[doc(hidden)]
    pub fn growth_with(&self, command: &[u8], overhead: u64) -> u64 {
        let Ok(command) = CommandRef::parse_valid(command) else { return 0 };
        let (key, len) = match command {
            CommandRef::Put { key, value } | CommandRef::Cas { key, value: Some(value), .. } => {
                (key, value.len())
            }
            CommandRef::Append { key, data } => {
                (key, self.pairs.get(key).map_or(0, Bytes::len) + data.len())
            }
            CommandRef::Cas { .. } | CommandRef::Delete { .. } | CommandRef::Propose { .. } => {
                return 0;
            }
        };
        match self.pairs.get(key) {
            Some(value) => len.saturating_sub(value.len()) as u64,
            None => (key.len() + len) as u64 + overhead,
        }
    }

    /// Answers a query.
    pub fn query(&self, query: &Query) -> Answer {
        match query {
            Query::Get { key } => Answer::Value(self.get(key).cloned()),
            Query::Range { start, end, limit } => self.range(start, end, *limit),
        }
    }

    /// Answers an encoded query, and encodes the answer.
    pub fn query_bytes(&self, query: &[u8]) -> Result<Bytes, String> {
        let query = Query::decode(&Bytes::copy_from_slice(query))
            .map_err(|error| format!("not a query: {error}"))?;
        Ok(self.query(&query).encode())
    }

    /// The value of a key, if it is set.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.pairs.get(key)
    }

    /// Number of keys that are set.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// Whether no key is set.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Total length of all keys and values.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Number of proposals applied so far.
    pub fn proposals(&self) -> u64 {
        self.proposals
    }

    /// All keys with their values, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Bytes)> {
        self.pairs.iter().map(|(key, value)| (key.as_slice(), value))
    }

    /// Takes an image of the current state. The caller can write it while the store applies further
    /// commands.
    pub fn image(&self) -> StoreImage {
        StoreImage(self.clone())
    }

    /// Reads an image. Reads exactly the bytes of the image in small pieces, so the caller should
    /// buffer the input.
    pub fn restore(input: &mut dyn Read) -> io::Result<Self> {
        let magic = read_array::<8>(input)?;
        if magic != *MAGIC {
            return Err(match magic {
                [b'r', b'a', b'f', b't', b'k', b'v', version, b'\n'] => of_version(version),
                _ => damaged("does not begin like one"),
            });
        }
        let mut store = Self {
            pairs: OrdMap::new(),
            bytes: 0,
            proposals: read_u64(input)?,
            proposals_hash: read_u64(input)?,
        };
        let count = read_u64(input)?;
        let mut previous = Bytes::new(); // The empty key sorts before every other key.
        for _ in 0..count {
            let key = read_bytes(input, KEY_BYTES_MAX)?;
            if key <= previous {
                return Err(damaged("keys out of order"));
            }
            let value = read_bytes(input, VALUE_BYTES_MAX)?;
            previous.clone_from(&key);
            store.bytes += (key.len() + value.len()) as u64;
            store.pairs.insert(Key::from_slice(&key), value);
        }
        Ok(store)
    }

    /// Applies a valid command. If `memory` contains the command, a large value can keep it.
    fn apply_valid(&mut self, command: CommandRef<'_>, memory: Option<&Bytes>) -> Reply {
        match command {
            CommandRef::Put { key, value } => Reply::Put { replaced: self.set(key, value, memory) },
            CommandRef::Delete { key } => Reply::Deleted { existed: self.remove(key) },
            CommandRef::Cas { key, expected, value } => {
                let actual = self.pairs.get(key);
                if actual.map(|actual| &**actual) != expected {
                    return Reply::Cas { swapped: false, actual: actual.cloned() };
                }
                match value {
                    Some(value) => self.set(key, value, memory),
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

    /// Sets a key. Returns whether it had a value before. If `memory` contains the value, the store
    /// can keep it there.
    fn set(&mut self, key: &[u8], value: &[u8], memory: Option<&Bytes>) -> bool {
        self.bytes += (key.len() + value.len()) as u64;
        let shared = memory.and_then(|memory| shared(value, memory));
        let Some(place) = self.pairs.get_mut(key) else {
            let value = shared.unwrap_or_else(|| Bytes::copy_from_slice(value));
            self.pairs.insert(Key::from_slice(key), value);
            return false;
        };
        self.bytes -= (key.len() + place.len()) as u64;
        *place = shared.unwrap_or_else(|| copied_over(std::mem::take(place), value));
        true
    }

    /// Removes a key. Returns whether it had a value.
    fn remove(&mut self, key: &[u8]) -> bool {
        let old = self.pairs.remove(key);
        self.forget(key, old.as_ref())
    }

    /// Subtracts a key and its old value from the size of the store. Returns whether there was one.
    fn forget(&mut self, key: &[u8], old: Option<&Bytes>) -> bool {
        self.bytes -= old.map_or(0, |old| (key.len() + old.len()) as u64);
        old.is_some()
    }

    fn append(&mut self, key: &[u8], data: &[u8]) -> Reply {
        let old = self.pairs.get(key).map_or(&[][..], |value| value);
        let len = old.len() + data.len();
        if len > VALUE_BYTES_MAX {
            return Reply::Invalid(InvalidCommand::ValueTooLong(len).to_string());
        }
        let value = Bytes::from([old, data].concat());
        self.set(key, &value, Some(&value));
        Reply::Appended { len: len as u64 }
    }

    fn range(&self, start: &[u8], end: &[u8], limit: u32) -> Answer {
        let limit = match usize::try_from(limit) {
            Ok(0) | Err(_) => RANGE_PAIRS_MAX,
            Ok(limit) => limit.min(RANGE_PAIRS_MAX),
        };
        let mut pairs = Vec::new();
        let mut size = 0;
        if !end.is_empty() && end <= start {
            return Answer::Pairs { pairs, more: false }; // `OrdMap::range` panics if the start lies after the end.
        }
        let start = Bound::Included(Key::from_slice(start));
        let end = match end {
            [] => Bound::Unbounded,
            end => Bound::Excluded(Key::from_slice(end)),
        };
        for (key, value) in self.pairs.range::<_, Key>((start, end)) {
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

impl StoreImage {
    /// Writes the image. The same state always gives the same bytes.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self(store) = self;
        let mut out = io::BufWriter::with_capacity(WRITE_BYTES, out);
        out.write_all(MAGIC)?;
        for number in [store.proposals, store.proposals_hash, store.pairs.len() as u64] {
            out.write_all(&number.to_le_bytes())?;
        }
        for (key, value) in &store.pairs {
            write_bytes(&mut out, key.as_slice())?;
            write_bytes(&mut out, value)?;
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

/// Returns a value that shares the memory of its command, if it is most of the command.
fn shared(value: &[u8], memory: &Bytes) -> Option<Bytes> {
    (memory.len() < value.len() + value.len() / 4).then(|| memory.slice_ref(value))
}

/// Copies a value. If no image and no answer shares the old value, the copy takes over its memory.
fn copied_over(old: Bytes, value: &[u8]) -> Bytes {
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

fn write_bytes(out: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    let len = u32::try_from(bytes.len()).expect("keys and values were checked before they came in");
    out.write_all(&len.to_le_bytes())?;
    out.write_all(bytes)
}

fn read_bytes(input: &mut dyn Read, len_max: usize) -> io::Result<Bytes> {
    let len = u32::from_le_bytes(read_array(input)?);
    if usize::try_from(len).map_or(true, |len| len_max < len) {
        return Err(damaged("a key or value longer than any can be"));
    }
    // The buffer grows with the actual data, so a wrong length wastes no memory.
    let mut bytes = Vec::with_capacity(usize::try_from(len).unwrap_or(0).min(WRITE_BYTES));
    input.take(u64::from(len)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 != u64::from(len) {
        return Err(cut_short());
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
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(cut_short()),
        Err(error) => Err(error),
    }
}

fn cut_short() -> io::Error {
    let message = "the image of the store is cut short";
    io::Error::new(io::ErrorKind::UnexpectedEof, message)
}

/// The image may be intact, but it has an unknown format version.
fn of_version(version: u8) -> io::Error {
    let text = format!(
        "the image of the store is in format version {}, and this program reads {}",
        version.escape_ascii(),
        MAGIC[6].escape_ascii()
    );
    io::Error::new(io::ErrorKind::Unsupported, text)
}

fn damaged(how: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("not an image of the store: {how}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(store: &mut Store, data: &[u8]) -> Reply {
        let (key, data) = (Bytes::from_static(b"list"), Bytes::copy_from_slice(data));
        let command = Command::Append { key, data }.encode();
        Reply::decode(&store.apply_bytes(&command)).unwrap()
    }

    /// The predicted growth is the actual growth, except that a predicted growth is never negative.
    #[test]
    fn growth_is_predicted() {
        let (key, mut store) = (Bytes::from_static(b"key"), Store::new());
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
            assert_eq!(store.growth(&encoded), growth, "{command:?}");
            store.apply_bytes(&encoded);
            assert_eq!(store.bytes(), bytes, "{command:?}");
        }
        assert_eq!(store.growth(b"no command"), 0);
    }

    /// A new value takes over the memory of an old value of the same length, but not while an image
    /// or an answer still needs the old value.
    #[test]
    fn an_overwritten_value_stays_in_images_and_answers() {
        let (key, mut store) = (Bytes::from_static(b"key"), Store::new());
        let put = |store: &mut Store, value: u8| {
            let value = Bytes::from(vec![value; 100]);
            store.apply_bytes(&Command::Put { key: key.clone(), value }.encode());
            store.get(&key).unwrap().as_ptr()
        };
        let first = put(&mut store, 1);
        assert_eq!(put(&mut store, 2), first);
        let (image, answer) = (store.image(), store.get(b"key").unwrap().clone());
        assert_ne!(put(&mut store, 3), first);
        assert_eq!(answer, [2; 100][..]);
        assert_eq!(image.0.get(b"key"), Some(&answer));
        assert_eq!(store.get(b"key").unwrap(), &[3; 100][..]);
    }

    /// Only a large value keeps the memory of its command, and only if the caller allows it.
    #[test]
    fn a_large_value_keeps_its_memory() {
        for (len, allowed, is_kept) in [(1000, true, true), (10, true, false), (1000, false, false)]
        {
            let (key, value) = (Bytes::from_static(b"12345"), Bytes::from(vec![7; len]));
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
    fn append_adds_to_what_is_there() {
        let mut store = Store::new();
        assert_eq!(append(&mut store, b""), Reply::Appended { len: 0 });
        assert_eq!(append(&mut store, b"ab"), Reply::Appended { len: 2 });
        assert_eq!(append(&mut store, b"ab"), Reply::Appended { len: 4 });
        assert_eq!(store.get(b"list").map(|value| &value[..]), Some(&b"abab"[..]));
        let refused = append(&mut store, &vec![0; VALUE_BYTES_MAX - 3]);
        assert!(matches!(refused, Reply::Invalid(_)), "{refused:?}");
        assert_eq!(store.get(b"list").map(Bytes::len), Some(4));
    }
}
