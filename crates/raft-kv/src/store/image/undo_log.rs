//! The history in images since version 5: the newest change comes first.
//!
//! ```text
//! first revision · erased bytes · large deletions · (revision · log time)… ·
//! changes · (revisions before the previous change · key bytes · flags u8 · old version · new version)…
//! ```
//!
//! A change's new version is the old version of the key's next change, or else the key's current
//! version. A reader has already seen both, so the image holds each value once. For the same
//! reason, a reader can stop at any change, and has a complete history from there.
//!
//! The changes of the compacted revision omit their old versions. *Erased bytes* is the size of
//! those versions, or 1 MiB if that is less, because it still counts towards the shared window.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use super::encoding::{
    corrupt, read_array, read_entry, read_into, read_number, read_varint, write_bytes,
    write_numbers, write_varints, write_version,
};
use crate::KEY_BYTES_MAX;
use crate::key::Key;
use crate::store::Store;
use crate::store::history::{History, LargeDeletion, ReversedChanges, WINDOW_BYTES};
use crate::store::version::{Change, Entry};

/// The old version follows.
const HAS_OLD: u8 = 1;
/// The change is a put, whose new version the reader has already seen.
const KNOWN_NEW: u8 = 2;
/// The change is a put, whose new version follows.
const HAS_NEW: u8 = 4;

/// A change as the image has it, without its key.
struct Record {
    revision: i64,
    flags: u8,
    old: Option<Entry>,
    new: Option<Entry>,
}

pub(super) fn write(out: &mut impl Write, store: &Store) -> io::Result<()> {
    let Store { history, compacted, .. } = store;
    let first = history.complete_from();
    let erased = if first == *compacted { history.old_bytes(first) } else { 0 };
    write_numbers(out, [first])?;
    write_varints(out, [erased.min(WINDOW_BYTES), history.large_deletions().count() as u64])?;
    for LargeDeletion { revision, time_ms } in history.large_deletions() {
        write_varints(out, [revision.cast_unsigned(), time_ms])?;
    }

    write_varints(out, [history.changes(first).count() as u64])?;
    let mut previous = store.revision;
    for change in history.changes_backwards(first) {
        let Change { revision, key, old, new } = change.after_compaction(*compacted);
        // The key's next change may be in the compacted revision too, and lack its old version.
        let is_known = *compacted < revision || store.entry(key).map(Entry::version) == new;
        let new_flag = if is_known { KNOWN_NEW } else { HAS_NEW };
        write_numbers(out, [previous - revision])?;
        write_bytes(out, key)?;
        out.write_all(&[old.map_or(0, |_| HAS_OLD) | new.map_or(0, |_| new_flag)])?;
        for version in [old, new.filter(|_| !is_known)].into_iter().flatten() {
            write_version(out, version)?;
        }
        previous = revision;
    }
    Ok(())
}

/// Reads the history of a store that already has its keys. Keeps the newest changes that fit in
/// `bytes_max`.
pub(super) fn read(input: &mut dyn Read, store: &Store, bytes_max: u64) -> io::Result<History> {
    let first = read_number(input)?;
    let erased = read_varint(input)?;
    if WINDOW_BYTES < erased || (erased != 0 && first != store.compacted) {
        return Err(corrupt("misplaced erased values"));
    }
    let deletions = read_deletions(input, store)?;

    let mut unread = read_varint(input)?;
    let mut revision = store.revision;
    let mut key = Vec::new();
    let mut read_next = || -> io::Result<_> {
        let Some(rest) = unread.checked_sub(1) else { return Ok(None) };
        unread = rest;
        let record = read_record(input, store, first..=revision, &mut key)?;
        revision = record.revision;
        Ok(Some((Key::from_slice(&key), record)))
    };

    let mut changes = ReversedChanges::default();
    let mut complete_from = first;
    let mut bytes = 0;
    // The versions that a change has replaced, and that an older change has written.
    let mut replaced = BTreeMap::new();
    while let Some((key, Record { revision, flags, old, mut new })) = read_next()? {
        if flags & KNOWN_NEW != 0 {
            let known = replaced.remove(&key).or_else(|| store.entry(key.as_slice()).cloned());
            let known = known.filter(|known| known.info.mod_revision == revision);
            new = Some(known.ok_or_else(|| corrupt("a version is missing"))?);
        }
        let change = Change {
            revision,
            key: key.as_slice(),
            old: old.as_ref().map(Entry::version),
            new: new.as_ref().map(Entry::version),
        };
        bytes += change.size();
        if bytes_max < bytes {
            complete_from = revision + 1;
            while read_next()?.is_some() {}
            break;
        }
        changes.push(&change);
        if let Some(old) = old.filter(|old| first <= old.info.mod_revision) {
            replaced.insert(key, old);
        }
    }

    let mut history = History::from_revision(complete_from);
    if erased != 0 && complete_from == first {
        history.start_with_erased(first, erased);
    }
    changes.move_to(&mut history);
    for deletion in deletions {
        history.retain_deletion(deletion);
    }
    Ok(history)
}

fn read_deletions(input: &mut dyn Read, store: &Store) -> io::Result<Vec<LargeDeletion>> {
    let mut deletions = Vec::new();
    let mut previous = 0;
    for _ in 0..read_varint(input)? {
        let revision = read_number(input)?;
        if revision <= previous || store.revision < revision {
            return Err(corrupt("deletions out of order"));
        }
        deletions.push(LargeDeletion { revision, time_ms: read_varint(input)? });
        previous = revision;
    }
    Ok(deletions)
}

/// Reads a change with one of these revisions. The last of them is that of the previous change.
fn read_record(
    input: &mut dyn Read,
    store: &Store,
    revisions: std::ops::RangeInclusive<i64>,
    key: &mut Vec<u8>,
) -> io::Result<Record> {
    let revision = revisions.end().checked_sub(read_number(input)?);
    let revision = revision.filter(|revision| revisions.contains(revision));
    let revision = revision.ok_or_else(|| corrupt("changes out of order"))?;
    read_into(input, KEY_BYTES_MAX, key)?;
    let [flags] = read_array(input)?;
    if key.is_empty() || (KNOWN_NEW | HAS_NEW) <= flags {
        return Err(corrupt("invalid change"));
    }
    let mut version = |flag| (flags & flag != 0).then(|| read_entry(input, store.version));
    let old = version(HAS_OLD).transpose()?;
    let new = version(HAS_NEW).transpose()?;
    Ok(Record { revision, flags, old, new })
}
