//! Replays the writes in revision order, and compares each response and each event with the model.
//!
//! The model is missing the changes that no client saw: writes whose outcome and revision are
//! unknown (*unplaced* writes), and lease terminations. Such a change can only occur at a revision
//! that no watch on its key has covered. If one could explain a difference, the model adopts what
//! the client saw. Any other difference is a violation.

use std::collections::{BTreeMap, BTreeSet};

use super::leases::LeaseEnd;
use super::ledger::{Author, Ledger};
use super::{
    Action, Checked, Event, KeyValue, Keys, Record, Rule, Step, StoreViolation, Txn, lock_key,
};

/// A change to a key in the model.
pub(super) struct Change<'a> {
    pub(super) key: String,
    /// Whether the change definitely happened. A deletion changes nothing if the key was gone.
    pub(super) is_certain: bool,
    /// The call that made the change or showed it.
    pub(super) source: &'a Record,
}

/// The changes of each revision.
pub(super) type Changes<'a> = BTreeMap<i64, Vec<Change<'a>>>;

/// A key in the model.
#[derive(Clone, Default)]
struct KeyState<'a> {
    kv: Option<KeyValue>,
    /// The last revision at which a client confirmed this state.
    confirmed_at: i64,
    /// Whether the key has had a lease since `confirmed_at`.
    was_leased: bool,
    /// The call that made the last change or showed it.
    source: Option<&'a Record>,
}

/// A call, and the time at which it saw something.
#[derive(Clone, Copy)]
struct Witness<'a> {
    call: &'a Record,
    at_ns: u64,
}

/// An event that a watch received.
struct SeenEvent<'a> {
    witness: Witness<'a>,
    event: &'a Event,
    /// Whether the event must contain the previous version of its key.
    needs_previous: bool,
}

/// What clients saw of one revision.
#[derive(Default)]
struct Observations<'a> {
    events: Vec<SeenEvent<'a>>,
    /// Transactions that changed nothing.
    reads: Vec<&'a Record>,
    /// Ranges that requested this revision, and serializable reads served at it.
    ranges: Vec<(&'a Record, &'a Keys, &'a [KeyValue])>,
}

pub(super) struct Replay<'a, 'b> {
    ledger: &'b mut Ledger<'a>,
    checked: &'b mut Checked,
    keys: BTreeMap<String, KeyState<'a>>,
    /// The subset of `keys` that currently exist, so that range reads can skip the rest.
    present: BTreeSet<String>,
    changes: Changes<'a>,
    ends: BTreeMap<i64, LeaseEnd<'a>>,
}

impl<'a> Witness<'a> {
    fn from_record(call: &'a Record) -> Witness<'a> {
        Witness { call, at_ns: call.returned_ns }
    }
}

impl<'a, 'b> Replay<'a, 'b> {
    pub(super) fn new(ledger: &'b mut Ledger<'a>, checked: &'b mut Checked) -> Replay<'a, 'b> {
        Replay {
            ledger,
            checked,
            keys: BTreeMap::new(),
            present: BTreeSet::new(),
            changes: Changes::new(),
            ends: BTreeMap::new(),
        }
    }

    /// The changes and lease terminations that the replay found.
    pub(super) fn finish(self) -> (Changes<'a>, Vec<LeaseEnd<'a>>) {
        (self.changes, self.ends.into_values().collect())
    }

    pub(super) fn run(&mut self) -> Result<(), StoreViolation> {
        for (revision, seen) in self.observations() {
            for &SeenEvent { witness, event, .. } in
                seen.events.iter().filter(|seen| seen.needs_previous)
            {
                let before = revision.saturating_sub(1);
                self.compare_key(&event.kv.key, event.prev_kv.as_ref(), before, witness)?;
            }
            if !self.ledger.authors.contains_key(&revision) {
                self.explain_deletions(revision, &seen)?;
            }
            if let Some(&author) = self.ledger.authors.get(&revision) {
                self.execute(&self.ledger.records[author.record], author.succeeded, revision)?;
            }
            for &SeenEvent { witness, event, .. } in &seen.events {
                self.compare_event(event, revision, witness)?;
            }
            for call in seen.reads {
                let (_, result) =
                    call.completed().expect("`observations` takes only completed reads");
                self.execute(call, result.succeeded, revision)?;
            }
            for (call, keys, found) in seen.ranges {
                self.compare_range(keys, found, revision, call)?;
            }
        }
        Ok(())
    }

