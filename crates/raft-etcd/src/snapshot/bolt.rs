//! The file format of bbolt, which is etcd's database: a B+ tree of buckets, each of which is a B+ tree.
//!
//! ```text
//! node            page number u64 · kind u16 · elements u16 · further pages u32 · element… · keys and values
//! leaf element    flags u32 · offset u32 · length of the key u32 · length of the value u32
//! branch element  offset u32 · length of the key u32 · page of the child u64
//! bucket          page of the root u64 · sequence u64 · a leaf, if that page is 0
//! pages 0 and 1   head of a node · magic u32 · version u32 · page size u32 · flags u32 · root bucket ·
//!                 page of the free list u64 · pages u64 · transaction u64 · FNV-1a u64
//! ```
//!
//! Numbers are little-endian, and an offset counts from its element. The libraries for this format map
//! the file into memory and trust its offsets, so they cannot refuse a damaged file.

mod reader;
mod writer;

use std::hash::Hasher as _;

use fnv::FnvHasher;

pub(super) use self::reader::{Database, Item};
pub use self::reader::{ReadAt, is_database};
pub(super) use self::writer::{Bucket, Layout, write_head, write_trees};

/// The size of the largest database that the reader accepts. etcd advises 8 GiB at most.
pub(super) const FILE_BYTES_MAX: u64 = 128 << 30;

/// The size of the largest leaf that the reader accepts. bbolt does not split a leaf of up to four
/// values, so this allows about 16 MiB for each.
pub(super) const LEAF_BYTES_MAX: usize = 64 << 20;

/// The size of the pages that the writer uses, and the smallest size.
const PAGE_BYTES: usize = 4096;

/// The size of the head of a node, of an element, and of a bucket without its leaf.
const HEAD_BYTES: usize = 16;

/// The magic number and the version.
const MAGIC: [u8; 8] = [0xed, 0xda, 0x0c, 0xed, 2, 0, 0, 0];

/// The kinds of nodes.
const BRANCH: u16 = 1;
const LEAF: u16 = 2;
const META: u16 = 4;
const FREE_LIST: u16 = 16;

/// The flag of a leaf element whose value is a bucket.
const IS_BUCKET: u32 = 1;

/// The checksum that each of the two meta pages contains.
pub(super) fn fnv(data: &[u8]) -> u64 {
    let mut hash = FnvHasher::default();
    hash.write(data);
    hash.finish()
}
