//! Bulk-loads a database sequentially, keeping only one leaf in memory.

use std::io::{self, Write};

use bytes::BufMut as _;

use super::{BRANCH, FREE_LIST, HEADER_BYTES, IS_BUCKET, LEAF, MAGIC, META, PAGE_BYTES, fnv};

/// The page of the empty free list. The trees follow it.
const FREE_LIST_PAGE: u64 = 2;

/// The maximum fan-out of a branch. This many children fit in a page if their keys are at most 24
/// bytes long.
const CHILDREN_MAX: usize = 100;

/// A key and its value.
type Pair = (Vec<u8>, Vec<u8>);

/// A parent's reference to a written node.
struct Child {
    first_key: Vec<u8>,
    page: u64,
}

/// The name of a bucket, and its keys and values in ascending order.
pub(in crate::snapshot) type Bucket<'a> = (&'static str, Box<dyn Iterator<Item = Pair> + 'a>);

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
    for (name, pairs) in buckets {
        let root = writer.write_tree(pairs, 0)?;
        roots.push((name.into(), [root.to_le_bytes(), [0; 8]].concat()));
    }
    let root = writer.write_tree(roots.into_iter(), IS_BUCKET)?;
    Ok(Layout { root, pages: writer.next_page })
}

impl PageWriter<'_> {
    /// Writes a tree whose elements have these flags and returns its root page.
    fn write_tree(&mut self, pairs: impl Iterator<Item = Pair>, flags: u32) -> io::Result<u64> {
        let mut level = Vec::new();
        let mut leaf = Vec::new();
        let mut used = HEADER_BYTES;
        for (key, value) in pairs {
            let bytes = HEADER_BYTES + key.len() + value.len();
            if !leaf.is_empty() && used.next_multiple_of(PAGE_BYTES) < used + bytes {
                level.push(self.write_leaf(&std::mem::take(&mut leaf), flags)?);
                used = HEADER_BYTES;
            }
            used += bytes;
            leaf.push((key, value));
        }
        level.push(self.write_leaf(&leaf, flags)?);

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

    fn write_leaf(&mut self, pairs: &[Pair], flags: u32) -> io::Result<Child> {
        let mut table = Vec::new();
        let mut data = Vec::new();
        let mut end = HEADER_BYTES * pairs.len();
        for (key, value) in pairs {
            for number in [flags, to_u32(end - table.len()), to_u32(key.len()), to_u32(value.len())]
            {
                table.put_u32_le(number);
            }
            data.extend([&key[..], &value[..]]);
            end += key.len() + value.len();
        }
        data.insert(0, &table);
        let first_key = pairs.first().map(|(key, _)| key.clone()).unwrap_or_default();
        Ok(Child { first_key, page: self.write_node(LEAF, pairs.len(), &data)? })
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
        header.put_u16_le(
            elements.try_into().expect("only the first element can start an overflow page"),
        );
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
