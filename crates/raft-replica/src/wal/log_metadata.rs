//! A summary of the WAL's state, excluding the entries. The writer maintains it, and recovery
//! rebuilds it. It is checkpointed in the first record of each segment, so that older segments can
//! be removed. The writer and recovery share this code, so they interpret records identically.

use bytes::{Buf as _, Bytes};
use raft_core::{Compact, Entry, HardState, Index, LogId, Persist, SnapshotMeta, Term, codec};

/// Summary of the log after a number of records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LogMetadata {
    pub(super) hard_state: HardState,
    pub(super) snapshot: Option<SnapshotMeta>,
    /// The entry before the first entry that is still needed. It never comes after the last entry
    /// of the snapshot.
    pub(super) base: LogId,
    /// The last entry. Equals `base` if the log has no entries.
    pub(super) last: LogId,
    /// The first entry of each term among the entries after `base`, in ascending order.
    runs: Vec<LogId>,
}

impl LogMetadata {
    /// Applies a whole persist, in record order. Whenever the log's tail is truncated, calls
    /// `dropped_from` with the first dropped index.
    pub(super) fn persist(
        &mut self,
        persist: &Persist,
        mut dropped_from: impl FnMut(Index),
    ) -> Result<(), String> {
        if let Some(meta) = &persist.install {
            self.install(meta)?.into_iter().for_each(&mut dropped_from);
        }
        if let Some(compact) = &persist.compact {
            self.compact(compact)?;
        }
        if let Some(from) = persist.truncate_from {
            self.truncate(from)?.into_iter().for_each(&mut dropped_from);
        }
        if let Some(state) = &persist.hard_state {
            self.set_hard_state(state)?;
        }
        for entry in &persist.entries {
            self.append(entry)?.into_iter().for_each(&mut dropped_from);
        }
        Ok(())
    }

    /// Installs a snapshot, so that the log starts after `meta.last`. Later entries are only kept
    /// if the log matches the snapshot. Like the other methods, returns the first index truncated
    /// from the tail, if any. 0 means all entries.
    pub(super) fn install(&mut self, meta: &SnapshotMeta) -> Result<Option<Index>, String> {
        if meta.last.index < self.base.index {
            return Err(format!("a snapshot at {} is installed after {}", meta.last, self.base));
        }
        let continues = self.term_at(meta.last.index) == Some(meta.last.term);
        self.snapshot = Some(meta.clone());
        if continues {
            self.advance_base(meta.last);
            return Ok(None);
        }
        self.base = meta.last;
        self.last = meta.last;
        self.runs.clear();
        Ok(Some(Index(0)))
    }

    /// Removes the entries before `first_kept`. Changes nothing if the log already has a later
    /// snapshot.
    pub(super) fn compact(&mut self, compact: &Compact) -> Result<(), String> {
        let last = compact.snapshot.last;
        if self.snapshot.as_ref().is_some_and(|newer| last.index < newer.last.index) {
            return Ok(());
        }
        if self.term_at(last.index) != Some(last.term) {
            return Err(format!("a snapshot at {last} does not match {self}"));
        }
        let base = compact.first_kept.prev();
        if last.index < base {
            return Err(format!("compaction up to {base} goes beyond the snapshot at {last}"));
        }
        self.snapshot = Some(compact.snapshot.clone());
        if self.base.index < base {
            let term = self.term_at(base).ok_or_else(|| format!("{base} is not in {self}"))?;
            self.advance_base(LogId::new(term, base));
        }
        Ok(())
    }

    /// Removes the entry `from` and all later entries.
    pub(super) fn truncate(&mut self, from: Index) -> Result<Option<Index>, String> {
        let covered = self.snapshot.as_ref().map_or(self.base.index, |meta| meta.last.index);
        if from <= covered.max(self.base.index) {
            return Err(format!("cannot truncate {self} from entry {from}"));
        }
        if self.last.index < from {
            return Ok(None);
        }
        let term = self.term_at(from.prev()).ok_or_else(|| format!("{from} is not in {self}"))?;
        self.last = LogId::new(term, from.prev());
        self.runs.retain(|run| run.index < from);
        Ok(Some(from))
    }

    /// Sets the hard state.
    pub(super) fn set_hard_state(&mut self, state: &HardState) -> Result<(), String> {
        if state.term < self.hard_state.term {
            return Err(format!("term {} comes after {}", state.term, self.hard_state.term));
        }
        self.hard_state = state.clone();
        Ok(())
    }

    /// Appends an entry. It replaces the entry at the same index and all later entries.
    pub(super) fn append(&mut self, entry: &Entry) -> Result<Option<Index>, String> {
        let id = entry.id;
        let dropped_from =
            if id.index <= self.last.index { self.truncate(id.index)? } else { None };
        if id.index != self.last.index.next() || id.term < self.last.term {
            return Err(format!("entry {id} does not continue {self}"));
        }
        if self.hard_state.term < id.term {
            return Err(format!("entry {id} is ahead of term {}", self.hard_state.term));
        }
        if self.last.term != id.term || self.runs.is_empty() {
            self.runs.push(id);
        }
        self.last = id;
        Ok(dropped_from)
    }

