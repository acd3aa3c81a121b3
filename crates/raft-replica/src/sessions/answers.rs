//! A session's response cache, keyed by sequence number.
//!
//! A client's writes arrive almost in sequence order. New responses therefore go at or near the
//! back of a queue, and the client acknowledges those at the front.

use std::collections::VecDeque;

use super::CachedResponse;

/// Write outcomes, sorted by sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Answers(VecDeque<(u64, CachedResponse)>);

impl Answers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, sequence: u64) -> Option<&CachedResponse> {
        let position = self.position(sequence).ok()?;
        self.0.get(position).map(|(_, fate)| fate)
    }

    pub(super) fn get_mut(&mut self, sequence: u64) -> Option<&mut CachedResponse> {
        let position = self.position(sequence).ok()?;
        self.0.get_mut(position).map(|(_, fate)| fate)
    }

    /// Inserts a response, replacing any with the same sequence number.
    pub(super) fn insert(&mut self, sequence: u64, fate: CachedResponse) {
        match self.position(sequence) {
            Ok(position) => self.0[position] = (sequence, fate),
            Err(position) => self.0.insert(position, (sequence, fate)),
        }
    }

    /// Removes the first response if its sequence number is less than `sequence`.
    pub(super) fn pop_before(&mut self, sequence: u64) -> Option<CachedResponse> {
        self.0.pop_front_if(|(first, _)| *first < sequence).map(|(_, fate)| fate)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &CachedResponse)> {
        self.0.iter().map(|(sequence, fate)| (*sequence, fate))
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
        let fate = |index| CachedResponse {
            at: LogId::new(Term(1), Index(index)),
            result: Some(Bytes::new()),
        };
        let mut answers = Answers::default();
        for (index, sequence) in (1..).zip([4, 2, 9, 7, 2]) {
            answers.insert(sequence, fate(index));
        }
        let kept: Vec<(u64, u64)> =
            answers.iter().map(|(sequence, fate)| (sequence, fate.at.index.0)).collect();
        assert_eq!(kept, [(2, 5), (4, 1), (7, 4), (9, 3)]);
        assert_eq!((answers.get(7), answers.get(8)), (Some(&fate(4)), None));
        assert_eq!((answers.pop_before(4), answers.pop_before(4)), (Some(fate(5)), None));
        assert_eq!(answers.len(), 3);
    }
}
