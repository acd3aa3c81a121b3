//! A map for tokens that are inserted in ascending order.

use raft_core::Token;

/// A sorted vector with tombstones. Unlike a B-tree, it does not move its values on every removal.
#[derive(Debug)]
pub(super) struct TokenMap<V> {
    slots: Vec<(Token, Option<V>)>,
    tombstones: usize,
}

/// The capacity that an idle map may retain.
const RETAINED_SLOTS: usize = 4096;

impl<V> Default for TokenMap<V> {
    fn default() -> Self {
        Self { slots: Vec::new(), tombstones: 0 }
    }
}

impl<V> TokenMap<V> {
    /// Inserts a value that covers all tokens after the previous value's, up to `last`.
    pub(super) fn push(&mut self, last: Token, value: V) {
        debug_assert!(self.slots.last().is_none_or(|(previous, _)| *previous < last));
        self.slots.push((last, Some(value)));
    }

    /// Returns the value that covers `token`. That value must not have been removed.
    pub(super) fn get(&self, token: Token) -> Option<&V> {
        let (_, value) = self.slots.get(self.position(token))?;
        value.as_ref()
    }

    /// Like [`TokenMap::get`], and also returns the value's last token.
    pub(super) fn get_mut(&mut self, token: Token) -> Option<(Token, &mut V)> {
        let position = self.position(token);
        let (last, value) = self.slots.get_mut(position)?;
        Some((*last, value.as_mut()?))
    }

    /// Removes the value that covers `token`.
    pub(super) fn remove(&mut self, token: Token) -> Option<V> {
        let position = self.position(token);
        let (_, value) = self.slots.get_mut(position)?;
        let value = value.take()?;
        self.tombstones += 1;
        if self.tombstones > self.slots.len() * 3 / 4 {
            self.slots.retain(|(_, value)| value.is_some());
            self.slots.shrink_to(RETAINED_SLOTS.max(8 * self.slots.len()));
            self.tombstones = 0;
        }
        Some(value)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &V> {
        self.slots.iter().filter_map(|(_, value)| value.as_ref())
    }

    pub(super) fn into_values(self) -> impl Iterator<Item = V> {
        self.slots.into_iter().filter_map(|(_, value)| value)
    }

    fn position(&self, token: Token) -> usize {
        self.slots.partition_point(|(last, _)| *last < token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_cover_their_tokens_in_any_order_of_removal() {
        let mut map = TokenMap::default();
        for value in 0..100 {
            map.push(Token(3 * value + 2), value);
        }
        for value in (0..100).map(|step| step * 37 % 100) {
            assert_eq!(map.get(Token(3 * value)), Some(&value));
            assert_eq!(map.get_mut(Token(3 * value + 1)).unwrap().0, Token(3 * value + 2));
            assert_eq!(map.remove(Token(3 * value + 2)), Some(value));
        }
        assert!(map.slots.is_empty());
    }

    #[test]
    fn long_running_request_does_not_retain_later_slots() {
        let mut map = TokenMap::default();
        for token in 0..100_000 {
            map.push(Token(token), token);
        }
        for token in 1..100_000 {
            map.remove(Token(token));
        }
        assert!(map.slots.capacity() <= RETAINED_SLOTS);
        assert_eq!(map.into_values().collect::<Vec<_>>(), [0]);
    }
}
