//! `cluster.yaml`: the configuration file shared by servers, clients and the chaos supervisor.
//!
//! The file is fully validated on load: a [`ClusterSpec`] has no duplicate nodes or addresses, and
//! no timeouts that rule out a stable leader. Its paths are absolute, so they do not depend on the
//! working directory.

mod auth;
mod base;
pub mod discovery;
mod etcd;
mod listen;
mod nodes;
mod paths;
mod port_tls;
mod raw;
mod security;
pub mod settings;
mod storage;
mod validate;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fnv::FnvHasher;
use raft_api::contact::NodeAddresses;
use raft_console::units::DurationRange;
use raft_console::yaml::Source;
use raft_core::{ClusterId, Member, Membership, NodeId};

pub use self::auth::{AuthConfig, JwtConfig};
pub use self::base::former_base_directory;
pub use self::etcd::{EtcdConfig, Retention};
pub use self::listen::ListenLists;
pub use self::nodes::NodeRole;
pub use self::port_tls::{PortTls, TlsPorts};
pub use self::security::{AccessRules, ClientRights, TlsFiles, TlsMode};
pub use self::storage::StorageConfig;
pub use raft_console::yaml::ConfigError;

/// The configuration of a cluster. Only [`ClusterSpec::load`] reads the file, so all settings come
/// from one version of it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterSpec {
    /// The absolute path of the file. After [`ClusterSpec::new`], it only appears in messages.
    pub path: PathBuf,
    /// The cluster name, from which [`ClusterSpec::cluster_id`] is derived.
    pub name: String,
    /// The nodes, sorted by ID. Never empty.
    pub nodes: Vec<NodeConfig>,
    /// Raft protocol settings.
    pub raft: RaftConfig,
    /// Disk and memory settings.
    pub storage: StorageConfig,
    /// Settings for starting and stopping processes.
    pub runner: RunnerConfig,
    /// Whether the cluster uses TLS.
    pub tls: TlsMode,
    /// Client permissions. `None` gives every client full access.
    pub access: Option<AccessRules>,
    /// The host that nodes listen on, in brackets for IPv6. With `None`, each node listens on its
    /// advertised addresses.
    pub listen_host: Option<String>,
    /// etcd API settings.
    pub etcd: EtcdConfig,
    /// Password and token settings.
    pub auth: AuthConfig,
    origin: Arc<validate::Origin>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeConfig {
    /// The node ID. Never 0.
    pub id: NodeId,
    /// The peer address, as `host:port`.
    pub peer: String,
    /// The client address, as `host:port`. Empty for `client: announced`, which means that the
    /// address is only configured in that node's own file.
    pub client: String,
    /// The address for health checks and monitoring, as `host:port`. It is empty if the node has
    /// none.
    pub http: String,
    /// The name in etcd's member list.
    pub name: String,
    /// The role, if the file gives one.
    pub role: Option<NodeRole>,
    /// Leadership moves to the healthy voter with the highest priority.
    pub priority: u32,
    /// The listen addresses. For an empty list, see [`ClusterSpec::listen_lists`].
    pub listen: ListenLists,
    /// Additional environment variables for the node's process.
    pub env: BTreeMap<String, String>,
    /// Additional arguments for the node's process, appended to those set by the supervisor.
    pub args: Vec<String>,
    /// The absolute path of the data directory. Nodes on the same host have different directories.
    pub data_dir: PathBuf,
}

/// Raft protocol settings.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RaftConfig {
    /// The leader's heartbeat interval.
    pub heartbeat: Duration,
    /// The range for the randomized election timeout. The lower bound is at least three heartbeat
    /// intervals.
    pub election_timeout: DurationRange,
    /// Whether followers start an election as soon as they detect that the leader's process has
    /// exited, without waiting for the election timeout. This also staggers their timeouts within
    /// the range when the leader goes silent.
    pub fast_failover: bool,
    /// The number of new entries after which a node takes a snapshot.
    pub snapshot_entries: u64,
    /// The size of new entries, in bytes, after which a node takes a snapshot.
    pub snapshot_bytes: u64,
    /// The number of entries retained behind a snapshot for slightly lagging followers.
    pub trailing_entries: u64,
    /// The maximum size of a command in bytes.
    pub command_bytes_max: u64,
}

/// Settings for starting and stopping processes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunnerConfig {
    /// The server binary: an absolute path, or a bare name for the supervisor to look up.
    pub bin: Option<PathBuf>,
    /// The timeout for a node to become ready.
    pub ready_timeout: Duration,
    /// The grace period for a node to shut down.
    pub stop_grace: Duration,
    /// The absolute path of the directory for node logs.
    pub logs_dir: PathBuf,
}

/// The environment variable that specifies the file if the command line does not.
const CONFIG_ENV_VAR: &str = "RAFT_CONFIG";

impl NodeConfig {
    /// Whether the file says that the node does not vote.
    pub fn is_learner(&self) -> bool {
        self.role == Some(NodeRole::Learner)
    }

