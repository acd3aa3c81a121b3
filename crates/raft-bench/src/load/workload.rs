//! Deterministic workload generation.
//!
//! Operations are not stored. Their types, keys, sizes and payloads are derived from the seed, the
//! worker and the sequence number, so verification can recompute them.
//!
//! ```text
//! operation       key                           the key is used by
//! put, get, cas   bench/{run}/{key}             all workers
//!                 bench/{run}/{worker}/{key}    a single worker, if the run is verified
//! append          bench/{run}/{worker}/{list}   a single worker, which appends frames to its lists
//! propose                                       no key: the payload is only in the log
//!
//! frame    number u64 · payload length u32 · payload
//! payload  worker u32 · number u64 · check u32 · pseudo-random bytes   (cut to the payload's size)
//! ```
//!
//! `{run}` is a random ID, so a run never touches other keys. A named key set takes its place, or
//! precedes it if the run needs new keys.
//!
//! For client programs, keys have `-` instead of `/`, and a payload is the text
//! `{run}-{worker}-{number}-`, followed by pseudo-random letters and digits up to the payload's
//! size.
//!
//! **Verification uses appends by default.** A put that was applied twice usually leaves no trace,
//! and the next put to the same key hides a lost put. A list shows both errors: each write leaves a
//! frame, in the order in which its worker sent them. A missing frame is a lost write, and a
//! repeated frame is a write that was applied twice. Each list belongs to a single worker.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{BufMut as _, Bytes, BytesMut};

use super::keys::{KeyChoice, KeySpace, Sizes};
use super::operation::{Kind, Mix};

/// The workload parameters.
#[derive(Clone, Debug, PartialEq)]
pub struct Shape {
    /// Operation types and their weights.
    pub mix: Mix,
    /// The value sizes.
    pub sizes: Sizes,
    /// Number of keys, at least 1.
    pub keys: u64,
    /// The key distribution.
    pub choice: KeyChoice,
    /// Minimum length of a key in bytes. Shorter keys are padded with zeros.
    pub key_size: usize,
    /// Seed for operation types, keys and values.
    pub seed: u64,
}

/// Generates the operations of a run.
#[derive(Debug)]
pub(crate) struct Workload {
    pub(crate) shape: Shape,
    space: KeySpace,
    /// For each operation type, the number of shared keys chosen across all workers. Sharing the
    /// counter keeps a sequential workload from skipping keys when some workers are faster than
    /// others.
    chosen: [AtomicU64; Kind::ALL.len()],
    /// Number of workers.
    workers: usize,
    /// Which workers share keys.
    sharing: Sharing,
    /// The random run ID.
    run: u32,
    /// The start of all keys. It ends with a slash.
    pub(crate) prefix: String,
    /// The first read-only worker. All later workers are read-only too.
    pub(crate) first_reader: usize,
    /// Whether keys and values consist of letters, digits and `-`, which every system accepts.
    pub(crate) is_text: bool,
    /// Whether write-once keys may be deleted.
    pub(crate) has_deletions: bool,
}

/// Which workers share keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sharing {
    /// All workers.
    Workers,
    /// Only a single worker. It can check the content of its keys.
    Exclusive,
    /// Each key is written only once. Its name contains the write's sequence number.
    WriteOnce,
}

/// In a workload with deletions, one in this many operations is a deletion.
const DELETE_ONE_IN: u64 = 5;

/// Size of a frame's header: sequence number and payload length.
const FRAME_HEADER_BYTES: usize = 12;

/// Size of a payload's header: worker ID, sequence number and checksum.
const PAYLOAD_HEADER_BYTES: usize = 16;

/// The alphabet for text payloads.
const ALPHABET: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// Maximum number of frames in a list, and maximum size of a list in bytes. The store copies the
/// whole list for each append. A larger frame gets a list of its own.
const LIST_FRAMES_MAX: usize = 32;
const LIST_BYTES_MAX: usize = 8 << 10;

impl Workload {
    pub(crate) fn new(shape: Shape, workers: usize, sharing: Sharing, run: u32) -> Self {
        // With exclusive keys, the configured key count is divided equally among the workers.
        let keys = match sharing {
            Sharing::Exclusive => (shape.keys / workers.max(1) as u64).max(1),
            Sharing::Workers | Sharing::WriteOnce => shape.keys,
        };
        let space = KeySpace::new(keys, shape.choice);
        let chosen = Default::default();
        Self {
            shape,
            space,
            chosen,
            workers,
            sharing,
            run,
            prefix: format!("bench/{run:08x}/"),
            first_reader: workers,
            is_text: false,
            has_deletions: false,
        }
    }

