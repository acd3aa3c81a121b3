//! An owning cursor over part of a tree.

use std::fmt;
use std::ops::Range;

use triomphe::Arc;

use super::{Node, Subtree, Tree};

/// Visits items in ascending order, unaffected by later writes. Unlike a clone of the tree, it
/// keeps only the leaves that it has yet to visit in memory.
pub(crate) struct Cursor<K, V> {
    /// The remaining nodes in descending order. The last one is a leaf.
    nodes: Vec<Node<K, V>>,
    /// The index of the current item in that leaf.
    index: usize,
}

impl<K: Clone, V: Clone> Tree<K, V> {
    /// Returns a cursor over the items with these [ranks](Tree::rank), in logarithmic time.
    pub(crate) fn cursor(&self, ranks: Range<usize>) -> Cursor<K, V> {
        let mut cursor = Cursor { nodes: Vec::new(), index: 0 };
        cursor.push(&self.0, ranks);
        cursor.descend();
        cursor
    }
}

impl<K: Clone, V: Clone> Cursor<K, V> {
    pub(crate) fn current(&self) -> Option<&(K, V)> {
        self.leaf().get(self.index)
    }

    pub(crate) fn advance(&mut self) {
        self.index += 1;
        if self.index >= self.leaf().len() {
            self.index = 0;
            self.nodes.pop();
            self.descend();
        }
    }

    fn leaf(&self) -> &[(K, V)] {
        match self.nodes.last() {
            Some(Node::Leaf(items)) => items,
            Some(Node::Branch(_)) => unreachable!("the last node is a leaf"),
            None => &[],
        }
    }

    /// Adds the nodes that contain exactly these items of a subtree.
    fn push(&mut self, subtree: &Subtree<K, V>, ranks: Range<usize>) {
        match &subtree.node {
            _ if ranks.is_empty() => (),
            node if ranks.len() == subtree.count => self.nodes.push(node.clone()),
            Node::Leaf(items) => self.nodes.push(Node::Leaf(Arc::new(items[ranks].to_vec()))),
            Node::Branch(children) => {
                let mut before = subtree.count;
                for (_, child) in children.iter().rev() {
                    before -= child.count;
                    let in_child = |rank: usize| rank.saturating_sub(before).min(child.count);
                    self.push(child, in_child(ranks.start)..in_child(ranks.end));
                }
            }
        }
    }

    /// Replaces the last node with its children until it is a leaf.
    fn descend(&mut self) {
        while let Some(Node::Branch(children)) =
            self.nodes.pop_if(|node| matches!(node, Node::Branch(_)))
        {
            self.nodes.extend(children.iter().rev().map(|(_, child)| child.node.clone()));
        }
    }
}

impl<K, V> fmt::Debug for Cursor<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cursor").finish_non_exhaustive()
    }
}
