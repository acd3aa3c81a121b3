//! `cluster.yaml`: the configuration file that servers, clients and the chaos runner read.
//!
//! The file is checked completely before a program can use it: a [`ClusterSpec`] cannot contain a
//! node twice, use an address twice, or contain timeouts with which no leader could last. Its paths
//! are absolute, so the file means the same directories from every working directory.

mod auth;
mod base;
mod etcd;
mod listen;
mod node_options;
mod nodes;
mod paths;
mod port_tls;
mod raw;
mod security;
#[doc(hidden)]
pub mod settings;
mod validate;

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fnv::FnvHasher;
use raft_core::{ClusterId, Member, Membership, NodeId};

use crate::contact::NodeAddresses;
use raft_console::units::DurationRange;
use raft_console::yaml::Source;

#[doc(hidden)]
pub use self::auth::{AuthConfig, JwtConfig};
#[doc(hidden)]
pub use self::base::former_base_directory;
pub use self::etcd::{EtcdConfig, Retention};
#[doc(hidden)]
pub use self::node_options::ListenLists;
#[doc(hidden)]
pub use self::port_tls::{PortTls, TlsPorts};
pub use self::security::{AccessRules, ClientRights, TlsFiles, TlsMode};
#[expect(deprecated, reason = "the former path")]
pub use crate::compat::ClusterConfig;
pub use raft_console::yaml::ConfigError;

/// The configuration of a cluster. Only [`ClusterSpec::load`] reads the file, so all settings come from
/// one version of it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterSpec {
    /// The absolute path of the file. After [`ClusterSpec::new`], it only appears in messages.
    pub path: PathBuf,
    /// The name of the cluster. [`ClusterSpec::cluster_id`] is computed from it.
    pub name: String,
    /// The nodes, in ascending order of their ids. There is at least one node.
    pub nodes: Vec<NodeConfig>,
    /// The settings of the Raft protocol.
    pub raft: RaftConfig,
    /// The settings of the log.
    pub storage: StorageConfig,
    /// The settings for starting and stopping processes.
    pub runner: RunnerConfig,
    /// Whether the cluster uses TLS.
    pub tls: TlsMode,
    /// The rights of the clients. `None` means that every client has all rights.
    pub access: Option<AccessRules>,
    /// The limits of each node's memory.
    pub memory_limits: MemoryLimits,
    /// The host at which the nodes listen, with an IPv6 address in brackets. `None`: each node
    /// listens at its addresses.
    pub listen_host: Option<String>,
    /// The limits of the history of changes.
    pub history: HistoryLimits,
    /// The settings of etcd's API.
    pub etcd: EtcdConfig,
    /// The settings for passwords and tokens. They are internal to the project.
    #[doc(hidden)]
    pub auth: AuthConfig,
    node_options: BTreeMap<NodeId, node_options::NodeOptions>,
    origin: Arc<validate::Origin>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeConfig {
    /// The id of the node. It is never 0.
    pub id: NodeId,
    /// The address for other nodes, as `host:port`.
    pub peer: String,
    /// The address for clients, as `host:port`. It is empty if the node announces it.
    pub client: String,
    /// The address for health checks and monitoring, as `host:port`. It is empty if the node has none.
    pub http: String,
    /// Additional environment variables for the node's process.
    pub env: BTreeMap<String, String>,
    /// Additional arguments for the node's process. They follow the runner's own arguments.
    pub args: Vec<String>,
    /// The absolute path of the data directory. Nodes on the same host have different directories.
    pub data_dir: PathBuf,
}

