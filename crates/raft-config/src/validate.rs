//! Validates the file and converts it to a [`ClusterSpec`].

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_console::units::HumanDuration;
use raft_console::yaml::Step::{Item, Key};
use raft_console::yaml::{ConfigError, Source};
use raft_core::{MEMBERS_MAX, NodeId};

use super::base::base_directory;
use super::nodes::{ClusterSection, addresses_by_role, reject_duplicate_names, reject_duplicates};
use super::paths::{
    absolute, check_path, find_shell_expansion, normalize, resolve_dir, set_data_dirs,
};
use super::{AccessRules, ClusterSpec, NodeConfig, RaftConfig, RunnerConfig};
use super::{auth, etcd, listen, raw, security, settings, storage};

/// Linux's ephemeral port range. A server may find such a port taken by an outbound connection.
const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// The parts of the file that methods of [`ClusterSpec`] need later. No method reads the file
/// again.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) source: Source,
    /// Whether the text comes from a regular file, which can be read again.
    pub(super) is_file: bool,
    /// The base directory for relative paths.
    pub(super) base: PathBuf,
    pub(super) access: Option<AccessRules>,
    /// The node that the file lists first.
    pub(super) first_node: NodeId,
    pub(super) cluster: ClusterSection,
    /// `storage.dir` and `runner.logs.dir`, with their placeholders.
    pub(super) data_dir: String,
    pub(super) logs_dir: String,
}

/// Reads and validates a file.
pub(super) fn load(path: &Path) -> Result<ClusterSpec, ConfigError> {
    from_source(Source::read(path)?, path, path.is_file())
}

pub(super) fn from_source(
    source: Source,
    path: &Path,
    is_file: bool,
) -> Result<ClusterSpec, ConfigError> {
    let file = source.parse()?;
    let path = absolute(path).map_err(|error| ConfigError::unreadable(path, error))?;
    check(source, file, path, is_file)
}

/// Validates a cluster as if it were defined by a file in `dir`.
pub(super) fn without_file(
    name: &str,
    nodes: &[(NodeId, &str)],
    dir: &Path,
) -> Result<ClusterSpec, ConfigError> {
    let path = std::path::absolute(dir.join("cluster.yaml"));
    let path = path.map_err(|error| ConfigError::unreadable(dir, error))?;
    let file = raw::File {
        cluster: Some(raw::Cluster { name: Some(name.to_owned()), ..raw::Cluster::default() }),
        nodes: Some(nodes.iter().map(|&(id, addr)| raw_node(id, Some(addr))).collect()),
        ..raw::File::default()
    };
    check(Source::of_bytes(&path, b"")?, file, path, false)
}

fn raw_node(id: NodeId, addr: Option<&str>) -> raw::Node {
    raw::Node { id: id.0, addr: addr.map(str::to_owned), ..raw::Node::default() }
}

/// Returns the configuration that a node `{id: ID, addr: ADDR}` would have in this file. If the
/// file lists the node, it keeps its name, priority and listen addresses.
pub(super) fn joining_node(
    config: &ClusterSpec,
    id: NodeId,
    addr: Option<&str>,
) -> Result<NodeConfig, ConfigError> {
    let Origin { source, base, cluster, data_dir, .. } = &*config.origin;
    let mut nodes: Vec<_> = config.nodes.iter().filter(|node| node.id != id).cloned().collect();
    nodes.push(cluster.node(source, nodes.len(), raw_node(id, addr))?);
    reject_duplicates(source, &nodes)?;
    set_data_dirs(source, &mut nodes, base, &cluster.name, data_dir)?;
    let node = nodes.pop().expect("it was just pushed");
    Ok(match config.node(id).cloned() {
        Some(NodeConfig { name, priority, listen, .. }) => {
            NodeConfig { name, priority, listen, ..node }
        }
        None => node,
    })
}

fn check(
    source: Source,
    file: raw::File,
    path: PathBuf,
    is_file: bool,
) -> Result<ClusterSpec, ConfigError> {
    let base = base_directory(&path);
    if let Some(version) = file.version.filter(|version| *version != 1) {
        let error = source.error(&[Key("version")], format!("unknown version {version}"));
        return Err(error.with_hint("only version 1 is supported"));
    }

    let cluster = file.cluster.unwrap_or_default();
    let listen_host = listen::host(&source, &cluster)?;
    let cluster = ClusterSection::check(&source, cluster)?;
    let storage = file.storage.unwrap_or_default();

    let mut nodes = Vec::new();
    let raw_nodes = file.nodes.unwrap_or_default();
    if raw_nodes.len() > MEMBERS_MAX {
        let message = format!("too many nodes: {}, the maximum is {MEMBERS_MAX}", raw_nodes.len());
        return Err(source.error(&[Key("nodes"), Item(MEMBERS_MAX)], message));
    }
    for (position, node) in raw_nodes.into_iter().enumerate() {
        nodes.push(cluster.node(&source, position, node)?);
    }
    if nodes.is_empty() {
        let error = source.error(&[Key("nodes")], "a cluster needs at least one node");
        return Err(error.with_hint("write `nodes: [{id: 1}, {id: 2}, {id: 3}]`"));
    }
    if nodes.iter().all(NodeConfig::is_learner) {
        let location = [Key("nodes"), Item(0), Key("role")];
        return Err(source.error(&location, "a cluster needs at least one voter"));
    }
    reject_duplicates(&source, &nodes)?;
    reject_duplicate_names(&source, &nodes)?;

    let data_dir = storage.dir.as_deref().unwrap_or(settings::DATA_DIR).to_owned();
    set_data_dirs(&source, &mut nodes, &base, &cluster.name, &data_dir)?;
    let (tls, access) = security::check(&source, file.tls, file.access, &base, &cluster.name)?;
    let first_node = nodes[0].id;
    nodes.sort_by_key(|node| node.id);

    let mut runner_section = file.runner.unwrap_or_default();
    let logs_dir = runner_section.logs.take().and_then(|logs| logs.dir);
    let logs_dir = logs_dir.unwrap_or_else(|| settings::LOGS_DIR.to_owned());
    let raft = raft(&source, file.raft.unwrap_or_default())?;
    let etcd = etcd::check(&source, &file.etcd.unwrap_or_default(), raft.command_bytes_max)?;
    Ok(ClusterSpec {
        auth: auth::check(&source, file.auth.unwrap_or_default(), &base)?,
        storage: storage::check(&source, &storage, etcd.retention.is_some())?,
        etcd,
        raft,
        runner: runner(&source, runner_section, &base, &cluster.name, &logs_dir)?,
        name: cluster.name.clone(),
        nodes,
        path,
        tls,
        access: access.clone(),
        listen_host,
        origin: Arc::new(Origin {
            source,
            is_file,
            base,
            access,
            first_node,
            cluster,
            data_dir,
            logs_dir,
        }),
    })
}

