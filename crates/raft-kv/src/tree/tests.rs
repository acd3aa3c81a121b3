//! Compares the tree with a `BTreeMap` and checks its shape.

use std::collections::BTreeMap;

use proptest::prelude::RngExt as _;
use proptest::test_runner::{RngAlgorithm, TestRng};

use super::*;

type Model = BTreeMap<u32, u32>;

/// Checks the counts, the bounds, and the fill of all nodes. Returns the depth.
fn checked_depth(tree: &Subtree<u32, u32>, bound: Option<u32>, is_last: bool) -> usize {
    let (len, max) = tree.occupancy();
    assert!(len <= max && (is_last || max / 2 <= len + 1), "{len} of {max}");
    match &tree.node {
        Node::Leaf(items) => {
            assert!(tree.count == len && items.capacity() <= len + SPARE_MAX);
            assert!(bound.is_none_or(|bound| bound <= items[0].0));
            1
        }
        Node::Branch(children) => {
            assert!(tree.count == total_count(children) && 2 <= len);
            assert!(bound.is_none_or(|bound| bound == children[0].0));
            let depths = children.iter().enumerate().map(|(at, (own, child))| {
                checked_depth(
                    child,
                    if at == 0 { bound } else { Some(*own) },
                    is_last && at + 1 == len,
                )
            });
            1 + depths.reduce(|one, other| if one == other { one } else { panic!() }).unwrap()
        }
    }
}

/// Returns the depth.
fn check(tree: &Tree<u32, u32>, model: &Model) -> usize {
    assert!(tree.iter().copied().eq(model.clone()) && tree.len() == model.len());
    for (rank, (&key, &value)) in model.iter().enumerate().step_by(7) {
        assert_eq!(tree.get(&key), Some(&(key, value)));
        assert_eq!([tree.rank(&key), tree.rank(&(key + 1))], [rank, rank + 1]);
        let later = model.range(key + 1..).map(|(key, _)| key);
        assert!(tree.iter_from(&(key + 1)).map(|(key, _)| key).take(20).eq(later.take(20)));
    }
    checked_depth(&tree.0, None, true)
}

#[test]
fn tree_and_its_clones_agree_with_a_model() {
    let mut depth_max = 0;
    for seed in 0..8 {
        let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
        let mut tree = Tree::default();
        let mut model = Model::new();
        let mut clones = Vec::new();
        for round in 0..16 {
            // Keys ascend, descend or are scattered, and the last rounds mostly remove them.
            let mut key = random.random_range(0..20_000);
            let step = [1, 19_999, 7919][random.random_range(0..3)];
            let inserts =
                if round < 10 { [1.0, 0.7, 0.0][random.random_range(0..3)] } else { 0.02 };
            for value in 0..random.random_range(0..9000) {
                key = (key + step) % 20_000;
                if random.random_bool(inserts) {
                    assert_eq!(tree.insert(key, value), model.insert(key, value));
                } else if random.random_bool(0.9) || round % 2 == 0 {
                    assert_eq!(tree.remove(&key), model.remove_entry(&key));
                } else {
                    let previous =
                        tree.get_mut(&key).map(|(_, stored)| std::mem::replace(stored, value));
                    assert_eq!(
                        previous,
                        model.get_mut(&key).map(|stored| std::mem::replace(stored, value))
                    );
                }
            }
            depth_max = depth_max.max(check(&tree, &model));
            if random.random_bool(0.3) {
                clones.push((tree.clone(), model.clone()));
            }
        }
        for key in model.keys().rev() {
            tree.remove(key).unwrap();
        }
        assert_eq!(check(&tree, &Model::new()), 1);
        for (tree, model) in &clones {
            check(tree, model);
        }
    }
    assert_eq!(depth_max, 4);
}
