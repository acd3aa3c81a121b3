//! Proves that a data directory belongs to a cluster, and that no node is using it.

use std::fs;
use std::path::Path;

use super::{
    Entry, MADE_BY_RUN, Obstacle, OwnedFiles, Removal, entries, has_header, is_claimed, is_node,
    not_ours,
};
use crate::exit::Failure;
use crate::process::usage::ProcessTable;

const IDENTITY: &str = "IDENTITY";

/// The other files with fixed names in the data directory of `raft-server`. See
/// `docs/dev/storage-formats.md`.
const FILES: [&str; 6] = ["CLAIMED", "LOCK", "ORIGIN", "PEERS", "incoming.part", "incoming.pieces"];

/// Its subdirectories.
const DIRS: [&str; 3] = ["recovery-unfinished", "snapshots", "wal"];

impl OwnedFiles {
    /// The content of a node's data directory, if the node belongs to the cluster with this name.
    /// The directory itself is not included, because it may be a mount point or a link.
    pub(crate) fn of_node(dir: &Path, cluster: &str) -> Result<Self, Obstacle> {
        let mut owned = Self::default();
        // A running `raft-server` holds this lock.
        owned.hold(dir)?;
        owned.removals = if is_node_of_a_run(dir) { any_data(dir)? } else { data(dir, cluster)? };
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

/// Whether a run created this directory for one of its nodes.
fn is_node_of_a_run(dir: &Path) -> bool {
    let name = dir.file_name().and_then(|name| name.to_str());
    name.is_some_and(is_node)
        && dir.parent().is_some_and(|run| is_claimed(run) && has_header(run, MADE_BY_RUN))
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
/// content. Any of these directories may be a mount point.
fn descendants(dir: &Path) -> Result<Vec<Entry>, Failure> {
    let mut found = Vec::new();
    for entry in entries(dir)?.into_iter().filter(|entry| entry.name != "lost+found") {
        if entry.kind.is_dir() && is_node_file(&entry) {
            found.extend(descendants(&entry.path)?);
        }
        found.push(entry);
    }
    Ok(found)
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
        _ => name == IDENTITY || FILES.contains(&name),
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
