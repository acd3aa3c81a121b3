//! Range reads at the current or a past revision (MVCC).

mod scan;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Bound;

pub use self::scan::RangeScan;
use super::history::SECTION_CHANGES;
use super::range_view::{KeyVersion, RangeView};
use super::version::{Change, Entry, KeyInfo, Version};
use super::{Store, mix};
use crate::KeyRange;
use crate::key::Key;
use crate::messages::range_request::{SortOrder, SortTarget};
use crate::messages::{RangeRequest, RangeResponse, ResponseHeader};
use crate::request::{StoreError, has_filter};

/// The work and memory that a read may use before it fails with [`StoreError::ReadsTooMuch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadBudget {
    /// The number of keys and changes that the read may visit.
    pub steps: u64,
    /// The response size, including a per-key overhead.
    pub bytes: u64,
    /// Whether the read is part of a replicated command. It must then use the same number of steps
    /// on all nodes, so it never skips changes or keys.
    is_command: bool,
}

/// The per-key memory overhead of a response until it is encoded. State machine behaviour depends
/// on this value.
const KEY_VALUE_OVERHEAD: usize = 192;

/// The approximate cost of seeking to a revision in the history.
const SEARCH_STEPS: u64 = 256;

/// The approximate limit on how many changes to a key a read walks back through.
const WALK_BACK_CHANGES_MAX: i64 = 8;

/// Keeps a [`Selection`] with a low limit from sorting too often: it collects at least twice this
/// many keys before it sorts and truncates them.
const UNSORTED_MIN: usize = 64;

impl ReadBudget {
    /// No limit.
    pub const UNLIMITED: Self = Self::new(u64::MAX, u64::MAX);

    /// The budget for a read on the thread that also sends heartbeats.
    pub const SHORT: Self = Self::new(1000, 256 << 10);

    /// The budget for a command's reads and response. State machine behaviour depends on these
    /// values.
    pub(super) const COMMAND: Self = Self { is_command: true, ..Self::new(250_000, 15 << 20) };

    /// Creates a budget for a read that bypasses the log.
    pub const fn new(steps: u64, bytes: u64) -> Self {
        Self { steps, bytes, is_command: false }
    }

    pub(super) fn take_steps(&mut self, steps: u64) -> Result<(), StoreError> {
        self.steps = self.steps.checked_sub(steps).ok_or(StoreError::ReadsTooMuch)?;
        Ok(())
    }

    /// Charges the budget for a key and its value in the response.
    pub(super) fn take_bytes(&mut self, key: &[u8], value: &[u8]) -> Result<(), StoreError> {
        let bytes = (KEY_VALUE_OVERHEAD + key.len() + value.len()) as u64;
        self.bytes = self.bytes.checked_sub(bytes).ok_or(StoreError::ReadsTooMuch)?;
        Ok(())
    }
}

impl Store {
    /// Reads a range. The request must have passed [`crate::request::check_range`].
    pub fn range(
        &self,
        request: &RangeRequest,
        budget: ReadBudget,
    ) -> Result<RangeResponse, StoreError> {
        self.view_range(request, budget).map(RangeView::into_message)
    }

    /// Like [`Store::range`], but does not copy keys.
    pub fn view_range(
        &self,
        request: &RangeRequest,
        mut budget: ReadBudget,
    ) -> Result<RangeView<'_>, StoreError> {
        self.check_readable(request.revision)?;
        self.select(request, &mut budget)
    }

    /// A hash of all keys with their values, revisions and leases. A revision of 0 is the current
    /// one.
    pub fn hash(&self, revision: i64, mut budget: ReadBudget) -> Result<u32, StoreError> {
        self.check_readable(revision)?;
        let mut hash = 0;
        let past = self.past_versions(KeyRange::ALL, revision, &mut budget)?;
        self.visit(KeyRange::ALL, &past, &mut budget, |(key, found), budget| {
            let info = found.info;
            let numbers = [info.create_revision, info.mod_revision, info.version, info.lease];
            let numbers = numbers.map(i64::to_le_bytes);
            hash = [key, found.value(), numbers.as_flattened()].into_iter().fold(hash, mix);
            budget.take_bytes(key, found.value()).map(|()| true)
        })?;
        Ok(u32::try_from(hash >> 32).expect("half of the bits are left"))
    }
}

