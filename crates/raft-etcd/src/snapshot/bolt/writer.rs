//! Bulk-loads a database sequentially, keeping only one leaf in memory.

use std::io::{self, Write};

use bytes::BufMut as _;

use super::{BRANCH, FREE_LIST, HEADER_BYTES, IS_BUCKET, LEAF, MAGIC, META, PAGE_BYTES, fnv};

/// The page of the empty free list. The trees follow it.
const FREE_LIST_PAGE: u64 = 2;

/// The maximum fan-out of a branch. This many children fit in a page if their keys are at most 24
/// bytes long.
const CHILDREN_MAX: usize = 100;

/// A leaf gets overflow pages until at most this fraction of it is unused.
const UNUSED_DIVISOR: usize = 16;

/// A parent's reference to a written node.
struct Child {
    first_key: Vec<u8>,
    page: u64,
}

/// The name of a bucket, and a function that adds its keys in ascending order.
pub(in crate::snapshot) type Bucket<'a> =
    (&'static str, Box<dyn FnOnce(&mut TreeWriter<'_, '_>) -> io::Result<()> + 'a>);

/// Writes one B+ tree.
pub(in crate::snapshot) struct TreeWriter<'a, 'b> {
    pages: &'a mut PageWriter<'b>,
    /// The flags of each element.
    flags: u32,
    leaves: Vec<Child>,
    /// The lengths of the keys and values in the open leaf, and their bytes.
    lengths: Vec<(usize, usize)>,
    data: Vec<u8>,
}

/// The tree layout recorded in the meta pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::snapshot) struct Layout {
    root: u64,
    pages: u64,
}

struct PageWriter<'a> {
    out: &'a mut dyn Write,
    /// The next page ID.
    next_page: u64,
}

impl Layout {
    /// The size of the database.
    pub(in crate::snapshot) fn bytes(self) -> u64 {
        self.pages * PAGE_BYTES as u64
    }
}

/// Writes the pages before the trees. The layout comes from a dry run of [`write_trees`].
pub(in crate::snapshot) fn write_head(layout: Layout, out: &mut dyn Write) -> io::Result<()> {
    let mut writer = PageWriter { out, next_page: 0 };
    for transaction in [0, 1] {
        let mut meta = MAGIC.to_vec();
        // The page size, and the flags after it, which are 0.
        meta.put_u64_le(PAGE_BYTES as u64);
        for number in [layout.root, 0, FREE_LIST_PAGE, layout.pages, transaction] {
            meta.put_u64_le(number);
        }
        meta.put_u64_le(fnv(&meta));
        writer.write_node(META, 0, &[&meta])?;
    }
    writer.write_node(FREE_LIST, 0, &[]).map(drop)
}

/// Writes the buckets, which must be sorted by name.
pub(in crate::snapshot) fn write_trees(
    buckets: Vec<Bucket<'_>>,
    out: &mut dyn Write,
) -> io::Result<Layout> {
    let mut writer = PageWriter { out, next_page: FREE_LIST_PAGE + 1 };
    let mut roots = Vec::new();
    for (name, fill) in buckets {
        let root = writer.write_tree(0, fill)?;
        roots.push((name.into(), [root.to_le_bytes(), [0; 8]].concat()));
    }
    let root = writer.write_tree(IS_BUCKET, |tree| tree.extend(roots))?;
    Ok(Layout { root, pages: writer.next_page })
}

/// A bucket with these keys and values, in ascending order.
pub(in crate::snapshot) fn bucket<'a>(
    name: &'static str,
    pairs: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)> + 'a,
) -> Bucket<'a> {
    (name, Box::new(|tree| tree.extend(pairs)))
}

