//! Benchmarks encoding and decoding of entries and peer frames. Entries use the same encoding in
//! the WAL and on the wire.
//!
//! ```text
//! cargo bench -p raft-api
//! ```

use std::collections::BTreeMap;
use std::hint::black_box;

use bytes::Bytes;
use divan::Bencher;
use divan::counter::ItemsCount;
use prost::Message as _;
use raft_api::{convert, pb};
use raft_core::pack::BytesArena;
use raft_core::{
    Append, Body, ClusterId, Entry, Incarnation, Index, LogId, Message, NodeId, Payload, Term,
    codec,
};

const BATCHES: [u64; 3] = [1, 64, 1024];

/// Size of an entry in bytes: a value of 256 B, its key, and the fields around them.
const ENTRY_BYTES: usize = 320;

fn main() {
    divan::main();
}

fn some(count: u64) -> Vec<Entry> {
    let entry = |index| {
        let payload = Payload::Data(Bytes::from(vec![7; ENTRY_BYTES]));
        Entry { id: LogId::new(Term(3), Index(index)), payload }
    };
    (1..=count).map(entry).collect()
}

fn encoded(entries: &[Entry]) -> Vec<u8> {
    let mut out = Vec::new();
    for entry in entries {
        codec::put_entry(&mut out, entry);
    }
    out
}

fn append(count: u64) -> Message {
    let entries = some(count).into();
    let append = Append {
        prev: LogId::default(),
        entries,
        commit: Index(0),
        met: BTreeMap::new(),
        clearance: None,
    };
    Message {
        cluster: ClusterId(7),
        from: NodeId(1),
        incarnation: Incarnation(5),
        to: NodeId(2),
        term: Term(3),
        doubt: None,
        body: Body::Append(append),
    }
}

#[divan::bench(args = BATCHES, min_time = 1)]
fn encode_entries(bencher: Bencher<'_, '_>, count: u64) {
    let entries = some(count);
    let mut out = encoded(&entries);
    bencher.counter(ItemsCount::new(count)).bench_local(|| {
        out.clear();
        for entry in &entries {
            codec::put_entry(&mut out, entry);
        }
        black_box(out.len())
    });
}

#[divan::bench(args = BATCHES, min_time = 1)]
fn decode_entries(bencher: Bencher<'_, '_>, count: u64) {
    let bytes = Bytes::from(encoded(&some(count)));
    bencher.counter(ItemsCount::new(count)).bench_local(|| {
        let mut rest = bytes.clone();
        let mut read = 0;
        while let Some(entry) = codec::take_entry(&mut rest) {
            read += u64::from(black_box(entry).id.term == Term(3));
        }
        assert_eq!(read, count, "all entries are decoded");
    });
}

#[divan::bench(args = BATCHES, min_time = 1)]
fn encode_frame(bencher: Bencher<'_, '_>, count: u64) {
    let message = append(count);
    bencher.counter(ItemsCount::new(count)).bench_local(|| {
        black_box(convert::to_frame(vec![message.clone()]).encode_to_vec());
    });
}

#[divan::bench(args = BATCHES, min_time = 1)]
fn decode_frame(bencher: Bencher<'_, '_>, count: u64) {
    let bytes = Bytes::from(convert::to_frame(vec![append(count)]).encode_to_vec());
    let mut packer = BytesArena::default();
    bencher.counter(ItemsCount::new(count)).bench_local(|| {
        let frame = pb::PeerFrame::decode(bytes.clone()).expect("it was just encoded");
        black_box(convert::from_frame(frame, &mut packer).expect("it was just encoded"));
    });
}
