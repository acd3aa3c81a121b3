//! Checks that etcd's data can be imported, and that it fits in memory and on the new disk.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use nix::sys::statvfs::statvfs;
use nix::unistd::{AccessFlags, access};
use raft_config::ClusterSpec;
use raft_console::numbers::counted;
use raft_console::units::ByteSize;
use raft_core::NodeId;
use raft_etcd::snapshot::{
    EtcdDir, EtcdMember, ImportedDir, Importer, Scope, SnapshotError, is_database, lock_database,
};
use raft_replica::RevisionBump;

use super::{Failure, Report};
use crate::memory::available::available;
use crate::recover::{importer, importer_for};

/// How many times to read the database of a running etcd. It reuses pages, especially during a
/// compaction, so an intact file can appear corrupt.
const ATTEMPTS_MAX: usize = 10;

/// The result of a dry run of the import.
pub(super) struct EtcdData {
    /// Empty for a snapshot, which can list former members.
    pub(super) members: Vec<EtcdMember>,
    source: PathBuf,
    /// The canonical path, if the source is a directory.
    real_dir: Option<PathBuf>,
    file_bytes: u64,
    /// The number of keys, and the quota that they need.
    size: Option<(usize, u64)>,
    problems: Vec<SnapshotError>,
}

impl EtcdData {
    pub(super) fn read(source: &Path) -> Result<Self, Failure> {
        let name = source.display();
        let unreadable = |error| Failure::usage(format!("cannot read {name}: {error}"));
        let dir = EtcdDir::find(source);
        let path = dir.as_ref().map_or_else(|| source.to_owned(), EtcdDir::database);
        // Opening a pipe could block.
        let metadata = path.metadata().map_err(unreadable)?;
        if metadata.is_dir() {
            source.read_dir().map_err(unreadable)?;
        }
        let file = metadata.is_file().then(|| File::open(&path)).transpose().map_err(unreadable)?;
        let Some(file) = file.filter(|file| is_database(&|at, buffer| file.read_at(buffer, at)))
        else {
            let error = format!("{name} is neither an etcd data directory nor an etcd snapshot");
            return Err(
                Failure::usage(error).hint("pass the directory that contains member/snap/db")
            );
        };
        let read_at = |offset, buffer: &mut [u8]| file.read_at(buffer, offset);

        let is_running = matches!(lock_database(&path), Err(SnapshotError::InUse));
        // The keys of a dry run must fit beside etcd.
        let importer = importer(available(1) / 3, Scope::DryRun);
        let read = || {
            let ImportedDir { members, content, .. } = match &dir {
                Some(dir) if is_running => dir.preview(&importer)?,
                Some(dir) => dir.import(&importer)?,
                None => {
                    let importer = Importer { skips_checksum: is_running, ..importer };
                    return Ok((Vec::new(), importer.read(&read_at)?));
                }
            };
            Ok((members, content))
        };
        let is_torn =
            |result: &Result<_, _>| is_running && matches!(result, Err(SnapshotError::Damaged(_)));
        let Some(result) = (0..ATTEMPTS_MAX).map(|_| read()).find(|result| !is_torn(result)) else {
            return Err(Failure::usage(format!("{name} changed too quickly to be read"))
                .hint("try again, or pass a file from `etcdctl snapshot save`"));
        };

        let mut data = Self {
            members: Vec::new(),
            source: source.to_owned(),
            real_dir: dir.and_then(|_| source.canonicalize().ok()),
            file_bytes: metadata.len(),
            size: None,
            problems: Vec::new(),
        };
        match result {
            Ok((members, content)) => {
                data.members = members;
                data.size = Some((content.store.len(), importer.quota_for(&content)));
                data.problems.extend(content.problems);
            }
            Err(SnapshotError::Unreadable(error)) => return Err(unreadable(error)),
            Err(problem) => data.problems.push(problem),
        }
        Ok(data)
    }

    /// `config` is `None` if the settings are unreadable. With `creates_dir`, the member creates
    /// its own data directory.
    pub(super) fn check(
        &self,
        config: Option<&(ClusterSpec, NodeId)>,
        creates_dir: bool,
        report: &mut Report,
    ) {
        report.problems.extend(self.problems.iter().map(|problem| {
            Failure::usage(format!("{} {problem}", self.source.display()))
                .maybe_hint(problem.hint())
        }));
        if self.real_dir.is_none() {
            let warning = "the member list and v2 keys were not checked, because that needs etcd's \
                           data directory";
            report.warnings.push(warning.to_owned());
        }
        let Some((keys, needed)) = self.size else { return };
        let member = config.and_then(|(config, id)| Some((config, config.node(*id)?)));
        let Some((config, member)) = member else { return };

        let Importer { bytes_max: quota, scope, .. } =
            importer_for(config, member, RevisionBump::NONE);
        let sizes = format!("{} of a quota of {}", mib(needed), mib(quota));
        report.checked.push(("data", format!("{}, which need {sizes}", counted(keys, "key"))));
        if quota < needed {
            report.problems.push(Failure::usage(format!("the data needs {sizes}")).hint(format!(
                "give each member at least {} of memory, and raise --quota-backend-bytes if it is set",
                mib(3 * needed)
            )));
        }

        // Using the directory itself has been reported with the settings.
        let mut outer_dirs = member.data_dir.ancestors().skip(2);
        if outer_dirs.any(|dir| Some(dir) == self.real_dir.as_deref()) {
            let error = "--data-dir is inside etcd's data directory, and would be deleted with it";
            report.problems.push(Failure::usage(error).hint("use a separate directory"));
        }
        let Some(dir) = member.data_dir.ancestors().find(|dir| dir.exists()) else { return };
        if creates_dir && let Err(error) = access(dir, AccessFlags::W_OK | AccessFlags::X_OK) {
            let error = format!("cannot write to {}: {}", dir.display(), error.desc());
            report.problems.push(Failure::usage(error).hint("change its owner, or --data-dir"));
        }
        let history =
            if let Scope::History(bytes) = scope { bytes.min(self.file_bytes) } else { 0 };
        if let Ok(disk) = statvfs(dir)
            && let free = disk.blocks_available().saturating_mul(disk.fragment_size())
            && free < needed + history
        {
            let error = format!(
                "the import needs up to {} in {}, but only {} are free",
                mib(needed + history),
                dir.display(),
                mib(free)
            );
            report.problems.push(Failure::usage(error).hint("free some space"));
        }
    }
}

/// Rounds up to whole MiB.
fn mib(bytes: u64) -> ByteSize {
    ByteSize(bytes.next_multiple_of(1 << 20))
}
