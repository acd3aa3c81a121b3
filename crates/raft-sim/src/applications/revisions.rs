//! Checks that all nodes agree on the changes in each MVCC revision, even after loading a snapshot,
//! and that a new cluster never reuses a revision.

use std::collections::BTreeMap;

use lin_check::store::messages;
use lin_check::store::{Action, Keys, Notice, Record, Watch};
use raft_core::NodeId;
use raft_kv::{Change, KeyInfo, Store, Version};

use super::{NO_NODE, SIMULATOR};
use crate::agenda::{Env, Life};
use crate::invariants::Violation;
use crate::rng::{FNV_START, fnv};
use crate::sometimes::StoreMark;

/// The number of leading bytes to hash in each value. They are enough to tell values apart; the
/// rest is padding.
const HASHED_BYTES: usize = 16;

/// The revisions of a cluster.
pub(super) struct Revisions {
    prefix: String,
    /// A hash of the keys and new versions of each revision.
    hashes: BTreeMap<i64, u64>,
    /// A hash of the old versions of each revision. A compaction removes them.
    old_hashes: BTreeMap<i64, u64>,
    /// The highest revision of any node.
    newest: i64,
    checked: BTreeMap<NodeId, CheckedStore>,
    /// The changes to the applications' keys, timestamped when a node first applied them. Each
    /// watch is paired with its start time.
    watches: Vec<(u64, Watch)>,
    /// The node that bootstrapped this cluster, and the former cluster's last revision. Cleared on
    /// that node's first turn.
    initial_member: Option<(NodeId, i64)>,
}

/// A store as of the last check.
#[derive(Clone, Copy)]
struct CheckedStore {
    /// The process, and the number of snapshots that it had received.
    origin: (Life, u64),
    /// The store's revision, or 0 under state machine version 1, which has no revisions.
    revision: i64,
    oldest: i64,
}

impl Revisions {
    pub(super) fn new(prefix: &str) -> Self {
        Self {
            prefix: prefix.to_owned(),
            hashes: BTreeMap::new(),
            old_hashes: BTreeMap::new(),
            newest: 0,
            checked: BTreeMap::new(),
            watches: Vec::new(),
            initial_member: None,
        }
    }

    /// The highest revision on any node, or 0 before the upgrade to state machine version 2.
    pub(super) fn newest(&self) -> i64 {
        self.newest
    }

    /// Requires the bootstrapping node's store to start above this revision, unless it missed the
    /// upgrade.
    pub(super) fn expect_above(&mut self, initial_member: NodeId, revision: i64) {
        self.initial_member = Some((initial_member, revision));
    }

    /// Checks the changes that a node has applied or loaded since its last turn.
    pub(super) fn on_turn(
        &mut self,
        env: &mut Env,
        id: NodeId,
        life: Life,
        loads: u64,
        store: &Store,
    ) -> Result<(), Violation> {
        let revision = if store.version() > 1 { store.revision() } else { 0 };
        let current =
            CheckedStore { origin: (life, loads), revision, oldest: store.oldest_revision() };
        let before =
            self.checked.insert(id, current).filter(|before| before.origin == current.origin);
        let former = self.initial_member.take_if(|(initial_member, _)| *initial_member == id);
        if revision == 0 {
            return Ok(());
        }

        if let Some((_, former)) = former {
            if revision <= former {
                let description =
                    format!("{id} bootstrapped a cluster at revision {revision}, after {former}");
                return Err(Violation::named("revisions never go back")(description));
            }
            env.hit_store_mark(StoreMark::RevisionsSkipped);
        }
        // Upgrading a non-empty store leaves it compacted at revision 2.
        let is_first_upgraded_store = self.newest == 0;
        if is_first_upgraded_store && store.compacted() == 2 {
            env.hit_store_mark(StoreMark::UpgradedWithKeys);
        }
        let has_partial_history = current.oldest > store.compacted().max(1);
        if has_partial_history {
            match before {
                Some(before) if before.oldest < current.oldest => {
                    env.hit_store_mark(StoreMark::HistoryDropped);
                }
                Some(_) => (),
                None => env.hit_store_mark(StoreMark::HistoryCut),
            }
        }

        let from = before.map_or(1, |before| before.revision + 1).max(current.oldest);
        if revision < from {
            return Ok(());
        }
        self.compare(env.now_us, store, from).map_err(|description| {
            Violation::named("a revision has the same changes on all nodes")(format!(
                "{id} {description}"
            ))
        })
    }

