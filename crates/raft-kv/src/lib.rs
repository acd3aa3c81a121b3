//! The key-value store that ships with the server: an ordered map, its commands and their encoding.
//!
//! This crate is independent of Raft, disks and networks. A [`Command`] modifies the [`Store`] and
//! returns a [`Reply`]. A [`Query`] reads the store and returns an [`Answer`]. Each of these types
//! has exactly one encoding. The decoders accept untrusted bytes: they return a value or a
//! [`DecodeError`], never panic, and never allocate more memory than the length of the input.
//!
//! The store is deterministic: the same commands in the same order give the same replies and the
//! same snapshot, byte for byte.

#[cfg(feature = "store")]
pub mod auth;
mod codec;
mod command;
#[cfg(feature = "store")]
mod key;
mod key_range;
#[cfg(feature = "store")]
pub mod lease_clock;
pub mod locks;
pub mod messages;
mod query;
pub mod request;
#[cfg(feature = "store")]
mod store;
#[cfg(feature = "store")]
mod tree;
#[cfg(feature = "store")]
pub mod watchers;

pub use codec::DecodeError;
pub use command::{Command, InvalidCommand, Reply, validate};
pub use key_range::{KeyRange, prefix_end};
pub use query::{Answer, Query};
#[cfg(feature = "store")]
pub use store::{
    ByRevision, Change, HistoryImport, HistoryLimits, ImageKeys, KeyInfo, Lease, LongCommands,
    MACHINE_VERSION_MAX, PrefixUsage, RangeScan, RangeView, ReadBudget, Store, StoreImage, Usage,
    Version, WINDOW_BYTES,
};

/// Maximum length of a key in bytes. A key must not be empty.
pub const KEY_BYTES_MAX: usize = 4 << 10;

/// Maximum length of a value in bytes.
pub const VALUE_BYTES_MAX: usize = 8 << 20;

/// Maximum number of pairs returned by a range query.
pub const RANGE_PAIRS_MAX: usize = 10_000;

/// Maximum total size of the keys and values returned by a range query, in bytes. A single larger
/// pair is still returned.
pub const RANGE_BYTES_MAX: usize = 1 << 20;
