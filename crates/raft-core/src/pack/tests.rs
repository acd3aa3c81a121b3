//! Tests where commands are stored, and which allocations they keep alive.

use alloc::vec;
use alloc::vec::Vec;

use super::*;
use crate::types::{Index, LogId, Term};

/// Returns entries that share one buffer, and that buffer's address range.
fn entries_in_one_frame(lens: &[usize]) -> (Vec<Entry>, core::ops::Range<*const u8>) {
    let bytes = lens.iter().sum();
    let mut frame: Bytes = (0..bytes).map(|at| at.to_le_bytes()[0]).collect();
    let range = frame.as_ptr_range();
    let entry = |(number, &len): (u64, &usize)| Entry {
        id: LogId { term: Term(1), index: Index(number) },
        payload: Payload::Data(frame.split_to(len)),
    };
    ((1..).zip(lens).map(entry).collect(), range)
}

fn address_ranges(entries: &[Entry]) -> Vec<core::ops::Range<*const u8>> {
    let data = entries.iter().filter_map(|entry| match &entry.payload {
        Payload::Data(data) => Some(data.as_ptr_range()),
        Payload::Noop | Payload::Config(_) => None,
    });
    data.collect()
}

#[test]
fn small_values_share_a_block() {
    let mut arena = BytesArena::default();
    let all: Vec<Bytes> = (0..100_u8).map(|number| arena.pack(&[&[number], &[7; 999]])).collect();
    for (number, bytes) in (0..).zip(&all) {
        assert_eq!(bytes.split_first(), Some((&number, &[7; 999][..])));
    }
    let neighbours = all.iter().zip(all.iter().skip(1));
    let breaks = neighbours
        .filter(|(one, next)| one.as_ptr_range().end != next.as_ptr_range().start)
        .count();
    // A block holds 16 of them. Two blocks may also happen to be adjacent.
    assert!(breaks <= 6, "{breaks}");
}

#[test]
fn large_value_gets_its_own_block() {
    let mut arena = BytesArena::default();
    let short = arena.pack(&[b"one"]);
    let long = arena.pack(&[&[1], &[2; SMALL_MAX]]);
    let after = arena.pack(&[b"two"]);
    assert_eq!(long.len(), SMALL_MAX + 1);
    assert_eq!(short.as_ptr_range().end, after.as_ptr_range().start);
    assert_eq!(arena.pack(&[]), Bytes::new());
}

/// Packing leaves the entries unchanged, and no command pins the frame afterwards.
#[test]
fn packed_commands_release_their_frame() {
    for lens in [vec![300; 100], vec![3000; 20], vec![100, 60_000]] {
        let (mut entries, frame) = entries_in_one_frame(&lens);
        entries.push(Entry { id: LogId::ZERO, payload: Payload::Noop });
        let before = entries.clone();
        BytesArena::default().take_out(&mut entries);
        assert_eq!(entries, before);
        for range in address_ranges(&entries) {
            assert!(!frame.contains(&range.start), "{range:?} is in {frame:?}");
        }
    }
}

/// Commands that arrive in separate messages share blocks, too.
#[test]
fn commands_of_separate_messages_share_a_block() {
    let mut arena = BytesArena::default();
    let mut ends = Vec::new();
    for _ in 0..20 {
        let (mut entries, _frame) = entries_in_one_frame(&[300]);
        arena.take_out(&mut entries);
        ends.extend(address_ranges(&entries));
    }
    let mut neighbours = ends.iter().zip(ends.iter().skip(1));
    assert!(neighbours.all(|(one, next)| one.end == next.start), "{ends:?}");
}
