//! Guards against creating a second, empty store in a data directory.

use std::fs::File;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, absolute};

use raft_console::exit::Failure;

/// The node's subdirectory in etcd's data directory.
pub(super) const NODE_DIR: &str = "raft";

/// The directory in which etcd keeps its data.
pub(super) const ETCD_DIR: &str = "member";

/// Creates a symlink in place of etcd's directory, so that etcd cannot start in `dir`. The link is
/// dangling because older versions reject a file or directory with this name.
pub fn keep_etcd_out(dir: &Path) -> io::Result<()> {
    let link = dir.join(ETCD_DIR);
    if link.symlink_metadata().is_ok() {
        return Ok(());
    }
    symlink("raft-server-keeps-its-data-in-raft", link)?;
    File::open(dir)?.sync_all()
}

/// Rejects a data directory whose existing data the member would not serve.
pub(super) fn reject_other_stores(dir: &Path) -> Result<(), Failure> {
    let node_dir = dir.join(NODE_DIR);
    let etcd_dir = dir.join(ETCD_DIR);
    let dir_display = dir.display();
    let has_node = is_node_dir(&node_dir);
    // Check for `IDENTITY` rather than `has_node`. After an interrupted restore, etcd's directory
    // holds the only copy of the data, so the hint must not suggest moving it aside.
    if etcd_dir.is_dir() && node_dir.join("IDENTITY").exists() {
        let node_dir = node_dir.display();
        let etcd_dir = etcd_dir.display();
        return Err(Failure::usage(format!(
            "{dir_display} contains two stores: raft-server's in {node_dir}, and etcd's in \
             {etcd_dir}"
        ))
        .hint(format!(
            "etcd was started there without the data in {node_dir}. To continue with that data, \
             move {etcd_dir} aside"
        )));
    }
    if etcd_dir.is_dir() {
        let error = format!("{dir_display} contains etcd data, which raft-server cannot read");
        return Err(Failure::usage(error).hint(
            "use another --data-dir, and import the data there: see docs/guides/replace-etcd.md",
        ));
    }

    let dir = dir.canonicalize().or_else(|_| absolute(dir)).unwrap_or_default();
    // Reject a new store inside another node's directory. An existing store is accepted there,
    // because an older version may have created it and it may now hold data.
    let outer = dir.ancestors().take(2).find(|dir| !has_node && is_node_dir(dir));
    let Some(node) = outer else { return Ok(()) };
    let hint = match node.parent() {
        Some(parent) if node.ends_with(NODE_DIR) => {
            format!("use --data-dir {}", shell_words::quote(&parent.to_string_lossy()))
        }
        _ => format!(
            "start that node with its cluster file, or move it to DIR/{NODE_DIR} and use --data-dir DIR"
        ),
    };
    let error = format!(
        "--data-dir {dir_display} would create an empty store inside a node's data directory: {}",
        node.display()
    );
    Err(Failure::usage(error).hint(hint))
}

/// Whether this directory holds a node's data, or will once a restore completes.
pub(super) fn is_node_dir(dir: &Path) -> bool {
    ["IDENTITY", "recovery-unfinished"].iter().any(|name| dir.join(name).exists())
}
