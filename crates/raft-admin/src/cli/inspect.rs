//! `raft-server inspect`: shows the contents of a data directory or backup.

mod backup;
mod etcd_snapshot;
pub(crate) mod json;
mod text;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use raft_console::command_line::JsonFlag;
use raft_core::{Incarnation, NodeId};
use raft_etcd::snapshot::EtcdDir;
use raft_replica::disk::DirUser;
use raft_replica::{Disk, Inspection, ReadOnlyDisk, StorageError, inspect};

use super::Failure;
use crate::recover::BackupSource;
use crate::server::Server;

/// Verify a data directory or backup, and show its contents
///
/// This command is read-only. Stop the node first: a running node's files change during the check,
/// and may appear corrupt.
///
/// For an etcd data directory or snapshot, it runs the same checks as `restore`.
///
/// Exit codes: 0 the data is intact, 1 it is corrupt or this binary cannot start from it, 2 it is
/// missing or unreadable.
#[derive(Debug, clap::Args)]
pub(super) struct Inspect {
    /// A data directory or backup, also one of etcd. `-` reads from standard input, and needs space
    /// for a copy in TMPDIR
    #[arg(value_name = "DATA_DIR|FILE")]
    data_dir: PathBuf,

    #[command(flatten)]
    json: JsonFlag,

    /// Print the log entries, one JSON object per line. The first line summarises the log,
    /// including the last entry before any corruption
    #[arg(long)]
    entries: bool,
}

/// Removes etcd from the help, for a binary that cannot read etcd snapshots.
pub(super) fn without_etcd(command: clap::Command) -> clap::Command {
    let about = command.get_long_about().map_or_default(ToString::to_string);
    let paragraphs: Vec<_> = about.split("\n\n").filter(|text| !text.contains("etcd")).collect();
    command.long_about(paragraphs.join("\n\n")).mut_arg("data_dir", |argument| {
        argument.help(
            "A data directory or backup. `-` reads from standard input, and needs space for a \
             copy in TMPDIR",
        )
    })
}

/// The readable contents of a data directory.
struct Report {
    data_dir: PathBuf,
    /// The process using the directory, if any.
    user: Option<DirUser>,
    inspection: Inspection,
    /// The cluster's random ID, if the directory contains it.
    cluster_id: Option<u64>,
    /// The state machine version at the end of the log.
    machine_version: u64,
}

/// How many times to read a running node's directory. Its files may change mid-read, so a problem
/// is reported only if every attempt finds one.
const ATTEMPTS_MAX: usize = 3;

impl Inspect {
    pub(super) fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        if (self.data_dir.is_file() || BackupSource::is_pipe(&self.data_dir)) && !self.entries {
            return backup::run(server, &self.data_dir, &self.json);
        }
        let inner = super::etcd::nested_node_dir(&self.data_dir);
        if let Some(dir) = EtcdDir::find(&self.data_dir)
            && inner.is_none()
            && server.has_kv_store()
            && !self.entries
        {
            return etcd_snapshot::run_on_directory(&dir, &self.json);
        }
        let report = build_report(server, inner.as_ref().unwrap_or(&self.data_dir))
            .map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;
        if has_no_node_files(&report.inspection) {
            let dir = self.data_dir.display();
            let none = format!("{dir} contains no node data");
            let problem = report.inspection.problems.first();
            return Err(Failure::usage(problem.map_or(none, ToString::to_string))
                .hint("see storage.dir in the cluster file for the data directory path"));
        }
        let output = if self.entries {
            let lines = server.describe_entries(&report.inspection.log.entries);
            format!("{}\n{lines}", json::log_header(&report))
        } else if self.json.is_set() {
            format!("{:#}\n", json::render(&report))
        } else {
            text::render(&report)
        };
        super::emit(&output)?;
        let is_intact = report.inspection.problems.is_empty() && report.inspection.flaws.is_empty();
        Ok(if is_intact { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}

fn build_report(server: &dyn Server, data_dir: &Path) -> Result<Report, StorageError> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let mut attempts = 0;
    loop {
        let user = ReadOnlyDisk::user(data_dir)?;
        let mut inspection = inspect(&disk, data_dir);
        if let Ok(inspection) = &mut inspection {
            server.check_state(inspection, &disk, data_dir);
        }
        attempts += 1;
        let is_intact = inspection.as_ref().is_ok_and(|inspection| {
            inspection.problems.is_empty() && inspection.rebuilds_from.is_none()
        });
        if is_intact || user.is_none() || attempts >= ATTEMPTS_MAX {
            let inspection = inspection?;
            let cluster_id = inspection.cluster_id(&disk, data_dir);
            let machine_version = inspection.machine_version(&disk, data_dir);
            return Ok(Report {
                data_dir: data_dir.to_owned(),
                user,
                inspection,
                cluster_id,
                machine_version,
            });
        }
    }
}

/// Whether the directory contains no node files. A report about it would contain only default
/// values.
fn has_no_node_files(inspection: &Inspection) -> bool {
    let Inspection { identity, log, snapshots, .. } = inspection;
    identity.is_none() && log.segments.is_empty() && log.unread.is_empty() && snapshots.is_empty()
}

/// The current incarnation of each peer. A peer that was removed and added again may have had
/// another incarnation before.
fn peer_incarnations(inspection: &Inspection) -> BTreeMap<NodeId, Incarnation> {
    // Earlier memberships of a node come first, so the map keeps its latest incarnation.
    let peers = inspection.log.hard_state.peers.iter();
    peers.map(|(member, incarnation)| (member.node, *incarnation)).collect()
}