    fn observations(&self) -> BTreeMap<i64, Observations<'a>> {
        let mut all: BTreeMap<i64, Observations<'a>> = self
            .ledger
            .authors
            .keys()
            .map(|&revision| (revision, Observations::default()))
            .collect();
        for call in self.ledger.records {
            if let Action::Watch(watch) = &call.action {
                for (at_ns, event) in watch.events() {
                    let needs_previous =
                        watch.prev_kv && !self.ledger.may_have_lost_previous(event, at_ns);
                    let seen =
                        SeenEvent { witness: Witness { call, at_ns }, event, needs_previous };
                    all.entry(event.kv.mod_revision).or_default().events.push(seen);
                }
            }
            if let Action::LocalRead { keys, revision, found } = &call.action {
                all.entry(*revision).or_default().ranges.push((call, keys, found));
            }
            if let Some((_, result)) = call.completed()
                && !call.has_written()
            {
                all.entry(result.revision).or_default().reads.push(call);
            }
            for (step, found) in call.steps() {
                if let Step::Range { keys, revision: revision @ 1.. } = step {
                    all.entry(*revision).or_default().ranges.push((call, keys, found));
                }
            }
        }
        all
    }

    fn state(&self, key: &str) -> KeyState<'a> {
        self.keys.get(key).cloned().unwrap_or_default()
    }

    fn existing(&self, keys: &Keys) -> Vec<String> {
        let from = self.present.range(keys.first().to_owned()..);
        from.take_while(|key| keys.contains(key)).cloned().collect()
    }

    fn set(&mut self, key: &str, kv: Option<KeyValue>) -> &mut KeyState<'a> {
        if kv.is_some() {
            self.present.insert(key.to_owned());
        } else {
            self.present.remove(key);
        }
        let state = self.keys.entry(key.to_owned()).or_default();
        if kv.as_ref().is_some_and(KeyValue::has_lease) {
            state.was_leased = true;
        }
        state.kv = kv;
        state
    }

    /// Whether the model may be missing a change of `key` up to revision `last`. Only calls that
    /// started by `by_ns` count, so `u64::MAX` includes all calls.
    fn is_uncertain(&self, key: &str, last: i64, by_ns: u64) -> bool {
        let KeyState { confirmed_at, was_leased, .. } = self.state(key);
        if last <= confirmed_at {
            return false;
        }
        let may_hide_lease_end =
            || was_leased && self.ledger.has_unwatched(key, confirmed_at, last);
        self.ledger.may_hide_write(key, confirmed_at, last, by_ns) || may_hide_lease_end()
    }

    fn change(&mut self, key: &str, kv: Option<KeyValue>, revision: i64, source: &'a Record) {
        let is_certain = kv.is_some() || !self.is_uncertain(key, revision - 1, u64::MAX);
        self.set(key, kv).source = Some(source);
        let change = Change { key: key.to_owned(), is_certain, source };
        self.changes.entry(revision).or_default().push(change);
    }

    fn put(
        &mut self,
        key: &str,
        value: &str,
        lease: i64,
        revision: i64,
        call: &'a Record,
    ) -> Result<(), StoreViolation> {
        if let Some(end) = self.ends.get(&lease) {
            let text = format!(
                "revision {revision} attached {key} to the expired or revoked lease {lease:x}"
            );
            return Err(Rule::OutlivedLease.violated(text, [end.witness, call]));
        }
        let old = self.state(key).kv;
        let kv = KeyValue {
            key: key.to_owned(),
            value: value.to_owned(),
            create_revision: old.as_ref().map_or(revision, |old| old.create_revision),
            mod_revision: revision,
            version: old.map_or(1, |old| old.version.saturating_add(1)),
            lease,
        };
        self.change(key, Some(kv), revision, call);
        Ok(())
    }

    /// Whether the comparisons of `txn` can have this result on the state after revision `last`.
    fn can_branch(&self, txn: &Txn, succeeded: bool, last: i64, by_ns: u64) -> bool {
        let holds = |(key, expected): &(String, i64)| {
            self.state(key).kv.map_or(0, |kv| kv.mod_revision) == *expected
        };
        let is_uncertain = |(key, _): &(String, i64)| self.is_uncertain(key, last, by_ns);
        if succeeded {
            txn.compare.iter().all(|compare| holds(compare) || is_uncertain(compare))
        } else {
            txn.compare.iter().any(|compare| !holds(compare) || is_uncertain(compare))
        }
    }

    /// Runs a transaction, or the put of a lock, and compares its response if it has one.
    fn execute(
        &mut self,
        call: &'a Record,
        succeeded: bool,
        revision: i64,
    ) -> Result<(), StoreViolation> {
        let txn = match &call.action {
            Action::Txn { txn, .. } => txn,
            Action::Lock { name, lease, .. } => {
                return self.put(&lock_key(name, *lease), "", *lease, revision, call);
            }
            _ => unreachable!("only transactions and locks write"),
        };
        let response = call.completed().map(|(_, result)| &result.found);
        let undecided = self.checked.undecided;

        let model = |key| self.state(key).kv.map_or(0, |kv| kv.mod_revision);
        if txn.compare.iter().all(|(key, expected)| model(key) == *expected) != succeeded {
            let by_ns = if response.is_some() { call.returned_ns } else { u64::MAX };
            if !self.can_branch(txn, succeeded, revision, by_ns) {
                let text = format!("at revision {revision}, a transaction took the wrong branch");
                let sources = txn.compare.iter().filter_map(|(key, _)| self.state(key).source);
                return Err(Rule::WrongAnswer.violated(text, sources.chain([call])));
            }
            self.checked.undecided += 1;
        }

        for (position, step) in txn.branch(succeeded).iter().enumerate() {
            let keys = match step {
                Step::Range { revision: requested @ 1.., .. }
                    if response.is_some() && *requested > revision =>
                {
                    let text =
                        format!("at revision {revision}, a client read revision {requested}");
                    return Err(Rule::WrongAnswer.violated(text, [call]));
                }
                Step::Range { revision: 1.., .. } => continue,
                Step::Put { key, .. } => &Keys::One(key.clone()),
                Step::Delete(keys) | Step::Range { keys, .. } => keys,
            };
            if let Some(found) = response {
                self.compare_range(keys, &found[position], revision, call)?;
            }
            match step {
                Step::Put { key, value, lease } => {
                    self.put(key, value, *lease, revision, call)?;
                }
                Step::Delete(_) => {
                    for key in self.existing(keys) {
                        self.change(&key, None, revision, call);
                    }
                }
                Step::Range { .. } => {}
            }
        }

        let is_decided = response.is_some() && self.checked.undecided == undecided;
        self.checked.transactions += u64::from(is_decided);
        Ok(())
    }

    fn compare_range(
        &mut self,
        keys: &Keys,
        found: &[KeyValue],
        revision: i64,
        call: &'a Record,
    ) -> Result<(), StoreViolation> {
        if !found.is_sorted_by(|a, b| a.key < b.key)
            || found.iter().any(|kv| !keys.contains(&kv.key))
        {
            let text =
                format!("the result for {keys} is not sorted, or contains a key outside the range");
            return Err(Rule::WrongAnswer.violated(text, [call]));
        }
        let mut missing = self.existing(keys);
        missing.retain(|key| found.binary_search_by(|kv| kv.key.cmp(key)).is_err());
        if let Keys::One(key) = keys
            && found.is_empty()
            && missing.is_empty()
        {
            missing.push(key.clone());
        }
        let witness = Witness::from_record(call);
        missing.iter().try_for_each(|key| self.compare_key(key, None, revision, witness))?;
        found.iter().try_for_each(|kv| self.compare_key(&kv.key, Some(kv), revision, witness))
    }

    /// Compares the model with what a client saw of `key` at `revision`.
    fn compare_key(
        &mut self,
        key: &str,
        seen: Option<&KeyValue>,
        revision: i64,
        witness: Witness<'a>,
    ) -> Result<(), StoreViolation> {
        let state = self.state(key);
        let is_same_put = |a: &KeyValue, b: &KeyValue| {
            (&a.key, a.mod_revision, &a.value, a.lease)
                == (&b.key, b.mod_revision, &b.value, b.lease)
        };
        let since = state.confirmed_at.max(state.kv.as_ref().map_or(0, |kv| kv.mod_revision));
        match (&state.kv, seen) {
            (model, seen) if model.as_ref() == seen => {}
            // Hidden changes before the put alter its version and its create revision.
            (Some(model), Some(seen))
                if is_same_put(model, seen)
                    && self.is_uncertain(key, seen.mod_revision, witness.at_ns) =>
            {
                self.checked.undecided += 1;
            }
            (Some(_), None) if self.ledger.may_hide_write(key, since, revision, witness.at_ns) => {
                self.checked.undecided += 1;
            }
            (Some(model), None)
                if model.has_lease() && self.ledger.has_unwatched(key, since, revision) =>
            {
                for key in self.end_lease(model.lease, witness) {
                    self.set(&key, None).source = Some(witness.call);
                }
            }
            _ => return Err(self.difference(key, seen, revision, witness.call)),
        }
        let state = self.set(key, seen.cloned());
        state.confirmed_at = state.confirmed_at.max(revision);
        state.was_leased = seen.is_some_and(KeyValue::has_lease);
        Ok(())
    }

    fn difference(
        &self,
        key: &str,
        seen: Option<&KeyValue>,
        at: i64,
        call: &Record,
    ) -> StoreViolation {
        let state = self.state(key);
        let show = |kv: Option<&KeyValue>| kv.map_or(format!("no key {key}"), KeyValue::to_string);
        let has_ended = seen.is_some_and(|kv| self.ends.contains_key(&kv.lease));
        let rule = match call.action {
            _ if has_ended && state.kv.is_none() => Rule::OutlivedLease,
            Action::Watch(_) => Rule::WrongEvent,
            _ => Rule::WrongAnswer,
        };
        let text = format!(
            "a client saw {} at revision {at}, but the known writes and events imply {}",
            show(seen),
            show(state.kv.as_ref())
        );
        rule.violated(text, state.source.into_iter().chain([call]))
    }

    /// Records that `lease` has ended, and returns its keys.
    fn end_lease(&mut self, lease: i64, witness: Witness<'a>) -> Vec<String> {
        let end = LeaseEnd { lease, at_ns: witness.at_ns, witness: witness.call };
        self.ends.insert(lease, end);
        let is_attached =
            |key: &&String| self.keys[*key].kv.as_ref().is_some_and(|kv| kv.lease == lease);
        self.present.iter().filter(is_attached).cloned().collect()
    }

    fn compare_event(
        &mut self,
        event: &Event,
        revision: i64,
        witness: Witness<'a>,
    ) -> Result<(), StoreViolation> {
        let key = &event.kv.key;
        let undecided = self.checked.undecided;
        let changes = self.changes.get(&revision).map_or(&[][..], Vec::as_slice);
        if !changes.iter().any(|change| change.key == *key) {
            // The writer may have deleted a key that is missing from the model.
            let author = self.ledger.authors.get(&revision);
            let writer =
                author.map(|author| (&self.ledger.records[author.record], author.succeeded));
            let covers = writer.is_some_and(|(call, succeeded)| {
                matches!(&call.action, Action::Txn { txn, .. } if call.completed().is_none()
                    && txn.branch(succeeded).iter().any(|step| step.writes(key)))
            });
            if !(event.deleted && covers && self.is_uncertain(key, revision, witness.at_ns)) {
                let text = format!(
                    "an event reports {key} at revision {revision}, which did not modify this key"
                );
                let calls = writer.map(|(call, _)| call).into_iter().chain([witness.call]);
                return Err(Rule::InventedEvent.violated(text, calls));
            }
            self.checked.undecided += 1;
            self.change(key, None, revision, witness.call);
        }
        self.compare_key(key, (!event.deleted).then_some(&event.kv), revision, witness)?;
        self.checked.events += u64::from(self.checked.undecided == undecided);
        Ok(())
    }

    /// The unplaced transactions that may have deleted `keys` at `revision`.
    fn deleters(&self, keys: &BTreeSet<&str>, revision: i64, by_ns: u64) -> Vec<Author> {
        let mut authors = Vec::new();
        for (&record, txn) in &self.ledger.unplaced {
            let call = &self.ledger.records[record];
            if call.called_ns > by_ns || self.ledger.floor(call) >= revision {
                continue;
            }
            for succeeded in [true, false] {
                let steps = txn.branch(succeeded);
                let deletes = |key: &&str| {
                    steps
                        .iter()
                        .any(|step| matches!(step, Step::Delete(keys) if keys.contains(key)))
                };
                // If a watch had covered the key, it would have reported the put, and the
                // transaction's revision would be known.
                let is_unseen = |step: &Step| match step {
                    Step::Put { key, .. } => self.ledger.has_unwatched(key, revision - 1, revision),
                    Step::Delete(_) | Step::Range { .. } => true,
                };
                if keys.iter().all(deletes)
                    && steps.iter().all(is_unseen)
                    && self.can_branch(txn, succeeded, revision - 1, by_ns)
                {
                    authors.push(Author { record, succeeded });
                }
            }
        }
        authors
    }

    /// Finds the cause of the events at a revision without a known writer. They must all be
    /// deletions, because a put's unique value would have identified the writer.
    fn explain_deletions(
        &mut self,
        revision: i64,
        seen: &Observations<'a>,
    ) -> Result<(), StoreViolation> {
        let witnesses = seen.events.iter().map(|seen| seen.witness);
        let Some(witness) = witnesses.min_by_key(|witness| witness.at_ns) else { return Ok(()) };
        let before = revision.saturating_sub(1);
        let by_ns = witness.at_ns;
        let keys: BTreeSet<&str> = seen.events.iter().map(|seen| &*seen.event.kv.key).collect();

        // Lease expiry or revocation can be the cause if all keys whose state is known are attached
        // to the same lease. In `leases`, `None` stands for a missing key, and 0 for a key without
        // a lease.
        let may_differ = |key: &str| {
            self.ledger.may_hide_write(key, self.state(key).confirmed_at, before, by_ns)
        };
        let has_uncertain_key = keys.iter().any(|key| may_differ(key));
        let known = keys.iter().filter(|key| !may_differ(key));
        let leases: BTreeSet<_> = known.map(|key| self.state(key).kv.map(|kv| kv.lease)).collect();
        let may_be_lease = leases.len() <= 1 && !leases.contains(&Some(0));
        let lease = if may_be_lease { leases.first().copied().flatten() } else { None };

        // The other possible causes are an abandoned lock call, and a transaction whose revision is
        // unknown.
        let gave_up =
            |key: &&str| self.ledger.unfinished_locks(key).any(|call| call.called_ns <= by_ns);
        let may_be_lock = keys.len() == 1 && keys.iter().all(gave_up);
        let deleters = self.deleters(&keys, revision, by_ns);

        let mut deleted: BTreeSet<String> = keys.iter().map(|&key| key.to_owned()).collect();
        let deletes_missing_key = leases.contains(&None);
        let has_cause = may_be_lease || may_be_lock || !deleters.is_empty();
        if deletes_missing_key || !has_cause {
            let list = Vec::from_iter(deleted).join(", ");
            let text = format!(
                "events report the deletion of {list} at revision {revision}, but no call or \
                 lease expiry explains it"
            );
            return Err(Rule::InventedEvent.violated(text, [witness.call]));
        }
        match (deleters.as_slice(), lease) {
            (&[author], _) if !may_be_lease && !may_be_lock => {
                return self.ledger.place(revision, author);
            }
            ([], Some(lease)) if !may_be_lock => deleted.extend(self.end_lease(lease, witness)),
            _ => self.checked.undecided += u64::from(has_uncertain_key),
        }
        for key in deleted {
            self.change(&key, None, revision, witness.call);
        }
        Ok(())
    }
}
