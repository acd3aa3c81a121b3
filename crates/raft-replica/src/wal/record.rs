//! A frame's payload: the records that encode each [`Persist`] in the batch, in order.
//!
//! ```text
//! record      kind u8 · body
//! 1 head      summary of the log: only at the start of a segment's first frame
//! 2 install   snapshot
//! 3 compact   snapshot · first kept u64
//! 4 truncate  from u64
//! 5 state     hard state
//! 6 entries   count u32 · entries
//! ```

use bytes::{Buf as _, Bytes};
use raft_core::{Compact, Entry, HardState, Index, Payload, Persist, SnapshotMeta, codec};

use super::format::{FRAME_HEADER, padded};
use super::log_metadata::LogMetadata;

const HEAD: u8 = 1;
const INSTALL: u8 = 2;
const COMPACT: u8 = 3;
const TRUNCATE: u8 = 4;
const HARD_STATE: u8 = 5;
const ENTRIES: u8 = 6;

/// A record that has been read.
pub(super) enum Record {
    Head(LogMetadata),
    Install(SnapshotMeta),
    Compact(Compact),
    Truncate(Index),
    HardState(HardState),
    Entries(Vec<Entry>),
}

/// Appends the head record.
pub(super) fn put_head(out: &mut Vec<u8>, log_metadata: &LogMetadata) {
    out.push(HEAD);
    log_metadata.encode(out);
}

/// Appends the records of a persist and returns their number. 0 if the persist contains no data.
pub(super) fn put_persist(out: &mut Vec<u8>, persist: &Persist) -> u32 {
    let mut count = put_all_but_entries(out, persist);
    if !persist.entries.is_empty() {
        out.push(ENTRIES);
        let entries = u32::try_from(persist.entries.len()).expect("a batch has few entries");
        out.extend_from_slice(&entries.to_le_bytes());
        for entry in &persist.entries {
            codec::put_entry(out, entry);
        }
        count += 1;
    }
    count
}

/// Appends all records of a persist except its entries and returns their number.
fn put_all_but_entries(out: &mut Vec<u8>, persist: &Persist) -> u32 {
    let mut count = 0;
    if let Some(meta) = &persist.install {
        out.push(INSTALL);
        codec::put_snapshot_meta(out, meta);
        count += 1;
    }
    if let Some(compact) = &persist.compact {
        out.push(COMPACT);
        codec::put_snapshot_meta(out, &compact.snapshot);
        out.extend_from_slice(&compact.first_kept.0.to_le_bytes());
        count += 1;
    }
    if let Some(from) = persist.truncate_from {
        out.push(TRUNCATE);
        out.extend_from_slice(&from.0.to_le_bytes());
        count += 1;
    }
    if let Some(state) = &persist.hard_state {
        out.push(HARD_STATE);
        codec::put_hard_state(out, state);
        count += 1;
    }
    count
}

/// An upper bound on the on-disk size of a frame with these persists.
pub(super) fn frame_len_max(persists: &[Persist]) -> u64 {
    // An upper bound on an entry's overhead. It also covers the entry list's header.
    const ENTRY: u64 = 64;
    let entry = |entry: &Entry| match &entry.payload {
        Payload::Noop => ENTRY,
        Payload::Data(data) => ENTRY.saturating_add(data.len() as u64),
        Payload::Config(_) => ENTRY + encoded_len(|out| codec::put_entry(out, entry)),
    };
    let persist = |persist: &Persist| {
        let entries = persist.entries.iter().map(entry).sum::<u64>();
        match persist {
            // Nearly all persists contain only entries.
            Persist {
                install: None, compact: None, truncate_from: None, hard_state: None, ..
            } => entries,
            // The other records contain the members, whose length is only known after encoding
            // them.
            _ => entries + encoded_len(|out| put_all_but_entries(out, persist)),
        }
    };
    padded(persists.iter().map(persist).sum::<u64>().saturating_add(FRAME_HEADER as u64))
}

/// The number of bytes that `put` appends.
fn encoded_len<T>(put: impl FnOnce(&mut Vec<u8>) -> T) -> u64 {
    let mut out = Vec::new();
    put(&mut out);
    out.len() as u64
}

/// Reads all records of a frame. `None` if these bytes are not valid records.
pub(super) fn take_all(mut input: Bytes, count: u32) -> Option<Vec<Record>> {
    let mut records = Vec::new();
    for _ in 0..count {
        records.push(take(&mut input)?);
    }
    input.is_empty().then_some(records)
}

