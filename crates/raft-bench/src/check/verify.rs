//! Reads back the acknowledged writes and checks them.
//!
//! A worker remembers the number of its appends, and which of them were not acknowledged. This
//! determines the content of its lists (see [`crate::load::workload`]). For its other writes, the
//! worker remembers the last write to each of its keys (see [`super::registers`]). All reads are
//! linearizable. A write with unknown outcome may be present or missing, but it must not be applied
//! twice. A failed write must be missing.

use std::collections::BTreeMap;

use bytes::{BufMut as _, Bytes, BytesMut};
use chaos_files::load_report::VerifyResult;
use futures_util::stream::{self, StreamExt as _};

use super::registers::ReadCheck;
use super::worker::Worker;
use crate::load::operation::Kind;
use crate::load::workload::{Workload, frames};
use raft_sdk::internal::commands;
use raft_sdk::{Client, ClientError, Consistency};

/// Number of workers whose writes are read back in parallel.
const READ_CONCURRENCY: usize = 8;

/// A worker's appends.
#[derive(Clone, Debug, Default)]
pub(crate) struct AppendRecord {
    /// Number of appends. They are numbered from 0.
    pub(crate) count: u64,
    /// The appends that were not acknowledged.
    pub(crate) unacked: BTreeMap<u64, UnackedOutcome>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnackedOutcome {
    /// The client reported that the write has no effect.
    Failed,
    /// The write may have taken effect.
    Unknown,
}

/// Reads back the writes of all workers. Returns an error if the cluster could not be read.
pub(crate) async fn verify(
    client: &Client,
    workload: &Workload,
    workers: Vec<Worker>,
) -> Result<VerifyResult, ClientError> {
    let mut verdicts = stream::iter(workers)
        .map(|worker| verify_worker(client, workload, worker))
        .buffered(READ_CONCURRENCY);
    let mut all = VerifyResult::default();
    while let Some(verdict) = verdicts.next().await {
        merge(&mut all, verdict?);
    }
    Ok(all)
}

fn merge(sum: &mut VerifyResult, other: VerifyResult) {
    sum.checked += other.checked;
    sum.lost += other.lost;
    sum.applied_twice += other.applied_twice;
    sum.unexpected += other.unexpected;
    sum.unknown_applied += other.unknown_applied;
    sum.reads += other.reads;
    sum.wrong_reads += other.wrong_reads;
    sum.note(other.findings);
}

async fn verify_worker(
    client: &Client,
    workload: &Workload,
    mut worker: Worker,
) -> Result<VerifyResult, ClientError> {
    let verdict = std::mem::take(&mut worker.verdict);
    let has_lists = workload.shape.mix.has(Kind::Append);
    let mut lists =
        ListChecker { workload, worker: worker.id, record: &worker.record, next_list: 0, verdict };
    let mut keys = BTreeMap::new();
    let (mut start, end) = workload.own_range(worker.id);
    loop {
        let consistency = Consistency::Linearizable;
        let page = commands::range(client, start, end.clone(), 0, consistency).await?.value;
        for (key, value) in &page.pairs {
            match workload.number_of_key(worker.id, key) {
                Some(number) if !has_lists => {
                    keys.insert(number, value.clone());
                }
                _ => lists.check_list(key, value),
            }
        }
        match page.pairs.last() {
            Some((last, _)) if page.more => start = next_key(last),
            Some(_) | None => break,
        }
    }
    let mut verdict = lists.finish();
    verify_keys(workload, &mut worker, &keys, &mut verdict);
    Ok(verdict)
}

/// Checks the content of a worker's keys.
fn verify_keys(
    workload: &Workload,
    worker: &mut Worker,
    keys: &BTreeMap<u64, Bytes>,
    verdict: &mut VerifyResult,
) {
    let written = worker.registers.keys().chain(keys.keys().copied());
    let written: std::collections::BTreeSet<u64> = written.collect();
    for key in written {
        verdict.checked += u64::from(worker.registers.last(key).is_some());
        match worker.registers.check_read(workload, worker.id, key, keys.get(&key)) {
            ReadCheck::Expected => (),
            ReadCheck::UnknownApplied => verdict.unknown_applied += 1,
            ReadCheck::Wrong(description) => {
                // If no write to the key was acknowledged, none can be lost.
                if worker.registers.last(key).is_some() {
                    verdict.lost += 1;
                } else {
                    verdict.unexpected += 1;
                }
                verdict.find(|| description);
            }
        }
    }
}

/// The smallest key that is greater than `key`.
fn next_key(key: &[u8]) -> Bytes {
    let mut next = BytesMut::with_capacity(key.len() + 1);
    next.put_slice(key);
    next.put_u8(0);
    next.freeze()
}

/// Checks a worker's lists in order.
pub(crate) struct ListChecker<'a> {
    workload: &'a Workload,
    worker: usize,
    record: &'a AppendRecord,
    /// The first unchecked list.
    next_list: u64,
    verdict: VerifyResult,
}

