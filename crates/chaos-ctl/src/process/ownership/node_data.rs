//! Proves that a data directory belongs to a cluster, and that no node is using it.

use std::fs;
use std::path::Path;

use chaos_files::foreign;
use raft_config::discovery::MADE;

use super::{
    Entry, MADE_BY_RUN, Obstacle, OwnedFiles, Removal, entries, has_header, is_claimed, is_node,
    not_ours,
};
use crate::exit::Failure;
use crate::process::usage::ProcessTable;

const IDENTITY: &str = "IDENTITY";

/// The other files with fixed names in the data directory of `raft-server`. See
/// `docs/dev/storage-formats.md`.
const FILES: [&str; 10] = [
    "AHEAD",
    "CLAIMED",
    "IDENTITY.next",
    "LAST_BACKUP",
    "LOCK",
    "ORIGIN",
    "PEERS",
    "QUARANTINED",
    "incoming.part",
    "incoming.pieces",
];

/// Its subdirectories.
const DIRS: [&str; 3] = ["recovery-unfinished", "snapshots", "wal"];

impl OwnedFiles {
    /// The content of a node's data directory, if the node belongs to the cluster with this name.
    /// The directory itself is not included, because it may be a mount point or a link.
    pub(crate) fn of_node(dir: &Path, cluster: &str) -> Result<Self, Obstacle> {
        let mut owned = Self::default();
        if may_hold_any_data(dir) {
            // This process must not open `LOCK`, because `any_data` looks for open files.
            owned.hold(dir)?;
            owned.removals = any_data(dir)?;
        } else {
            owned.hold_data_dir(dir)?;
            owned.removals = data(dir, cluster)?;
        }
        Ok(owned)
    }

    /// Fails if a node of the run in `dir` is running, for example because it was started by hand.
    pub(crate) fn check_nodes_are_stopped(dir: &Path) -> Result<(), Failure> {
        for node in entries(dir)?.iter().filter(|entry| is_node(&entry.name)) {
            Self::of_node(&node.path, "")?;
        }
        Ok(())
    }
}

/// Whether a run, or `up` for a third-party system, created this directory for one of its nodes.
fn may_hold_any_data(dir: &Path) -> bool {
    let name = dir.file_name().and_then(|name| name.to_str());
    let is_foreign = |run: &Path| has_header(run, MADE) && run.join(foreign::FILE_NAME).is_file();
    let is_generated = |run| is_claimed(run) && (has_header(run, MADE_BY_RUN) || is_foreign(run));
    name.is_some_and(is_node) && dir.parent().is_some_and(is_generated)
}

/// Everything in the directory of a run's node. The system under test may write any files.
fn any_data(dir: &Path) -> Result<Vec<Removal>, Obstacle> {
    if dir.is_symlink() {
        return Err(not_ours(dir).hint("remove the link, or use another directory").into());
    }
    let content = entries(dir)?;
    // A third-party system does not take our lock.
    if !content.is_empty() && ProcessTable::read().has_writer_in(dir) {
        return Err(Obstacle::InUse(dir.to_owned()));
    }
    let removal = |Entry { path, kind, .. }| {
        if kind.is_dir() { Removal::Tree(path) } else { Removal::File(path) }
    };
    Ok(content.into_iter().map(removal).collect())
}

/// The files of a `raft-server` in this cluster. Fails if the directory contains anything else,
/// because a node would not start there without its data.
fn data(dir: &Path, cluster: &str) -> Result<Vec<Removal>, Failure> {
    let rejected = |reason: String| {
        Failure::usage(format!("refusing to wipe {}: {reason}", dir.display()))
            .hint("check storage.dir in the cluster file, or empty the directory yourself")
    };
    let mut content = descendants(dir)?;
    let name_of = |entry: &Entry| entry.path.strip_prefix(dir).unwrap_or(&entry.path).to_owned();
    if let Some(entry) = content.iter().find(|entry| !is_node_file(entry)) {
        let name = name_of(entry);
        return Err(rejected(format!("it contains {}, which no node created", name.display())));
    }

    let identity = dir.join(IDENTITY);
    if identity.exists() {
        match fs::read(&identity).ok().as_deref().and_then(cluster_name) {
            Some(name) if name == cluster => (),
            Some(name) => {
                return Err(rejected(format!("it belongs to cluster {}", name.escape_debug())));
            }
            None => return Err(rejected(format!("its {IDENTITY} is unreadable"))),
        }
    } else if let Some(entry) = content.iter().find(|entry| !precedes_identity(entry)) {
        let name = name_of(entry);
        return Err(rejected(format!("it contains {}, but no {IDENTITY}", name.display())));
    }

    // The identity proves that the other files are ours, so it goes last.
    content.sort_by_key(|entry| entry.path == identity);
    let removal = |Entry { path, kind, .. }| {
        if kind.is_dir() { Removal::EmptyDir(path) } else { Removal::File(path) }
    };
    Ok(content.into_iter().map(removal).collect())
}

