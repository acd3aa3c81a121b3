//! Measures the disk space of a node.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raft_config::{ClusterSpec, NodeConfig};
use raft_replica::disk::list_current;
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

/// The file system of a data directory, which need not exist yet.
#[derive(Clone, Debug, Default)]
pub struct NodeDisk {
    data_dir: PathBuf,
    /// The directories of the other nodes on this file system. All nodes get equal shares.
    others: Vec<PathBuf>,
}

/// Smooths the measurements of a disk, so that the quota and its alarm do not flap.
#[derive(Clone, Copy, Debug)]
pub struct SmoothedShare {
    share: DiskShare,
    last_available: DiskBudget,
}

impl NodeDisk {
    pub fn new(config: &ClusterSpec, node: &NodeConfig) -> Self {
        // With etcd's flags, the other members' directories are unknown, and default to this one.
        let shares_disk =
            |dir: &PathBuf| *dir != node.data_dir && device(dir) == device(&node.data_dir);
        let dirs = neighbours(config, node).map(|other| other.data_dir.clone());
        Self { data_dir: node.data_dir.clone(), others: dirs.filter(shares_disk).collect() }
    }

    /// The node's share of the file system.
    pub fn measure(&self) -> DiskShare {
        // Some virtual file systems report no size.
        let Some(space) = statvfs(existing(&self.data_dir)).ok().filter(|it| it.f_blocks != 0)
        else {
            return DiskShare::UNLIMITED;
        };
        let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
        let share = |bytes| DiskBudget(bytes / (self.others.len() as u64 + 1));
        let reserved_for_root = space.f_bfree.saturating_sub(space.f_bavail);
        let size = share(bytes(space.f_blocks.saturating_sub(reserved_for_root)));
        let free = bytes(space.f_bavail);
        let available = DiskBudget::available(free, self.usage("snapshots"), self.usage("wal"));
        DiskShare { size, available: share(available.0).max(AVAILABLE_MIN).min(size) }
    }

    /// The space that this subdirectory of each node takes on this file system, apart from the
    /// files that were set aside.
    fn usage(&self, subdirectory: &str) -> u64 {
        let device = device(&self.data_dir);
        let dirs = self.others.iter().chain([&self.data_dir]);
        let paths = dirs.map(|dir| dir.join(subdirectory)).flat_map(|dir| {
            let names = list_current(&RealDisk, &dir).unwrap_or_default();
            names.into_iter().map(move |name| dir.join(name))
        });
        let files = paths.filter_map(|path| fs::metadata(path).ok());
        let here = files.filter(|file| Some(file.dev()) == device);
        here.map(|file| file.blocks() * BLOCK_BYTES).sum()
    }
}

impl SmoothedShare {
    pub fn new(share: DiskShare) -> Self {
        Self { share, last_available: share.available }
    }

    /// Adds a measurement, and returns the share to use.
    pub fn update(&mut self, measured: DiskShare) -> DiskShare {
        // A file that is being removed counts neither as the node's nor as free, so a decrease
        // needs two measurements.
        let available = measured.available.max(self.last_available);
        self.last_available = measured.available;
        let current = self.share.available.0;
        if current / HYSTERESIS_DIVISOR < current.abs_diff(available.0) {
            self.share.available = available;
        }
        // ZFS reports a smaller size as other data fills its pool.
        self.share.size = self.share.size.max(measured.size);
        self.share
    }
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
        DiskShare { size: DiskBudget(size), available: DiskBudget(available) }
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
        let disk = NodeDisk { data_dir: dir.path().to_owned(), others: Vec::new() };
        fs::create_dir(dir.path().join("wal")).unwrap();
        let add = |name| {
            let path = dir.path().join("wal").join(name);
            fs::write(&path, vec![1; 100_000]).unwrap();
            fs::File::open(path).unwrap().sync_all().unwrap();
            disk.usage("wal")
        };
        assert_eq!(add("1.log.set-aside-1"), 0);
        assert_ne!(add("1.log"), 0);
    }
}
