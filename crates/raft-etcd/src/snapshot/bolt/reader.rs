//! Reads a potentially corrupt bbolt database.
//!
//! The reader visits each page at most once, and a node's elements must not overlap, so its work is
//! bounded by the file size. Only the nodes on the current path from the root are kept in memory.

use std::io;

use bytes::{Buf as _, Bytes};

use super::{
    BRANCH, FILE_BYTES_MAX, HEADER_BYTES, IS_BUCKET, LEAF, LEAF_BYTES_MAX, MAGIC, PAGE_BYTES, fnv,
};
use crate::snapshot::SnapshotError::{self, Damaged};

/// A positioned read. It fills the buffer, except at the end of the file.
pub type ReadAt<'a> = &'a (dyn Fn(u64, &mut [u8]) -> io::Result<usize> + Sync);

type Visitor<'a> = &'a mut dyn FnMut(Item) -> Result<(), SnapshotError>;

/// The maximum size of a page or branch.
const PAGE_BYTES_MAX: usize = 64 << 10;

/// Bounds recursion in a corrupt file. An intact tree in the largest file has six levels.
const DEPTH_MAX: usize = 32;

/// A key and its value.
pub(in crate::snapshot) struct Item {
    pub(in crate::snapshot) key: Bytes,
    pub(in crate::snapshot) value: Bytes,
    pub(in crate::snapshot) is_bucket: bool,
}

/// An open database. Each of its buckets can be read once.
pub(in crate::snapshot) struct Database<'a> {
    read_at: ReadAt<'a>,
    meta: Meta,
    /// A bitmap of the pages read so far.
    visited: Vec<u64>,
}

/// The contents of one of the two meta pages.
#[derive(Clone, Copy)]
struct Meta {
    page_bytes: usize,
    root: u64,
    pages: u64,
    transaction: u64,
}

/// Whether the file is a bbolt database. Checks the second page too, in case the first is corrupt.
pub fn is_database(read_at: ReadAt<'_>) -> bool {
    [0, PAGE_BYTES].into_iter().any(|page| {
        let mut magic = [0; MAGIC.len()];
        read_at((page + HEADER_BYTES) as u64, &mut magic).is_ok() && magic == MAGIC
    })
}

impl Meta {
    fn read(read_at: ReadAt<'_>, offset: usize) -> Result<Self, SnapshotError> {
        const PAGE_SIZE_OFFSET: usize = 8;
        const ROOT_OFFSET: usize = 16;
        const PAGES_OFFSET: usize = 40;
        const TRANSACTION_OFFSET: usize = 48;
        const CHECKSUM_OFFSET: usize = 56;

        let mut bytes = [0; CHECKSUM_OFFSET + size_of::<u64>()];
        read_exact(read_at, (offset + HEADER_BYTES) as u64, &mut bytes)?;
        let page_bytes = (&bytes[PAGE_SIZE_OFFSET..]).get_u32_le() as usize;
        let number = |index| u64_at(&bytes, index);
        let is_valid_size = (PAGE_BYTES..=PAGE_BYTES_MAX).contains(&page_bytes);
        if !bytes.starts_with(&MAGIC)
            || number(CHECKSUM_OFFSET) != fnv(&bytes[..CHECKSUM_OFFSET])
            || !is_valid_size
        {
            return Err(Damaged("invalid header"));
        }
        Ok(Self {
            page_bytes,
            root: number(ROOT_OFFSET),
            pages: number(PAGES_OFFSET),
            transaction: number(TRANSACTION_OFFSET),
        })
    }
}

impl<'a> Database<'a> {
    /// Reads both meta pages. bbolt would accept a single intact one, but it may describe an older
    /// state.
    pub(in crate::snapshot) fn open(read_at: ReadAt<'a>) -> Result<Self, SnapshotError> {
        let first = Meta::read(read_at, 0)?;
        let second = Meta::read(read_at, first.page_bytes)?;
        let meta = if first.transaction < second.transaction { second } else { first };
        let bytes = meta.pages.saturating_mul(meta.page_bytes as u64);
        if FILE_BYTES_MAX < bytes {
            return Err(SnapshotError::TooLarge(bytes));
        }
        if meta.pages <= meta.root {
            return Err(Damaged("invalid header"));
        }
        let words = usize::try_from(meta.pages.div_ceil(64)).expect("the file size is bounded");
        Ok(Self { read_at, meta, visited: vec![0; words] })
    }

    /// The size of all pages. The file may be longer.
    pub(in crate::snapshot) fn bytes(&self) -> u64 {
        self.meta.pages * self.meta.page_bytes as u64
    }

    /// Reads a byte range from the pages.
    pub(in crate::snapshot) fn read(
        &self,
        offset: u64,
        buffer: &mut [u8],
    ) -> Result<(), SnapshotError> {
        read_exact(self.read_at, offset, buffer)
    }

    /// The bucket whose items are the other buckets.
    pub(in crate::snapshot) fn root(&self) -> Bytes {
        [self.meta.root.to_le_bytes(), [0; 8]].concat().into()
    }

