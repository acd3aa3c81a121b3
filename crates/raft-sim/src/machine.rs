//! The simulated nodes' state machine: the key-value store, with an evolving state machine version.

use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use raft_kv::auth::Auth;
use raft_kv::request::{Request, Response};
use raft_kv::{MACHINE_VERSION_MAX, ReadBudget, Store};
use raft_replica::{HistorySize, Image, Invalid, KvImage, KvStore, MachineLimits, StateMachine};

use crate::scenario::Workload;

/// The key-value store, and a hash of the version under which each command was applied. If two
/// replicas applied a command under different versions, their hashes differ.
#[derive(Debug, Default)]
pub struct SimStore {
    store: KvStore,
    /// A second store at the latest version, for the RBAC application. Created by its first
    /// command.
    auth_store: Option<KvStore>,
    applied: VersionState,
    version: u32,
}

/// A point-in-time copy of a [`SimStore`].
#[derive(Debug)]
pub struct SimImage(VersionState, KvImage, Option<KvImage>);

/// The version-dependent part of the state.
#[derive(Clone, Copy, Debug, Default)]
struct VersionState {
    commands: u32,
    /// Whether state machine upgrades also apply to the key-value store. Otherwise it stays at
    /// version 1, and has no MVCC history.
    has_revisions: bool,
    hash: u64,
}

/// The number of commands after which [`SimStore`] supports one more version.
const COMMANDS_PER_VERSION: u32 = 20;

/// The first byte of a command for `auth_store`.
const AUTH_STORE_TAG: u8 = 0xff;

/// Tags a command so that it is routed to `auth_store`.
pub(crate) fn for_auth_store(command: &[u8]) -> Bytes {
    [&[AUTH_STORE_TAG], command].concat().into()
}

impl SimStore {
    /// The function that creates the empty state machine of a run.
    pub(crate) fn empty(workload: Workload) -> fn() -> Self {
        match workload {
            Workload { has_revisions: false, .. } => Self::default,
            Workload { starts_with_revisions: false, .. } => || Self::with_revisions(0),
            Workload { .. } => || Self::with_revisions(COMMANDS_PER_VERSION),
        }
    }

    fn with_revisions(commands: u32) -> Self {
        Self { applied: VersionState { commands, has_revisions: true, hash: 0 }, ..Self::default() }
    }

    pub(crate) fn store(&self) -> &Store {
        self.store.store()
    }

    /// The users and roles in `auth_store`.
    pub(crate) fn auth(&self) -> Option<&Arc<Auth>> {
        self.auth_store.as_ref().map(|auth_store| auth_store.store().auth())
    }

    /// The store for a command, and the command without its tag.
    fn route(&mut self, command: &Bytes) -> (&mut KvStore, Bytes) {
        if command.first() != Some(&AUTH_STORE_TAG) {
            return (&mut self.store, command.clone());
        }
        let auth_store = self.auth_store.get_or_insert_default();
        auth_store.use_version(MACHINE_VERSION_MAX);
        (auth_store, command.slice(1..))
    }
}

impl StateMachine for SimStore {
    type Image = SimImage;

    /// Of the commands that can be applied incrementally, half run in one step. The others run in
    /// chunks whose cost is inflated, so that they span several event loop iterations.
    fn prepare(&mut self, command: &Bytes) -> u64 {
        // This method must not create the second store, because the replica may still skip the
        // command.
        let has_store = self.auth_store.is_some() || command.first() != Some(&AUTH_STORE_TAG);
        if !(has_store && self.applied.commands.is_multiple_of(2)) {
            return 0;
        }
        let (store, command) = self.route(command);
        200 * store.prepare(&command)
    }

    fn apply(&mut self, command: &Bytes) -> Bytes {
        let VersionState { commands, hash, .. } = &mut self.applied;
        *commands += 1;
        *hash =
            (*hash ^ u64::from(self.version)).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(31);
        let (store, command) = self.route(command);
        store.apply(&command)
    }

    /// Grows with the number of applied commands, to simulate nodes restarting with newer binaries.
    ///
    /// A real binary supports a fixed version. A replica that applies an upgrade has applied all
    /// earlier commands, so it supports the new version.
    fn version(&self) -> u32 {
        self.applied.commands / COMMANDS_PER_VERSION + 1
    }

    fn use_version(&mut self, version: u32) {
        self.version = version;
        if self.applied.has_revisions {
            self.store.use_version(version.min(self.store.version()));
        }
    }

    fn changes_permissions(command: &[u8]) -> bool {
        command.strip_prefix(&[AUTH_STORE_TAG]).is_some_and(KvStore::changes_permissions)
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        if command.first() == Some(&AUTH_STORE_TAG) { Ok(()) } else { self.store.validate(command) }
    }

    /// Also serves read-only transactions, as a server does after a linearizable read.
    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        let Ok(Request::Txn(txn)) = Request::decode(&Bytes::copy_from_slice(query)) else {
            return self.store.query(query);
        };
        let result = self.store().read_txn(&txn, ReadBudget::UNLIMITED);
        Ok(Response::encode(&result.map(Response::Txn)))
    }

    fn image(&self) -> SimImage {
        SimImage(self.applied, self.store.image(), self.auth_store.as_ref().map(KvStore::image))
    }

    fn restore(_: &mut dyn Read) -> io::Result<Self> {
        unreachable!("a replica always passes its limits")
    }

    fn restore_within(source: &mut dyn Read, limits: MachineLimits) -> io::Result<Self> {
        let mut commands = [0; 4];
        let mut flags = [0; 4];
        let mut hash = [0; 8];
        for field in [&mut commands[..], &mut flags, &mut hash] {
            source.read_exact(field)?;
        }
        let [has_revisions, has_auth_store, ..] = flags.map(|flag| flag != 0);
        let applied = VersionState {
            commands: u32::from_le_bytes(commands),
            has_revisions,
            hash: u64::from_le_bytes(hash),
        };
        let store = KvStore::restore_within(source, limits)?;
        let auth_store = if has_auth_store { Some(KvStore::restore(source)?) } else { None };
        Ok(Self { store, auth_store, applied, version: 0 })
    }

    fn digest(&self) -> Option<u64> {
        let auth_store = self.auth_store.as_ref().and_then(KvStore::digest).unwrap_or_default();
        Some(
            self.applied.hash ^ self.store.digest().unwrap_or_default() ^ auth_store.rotate_left(1),
        )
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

    fn frees_space(&self, command: &Bytes) -> bool {
        self.store.frees_space(command)
    }

    fn items_in_memory(&self) -> u64 {
        self.store.items_in_memory()
    }

    fn items_written_max(&self, command: &Bytes) -> u64 {
        self.store.items_written_max(command)
    }

    fn history(&self) -> HistorySize {
        self.store.history()
    }

    fn limit_memory(&mut self, limits: MachineLimits) {
        self.store.limit_memory(limits);
    }

    fn on_new_cluster(&mut self, cluster_id: u64, revision_bump: i64) {
        self.store.on_new_cluster(cluster_id, revision_bump);
    }
}

impl Image for SimImage {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        let Self(VersionState { commands, has_revisions, hash }, store, auth_store) = self;
        sink.write_all(&commands.to_le_bytes())?;
        sink.write_all(&[(*has_revisions).into(), auth_store.is_some().into(), 0, 0])?;
        sink.write_all(&hash.to_le_bytes())?;
        store.write_to(sink)?;
        auth_store.iter().try_for_each(|auth_store| auth_store.write_to(sink))
    }
}
