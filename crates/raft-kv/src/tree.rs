//! A persistent order-statistic B+ tree, with constant-time clones and logarithmic-time range
//! counts.
//!
//! Nodes are copy-on-write: clones share them, and a write copies the shared nodes on its path.
//!
//! * All leaves have the same depth. Only the last node of each level can be less than about half
//!   full.
//! * For each child, a branch stores the number of its keys and a lower bound for these keys. A
//!   first child has the same bound as its branch. At the left edge of the tree, the bound is
//!   meaningless.
//! * A node has little spare capacity, so the memory per key hardly depends on the order of the
//!   writes.

mod cursor;
#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::{fmt, slice};

use triomphe::Arc;

pub(crate) use self::cursor::Cursor;

/// Maximum number of items per leaf and per branch. While a clone exists, most writes copy a leaf,
/// and few copy a branch.
const LEAF_MAX: usize = 16;
const BRANCH_MAX: usize = 32;

/// A node's maximum spare capacity, in items.
const SPARE_MAX: usize = 2;

#[derive(Clone)]
pub(crate) struct Tree<K, V>(Subtree<K, V>);

#[derive(Clone)]
struct Subtree<K, V> {
    /// The number of keys in its leaves.
    count: usize,
    node: Node<K, V>,
}

#[derive(Clone)]
enum Node<K, V> {
    Leaf(Arc<Vec<(K, V)>>),
    Branch(Arc<Vec<Child<K, V>>>),
}

/// A lower bound, and a subtree.
type Child<K, V> = (K, Subtree<K, V>);

/// Visits items in ascending order.
pub(crate) struct Iter<'a, K, V> {
    /// For each level: the children after the current one.
    branches: Vec<slice::Iter<'a, Child<K, V>>>,
    leaf: slice::Iter<'a, (K, V)>,
}

impl<K, V> Default for Tree<K, V> {
    fn default() -> Self {
        Self(Subtree { count: 0, node: Node::Leaf(Arc::default()) })
    }
}

impl<K, V> Tree<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.0.count
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        let mut iter = Iter { branches: Vec::new(), leaf: [].iter() };
        iter.descend(&self.0.node);
        iter
    }

    /// Iterates over the items, starting at this key.
    pub(crate) fn iter_from<Q: Ord + ?Sized>(&self, first: &Q) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let mut branches = Vec::new();
        let leaf =
            self.find_leaf(first, |children, index| branches.push(children[index + 1..].iter()));
        Iter { branches, leaf: leaf[lower_bound(leaf, first)..].iter() }
    }

    /// The number of keys before this key.
    pub(crate) fn rank<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        let mut before = 0;
        let leaf = self.find_leaf(key, |children, index| before += total_count(&children[..index]));
        before + lower_bound(leaf, key)
    }

    /// The key in the tree, and its value.
    #[inline]
    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&(K, V)>
    where
        K: Borrow<Q>,
    {
        let leaf = self.find_leaf(key, |_, _| ());
        leaf.get(search(leaf, key).ok()?)
    }

    /// Finds the leaf for a key. Calls `visit` with each branch on the path and the index of the
    /// chosen child.
    #[inline]
    fn find_leaf<'a, Q: Ord + ?Sized>(
        &'a self,
        key: &Q,
        mut visit: impl FnMut(&'a [Child<K, V>], usize),
    ) -> &'a [(K, V)]
    where
        K: Borrow<Q>,
    {
        let mut node = &self.0.node;
        loop {
            match node {
                Node::Leaf(items) => return items,
                Node::Branch(children) => {
                    let index = child_for(children, key);
                    visit(children, index);
                    let (_, child) = &children[index];
                    node = &child.node;
                }
            }
        }
    }
}

impl<K: Ord + Clone, V: Clone> Tree<K, V> {
    #[inline]
    pub(crate) fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(&K, &mut V)>
    where
        K: Borrow<Q>,
    {
        let mut node = &mut self.0.node;
        loop {
            match node {
                Node::Leaf(items) => {
                    let index = search(items, key).ok()?;
                    let (key, value) = &mut Arc::make_mut(items)[index];
                    return Some((key, value));
                }
                Node::Branch(children) => {
                    let index = child_for(children, key);
                    let (_, child) = &mut Arc::make_mut(children)[index];
                    node = &mut child.node;
                }
            }
        }
    }