/// The settings of the Raft protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftConfig {
    /// The interval between heartbeats of a leader.
    pub heartbeat: Duration,
    /// The range of the election timeout: a node without a leader starts an election after a
    /// time from this range. The lower bound is at least three heartbeats.
    pub election_timeout: DurationRange,
    /// Whether the nodes elect a new leader as soon as they detect that the leader's process has
    /// exited, without waiting for the election timeout. The followers of a silent leader then also
    /// take turns within the range of the election timeout.
    pub fast_failover: bool,
    /// The number of new entries after which a node takes a snapshot.
    pub snapshot_entries: u64,
    /// The size of new entries, in bytes, after which a node takes a snapshot.
    pub snapshot_bytes: u64,
    /// The number of entries that a node keeps in its log although a snapshot covers them, for
    /// followers that are slightly behind.
    pub trailing_entries: u64,
    /// The maximum size of a command in bytes.
    pub command_bytes_max: u64,
}

/// The settings of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageConfig {
    /// The size of a segment file in bytes.
    pub segment_bytes: u64,
}

/// The limits of a node's memory. The server chooses the limits that the file does not contain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemoryLimits {
    /// The number of bytes that a node should not exceed for its state, its log and its snapshots.
    pub memory: Option<u64>,
    /// The maximum memory for all keys and values.
    pub quota: Option<u64>,
}

impl MemoryLimits {
    /// The smallest value of `memory` with which a node works.
    pub const MEMORY_MIN: u64 = 64 << 20;
}

/// The limits of the history, which serves watches and reads at old revisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HistoryLimits {
    /// The maximum size of the history in memory.
    pub bytes_max: u64,
    /// The maximum size of the history in snapshots and backups.
    pub saved_bytes_max: u64,
}

/// The settings for starting and stopping processes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunnerConfig {
    /// The server's program. The runner searches for a plain name, and any other path is absolute.
    pub bin: Option<PathBuf>,
    /// The time limit for a node to become ready.
    pub ready_timeout: Duration,
    /// The time limit for a node to stop on request.
    pub stop_grace: Duration,
    /// The absolute path of the directory for the nodes' output.
    pub logs_dir: PathBuf,
}

/// The environment variable that names the file if the command line does not.
const ENV: &str = "RAFT_CONFIG";

impl NodeConfig {
    /// Returns the addresses of the node.
    pub fn contact(&self) -> NodeAddresses {
        let Self { peer, client, http, .. } = self.clone();
        NodeAddresses { peer, client, http }
    }
}