impl Store {
    fn check_readable(&self, revision: i64) -> Result<(), StoreError> {
        self.check_upgraded()?;
        self.check_revision(revision.max(0), || self.oldest_revision())
    }

    /// Checks a read's revision against a history that starts at `oldest`. Revision 0 means the
    /// current one.
    pub(super) fn check_revision(
        &self,
        revision: i64,
        oldest: impl FnOnce() -> i64,
    ) -> Result<(), StoreError> {
        if revision == 0 || revision == self.revision {
            Ok(())
        } else if revision > self.revision {
            Err(StoreError::FutureRevision)
        } else if revision < self.compacted || (revision > 0 && revision < oldest()) {
            Err(StoreError::Compacted)
        } else {
            Ok(())
        }
    }

    /// Reads a range whose revision has been checked.
    pub(super) fn read_range(
        &self,
        request: &RangeRequest,
        budget: &mut ReadBudget,
    ) -> Result<RangeResponse, StoreError> {
        self.select(request, budget).map(RangeView::into_message)
    }

    fn select(
        &self,
        request: &RangeRequest,
        budget: &mut ReadBudget,
    ) -> Result<RangeView<'_>, StoreError> {
        let mut selection = Selection::new(request);
        let range = KeyRange::new(&request.key, &request.range_end);
        let mut count = 0;
        let mut response_budget = *budget;
        let keys_max = budget.bytes / KEY_VALUE_OVERHEAD as u64 + UNSORTED_MIN as u64 + 2;
        let past = self.past_versions(range, request.revision, budget)?;
        let visited_all = self.visit(range, &past, budget, |(key, version), budget| {
            count += 1;
            let has_limit = request.limit > 0;
            if selection.offer((key, version)) && !has_limit {
                // A response that will be too large fails before its keys are collected.
                response_budget.take_bytes(key, &[])?;
            }
            // Also fail early if the request's limit is too high for the budget. The selection
            // holds at most twice as many keys as the response will.
            if selection.found.len() as u64 / 2 > keys_max {
                return Err(StoreError::ReadsTooMuch);
            }
            let must_visit_all = budget.is_command || range.is_single();
            Ok(must_visit_all || !selection.is_complete())
        })?;
        if !visited_all {
            count = self.count_before(range, &past);
        }

