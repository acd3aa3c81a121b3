//! Attributes each revision to the call that wrote it, and finds the revisions at which a write may
//! have gone unobserved.
//!
//! A completed write reports its revision. A write with an unknown outcome can be *placed*, that
//! is, assigned to a revision, if any client saw one of its values: each value is unique and is
//! returned with its revision. Otherwise the write remains *unplaced*.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Action, Event, KeyValue, Keys, Notice, Record, Reply, Rule, Step, StoreViolation, Txn,
    TxnResult, Unfit, Watch, lock_key,
};

/// The writer of a revision: a transaction with the branch that it took, or a lock call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Author {
    /// Position in the history.
    pub(super) record: usize,
    pub(super) succeeded: bool,
}

/// A revision that a client saw.
struct SeenRevision<'a> {
    at_ns: u64,
    revision: i64,
    witness: &'a Record,
}

/// The revisions for which a watch must have received all changes of its keys.
struct Coverage<'a> {
    first: i64,
    last: i64,
    keys: &'a Keys,
}

/// A history with lookup tables for its writes and revisions.
pub(super) struct Ledger<'a> {
    pub(super) records: &'a [Record],
    /// The writer of each revision, where known.
    pub(super) authors: BTreeMap<i64, Author>,
    /// Transactions with an unknown outcome and an unknown revision.
    pub(super) unplaced: BTreeMap<usize, &'a Txn>,
    /// The writer of each key and value.
    puts: BTreeMap<(&'a str, &'a str), Author>,
    /// The lock calls, by key.
    locks: BTreeMap<String, Vec<usize>>,
    /// Each advance of the highest observed revision, with its time.
    high_watermarks: Vec<SeenRevision<'a>>,
    /// The coverage of each watch, sorted by its first revision.
    covered: Vec<Coverage<'a>>,
    /// The revision of each compaction that may have taken effect, and the time of its call.
    compactions: Vec<(i64, u64)>,
}

impl Record {
    /// The transaction and its response, if it has one.
    pub(super) fn completed(&self) -> Option<(&Txn, &TxnResult)> {
        match &self.action {
            Action::Txn { txn, reply: Reply::Done(result) } => Some((txn, result)),
            _ => None,
        }
    }

    /// The steps that a completed transaction ran, each with the keys that it found.
    pub(super) fn steps(&self) -> impl Iterator<Item = (&Step, &Vec<KeyValue>)> {
        let completed = self.completed().into_iter();
        completed.flat_map(|(txn, result)| txn.branch(result.succeeded).iter().zip(&result.found))
    }

    /// The key versions in the response, excluding reads at past revisions. Each of them was
    /// current at some time after the call started.
    pub(super) fn found_alive(&self) -> impl Iterator<Item = &KeyValue> {
        let present = |step: &Step| !matches!(step, Step::Range { revision: 1.., .. });
        self.steps().filter(move |(step, _)| present(step)).flat_map(|(_, found)| found)
    }

    /// Whether the response shows that the transaction changed a key.
    pub(super) fn has_written(&self) -> bool {
        self.steps().any(|(step, found)| match step {
            Step::Put { .. } => true,
            Step::Delete(_) => !found.is_empty(),
            Step::Range { .. } => false,
        })
    }

    /// All versions in the response or in the events.
    fn versions(&self) -> Vec<&KeyValue> {
        let watch = match &self.action {
            Action::Watch(watch) => watch,
            Action::LocalRead { found, .. } => return found.iter().collect(),
            _ => return self.steps().flat_map(|(_, found)| found).collect(),
        };
        let events = watch.events().map(|(_, event)| event);
        events
            .flat_map(|event| event.prev_kv.iter().chain((!event.deleted).then_some(&event.kv)))
            .collect()
    }
}

impl Watch {
    /// All events, each with its arrival time.
    pub(super) fn events(&self) -> impl Iterator<Item = (u64, &Event)> {
        self.responses
            .iter()
            .flat_map(|(at_ns, notice)| notice.events().iter().map(|event| (*at_ns, event)))
    }
}

impl Notice {
    pub(super) fn events(&self) -> &[Event] {
        if let Notice::Events(events) = self { events } else { &[] }
    }

    /// The revision up to which the watch has all events after this response.
    pub fn revision(&self) -> Option<i64> {
        match self {
            Notice::Events(events) => events.iter().map(|event| event.kv.mod_revision).max(),
            Notice::Progress(revision) => Some(*revision),
            Notice::Created(_) | Notice::Compacted(_) | Notice::NoLeader => None,
        }
    }
}

