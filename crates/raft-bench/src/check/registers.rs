//! Models a worker's own keys as single-writer registers.
//!
//! A worker has one operation in flight at a time. A linearizable read of its own key must
//! therefore return either the last acknowledged write, or a write with unknown outcome, which may
//! take effect at any later time. Any other value is wrong.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::load::workload::Workload;

/// The expected content of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Register {
    /// Sequence number of the last acknowledged write, if any.
    last: Option<u64>,
    /// Sequence numbers of the writes with unknown outcome.
    unknown_writes: Vec<u64>,
}

/// The expected content of all of a worker's keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct Registers {
    by_key: BTreeMap<u64, Register>,
}

/// The result of checking a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReadCheck {
    /// The key holds the expected value.
    Expected,
    /// The key holds a write with unknown outcome. From now on, this write is treated as
    /// acknowledged.
    UnknownApplied,
    /// The key holds a wrong value, which the text describes.
    Wrong(String),
}

impl Registers {
    /// Records an acknowledged write.
    pub(crate) fn record_write(&mut self, key: u64, number: u64) {
        self.by_key.entry(key).or_default().last = Some(number);
    }

    /// Records a write with unknown outcome.
    pub(crate) fn record_unknown_write(&mut self, key: u64, number: u64) {
        self.by_key.entry(key).or_default().unknown_writes.push(number);
    }

    /// The last acknowledged write. The key holds it unless a write with unknown outcome has taken
    /// effect.
    pub(crate) fn last(&self, key: u64) -> Option<u64> {
        self.by_key.get(&key)?.last
    }

    /// Checks the result of a read.
    pub(crate) fn check_read(
        &mut self,
        workload: &Workload,
        worker: usize,
        key: u64,
        found: Option<&Bytes>,
    ) -> ReadCheck {
        let register = self.by_key.entry(key).or_default();
        let Some(found) = found else {
            let Some(last) = register.last else { return ReadCheck::Expected };
            return ReadCheck::Wrong(format!(
                "worker {worker}, key {key}: not found, although write {last} was acknowledged"
            ));
        };
        let is_found = |number: &u64| *found == workload.payload(worker, *number);
        if register.last.is_some_and(|last| is_found(&last)) {
            return ReadCheck::Expected;
        }
        if let Some(index) = register.unknown_writes.iter().position(is_found) {
            register.last = Some(register.unknown_writes.remove(index));
            return ReadCheck::UnknownApplied;
        }
        let actual = match workload.parse_writer(found) {
            Some((author, number)) if author == worker => format!("write {number}"),
            Some((author, number)) => format!("write {number} of worker {author}"),
            None => "an unknown value".to_owned(),
        };
        let expected = register.last.map_or("nothing".to_owned(), |last| format!("write {last}"));
        ReadCheck::Wrong(format!("worker {worker}, key {key}: {actual} instead of {expected}"))
    }

    /// All keys with acknowledged writes or writes with unknown outcome.
    pub(crate) fn keys(&self) -> impl Iterator<Item = u64> {
        self.by_key.keys().copied()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::load::keys::{KeyChoice, Sizes};
    use crate::load::operation::{Kind, Mix};
    use crate::load::workload::{Shape, Sharing};

    fn workload() -> Workload {
        let sizes = Sizes { min: 20, max: 40 };
        let choice = KeyChoice::Uniform;
        let mix = Mix::only(Kind::Put);
        let shape = Shape { mix, sizes, keys: 1, choice, key_size: 16, seed: 3 };
        Workload::new(shape, 1, Sharing::Exclusive, 9)
    }

    #[test]
    fn a_key_holds_the_last_acknowledged_write() {
        let workload = workload();
        let mut registers = Registers::default();
        let value = |number| workload.payload(0, number);
        assert_eq!(registers.check_read(&workload, 0, 5, None), ReadCheck::Expected);
        registers.record_write(5, 1);
        registers.record_write(5, 2);
        assert_eq!(registers.check_read(&workload, 0, 5, Some(&value(2))), ReadCheck::Expected);
        let wrong = |found: Option<&Bytes>, text: &str| {
            assert_eq!(
                registers.clone().check_read(&workload, 0, 5, found),
                ReadCheck::Wrong(text.to_owned())
            );
        };
        wrong(Some(&value(1)), "worker 0, key 5: write 1 instead of write 2");
        wrong(None, "worker 0, key 5: not found, although write 2 was acknowledged");
        wrong(
            Some(&workload.payload(7, 4)),
            "worker 0, key 5: write 4 of worker 7 instead of write 2",
        );
        wrong(
            Some(&"of another make".into()),
            "worker 0, key 5: an unknown value instead of write 2",
        );
    }

    /// After a read has returned a write, later reads must not return an older value.
    #[test]
    fn a_write_of_unknown_outcome_may_turn_up_but_not_vanish_again() {
        let workload = workload();
        let mut registers = Registers::default();
        let value = |number| workload.payload(0, number);
        registers.record_write(5, 1);
        registers.record_unknown_write(5, 2);
        assert_eq!(registers.check_read(&workload, 0, 5, Some(&value(1))), ReadCheck::Expected);
        assert_eq!(
            registers.check_read(&workload, 0, 5, Some(&value(2))),
            ReadCheck::UnknownApplied
        );
        assert_matches!(
            registers.check_read(&workload, 0, 5, Some(&value(1))),
            ReadCheck::Wrong(_)
        );
        registers.record_unknown_write(6, 3);
        assert_eq!(registers.check_read(&workload, 0, 6, None), ReadCheck::Expected);
        assert_eq!(registers.keys().collect::<Vec<_>>(), [5, 6]);
    }
}