        let (found, more) = selection.finish();
        for (key, version) in &found {
            budget.take_bytes(key, if request.keys_only { &[] } else { version.value() })?;
        }
        let header = ResponseHeader { revision: self.revision, ..ResponseHeader::default() };
        Ok(RangeView { header, found, keys_only: request.keys_only, more, count })
    }

    /// The current keys of a range, in ascending order.
    pub(super) fn entries(&self, range: KeyRange<'_>) -> impl Iterator<Item = &(Key, Entry)> {
        let single = range.is_single().then(|| self.pairs.get(range.key)).flatten();
        let many =
            (!range.is_single()).then(|| self.pairs.iter_from(range.key).take(self.count(range)));
        single.into_iter().chain(many.into_iter().flatten())
    }

    /// The number of current keys in a range.
    fn count(&self, range: KeyRange<'_>) -> usize {
        let end = match range.end() {
            Bound::Included(only) => return usize::from(self.entry(only).is_some()),
            Bound::Excluded(end) => self.pairs.rank(end),
            Bound::Unbounded => self.len(),
        };
        end.saturating_sub(self.pairs.rank(range.key))
    }

    /// The number of keys in a multi-key range before the changes in `past`.
    fn count_before(&self, range: KeyRange<'_>, past: &PastVersions<'_>) -> i64 {
        i64::try_from(self.count(range)).expect("all keys are in memory") - past.added
    }

    /// Finds the first change to a key after this revision by walking back from its latest change.
    /// Returns `None` on reaching the key's creation, or if the key appears to be hot. For a hot
    /// key, a forward scan from the revision soon finds a change.
    fn walk_back_to_change(
        &self,
        key: &[u8],
        revision: i64,
        budget: &mut ReadBudget,
    ) -> Result<Option<Change<'_>>, StoreError> {
        let Some(mut at) = self.entry(key).map(|entry| entry.info.mod_revision) else {
            return Ok(None);
        };
        loop {
            budget.take_steps(SEARCH_STEPS)?;
            let mut changes = self.history.changes(at);
            let found = changes.find(|change| change.key == key || budget.take_steps(1).is_err());
            // The search may have exhausted the budget. The caller's scan then fails immediately.
            let Some(change) = found.filter(|change| change.key == key) else { return Ok(None) };
            match change.old.map(|old| old.info.mod_revision) {
                Some(before) if before <= revision => return Ok(Some(change)),
                Some(before) if (before - revision) / WALK_BACK_CHANGES_MAX <= at - before => {
                    at = before;
                }
                _ => return Ok(None),
            }
        }
    }

    /// Collects the changes to a range after this revision.
    fn past_versions(
        &self,
        range: KeyRange<'_>,
        revision: i64,
        budget: &mut ReadBudget,
    ) -> Result<PastVersions<'_>, StoreError> {
        let mut past = PastVersions::default();
        let may_skip = !budget.is_command;
        let needs_one_change = may_skip && range.is_single();
        let is_unchanged =
            || self.entry(range.key).is_some_and(|entry| entry.info.mod_revision <= revision);
        let is_current = revision <= 0 || self.revision <= revision;
        if is_current || (needs_one_change && is_unchanged()) {
            return Ok(past);
        }
        if needs_one_change
            && let Some(change) = self.walk_back_to_change(range.key, revision, budget)?
        {
            past.versions.insert(change.key, change.old);
            return Ok(past);
        }

        budget.take_steps(SEARCH_STEPS)?;
        let mut from = revision + 1;
        'sections: loop {
            let try_spend = |work| may_skip && budget.take_steps(work as u64).is_ok();
            from = self.history.skip(from, &[range], try_spend);
            for (count, change) in self.history.changes(from).enumerate() {
                let starts_revision = from < change.revision;
                from = change.revision;
                if starts_revision && count >= SECTION_CHANGES {
                    continue 'sections;
                }
                budget.take_steps(1)?;
                if !range.contains(change.key) {
                    continue;
                }
                past.versions.entry(change.key).or_insert(change.old);
                past.added += i64::from(change.new.is_some()) - i64::from(change.old.is_some());
                if needs_one_change {
                    break;
                }
            }
            return Ok(past);
        }
    }

    /// Visits the keys in a range in ascending order until `visit` returns `false`. The versions in
    /// `past` override the current ones. Returns whether all keys were visited.
    fn visit<'a>(
        &'a self,
        range: KeyRange<'_>,
        past: &PastVersions<'a>,
        budget: &mut ReadBudget,
        mut visit: impl FnMut(KeyVersion<'a>, &mut ReadBudget) -> Result<bool, StoreError>,
    ) -> Result<bool, StoreError> {
        let mut past = past.versions.iter().map(|(&key, &old)| (key, old)).peekable();
        let current =
            self.entries(range).map(|(key, entry)| (key.as_slice(), Some(entry.version())));
        let mut current = current.peekable();
        loop {
            let is_former_next =
                |(key, _): &(&[u8], _)| current.peek().is_none_or(|(next_key, _)| key <= next_key);
            let next = match past.next_if(is_former_next) {
                Some((old_key, old_version)) => {
                    current.next_if(|(key, _)| *key == old_key);
                    Some((old_key, old_version))
                }
                None => current.next(),
            };
            let Some((key, version)) = next else { return Ok(true) };
            budget.take_steps(1)?;
            if let Some(version) = version
                && !visit((key, version), budget)?
            {
                return Ok(false);
            }
        }
    }
}