impl ClusterSpec {
    /// Reads and checks a file.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        validate::load(path)
    }

    /// Checks the text that the file at `path` shall have. Its directory must exist. This function is
    /// internal to the project.
    #[doc(hidden)]
    pub fn of_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        validate::of_source(Source::of_bytes(path, text.as_bytes())?, path, true)
    }

    /// Describes a cluster without a file. `nodes` are the ids with their addresses for peers. All other
    /// settings are those of a file in `dir` that contains only the name and these nodes.
    pub fn new(name: &str, nodes: &[(NodeId, &str)], dir: &Path) -> Result<Self, ConfigError> {
        validate::without_file(name, nodes, dir)
    }

    /// The file in which a running node finds later changes of the addresses. `None` if the
    /// configuration comes from a pipe or from a program. It is internal to the project.
    #[doc(hidden)]
    pub fn file_with_addresses(&self) -> Option<&Path> {
        self.origin.is_file.then_some(&self.path)
    }

    /// The file in which a running node finds later changes of the rights. Also `None` if a program
    /// has set the rights, because a file must not replace them. It is internal to the project.
    #[doc(hidden)]
    pub fn file_with_rights(&self) -> Option<&Path> {
        let has_rights_of_file = self.access == self.origin.access;
        if has_rights_of_file { self.file_with_addresses() } else { None }
    }

    /// The text of the file when it was read. It is internal to the project.
    #[doc(hidden)]
    pub fn source(&self) -> &Source {
        &self.origin.source
    }

    /// Finds the cluster file: the given file, or the file in the environment variable
    /// `RAFT_CONFIG`, or `cluster.yaml` in the working directory or in `configs/`. Returns `None`
    /// if there is no such file. A named file that does not exist is also searched in `configs/`, and
    /// is an error if it is not there either.
    pub fn locate(explicit: Option<&Path>) -> Result<Option<PathBuf>, ConfigError> {
        locate_from(Path::new(""), explicit, named_in_environment().as_deref())
    }

    /// The note for the user if [`ClusterSpec::locate`] takes a file in `configs/` in place of the
    /// named file. It is internal to the project.
    #[doc(hidden)]
    pub fn substitution(explicit: Option<&Path>) -> Option<String> {
        let named = explicit.map(Path::to_owned).or_else(named_in_environment)?;
        let found = Self::locate(explicit).ok()?.filter(|found| *found != named)?;
        Some(format!(
            "{} does not exist, so the cluster file is {}",
            named.display(),
            found.display()
        ))
    }

    /// Returns the node with this id.
    pub fn node(&self, id: NodeId) -> Option<&NodeConfig> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// The node that the file lists first. A restored or recovered cluster begins with it. Internal.
    #[doc(hidden)]
    pub fn first_node(&self) -> Option<&NodeConfig> {
        // A program may have changed the list.
        self.node(self.origin.first_node).or(self.nodes.first())
    }

    /// Returns the name of a node in etcd's list of members. The node need not be in the file.
    pub fn node_name(&self, id: NodeId) -> String {
        let named = self.node_options.get(&id).map(|options| options.name.clone());
        named.unwrap_or_else(|| node_options::default_name(id))
    }

    /// Returns the addresses at which a node listens. It is internal to the project.
    #[doc(hidden)]
    pub fn listen_lists(&self, node: &NodeConfig) -> ListenLists {
        let given = self.node_options.get(&node.id).map(|options| options.listen.clone());
        let ListenLists { peer, client, http } = given.unwrap_or_default();
        let or_at = |list: Vec<String>, address: &String| match address.rsplit_once(':') {
            Some((host, port)) if list.is_empty() => {
                vec![format!("{}:{port}", self.listen_host.as_deref().unwrap_or(host))]
            }
            _ => list,
        };
        ListenLists {
            peer: or_at(peer, &node.peer),
            client: or_at(client, &node.client),
            http: or_at(http, &node.http),
        }
    }

    /// Whether the file lacks the client address of a node. The leader then writes the addresses that the
    /// nodes announce into the log. It is internal to the project.
    #[doc(hidden)]
    pub fn has_announced_addresses(&self) -> bool {
        self.nodes.iter().any(|node| node.client.is_empty())
    }

    /// Returns the hash of the cluster's name (FNV-1a, 64 bits). Nodes with different hashes refuse
    /// each other. This is not the cluster's random id, which a running node reports.
    pub fn cluster_id(&self) -> ClusterId {
        let mut hash = FnvHasher::default();
        hash.write(self.name.as_bytes());
        ClusterId(hash.finish())
    }

    /// Returns the initial configuration of a new cluster, in which every node is a voter.
    pub fn membership(&self) -> Membership {
        let member = |node: &NodeConfig| {
            // All nodes must begin with the same configuration, although their files differ.
            let addresses = if self.has_announced_addresses() {
                NodeAddresses { peer: node.peer.clone(), ..NodeAddresses::default() }
            } else {
                node.contact()
            };
            Member { contact: addresses.encode(), ..Member::default() }
        };
        let seats = self.nodes.iter().map(|node| (node.id, member(node))).collect();
        let voters = Membership::of_voters(self.nodes.iter().map(|node| node.id));
        Membership { seats, ..voters }
    }

    /// Returns the configuration of a joining node, which need not be in the file. Its addresses
    /// and its directory are the same as for a node `{id: ID, addr: ADDR}` in the file.
    pub fn newcomer(&self, id: NodeId, addr: Option<&str>) -> Result<NodeConfig, ConfigError> {
        validate::newcomer(self, id, addr)
    }

    /// Returns the addresses for clients that the file contains, in the order of the nodes.
    pub fn client_endpoints(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.client.clone()).filter(|it| !it.is_empty()).collect()
    }

    /// Checks whether a program may create the data directories. The result is an error if
    /// `storage.dir` contains a part that only a shell would replace, such as `~` in `~/raft`. Call
    /// this function before creating a data directory. Existing directories remain in use, and
    /// [`ClusterSpec::warnings`] names them.
    pub fn check_data_dirs(&self) -> Result<(), ConfigError> {
        paths::check_data_dirs(self)
    }

    /// Fails if the node's directory has no data, but the directory that older programs chose for it
    /// has. It is internal to the project.
    #[doc(hidden)]
    pub fn check_former_data_dir(&self, node: &NodeConfig) -> Result<(), ConfigError> {
        paths::check_former_data_dir(self, node)
    }

    /// Checks whether a program may create the directory for the nodes' output, `runner.logs.dir`.
    /// The rules are the same as for [`ClusterSpec::check_data_dirs`].
    pub fn check_logs_dir(&self) -> Result<(), ConfigError> {
        paths::check_logs_dir(self)
    }

    /// Returns warnings about settings that are valid but probably a mistake, one line each.
    pub fn warnings(&self) -> Vec<String> {
        [validate::warnings(self), self.access_warnings()].concat()
    }

    /// Checks the sections `tls` and `access` again, for a cluster with another name than in its file.
    pub(crate) fn rename(&mut self, name: &str) -> Result<(), ConfigError> {
        let raw::File { tls, access, .. } = self.source().parse()?;
        let (mode, _rules) = security::check(self.source(), tls, access, &self.origin.base, name)?;
        self.tls = mode;
        name.clone_into(&mut self.name);
        Ok(())
    }
}