    /// Returns the previous value.
    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        let (previous, right) = self.0.insert(key, value, true);
        if let Some((bound, right)) = right {
            let Self(left) = std::mem::take(self);
            // At the left edge of the tree, any bound will do.
            self.0 = Subtree::from_children(vec![(bound.clone(), left), (bound, right)]);
        }
        previous
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let removed = self.0.remove(key)?;
        while let Node::Branch(children) = &self.0.node
            && let [(_, only)] = &children[..]
        {
            self.0 = only.clone();
        }
        Some(removed)
    }
}

impl<K: Ord + Clone, V: Clone> Subtree<K, V> {
    fn from_items(items: Vec<(K, V)>) -> Self {
        Self { count: items.len(), node: Node::Leaf(Arc::new(items)) }
    }

    fn from_children(children: Vec<Child<K, V>>) -> Self {
        Self { count: total_count(&children), node: Node::Branch(Arc::new(children)) }
    }

    /// The number of items or children in the top node, and its limit.
    fn occupancy(&self) -> (usize, usize) {
        match &self.node {
            Node::Leaf(items) => (items.len(), LEAF_MAX),
            Node::Branch(children) => (children.len(), BRANCH_MAX),
        }
    }

    /// Returns the previous value, and the new right sibling if the node was split. `is_last` is
    /// set for the last node on its level.
    fn insert(&mut self, key: K, value: V, is_last: bool) -> (Option<V>, Option<Child<K, V>>) {
        let is_appended = match &mut self.node {
            Node::Leaf(items) => {
                let items = Arc::make_mut(items);
                match search(items, &key) {
                    Ok(index) => {
                        let (_, stored) = &mut items[index];
                        return (Some(std::mem::replace(stored, value)), None);
                    }
                    Err(index) => insert_at(items, index, (key, value)),
                }
            }
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                let index = child_for(children, &key);
                let is_last = is_last && index + 1 == children.len();
                let (_, child) = &mut children[index];
                match child.insert(key, value, is_last) {
                    (Some(previous), _) => return (Some(previous), None),
                    (None, Some(right)) => insert_at(children, index + 1, right),
                    (None, None) => false,
                }
            }
        };
        self.count += 1;
        // Split the last node unevenly after an append, so that ascending keys, as in an image,
        // leave almost full nodes.
        (None, self.split_if_too_large(is_last && is_appended))
    }

    fn split_if_too_large(&mut self, is_uneven: bool) -> Option<Child<K, V>> {
        let (len, max) = self.occupancy();
        if len <= max {
            return None;
        }
        // Each branch needs two children, so that an underfull child has a sibling.
        let index = if is_uneven { len - 2 } else { len / 2 };
        let (bound, right) = match &mut self.node {
            Node::Leaf(items) => split(Arc::make_mut(items), index, Self::from_items),
            Node::Branch(children) => split(Arc::make_mut(children), index, Self::from_children),
        };
        self.count -= right.count;
        Some((bound, right))
    }

    fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let removed = match &mut self.node {
            Node::Leaf(items) => {
                let index = search(items, key).ok()?;
                remove_at(Arc::make_mut(items), index)
            }
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                let index = child_for(children, key);
                let (_, child) = &mut children[index];
                let removed = child.remove(key)?;
                let (len, max) = child.occupancy();
                if len + 1 < max / 2 {
                    // The first child has no left sibling, so the second child merges into it.
                    Self::merge(children, index.max(1));
                }
                removed
            }
        };
        self.count -= 1;
        Some(removed)
    }

    /// Merges a child into its left sibling. If the result is too large, it is split evenly.
    fn merge(children: &mut Vec<Child<K, V>>, index: usize) {
        let (_, right) = remove_at(children, index);
        let (_, left) = &mut children[index - 1];
        left.count += right.count;
        match (&mut left.node, right.node) {
            (Node::Leaf(left), Node::Leaf(right)) => append(Arc::make_mut(left), right),
            (Node::Branch(left), Node::Branch(right)) => append(Arc::make_mut(left), right),
            _ => unreachable!("all leaves have the same depth"),
        }
        if let Some(right) = left.split_if_too_large(false) {
            insert_at(children, index, right);
        }
    }
}

