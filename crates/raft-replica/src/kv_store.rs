//! The key-value store of raft-kv as a state machine.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_core::pack::SMALL_MAX;
use raft_kv::{Store, StoreImage};

use crate::{Image, Invalid, StateMachine};

/// The key-value store of raft-kv as a replicated state machine.
#[derive(Debug, Default)]
pub struct KvStore(Store);

/// The memory that a key needs besides its data. A leaf of the tree takes 1280 bytes, and has 8 keys
/// after a start. The branches add 14 bytes for each key, and a shared value has a counter of 32 bytes.
const KEY_OVERHEAD: u64 = 200;

/// A frozen copy of the store's state.
#[derive(Debug)]
pub struct KvImage(StoreImage);

impl StateMachine for KvStore {
    type Image = KvImage;

    const NAME: &'static str = "raft-kv";

    fn apply(&mut self, command: &Bytes) -> Bytes {
        if command.len() > SMALL_MAX {
            self.0.apply_and_keep(command)
        } else {
            self.0.apply_bytes(command)
        }
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        raft_kv::validate(command).map_err(Invalid)
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        self.0.query_bytes(query).map_err(Invalid)
    }

    fn image(&self) -> KvImage {
        KvImage(self.0.image())
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        Store::restore(source).map(Self)
    }

    fn len(&self) -> u64 {
        u64::try_from(self.0.len()).unwrap_or(u64::MAX)
    }

    fn bytes(&self) -> u64 {
        self.0.bytes()
    }

    fn item_overhead(&self) -> u64 {
        KEY_OVERHEAD
    }

    fn growth(&self, command: &[u8]) -> u64 {
        self.0.growth_with(command, KEY_OVERHEAD)
    }
}

impl Image for KvImage {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        self.0.write_to(sink)
    }
}
