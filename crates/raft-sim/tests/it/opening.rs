//! Creating a data directory is crash-safe at every point. Once a node has opened its directory, no
//! power loss destroys it.

use std::path::Path;
use std::sync::Arc;

use raft_core::{Instant, NodeId};
use raft_replica::{Disk, KvStore, OpenError, OpenReport, open};
use raft_sim::disk::SimDisk;
use raft_sim::rng::Rng;
use raft_sim::scenario::Scenario;

fn open_once(disk: &SimDisk, fresh: u64) -> Result<OpenReport, OpenError> {
    let options = Scenario::draw(1).options(NodeId(1), fresh);
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let dir = Path::new("/n1");
    open(&disk, dir, options, KvStore::default, Instant(0)).map(|opened| opened.report)
}

/// The process is killed after any number of disk changes, and the page cache survives. The next
/// process opens the directory, and then the power fails.
#[test]
fn an_opened_directory_survives_whatever_came_before() {
    let mut interrupted = 0;
    for changes in 0.. {
        let disk = SimDisk::new(Path::new("/"));
        disk.light_fuse(changes);
        let killed = open_once(&disk, 1).is_err();
        disk.calm();
        let first = open_once(&disk, 2).unwrap();
        for seed in 0..8 {
            disk.lose_power(&mut Rng::stream(seed, "power"));
            let reopened = open_once(&disk, 3).unwrap();
            assert!(!reopened.created, "interrupted after {changes} changes, seed {seed}");
            assert_eq!(reopened.incarnation, first.incarnation);
        }
        if !killed {
            break;
        }
        interrupted += 1;
    }
    assert!(interrupted > 10, "{interrupted}");
}

/// A process creates the directory, and the power fails after any number of changes. The next
/// process can open or create it, whatever is left.
#[test]
fn creation_can_be_retried_after_a_power_loss() {
    for changes in 0..60 {
        for seed in 0..4 {
            let mut rng = Rng::stream(seed, "power");
            let disk = SimDisk::new(Path::new("/"));
            disk.light_fuse(changes);
            let first = open_once(&disk, 1);
            disk.lose_power(&mut rng);
            let second = open_once(&disk, 2).unwrap();
            assert!(first.is_err() || !second.created, "{changes} changes, seed {seed}");
        }
    }
}
