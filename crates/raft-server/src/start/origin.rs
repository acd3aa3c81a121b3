//! Detects a copied data directory at startup.
//!
//! `ORIGIN` holds a fingerprint of the `IDENTITY` file, which a member replaces only to repair it.
//! A copied directory has the same fingerprint, but its `IDENTITY` is a different file. Moving a
//! directory within its file system preserves its files. Copies of a whole file system cannot be
//! detected, nor can copies of a directory that only older versions have used.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::time::UNIX_EPOCH;

use serde_json::{Value, json};

use crate::process::private_files::FILE_MODE;

const FILE: &str = "ORIGIN";

/// Returns the path of the original if this directory is a copy that no node has used yet.
pub(super) fn copied_from(data_dir: &Path) -> Option<String> {
    let stored: Value = serde_json::from_slice(&fs::read(data_dir.join(FILE)).ok()?).ok()?;
    let current = fingerprint(data_dir).ok()?;
    if !is_different_file(&stored, &current) {
        return None;
    }
    Some(stored["data_dir"].as_str().unwrap_or_default().to_owned())
}

/// Whether two fingerprints belong to different files. The creation time alone decides, because a
/// restored file often reuses the inode of the file that it replaces.
///
/// Some file systems do not store the creation time, and some of those renumber inodes on each
/// mount. Without a creation time, both the inode and the ctime must therefore differ. A copy
/// always has a new ctime, but so does the original after `chown`.
fn is_different_file(stored: &Value, current: &Value) -> bool {
    let is_known = |field: &str| !stored[field].is_null() && !current[field].is_null();
    let differs = |field: &str| is_known(field) && stored[field] != current[field];
    if is_known("created_ns") {
        return differs("created_ns");
    }
    differs("inode") && differs("changed_ns")
}

/// Records that a node is using this directory.
pub(super) fn record(data_dir: &Path) -> io::Result<()> {
    let path = data_dir.join(FILE);
    let current = format!("{}\n", fingerprint(data_dir)?);
    if fs::read(&path).is_ok_and(|stored| stored == current.as_bytes()) {
        return Ok(());
    }
    let file =
        fs::File::options().write(true).create(true).truncate(true).mode(FILE_MODE).open(path);
    file?.write_all(current.as_bytes())
}

/// Removes the fingerprint before a node replaces the `IDENTITY` of an unused directory.
pub(super) fn remove(data_dir: &Path) -> io::Result<()> {
    fs::remove_file(data_dir.join(FILE))
}

fn fingerprint(data_dir: &Path) -> io::Result<Value> {
    let identity = fs::metadata(data_dir.join("IDENTITY"))?;
    let created = identity.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let created_ns = created.map(|time| time.as_nanos().to_string());
    let changed_ns = format!("{}{:09}", identity.ctime(), identity.ctime_nsec());
    Ok(json!({
        "data_dir": data_dir,
        "inode": identity.ino(),
        "created_ns": created_ns,
        "changed_ns": changed_ns,
    }))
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
            assert_eq!(is_different_file(&stored, &current), is_copy, "{stored} {current}");
        }
    }
}