pub(crate) fn named_in_environment() -> Option<PathBuf> {
    std::env::var_os(ENV).filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// Implements [`ClusterSpec::locate`] without access to the environment. `here` is the working
/// directory, or empty.
fn locate_from(
    here: &Path,
    explicit: Option<&Path>,
    env: Option<&Path>,
) -> Result<Option<PathBuf>, ConfigError> {
    let named = explicit.map(|path| (path, None)).or(env.map(|path| (path, Some(ENV))));
    let candidates = match named {
        Some((path, _)) if path.is_absolute() => vec![path.to_owned()],
        Some((path, _)) => vec![here.join(path), here.join("configs").join(path)],
        None => ["cluster.yaml", "configs/cluster.yaml"].map(|path| here.join(path)).to_vec(),
    };
    // A pipe is as good as a file. `--config <(...)` names one.
    let is_readable = |path: &&PathBuf| path.metadata().is_ok_and(|about| !about.is_dir());
    match candidates.iter().find(is_readable) {
        Some(found) => Ok(Some(found.clone())),
        None => match named {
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

    /// The given file has priority over the environment variable, which has priority over the
    /// default paths. If a named file does not exist, the error names the paths that were tried.
    #[test]
    fn the_file_is_found_in_order() {
        let dir = tempfile::tempdir().unwrap();
        let here = dir.path();
        let locate = |explicit: Option<&str>, env: Option<&str>| {
            locate_from(here, explicit.map(Path::new), env.map(Path::new))
        };
        assert_eq!(locate(None, None).unwrap(), None);

        std::fs::create_dir(here.join("configs")).unwrap();
        for name in ["configs/cluster.yaml", "configs/five.yaml"] {
            std::fs::write(here.join(name), "").unwrap();
        }
        assert_eq!(locate(None, None).unwrap(), Some(here.join("configs/cluster.yaml")));
        std::fs::write(here.join("cluster.yaml"), "").unwrap();
        assert_eq!(locate(None, None).unwrap(), Some(here.join("cluster.yaml")));
        let five = Some(here.join("configs/five.yaml"));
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
