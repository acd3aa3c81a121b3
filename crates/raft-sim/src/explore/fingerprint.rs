//! State fingerprinting with symmetry reduction.
//!
//! A fingerprint is computed from a state's [`Debug`] output, which includes every field of every
//! type, even fields added later. A field unknown to this module can therefore only make equal
//! states look different, never the reverse. The fingerprint omits or abstracts the following:
//!
//! * fields that do not affect the protocol: the configuration, which never changes; the RNG state,
//!   which affects only deadlines; the write latency and the number of undecided elections, which
//!   affect only deadlines and how long a voter rejects other campaigns (a rejection is equivalent
//!   to a lost request); and priorities, round trip times, and whether a disk is slow or a peer is
//!   down, which affect only when a leader transfers leadership, and to which node;
//! * instants: the fingerprint records only whether one is in the future, in the past, or at least
//!   an election timeout ago. For the start of a write, it records only whether the write will have
//!   taken an election timeout when the node's timer fires;
//! * write sequence numbers: the fingerprint records only the rank among the in-flight writes.
//!
//! Items in braces are unordered: fields are identified by name, and sets and maps must not depend
//! on node IDs, which are interchangeable. A fingerprint consists of one hash per permutation of
//! the IDs, called a *lane*. States that differ only by a permutation have the same minimum hash
//! across their lanes.

use std::fmt::{Debug, Write as _};

use raft_core::Instant;

use crate::rng::{FNV_START, fnv};

/// Fields that do not affect the protocol.
const SKIPPED: [&[u8]; 12] = [
    b"config",
    b"rng",
    b"now",
    b"starts",
    b"slow",
    b"down",
    b"stalled",
    b"stalled_until",
    b"latency",
    b"undecided",
    b"round_trip",
    b"priorities",
];

/// The meaning of numbers and lists in these fields.
const MEANINGS: [(&[u8], Meaning); 6] = [
    (b"started", Meaning::Start),
    (b"seq", Meaning::Sequence),
    (b"next_seq", Meaning::Sequence),
    (b"durable_seq", Meaning::Sequence),
    (b"pending", Meaning::Runs),
    (b"then_send", Meaning::Unordered),
];

/// The lane of the identity permutation.
pub(super) const IDENTITY_LANE: usize = 0;

/// The reference times against which a node's instants are compared.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Times {
    /// The node's current time.
    pub(super) now: Instant,
    /// When the node's timer fires.
    pub(super) deadline: Instant,
}

/// Computes fingerprints.
pub(super) struct Fingerprints {
    /// Each lane's permutation of the IDs, starting at ID 1. The first lane is the identity.
    permutations: Vec<Vec<u64>>,
    /// The election timeout in microseconds.
    timeout_us: u64,
    text: String,
}

impl Fingerprints {
    /// Creates a lane for each permutation of this many nodes.
    pub(super) fn new(nodes: u64, timeout_us: u64) -> Self {
        let mut permutations = vec![Vec::new()];
        for _ in 0..nodes {
            let extend = |order: Vec<u64>| {
                let free = (1..=nodes).filter(|id| !order.contains(id)).collect::<Vec<_>>();
                free.into_iter().map(move |id| [order.clone(), vec![id]].concat())
            };
            permutations = permutations.into_iter().flat_map(extend).collect();
        }
        Self { permutations, timeout_us, text: String::new() }
    }

    /// The number of lanes.
    pub(super) fn lanes(&self) -> usize {
        self.permutations.len()
    }

    /// The fingerprint of a node's state, in each lane. `writes` holds the sequence numbers of its
    /// in-flight writes, in ascending order.
    pub(super) fn take(&mut self, value: &impl Debug, times: Times, writes: &[u64]) -> Box<[u64]> {
        self.text.clear();
        write!(self.text, "{value:?}").expect("writing to a string cannot fail");
        let durable = number_after(&self.text, "durable_seq: ");
        let text = self.text.as_bytes();
        let timeout_us = self.timeout_us;
        let lane = |names: &Vec<u64>| {
            Reader { text, at: 0, names, times, timeout_us, durable, writes }.value(Meaning::Plain)
        };
        self.permutations.iter().map(lane).collect()
    }
}

