//! Reports what a starting node finds in its data directory.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use raft_config::NodeConfig;
use raft_core::{LogId, NodeId};
use raft_replica::{Cut, OpenReport};

use super::origin;
use crate::process::private_files;

/// Logs that opening the directory is slow, unless the result is dropped within `threshold`.
pub fn warn_if_slow(id: NodeId, threshold: Duration) -> mpsc::Sender<()> {
    let (is_open, opening) = mpsc::channel::<()>();
    let report = move || {
        if opening.recv_timeout(threshold) == Err(RecvTimeoutError::Timeout) {
            let seconds = threshold.as_secs();
            tracing::warn!(node = %id, "still opening the data directory after {seconds} s: it is large, or its disk has \
                 stalled");
        }
    };
    // An error is ignored, because the node can start without the warning.
    drop(std::thread::Builder::new().spawn(report));
    is_open
}

/// Logs that the node has opened a copy of its data directory.
pub fn log_copy(node: &NodeConfig) {
    tracing::warn!(
        node = %node.id, data_dir = %node.data_dir.display(),
        "the data directory is a copy, and may be stale: this node does not count towards a \
         majority until a leader has caught it up, or all nodes take part in an election"
    );
}

/// Makes the files private, and writes `ORIGIN`. The directory is then no longer known as a copy,
/// so the node's doubt must be durable first.
pub fn record_origin(node: &NodeConfig, committed: LogId) {
    let id = node.id;
    let data_dir = node.data_dir.display();
    // Copy detection may rely on ctime, which chmod updates. Modes must therefore change after
    // `ORIGIN` is read and before it is written.
    if let Err((path, error)) = private_files::restrict(&node.data_dir) {
        tracing::warn!(node = %id, path = %path.display(), %error, "could not restrict file permissions");
    }
    if let Err(error) = origin::record(&node.data_dir, committed) {
        tracing::debug!(node = %id, %data_dir, %error, "could not write the ORIGIN file");
    }
    if !origin::can_detect_copies(&node.data_dir) {
        tracing::warn!(
            node = %id, %data_dir,
            "this file system has neither birth times nor file handles, so the node may not detect \
             a restored file backup: replace a lost directory with an empty one instead"
        );
    }
}

/// Logs a rebuilt snapshot, and any data truncated from the WAL tail.
pub fn log_recovery(node: NodeId, report: &OpenReport) {
    if let Some(rebuilt) = &report.rebuilt_snapshot {
        tracing::warn!(
            %node, error = rebuilt.cause, from = %rebuilt.from,
            "disk fault: rebuilt the snapshot from the WAL. No data was lost"
        );
    }
    let Some(Cut { path, offset, torn }) = &report.log.cut else { return };
    let file = path.display();
    let last_index = report.last;
    if *torn {
        tracing::warn!(
            %node, %file, offset, %last_index,
            "truncated a torn write at the end of the WAL. This is normal after a crash during a \
             write"
        );
    } else {
        tracing::info!(
            %node, %file, offset, %last_index,
            "cleared data past the end of the WAL. This is usually stale data in a recycled \
             segment, but corrupt writes can look the same"
        );
    }
}
