//! Creates a temporary cluster for a run: a directory, a cluster file, and free ports.

use std::path::Path;

use anyhow::Context as _;
use raft_config::ClusterSpec;
pub(crate) use raft_config::discovery::ports::IDS_MAX;
use raft_config::discovery::ports::{NONE_FREE, free_base};

use super::ownership::can_generate_cluster;
use super::run_dir::RunDir;
use crate::exit::Failure;

/// The specification of a temporary cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScratchCluster<'a> {
    /// The directory of the cluster. It must be new, empty, or the directory of an earlier run,
    /// because the run overwrites the files in it and removes the data.
    pub(crate) dir: &'a Path,
    /// The start of the cluster file, which names the command that generated it.
    pub(crate) header: &'static str,
    /// How the user can choose another directory.
    pub(crate) hint: &'static str,
    /// The name of the cluster.
    pub(crate) name: &'a str,
    /// The number of initial members.
    pub(crate) nodes: u16,
    /// The highest node ID, at most [`IDS_MAX`]. The ports of all nodes up to this ID must be free.
    pub(crate) ids: u16,
    /// The base port. `None` chooses free ports.
    pub(crate) base_port: Option<u16>,
    /// The sections of the cluster file that follow `nodes`.
    pub(crate) settings: &'a str,
}

impl ScratchCluster<'_> {
    /// Writes the cluster file.
    pub(crate) fn write(&self) -> Result<ClusterSpec, Failure> {
        let Self { dir, header, hint, name, nodes, ids, base_port, settings } = *self;
        check_dir(dir, header, hint)?;
        let base_port = base_port.or_else(|| free_base(ids));
        let base_port = base_port.ok_or_else(|| Failure::usage(NONE_FREE))?;
        let nodes = (1..=nodes).map(|id| format!("{{id: {id}}}")).collect::<Vec<_>>().join(", ");
        let text = format!(
            "{header}, and overwritten by the next one.\nversion: 1\n\
             cluster: {{name: {name}, host: 127.0.0.1, base_port: {base_port}}}\n\
             nodes: [{nodes}]\n{settings}"
        );
        // Another supervisor may be using this directory. Its lock protects its cluster file.
        let _lock = RunDir::at(dir).lock()?;
        let path = dir.join("cluster.yaml");
        raft_console::files::write_whole(&path, text.as_bytes())
            .with_context(|| format!("could not write {}", path.display()))?;
        Ok(ClusterSpec::load(&path)?)
    }
}

/// Rejects a directory that belongs to the user, or to another kind of cluster.
pub(crate) fn check_dir(dir: &Path, header: &str, hint: &str) -> Result<(), Failure> {
    if can_generate_cluster(dir, header)? {
        return Ok(());
    }
    let command = header.rsplit('`').nth(1).unwrap_or_default();
    let error = format!("{} is not empty, and was not created by `{command}`", dir.display());
    Err(Failure::usage(error).hint(hint))
}
