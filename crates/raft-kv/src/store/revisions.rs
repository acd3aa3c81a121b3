//! Store-wide features of state machine version 2: the upgrade, revisions and request execution.

use bytes::Bytes;

use super::execution::Execution;
use super::history::{History, HistoryLimits, WINDOW_BYTES};
use super::version::{CHANGE_OVERHEAD, Change, KeyInfo};
use super::{MACHINE_VERSION_MAX, Store, VERSION_WITH_REVISIONS, VERSION_WITH_USERS, mix};
use crate::KeyRange;
use crate::auth::{Auth, AuthChange, AuthError, without_identity};
use crate::messages::request_op::Request as Op;
use crate::messages::{CompactionResponse, PutRequest, ResponseHeader, TxnRequest};
use crate::request::{NO_LEASE, OPERATIONS_MAX, Request, Response, StoreError};

/// The approximate limit on how much one call to [`Store::limit_history`] drops.
const TRIMMED_BYTES_MAX: u64 = 4 << 20;

impl Store {
    /// The state machine version.
    pub fn version(&self) -> u32 {
        self.version
    }

    /// Upgrades the state machine version without changing any key. At version 2, an empty store
    /// stays at revision 1. Any other store is compacted at revision 2, so that no watcher expects
    /// events for its existing keys.
    pub fn use_version(&mut self, version: u32) {
        let before = self.version;
        self.version = before.max(version.min(MACHINE_VERSION_MAX));
        if before == 1 && !self.is_empty() {
            self.skip_revisions(1);
        }
        if before < VERSION_WITH_USERS && self.version >= VERSION_WITH_USERS {
            self.auth = Auth::at_revision(1, false).into();
        }
    }

    /// Bumps the revision, and compacts the store up to it. Keys keep their revisions. Does nothing
    /// in state machine version 1.
    pub fn skip_revisions(&mut self, count: i64) {
        if self.version >= VERSION_WITH_REVISIONS && count > 0 {
            self.revision += count;
            self.base_revision = self.revision;
            self.compacted = self.revision;
            let limits = self.history.limits;
            self.history = History::from_revision(self.revision);
            self.history.limits = limits;
        }
    }

    /// The revision of the last change.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// The revision of the last compaction, or -1. It is the same on all nodes.
    pub fn compacted(&self) -> i64 {
        self.compacted
    }

    /// The revision at which this node's complete history starts. It can be one above
    /// [`Store::revision`] if the last revision was too large for the node's snapshot.
    pub fn oldest_revision(&self) -> i64 {
        self.history.complete_from().max(self.compacted)
    }

    /// The changes from this revision onwards, in order. Fails if it precedes
    /// [`Store::oldest_revision`]. The changes of the compacted revision have no old versions.
    pub fn changes(&self, from: i64) -> Result<impl Iterator<Item = Change<'_>>, StoreError> {
        self.check_upgraded()?;
        if from < self.oldest_revision() {
            return Err(StoreError::Compacted);
        }
        Ok(self.history.changes(from).map(|change| change.after_compaction(self.compacted)))
    }

    /// The revisions and the lease of a key, if it is set.
    pub fn key_info(&self, key: &[u8]) -> Option<KeyInfo> {
        self.entry(key).map(|entry| entry.info)
    }

    /// The memory used by the history, which [`Store::bytes`] excludes.
    pub fn history_bytes(&self) -> u64 {
        self.history.bytes()
    }

    /// How much of the history a snapshot should include, so that it survives a restart.
    pub fn history_bytes_to_save(&self) -> u64 {
        self.history.bytes_to_save()
    }

    /// How much history the store has dropped since it was loaded.
    pub fn history_bytes_dropped(&self) -> u64 {
        self.history.dropped_bytes()
    }

    /// Advances the log time. It determines how much history this node retains, but no result.
    #[inline]
    pub fn set_time(&mut self, time_ms: u64) {
        self.history.set_time(time_ms);
    }

    /// Bounds this node's history. A large excess is dropped incrementally, by later commands and
    /// calls to this method.
    pub fn limit_history(&mut self, limits: HistoryLimits) {
        self.history.limits = limits;
        self.trim_history(TRIMMED_BYTES_MAX);
    }

    /// Keeps only the last revision's changes. For a clone that will not apply any more commands.
    pub fn drop_older_history(&mut self) {
        self.history = self.history.since(self.revision.max(self.history.complete_from()));
    }

    /// The number of items that incur memory overhead: keys, leases, lease attachments, and the
    /// items in [`Store::auth`].
    pub fn items(&self) -> usize {
        self.pairs.len() + self.leases.items() + self.auth.items()
    }

    /// The total data size of all [`Store::items`].
    pub fn item_bytes(&self) -> u64 {
        self.bytes + self.auth.bytes()
    }

    /// A hash of the counters that summarize the state. `None` in state machine version 1.
    pub fn digest(&self) -> Option<u64> {
        let revisions = [self.revision, self.compacted].map(i64::to_le_bytes);
        let counts = [self.bytes, self.items() as u64, self.leases.serial].map(u64::to_le_bytes);
        let digest = mix(mix(0, revisions.as_flattened()), counts.as_flattened());
        let auth = &self.auth;
        let users = [auth.revision(), auth.is_enabled().into(), auth.bytes()].map(u64::to_le_bytes);
        match self.version {
            1 => None,
            2 => Some(digest),
            _ => Some(mix(digest, users.as_flattened())),
        }
    }

    /// Like [`crate::validate`], but for the current state machine version.
    pub fn validate(&self, command: &Bytes) -> Result<(), String> {
        if AuthChange::has_tag(without_identity(command)) {
            if !self.auth.is_supported() {
                return Err(AuthError::NotUpgraded.to_string());
            }
            return Ok(());
        }
        let payload = self.strip_identity(command);
        if !Request::has_tag(payload) {
            return crate::validate(payload);
        }
        let checked = self
            .check_upgraded()
            .and_then(|()| Request::decode(&command.slice_ref(payload))?.check(OPERATIONS_MAX));
        checked.map_err(|error| error.to_string())
    }

    /// Fails in state machine version 1.
    pub fn check_upgraded(&self) -> Result<(), StoreError> {
        if self.version >= VERSION_WITH_REVISIONS { Ok(()) } else { Err(StoreError::NotUpgraded) }
    }
}

