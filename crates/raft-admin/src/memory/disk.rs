//! Measures the disk space of a node.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raft_config::{ClusterSpec, NodeConfig};
use raft_console::file_system;
use raft_core::NodeId;
use raft_replica::disk::list_current;
use raft_replica::set_aside::delete_corrupt;
use raft_replica::{DiskBudget, DiskShare, RealDisk};
use rustix::fs::statvfs;

use super::allowance::neighbours;

/// With less available space, the disk counts as full. Smaller shares would not fit a batch of
/// entries, and would only keep the node from using the segments that it has preallocated.
const AVAILABLE_MIN: DiskBudget = DiskBudget(16 << 20);

/// A change of the available space by less than 1/16 is ignored.
const HYSTERESIS_DIVISOR: u64 = 16;

/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;

/// The subdirectories of a data directory. Either may be a mount point.
const SNAPSHOTS: &str = "snapshots";
const WAL: &str = "wal";

/// The file systems of a data directory, which need not exist yet.
#[derive(Clone, Debug, Default)]
pub struct NodeDisk {
    data_dir: PathBuf,
    /// The directories of the other nodes on this machine. Those on the same file system all get
    /// equal shares.
    others: Vec<PathBuf>,
}

/// The file system of one subdirectory. The sizes are totals for all nodes that share it.
struct Space {
    nodes: u64,
    size: u64,
    free: u64,
    /// The space that the nodes' files in this subdirectory take.
    used: u64,
}

/// Smooths the measurements of a disk, so that the quota and its alarm do not flap.
#[derive(Clone, Copy, Debug)]
pub struct SmoothedShare {
    share: DiskShare,
    last: DiskShare,
}

impl NodeDisk {
    pub fn new(config: &ClusterSpec, node: &NodeConfig) -> Self {
        // With etcd's flags, the other members' directories are unknown, and default to this one.
        let dirs = neighbours(config, node).map(|other| other.data_dir.clone());
        let others = dirs.filter(|dir| *dir != node.data_dir).collect();
        Self { data_dir: node.data_dir.clone(), others }
    }

    /// The node's share of its file systems.
    pub fn measure(&self) -> DiskShare {
        let snapshots = self.space(SNAPSHOTS);
        let wal = self.space(WAL);
        if self.has_separate_wal() {
            let [snapshots, wal] =
                [snapshots, wal].map(|space| space.map_or_default(Space::separate));
            return DiskShare { wal: wal.available, ..snapshots };
        }
        let Some((snapshots, wal)) = snapshots.zip(wal) else { return DiskShare::UNLIMITED };
        let available = DiskBudget::available(snapshots.free, snapshots.used, wal.used);
        snapshots.share(available.0)
    }

    /// The [ID](file_system::id) of the snapshots' file system, or 0.
    pub fn id(&self) -> u64 {
        file_system::id(&self.data_dir.join(SNAPSHOTS)).map_or(0, u64::from)
    }

    /// The free space that the node needs there to keep its quota above a state of this size.
    pub fn reserve(&self, state: u64) -> u64 {
        let wal = if self.has_separate_wal() { 0 } else { usage(&self.data_dir.join(WAL)) };
        DiskBudget::reserve(state, usage(&self.data_dir.join(SNAPSHOTS)), wal)
    }

    /// Deletes the corrupt files that the node has set aside.
    pub fn reclaim(&self, node: NodeId) {
        match delete_corrupt(&RealDisk, &self.data_dir) {
            Ok(0) => (),
            Ok(files) => {
                tracing::warn!(%node, files, "deleted corrupt set-aside files to free disk space");
            }
            Err(error) => tracing::debug!(%node, %error, "could not delete set-aside files"),
        }
    }

    fn has_separate_wal(&self) -> bool {
        device(&self.data_dir.join(WAL)) != device(&self.data_dir.join(SNAPSHOTS))
    }

    /// The budget for the WAL if there are no other files.
    pub(crate) fn wal_size(&self) -> DiskBudget {
        self.space(WAL).map_or_default(Space::separate).size
    }

