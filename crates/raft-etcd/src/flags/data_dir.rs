//! Keeps a second, empty store out of a data directory.

use std::fs::File;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, absolute};

use raft_console::exit::Failure;

/// The directory of the node inside etcd's data directory.
pub(super) const NODE_DIR: &str = "raft";

/// The directory in which etcd keeps its data.
pub(super) const ETCD_DIR: &str = "member";

/// Puts a symlink in the place of etcd's directory, so that etcd cannot start in `dir`. The link
/// dangles, because older versions of this program refuse a file or a directory with this name.
pub fn keep_etcd_out(dir: &Path) -> io::Result<()> {
    let link = dir.join(ETCD_DIR);
    if link.symlink_metadata().is_ok() {
        return Ok(());
    }
    symlink("raft-server-keeps-its-data-in-raft", link)?;
    File::open(dir)?.sync_all()
}

/// Refuses a data directory in which the member would not serve the data that is there.
pub(super) fn refuse_other_stores(dir: &Path) -> Result<(), Failure> {
    let own = dir.join(NODE_DIR);
    let of_etcd = dir.join(ETCD_DIR);
    let shown = dir.display();
    let has_node = is_of_node(&own);
    // After an unfinished restoration, etcd's directory has the only copy.
    if of_etcd.is_dir() && own.join("IDENTITY").exists() {
        let own = own.display();
        let of_etcd = of_etcd.display();
        return Err(Failure::usage(format!(
            "{shown} contains two stores: that of this program in {own}, and that of etcd in {of_etcd}"
        ))
        .hint(format!(
            "etcd has started there without the data in {own}. To continue with that data, move \
             {of_etcd} away"
        )));
    }
    if of_etcd.is_dir() {
        let error = format!("{shown} contains data of etcd, which this program cannot read");
        return Err(Failure::usage(error).hint(format!(
            "move the data into another --data-dir with `etcdctl snapshot save` and `raft-server restore`. \
             Without a running etcd, restore {}/snap/db: see docs/reference/etcd.md#snapshots",
            of_etcd.display()
        )));
    }

    let dir = dir.canonicalize().or_else(|_| absolute(dir)).unwrap_or_default();
    // Refuse a new store inside the directory of another node. An existing store is accepted there,
    // because an older program may have created it, and it may have data by now.
    let outer = dir.ancestors().take(2).find(|dir| !has_node && is_of_node(dir));
    let Some(node) = outer else { return Ok(()) };
    let hint = match node.parent() {
        Some(parent) if node.ends_with(NODE_DIR) => format!("use --data-dir {}", parent.display()),
        _ => format!(
            "start that node with its cluster file, or move it to DIR/{NODE_DIR} and use --data-dir DIR"
        ),
    };
    let error = format!(
        "--data-dir {shown} would create an empty store inside the directory of a node: {}",
        node.display()
    );
    Err(Failure::usage(error).hint(hint))
}

/// Whether a node has its data in this directory, or will have it after a restoration.
pub(super) fn is_of_node(dir: &Path) -> bool {
    ["IDENTITY", "recovery-unfinished"].iter().any(|name| dir.join(name).exists())
}
