//! Marks a data directory whose state is proven wrong, although its files are intact. The next
//! start treats the directory as [damaged](super::set_aside). If it may be *ahead* of its leader,
//! with the only copy of acknowledged writes, it instead waits for an operator.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use raft_replica::set_aside::QUARANTINE_FILE;

use crate::error::ServerError;
use crate::process::private_files::FILE_MODE;
use crate::program;

const AHEAD_FILE: &str = "AHEAD";

/// A longer reason is truncated when it is read.
const REASON_BYTES_MAX: u64 = 1000;

/// Durably marks the directory, so that no node serves its data again.
pub fn mark(data_dir: &Path, reason: &str) -> io::Result<()> {
    write_marker(data_dir, QUARANTINE_FILE, reason)
}

/// Durably marks the directory, so that no node serves its data or sets it aside.
pub fn mark_as_ahead(data_dir: &Path) -> io::Result<()> {
    write_marker(data_dir, AHEAD_FILE, "a leader lacked entries that this node had committed")
}

pub fn is_ahead(data_dir: &Path) -> bool {
    data_dir.join(AHEAD_FILE).symlink_metadata().is_ok()
}

/// Fails if the directory is marked as ahead.
pub fn check_not_ahead(data_dir: &Path) -> Result<(), ServerError> {
    if !is_ahead(data_dir) {
        return Ok(());
    }
    let reason = format!("{} is quarantined: a leader has contradicted it", data_dir.display());
    Err(ServerError::Damaged { reason, hint: advice_if_ahead() })
}

pub fn advice_if_ahead() -> String {
    let program = program::name();
    format!(
        "this node may have the only copy of acknowledged writes. If it is not the node that was \
         restored, `{program} recover` creates a new cluster with them, but without the others' \
         later writes. To rejoin instead, move its data directory elsewhere, and start it again"
    )
}

fn write_marker(data_dir: &Path, name: &str, reason: &str) -> io::Result<()> {
    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(FILE_MODE);
    let mut file = options.open(data_dir.join(name))?;
    // On a full disk, an empty file is enough.
    drop(writeln!(file, "{reason}").and_then(|()| file.sync_data()));
    File::open(data_dir)?.sync_all()
}

/// Returns why the directory is quarantined, if it is. The reason is empty if it is unreadable.
pub fn reason(data_dir: &Path) -> Option<String> {
    let path = path(data_dir);
    let mut bytes = Vec::new();
    if path.symlink_metadata().ok()?.is_file() {
        drop(File::open(path).and_then(|file| file.take(REASON_BYTES_MAX).read_to_end(&mut bytes)));
    }
    Some(String::from_utf8_lossy(&bytes).replace(char::is_control, " ").trim().to_owned())
}

/// The path of the marker.
pub(super) fn path(data_dir: &Path) -> PathBuf {
    data_dir.join(QUARANTINE_FILE)
}