    /// Appends the encoding: hard state · has snapshot u8 (· snapshot) · base · last · count u32 ·
    /// log IDs of the runs.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        codec::put_hard_state(out, &self.hard_state);
        out.push(u8::from(self.snapshot.is_some()));
        if let Some(meta) = &self.snapshot {
            codec::put_snapshot_meta(out, meta);
        }
        codec::put_log_id(out, self.base);
        codec::put_log_id(out, self.last);
        let count = u32::try_from(self.runs.len()).expect("a log spans few terms");
        out.extend_from_slice(&count.to_le_bytes());
        for run in &self.runs {
            codec::put_log_id(out, *run);
        }
    }

    pub(super) fn take(input: &mut Bytes) -> Option<Self> {
        let hard_state = codec::take_hard_state(input)?;
        let snapshot = match input.try_get_u8().ok()? {
            0 => None,
            1 => Some(codec::take_snapshot_meta(input)?),
            _ => return None,
        };
        let base = codec::take_log_id(input)?;
        let last = codec::take_log_id(input)?;
        let mut runs = Vec::new();
        for _ in 0..input.try_get_u32_le().ok()? {
            runs.push(codec::take_log_id(input)?);
        }
        Some(Self { hard_state, snapshot, base, last, runs })
    }

    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        if self.last.index < index {
            return None;
        }
        let after = self.runs.partition_point(|run| run.index <= index);
        self.runs.get(after.checked_sub(1)?).map(|run| run.term)
    }

    fn advance_base(&mut self, base: LogId) {
        let first = base.index.next();
        let after = self.runs.partition_point(|run| run.index <= first);
        if let Some(run) = after.checked_sub(1).and_then(|at| self.runs.get_mut(at)) {
            run.index = first;
        }
        self.runs.drain(..after.saturating_sub(1));
        if self.last.index <= base.index {
            self.runs.clear();
        }
        self.base = base;
    }
}

impl std::fmt::Display for LogMetadata {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the log after {} up to {}", self.base, self.last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_core::Payload;

    fn id(index: u64, term: u64) -> LogId {
        LogId::new(Term(term), Index(index))
    }

    fn log(ids: &[(u64, u64)]) -> LogMetadata {
        let hard_state = HardState { term: Term(9), ..HardState::default() };
        let mut log_metadata = LogMetadata { hard_state, ..LogMetadata::default() };
        for &(index, term) in ids {
            log_metadata.append(&Entry { id: id(index, term), payload: Payload::Noop }).unwrap();
        }
        log_metadata
    }

    fn meta(last: LogId) -> SnapshotMeta {
        SnapshotMeta { last, ..SnapshotMeta::default() }
    }

    #[test]
    fn an_install_keeps_only_what_continues_it() {
        let mut log_metadata = log(&[(1, 1), (2, 1), (3, 2), (4, 2)]);
        assert_eq!(log_metadata.install(&meta(id(3, 2))), Ok(None));
        assert_eq!((log_metadata.base, log_metadata.last), (id(3, 2), id(4, 2)));
        assert_eq!(log_metadata.install(&meta(id(4, 3))), Ok(Some(Index(0))));
        assert_eq!((log_metadata.base, log_metadata.last), (id(4, 3), id(4, 3)));
        assert!(log_metadata.install(&meta(id(3, 3))).is_err());
    }

    #[test]
    fn compaction_moves_the_base_and_knows_its_term() {
        let mut log_metadata = log(&[(1, 1), (2, 1), (3, 2), (4, 2), (5, 4)]);
        let compact = |last, first| Compact { snapshot: meta(last), first_kept: Index(first) };
        assert!(log_metadata.compact(&compact(id(4, 1), 3)).is_err(), "a snapshot of another log");
        assert!(log_metadata.compact(&compact(id(3, 2), 5)).is_err(), "beyond the snapshot");
        log_metadata.compact(&compact(id(4, 2), 3)).unwrap();
        assert_eq!((log_metadata.base, log_metadata.last), (id(2, 1), id(5, 4)));
        assert_eq!(log_metadata.runs, [id(3, 2), id(5, 4)]);
        log_metadata.compact(&compact(id(3, 2), 4)).unwrap();
        assert_eq!(log_metadata.base, id(2, 1), "an older snapshot is ignored");
        assert!(log_metadata.truncate(Index(4)).is_err(), "the snapshot covers it");
        log_metadata.truncate(Index(5)).unwrap();
        assert_eq!(log_metadata.last, id(4, 2));
        log_metadata.compact(&compact(id(4, 2), 5)).unwrap();
        assert_eq!((log_metadata.base, log_metadata.runs.len()), (id(4, 2), 0));
    }

    #[test]
    fn log_metadata_survives_a_round_trip() {
        let mut log_metadata = log(&[(1, 1), (2, 1), (3, 2)]);
        log_metadata.snapshot = Some(meta(id(2, 1)));
        let mut bytes = Vec::new();
        log_metadata.encode(&mut bytes);
        assert_eq!(LogMetadata::take(&mut bytes.into()), Some(log_metadata));
    }
}