impl<'a> Ledger<'a> {
    pub(super) fn new(records: &'a [Record]) -> Result<Ledger<'a>, Unfit> {
        let mut ledger = Ledger {
            records,
            authors: BTreeMap::new(),
            unplaced: BTreeMap::new(),
            puts: BTreeMap::new(),
            locks: BTreeMap::new(),
            high_watermarks: Vec::new(),
            covered: Vec::new(),
            compactions: Vec::new(),
        };
        let mut granted = BTreeSet::new();
        for (position, record) in records.iter().enumerate() {
            let unfit = |reason| Unfit { reason, call: record.to_string() };
            if record.returned_ns < record.called_ns {
                return Err(unfit("a call returned before it started"));
            }
            match &record.action {
                Action::Txn { txn, reply } => {
                    ledger.add_puts(position, txn).map_err(unfit)?;
                    match reply {
                        Reply::Done(result) => {
                            ledger.high_watermarks.push(SeenRevision {
                                at_ns: record.returned_ns,
                                revision: result.revision,
                                witness: record,
                            });
                        }
                        Reply::Unknown => ledger.unplaced.extend([(position, txn)]),
                        Reply::Failed => {}
                    }
                }
                Action::Watch(watch) => ledger.add_watch(record, watch).map_err(unfit)?,
                Action::Lock { name, lease, .. } => {
                    ledger.locks.entry(lock_key(name, *lease)).or_default().push(position);
                }
                Action::Grant { reply: Reply::Failed, .. } => {}
                Action::Grant { lease, .. } if !granted.insert(*lease) => {
                    return Err(unfit("two grants have the same lease ID"));
                }
                Action::Compact { revision, reply } if *reply != Reply::Failed => {
                    ledger.compactions.push((*revision, record.called_ns));
                }
                _ => {}
            }
        }

        ledger.covered.sort_by_key(|coverage| coverage.first);
        ledger.high_watermarks.sort_by_key(|seen| seen.at_ns);
        ledger.high_watermarks.dedup_by(|later, earlier| later.revision <= earlier.revision);
        Ok(ledger)
    }

    fn add_watch(&mut self, record: &'a Record, watch: &'a Watch) -> Result<(), &'static str> {
        let seen = watch.responses.iter().filter_map(|(at_ns, notice)| {
            Some(SeenRevision { at_ns: *at_ns, revision: notice.revision()?, witness: record })
        });
        let Some(last) = seen.clone().map(|seen| seen.revision).max() else { return Ok(()) };
        if watch.start_revision < 1 {
            return Err("a watch has no start revision");
        }
        self.covered.push(Coverage { first: watch.start_revision, last, keys: &watch.keys });
        self.high_watermarks.extend(seen);
        Ok(())
    }

    fn add_puts(&mut self, record: usize, txn: &'a Txn) -> Result<(), &'static str> {
        for succeeded in [true, false] {
            let steps = txn.branch(succeeded);
            for step in steps {
                let Step::Put { key, value, .. } = step else { continue };
                if steps.iter().filter(|other| other.writes(key)).count() > 1 {
                    return Err("a transaction changes a key twice");
                }
                if self.puts.insert((key, value), Author { record, succeeded }).is_some() {
                    return Err("two puts write the same value to a key");
                }
            }
        }
        Ok(())
    }

    /// Finds the writer of each revision: first from the responses to writes, and then from the
    /// versions of keys that clients saw.
    pub(super) fn place_writes(&mut self) -> Result<(), StoreViolation> {
        let mut placed = BTreeMap::new();
        for (position, record) in self.records.iter().enumerate() {
            if let Some((txn, result)) = record.completed() {
                if txn.branch(result.succeeded).len() != result.found.len() {
                    let text = "a transaction does not have exactly one result per step".to_owned();
                    return Err(Rule::WrongAnswer.violated(text, [record]));
                }
                placed.insert(position, (result.revision, result.succeeded));
                if record.has_written() {
                    let author = Author { record: position, succeeded: result.succeeded };
                    self.place(result.revision, author)?;
                }
            } else if let Action::Lock { name, lease, reply: Reply::Done(token @ 1..) } =
                &record.action
            {
                let author = self.lock_author(&lock_key(name, *lease));
                self.place(*token, author.expect("this call has the key"))?;
            }
        }

        for witness in self.records {
            for kv in witness.versions() {
                let author = self.author_of(kv, witness)?;
                let writer = &self.records[author.record];
                let placement = (kv.mod_revision, author.succeeded);
                // A lock's key can be created again, by a later call with the same lease.
                let is_txn = matches!(writer.action, Action::Txn { .. });
                let (revision, succeeded) = *placed.entry(author.record).or_insert(placement);
                if is_txn && (revision, succeeded) != placement {
                    let text = format!(
                        "a client saw {kv}, but the transaction that writes this value took \
                         effect {}at revision {revision}",
                        if succeeded == author.succeeded { "" } else { "with its other branch " }
                    );
                    return Err(Rule::SplitTransaction.violated(text, [writer, witness]));
                }
                self.place(kv.mod_revision, author)?;
            }
        }
        Ok(())
    }

    fn author_of(&self, kv: &KeyValue, witness: &Record) -> Result<Author, StoreViolation> {
        let author = match self.puts.get(&(kv.key.as_str(), kv.value.as_str())) {
            Some(&put) => Some(put),
            None if kv.value.is_empty() => self.lock_author(&kv.key),
            None => None,
        };
        let Some(author) = author else {
            let text = format!("a client saw {kv}, which no client wrote");
            return Err(Rule::PhantomWrite.violated(text, [witness]));
        };
        let writer = &self.records[author.record];
        if matches!(writer.action, Action::Txn { reply: Reply::Failed, .. }) {
            let text = format!("a client saw {kv}, although its write failed");
            return Err(Rule::PhantomWrite.violated(text, [writer, witness]));
        }
        Ok(author)
    }

    /// The first lock call with this key, which represents all of them.
    fn lock_author(&self, key: &str) -> Option<Author> {
        let calls = self.locks.get(key)?.iter().copied();
        let record = calls.min_by_key(|&record| self.records[record].called_ns)?;
        Some(Author { record, succeeded: true })
    }

    pub(super) fn place(&mut self, revision: i64, author: Author) -> Result<(), StoreViolation> {
        self.unplaced.remove(&author.record);
        let first = *self.authors.entry(revision).or_insert(author);
        if first == author {
            return Ok(());
        }
        let text = format!("two writes have revision {revision}");
        let calls = [first, author].map(|author| &self.records[author.record]);
        Err(Rule::SharedRevision.violated(text, calls))
    }

    /// The highest revision that a client had seen before the call started.
    fn highest_seen_before(&self, call: &Record) -> Option<&SeenRevision<'a>> {
        let earlier = self.high_watermarks.partition_point(|seen| seen.at_ns < call.called_ns);
        self.high_watermarks[..earlier].last()
    }

