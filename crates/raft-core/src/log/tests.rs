//! Model-based tests that compare the log with a linearly searched vector.

use alloc::vec::Vec;

use super::*;
use crate::types::Payload;
use bytes::Bytes;
use proptest::prelude::*;

/// All entries, and the entry just before the first.
#[derive(Clone, Debug)]
struct Model {
    base: LogId,
    entries: Vec<Entry>,
    evicted: Index,
}

impl Model {
    fn last(&self) -> LogId {
        self.entries.last().map_or(self.base, |entry| entry.id)
    }

    /// The IDs of the base and of all entries.
    fn ids(&self) -> impl DoubleEndedIterator<Item = LogId> {
        core::iter::once(self.base).chain(self.entries.iter().map(|entry| entry.id))
    }

    fn between(&self, after: Index, upto: Index) -> Vec<Entry> {
        let is_in = |entry: &&Entry| after < entry.id.index && entry.id.index <= upto;
        self.entries.iter().filter(is_in).cloned().collect()
    }

    fn bytes_between(&self, after: Index, upto: Index) -> u64 {
        self.between(after, upto).iter().map(|entry| entry.size() as u64).sum()
    }

    fn slice(&self, from: Index, bytes_max: usize, entries_max: usize) -> Vec<Entry> {
        if from <= self.evicted {
            return Vec::new();
        }
        let mut slice: Vec<Entry> = Vec::new();
        for entry in self.between(from.prev(), Index(u64::MAX)).into_iter().take(entries_max) {
            let bytes: usize = slice.iter().chain([&entry]).map(Entry::size).sum();
            if bytes_max < bytes && !slice.is_empty() {
                break;
            }
            slice.push(entry);
        }
        slice
    }

    fn first_within(&self, from: Index, upto: Index, bytes_max: u64) -> Index {
        let fits = |first: &u64| self.bytes_between(Index(*first).prev(), upto) <= bytes_max;
        Index((from.0..=upto.0).find(fits).unwrap_or(upto.0.max(from.0.saturating_sub(1)) + 1))
    }
}

/// A log operation.
#[derive(Clone, Debug)]
enum Op {
    /// Appends a batch of entries, each given as a term increment and a command length.
    Append(Vec<(u64, usize)>),
    /// Truncates the log at this distance after the evicted entries.
    Truncate(u64),
    /// Compacts the log at this distance after the base.
    Compact(u64),
    /// Evicts entries up to this distance after the base.
    Evict(u64),
    /// Replaces the log with a snapshot that ends at this distance after its last entry.
    Reset(u64),
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    let op = prop_oneof![
        8 => proptest::collection::vec((0_u64..2, 0_usize..40), 1..5).prop_map(Op::Append),
        2 => (1_u64..12).prop_map(Op::Truncate),
        2 => (0_u64..12).prop_map(Op::Compact),
        2 => (0_u64..12).prop_map(Op::Evict),
        1 => (1_u64..5).prop_map(Op::Reset),
    ];
    proptest::collection::vec(op, 0..24)
}

fn perform(log: &mut Log, model: &mut Model, op: &Op) {
    match op {
        Op::Append(batch) => {
            let held = model.entries.len();
            for (step, len) in batch {
                let id = LogId::new(Term(model.last().term.0 + step), model.last().index.next());
                let payload = Payload::Data(Bytes::from(alloc::vec![b'x'; *len]));
                model.entries.push(Entry { id, payload });
            }
            log.append(model.entries.iter().skip(held).cloned().collect());
        }
        Op::Truncate(ahead) => {
            let from = Index(model.evicted.0 + ahead);
            model.entries.retain(|entry| entry.id.index < from);
            log.truncate_from(from);
        }
        Op::Compact(ahead) => {
            let first_kept = Index(model.base.index.0 + ahead);
            let gone = |id: &LogId| id.index < first_kept;
            let base = model.ids().rfind(gone);
            model.base = base.unwrap_or(model.base);
            model.entries.retain(|entry| first_kept <= entry.id.index);
            model.evicted = model.evicted.max(model.base.index);
            log.compact(first_kept);
        }
        Op::Evict(ahead) => {
            let last = Index(model.base.index.0 + ahead).min(model.last().index);
            model.evicted = model.evicted.max(last);
            log.evict(last);
        }
        Op::Reset(ahead) => {
            let last = model.last();
            let base = LogId::new(last.term, Index(last.index.0 + ahead));
            *model = Model { base, entries: Vec::new(), evicted: base.index };
            log.reset(base);
        }
    }
}

