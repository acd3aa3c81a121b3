//! Shows the contents of an etcd snapshot or data directory.

use std::path::Path;
use std::process::ExitCode;

use raft_console::numbers::counted;
use raft_etcd::snapshot::{EtcdDir, Imported, Importer, Scope, SnapshotError};
use serde_json::json;

use super::{Failure, JsonFlag};
use crate::memory::available::available;
use crate::program::with_binary_name;
use crate::recover::{EtcdSnapshot, importer, prefetch, read_etcd_snapshot};

/// The readable contents, and the first reason why `restore` would reject them.
#[derive(Default)]
struct Report {
    content: Option<Imported>,
    is_directory: bool,
    /// The commit index of a data directory that has all of its member's writes.
    index: Option<u64>,
    problem: Option<SnapshotError>,
}

/// A dry run with the default quota for one node per machine: a third of the memory.
fn dry_run() -> Importer {
    importer(available(1) / 3, Scope::DryRun)
}

/// `path` is the command-line argument, and `name` its display name.
pub(super) fn run(
    file: &EtcdSnapshot,
    path: &Path,
    name: &Path,
    format: &JsonFlag,
) -> Result<ExitCode, Failure> {
    let mut report = Report::default();
    let mut content = read_etcd_snapshot(&dry_run(), file);
    if matches!(content, Err(SnapshotError::NoChecksum)) {
        content = read_etcd_snapshot(&Importer { skips_checksum: true, ..dry_run() }, file);
        report.problem = Some(SnapshotError::NoChecksum);
    }
    report.add_content(content);
    report.print(path, name, format)
}

pub(super) fn run_on_directory(dir: &EtcdDir, format: &JsonFlag) -> Result<ExitCode, Failure> {
    let mut report = Report { is_directory: true, ..Report::default() };
    prefetch(&dir.database());
    let imported = dir.import(&dry_run());
    report.index = imported.as_ref().ok().and_then(|imported| imported.index);
    report.add_content(imported.map(|imported| imported.content));
    report.print(dir.path(), dir.path(), format)
}

impl Report {
    fn add_content(&mut self, content: Result<Imported, SnapshotError>) {
        let importer = dry_run();
        let problem = match content {
            Ok(mut content) => {
                let is_too_large = importer.bytes_max < importer.quota_for(&content);
                let too_large =
                    is_too_large.then_some(SnapshotError::TooMuchData(importer.bytes_max));
                let first = content.problems.drain(..).next();
                self.content = Some(content);
                first.or(too_large)
            }
            Err(error) => Some(error),
        };
        self.problem = problem.or(self.problem.take());
    }

    fn print(&self, path: &Path, name: &Path, format: &JsonFlag) -> Result<ExitCode, Failure> {
        let message = self.problem.as_ref().map(|error| format!("{} {error}", name.display()));
        let hint = self.problem.as_ref().and_then(SnapshotError::hint);
        if let Some(SnapshotError::Unreadable(_) | SnapshotError::InUse) = self.problem {
            return Err(Failure::usage(message.unwrap_or_default()).maybe_hint(hint));
        }
        let output = if format.is_set() {
            format!("{:#}\n", self.json(path, message))
        } else {
            let content = self.text(name).unwrap_or_default();
            let intact = if self.is_directory {
                "complete: no acknowledged write is only in its WAL".to_owned()
            } else {
                with_binary_name("intact: `raft-server restore` can create a new cluster from it")
            };
            let hint = hint.map_or_default(|hint| format!("hint: {hint}\n"));
            format!("{content}{}\n{hint}", message.unwrap_or(intact))
        };
        super::super::emit(&output)?;
        Ok(if self.problem.is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
    }

    fn json(&self, path: &Path, message: Option<String>) -> serde_json::Value {
        let mut json = json!({"backup": path, "format": "etcd", "whole": message.is_none()});
        if let Some(message) = message {
            json["problem"] = message.into();
        }
        if let Some(index) = self.index {
            json["index"] = index.into();
        }
        if let Some(content @ Imported { store, auth, omitted_bytes, .. }) = &self.content {
            json["revision"] = store.revision().into();
            json["items"] = store.len().into();
            json["leases"] = store.lease_count().into();
            json["bytes"] = (store.bytes() + omitted_bytes).into();
            json["quota_bytes"] = dry_run().quota_for(content).into();
            json["auth"] = auth.is_enabled.into();
            json["users"] = auth.users.into();
            json["roles"] = auth.roles.into();
        }
        json
    }

    fn text(&self, name: &Path) -> Option<String> {
        let content @ Imported { store, auth, omitted_bytes, .. } = self.content.as_ref()?;
        let kind = if self.is_directory { "data directory" } else { "snapshot" };
        let index = self.index.map_or_default(|index| format!("index       {index}\n"));
        Some(format!(
            "{name}: an etcd {kind}\n\
             {index}\
             revision    {revision}\n\
             state       {keys}, {bytes} bytes, {leases}\n\
             quota       at least {mib} MiB, and three times as much memory\n\
             auth        {state}, {users}\n\n",
            name = name.display(),
            revision = store.revision(),
            keys = counted(store.len(), "key"),
            bytes = store.bytes() + omitted_bytes,
            leases = counted(store.lease_count(), "lease"),
            mib = dry_run().quota_for(content).div_ceil(1 << 20),
            state = if auth.is_enabled { "enabled" } else { "off" },
            users = super::super::restore::describe_users(auth),
        ))
    }
}
