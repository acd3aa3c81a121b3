//! The deprecated cluster file API, implemented as adapters around [`ClusterSpec`].

#![expect(deprecated, reason = "this module defines the deprecated items")]

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use raft_core::{ClusterId, Membership, NodeId};

use crate::cluster::{
    AccessRules, ClusterSpec, ConfigError, MemoryLimits, NodeConfig, RaftConfig, RunnerConfig,
    StorageConfig, TlsMode,
};

/// A subset of [`ClusterSpec`]. Fields and methods have the same meaning, but most methods reread
/// the file.
#[deprecated(note = "use `ClusterSpec`")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "`ClusterSpec` describes the fields")]
pub struct ClusterConfig {
    pub path: PathBuf,
    pub name: String,
    pub nodes: Vec<NodeConfig>,
    pub raft: RaftConfig,
    pub storage: StorageConfig,
    pub runner: RunnerConfig,
}

/// State that has no field in [`ClusterConfig`].
struct LoadedFiles {
    /// The paths of all loaded files, needed to distinguish a deleted file from a configuration
    /// built in code.
    paths: BTreeSet<PathBuf>,
    /// Cached pipe contents, because a pipe can be read only once.
    pipes: BTreeMap<(u64, u64), ClusterSpec>,
}

fn loaded() -> MutexGuard<'static, LoadedFiles> {
    static LOADED: Mutex<LoadedFiles> =
        Mutex::new(LoadedFiles { paths: BTreeSet::new(), pipes: BTreeMap::new() });
    LOADED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Identifies a pipe by device and inode, because several paths can refer to the same pipe.
fn pipe_id(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().filter(|meta| !meta.is_file()).map(|meta| (meta.dev(), meta.ino()))
}

fn read(path: &Path) -> Result<ClusterSpec, ConfigError> {
    let cached = pipe_id(path).and_then(|pipe| loaded().pipes.get(&pipe).cloned());
    cached.map_or_else(|| ClusterSpec::load(path).inspect(record_loaded), Ok)
}

fn record_loaded(spec: &ClusterSpec) {
    let pipe = pipe_id(&spec.path).map(|pipe| (pipe, spec.clone()));
    let mut loaded = loaded();
    loaded.paths.insert(spec.path.clone());
    loaded.pipes.extend(pipe);
}

#[expect(missing_docs, reason = "`ClusterSpec` describes the methods")]
impl ClusterConfig {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        read(path).map(Self::from_spec)
    }

    pub fn locate(explicit: Option<&Path>) -> Result<Option<PathBuf>, ConfigError> {
        ClusterSpec::locate(explicit)
    }

    pub fn node(&self, id: NodeId) -> Option<&NodeConfig> {
        self.nodes.iter().find(|node| node.id == id)
    }

    pub fn cluster_id(&self) -> ClusterId {
        self.with_defaults().cluster_id()
    }

    pub fn membership(&self) -> Membership {
        self.with_defaults().membership()
    }

    pub fn client_endpoints(&self) -> Vec<String> {
        self.with_defaults().client_endpoints()
    }

    pub fn newcomer(&self, id: NodeId, addr: Option<&str>) -> Result<NodeConfig, ConfigError> {
        read(&self.path)?.newcomer(id, addr)
    }

    pub fn listen_host(&self) -> Result<Option<String>, ConfigError> {
        Ok(self.with_file()?.listen_host)
    }

    pub fn memory_limits(&self) -> Result<MemoryLimits, ConfigError> {
        Ok(self.with_file()?.memory_limits)
    }

    pub fn tls(&self) -> Result<TlsMode, ConfigError> {
        Ok(self.with_file()?.tls)
    }

    pub fn access(&self) -> Result<Option<AccessRules>, ConfigError> {
        Ok(self.with_file()?.access)
    }

    pub fn check_data_dirs(&self) -> Result<(), ConfigError> {
        self.to_spec()?.check_data_dirs()
    }

    pub fn check_logs_dir(&self) -> Result<(), ConfigError> {
        self.to_spec()?.check_logs_dir()
    }

    pub fn warnings(&self) -> Vec<String> {
        self.with_file().unwrap_or_else(|_| self.with_defaults()).warnings()
    }

    /// Converts to a [`ClusterSpec`], reading the settings that this type does not hold from the
    /// file.
    ///
    /// Fails if the file has disappeared since [`ClusterConfig::load`]. A configuration that never
    /// had a file uses the defaults.
    pub fn to_spec(&self) -> Result<ClusterSpec, ConfigError> {
        let was_loaded = loaded().paths.contains(&self.path);
        if !was_loaded && matches!(self.path.try_exists(), Ok(false)) {
            return Ok(self.with_defaults());
        }
        self.with_file()
    }

    /// Converts to a [`ClusterSpec`] without reading the file. Settings that this type does not
    /// hold use their defaults, such as no TLS. Internal to this workspace.
    #[doc(hidden)]
    pub fn with_defaults(&self) -> ClusterSpec {
        let spec = ClusterSpec::new("default", &[(NodeId(1), "127.0.0.1:7001")], Path::new("/"));
        self.apply_to(spec.expect("these settings are valid"))
    }

    fn with_file(&self) -> Result<ClusterSpec, ConfigError> {
        let mut spec = read(&self.path)?;
        spec.rename(&self.name)?;
        Ok(self.apply_to(spec))
    }

    fn apply_to(&self, mut spec: ClusterSpec) -> ClusterSpec {
        Self {
            path: spec.path,
            name: spec.name,
            nodes: spec.nodes,
            raft: spec.raft,
            storage: spec.storage,
            runner: spec.runner,
        } = self.clone();
        spec
    }

    fn from_spec(spec: ClusterSpec) -> Self {
        record_loaded(&spec);
        let ClusterSpec { path, name, nodes, raft, storage, runner, .. } = spec;
        Self { path, name, nodes, raft, storage, runner }
    }
}

/// The functions of [`crate::discovery`] for a [`ClusterConfig`].
#[doc(hidden)]
#[deprecated(note = "use `discovery`")]
pub mod local {
    use std::path::{Path, PathBuf};

    use super::{ClusterConfig, ConfigError};
    use crate::discovery::{self, Discovered};
    pub use crate::discovery::{MADE, is_made};

    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Found {
        Nothing,
        One(Box<ClusterConfig>),
        Several(Vec<ClusterConfig>),
    }

    pub fn find(explicit: Option<&Path>) -> Result<Found, ConfigError> {
        Ok(match discovery::find(explicit)? {
            Discovered::Nothing => Found::Nothing,
            Discovered::One(spec) => Found::One(Box::new(ClusterConfig::from_spec(*spec))),
            Discovered::Several(specs) => {
                Found::Several(specs.into_iter().map(ClusterConfig::from_spec).collect())
            }
        })
    }

    pub fn home(config: &ClusterConfig) -> PathBuf {
        discovery::home(&config.with_defaults())
    }

    pub fn is_run(config: &ClusterConfig) -> bool {
        discovery::is_run(&config.with_defaults())
    }
}
