//! The history in images of versions 2 to 4: the oldest change comes first.
//!
//! ```text
//! first revision · changes · (revision · key bytes · old version · new version)…
//! ```
//!
//! Each version in a change starts with a flag byte: 0 if it is absent, 1 if it follows, and 2 for
//! an old version that equals the new version of an earlier change in the image.
//!
//! The changes of the compacted revision omit their old versions. In their place, the history
//! starts with *padding*: a change of the same size, or 1 MiB if that is less, which deletes zeros
//! from the empty key. No client can watch that key. A binary that treats the padding as an
//! ordinary change therefore sends no wrong event, and computes the same shared window.
//!
//! No change is smaller than 96 bytes, so the padding's `version` holds the bytes by which it is
//! too large. Versions up to 0.1.4 count them. Such a node disagrees with the others only if a
//! write transaction reads the compacted revision while that is within those bytes of leaving the
//! window.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use super::encoding::{
    corrupt, read_array, read_bytes, read_entry, read_number, read_varint, write_bytes,
    write_numbers, write_varints, write_version,
};
use crate::KEY_BYTES_MAX;
use crate::store::Store;
use crate::store::history::{History, WINDOW_BYTES};
use crate::store::version::{CHANGE_OVERHEAD, Change, Entry, KeyInfo, Value, Version};

/// The first byte of a version in a change.
const ABSENT: u8 = 0;
const PRESENT: u8 = 1;
const REPEATED: u8 = 2;

/// Reads the history of a store that already has its keys. Drops the oldest changes along the way,
/// so that about `bytes_max` remain.
pub(super) fn read(input: &mut dyn Read, store: &Store, bytes_max: u64) -> io::Result<History> {
    let mut previous = read_number(input)?;
    let mut history = History::from_revision(previous);
    // The versions that a change has written, and that a later change replaces.
    let mut replaced = BTreeMap::new();
    let count = read_varint(input)?;
    for index in 0..count {
        let revision = read_number(input)?;
        let key = read_bytes(input, KEY_BYTES_MAX)?;
        if !(previous..=store.revision).contains(&revision) {
            return Err(corrupt("changes out of order"));
        }
        let current = store.entry(&key);
        let mut latest = replaced.remove(&key);
        let mut version = || match read_array(input)? {
            [ABSENT] => Ok(None),
            [PRESENT] => read_entry(input, store.version).map(Some),
            [REPEATED] => {
                let repeated = latest.take().or_else(|| current.cloned());
                repeated.map(Some).ok_or_else(|| corrupt("a version is missing"))
            }
            _ => Err(corrupt("a version has an unknown flag")),
        };
        let old = version()?;
        let new = version()?;
        // The image has a second copy of a current value. Share the map's instead.
        let current = current.filter(|current| new.as_ref() == Some(current));
        let change = Change {
            revision,
            key: &key,
            old: old.as_ref().map(Entry::version),
            new: current.or(new.as_ref()).map(Entry::version),
        };
        if !key.is_empty() {
            history.push(&change);
            history.truncate(bytes_max);
        } else if index == 0 && count > 1 && revision == store.compacted {
            let excess = change.old.map_or(0, |old| old.info.version.unsigned_abs());
            history.start_with_erased(revision, change.size().saturating_sub(excess));
        } else {
            return Err(corrupt("misplaced padding"));
        }
        if let (None, Some(new)) = (current, new) {
            replaced.insert(key, new);
        }
        previous = revision;
    }
    Ok(history)
}

pub(super) fn write(out: &mut impl Write, history: &History, compacted: i64) -> io::Result<()> {
    let first = history.complete_from();
    let count = history.changes(first).count() as u64;
    let mut changes = history.changes(first);
    write_numbers(out, [first])?;

    let old_bytes = if first == compacted { history.old_bytes(compacted) } else { 0 };
    if old_bytes == 0 {
        write_varints(out, [count])?;
        return changes.try_for_each(|change| write_change(out, change, first));
    }

    let size = usize::try_from(old_bytes.min(WINDOW_BYTES)).expect("the window fits in memory");
    let zeros = vec![0; size.saturating_sub(CHANGE_OVERHEAD)];
    let excess = i64::try_from(CHANGE_OVERHEAD.saturating_sub(size)).expect("it is small");
    let info = KeyInfo { version: excess, ..KeyInfo::default() };
    let old = Some(Version { info, value: Value::Copied(&zeros) });
    write_varints(out, [count + 1])?;
    write_change(out, Change { revision: compacted, key: &[], old, new: None }, first)?;
    changes.try_for_each(|change| write_change(out, change.after_compaction(compacted), first))
}

/// Writes a change of a history that starts at revision `first`.
fn write_change(out: &mut impl Write, change: Change<'_>, first: i64) -> io::Result<()> {
    let Change { revision, key, old, new } = change;
    write_numbers(out, [revision])?;
    write_bytes(out, key)?;
    if old.is_some_and(|old| first <= old.info.mod_revision) {
        out.write_all(&[REPEATED])?;
    } else {
        write_optional(out, old)?;
    }
    write_optional(out, new)
}

fn write_optional(out: &mut impl Write, version: Option<Version<'_>>) -> io::Result<()> {
    let Some(version) = version else { return out.write_all(&[ABSENT]) };
    out.write_all(&[PRESENT])?;
    write_version(out, version)
}