    /// Visits the items of a bucket from the last key to the first.
    pub(in crate::snapshot) fn visit_backwards(
        &mut self,
        bucket: &Bytes,
        mut visit: impl FnMut(Item) -> Result<(), SnapshotError>,
    ) -> Result<(), SnapshotError> {
        let mut previous: Option<Vec<u8>> = None;
        let mut in_order = |item: Item| {
            if previous.as_ref().is_some_and(|previous| item.key >= *previous) {
                return Err(Damaged("its keys are out of order"));
            }
            item.key[..].clone_into(previous.get_or_insert_default());
            visit(item)
        };
        if bucket.len() < HEADER_BYTES {
            return Err(Damaged("a bucket is too short"));
        }
        let root_page = u64_at(bucket, 0);
        match root_page {
            // An inline bucket.
            0 => visit_leaf(&bucket.slice(HEADER_BYTES..), self.meta.page_bytes, &mut in_order),
            page => self.visit_tree(page, 0, &mut in_order),
        }
    }

    fn visit_tree(
        &mut self,
        page: u64,
        depth: usize,
        visit: Visitor<'_>,
    ) -> Result<(), SnapshotError> {
        const CHILD_PAGE_OFFSET: usize = 8;
        if DEPTH_MAX < depth {
            return Err(Damaged("a tree is too deep"));
        }
        let (kind, node) = self.read_node(page)?;
        if kind != BRANCH {
            return visit_leaf(&node, self.meta.page_bytes, visit);
        }
        let children = elements(&node, BRANCH)?;
        if children.is_empty() {
            return Err(Damaged("a branch is empty"));
        }
        let mut pages = children.iter().rev().map(|element| u64_at(element, CHILD_PAGE_OFFSET));
        pages.try_for_each(|child| self.visit_tree(child, depth + 1, visit))
    }

    /// Returns a node's type and all its pages.
    fn read_node(&mut self, page: u64) -> Result<(u16, Bytes), SnapshotError> {
        let Meta { page_bytes, pages, .. } = self.meta;
        if !(2..pages).contains(&page) {
            return Err(Damaged("page out of bounds"));
        }

        let offset = page * page_bytes as u64;
        let mut node = vec![0; page_bytes];
        self.read(offset, &mut node)?;
        let mut header = &node[..];
        let number = header.get_u64_le();
        let kind = header.get_u16_le();
        let _elements = header.get_u16_le();
        let overflow_pages = header.get_u32_le();
        if number != page {
            return Err(Damaged("page ID mismatch"));
        }
        let last = page + u64::from(overflow_pages);
        let bytes = (overflow_pages as usize).saturating_mul(page_bytes);
        if pages <= last || (kind != LEAF && PAGE_BYTES_MAX <= bytes) {
            return Err(Damaged("a node has too many pages"));
        }
        if LEAF_BYTES_MAX <= bytes {
            return Err(SnapshotError::PartTooLarge("of values in one leaf of its tree"));
        }

        for page in page..=last {
            let word = usize::try_from(page / 64).expect("the file size is bounded");
            if self.visited[word] & (1 << (page % 64)) != 0 {
                return Err(Damaged("a page is used twice"));
            }
            self.visited[word] |= 1 << (page % 64);
        }
        if overflow_pages > 0 {
            node.resize(page_bytes + bytes, 0);
            self.read(offset + page_bytes as u64, &mut node[page_bytes..])?;
        }
        Ok((kind, node.into()))
    }
}

/// Visits the items of a leaf backwards. At most `unused_max` bytes may follow its last value.
fn visit_leaf(node: &Bytes, unused_max: usize, visit: Visitor<'_>) -> Result<(), SnapshotError> {
    let elements = elements(node, LEAF)?;
    let table_end = HEADER_BYTES * (1 + elements.len());
    let mut limit = node.len();
    for (index, element) in elements.iter().enumerate().rev() {
        let mut element = &element[..];
        let is_bucket = element.get_u32_le() & IS_BUCKET != 0;
        // The element holds the key offset, key length and value length.
        let key = (HEADER_BYTES * (1 + index)).saturating_add(element.get_u32_le() as usize);
        let value = key.saturating_add(element.get_u32_le() as usize);
        let end = value.saturating_add(element.get_u32_le() as usize);
        if key < table_end || limit < end || unused_max < limit - end {
            return Err(Damaged("invalid key or value offset"));
        }
        limit = key;
        visit(Item { key: node.slice(key..value), value: node.slice(value..end), is_bucket })?;
    }
    if unused_max < limit - table_end {
        return Err(Damaged("a node has too many pages"));
    }
    Ok(())
}

/// The elements of a node, which must be of this type.
fn elements(node: &[u8], kind: u16) -> Result<&[[u8; HEADER_BYTES]], SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid node header");
    let (chunks, _) = node.as_chunks::<HEADER_BYTES>();
    let (header, rest) = chunks.split_first().ok_or(INVALID)?;
    let mut header = &header[..];
    let _page = header.get_u64_le();
    if header.get_u16_le() != kind {
        return Err(INVALID);
    }
    let count = usize::from(header.get_u16_le());
    rest.get(..count).ok_or(INVALID)
}

fn u64_at(bytes: &[u8], index: usize) -> u64 {
    (&bytes[index..]).get_u64_le()
}

fn read_exact(read_at: ReadAt<'_>, offset: u64, buffer: &mut [u8]) -> Result<(), SnapshotError> {
    if read_at(offset, buffer)? < buffer.len() {
        return Err(Damaged("it is truncated"));
    }
    Ok(())
}
