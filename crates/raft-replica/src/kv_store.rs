//! The key-value store of raft-kv as a state machine.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_core::pack::SMALL_MAX;
use raft_kv::auth::{AuthChange, without_identity};
use raft_kv::request::Outline;
use raft_kv::{HistoryLimits, LongCommands, MACHINE_VERSION_MAX, Store, StoreImage};

use crate::{HistorySize, Image, Invalid, MachineLimits, StateMachine};

/// The key-value store of raft-kv as a replicated state machine.
#[derive(Debug, Default)]
pub struct KvStore {
    store: Store,
    long_commands: LongCommands,
    /// The most MVCC history to include in a snapshot. The most recent 1 MiB, which all nodes must
    /// have, is included regardless.
    history_saved: u64,
    /// Under memory pressure, a long command runs in one step, because running it incrementally
    /// keeps the old tree in memory until it completes.
    is_short_of_memory: bool,
}

/// The memory overhead per key: 96 bytes for its leaf slot, up to 32 for its share of free slots
/// and branches, and 32 for a shared value's reference count. This also bounds a lease with its
/// timer, and the link from a lease to a key.
const KEY_OVERHEAD: u64 = 160;

/// Keys are deleted in batches of this size.
const DELETE_BATCH_KEYS: usize = 256;

/// A frozen copy of the store's state.
#[derive(Debug)]
pub struct KvImage(StoreImage);

impl KvStore {
    pub(crate) fn with_store(store: Store) -> Self {
        Self { store, ..Self::default() }
    }

    /// The store, for reads with revisions, watches and leases.
    pub fn store(&self) -> &Store {
        &self.store
    }
}

impl StateMachine for KvStore {
    type Image = KvImage;

    const NAME: &'static str = "raft-kv";

    fn prepare(&mut self, command: &Bytes) -> u64 {
        if self.is_short_of_memory {
            self.long_commands.abandon();
            return 0;
        }
        self.long_commands.prepare(&self.store, command, DELETE_BATCH_KEYS)
    }

    fn apply(&mut self, command: &Bytes) -> Bytes {
        if let Some(result) = self.long_commands.finish(&mut self.store, command) {
            result
        } else if command.len() > SMALL_MAX {
            self.store.apply_and_keep(command)
        } else {
            self.store.apply_bytes(command)
        }
    }

    fn apply_at_version(&mut self, command: &Bytes, _version: u32, time_ms: u64) -> Bytes {
        self.store.set_time(time_ms);
        self.apply(command)
    }

    fn revision(&self) -> Option<i64> {
        Some(self.store.revision())
    }

    fn items_deleted(&self) -> u64 {
        self.store.keys_deleted()
    }

    fn changes_permissions(command: &[u8]) -> bool {
        AuthChange::has_tag(without_identity(command))
    }

    fn version(&self) -> u32 {
        MACHINE_VERSION_MAX
    }

    fn use_version(&mut self, version: u32) {
        self.store.use_version(version);
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        self.store.validate(&Bytes::copy_from_slice(command)).map_err(Invalid)
    }

    fn validate_at_version(&self, command: &Bytes, _version: u32) -> Result<(), Invalid> {
        self.store.validate(command).map_err(Invalid)
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        self.store.query_bytes(query).map_err(Invalid)
    }

    fn image(&self) -> KvImage {
        KvImage(self.store.image(self.history().saved))
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        Store::restore(source).map(Self::with_store)
    }

    fn restore_within(source: &mut dyn Read, limits: MachineLimits) -> io::Result<Self> {
        let mut restored = Self::with_store(Store::restore_within(source, limits.retained_bytes)?);
        restored.limit_memory(limits);
        Ok(restored)
    }

    fn digest(&self) -> Option<u64> {
        self.store.digest()
    }

    fn len(&self) -> u64 {
        u64::try_from(self.store.len()).unwrap_or(u64::MAX)
    }

    fn bytes(&self) -> u64 {
        self.store.item_bytes()
    }

    fn item_overhead(&self) -> u64 {
        KEY_OVERHEAD
    }

    fn growth(&self, command: &[u8]) -> u64 {
        self.store.growth(command, KEY_OVERHEAD)
    }

    fn frees_space(&self, command: &Bytes) -> bool {
        self.store.frees_space(command)
    }

    fn items_in_memory(&self) -> u64 {
        self.store.items() as u64
    }

    fn items_written_max(&self, command: &Bytes) -> u64 {
        Outline::of(without_identity(command)).items_written_max
    }

    fn history(&self) -> HistorySize {
        HistorySize {
            held: self.long_commands.history_bytes(&self.store),
            saved: self.store.history_bytes_to_save().min(self.history_saved),
            dropped: self.store.history_bytes_dropped(),
        }
    }

    fn limit_memory(&mut self, limits: MachineLimits) {
        let MachineLimits { history: bytes, unread_from, retained_bytes, .. } = limits;
        self.store.set_time(limits.time_ms);
        self.store.limit_history(HistoryLimits { bytes, unread_from, retained_bytes });
        self.long_commands.free_some();
        self.history_saved = limits.history_saved;
        self.is_short_of_memory = limits.is_short;
    }

    fn on_new_cluster(&mut self, cluster_id: u64, revision_bump: i64) {
        self.store.skip_revisions(revision_bump);
        // The first snapshot has all the history that remains. The node then applies its limits.
        self.store.limit_history(HistoryLimits::of(u64::MAX));
        self.history_saved = u64::MAX;
        self.store.end_tokens(cluster_id);
    }
}

impl Image for KvImage {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        self.0.write_to(sink)
    }
}