/// Compares the results of all functions.
fn compare(log: &Log, model: &Model) -> Result<(), TestCaseError> {
    prop_assert_eq!(log.base(), model.base);
    prop_assert_eq!(log.last(), model.last());
    let indexes = model.base.index.0.saturating_sub(2)..model.last().index.0 + 3;
    for index in indexes.clone().map(Index) {
        let id = model.ids().find(|id| id.index == index);
        prop_assert_eq!(log.id_at(index), id);
        prop_assert_eq!(log.term_at(index), id.map(|id| id.term));
        let entry = model.entries.iter().find(|entry| entry.id.index == index);
        prop_assert_eq!(log.get(index), entry.filter(|_| model.evicted < index));
        for term in (0..model.last().term.0 + 2).map(Term) {
            let asked = LogId { term, index };
            prop_assert_eq!(log.contains(asked), id == Some(asked));
            let brute = model.ids().rfind(|id| id.term <= term && id.index <= index);
            prop_assert_eq!(log.find_conflict_by_term(term, index), brute, "{:?}", asked);
        }
        for bytes_max in [0, 32, 70, 150, usize::MAX] {
            for entries_max in [1, 3, usize::MAX] {
                let slice = model.slice(index, bytes_max, entries_max);
                prop_assert_eq!(&*log.slice(index, bytes_max, entries_max), &*slice);
            }
        }
        for upto in indexes.clone().map(Index) {
            let between: Vec<Entry> = log.between(index, upto).cloned().collect();
            prop_assert_eq!(&between, &model.between(index.max(model.evicted), upto));
            let mut batches = log.batches_between(index, upto).collect();
            prop_assert_eq!(&*Entries::concat(&mut batches), &*between);
            prop_assert_eq!(log.bytes_between(index, upto), model.bytes_between(index, upto));
        }
        // The core uses these functions only for entries in memory, because snapshots end there.
        let upto = model.last().index;
        if model.base.index < index && index <= upto {
            for bytes_max in [0, 31, 64, 150, u64::MAX] {
                let first = model.first_within(index, upto, bytes_max);
                prop_assert_eq!(log.first_within(index, upto, bytes_max), first);
                let within = |last: &u64| bytes_max <= model.bytes_between(index, Index(*last));
                let last = (index.0 + 1..upto.0).find(within).unwrap_or(upto.0.max(index.0 + 1));
                let bytes_max = usize::try_from(bytes_max).unwrap();
                prop_assert_eq!(log.last_within(index, upto, bytes_max), Index(last));
            }
        }
    }
    Ok(())
}

proptest! {
    /// After any sequence of changes, the log gives the same results as the vector.
    #[test]
    fn log_behaves_as_a_vector((base, term) in (0_u64..4, 0_u64..3), ops in ops()) {
        let base = LogId::new(Term(term), Index(base));
        let mut log = Log::new(base);
        let mut model = Model { base, entries: Vec::new(), evicted: base.index };
        compare(&log, &model)?;
        for op in &ops {
            perform(&mut log, &mut model, op);
            compare(&log, &model)?;
        }
    }
}

#[test]
fn a_slice_is_never_empty_where_there_is_an_entry() {
    let mut log = Log::new(LogId::ZERO);
    let id = LogId::new(Term(1), Index(1));
    log.append(Vec::from([Entry { id, payload: Payload::Noop }]).into());
    assert_eq!(log.slice(Index(1), 0, 9).len(), 1);
    assert!(log.slice(Index(2), usize::MAX, 9).is_empty());
}

#[test]
#[should_panic(expected = "gap after")]
fn a_gap_is_not_appended() {
    let mut log = Log::new(LogId::ZERO);
    log.append(
        Vec::from([Entry { id: LogId::new(Term(1), Index(2)), payload: Payload::Noop }]).into(),
    );
}

#[test]
#[should_panic(expected = "term decreases")]
fn appending_a_lower_term_panics() {
    let mut log = Log::new(LogId::new(Term(2), Index(0)));
    log.append(
        Vec::from([Entry { id: LogId::new(Term(1), Index(1)), payload: Payload::Noop }]).into(),
    );
}

#[test]
#[should_panic(expected = "cannot truncate")]
fn truncation_within_the_snapshot_panics() {
    Log::new(LogId::new(Term(2), Index(5))).truncate_from(Index(5));
}

#[test]
fn evicting_part_of_a_batch_frees_its_commands() {
    let commands = [1, 2].map(|byte| Bytes::from(alloc::vec![byte]));
    let entries = (1..).zip(&commands).map(|(index, command)| Entry {
        id: LogId::new(Term(1), Index(index)),
        payload: Payload::Data(command.clone()),
    });
    let mut log = Log::new(LogId::ZERO);
    log.append(entries.collect());
    log.evict(Index(1));
    assert_eq!(commands.each_ref().map(Bytes::is_unique), [true, false]);
}
