//! Keeps a backup from taking the disk space that a node on the same file system needs. Otherwise
//! the node's quota would fall below its data, and the cluster would reject writes.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use raft_console::exit::ProgramExit;
use raft_console::file_system;
use raft_console::numbers::binary_size;
use raft_sdk::Client;
use raft_sdk::internal::health::names;
use rustix::fs::statvfs;

use super::super::{Failure, print_stderr};

/// The nodes whose snapshots share a file system with the backup's directory.
pub(super) struct SharedDisk<'a> {
    dir: &'a Path,
    nodes: Vec<u64>,
    /// The free space that they need together.
    reserve: u64,
    /// The free space at that time. The snapshot that a node takes for the backup changes both.
    free: u64,
}

impl<'a> SharedDisk<'a> {
    /// Asks the nodes. `None` if none of those that respond uses the directory's file system.
    pub(super) async fn find(client: &Client, dir: &'a Path) -> Option<Self> {
        let id = file_system::id(dir)?.get();
        let nodes = client.status_all().await;
        let reserves = nodes.iter().map(async |node| {
            let node_id = node.status.as_ref().ok()?.node_id;
            Some((node_id, client.disk_reserve(&node.addr, id).await.ok()??))
        });
        // Several addresses may lead to one node.
        let reserves: BTreeMap<_, _> = join_all(reserves).await.into_iter().flatten().collect();
        // Some virtual file systems report no size.
        let space = statvfs(dir).ok().filter(|space| space.f_blocks != 0)?;
        (!reserves.is_empty()).then(|| Self {
            dir,
            reserve: reserves.values().sum(),
            nodes: reserves.into_keys().collect(),
            free: space.f_bavail.saturating_mul(space.f_frsize),
        })
    }

    /// Deletes as many of the `expendable` files as a backup of this size requires, in order, and
    /// returns them. Deletes nothing if all of them would not be enough.
    pub(super) fn make_room(
        &mut self,
        bytes: u64,
        mut expendable: Vec<PathBuf>,
    ) -> Result<Vec<PathBuf>, Failure> {
        let needed = self.reserve.saturating_add(bytes);
        expendable.retain(|path| {
            let is_short = self.free < needed;
            if is_short {
                self.free += path.metadata().map_or(0, |file| file.len());
            }
            is_short
        });

        let dir = self.dir.display();
        let nodes = names(&self.nodes);
        if self.free < needed {
            let message = format!(
                "{dir} is on the disk of {nodes}, and lacks {} for this backup. The cluster would \
                 reject writes, so no backup was created",
                binary_size(needed - self.free)
            );
            let hint = "free some space, or use another disk. With --keep, older backups make room";
            return Err(Failure::new(ProgramExit::Refused, message, Some(hint)));
        }
        for path in &expendable {
            fs::remove_file(path).map_err(|error| {
                Failure::internal(format!("could not delete {}: {error}", path.display()))
            })?;
            let path = path.display();
            print_stderr(&format!("warning: deleted {path} to leave disk space for {nodes}"));
        }
        Ok(expendable)
    }
}
