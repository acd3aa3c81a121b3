//! Detects and reads etcd snapshots.

use std::any::TypeId;

use raft_etcd::snapshot::{Imported, Importer, Scope, SnapshotError, is_database};
use raft_replica::{Disk as _, DiskFile, KvStore, StateMachine};

use super::BackupSource;

/// Opens the backup if it is an etcd snapshot and `S` is the key-value store.
pub(crate) fn open_etcd_snapshot<S: StateMachine>(
    source: &BackupSource,
) -> Option<Box<dyn DiskFile>> {
    if TypeId::of::<S>() != TypeId::of::<KvStore>() {
        return None;
    }
    let file = source.open(source.name()).ok()?;
    is_database(&|offset, buffer| file.read_at(offset, buffer)).then_some(file)
}

/// An importer with the strictest settings. `bytes_max` limits the state size as counted by the
/// quota.
pub(crate) fn importer(bytes_max: u64, scope: Scope) -> Importer {
    let item_overhead = KvStore::default().item_overhead();
    Importer { skips_checksum: false, drops_auth: false, bytes_max, item_overhead, scope }
}

pub(crate) fn read_etcd_snapshot(
    importer: &Importer,
    file: &dyn DiskFile,
) -> Result<Imported, SnapshotError> {
    importer.read(&|offset, buffer| file.read_at(offset, buffer))
}
