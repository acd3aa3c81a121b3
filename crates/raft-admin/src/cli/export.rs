//! `raft-server export`: writes a stopped node's data as an etcd snapshot.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf, absolute};
use std::process::ExitCode;
use std::sync::Arc;

use raft_console::numbers::counted;
use raft_etcd::snapshot::write_snapshot;
use raft_kv::Store;
use raft_replica::{Disk, KvStore, ReadOnlyDisk};

use super::etcd::nested_node_dir;
use super::{Failure, emit};
use crate::server::Server;

/// Write a stopped node's data as an etcd snapshot
///
/// Unlike `etcdctl snapshot save`, this cannot miss a later write. Stop all nodes, and run
/// `raft-server inspect` on each. The node whose last entry has the highest term, and among these
/// the highest index, has every acknowledged write. The data directory is not modified.
///
/// Exit codes: 0 the snapshot was written, 2 it was not.
#[derive(Debug, clap::Args)]
pub(super) struct Export {
    /// The node's data directory
    data_dir: PathBuf,

    /// The new file, for `etcdutl snapshot restore`
    file: PathBuf,
}

impl Export {
    pub(super) fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        let file = self.file.display();
        if self.file.symlink_metadata().is_ok() {
            return Err(Failure::usage(format!("{file} already exists")));
        }
        let dir = nested_node_dir(&self.data_dir).unwrap_or(self.data_dir);
        if ReadOnlyDisk::user(&dir).map_err(Failure::usage)?.is_some() {
            return Err(Failure::usage(format!("a node is running in {}", dir.display()))
                .hint("stop all nodes first"));
        }
        let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
        let (machine, last) = server.read_final_state(&disk, &dir).map_err(|error| {
            Failure::usage(error).hint("`raft-server inspect DATA_DIR` shows the contents")
        })?;
        let machine: &KvStore = machine.downcast_ref().expect("only the store has this command");
        let store = machine.store();
        store.check_upgraded().map_err(Failure::usage)?;
        write(store, &self.file)
            .map_err(|error| Failure::usage(format!("could not write {file}: {error}")))?;
        emit(&format!(
            "{file} has the {} and {} of revision {}, up to entry {last}.\n\
             It has every acknowledged write unless another node has a later last entry.\n",
            counted(store.len(), "key"),
            counted(store.lease_count(), "lease"),
            store.revision(),
        ))?;
        Ok(ExitCode::SUCCESS)
    }
}

/// Creates the file atomically and durably. Only its owner can read it.
fn write(store: &Store, path: &Path) -> io::Result<()> {
    let path = absolute(path)?;
    let dir = path.parent().unwrap_or(&path);
    // The name explains the file if a signal leaves it behind.
    let prefix = path.with_added_extension("part-");
    let prefix = prefix.file_name().unwrap_or_default();
    let mut file = tempfile::NamedTempFile::with_prefix_in(prefix, dir)?;
    write_snapshot(store, file.as_file_mut())?;
    file.as_file().sync_all()?;
    file.persist_noclobber(&path)?;
    File::open(dir)?.sync_all()
}