/// The entries of a data directory and of its known subdirectories, each directory after its
/// content. Any of these directories may be a mount point. Files that the node has set aside are
/// left out: only an operator deletes them, and a node starts beside them.
fn descendants(dir: &Path) -> Result<Vec<Entry>, Failure> {
    let mut found = Vec::new();
    let is_kept = |entry: &Entry| entry.name == "lost+found" || is_set_aside(&entry.name);
    for entry in entries(dir)?.into_iter().filter(|entry| !is_kept(entry)) {
        if entry.kind.is_dir() && is_node_file(&entry) {
            found.extend(descendants(&entry.path)?);
        }
        found.push(entry);
    }
    Ok(found)
}

/// Whether a node has set the files in its data directory aside.
pub(crate) fn has_set_aside(dir: &Path) -> bool {
    entries(dir).is_ok_and(|entries| entries.iter().any(|entry| is_set_aside(&entry.name)))
}

fn is_set_aside(name: &str) -> bool {
    name.rsplit_once(".set-aside-").is_some_and(|(_, number)| number.parse::<u32>().is_ok())
}

fn is_node_file(entry: &Entry) -> bool {
    let name = entry.name.as_str();
    if entry.kind.is_dir() {
        return DIRS.contains(&name);
    }
    let is_numbered = |stem: &str| stem.split('-').all(|number| number.parse::<u64>().is_ok());
    let is_known = match name.rsplit_once('.') {
        Some((stem, "log" | "snap")) => is_numbered(stem),
        Some((_, "tmp")) => true,
        _ => {
            name == IDENTITY
                || FILES.contains(&name)
                || name.strip_prefix("setting-aside-").is_some_and(is_numbered)
        }
    };
    entry.kind.is_file() && is_known
}

/// Whether a node may create this entry before it has an identity.
fn precedes_identity(entry: &Entry) -> bool {
    // A simulated disk keeps a file as `unnamed-N.tmp` until its directory is synced.
    let is_unfinished =
        |stem: &str| stem == IDENTITY || stem.starts_with("spare-") || stem.starts_with("unnamed-");
    entry.kind.is_dir()
        || entry.name == "LOCK"
        || entry.name.strip_suffix(".tmp").is_some_and(is_unfinished)
}

/// The cluster name in an `IDENTITY` file.
fn cluster_name(identity: &[u8]) -> Option<&str> {
    // The version, the hash of the name, the node ID and the incarnation.
    const SKIPPED_BYTES: usize = 4 + 8 + 8 + 8;
    let rest = identity.strip_prefix(b"RAFTID\r\n")?.get(SKIPPED_BYTES..)?;
    let (length, rest) = rest.split_first_chunk()?;
    let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
    str::from_utf8(rest.get(..length)?).ok()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_wipe_keeps_the_files_that_a_node_has_set_aside() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        let kept = ["IDENTITY.set-aside-1", "wal/0000000000000001.log.set-aside-1"];
        let wiped = ["QUARANTINED", "setting-aside-2", "wal/0000000000000001.log"];
        fs::create_dir(path("wal")).unwrap();
        for name in kept.iter().chain(&wiped) {
            fs::write(path(name), "").unwrap();
        }
        let identity = [&b"RAFTID\r\n"[..], &[0; 28], &4_u32.to_le_bytes(), b"test"].concat();
        fs::write(path(IDENTITY), identity).unwrap();

        // The second wipe finds no identity.
        for _ in 0..2 {
            OwnedFiles::of_node(dir.path(), "test").unwrap().remove().unwrap();
            assert!(kept.iter().all(|name| path(name).exists()));
            assert!(!wiped.iter().any(|name| path(name).exists()));
        }
    }

    /// On NFS, a node on another machine appears to lock only the file.
    #[test]
    fn a_locked_lock_file_prevents_a_wipe() {
        let dir = tempfile::tempdir().unwrap();
        let file = fs::File::create(dir.path().join("LOCK")).unwrap();
        file.try_lock().unwrap();
        assert_matches!(OwnedFiles::of_node(dir.path(), "test"), Err(Obstacle::InUse(_)));
        file.unlock().unwrap();
        assert!(OwnedFiles::of_node(dir.path(), "test").is_ok_and(|files| !files.is_empty()));
    }
}
