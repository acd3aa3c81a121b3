//! Bitsets, and a table that interns them.

use std::collections::HashMap;

use super::fingerprint::mix;
use super::tables::{BuildMixHasher, Number};

/// A bitset. Equal sets have equal words, because the last word is never zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct BitSet(Vec<u64>);

/// Interned sets. The empty set has number 0.
pub(super) struct Sets {
    all: Vec<Box<[u64]>>,
    numbers: HashMap<u64, Number, BuildMixHasher>,
}

impl BitSet {
    /// Whether the set contains this number.
    pub(super) fn has(&self, number: Number) -> bool {
        has(&self.0, number)
    }

    /// Adds a number.
    pub(super) fn add(&mut self, number: Number) {
        let (word, bit) = word_and_mask(number);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= bit;
    }

    /// Overwrites the set with these words.
    pub(super) fn assign_words(&mut self, words: &[u64]) {
        self.0.clear();
        self.0.extend_from_slice(words);
    }

    /// Adds all elements of another set.
    pub(super) fn extend(&mut self, other: &Self) {
        if self.0.len() < other.0.len() {
            self.0.resize(other.0.len(), 0);
        }
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own |= other;
        }
    }

    /// Adds the intersection of two sets.
    pub(super) fn extend_intersection(&mut self, first: &Self, second: &Self) {
        let words = first.0.len().min(second.0.len());
        if self.0.len() < words {
            self.0.resize(words, 0);
        }
        for ((own, first), second) in self.0.iter_mut().zip(&first.0).zip(&second.0) {
            *own |= first & second;
        }
        self.trim();
    }

    /// Removes all elements of another set.
    pub(super) fn remove_all(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own &= !other;
        }
        self.trim();
    }

    /// Removes the smallest number and returns it.
    pub(super) fn pop(&mut self) -> Option<Number> {
        let word = self.0.iter().position(|&word| word != 0)?;
        let bit = self.0[word].trailing_zeros();
        self.0[word] &= self.0[word] - 1;
        self.trim();
        Some(number(word, bit))
    }

    /// The numbers, ascending.
    pub(super) fn iter(&self) -> impl Iterator<Item = Number> {
        iter(&self.0)
    }

    fn trim(&mut self) {
        while self.0.last() == Some(&0) {
            self.0.pop();
        }
    }
}

impl Sets {
    /// A table that contains only the empty set.
    pub(super) fn new() -> Self {
        let mut sets = Self { all: Vec::new(), numbers: HashMap::default() };
        sets.add(&BitSet::default());
        sets
    }

    /// Interns a set, and returns its number.
    pub(super) fn add(&mut self, set: &BitSet) -> Number {
        let hash = set.0.iter().fold(7, |hash, &word| mix(hash, word));
        let next = Number::try_from(self.all.len()).expect("memory runs out before numbers do");
        let number = *self.numbers.entry(hash).or_insert(next);
        if number == next {
            self.all.push(set.0.as_slice().into());
        }
        number
    }

    /// The number of sets in the table.
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// The words of a set.
    pub(super) fn words(&self, set: Number) -> &[u64] {
        &self.all[usize::try_from(set).expect("an index fits in usize")]
    }

    /// The numbers in a set.
    pub(super) fn iter(&self, set: Number) -> impl Iterator<Item = Number> {
        iter(self.words(set))
    }

    /// Whether a number is in a set.
    pub(super) fn has(&self, set: Number, number: Number) -> bool {
        has(self.words(set), number)
    }

    /// Whether `set` is a superset of `other`.
    pub(super) fn contains(&self, set: Number, other: Number) -> bool {
        let own = self.words(set);
        let other = self.words(other);
        other.len() <= own.len() && own.iter().zip(other).all(|(own, other)| other & !own == 0)
    }
}

fn has(words: &[u64], number: Number) -> bool {
    let (word, bit) = word_and_mask(number);
    words.get(word).is_some_and(|word| word & bit != 0)
}

fn iter(words: &[u64]) -> impl Iterator<Item = Number> {
    words.iter().enumerate().flat_map(|(at, &word)| {
        let mut rest = word;
        std::iter::from_fn(move || {
            let bit = rest.trailing_zeros();
            rest &= rest.checked_sub(1)?;
            Some(number(at, bit))
        })
    })
}

fn word_and_mask(number: Number) -> (usize, u64) {
    (usize::try_from(number / 64).expect("the word index fits"), 1 << (number % 64))
}

fn number(word: usize, bit: u32) -> Number {
    Number::try_from(word).expect("the word index fits") * 64 + bit
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bits(numbers: &[Number]) -> BitSet {
        let mut bits = BitSet::default();
        for &number in numbers {
            bits.add(number);
        }
        bits
    }

    #[test]
    fn bits_support_set_operations() {
        let mut set = bits(&[70, 3, 200]);
        assert!(set.has(70) && !set.has(71) && !set.has(1_000));
        set.extend(&bits(&[4]));
        assert_eq!(set.iter().collect::<Vec<_>>(), [3, 4, 70, 200]);
        set.remove_all(&bits(&[200, 500]));
        assert_eq!(set, bits(&[3, 4, 70]));
        let mut common = bits(&[1]);
        common.extend_intersection(&set, &bits(&[4, 3, 1_000]));
        assert_eq!(common, bits(&[1, 3, 4]));
        set.remove_all(&bits(&[70]));
        assert_eq!((set.pop(), set.pop(), set.pop()), (Some(3), Some(4), None));
        assert_eq!(set, BitSet::default());
    }

    #[test]
    fn each_set_has_one_number() {
        let mut sets = Sets::new();
        let large = sets.add(&bits(&[1, 2, 70]));
        let small = sets.add(&bits(&[2]));
        assert_eq!(sets.add(&bits(&[70, 2, 1])), large);
        assert_eq!(sets.len(), 3);
        assert!(sets.contains(large, small) && !sets.contains(small, large));
        assert!(sets.contains(small, 0) && sets.has(small, 2) && !sets.has(small, 70));
        assert_eq!(sets.iter(large).collect::<Vec<_>>(), [1, 2, 70]);
    }
}
