//! Detects a copied data directory at startup.
//!
//! `ORIGIN` holds a fingerprint of `IDENTITY`, of the WAL's directory, and of `ORIGIN` itself. A
//! copy has the same fingerprint, but different files. Moving a directory within its file system
//! preserves its files.
//!
//! A restore over an existing directory may keep `IDENTITY`. So a node replaces `ORIGIN` when it
//! starts or stops, and every few seconds while it writes. An earlier fingerprint then no longer
//! matches that file.
//!
//! The file also names an entry that the node knows to be committed, because the WAL does not.
//!
//! Copies of a whole file system cannot be detected, nor can copies without an `ORIGIN`.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::time::UNIX_EPOCH;

use raft_core::{Index, LogId, Term};
use serde_json::{Value, json};

use super::file_handle::file_handle;
use crate::process::private_files::FILE_MODE;

const FILE: &str = "ORIGIN";
const NEXT_FILE: &str = "ORIGIN.tmp";

/// Whether this directory may be a copy that no node has used yet. A corrupt `ORIGIN` cannot prove
/// otherwise.
pub fn is_copy(data_dir: &Path) -> bool {
    let path = data_dir.join(FILE);
    let stored = match fs::read(&path) {
        Ok(stored) => serde_json::from_slice::<Value>(&stored).ok().filter(Value::is_object),
        Err(error) => return error.kind() != io::ErrorKind::NotFound,
    };
    let Ok(current) = fingerprint(data_dir, &path) else { return false };
    stored.is_none_or(|stored| are_different_files(&stored, &current))
}

/// Whether two fingerprints belong to different files. The creation time alone decides, because a
/// restored file often reuses the inode of the file that it replaces.
///
/// Some file systems do not store the creation time. File handles then take its place, but they may
/// all change on each mount, as may inode numbers. `IDENTITY` therefore counts as replaced only if
/// its ctime differs too. A copy always has a new ctime, but so does the original after `chown`.
fn are_different_files(stored: &Value, current: &Value) -> bool {
    let is_known = |field: &str| !stored[field].is_null() && !current[field].is_null();
    let differs = |field: &str| is_known(field) && stored[field] != current[field];
    if is_known("created_ns") {
        return ["created_ns", "origin_created_ns", "wal_created_ns"].into_iter().any(differs);
    }
    if differs("inode") || differs("handle") {
        return differs("changed_ns");
    }
    differs("origin_handle") || differs("wal_handle")
}

/// Whether the directory's file system can tell a restored file from the one that it replaced.
pub(super) fn can_detect_copies(data_dir: &Path) -> bool {
    created_ns(data_dir).is_some() || file_handle(data_dir).is_some()
}

/// The entry that the last [`record`] has named as committed.
pub fn committed(data_dir: &Path) -> Option<LogId> {
    let stored: Value = serde_json::from_slice(&fs::read(data_dir.join(FILE)).ok()?).ok()?;
    Some(LogId::new(Term(stored["commit_term"].as_u64()?), Index(stored["commit"].as_u64()?)))
}

/// Records that a node is using this directory, or has just stopped using it.
pub fn record(data_dir: &Path, committed: LogId) -> io::Result<()> {
    let next = data_dir.join(NEXT_FILE);
    let write = || {
        let mut file = fs::File::options()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(FILE_MODE)
            .open(&next)?;
        let mut content = fingerprint(data_dir, &next)?;
        content["commit"] = committed.index.0.into();
        content["commit_term"] = committed.term.0.into();
        writeln!(file, "{content}")?;
        file.sync_data()?;
        fs::rename(&next, data_dir.join(FILE))
    };
    write().inspect_err(|_| drop(fs::remove_file(&next)))
}

/// Removes the fingerprint before a node replaces the `IDENTITY` of an unused directory.
pub(super) fn remove(data_dir: &Path) -> io::Result<()> {
    fs::remove_file(data_dir.join(FILE))
}

/// `origin` is the file that holds the fingerprint, or is about to.
fn fingerprint(data_dir: &Path, origin: &Path) -> io::Result<Value> {
    let path = data_dir.join("IDENTITY");
    let identity = fs::metadata(&path)?;
    let changed_ns = format!("{}{:09}", identity.ctime(), identity.ctime_nsec());
    let mut fingerprint = json!({ "inode": identity.ino(), "changed_ns": changed_ns });
    for (prefix, path) in [("", &*path), ("origin_", origin), ("wal_", &data_dir.join("wal"))] {
        match created_ns(path) {
            Some(created) => fingerprint[format!("{prefix}created_ns")] = created.into(),
            None => fingerprint[format!("{prefix}handle")] = file_handle(path).into(),
        }
    }
    Ok(fingerprint)
}

fn created_ns(path: &Path) -> Option<String> {
    let created = fs::metadata(path).and_then(|metadata| metadata.created()).ok()?;
    Some(created.duration_since(UNIX_EPOCH).ok()?.as_nanos().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_detects_a_copy() {
        let file = |inode: u64, created: Option<&str>, changed: Option<&str>| json!({ "inode": inode, "created_ns": created, "changed_ns": changed });
        let old = Some("100");
        let new = Some("200");
        for (stored, current, is_copy) in [
            (file(7, old, old), file(7, old, old), false),
            // The restored file has the inode of the file that it replaces.
            (file(7, old, old), file(7, new, new), true),
            (file(7, old, old), file(8, new, new), true),
            // The file system was checked or remounted, or the file has a new owner.
            (file(7, old, old), file(8, old, new), false),
            // There is no creation time.
            (file(7, None, old), file(8, None, new), true),
            (file(7, None, old), file(8, None, old), false),
            (file(7, None, old), file(7, None, new), false),
            // Only one of the two kernels reports the creation time.
            (file(7, None, old), file(7, old, old), false),
            // An older version wrote the fingerprint.
            (file(7, None, None), file(8, None, new), false),
        ] {
            assert_eq!(are_different_files(&stored, &current), is_copy, "{stored} {current}");
        }
    }

    #[test]
    fn handles_replace_missing_creation_times() {
        let files = |[identity, origin, wal]: [u8; 3], changed: &str| {
            json!({
                "inode": 7,
                "changed_ns": changed,
                "handle": [identity],
                "origin_handle": [origin],
                "wal_handle": [wal],
            })
        };
        let stored = files([1, 2, 3], "100");
        for (what, current, is_copy) in [
            ("a new owner", files([1, 2, 3], "200"), false),
            ("a mount changed all handles", files([4, 5, 6], "100"), false),
            ("the restored files reuse the inodes", files([4, 5, 6], "200"), true),
            ("a restore over the files", files([1, 5, 3], "200"), true),
            ("a restore of the WAL", files([1, 2, 6], "100"), true),
        ] {
            assert_eq!(are_different_files(&stored, &current), is_copy, "{what}");
        }
    }
}