    /// Whether each write has its own key.
    pub(crate) fn writes_once(&self) -> bool {
        self.sharing == Sharing::WriteOnce
    }

    /// If operation `op_number` is a deletion, the index of the key to delete among the worker's
    /// `key_count` existing keys.
    pub(crate) fn key_to_delete(
        &self,
        worker: usize,
        op_number: u64,
        key_count: usize,
    ) -> Option<usize> {
        if !self.has_deletions || !op_number.is_multiple_of(DELETE_ONE_IN) {
            return None;
        }
        let index = hash_op(self.shape.seed, worker, op_number).checked_rem(key_count as u64)?;
        usize::try_from(index).ok()
    }

    /// Number of keys that a worker uses.
    pub(crate) fn keys(&self) -> u64 {
        self.space.keys
    }

    /// Whether this worker only reads.
    pub(crate) fn is_reader(&self, worker: usize) -> bool {
        (self.first_reader..self.workers).contains(&worker)
    }

    /// Whether each key belongs to a single worker, which can then check its content.
    pub(crate) fn is_owned(&self) -> bool {
        self.sharing == Sharing::Exclusive
    }

    /// The type of the worker's operation number `op_number`.
    pub(crate) fn kind(&self, worker: usize, op_number: u64) -> Kind {
        if self.is_reader(worker) {
            return Kind::Get;
        }
        self.shape.mix.choose(hash_op(self.shape.seed, worker, op_number))
    }

    /// The key number for this operation.
    pub(crate) fn choose(&self, worker: usize, op_number: u64, kind: Kind) -> u64 {
        let word =
            avalanche(hash_op(self.shape.seed, worker, op_number).wrapping_add(GOLDEN_GAMMA));
        if self.is_owned() {
            return self.space.choose(word, op_number);
        }
        self.space.choose(word, self.chosen[kind as usize].fetch_add(1, Ordering::Relaxed))
    }

    /// The key with this number.
    pub(crate) fn key(&self, worker: usize, key: u64) -> Bytes {
        let mut name = self.key_prefix(worker);
        let digits = key.checked_ilog10().map_or(1, |log| log as usize + 1);
        let len = self.shape.key_size.max(name.len() + digits);
        name.reserve_exact(len - name.len());
        name.resize(len, b'0');
        let mut rest = key;
        for digit in name[len - digits..].iter_mut().rev() {
            *digit = b'0' + (rest % 10) as u8;
            rest /= 10;
        }
        if self.is_text {
            name.iter_mut().filter(|byte| **byte == b'/').for_each(|byte| *byte = b'-');
        }
        name.into()
    }

    /// The start of all keys, as the system sees it.
    pub(crate) fn stored_prefix(&self) -> String {
        if self.is_text { self.prefix.replace('/', "-") } else { self.prefix.clone() }
    }

    /// The number of a key, if the key belongs to this worker.
    pub(crate) fn number_of_key(&self, worker: usize, key: &[u8]) -> Option<u64> {
        let number = key.strip_prefix(&*self.key_prefix(worker))?;
        str::from_utf8(number).ok()?.parse().ok()
    }

    fn key_prefix(&self, worker: usize) -> Vec<u8> {
        match self.sharing {
            Sharing::Workers => self.prefix.clone().into_bytes(),
            Sharing::Exclusive | Sharing::WriteOnce => self.own_prefix(worker),
        }
    }

    /// The data that this write appends to its list.
    pub(crate) fn frame(&self, worker: usize, number: u64) -> Bytes {
        let payload = self.payload(worker, number);
        if self.is_text {
            return payload;
        }
        let mut data = BytesMut::with_capacity(FRAME_HEADER_BYTES + payload.len());
        data.put_u64_le(number);
        data.put_u32_le(u32::try_from(payload.len()).expect("the size is below 8 MiB"));
        data.put_slice(&payload);
        data.freeze()
    }

    /// The list number for this write.
    pub(crate) fn list_of(&self, number: u64) -> u64 {
        number / self.list_len()
    }

    /// Number of writes in a list.
    pub(crate) fn list_len(&self) -> u64 {
        let fit = LIST_BYTES_MAX / (FRAME_HEADER_BYTES + self.shape.sizes.max);
        fit.clamp(1, LIST_FRAMES_MAX) as u64
    }

    pub(crate) fn list_key(&self, worker: usize, list: u64) -> Bytes {
        format!("{}{worker:04}/{list:08}", self.prefix).into()
    }

