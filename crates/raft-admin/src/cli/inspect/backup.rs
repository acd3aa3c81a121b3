//! Shows the contents of a backup.

use std::fmt::Write as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, UNIX_EPOCH};

use raft_console::numbers::counted;
use raft_replica::{BackupError, BackupInspection, StorageError};
use serde_json::json;

use super::text::Members;
use super::{Failure, JsonFlag, json};
use crate::program;
use crate::recover::{BackupSource, hint_for, open_etcd_snapshot};
use crate::server::Server;

pub(super) fn run(
    server: &dyn Server,
    path: &Path,
    format: &JsonFlag,
) -> Result<ExitCode, Failure> {
    let source = BackupSource::new(path, &std::env::temp_dir());
    if let Some(file) = open_etcd_snapshot(server, &source) {
        return super::etcd_snapshot::run(&file, path, source.name(), format);
    }
    let result = server.inspect_backup(&source, source.name());
    let is_corrupt = matches!(&result, Err(BackupError::Storage(StorageError::Damaged(_))));
    let output = match &result {
        Ok(backup) if format.is_set() => format!("{:#}\n", to_json(path, backup)),
        Ok(backup) => text(source.name(), backup),
        Err(error) if is_corrupt && format.is_set() => {
            format!("{:#}\n", json!({"backup": path, "whole": false, "problem": error.to_string()}))
        }
        Err(error) if is_corrupt => format!("{error}\n"),
        Err(error) => {
            let hint = hint_for(error).map(str::to_owned);
            return Err(Failure::usage(error).maybe_hint(hint));
        }
    };
    super::super::emit(&output)?;
    Ok(if is_corrupt { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn text(path: &Path, backup: &BackupInspection) -> String {
    let BackupInspection { meta, cluster_id, format_version, state_hash, items, sessions, .. } =
        backup;
    format!(
        "{path}: a backup of cluster {cluster_id:016x}\n\
         taken       {time}\n\
         contains    all writes up to {revision}entry {index} of term {term}\n\
         state       {items}, {size} bytes, state hash {state_hash:016x}\n\
         sessions    {sessions}\n\
         members     {members}\n\
         versions    format version {format_version}, state machine version {machine_version}\n\n\
         intact: `{program} restore` can create a new cluster from it\n",
        path = path.display(),
        program = program::name(),
        time = time(backup).unwrap_or_else(|| "at a time that the file does not record".to_owned()),
        revision = backup.revision.map_or_default(|revision| format!("revision {revision}, or ")),
        index = meta.last.index,
        term = meta.last.term,
        items = counted(*items, "item"),
        size = meta.size,
        machine_version = backup.machine_version,
        members = Members(&meta.membership),
    )
}

/// The time of the backup, in UTC.
fn time(backup: &BackupInspection) -> Option<String> {
    let time = UNIX_EPOCH.checked_add(Duration::from_secs(backup.time?))?;
    let mut text = String::new();
    write!(text, "{}", humantime::format_rfc3339_seconds(time)).ok().map(|()| text)
}

fn to_json(path: &Path, backup: &BackupInspection) -> serde_json::Value {
    let BackupInspection { meta, cluster_id, format_version, state_hash, items, sessions, .. } =
        backup;
    json!({
        "backup": path,
        "whole": true,
        "cluster_id": format!("{cluster_id:016x}"),
        "time": time(backup),
        "revision": backup.revision,
        "last": json::id(meta.last),
        "bytes": meta.size,
        "state_hash": format!("{state_hash:016x}"),
        "items": items,
        "sessions": sessions,
        "members": json::membership_json(&meta.membership),
        "level": format_version,
        "rules": backup.machine_version,
    })
}