fn take(input: &mut Bytes) -> Option<Record> {
    Some(match input.try_get_u8().ok()? {
        HEAD => Record::Head(LogMetadata::take(input)?),
        INSTALL => Record::Install(codec::take_snapshot_meta(input)?),
        COMPACT => {
            let snapshot = codec::take_snapshot_meta(input)?;
            Record::Compact(Compact { snapshot, first_kept: take_index(input)? })
        }
        TRUNCATE => Record::Truncate(take_index(input)?),
        HARD_STATE => Record::HardState(codec::take_hard_state(input)?),
        ENTRIES => {
            let mut entries = Vec::new();
            for _ in 0..input.try_get_u32_le().ok()? {
                entries.push(codec::take_entry(input)?);
            }
            Record::Entries(entries)
        }
        _ => return None,
    })
}

fn take_index(input: &mut Bytes) -> Option<Index> {
    input.try_get_u64_le().ok().map(Index)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use raft_core::{Incarnation, LogId, MEMBERS_MAX, Member, MemberId, Membership, NodeId, Term};

    use super::*;

    /// A membership of `count` members, each with a `contact`-byte address.
    fn membership(count: u64, contact: usize) -> Membership {
        let ids = (1..=count).map(NodeId);
        let member = Member { since: LogId::ZERO, contact: vec![b'a'; contact].into() };
        let records = ids.clone().map(|id| (id, member.clone())).collect();
        Membership { records, ..Membership::of_voters(ids) }
    }

    fn any_membership() -> impl Strategy<Value = Box<Membership>> {
        let contact = prop_oneof![0_usize..100, 0_usize..5_000];
        (0..=MEMBERS_MAX as u64, contact)
            .prop_map(|(count, contact)| Box::new(membership(count, contact)))
    }

    fn any_entry() -> impl Strategy<Value = Entry> {
        let bytes = prop_oneof![0_usize..600, 0_usize..20_000];
        let payload = prop_oneof![
            1 => Just(Payload::Noop),
            6 => bytes.prop_map(|len| Payload::Data(vec![7; len].into())),
            1 => any_membership().prop_map(Payload::Config),
        ];
        payload.prop_map(|payload| Entry { id: LogId::new(Term(1), Index(1)), payload })
    }

    fn any_hard_state() -> impl Strategy<Value = HardState> {
        let vote = prop::option::of(Just(NodeId(1)));
        (vote, 0..=MEMBERS_MAX as u64).prop_map(|(vote, count)| {
            let member = |id| MemberId { node: NodeId(id), since: LogId::ZERO };
            let peers = (1..=count).map(|id| (member(id), Incarnation(id))).collect();
            HardState { term: Term(1), vote, peers, in_doubt: false }
        })
    }

    fn any_snapshot() -> impl Strategy<Value = SnapshotMeta> {
        let last = LogId::new(Term(1), Index(9));
        any_membership().prop_map(move |membership| SnapshotMeta {
            last,
            membership,
            size: 1,
            checksum: 2,
        })
    }

    fn any_persist() -> impl Strategy<Value = Persist> {
        let compact =
            any_snapshot().prop_map(|snapshot| Compact { snapshot, first_kept: Index(3) });
        (
            prop::option::weighted(0.1, any_snapshot()),
            prop::option::weighted(0.1, compact),
            prop::option::weighted(0.1, Just(Index(7))),
            prop::option::weighted(0.3, any_hard_state()),
            prop::collection::vec(any_entry(), 0..8),
        )
            .prop_map(|(install, compact, truncate_from, hard_state, entries)| Persist {
                install,
                compact,
                truncate_from,
                hard_state,
                entries: entries.into(),
                ..Persist::default()
            })
    }

    proptest! {
        /// The estimate is never lower than the written length, and not much higher.
        #[test]
        fn a_frame_is_not_longer_than_estimated(
            persists in prop::collection::vec(any_persist(), 0..6)
        ) {
            let mut frame = vec![0; FRAME_HEADER];
            for persist in &persists {
                put_persist(&mut frame, persist);
            }
            let entries: usize = persists.iter().map(|persist| persist.entries.len()).sum();
            let written = padded(frame.len() as u64);
            let estimate = frame_len_max(&persists);
            let slack = padded(64 * (entries + 1) as u64);
            prop_assert!((written..=written + slack).contains(&estimate), "{written} {estimate}");
        }
    }
}
