//! A sequential worker, which chooses its next operation and tracks earlier results.

use std::collections::BTreeMap;

use bytes::Bytes;
use tokio::time::Instant;

use chaos_files::load_report::VerifyResult;

use super::registers::{ReadCheck, Registers};
use super::verify::{AppendRecord, ListChecker, UnackedOutcome};
use crate::load::operation::{Kind, OpResult, Operation};
use crate::load::workload::Workload;

/// A worker's state. It carries over from the warm-up.
#[derive(Clone, Debug)]
pub(crate) struct Worker {
    pub(crate) id: usize,
    /// Number of operations started.
    op_count: u64,
    /// Number of puts, swaps and proposals started.
    writes: u64,
    /// The appends and their outcomes.
    pub(crate) record: AppendRecord,
    /// The expected content of the worker's own keys.
    pub(crate) registers: Registers,
    /// The last known values of shared keys, which the next compare-and-swap will expect.
    last_seen: BTreeMap<u64, LastSeen>,
    /// Only for external client programs: the most recently used key and its value, if known. The
    /// next compare-and-swap targets this key. These clients do not return the actual value on a
    /// mismatch, so a compare-and-swap on any other key would rarely succeed.
    latest: Option<(u64, Bytes)>,
    /// For write-once keys, the number and time of each acknowledged write.
    pub(crate) acknowledged: Vec<(u64, Instant)>,
    /// The key number and time of each acknowledged deletion. A key whose deletion was sent but not
    /// acknowledged is in neither list.
    pub(crate) deleted: Vec<(u64, Instant)>,
    /// The results of the reads that were checked so far.
    pub(crate) verdict: VerifyResult,
    /// Number of appends started during the warm-up.
    appends_in_warmup: u64,
    /// Number of other writes started during the warm-up.
    writes_in_warmup: u64,
}

/// The last known content of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
enum LastSeen {
    Nothing,
    /// The payload of a write, given by its worker and its number.
    Payload(usize, u64),
    Other(Bytes),
}

/// An operation, with the data to check its result.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub(crate) operation: Operation,
    /// The key or list number.
    key: u64,
    /// The write's sequence number. Unused for reads.
    number: u64,
}

impl Task {
    /// Creates a read of this key.
    pub(crate) fn read(workload: &Workload, worker: usize, number: u64) -> Self {
        let operation = Operation::Get { key: workload.key(worker, number) };
        Self { operation, key: number, number: 0 }
    }

    pub(crate) fn kind(&self) -> Kind {
        self.operation.kind()
    }

    /// The number of the key, and the value that it held after this operation, if that is known.
    fn value_after(&self, outcome: &OpResult) -> Option<(u64, Bytes)> {
        match (&self.operation, outcome) {
            (Operation::Put { value, .. }, _)
            | (Operation::Cas { value, .. }, OpResult::Swapped)
            | (_, OpResult::Value(Some(value))) => Some((self.key, value.clone())),
            _ => None,
        }
    }
}

impl Worker {
    pub(crate) fn new(id: usize) -> Self {
        Self {
            id,
            op_count: 0,
            writes: 0,
            record: AppendRecord::default(),
            registers: Registers::default(),
            last_seen: BTreeMap::new(),
            latest: None,
            acknowledged: Vec::new(),
            deleted: Vec::new(),
            verdict: VerifyResult::default(),
            appends_in_warmup: 0,
            writes_in_warmup: 0,
        }
    }

    /// Whether the worker has started an operation.
    pub(crate) fn has_sent(&self) -> bool {
        self.op_count > 0
    }

    /// Records the end of the warm-up.
    pub(crate) fn end_warmup(&mut self) {
        self.appends_in_warmup = self.record.count;
        self.writes_in_warmup = self.writes;
    }

    /// Number of acknowledged warm-up writes that can be read back: all appends, and the last write
    /// to each key.
    pub(crate) fn warmup_writes(&self) -> u64 {
        let unacked = self.record.unacked.range(..self.appends_in_warmup).count() as u64;
        let appends = self.appends_in_warmup - unacked;
        let last = self.registers.keys().filter_map(|key| self.registers.last(key));
        let last = last.chain(self.acknowledged.iter().map(|(number, _)| *number));
        appends + last.filter(|number| *number < self.writes_in_warmup).count() as u64
    }