    /// A revision that all writes of this call must exceed.
    pub(super) fn floor(&self, call: &Record) -> i64 {
        self.highest_seen_before(call).map_or(0, |seen| seen.revision)
    }

    /// Checks that revision order is consistent with real-time order.
    pub(super) fn check_real_time(&self) -> Result<(), StoreViolation> {
        let writes =
            self.authors.iter().map(|(&at, author)| (&self.records[author.record], at, true));
        let reads = self.records.iter().filter_map(|call| {
            let (_, result) = call.completed()?;
            Some((call, result.revision, false))
        });
        for (call, revision, is_write) in writes.chain(reads) {
            let Some(&SeenRevision { revision: seen, witness, .. }) =
                self.highest_seen_before(call)
            else {
                continue;
            };
            let is_stale = if is_write { revision <= seen } else { revision < seen };
            if is_stale {
                let text = format!(
                    "a call {} revision {revision}, although a client had seen revision {seen} \
                     before the call started",
                    if is_write { "wrote" } else { "read" }
                );
                return Err(Rule::StaleRevision.violated(text, [witness, call]));
            }
        }
        Ok(())
    }

    /// Whether the event is missing its previous version, and a compaction may have removed that
    /// version by `at_ns`.
    pub(super) fn may_have_lost_previous(&self, event: &Event, at_ns: u64) -> bool {
        let removes = |&(revision, called_ns): &(i64, u64)| {
            event.kv.mod_revision <= revision && called_ns <= at_ns
        };
        let has_existed = event.deleted || event.kv.version > 1;
        event.prev_kv.is_none() && has_existed && self.compactions.iter().any(removes)
    }

    /// The lock calls with this key that may have created or deleted it unnoticed.
    pub(super) fn unfinished_locks(&self, key: &str) -> impl Iterator<Item = &'a Record> {
        let calls =
            self.locks.get(key).into_iter().flatten().map(|&position| &self.records[position]);
        calls.filter(|call| !matches!(call.action, Action::Lock { reply: Reply::Done(1..), .. }))
    }

    /// Whether some revision in `after + 1..=last` has no known writer and is not covered by any
    /// watch on `key`.
    pub(super) fn has_unwatched(&self, key: &str, mut after: i64, last: i64) -> bool {
        let has_unknown_author = |after: i64, last: i64| {
            after < last
                && (self.authors.range(after + 1..=last).count() as u64) < last.abs_diff(after)
        };
        for watch in &self.covered {
            if watch.last > after && after < last && watch.keys.contains(key) {
                if has_unknown_author(after, last.min(watch.first - 1)) {
                    return true;
                }
                after = watch.last;
            }
        }
        has_unknown_author(after, last)
    }

    /// Whether a call that started by `by_ns` may have made an unobserved change to `key` at a
    /// revision in `after + 1..=last`.
    pub(super) fn may_hide_write(&self, key: &str, after: i64, last: i64, by_ns: u64) -> bool {
        let writes =
            |txn: &Txn| txn.success.iter().chain(&txn.failure).any(|step| step.writes(key));
        let txns = self.unplaced.iter().filter(|(_, txn)| writes(txn));
        let calls =
            txns.map(|(&position, _)| &self.records[position]).chain(self.unfinished_locks(key));
        let floor = calls.filter(|call| call.called_ns <= by_ns).map(|call| self.floor(call)).min();
        floor.is_some_and(|floor| self.has_unwatched(key, after.max(floor), last))
    }
}