    /// The list number, if `key` is one of this worker's lists.
    pub(crate) fn list_of_key(&self, worker: usize, key: &[u8]) -> Option<u64> {
        let list = key.strip_prefix(&*self.own_prefix(worker))?;
        str::from_utf8(list).ok()?.parse().ok()
    }

    /// The half-open range of the worker's own keys.
    pub(crate) fn own_range(&self, worker: usize) -> (Bytes, Bytes) {
        let start = self.own_prefix(worker);
        let mut end = start.clone();
        *end.last_mut().expect("ends with a slash") += 1;
        (start.into(), end.into())
    }

    fn own_prefix(&self, worker: usize) -> Vec<u8> {
        format!("{}{worker:04}/", self.prefix).into_bytes()
    }

    /// A write's payload: deterministic pseudo-random bytes.
    pub(crate) fn payload(&self, worker: usize, number: u64) -> Bytes {
        let word = hash_op(self.shape.seed, worker, number);
        let size = self.shape.sizes.choose(avalanche(!word));
        let mut payload = random_bytes(word, size);
        if self.is_text {
            let mut text = format!("{:08x}-{worker}-{number}-", self.run).into_bytes();
            let symbol = |byte: &u8| ALPHABET[usize::from(*byte) % ALPHABET.len()];
            text.extend(payload.iter().skip(text.len()).map(symbol));
            return text.into();
        }
        if let Some(mut header) = payload.get_mut(..PAYLOAD_HEADER_BYTES) {
            header.put_u32_le(u32::try_from(worker).expect("worker IDs fit in 16 bits"));
            header.put_u64_le(number);
            header.put_u32_le(checksum(word));
        }
        payload.freeze()
    }

    /// The worker and the number of the write that created this value, if a run with the same seed
    /// wrote it.
    pub(crate) fn parse_writer(&self, value: &[u8]) -> Option<(usize, u64)> {
        if self.is_text {
            let mut parts = str::from_utf8(value).ok()?.split('-').skip(1);
            return Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?));
        }
        let (worker, rest) = value.split_first_chunk()?;
        let (number, rest) = rest.split_first_chunk()?;
        let (check, _) = rest.split_first_chunk()?;
        let worker = usize::try_from(u32::from_le_bytes(*worker)).ok()?;
        let number = u64::from_le_bytes(*number);
        let word = hash_op(self.shape.seed, worker, number);
        (u32::from_le_bytes(*check) == checksum(word)).then_some((worker, number))
    }
}

fn random_bytes(seed: u64, size: usize) -> BytesMut {
    let mut state = seed;
    let mut next = || {
        state = state.wrapping_add(GOLDEN_GAMMA);
        avalanche(state).to_le_bytes()
    };
    let mut bytes = BytesMut::zeroed(size);
    let (words, rest) = bytes.as_chunks_mut();
    words.fill_with(&mut next);
    rest.copy_from_slice(&next()[..rest.len()]);
    bytes
}

#[expect(clippy::cast_possible_truncation, reason = "half of a random word is still random")]
fn checksum(word: u64) -> u32 {
    avalanche(word) as u32
}

/// The frames of a list, each with its number and payload. An incomplete last frame is returned as
/// `None`.
pub(crate) fn frames(list: &Bytes) -> impl Iterator<Item = Option<(u64, Bytes)>> {
    let mut rest = list.clone();
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let frame = take_frame(&mut rest);
        if frame.is_none() {
            rest.clear();
        }
        Some(frame)
    })
}

fn take_frame(rest: &mut Bytes) -> Option<(u64, Bytes)> {
    let (number, after) = rest.split_first_chunk()?;
    let (len, _) = after.split_first_chunk()?;
    let number = u64::from_le_bytes(*number);
    let end = usize::try_from(u32::from_le_bytes(*len)).ok()?.checked_add(FRAME_HEADER_BYTES)?;
    if rest.len() < end {
        return None;
    }
    let frame = rest.split_to(end);
    Some((number, frame.slice(FRAME_HEADER_BYTES..)))
}

/// The increment of Steele, Lea and Flood's `SplitMix64` generator. `avalanche` is its output
/// function.
const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;

