//! The state machine of the simulated nodes: the key-value store, with rules that change.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_replica::{Image, Invalid, KvImage, KvStore, StateMachine};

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
    commands: u64,
    hash: u64,
}

/// After this many commands, there is a program with newer rules.
const COMMANDS_OF_A_VERSION: u64 = 20;

impl StateMachine for SimStore {
    type Image = SimImage;

    fn apply(&mut self, command: &Bytes) -> Bytes {
        let VersionTrail { commands, hash } = &mut self.applied;
        *commands += 1;
        *hash =
            (*hash ^ u64::from(self.version)).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(31);
        self.store.apply(command)
    }

    /// A real program knows a fixed version. This number stands for nodes that are restarted with newer
    /// programs during the run. A replica that applies an upgrade has applied all commands before it, so
    /// it knows the version.
    fn version(&self) -> u32 {
        u32::try_from(self.applied.commands / COMMANDS_OF_A_VERSION).unwrap_or(u32::MAX - 1) + 1
    }

    fn use_version(&mut self, version: u32) {
        self.version = version;
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        self.store.validate(command)
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        self.store.query(query)
    }

    fn image(&self) -> SimImage {
        SimImage(self.applied, self.store.image())
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        let mut number = || {
            let mut bytes = [0; 8];
            source.read_exact(&mut bytes).map(|()| u64::from_le_bytes(bytes))
        };
        let applied = VersionTrail { commands: number()?, hash: number()? };
        Ok(Self { store: KvStore::restore(source)?, applied, version: 0 })
    }

    fn digest(&self) -> Option<u64> {
        Some(self.applied.hash)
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
}

impl Image for SimImage {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        let Self(VersionTrail { commands, hash }, store) = self;
        sink.write_all(&commands.to_le_bytes())?;
        sink.write_all(&hash.to_le_bytes())?;
        store.write_to(sink)
    }
}