    /// Returns the addresses of the node.
    pub fn contact(&self) -> NodeAddresses {
        let Self { peer, client, http, .. } = self.clone();
        NodeAddresses { peer, client, http }
    }
}

impl ClusterSpec {
    /// Reads and validates a file.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        validate::load(path)
    }

    /// Validates `text` as if it had been read from `path`, whose directory must exist.
    pub fn of_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        validate::from_source(Source::of_bytes(path, text.as_bytes())?, path, true)
    }

    /// Describes a cluster without a file. `nodes` lists IDs and peer addresses. All other settings
    /// use their defaults, with relative paths resolved against `dir`.
    pub fn new(name: &str, nodes: &[(NodeId, &str)], dir: &Path) -> Result<Self, ConfigError> {
        validate::without_file(name, nodes, dir)
    }

    /// The file from which a running node reloads addresses. `None` if the configuration came from
    /// a pipe or was built in code.
    pub fn file_with_addresses(&self) -> Option<&Path> {
        self.origin.is_file.then_some(&self.path)
    }

    /// The file from which a running node reloads permissions. Also `None` if the application set
    /// them, because a file must not override those.
    pub fn file_with_rights(&self) -> Option<&Path> {
        let is_from_file = self.access == self.origin.access;
        if is_from_file { self.file_with_addresses() } else { None }
    }

    /// The file contents at load time.
    pub fn source(&self) -> &Source {
        &self.origin.source
    }

    /// The base directory for the file's relative paths.
    pub(crate) fn base_dir(&self) -> &Path {
        &self.origin.base
    }

    /// Finds the cluster file. Tries the given path, `RAFT_CONFIG`, then `cluster.yaml` in the
    /// working directory or in `configs/`, and returns `None` if there is none. A specified file
    /// that does not exist is also looked up in `configs/`; if it is not there either, that is an
    /// error.
    pub fn locate(explicit: Option<&Path>) -> Result<Option<PathBuf>, ConfigError> {
        locate_from(Path::new(""), explicit, path_from_env().as_deref())
    }

    /// The note to print if [`ClusterSpec::locate`] falls back to `configs/` for a specified file.
    pub fn substitution(explicit: Option<&Path>) -> Option<String> {
        let specified = explicit.map(Path::to_owned).or_else(path_from_env)?;
        let found = Self::locate(explicit).ok()?.filter(|found| *found != specified)?;
        Some(format!(
            "{} does not exist; using {} as the cluster file",
            specified.display(),
            found.display()
        ))
    }

    /// Returns the node with this ID.
    pub fn node(&self, id: NodeId) -> Option<&NodeConfig> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// The first node in the file, which bootstraps a restored or recovered cluster.
    pub fn first_node(&self) -> Option<&NodeConfig> {
        // The application may have removed that node from `nodes` after loading the file.
        self.node(self.origin.first_node).or(self.nodes.first())
    }

    /// Returns a node's name in etcd's member list. The node need not be in the file.
    pub fn node_name(&self, id: NodeId) -> String {
        self.node(id).map_or_else(|| id.to_string(), |node| node.name.clone())
    }

    /// Returns a node's listen addresses, which default to its advertised ports on `listen_host`.
    pub fn listen_lists(&self, node: &NodeConfig) -> ListenLists {
        let ListenLists { peer, client, http } = node.listen.clone();
        let or_advertised = |list: Vec<String>, address: &String| match address.rsplit_once(':') {
            Some((host, port)) if list.is_empty() => {
                vec![format!("{}:{port}", self.listen_host.as_deref().unwrap_or(host))]
            }
            _ => list,
        };
        ListenLists {
            peer: or_advertised(peer, &node.peer),
            client: or_advertised(client, &node.client),
            http: or_advertised(http, &node.http),
        }
    }

    /// Whether the file omits any node's client address. If so, the leader records the announced
    /// addresses in the Raft log.
    pub fn has_announced_addresses(&self) -> bool {
        self.nodes.iter().any(|node| node.client.is_empty())
    }

    /// Returns the 64-bit FNV-1a hash of the cluster name. Nodes with different hashes reject each
    /// other. This is not the random cluster ID that a running node reports.
    pub fn cluster_id(&self) -> ClusterId {
        let mut hash = FnvHasher::default();
        hash.write(self.name.as_bytes());
        ClusterId(hash.finish())
    }

    /// Returns the nodes that vote in a new cluster.
    pub fn voters(&self) -> BTreeSet<NodeId> {
        self.nodes.iter().filter(|node| !node.is_learner()).map(|node| node.id).collect()
    }

    /// Returns the initial configuration of a new cluster.
    pub fn membership(&self) -> Membership {
        let member = |node: &NodeConfig| {
            // All nodes must bootstrap with the same configuration, even if their files differ.
            let addresses = if self.has_announced_addresses() {
                NodeAddresses { peer: node.peer.clone(), ..NodeAddresses::default() }
            } else {
                node.contact()
            };
            Member { contact: addresses.encode(), ..Member::default() }
        };
        let records = self.nodes.iter().map(|node| (node.id, member(node))).collect();
        let learners = self.nodes.iter().filter(|node| node.is_learner()).map(|node| node.id);
        Membership { records, learners: learners.collect(), ..Membership::of_voters(self.voters()) }
    }

    /// Returns the configuration of a joining node, which need not be in the file. Its addresses
    /// and its directory are the same as for a node `{id: ID, addr: ADDR}` in the file.
    pub fn newcomer(&self, id: NodeId, addr: Option<&str>) -> Result<NodeConfig, ConfigError> {
        validate::joining_node(self, id, addr)
    }

    /// Returns the client addresses in the file, in node order.
    pub fn client_endpoints(&self) -> Vec<String> {
        self.nodes
            .iter()
            .map(|node| node.client.clone())
            .filter(|address| !address.is_empty())
            .collect()
    }

    /// Checks whether the data directories may be created. Fails if `storage.dir` relies on shell
    /// expansion, as in `~/raft`. Call this before creating a data directory. Existing directories
    /// remain in use, and [`ClusterSpec::warnings`] reports them.
    pub fn check_data_dirs(&self) -> Result<(), ConfigError> {
        paths::check_data_dirs(self)
    }

    /// Fails if the node's data directory is empty, but there is data where an older version would
    /// have stored it.
    pub fn check_former_data_dir(&self, node: &NodeConfig) -> Result<(), ConfigError> {
        paths::check_former_data_dir(self, node)
    }

    /// Checks whether the logs directory, `runner.logs.dir`, may be created. The rules are the same
    /// as for [`ClusterSpec::check_data_dirs`].
    pub fn check_logs_dir(&self) -> Result<(), ConfigError> {
        paths::check_logs_dir(self)
    }

    /// Returns one-line warnings about valid but suspicious settings.
    pub fn warnings(&self) -> Vec<String> {
        [validate::warnings(self), self.access_warnings()].concat()
    }
}

