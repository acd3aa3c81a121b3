//! Shows the contents of an etcd snapshot.

use std::path::Path;
use std::process::ExitCode;

use raft_console::numbers::counted;
use raft_etcd::snapshot::{Imported, Importer, SnapshotError};
use raft_replica::DiskFile;
use serde_json::json;

use super::{Failure, JsonFlag};
use crate::admin::recover::{importer, read_etcd_snapshot};
use crate::memory::available::available;
use crate::program::with_binary_name;

/// `path` is the command-line argument, and `name` its display name.
pub(super) fn run(
    file: &dyn DiskFile,
    path: &Path,
    name: &Path,
    format: &JsonFlag,
) -> Result<ExitCode, Failure> {
    // The default quota with one node per machine: a third of the memory.
    let strict = importer(available(1) / 3);
    let mut snapshot = read_etcd_snapshot(&strict, file);
    let mut problem = None;
    if matches!(snapshot, Err(SnapshotError::NoChecksum)) {
        snapshot = read_etcd_snapshot(&Importer { skips_checksum: true, ..strict }, file);
        problem = Some(SnapshotError::NoChecksum);
    }
    let snapshot = match snapshot {
        Ok(imported) => Some(imported),
        Err(error) => {
            problem = Some(error);
            None
        }
    };
    let message = problem.as_ref().map(|error| format!("{} {error}", name.display()));
    if let Some(SnapshotError::Unreadable(_)) = problem {
        return Err(Failure::usage(message.unwrap_or_default()));
    }

    let quota = |imported: &Imported| strict.bytes_of(&imported.store);
    let output = if format.is_set() {
        let mut json = json!({"backup": path, "format": "etcd", "whole": problem.is_none()});
        if let Some(message) = message {
            json["problem"] = message.into();
        }
        if let Some(imported) = &snapshot {
            json["revision"] = imported.store.revision().into();
            json["items"] = imported.store.len().into();
            json["leases"] = imported.store.lease_count().into();
            json["bytes"] = imported.store.bytes().into();
            json["quota_bytes"] = quota(imported).into();
            json["auth"] = imported.auth.is_enabled.into();
            json["users"] = imported.auth.users.into();
            json["roles"] = imported.auth.roles.into();
        }
        format!("{json:#}\n")
    } else {
        let content = snapshot
            .as_ref()
            .map(|imported| text(name, imported, quota(imported)))
            .unwrap_or_default();
        let intact =
            with_binary_name("intact: `raft-server restore` can create a new cluster from it");
        let hint = problem.as_ref().and_then(SnapshotError::hint);
        let hint = hint.map(|hint| format!("hint: {hint}\n")).unwrap_or_default();
        format!("{content}{}\n{hint}", message.as_deref().unwrap_or(&intact))
    };
    super::super::emit(&output)?;
    Ok(if problem.is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn text(name: &Path, Imported { store, auth }: &Imported, quota: u64) -> String {
    format!(
        "{name}: an etcd snapshot\n\
         revision    {revision}\n\
         state       {keys}, {bytes} bytes, {leases}\n\
         quota       at least {mib} MiB, and three times as much memory\n\
         auth        {state}, {users}\n\n",
        name = name.display(),
        revision = store.revision(),
        keys = counted(store.len(), "key"),
        bytes = store.bytes(),
        leases = counted(store.lease_count(), "lease"),
        mib = quota.div_ceil(1 << 20),
        state = if auth.is_enabled { "enabled" } else { "off" },
        users = super::super::restore::describe_users(auth),
    )
}
