//! A session's response cache, keyed by sequence number.
//!
//! A client's writes arrive almost in sequence order. New responses therefore go at or near the
//! back of a queue, and the client acknowledges those at the front.

use std::collections::VecDeque;

use super::CachedResponse;

/// Write outcomes, sorted by sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ResponseCache(VecDeque<(u64, CachedResponse)>);

impl ResponseCache {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, sequence: u64) -> Option<&CachedResponse> {
        let position = self.position(sequence).ok()?;
        self.0.get(position).map(|(_, cached)| cached)
    }

    pub(super) fn get_mut(&mut self, sequence: u64) -> Option<&mut CachedResponse> {
        let position = self.position(sequence).ok()?;
        self.0.get_mut(position).map(|(_, cached)| cached)
    }

    /// Inserts a response, replacing any with the same sequence number.
    pub(super) fn insert(&mut self, sequence: u64, cached: CachedResponse) {
        match self.position(sequence) {
            Ok(position) => self.0[position] = (sequence, cached),
            Err(position) => self.0.insert(position, (sequence, cached)),
        }
    }

    /// Removes the first response if its sequence number is less than `sequence`.
    pub(super) fn pop_before(&mut self, sequence: u64) -> Option<CachedResponse> {
        self.0.pop_front_if(|(first, _)| *first < sequence).map(|(_, cached)| cached)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &CachedResponse)> {
        self.0.iter().map(|(sequence, cached)| (*sequence, cached))
    }

    /// The position of a response, or else its insertion point.
    fn position(&self, sequence: u64) -> Result<usize, usize> {
        match self.0.back() {
            Some((last, _)) if sequence <= *last => {
                self.0.binary_search_by_key(&sequence, |(sequence, _)| *sequence)
            }
            Some(_) | None => Err(self.0.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_core::{Index, LogId, Term};

    use super::*;

    #[test]
    fn keeps_the_order_of_the_sequence_numbers() {
        let cached = |index| CachedResponse {
            at: LogId::new(Term(1), Index(index)),
            result: Some(Bytes::new()),
        };
        let mut responses = ResponseCache::default();
        for (index, sequence) in (1..).zip([4, 2, 9, 7, 2]) {
            responses.insert(sequence, cached(index));
        }
        let kept: Vec<(u64, u64)> =
            responses.iter().map(|(sequence, cached)| (sequence, cached.at.index.0)).collect();
        assert_eq!(kept, [(2, 5), (4, 1), (7, 4), (9, 3)]);
        assert_eq!((responses.get(7), responses.get(8)), (Some(&cached(4)), None));
        assert_eq!((responses.pop_before(4), responses.pop_before(4)), (Some(cached(5)), None));
        assert_eq!(responses.len(), 3);
    }
}