impl TreeWriter<'_, '_> {
    /// Adds the next key. Its value is the concatenation of the parts.
    pub(in crate::snapshot) fn push(&mut self, key: &[u8], parts: &[&[u8]]) -> io::Result<()> {
        let value_len: usize = parts.iter().map(|part| part.len()).sum();
        let used = HEADER_BYTES * (1 + self.lengths.len()) + self.data.len();
        let unused = used.next_multiple_of(PAGE_BYTES) - used;
        if unused < HEADER_BYTES + key.len() + value_len && unused <= used / UNUSED_DIVISOR {
            self.end_leaf()?;
        }
        self.lengths.push((key.len(), value_len));
        self.data.extend_from_slice(key);
        for part in parts {
            self.data.extend_from_slice(part);
        }
        Ok(())
    }

    fn extend(&mut self, pairs: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        pairs.into_iter().try_for_each(|(key, value)| self.push(&key, &[&value]))
    }

    fn end_leaf(&mut self) -> io::Result<()> {
        let mut end = HEADER_BYTES * self.lengths.len();
        let mut table = Vec::with_capacity(end);
        for &(key, value) in &self.lengths {
            for number in [self.flags, to_u32(end - table.len()), to_u32(key), to_u32(value)] {
                table.put_u32_le(number);
            }
            end += key + value;
        }
        let first_key = self.data[..self.lengths.first().map_or(0, |(key, _)| *key)].to_vec();
        let page = self.pages.write_node(LEAF, self.lengths.len(), &[&table, &self.data])?;
        self.leaves.push(Child { first_key, page });
        self.lengths.clear();
        self.data.clear();
        Ok(())
    }
}

impl PageWriter<'_> {
    /// Writes a tree whose elements have these flags and returns its root page.
    fn write_tree(
        &mut self,
        flags: u32,
        fill: impl FnOnce(&mut TreeWriter<'_, '_>) -> io::Result<()>,
    ) -> io::Result<u64> {
        let mut tree = TreeWriter {
            pages: self,
            flags,
            leaves: Vec::new(),
            lengths: Vec::new(),
            data: Vec::new(),
        };
        fill(&mut tree)?;
        tree.end_leaf()?;

        let mut level = tree.leaves;
        while level.len() > 1 {
            // Distribute the children evenly, because bbolt requires at least two per branch.
            let children = level.len();
            let branches = level.len().div_ceil(CHILDREN_MAX);
            let child_range =
                |index: usize| index * children / branches..(index + 1) * children / branches;
            let parents = (0..branches).map(|index| self.write_branch(&level[child_range(index)]));
            level = parents.collect::<io::Result<_>>()?;
        }
        Ok(level[0].page)
    }

    fn write_branch(&mut self, children: &[Child]) -> io::Result<Child> {
        let mut table = Vec::new();
        let mut keys = Vec::new();
        for Child { first_key: key, page } in children {
            table.put_u32_le(to_u32(HEADER_BYTES * children.len() + keys.len() - table.len()));
            table.put_u32_le(to_u32(key.len()));
            table.put_u64_le(*page);
            keys.extend_from_slice(key);
        }
        let first_key = children[0].first_key.clone();
        Ok(Child { first_key, page: self.write_node(BRANCH, children.len(), &[&table, &keys])? })
    }

    /// Writes a node header followed by `content` and returns the node's first page.
    fn write_node(&mut self, kind: u16, elements: usize, content: &[&[u8]]) -> io::Result<u64> {
        let used = HEADER_BYTES + content.iter().map(|part| part.len()).sum::<usize>();
        let page = self.next_page;
        let pages = used.div_ceil(PAGE_BYTES);
        let mut header = page.to_le_bytes().to_vec();
        header.put_u16_le(kind);
        header.put_u16_le(elements.try_into().expect("a leaf ends once it exceeds 64 KiB"));
        header.put_u32_le(to_u32(pages - 1));
        self.out.write_all(&header)?;
        content.iter().try_for_each(|part| self.out.write_all(part))?;
        self.out.write_all(&[0; PAGE_BYTES][..pages * PAGE_BYTES - used])?;
        self.next_page += pages as u64;
        Ok(page)
    }
}

fn to_u32(number: usize) -> u32 {
    number.try_into().expect("the store limits keys and values")
}
