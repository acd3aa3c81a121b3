//! `system.json` tells other commands how to reach a cluster that does not run `raft-server`. The
//! supervisor writes it to the cluster's run directory.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::unistd::geteuid;
use serde::{Deserialize, Serialize};

/// The name of the file.
pub const FILE_NAME: &str = "system.json";

/// A cluster of a third-party system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForeignCluster {
    /// The name of the system.
    pub system: String,
    /// Each node's client address, starting with node 1.
    pub addresses: Vec<String>,
    /// The shell command that starts each node's client. Empty if the nodes serve the etcd API.
    pub clients: Vec<String>,
    /// The file that receives the clients' standard error.
    pub client_log: PathBuf,
    /// The operations that the client supports, as the client protocol names them.
    pub operations: BTreeSet<String>,
    /// The maximum value size, if the system has one.
    pub value_bytes_max: Option<u64>,
    /// Whether the file belongs to another user, whose commands must not be executed.
    #[serde(skip)]
    pub is_untrusted: bool,
}

impl ForeignCluster {
    /// Reads the file in a run directory. `None` if there is none.
    pub fn read(run_dir: &Path) -> io::Result<Option<Self>> {
        let path = run_dir.join(FILE_NAME);
        let read = || {
            let Ok(metadata) = fs::metadata(&path) else { return Ok(None) };
            let is_untrusted = metadata.uid() != geteuid().as_raw();
            Ok(Some(Self { is_untrusted, ..serde_json::from_slice(&fs::read(&path)?)? }))
        };
        read().map_err(|error: io::Error| {
            io::Error::new(error.kind(), format!("could not read {}: {error}", path.display()))
        })
    }

    /// Whether the client supports the operation with this name.
    pub fn supports(&self, operation: &str) -> bool {
        self.operations.contains(operation)
    }

    /// Whether the client cannot read.
    pub fn is_write_only(&self) -> bool {
        !self.supports("get") && !self.supports("list")
    }
}

/// What a write-only client cannot show, and the remedy. `is_log` is true if it has `append`.
pub fn write_only_notice(is_log: bool) -> String {
    let (operation, anomalies) = if is_log {
        ("list", "lost and duplicated writes")
    } else {
        ("get", "lost writes and stale reads")
    };
    format!(
        "lost writes were not checked, because the client is write-only; with `{operation}`, a run \
         would detect {anomalies}"
    )
}