/// A branching binary search: the CPU predicts the branches, and loads the next key speculatively.
/// The standard library's search uses conditional moves, which must wait for each comparison.
#[inline]
fn search<K: Borrow<Q>, Q: Ord + ?Sized, T>(items: &[(K, T)], key: &Q) -> Result<usize, usize> {
    let mut low = 0;
    let mut high = items.len();
    while low < high {
        let middle = low.midpoint(high);
        let (middle_key, _) = &items[middle];
        match middle_key.borrow().cmp(key) {
            Ordering::Less => low = middle + 1,
            Ordering::Greater => high = middle,
            Ordering::Equal => return Ok(middle),
        }
    }
    Err(low)
}

/// The number of items before this key.
fn lower_bound<K: Borrow<Q>, Q: Ord + ?Sized, T>(items: &[(K, T)], key: &Q) -> usize {
    search(items, key).unwrap_or_else(|index| index)
}

#[inline]
fn child_for<K: Borrow<Q>, Q: Ord + ?Sized, T>(children: &[(K, T)], key: &Q) -> usize {
    match search(&children[1..], key) {
        Ok(index) => index + 1,
        Err(index) => index,
    }
}

fn total_count<K, V>(children: &[Child<K, V>]) -> usize {
    children.iter().map(|(_, child)| child.count).sum()
}

/// Returns whether the item is now the last.
fn insert_at<T>(items: &mut Vec<T>, index: usize, item: T) -> bool {
    if items.len() == items.capacity() {
        items.reserve_exact(SPARE_MAX + 1);
    }
    items.insert(index, item);
    index + 1 == items.len()
}

fn remove_at<T>(items: &mut Vec<T>, index: usize) -> T {
    let item = items.remove(index);
    if items.len() + SPARE_MAX < items.capacity() {
        shrink_exact(items);
    }
    item
}

fn append<T: Clone>(items: &mut Vec<T>, more: Arc<Vec<T>>) {
    items.reserve_exact(more.len());
    items.append(&mut Arc::unwrap_or_clone(more));
}

/// Moves the items from this position on into a new node.
fn split<K: Clone, T, N>(
    items: &mut Vec<(K, T)>,
    index: usize,
    node: fn(Vec<(K, T)>) -> N,
) -> (K, N) {
    let right = items.split_off(index);
    shrink_exact(items);
    let (first_key, _) = &right[0];
    (first_key.clone(), node(right))
}

/// Frees all spare capacity. With `shrink_to_fit`, the allocator could leave up to half of the
/// allocation unused.
fn shrink_exact<T>(items: &mut Vec<T>) {
    let mut fitting = Vec::with_capacity(items.len());
    fitting.append(items);
    *items = fitting;
}

impl<'a, K, V> Iter<'a, K, V> {
    /// Descends to the first item below a node.
    fn descend(&mut self, mut node: &'a Node<K, V>) {
        loop {
            match node {
                Node::Leaf(items) => {
                    self.leaf = items.iter();
                    return;
                }
                Node::Branch(children) => {
                    self.branches.push(children[1..].iter());
                    let (_, first_child) = &children[0];
                    node = &first_child.node;
                }
            }
        }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = &'a (K, V);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        while self.leaf.len() == 0 {
            match self.branches.last_mut()?.next() {
                Some((_, child)) => self.descend(&child.node),
                None => drop(self.branches.pop()),
            }
        }
        self.leaf.next()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for Tree<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<K: Eq, V: Eq> Eq for Tree<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for Tree<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|(key, value)| (key, value))).finish()
    }
}