/// Adds a value to a hash.
pub(super) fn mix(hash: u64, value: u64) -> u64 {
    let mut z = hash.rotate_left(29).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ value;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

fn number_after(text: &str, label: &str) -> u64 {
    let digits = text.split_once(label).map_or("", |(_, rest)| rest);
    digits
        .split(|c: char| !c.is_ascii_digit())
        .next()
        .and_then(|number| number.parse().ok())
        .unwrap_or(0)
}

/// The meaning of a bare number or a list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meaning {
    Plain,
    Node,
    Time,
    /// The start time of a write.
    Start,
    /// A write sequence number.
    Sequence,
    /// A list of writes, in which consecutive duplicates are collapsed into one.
    Runs,
    /// An unordered list.
    Unordered,
}

/// Parses `Debug` output once, for one lane.
struct Reader<'a> {
    text: &'a [u8],
    at: usize,
    names: &'a [u64],
    times: Times,
    timeout_us: u64,
    durable: u64,
    writes: &'a [u64],
}

impl<'a> Reader<'a> {
    fn peek(&self) -> u8 {
        self.text.get(self.at).copied().unwrap_or(0)
    }

    fn take_while(&mut self, class: impl Fn(u8) -> bool) -> &'a [u8] {
        let from = self.at;
        while class(self.peek()) {
            self.at += 1;
        }
        &self.text[from..self.at]
    }

    fn skip_spaces(&mut self) {
        self.take_while(|byte| byte == b' ');
    }

    fn value(&mut self, meaning: Meaning) -> u64 {
        self.skip_spaces();
        match self.peek() {
            b'0'..=b'9' => self.number(meaning),
            b'"' => self.string(),
            b'{' | b'[' | b'(' => self.group(b"", meaning),
            _ => {
                let name = self.take_while(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
                assert!(!name.is_empty(), "no value at {}", self.rest());
                if name == b"b" && self.peek() == b'"' {
                    return self.string();
                }
                self.skip_spaces();
                match self.peek() {
                    b'{' | b'(' => self.group(name, meaning),
                    _ => hash_bytes(name),
                }
            }
        }
    }

    fn number(&mut self, meaning: Meaning) -> u64 {
        let digits = self.take_while(|byte| byte.is_ascii_alphanumeric() || byte == b'.');
        let text = std::str::from_utf8(digits).unwrap_or_default();
        let Ok(number) = text.parse::<u64>() else { return hash_bytes(digits) };
        let seen = match meaning {
            Meaning::Plain | Meaning::Runs | Meaning::Unordered => number,
            Meaning::Node => {
                let position = number.checked_sub(1).and_then(|at| usize::try_from(at).ok());
                *position.and_then(|at| self.names.get(at)).unwrap_or(&number)
            }
            // 0 is the future, 1 the past, and 2 at least an election timeout ago.
            Meaning::Time if self.times.now.0 < number => 0,
            Meaning::Time => {
                1 + u64::from(number.saturating_add(self.timeout_us) <= self.times.now.0)
            }
            Meaning::Start => {
                u64::from(number.saturating_add(self.timeout_us) <= self.times.deadline.0)
            }
            Meaning::Sequence if number <= self.durable => 0,
            Meaning::Sequence => {
                let before = self.writes.partition_point(|&write| write < number);
                u64::try_from(before).unwrap_or(u64::MAX).saturating_add(1)
            }
        };
        mix(1, seen)
    }

    fn string(&mut self) -> u64 {
        self.at += 1;
        let from = self.at;
        while self.peek() != b'"' {
            self.at += if self.peek() == b'\\' { 2 } else { 1 };
            assert!(self.at < self.text.len(), "unterminated string");
        }
        self.at += 1;
        hash_bytes(&self.text[from..self.at])
    }

    /// Hashes a bracketed group, which is preceded by `name`.
    fn group(&mut self, name: &[u8], outer: Meaning) -> u64 {
        let is_ordered = self.peek() != b'{' && outer != Meaning::Unordered;
        self.at += 1;
        let mut all = hash_bytes(name);
        let mut last = None;
        for position in 0_u64.. {
            self.take_while(|byte| byte == b' ' || byte == b',');
            if matches!(self.peek(), b'}' | b']' | b')') {
                self.at += 1;
                break;
            }
            let meaning = match (name, position) {
                (b"NodeId", _) => Meaning::Node,
                (b"Instant", _) if outer == Meaning::Start => Meaning::Start,
                (b"Instant", _) => Meaning::Time,
                (b"Candidate", 1) => Meaning::Sequence,
                _ => Meaning::Plain,
            };
            let item = self.item(meaning);
            let is_repeated = last.replace(item) == Some(item);
            if !(is_repeated && outer == Meaning::Runs) {
                all = if is_ordered { mix(all, item) } else { all.wrapping_add(item) };
            }
        }
        mix(2, all)
    }

    /// Hashes a value, or a field or key with its value.
    fn item(&mut self, meaning: Meaning) -> u64 {
        let from = self.at;
        let first = self.value(meaning);
        if self.peek() != b':' {
            return first;
        }
        let field = &self.text[from..self.at];
        self.at += 1;
        if SKIPPED.contains(&field) {
            self.skip();
            return 0;
        }
        let meaning = MEANINGS.iter().find(|(name, _)| *name == field);
        let meaning = meaning.map_or(Meaning::Plain, |(_, meaning)| *meaning);
        mix(first, self.value(meaning))
    }

    /// Skips a value that contains no strings.
    fn skip(&mut self) {
        let mut depth = 0_u32;
        loop {
            match self.peek() {
                b'{' | b'[' | b'(' => depth += 1,
                b',' | b'}' | b']' | b')' if depth == 0 => return,
                b'}' | b']' | b')' => depth -= 1,
                _ => assert!(self.at < self.text.len(), "unterminated value"),
            }
            self.at += 1;
        }
    }

    fn rest(&self) -> String {
        String::from_utf8_lossy(&self.text[self.at..]).chars().take(40).collect()
    }
}