/// Returns warnings about valid but suspicious settings.
pub(super) fn warnings(config: &ClusterSpec) -> Vec<String> {
    let mut warnings = Vec::new();
    let count = config.voters().len();
    if count.is_multiple_of(2) {
        let fewer = count - 1;
        warnings.push(format!("{count} voters tolerate no more failures than {fewer} would"));
    }
    for node in &config.nodes {
        for (role, address) in addresses_by_role(node) {
            let port = address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
            if port.is_some_and(|port| EPHEMERAL_PORTS.contains(&port)) {
                let (first, last) = EPHEMERAL_PORTS.into_inner();
                warnings.push(format!(
                    "the {role} port of node {} ({address}) is in the ephemeral port range \
                     ({first}-{last})",
                    node.id.0
                ));
            }
        }
    }
    let base = config.path.parent().unwrap_or(Path::new("/"));
    let relative_path = |dir: &Path| dir.strip_prefix(base).unwrap_or(dir).display().to_string();
    let dirs = config.nodes.iter().map(|node| &node.data_dir).chain([&config.runner.logs_dir]);
    let unexpanded = dirs.filter_map(|dir| {
        find_shell_expansion(&relative_path(dir)).map(|expansion| (dir, expansion.to_owned()))
    });
    for (dir, expansion) in unexpanded.filter(|(dir, _)| dir.exists()) {
        let dir = dir.display();
        warnings.push(format!("{dir} is in a directory literally named `{expansion}`"));
    }
    if count > 1 && config.raft.election_timeout.width() < config.raft.heartbeat {
        warnings.push(format!(
            "an election timeout of {} has too little jitter, which may cause repeated split votes",
            config.raft.election_timeout
        ));
    }
    warnings
}

fn raft(source: &Source, raft: raw::Raft) -> Result<RaftConfig, ConfigError> {
    let heartbeat = settings::HEARTBEAT.value(source, raft.heartbeat)?.0;
    let election_timeout = raft.election_timeout.unwrap_or(settings::ELECTION_TIMEOUT);
    settings::ELECTION_TIMEOUT_END.check(source, HumanDuration(election_timeout.max()))?;

    let timeout_min = heartbeat * settings::HEARTBEATS_PER_ELECTION_MIN;
    if election_timeout.min() < timeout_min {
        let key = if raft.election_timeout.is_some() { "election_timeout" } else { "heartbeat" };
        let message = format!(
            "a minimum election timeout of {} is too short for a heartbeat of {}: leadership \
             would be unstable",
            HumanDuration(election_timeout.min()),
            HumanDuration(heartbeat)
        );
        let timeout_min = HumanDuration(timeout_min);
        let hint =
            format!("allow for three heartbeats: set election_timeout to at least {timeout_min}");
        return Err(source.error(&[Key("raft"), Key(key)], message).with_hint(hint));
    }

    let snapshot = raft.snapshot.unwrap_or_default();
    Ok(RaftConfig {
        heartbeat,
        election_timeout,
        fast_failover: raft.fast_failover.unwrap_or(settings::FAST_FAILOVER),
        snapshot_entries: settings::SNAPSHOT_ENTRIES.value(source, snapshot.entries)?.0,
        snapshot_bytes: settings::SNAPSHOT_BYTES.value(source, snapshot.bytes)?.0,
        trailing_entries: snapshot.trailing.unwrap_or(settings::SNAPSHOT_TRAILING).0,
        command_bytes_max: settings::COMMAND_MAX.value(source, raft.command_max)?.0,
    })
}

fn runner(
    source: &Source,
    runner: raw::Runner,
    base: &Path,
    name: &str,
    logs: &str,
) -> Result<RunnerConfig, ConfigError> {
    if let Some(bin) = &runner.bin {
        check_path(source, &[Key("runner"), Key("bin")], bin)?;
    }
    let bin = match runner.bin {
        Some(bin) if bin.contains('/') => Some(normalize(&base.join(bin))),
        bin => bin.map(PathBuf::from),
    };
    Ok(RunnerConfig {
        bin,
        ready_timeout: settings::READY_TIMEOUT.value(source, runner.ready_timeout)?.0,
        stop_grace: settings::STOP_GRACE.value(source, runner.stop.unwrap_or_default().grace)?.0,
        logs_dir: resolve_dir(source, &[Key("runner"), Key("logs"), Key("dir")], base, logs, name)?,
    })
}
