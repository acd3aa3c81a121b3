//! Detects and reads etcd snapshots.

use std::fs::File;
use std::num::NonZeroU64;
use std::path::Path;

use parking_lot::Mutex;
use raft_etcd::snapshot::{Imported, Importer, Scope, SnapshotError, is_database};
use raft_replica::{Disk as _, DiskFile, KvStore, StateMachine as _};
use rustix::fs::{Advice, fadvise};

use super::BackupSource;
use crate::memory::available::available;
use crate::server::Server;

/// The kernel limits each readahead request to the device's window, which is at least this large.
const READAHEAD_BYTES: u64 = 128 << 10;

/// A snapshot file that the importer's threads share.
pub(crate) struct EtcdSnapshot(Mutex<Box<dyn DiskFile>>);

/// Opens the backup if it is an etcd snapshot and the server runs the key-value store.
pub(crate) fn open_etcd_snapshot(
    server: &dyn Server,
    source: &BackupSource,
) -> Option<EtcdSnapshot> {
    if !server.has_kv_store() {
        return None;
    }
    let file = EtcdSnapshot(Mutex::new(source.open(source.name()).ok()?));
    is_database(&|offset, buffer| file.0.lock().read_at(offset, buffer)).then_some(file)
}

/// An importer with the strictest settings. `bytes_max` limits the state size as counted by the
/// quota.
pub(crate) fn importer(bytes_max: u64, scope: Scope) -> Importer {
    let item_overhead = KvStore::default().item_overhead();
    Importer { skips_checksum: false, drops_auth: false, bytes_max, item_overhead, scope }
}

pub(crate) fn read_etcd_snapshot(
    importer: &Importer,
    file: &EtcdSnapshot,
) -> Result<Imported, SnapshotError> {
    importer.read(&|offset, buffer| file.0.lock().read_at(offset, buffer))
}

/// Loads a database into the page cache in the background, as far as it fits. The importer reads
/// the newest changes first, so it goes mostly backwards, which defeats the kernel's readahead.
pub(crate) fn prefetch(path: &Path) {
    let Ok(database) = File::open(path) else { return };
    let end = database.metadata().map_or(0, |metadata| metadata.len());
    let start = end.saturating_sub(available(1) / 2);
    let load = move || {
        let mut windows = (start / READAHEAD_BYTES..end.div_ceil(READAHEAD_BYTES)).rev();
        let length = NonZeroU64::new(READAHEAD_BYTES);
        windows
            .try_for_each(|at| fadvise(&database, at * READAHEAD_BYTES, length, Advice::WillNeed))
    };
    // The import also works without it.
    drop(std::thread::Builder::new().spawn(load));
}