impl<'a> ListChecker<'a> {
    /// Checks the content of a list during the run, between two writes of the worker.
    pub(crate) fn check_read(
        workload: &'a Workload,
        worker: usize,
        record: &'a AppendRecord,
        list: u64,
        content: &Bytes,
    ) -> VerifyResult {
        let verdict = VerifyResult::default();
        let mut checker = Self { workload, worker, record, next_list: list, verdict };
        checker.check_content(list, content);
        checker.verdict
    }

    fn check_list(&mut self, key: &Bytes, content: &Bytes) {
        let list = self.workload.list_of_key(self.worker, key);
        let Some(list) = list.filter(|list| self.next_list <= *list) else {
            self.verdict.unexpected += 1;
            self.verdict.find(|| format!("no worker wrote the key {}", key.escape_ascii()));
            return;
        };
        self.check_absent_until(list);
        self.next_list = list + 1;
        self.check_content(list, content);
    }

    fn finish(mut self) -> VerifyResult {
        self.check_absent_until(self.record.count.div_ceil(self.workload.list_len()));
        self.verdict
    }

    /// Treats the unchecked lists before `list` as empty, because their keys are not in the store.
    fn check_absent_until(&mut self, list: u64) {
        while self.next_list < list {
            self.check_content(self.next_list, &Bytes::new());
            self.next_list += 1;
        }
    }

    fn check_content(&mut self, list: u64, content: &Bytes) {
        let Self { workload, worker, .. } = *self;
        let mut occurrences: BTreeMap<u64, u64> = BTreeMap::new();
        let mut last_acknowledged = None;
        for frame in frames(content) {
            let valid_frame = frame.filter(|(number, payload)| {
                *number < self.record.count
                    && workload.list_of(*number) == list
                    && *payload == workload.payload(worker, *number)
            });
            let Some((number, _)) = valid_frame else {
                self.verdict.unexpected += 1;
                self.verdict.find(|| format!("worker {worker}: list {list} is corrupt"));
                continue;
            };
            let is_duplicate = occurrences.contains_key(&number);
            *occurrences.entry(number).or_default() += 1;
            if !self.record.unacked.contains_key(&number) && !is_duplicate {
                if last_acknowledged.is_some_and(|last| number < last) {
                    self.verdict.unexpected += 1;
                    self.verdict
                        .find(|| format!("worker {worker}: write {number} is out of order"));
                }
                last_acknowledged = Some(number);
            }
        }
        let first = list * workload.list_len();
        for number in first..self.record.count.min(first + workload.list_len()) {
            self.check_write(number, occurrences.get(&number).copied().unwrap_or(0));
        }
    }

