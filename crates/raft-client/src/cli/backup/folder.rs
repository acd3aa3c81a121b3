//! Naming and retention in a backup directory.
//!
//! A file name consists of the cluster name, a prefix of the cluster ID, and a timestamp:
//! `prod-7f4074b4-20260101T000000Z.backup`. In this module, `cluster` means the first two together.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::unfinished::UnfinishedFile;

const SUFFIX: &str = ".backup";

/// The start of the snapshot header (see docs/dev/storage-formats.md): 8 magic bytes, the format
/// version, the header length, and an 8-byte hash of the cluster name.
const HEADER_BYTES: usize = 24;

/// The name of a backup in progress. It is fixed, so only one backup per cluster can be written to
/// a directory at a time.
pub(super) fn unfinished_name(cluster: &str) -> String {
    format!("{}{SUFFIX}", sanitized(cluster))
}

/// Renames a complete backup to its final name in `dir`.
pub(super) fn publish(file: UnfinishedFile, dir: &Path, cluster: &str) -> io::Result<PathBuf> {
    let mut timestamp = SystemTime::now();
    loop {
        let path = dir.join(name(cluster, timestamp));
        if path.symlink_metadata().is_err() {
            return file.publish(&path).map(|()| path);
        }
        // Another backup was made in the same second.
        timestamp += Duration::from_secs(1);
    }
}

/// Deletes all but the `keep` newest backups in the directory of `newest` and returns the deleted
/// paths. Only files whose name and header match this cluster are considered.
pub(super) fn delete_old(newest: &Path, cluster: &str, keep: u64) -> io::Result<Vec<PathBuf>> {
    let mut others = beside(newest, cluster)?;
    let excess = others.len().saturating_sub(usize::try_from(keep - 1).unwrap_or(usize::MAX));
    others.truncate(excess);
    others.iter().try_for_each(fs::remove_file)?;
    Ok(others)
}

/// All of this cluster's backups in `dir` except the newest, oldest first.
pub(super) fn superseded(dir: &Path, cluster: &str) -> io::Result<Vec<PathBuf>> {
    named_as_backups(dir, cluster)?.last().map_or(Ok(Vec::new()), |newest| beside(newest, cluster))
}

/// The other backups of this cluster in the directory of `backup`, oldest first.
fn beside(backup: &Path, cluster: &str) -> io::Result<Vec<PathBuf>> {
    let header = read_header(backup)?;
    let mut others = named_as_backups(backup.parent().unwrap_or(Path::new(".")), cluster)?;
    others.retain(|path| path != backup && read_header(path).is_ok_and(|other| other == header));
    Ok(others)
}

fn named_as_backups(dir: &Path, cluster: &str) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(|name| is_backup_name(name, cluster))
            && entry.file_type()?.is_file()
        {
            paths.push(entry.path());
        }
    }
    // The names sort by timestamp.
    paths.sort_unstable();
    Ok(paths)
}

fn name(cluster: &str, timestamp: SystemTime) -> String {
    let time = humantime::format_rfc3339_seconds(timestamp).to_string().replace(['-', ':'], "");
    format!("{}-{time}{SUFFIX}", sanitized(cluster))
}

/// Whether [`name`] could have generated this name for the cluster.
fn is_backup_name(name: &str, cluster: &str) -> bool {
    let time = name.strip_prefix(&sanitized(cluster)).and_then(|rest| rest.strip_prefix('-'));
    let Some(time) = time.and_then(|rest| rest.strip_suffix(SUFFIX)) else { return false };
    // The timestamp format is `20260101T000000Z`.
    let matches_format = |(index, ch): (usize, char)| match index {
        8 => ch == 'T',
        15 => ch == 'Z',
        _ => ch.is_ascii_digit(),
    };
    time.len() == 16 && time.chars().enumerate().all(matches_format)
}

/// The cluster name, restricted to characters that are safe in file names.
fn sanitized(cluster: &str) -> String {
    let is_safe = |ch: char| ch.is_alphanumeric() || ['-', '_'].contains(&ch);
    cluster.chars().map(|ch| if is_safe(ch) { ch } else { '_' }).collect()
}

/// Reads the header fields shared by all backups of a cluster.
fn read_header(path: &Path) -> io::Result<[[u8; 8]; 2]> {
    let mut header = [0; HEADER_BYTES];
    File::open(path)?.read_exact(&mut header)?;
    let field = |offset: usize| std::array::from_fn(|index| header[offset + index]);
    Ok([field(0), field(HEADER_BYTES - 8)])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only backups of the same cluster are deleted, the oldest first.
    #[test]
    fn old_backups_are_deleted_and_nothing_else() {
        let dir = tempfile::tempdir().unwrap();
        let backup_of = |cluster: &str| format!("RAFTSNP\n\x02\0\0\0size{cluster:8} and so on");
        let ours = backup_of("prod");
        let other = backup_of("test");
        let files = [
            ("prod-20260101T000000Z.backup", &ours),
            ("prod-20260102T000000Z.backup", &ours),
            ("prod-20260103T000000Z.backup", &ours),
            ("prod-20260104T000000Z.backup", &ours),
            ("prod-20250101T000000Z.backup", &other),
            ("prod-20250102T000000Z.backup", &"my notes".to_owned()),
            ("prod-2-20250101T000000Z.backup", &ours),
            ("prod-20250101T000000Z.backup.old", &ours),
            ("prod-before-the-move.backup", &ours),
        ];
        for (name, content) in files {
            fs::write(dir.path().join(name), content).unwrap();
        }
        let newest = dir.path().join(files[2].0);
        let deleted = delete_old(&newest, "prod", 2).unwrap();
        assert_eq!(deleted, [files[0].0, files[1].0].map(|name| dir.path().join(name)));
        for (number, (name, _)) in files.iter().enumerate() {
            assert_eq!(dir.path().join(name).exists(), number >= 2, "{name}");
        }
        assert_eq!(delete_old(&newest, "prod", 7).unwrap(), [] as [PathBuf; 0]);
    }

    #[test]
    fn backup_names_are_recognised() {
        let at = SystemTime::UNIX_EPOCH + Duration::from_hours(490_896);
        assert_eq!(name("prod", at), "prod-20260101T000000Z.backup");
        assert_eq!(name("a/b c", at), "a_b_c-20260101T000000Z.backup");
        assert!(is_backup_name(&name("a/b c", at), "a/b c"));
    }
}