    /// Chooses the next operation.
    pub(crate) fn next(&mut self, workload: &Workload) -> Task {
        let worker = self.id;
        let op_number = self.op_count;
        self.op_count += 1;
        let kind = workload.kind(worker, op_number);
        if kind == Kind::Append {
            let number = self.record.count;
            self.record.count += 1;
            let list = workload.list_of(number);
            let key = workload.list_key(worker, list);
            let operation = Operation::Append { key, data: workload.frame(worker, number) };
            return Task { operation, key: list, number };
        }
        if kind == Kind::Get && workload.shape.mix.has(Kind::Append) {
            // Read the list that the worker is currently appending to.
            let list = workload.list_of(self.record.count.saturating_sub(1));
            let operation = Operation::Get { key: workload.list_key(worker, list) };
            return Task { operation, key: list, number: 0 };
        }
        if let Some(index) = workload.key_to_delete(worker, op_number, self.acknowledged.len()) {
            let (number, _) = self.acknowledged.swap_remove(index);
            let operation = Operation::Delete { key: workload.key(worker, number) };
            return Task { operation, key: number, number };
        }

        let number = self.writes;
        self.writes += u64::from(!kind.is_read());
        let latest = match self.latest.take() {
            Some(latest) if kind == Kind::Cas => Some(latest),
            _ => None,
        };
        let key_number = match &latest {
            Some((key, _)) => *key,
            None if workload.writes_once() => number,
            None => workload.choose(worker, op_number, kind),
        };
        let key = workload.key(worker, key_number);
        let value = || workload.payload(worker, number);
        let operation = match kind {
            // External client programs cannot compare against a missing key, so fall back to a put
            // if no value is known.
            Kind::Cas if latest.is_some() || !workload.is_text => {
                let expected = latest.map(|(_, value)| value);
                let expected = expected.or_else(|| self.expected(workload, key_number));
                Operation::Cas { key, expected, value: value() }
            }
            Kind::Put | Kind::Cas => Operation::Put { key, value: value() },
            Kind::Propose => Operation::Propose { data: value() },
            Kind::Get | Kind::Append => Operation::Get { key },
        };
        Task { operation, key: key_number, number }
    }

    /// The value that a compare-and-swap expects.
    fn expected(&self, workload: &Workload, key: u64) -> Option<Bytes> {
        if workload.is_owned() {
            let last = self.registers.last(key)?;
            return Some(workload.payload(self.id, last));
        }
        match self.last_seen.get(&key)? {
            LastSeen::Nothing => None,
            LastSeen::Payload(worker, number) => Some(workload.payload(*worker, *number)),
            LastSeen::Other(value) => Some(value.clone()),
        }
    }

    /// Records a successful operation and checks its result.
    pub(crate) fn record_success(&mut self, workload: &Workload, task: &Task, outcome: &OpResult) {
        if matches!(task.operation, Operation::Delete { .. }) {
            self.deleted.push((task.number, Instant::now()));
            return;
        }
        if workload.writes_once() {
            self.acknowledged.push((task.number, Instant::now()));
            return;
        }
        if workload.is_text {
            self.latest = task.value_after(outcome);
            return;
        }
        match (task.kind(), outcome) {
            (Kind::Get, OpResult::Value(found)) if workload.is_owned() => {
                self.check_get(workload, task, found.as_ref());
            }
            (Kind::Put, _) | (Kind::Cas, OpResult::Swapped) if workload.is_owned() => {
                self.registers.record_write(task.key, task.number);
            }
            (Kind::Cas, OpResult::Mismatch(found)) if workload.is_owned() => {
                self.check_mismatch(workload, task, found.as_ref());
            }
            (Kind::Cas, outcome) => self.record_last_seen(workload, task, outcome),
            (Kind::Put | Kind::Get | Kind::Append | Kind::Propose, _) => (),
        }
    }

    /// Records a write that failed or has an unknown outcome.
    pub(crate) fn record_error(
        &mut self,
        workload: &Workload,
        task: &Task,
        outcome: UnackedOutcome,
    ) {
        match task.kind() {
            Kind::Append => {
                self.record.unacked.insert(task.number, outcome);
            }
            Kind::Put | Kind::Cas if workload.is_owned() && outcome == UnackedOutcome::Unknown => {
                self.registers.record_unknown_write(task.key, task.number);
            }
            Kind::Put | Kind::Cas | Kind::Get | Kind::Propose => (),
        }
    }

    fn check_get(&mut self, workload: &Workload, task: &Task, found: Option<&Bytes>) {
        self.verdict.reads += 1;
        if workload.shape.mix.has(Kind::Append) {
            // This counts as one wrong read, however many writes are missing from the list.
            let content = found.cloned().unwrap_or_default();
            let result =
                ListChecker::check_read(workload, self.id, &self.record, task.key, &content);
            self.verdict.wrong_reads += u64::from(!result.is_clean());
            self.verdict.note(result.findings);
            return;
        }
        match self.registers.check_read(workload, self.id, task.key, found) {
            ReadCheck::Expected => (),
            ReadCheck::UnknownApplied => self.verdict.unknown_applied += 1,
            ReadCheck::Wrong(description) => {
                self.verdict.wrong_reads += 1;
                self.verdict.note([format!("a get returned {description}")]);
            }
        }
    }

    /// Checks a compare-and-swap mismatch. The returned value must differ from the expected one,
    /// and must be valid for the key.
    fn check_mismatch(&mut self, workload: &Workload, task: &Task, found: Option<&Bytes>) {
        let Operation::Cas { expected, .. } = &task.operation else { return };
        if expected.as_ref() == found {
            self.verdict.wrong_reads += 1;
            self.verdict.note([format!(
                "worker {}, key {}: a cas failed, although the key had the expected value",
                self.id, task.key
            )]);
            return;
        }
        self.check_get(workload, task, found);
    }