pub(crate) fn path_from_env() -> Option<PathBuf> {
    std::env::var_os(CONFIG_ENV_VAR).filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// Implements [`ClusterSpec::locate`] without access to the environment. `working_dir` is the
/// working directory, or empty.
fn locate_from(
    working_dir: &Path,
    explicit: Option<&Path>,
    env: Option<&Path>,
) -> Result<Option<PathBuf>, ConfigError> {
    let specified =
        explicit.map(|path| (path, None)).or(env.map(|path| (path, Some(CONFIG_ENV_VAR))));
    let candidates = match specified {
        Some((path, _)) if path.is_absolute() => vec![path.to_owned()],
        Some((path, _)) => vec![working_dir.join(path), working_dir.join("configs").join(path)],
        None => {
            ["cluster.yaml", "configs/cluster.yaml"].map(|path| working_dir.join(path)).to_vec()
        }
    };
    // Accept pipes too, as in `--config <(...)`.
    let is_readable = |path: &&PathBuf| path.metadata().is_ok_and(|metadata| !metadata.is_dir());
    match candidates.iter().find(is_readable) {
        Some(found) => Ok(Some(found.clone())),
        None => match specified {
            Some((path, variable)) => match candidates.iter().find(|path| path.is_dir()) {
                Some(directory) => Err(ConfigError::directory(directory, variable)),
                None => Err(ConfigError::not_found(path, variable, &candidates)),
            },
            None => Ok(None),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An explicit path overrides the environment variable, which overrides the default paths. If a
    /// specified file does not exist, the error lists the paths tried.
    #[test]
    fn the_file_is_found_in_order() {
        let dir = tempfile::tempdir().unwrap();
        let working_dir = dir.path();
        let locate = |explicit: Option<&str>, env: Option<&str>| {
            locate_from(working_dir, explicit.map(Path::new), env.map(Path::new))
        };
        assert_eq!(locate(None, None).unwrap(), None);

        std::fs::create_dir(working_dir.join("configs")).unwrap();
        for name in ["configs/cluster.yaml", "configs/five.yaml"] {
            std::fs::write(working_dir.join(name), "").unwrap();
        }
        assert_eq!(locate(None, None).unwrap(), Some(working_dir.join("configs/cluster.yaml")));
        std::fs::write(working_dir.join("cluster.yaml"), "").unwrap();
        assert_eq!(locate(None, None).unwrap(), Some(working_dir.join("cluster.yaml")));
        let five = Some(working_dir.join("configs/five.yaml"));
        assert_eq!(locate(None, Some("five.yaml")).unwrap(), five);
        assert_eq!(locate(Some("configs/five.yaml"), Some("none.yaml")).unwrap(), five);

        let error = locate(Some("none.yaml"), None).unwrap_err();
        assert!(error.is_not_found());
        let hint = error.hint().unwrap();
        assert!(hint.contains("configs/none.yaml"), "{hint}");
        let error = locate(None, Some("none.yaml")).unwrap_err();
        assert!(error.to_string().contains("RAFT_CONFIG"), "{error}");

        let error = locate(Some("configs"), None).unwrap_err();
        assert!(error.to_string().ends_with("configs: is a directory, not a file"), "{error}");
        assert!(!error.is_not_found());
    }
}
