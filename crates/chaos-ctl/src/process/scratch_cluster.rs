//! Creates a temporary cluster for a run: a directory, a cluster file, and free ports.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use raft_api::cluster::ClusterSpec;
pub(crate) use raft_api::discovery::ports::IDS_MAX;
use raft_api::discovery::ports::{NONE_FREE, free_base};

use super::new_files::is_unused;
use super::run_dir::RunDir;
use crate::exit::Failure;

/// The specification of a temporary cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScratchCluster<'a> {
    /// The directory of the cluster. It must be new, empty, or the directory of an earlier run,
    /// because the run overwrites the files in it and removes the data.
    pub(crate) dir: &'a Path,
    /// The marker at the start of the cluster file, which identifies a directory created by
    /// `chaos-ctl`.
    pub(crate) mark: &'static str,
    /// How the user can choose another directory.
    pub(crate) hint: &'static str,
    /// The rest of the cluster file, with the placeholders `BASE_PORT` and `NAME` for the base port
    /// and the cluster name.
    pub(crate) yaml: &'a str,
    /// The name of the cluster.
    pub(crate) name: &'a str,
    /// The highest node ID, at most [`IDS_MAX`]. The ports of all nodes up to this ID must be free.
    pub(crate) ids: u16,
}

impl ScratchCluster<'_> {
    /// Chooses free ports and writes the cluster file.
    pub(crate) fn write(&self) -> Result<ClusterSpec, Failure> {
        let Self { dir, mark, hint, yaml, name, ids } = *self;
        fs::create_dir_all(dir).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", dir.display()))
        })?;
        check_dir(dir, mark, hint)?;
        let path = dir.join("cluster.yaml");
        let base = free_base(ids).ok_or_else(|| Failure::usage(NONE_FREE))?;
        // Another supervisor may be using this directory. Its lock protects its cluster file.
        drop(RunDir::at(dir).lock()?);
        let yaml = yaml.replace("BASE_PORT", &base.to_string()).replace("NAME", name);
        raft_console::files::write_whole(
            &path,
            format!("{mark}, and overwritten by the next one.\n{yaml}").as_bytes(),
        )
        .with_context(|| format!("could not write {}", path.display()))?;
        Ok(ClusterSpec::load(&path)?)
    }
}

/// Rejects a directory that contains user files.
pub(crate) fn check_dir(dir: &Path, mark: &str, hint: &str) -> Result<(), Failure> {
    let config = fs::read_to_string(dir.join("cluster.yaml")).unwrap_or_default();
    if !dir.exists() || config.starts_with(mark) {
        return Ok(());
    }
    let name = dir.display();
    let unused = is_unused(dir)
        .map_err(|error| Failure::usage(format!("could not read {name}: {error}")))?;
    if !unused {
        let command = mark.rsplit('`').nth(1).unwrap_or_default();
        let error = format!("{name} is not empty, and was not created by `{command}`");
        return Err(Failure::usage(error).hint(hint));
    }
    Ok(())
}