    fn record_last_seen(&mut self, workload: &Workload, task: &Task, outcome: &OpResult) {
        let last_seen = match outcome {
            OpResult::Mismatch(None) => LastSeen::Nothing,
            OpResult::Mismatch(Some(value)) => match workload.parse_writer(value) {
                Some((worker, number)) if workload.payload(worker, number) == *value => {
                    LastSeen::Payload(worker, number)
                }
                _ => LastSeen::Other(value.clone()),
            },
            _ => LastSeen::Payload(self.id, task.number),
        };
        self.last_seen.insert(task.key, last_seen);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::keys::{KeyChoice, Sizes};
    use crate::load::workload::{Shape, Sharing};

    fn workload(mix: &str, sharing: Sharing) -> Workload {
        let sizes = Sizes { min: 32, max: 32 };
        let choice = KeyChoice::Sequential;
        let mix = mix.parse().unwrap();
        Workload::new(Shape { mix, sizes, keys: 1, choice, key_size: 16, seed: 5 }, 1, sharing, 2)
    }

    /// Two workers take turns to swap the same key. After a failed swap, a worker expects the value
    /// from the response.
    #[test]
    fn a_swap_expects_what_was_seen_last() {
        let workload = workload("cas", Sharing::Workers);
        let mut held: Option<Bytes> = None;
        let mut workers = [Worker::new(0), Worker::new(1)];
        let mut swapped = Vec::new();
        for op_number in [0, 0, 1, 1, 0, 0] {
            let task = workers[op_number].next(&workload);
            let Operation::Cas { expected, value, .. } = &task.operation else { panic!() };
            let outcome = if *expected == held {
                held = Some(value.clone());
                OpResult::Swapped
            } else {
                OpResult::Mismatch(held.clone())
            };
            swapped.push(outcome == OpResult::Swapped);
            workers[op_number].record_success(&workload, &task, &outcome);
        }
        assert_eq!(swapped, [true, true, false, true, false, true]);
    }

    #[test]
    fn owned_key_read_is_checked_immediately() {
        let workload = workload("put=1,get=1", Sharing::Exclusive);
        let mut worker = Worker::new(0);
        let mut old = None;
        loop {
            let task = worker.next(&workload);
            if let Operation::Put { value, .. } = &task.operation {
                worker.record_success(&workload, &task, &OpResult::Written);
                old.get_or_insert(value.clone());
                if worker.writes == 2 {
                    break;
                }
            }
        }
        while worker.verdict.reads == 0 {
            let task = worker.next(&workload);
            match task.kind() {
                Kind::Get => worker.record_success(&workload, &task, &OpResult::Value(old.clone())),
                _ => worker.record_error(&workload, &task, UnackedOutcome::Failed),
            }
        }
        assert_eq!(worker.verdict.wrong_reads, 1);
        assert_eq!(
            worker.verdict.findings,
            ["a get returned worker 0, key 0: write 0 instead of write 1"]
        );
    }

    /// A later write replaces a warm-up write, unless it is an append.
    #[test]
    fn writes_of_the_warm_up_are_counted() {
        for (mix, left) in [("put", 0), ("append", 2)] {
            let workload = workload(mix, Sharing::Exclusive);
            let mut worker = Worker::new(0);
            let write = |worker: &mut Worker| {
                let task = worker.next(&workload);
                worker.record_success(&workload, &task, &OpResult::Written);
            };
            (0..2).for_each(|_| write(&mut worker));
            let task = worker.next(&workload);
            worker.record_error(&workload, &task, UnackedOutcome::Unknown);
            worker.end_warmup();
            assert_eq!(worker.warmup_writes(), left.max(1), "{mix}");
            write(&mut worker);
            assert_eq!(worker.warmup_writes(), left, "{mix}");
        }
    }

    #[test]
    fn owned_list_read_is_checked_immediately() {
        let workload = workload("append=1,get=1", Sharing::Exclusive);
        let mut worker = Worker::new(0);
        while worker.record.count < 3 {
            let task = worker.next(&workload);
            worker.record_success(&workload, &task, &OpResult::Value(None));
        }
        worker.verdict = VerifyResult::default();
        let task = loop {
            let task = worker.next(&workload);
            if task.kind() == Kind::Get {
                break task;
            }
        };
        let frames = |numbers: &[u64]| {
            let all: Vec<u8> =
                numbers.iter().flat_map(|number| workload.frame(0, *number)).collect();
            OpResult::Value(Some(all.into()))
        };
        let count: Vec<u64> = (0..worker.record.count).collect();
        worker.record_success(&workload, &task, &frames(&count));
        assert_eq!((worker.verdict.reads, worker.verdict.wrong_reads), (1, 0));
        worker.record_success(&workload, &task, &frames(&count[1..]));
        assert_eq!((worker.verdict.reads, worker.verdict.wrong_reads), (2, 1));
    }
}