fn avalanche(mut word: u64) -> u64 {
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

fn hash_op(seed: u64, worker: usize, number: u64) -> u64 {
    [worker as u64, number]
        .into_iter()
        .fold(avalanche(seed), |state, word| avalanche(state.wrapping_add(GOLDEN_GAMMA) ^ word))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workload(size: usize) -> Workload {
        let sizes = Sizes { min: size, max: size };
        let mix = Mix::only(Kind::Append);
        let shape =
            Shape { mix, sizes, keys: 10, choice: KeyChoice::Uniform, key_size: 16, seed: 7 };
        Workload::new(shape, 5, Sharing::Exclusive, 0xab)
    }

    #[test]
    fn frames_come_back_as_they_were_appended() {
        for size in [0, 1, 8, 13, 5000] {
            let workload = workload(size);
            let mut list = BytesMut::new();
            for number in 0..3 {
                list.put_slice(&workload.frame(4, number));
            }
            let list = list.freeze();
            let expected: Vec<_> =
                (0..3).map(|number| Some((number, workload.payload(4, number)))).collect();
            assert_eq!(frames(&list).collect::<Vec<_>>(), expected);
            let cut = list.slice(..list.len() - 1);
            assert_eq!(frames(&cut).last(), Some(None), "a truncated frame is detected");
        }
    }

    #[test]
    fn value_names_its_writer() {
        let workload = workload(16);
        assert_eq!(workload.parse_writer(&workload.payload(4, 99)), Some((4, 99)));
        assert_eq!(workload.parse_writer(b"something else of some length"), None);
        assert_eq!(workload.parse_writer(b"short"), None);
    }

    #[test]
    fn text_names_its_writer_and_has_no_slash() {
        for (size, length) in [(0, 14), (16, 16)] {
            let workload = Workload { is_text: true, ..workload(size) };
            let value = workload.payload(4, 99);
            assert!(value.starts_with(b"000000ab-4-99-") && value.len() == length, "{value:?}");
            assert_eq!(workload.parse_writer(&value), Some((4, 99)));
            assert_eq!(workload.key(3, 1), "bench-000000ab-0003-1");
        }
    }

    /// A system that compresses its data would otherwise store and send far fewer bytes than the
    /// options say.
    #[test]
    fn text_repeats_nothing() {
        let workload = Workload { is_text: true, ..workload(1000) };
        let values = [0, 1].map(|number| workload.payload(4, number).slice(16..)).concat();
        assert!(values.iter().all(u8::is_ascii_alphanumeric));
        let pieces: std::collections::BTreeSet<&[u8]> = values.windows(6).collect();
        assert_eq!(pieces.len(), values.windows(6).count());
    }

    #[test]
    fn keys_are_shared_unless_they_are_owned() {
        let owned = workload(0);
        assert_eq!(owned.key(3, 1), "bench/000000ab/0003/1");
        assert_eq!(owned.number_of_key(3, &owned.key(3, 1)), Some(1));
        assert_eq!(owned.number_of_key(2, &owned.key(3, 1)), None);
        assert!(
            (0..100).all(|op_number| owned.choose(3, op_number, Kind::Put) < 2),
            "ten keys for five workers"
        );
        let shared = Workload::new(owned.shape, 5, Sharing::Workers, 0xab);
        assert_eq!(shared.key(3, 7), "bench/000000ab/7");
    }

    /// One worker is nine times as fast as the other, and reads in between.
    #[test]
    fn sequential_writes_reach_every_key() {
        let shape = Shape { choice: KeyChoice::Sequential, ..workload(0).shape };
        let workload = Workload::new(shape, 2, Sharing::Workers, 0xab);
        let mut keys = vec![workload.choose(1, 0, Kind::Put)];
        for write in 0..9 {
            workload.choose(0, 2 * write, Kind::Get);
            keys.push(workload.choose(0, 2 * write + 1, Kind::Put));
        }
        assert_eq!(keys, (0..10).collect::<Vec<_>>());
    }

    #[test]
    fn payloads_differ_by_seed_worker_and_number() {
        let payloads = [workload(16).payload(0, 0), workload(16).payload(0, 1)];
        let mut reseeded = workload(16);
        reseeded.shape.seed = 8;
        let other = [workload(16).payload(1, 0), reseeded.payload(0, 0)];
        let mut all: Vec<_> = payloads.into_iter().chain(other).collect();
        all.sort();
        all.dedup();
        assert_eq!(all.len(), 4);
    }

    #[test]
    fn a_worker_finds_its_own_lists_between_its_bounds() {
        let workload = workload(0);
        let (start, end) = workload.own_range(3);
        let key = workload.list_key(3, 12);
        assert!(start < key && key < end);
        assert_eq!(workload.list_of_key(3, &key), Some(12));
        let stranger = workload.list_key(4, 12);
        assert!(end <= stranger, "the next worker's lists are out of range");
        assert_eq!(workload.list_of_key(3, &stranger), None);
    }

    #[test]
    fn large_values_get_a_list_each() {
        assert_eq!(workload(0).list_len(), 32);
        assert_eq!(workload(1 << 10).list_len(), 7);
        assert_eq!(workload(1 << 20).list_len(), 1);
    }
}