    /// Checks the append `number`, which appears `occurrences` times in its list.
    fn check_write(&mut self, number: u64, occurrences: u64) {
        let worker = self.worker;
        let verdict = &mut self.verdict;
        let outcome = self.record.unacked.get(&number);
        verdict.checked += u64::from(outcome.is_none());
        match (outcome, occurrences) {
            (None, 0) => {
                verdict.lost += 1;
                verdict.find(|| format!("worker {worker}: acknowledged write {number} is lost"));
            }
            (Some(UnackedOutcome::Failed), 1..) => {
                verdict.unexpected += 1;
                verdict.find(|| format!("worker {worker}: write {number} failed, but was applied"));
            }
            (Some(UnackedOutcome::Unknown), 1..) => verdict.unknown_applied += 1,
            (None, 1..) | (Some(_), 0) => (),
        }
        if occurrences > 1 {
            verdict.applied_twice += occurrences - 1;
            verdict.find(|| {
                format!("worker {worker}: write {number} was applied {occurrences} times")
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use raft_kv::{Command, Store};

    use super::*;
    use crate::load::keys::{KeyChoice, Sizes};
    use crate::load::operation::Mix;
    use crate::load::workload::{Shape, Sharing};

    fn workload() -> Workload {
        let sizes = Sizes { min: 400, max: 400 };
        let choice = KeyChoice::Uniform;
        let mix = Mix::only(Kind::Append);
        let shape = Shape { mix, sizes, keys: 1, choice, key_size: 16, seed: 1 };
        Workload::new(shape, 1, Sharing::Exclusive, 9)
    }

    /// Applies these writes of worker 0 and checks the result for a worker that made 50 writes.
    fn judged(
        writes: impl IntoIterator<Item = u64>,
        unacked: &[(u64, UnackedOutcome)],
    ) -> VerifyResult {
        let workload = workload();
        let mut store = Store::new();
        for number in writes {
            let key = workload.list_key(0, workload.list_of(number));
            let data = workload.frame(0, number);
            store.apply(&Command::Append { key, data });
        }
        let record = AppendRecord { count: 50, unacked: unacked.iter().copied().collect() };
        let verdict = VerifyResult::default();
        let mut checker =
            ListChecker { workload: &workload, worker: 0, record: &record, next_list: 0, verdict };
        for (key, list) in store.iter() {
            checker.check_list(&Bytes::copy_from_slice(key), list);
        }
        checker.finish()
    }

    /// If a key holds an older write than the last, the last write is lost.
    #[test]
    fn a_key_that_went_back_has_lost_a_write() {
        let workload = workload();
        let mut worker = Worker::new(0);
        for (key, number) in [(1, 0), (1, 1), (2, 2)] {
            worker.registers.record_write(key, number);
        }
        worker.registers.record_unknown_write(3, 3);
        let shown = |pairs: &[(u64, u64)]| {
            let held = |(key, number): &(u64, u64)| (*key, workload.payload(0, *number));
            let mut verdict = VerifyResult::default();
            let keys = pairs.iter().map(held).collect();
            verify_keys(&workload, &mut worker.clone(), &keys, &mut verdict);
            (verdict.checked, verdict.lost, verdict.unexpected, verdict.unknown_applied)
        };
        assert_eq!(shown(&[(1, 1), (2, 2)]), (2, 0, 0, 0));
        assert_eq!(shown(&[(1, 0), (2, 2)]), (2, 1, 0, 0));
        assert_eq!(shown(&[(2, 2), (3, 3)]), (2, 1, 0, 1));
        assert_eq!(shown(&[(1, 1), (2, 2), (9, 9)]), (2, 0, 1, 0), "a key that nobody wrote");
    }

    #[test]
    fn complete_lists_are_clean() {
        assert_eq!(judged(0..50, &[]), VerifyResult { checked: 50, ..VerifyResult::default() });
    }

    #[test]
    fn a_write_that_is_missing_is_lost_wherever_it_was() {
        for missing in [0, 19, 20, 21, 49] {
            let verdict = judged((0..50).filter(|number| *number != missing), &[]);
            assert_eq!((verdict.lost, verdict.checked), (1, 50), "write {missing}");
            assert!(!verdict.is_clean());
        }
        assert_eq!(judged(20..50, &[]).lost, 20, "an entire list is missing");
        assert_eq!(judged(0..40, &[]).lost, 10, "the last lists");
        assert_eq!(judged([], &[]).lost, 50);
    }

    #[test]
    fn duplicate_write_is_detected() {
        for again in [&[7, 7][..], &[7, 8, 9, 7]] {
            let writes = (0..7).chain(again.iter().copied()).chain(10..50);
            let verdict =
                judged(writes, &[(8, UnackedOutcome::Unknown), (9, UnackedOutcome::Unknown)]);
            assert_eq!((verdict.applied_twice, verdict.lost), (1, 0));
        }
    }

    #[test]
    fn an_unknown_write_may_be_there_or_not_but_not_twice() {
        let unknown = [(49, UnackedOutcome::Unknown)];
        let verdict = judged(0..50, &unknown);
        assert_eq!((verdict.checked, verdict.unknown_applied), (49, 1));
        assert!(verdict.is_clean());
        assert!(judged(0..49, &unknown).is_clean());
        assert_eq!(judged((0..50).chain([49]), &unknown).applied_twice, 1);
    }

    #[test]
    fn a_failed_write_that_is_there_is_unexpected() {
        assert!(judged(0..49, &[(49, UnackedOutcome::Failed)]).is_clean());
        assert_eq!(judged(0..50, &[(49, UnackedOutcome::Failed)]).unexpected, 1);
    }

    #[test]
    fn order_and_foreign_content_are_noticed() {
        let swapped = (0..3).chain([4, 3]).chain(5..50);
        assert_eq!(judged(swapped, &[]).unexpected, 1);
        assert_eq!(judged(0..51, &[]).unexpected, 1, "a write that was never made");
    }
}