    /// `None` for a virtual file system that reports no size.
    fn space(&self, subdirectory: &str) -> Option<Space> {
        let own = self.data_dir.join(subdirectory);
        let space = statvfs(existing(&own)).ok().filter(|it| it.f_blocks != 0)?;
        let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
        let reserved_for_root = space.f_bfree.saturating_sub(space.f_bavail);
        let others = self.others.iter().map(|dir| dir.join(subdirectory));
        let mut dirs: Vec<_> = others.filter(|dir| device(dir) == device(&own)).collect();
        dirs.push(own);
        Some(Space {
            nodes: dirs.len() as u64,
            size: bytes(space.f_blocks.saturating_sub(reserved_for_root)),
            free: bytes(space.f_bavail),
            used: dirs.iter().map(|dir| usage(dir)).sum(),
        })
    }
}

impl Space {
    /// One node's share, if all of them have this much space available.
    fn share(&self, available: u64) -> DiskShare {
        let size = DiskBudget(self.size / self.nodes);
        DiskShare::crowded(size, DiskBudget(available / self.nodes).max(AVAILABLE_MIN).min(size))
    }

    /// The share of a file system that holds only the snapshots, or only the WAL.
    fn separate(self) -> DiskShare {
        self.share(self.free.saturating_add(self.used))
    }
}

impl SmoothedShare {
    pub fn new(share: DiskShare) -> Self {
        Self { share, last: share }
    }

    /// Adds a measurement, and returns the share to use.
    pub fn update(&mut self, measured: DiskShare) -> DiskShare {
        let last = std::mem::replace(&mut self.last, measured);
        // A file that is being removed counts neither as the node's nor as free, so a decrease
        // needs two measurements.
        follow(&mut self.share.available, measured.available.max(last.available));
        follow(&mut self.share.wal, measured.wal.max(last.wal));
        // ZFS reports a smaller size as other data fills its pool.
        self.share.size = self.share.size.max(measured.size);
        self.share
    }
}

/// Adopts a measurement, unless the change is small.
fn follow(current: &mut DiskBudget, measured: DiskBudget) {
    if current.0 / HYSTERESIS_DIVISOR < current.0.abs_diff(measured.0) {
        *current = measured;
    }
}

/// The space that the files in a directory take, apart from those that were set aside.
fn usage(dir: &Path) -> u64 {
    let names = list_current(&RealDisk, dir).unwrap_or_default();
    let files = names.iter().filter_map(|name| fs::metadata(dir.join(name)).ok());
    files.map(|file| file.blocks() * BLOCK_BYTES).sum()
}

fn device(dir: &Path) -> Option<u64> {
    Some(existing(dir).metadata().ok()?.dev())
}

fn existing(dir: &Path) -> &Path {
    dir.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(size: u64, available: u64) -> DiskShare {
        DiskShare::crowded(DiskBudget(size), DiskBudget(available))
    }

    #[test]
    fn only_a_large_and_lasting_decrease_counts() {
        let mut smoothed = SmoothedShare::new(share(1000, 800));
        let measured = [100, 800, 760, 760, 400, 400, 420, 900];
        let used = measured.map(|available| smoothed.update(share(1000, available)).available.0);
        assert_eq!(used, [800, 800, 800, 800, 800, 400, 400, 900]);
    }

    #[test]
    fn a_shrinking_size_lowers_only_the_available_space() {
        let mut smoothed = SmoothedShare::new(share(1000, 1000));
        smoothed.update(share(300, 300));
        assert_eq!(smoothed.update(share(300, 300)), share(1000, 300));
        assert_eq!(smoothed.update(share(2000, 2000)), share(2000, 2000));
    }

    #[test]
    fn files_that_were_set_aside_are_other_files() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("wal")).unwrap();
        let add = |name| {
            let path = dir.path().join("wal").join(name);
            fs::write(&path, vec![1; 100_000]).unwrap();
            fs::File::open(path).unwrap().sync_all().unwrap();
            usage(&dir.path().join("wal"))
        };
        assert_eq!(add("1.log.set-aside-1"), 0);
        assert_ne!(add("1.log"), 0);
    }
}