fn hash_bytes(bytes: &[u8]) -> u64 {
    mix(3, fnv(FNV_START, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_core::{Index, LogId, NodeId, Term};
    use std::collections::{BTreeMap, BTreeSet};

    /// The fingerprint reads this type only through its `Debug` output.
    #[derive(Debug)]
    #[expect(dead_code, reason = "read only through Debug")]
    struct Sample {
        config: u64,
        heard: Instant,
        next_seq: u64,
        durable_seq: u64,
        votes: BTreeMap<NodeId, bool>,
        members: BTreeSet<NodeId>,
        last: LogId,
        data: bytes::Bytes,
    }

    fn sample() -> Sample {
        Sample {
            config: 7,
            heard: Instant(1_000),
            next_seq: 9,
            durable_seq: 8,
            votes: BTreeMap::from([(NodeId(1), true), (NodeId(2), false)]),
            members: [NodeId(1), NodeId(3)].into(),
            last: LogId::new(Term(1), Index(4)),
            data: bytes::Bytes::from_static(b"a\"}b"),
        }
    }

    fn same(left: &Sample, right: &Sample) -> bool {
        let mut prints = Fingerprints::new(3, 100);
        let times = Times { now: Instant(1_050), deadline: Instant(1_090) };
        prints.take(left, times, &[9])[0] == prints.take(right, times, &[12])[0]
    }

    #[test]
    fn fingerprint_ignores_irrelevant_fields() {
        let other =
            Sample { config: 8, heard: Instant(951), next_seq: 12, durable_seq: 11, ..sample() };
        assert!(same(&sample(), &other));
    }

    #[test]
    fn fingerprint_covers_relevant_fields() {
        let differ = [
            Sample { heard: Instant(950), ..sample() },
            Sample { heard: Instant(1_051), ..sample() },
            Sample { next_seq: 8, ..sample() },
            Sample { votes: BTreeMap::from([(NodeId(1), false), (NodeId(2), true)]), ..sample() },
            Sample { members: [NodeId(1), NodeId(2)].into(), ..sample() },
            Sample { last: LogId::new(Term(4), Index(1)), ..sample() },
            Sample { data: bytes::Bytes::from_static(b"a\"}c"), ..sample() },
        ];
        for other in differ {
            assert!(!same(&sample(), &other), "{other:?}");
        }
    }

    #[test]
    fn renamed_states_share_their_lanes() {
        let mut prints = Fingerprints::new(3, 100);
        assert_eq!(prints.lanes(), 6);
        let rename = |id: u64| NodeId(id % 3 + 1);
        let renamed = Sample {
            votes: BTreeMap::from([(rename(1), true), (rename(2), false)]),
            members: [rename(1), rename(3)].into(),
            ..sample()
        };
        let mut left = prints.take(&sample(), Times::default(), &[9]);
        let mut right = prints.take(&renamed, Times::default(), &[9]);
        assert_ne!(left, right);
        left.sort_unstable();
        right.sort_unstable();
        assert_eq!(left, right);
    }
}