/// Whether a key is within the request's revision bounds. A bound of 0 is not set.
fn passes_filters(request: &RangeRequest, info: KeyInfo) -> bool {
    let in_bounds = |revision: i64, min: i64, max: i64| {
        (min == 0 || min <= revision) && (max == 0 || revision <= max)
    };
    in_bounds(info.mod_revision, request.min_mod_revision, request.max_mod_revision)
        && in_bounds(info.create_revision, request.min_create_revision, request.max_create_revision)
}

/// The difference between a range at a past revision and its current state.
#[derive(Default)]
struct PastVersions<'a> {
    /// The old versions of the keys that have changed since.
    versions: BTreeMap<&'a [u8], Option<Version<'a>>>,
    /// The net number of keys added to the range since that revision. Not reliable for a single-key
    /// read, which may stop at the first change.
    added: i64,
}

/// Filters, sorts and limits the keys of a range.
struct Selection<'a, 'r> {
    request: &'r RangeRequest,
    found: Vec<KeyVersion<'a>>,
    /// One more than the limit, to see whether there are more keys.
    keys_max: usize,
    /// Whether the result comes from the first `keys_max` matches in key order. As in etcd, if the
    /// request has a sort target but neither an order nor a filter, the limit is applied before
    /// sorting.
    takes_first: bool,
}

impl<'a, 'r> Selection<'a, 'r> {
    fn new(request: &'r RangeRequest) -> Self {
        let limit = usize::try_from(request.limit).ok().filter(|&limit| limit > 0);
        let takes_first = match request.sort_order() {
            SortOrder::None => request.sort_target() == SortTarget::Key || !has_filter(request),
            SortOrder::Ascend => request.sort_target() == SortTarget::Key,
            SortOrder::Descend => false,
        };
        let keys_max = limit.map_or(usize::MAX, |limit| limit.saturating_add(1));
        Self { request, found: Vec::new(), keys_max, takes_first }
    }

    /// Whether no later key can be in the result.
    fn is_complete(&self) -> bool {
        self.request.count_only || (self.takes_first && self.found.len() == self.keys_max)
    }

    /// Returns whether the key may be in the result.
    fn offer(&mut self, found: KeyVersion<'a>) -> bool {
        let (_, Version { info, .. }) = found;
        let is_selected = !self.is_complete() && passes_filters(self.request, info);
        if is_selected {
            self.found.push(found);
            if self.found.len() / 2 > self.keys_max.max(UNSORTED_MIN) {
                self.sort();
            }
        }
        is_selected
    }

    /// Sorts the keys and truncates them to `keys_max`. Ties stay in ascending key order.
    fn sort(&mut self) {
        let order = self.request.sort_order();
        let target = self.request.sort_target();
        let compare =
            |(one_key, one): &KeyVersion<'_>, (other_key, other): &KeyVersion<'_>| -> Ordering {
                match target {
                    SortTarget::Key => one_key.cmp(other_key),
                    SortTarget::Version => one.info.version.cmp(&other.info.version),
                    SortTarget::Create => one.info.create_revision.cmp(&other.info.create_revision),
                    SortTarget::Mod => one.info.mod_revision.cmp(&other.info.mod_revision),
                    SortTarget::Value => one.value().cmp(other.value()),
                }
            };
        if order == SortOrder::Descend {
            self.found.sort_by(|one, other| compare(other, one));
        } else if target != SortTarget::Key {
            self.found.sort_by(compare);
        }
        self.found.truncate(self.keys_max);
    }

    /// Returns the result, and whether the limit truncated it.
    fn finish(mut self) -> (Vec<KeyVersion<'a>>, bool) {
        self.sort();
        let more = self.found.len() == self.keys_max;
        self.found.truncate(self.keys_max - 1);
        (self.found, more)
    }
}