    fn compare(&mut self, now_us: u64, store: &Store, from: i64) -> Result<(), String> {
        let changes = store.changes(from).map_err(|error| format!("has no history: {error}"))?;
        let mut changes = changes.peekable();
        for revision in from..=store.revision() {
            let matching: Vec<_> =
                std::iter::from_fn(|| changes.next_if(|change| change.revision == revision))
                    .collect();
            if !self.agrees(revision, &matching, store.compacted()) {
                let keys: Vec<_> =
                    matching.iter().map(|change| String::from_utf8_lossy(change.key)).collect();
                return Err(format!("diverges at revision {revision}, where it changes {keys:?}"));
            }
            if self.newest < revision {
                self.extend(now_us, revision, &matching);
            }
        }
        match changes.next() {
            Some(stray) => Err(format!("has a stray change at revision {}", stray.revision)),
            None => Ok(()),
        }
    }

    /// Whether a revision has the same changes as on the nodes that had it before.
    fn agrees(&mut self, revision: i64, changes: &[Change<'_>], compacted: i64) -> bool {
        let mut hash = FNV_START;
        let mut old_hash = FNV_START;
        for change in changes {
            hash = hash_version(fnv(hash, change.key), change.new);
            old_hash = hash_version(old_hash, change.old);
        }
        let matches =
            |hashes: &mut BTreeMap<_, _>, hash| *hashes.entry(revision).or_insert(hash) == hash;
        matches(&mut self.hashes, hash)
            && (revision <= compacted || matches(&mut self.old_hashes, old_hash))
    }

    /// Adds a revision that no node had before.
    fn extend(&mut self, now_us: u64, revision: i64, changes: &[Change<'_>]) {
        if self.watches.is_empty() || self.newest + 1 < revision {
            let watch = Watch {
                keys: Keys::Prefix(self.prefix.clone()),
                start_revision: revision,
                prev_kv: true,
                responses: Vec::new(),
            };
            self.watches.push((now_us, watch));
        }
        self.newest = revision;
        let matching =
            changes.iter().filter(|change| change.key.starts_with(self.prefix.as_bytes()));
        let events: Vec<_> = matching.map(|change| messages::event(&change.event(true))).collect();
        let Some((_, watch)) = self.watches.last_mut() else { return };
        watch.responses.pop_if(|(_, notice)| matches!(notice, Notice::Progress(_)));
        if !events.is_empty() {
            watch.responses.push((now_us * 1_000, Notice::Events(events)));
        }
        watch.responses.push((now_us * 1_000, Notice::Progress(revision)));
    }

    /// All changes, as recorded by a watcher that never lags.
    pub(super) fn into_records(self, now_us: u64) -> impl Iterator<Item = Record> {
        self.watches.into_iter().map(move |(since_us, watch)| Record {
            client: SIMULATOR,
            node: NO_NODE.0,
            called_ns: since_us * 1_000,
            returned_ns: now_us * 1_000,
            action: Action::Watch(watch),
        })
    }
}

/// Adds a version to a hash.
fn hash_version(hash: u64, version: Option<Version<'_>>) -> u64 {
    let Some(version) = version else { return fnv(hash, &[0]) };
    let KeyInfo { create_revision, mod_revision, version: count, lease } = version.info;
    let value = version.value();
    let numbers = [create_revision, mod_revision, count, lease].map(i64::to_le_bytes);
    let hash = fnv(fnv(hash, numbers.as_flattened()), &value.len().to_le_bytes());
    fnv(hash, &value[..value.len().min(HASHED_BYTES)])
}
