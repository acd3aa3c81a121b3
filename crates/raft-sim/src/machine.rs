//! The state machine of the simulated nodes: the key-value store, with rules that change.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_kv::request::{Request, Response};
use raft_kv::{ReadBudget, Store};
use raft_replica::{Image, Invalid, KvImage, KvStore, MachineLimits, StateMachine};

use crate::scenario::Workload;

/// The key-value store, and a hash of the versions by which each command was applied. If two replicas
/// applied a command by different versions, their hashes differ.
#[derive(Debug, Default)]
pub struct SimStore {
    store: KvStore,
    applied: VersionTrail,
    version: u32,
}

/// A frozen copy of a [`SimStore`].
#[derive(Debug)]
pub struct SimImage(VersionTrail, KvImage);

/// The part of the state that depends on the rules.
#[derive(Clone, Copy, Debug, Default)]
struct VersionTrail {
    commands: u32,
    /// Whether the store follows the version. Otherwise it keeps version 1, and has no history.
    has_revisions: bool,
    hash: u64,
}

/// After this many commands, there is a program with newer rules.
const COMMANDS_OF_A_VERSION: u32 = 20;

impl SimStore {
    /// The function that creates the empty state machine of a run.
    pub(crate) fn empty(workload: Workload) -> fn() -> Self {
        match workload {
            Workload { has_revisions: false, .. } => Self::default,
            Workload { begins_with_revisions: false, .. } => || Self::with_revisions(0),
            Workload { .. } => || Self::with_revisions(COMMANDS_OF_A_VERSION),
        }
    }

    fn with_revisions(commands: u32) -> Self {
        Self { applied: VersionTrail { commands, has_revisions: true, hash: 0 }, ..Self::default() }
    }

    pub(crate) fn store(&self) -> &Store {
        self.store.store()
    }
}

impl StateMachine for SimStore {
    type Image = SimImage;

    /// Half of the long commands run at once. The others run in parts that are so costly that they need several turns.
    fn prepare(&mut self, command: &Bytes) -> u64 {
        if self.applied.commands.is_multiple_of(2) { 200 * self.store.prepare(command) } else { 0 }
    }

    fn apply(&mut self, command: &Bytes) -> Bytes {
        let VersionTrail { commands, hash, .. } = &mut self.applied;
        *commands += 1;
        *hash =
            (*hash ^ u64::from(self.version)).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(31);
        self.store.apply(command)
    }

    /// A real program knows a fixed version. This number stands for nodes that are restarted with newer
    /// programs during the run. A replica that applies an upgrade has applied all commands before it, so
    /// it knows the version.
    fn version(&self) -> u32 {
        self.applied.commands / COMMANDS_OF_A_VERSION + 1
    }

    fn use_version(&mut self, version: u32) {
        self.version = version;
        if self.applied.has_revisions {
            self.store.use_version(version.min(self.store.version()));
        }
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        self.store.validate(command)
    }

    /// Also answers a transaction that only reads, as a server does after a linearizable read.
    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        let Ok(Request::Txn(txn)) = Request::decode(&Bytes::copy_from_slice(query)) else {
            return self.store.query(query);
        };
        let result = self.store().read_txn(&txn, ReadBudget::UNLIMITED);
        Ok(Response::encode(&result.map(Response::Txn)))
    }

    fn image(&self) -> SimImage {
        SimImage(self.applied, self.store.image())
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        let (mut commands, mut has_revisions, mut hash) = ([0; 4], [0; 4], [0; 8]);
        for field in [&mut commands[..], &mut has_revisions, &mut hash] {
            source.read_exact(field)?;
        }
        let applied = VersionTrail {
            commands: u32::from_le_bytes(commands),
            has_revisions: has_revisions != [0; 4],
            hash: u64::from_le_bytes(hash),
        };
        Ok(Self { store: KvStore::restore(source)?, applied, version: 0 })
    }

    fn digest(&self) -> Option<u64> {
        Some(self.applied.hash ^ self.store.digest().unwrap_or_default())
    }

    fn len(&self) -> u64 {
        self.store.len()
    }

    fn bytes(&self) -> u64 {
        self.store.bytes()
    }

    fn item_overhead(&self) -> u64 {
        self.store.item_overhead()
    }

    fn growth(&self, command: &[u8]) -> u64 {
        self.store.growth(command)
    }

    fn items_in_memory(&self) -> u64 {
        self.store.items_in_memory()
    }

    fn items_written_max(&self, command: &Bytes) -> u64 {
        self.store.items_written_max(command)
    }

    fn history_bytes(&self) -> u64 {
        self.store.history_bytes()
    }

    fn limit_memory(&mut self, limits: MachineLimits) {
        self.store.limit_memory(limits);
    }

    fn on_new_cluster(&mut self) {
        self.store.on_new_cluster();
    }
}

impl Image for SimImage {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        let Self(VersionTrail { commands, has_revisions, hash }, store) = self;
        sink.write_all(&commands.to_le_bytes())?;
        sink.write_all(&u32::from(*has_revisions).to_le_bytes())?;
        sink.write_all(&hash.to_le_bytes())?;
        store.write_to(sink)
    }
}