impl Store {
    /// Whether the history has all changes from this revision on, even if they are compacted.
    pub(crate) fn retains_revision(&self, from: i64) -> bool {
        self.history.complete_from() <= from
    }

    /// The changes starting at a [retained](Store::retains_revision) revision, skipping the first
    /// `skipped` of them.
    pub(crate) fn retained_changes(
        &self,
        from: i64,
        skipped: usize,
    ) -> impl Iterator<Item = Change<'_>> {
        self.history.changes_after(from, skipped)
    }

    /// The last revision whose retained changes may have lost their old versions.
    pub(crate) fn erased_revision(&self) -> i64 {
        self.history.erased_revision()
    }

    /// See [`History::skip`].
    pub(crate) fn skip_changes(
        &self,
        from: i64,
        ranges: &[KeyRange<'_>],
        try_spend: impl FnMut(usize) -> bool,
    ) -> i64 {
        self.history.skip(from, ranges, try_spend)
    }

    /// The history starting at a retained revision. It shares memory with the store.
    pub(crate) fn history_since(&self, revision: i64) -> History {
        self.history.since(revision)
    }

    /// The first revision that a command may read. It is the same on all nodes.
    pub(super) fn window_start(&self) -> i64 {
        self.history.start_of_newest(WINDOW_BYTES).max(self.compacted)
    }

    /// Whether the command is a [`Request`]. Always false at state machine version 1, which must
    /// treat those tags as unknown.
    pub(super) fn is_request(&self, command: &[u8]) -> bool {
        self.version >= VERSION_WITH_REVISIONS && Request::has_tag(command)
    }

    /// Runs a command. All its changes get the same revision.
    #[inline]
    pub(super) fn run<R>(&mut self, command: impl FnOnce(&mut Self) -> R) -> R {
        let before = self.history.bytes();
        let result = command(self);
        self.finish_command(before);
        result
    }

    /// Completes a command. `history_before` is the size of the history before it ran.
    #[inline]
    pub(super) fn finish_command(&mut self, history_before: u64) {
        let added = self.history.bytes() - history_before;
        if self.base_revision < self.revision {
            self.history.retain_if_large_deletion(self.revision, added);
        }
        self.base_revision = self.revision;
        self.trim_history(added);
    }

    #[inline]
    fn trim_history(&mut self, bytes: u64) {
        self.history.trim(self.compacted, self.revision, self.deletable_bytes(), bytes);
    }

    /// The size of the changes that deleting every key would add.
    #[inline]
    pub(super) fn deletable_bytes(&self) -> u64 {
        self.bytes + (CHANGE_OVERHEAD * self.len()) as u64
    }

    pub(super) fn apply_request(
        &mut self,
        command: &Bytes,
        buffer: Option<&Bytes>,
    ) -> Result<Response, StoreError> {
        Execution::start(self, Request::decode(command)?)?.run(self, buffer)
    }

    pub(super) fn compact(&mut self, revision: i64) -> Result<CompactionResponse, StoreError> {
        if revision <= self.compacted {
            return Err(StoreError::Compacted);
        }
        if revision > self.revision {
            return Err(StoreError::FutureRevision);
        }
        self.compacted = revision;
        Ok(CompactionResponse { header: ResponseHeader::at(self.revision) })
    }

    /// An upper bound on the bytes that a request adds to the store, ignoring its deletions.
    pub(super) fn request_growth(&self, request: &Request, overhead: u64) -> u64 {
        match request {
            Request::Put(put) => self.put_growth(put, overhead),
            Request::Txn(txn) => self.txn_growth(txn, overhead),
            Request::Grant(_) => overhead,
            Request::DeleteRange(_)
            | Request::Compact(_)
            | Request::Renew(_)
            | Request::Revoke(_) => 0,
        }
    }

    fn txn_growth(&self, txn: &TxnRequest, overhead: u64) -> u64 {
        let [success, failure] = [&txn.success, &txn.failure].map(|branch| {
            let growth = branch.iter().map(|op| match &op.request {
                Some(Op::RequestPut(put)) => self.put_growth(put, overhead),
                Some(Op::RequestTxn(nested)) => self.txn_growth(nested, overhead),
                Some(Op::RequestRange(_) | Op::RequestDeleteRange(_)) | None => 0,
            });
            growth.sum::<u64>()
        });
        success.max(failure)
    }

    fn put_growth(&self, put: &PutRequest, overhead: u64) -> u64 {
        let old = self.entry(&put.key);
        let adds_lease_link =
            put.lease != NO_LEASE && old.is_none_or(|old| old.info.lease == NO_LEASE);
        let data = match old {
            Some(old) => put.value.len().saturating_sub(old.value.len()) as u64,
            None => (put.key.len() + put.value.len()) as u64 + overhead,
        };
        if adds_lease_link { data + overhead } else { data }
    }
}
