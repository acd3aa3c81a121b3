//! The file format of bbolt, etcd's database: a B+ tree of buckets, each itself a B+ tree.
//!
//! ```text
//! node            ID u64 · type u16 · count u16 · overflow pages u32 · element… · keys and values
//! leaf element    flags u32 · offset u32 · key length u32 · value length u32
//! branch element  offset u32 · key length u32 · child page u64
//! bucket          root page u64 · sequence u64 · an inline leaf, if that page is 0
//! pages 0 and 1   node header · magic u32 · version u32 · page size u32 · flags u32 ·
//!                 root bucket · freelist page u64 · pages u64 · transaction u64 · FNV-1a u64
//! ```
//!
//! Numbers are little-endian, and offsets are relative to their element. Existing libraries mmap
//! the file and trust its offsets, so they cannot reject a corrupt file.

mod reader;
mod writer;

use std::hash::Hasher as _;

use fnv::FnvHasher;

pub(super) use self::reader::{Database, Item};
pub use self::reader::{ReadAt, is_database};
pub(super) use self::writer::{Bucket, Layout, TreeWriter, bucket, write_head, write_trees};

/// The maximum database size that the reader accepts. etcd recommends at most 8 GiB.
pub(super) const FILE_BYTES_MAX: u64 = 128 << 30;

/// The maximum leaf size that the reader accepts. bbolt does not split a leaf of up to four values,
/// so this allows about 16 MiB each.
pub(super) const LEAF_BYTES_MAX: usize = 64 << 20;

/// The minimum page size, which the writer uses.
const PAGE_BYTES: usize = 4096;

/// The size of a node header, an element, or a bucket without its inline leaf.
const HEADER_BYTES: usize = 16;

/// The magic number and the version.
const MAGIC: [u8; 8] = [0xed, 0xda, 0x0c, 0xed, 2, 0, 0, 0];

/// Node types.
const BRANCH: u16 = 1;
const LEAF: u16 = 2;
const META: u16 = 4;
const FREE_LIST: u16 = 16;

/// Marks a leaf element whose value is a bucket.
const IS_BUCKET: u32 = 1;

/// The checksum stored in each of the two meta pages.
pub(super) fn fnv(data: &[u8]) -> u64 {
    let mut hash = FnvHasher::default();
    hash.write(data);
    hash.finish()
}
