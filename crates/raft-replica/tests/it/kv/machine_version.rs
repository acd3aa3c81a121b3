//! When a cluster reaches state machine version 2.

use raft_kv::request::StoreError;
use raft_replica::{FORMAT_VERSION_MAX, Outcome, Refused};

use super::{command, grant, start_at};
use crate::mem_disk::MemDisk;

/// The same holds after a restart, when the node applies its log from the beginning.
#[test]
fn new_cluster_never_asks_for_an_upgrade() {
    let disk = MemDisk::new();
    for lease in 1..=2 {
        let mut node = start_at(&disk, FORMAT_VERSION_MAX);
        assert!(node.replica.awaits_version());
        node.lead_without_applying();
        assert!(node.replica.awaits_version() && node.store().version() == 1);
        assert_eq!(node.request(command(&grant(lease))), Outcome::Refused(Refused::Overloaded));
        assert!(!node.replica.awaits_version());
        node.run(&grant(lease));
        assert_eq!(node.store().revision(), 1);
    }
}

/// Before format version 3, the state machine is unversioned.
#[test]
fn cluster_bootstrapped_at_an_old_format_version_needs_an_upgrade() {
    for format_version in 1..=FORMAT_VERSION_MAX {
        let mut node = start_at(&MemDisk::new(), format_version).lead();
        assert!(!node.replica.awaits_version());
        if format_version < 3 {
            let refused = Refused::Invalid(StoreError::NotUpgraded.to_string());
            assert_eq!(node.request(command(&grant(1))), Outcome::Refused(refused));
            node.upgrade(FORMAT_VERSION_MAX);
        }
        node.run(&grant(1));
    }
}
