//! Checks the content of the file and converts it to a [`ClusterSpec`].

use std::fmt;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_core::{MEMBERS_MAX, NodeId};

use super::base::base_directory;
use super::nodes::{ClusterSection, refuse_duplicates, roles};
use super::paths::{absolute, check_path, directory, normalized, set_data_dirs, shell_word};
use super::{AccessRules, HistoryLimits, auth, etcd, listen, node_options, raw, security};
use super::{ClusterSpec, MemoryLimits, NodeConfig, RaftConfig, RunnerConfig, StorageConfig};
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};
use raft_console::yaml::Step::{self, Item, Key};
use raft_console::yaml::{ConfigError, Source};

/// The values of missing settings.
pub(super) mod default {
    use std::time::Duration;

    pub(crate) const NAME: &str = "default";
    pub(crate) const HOST: &str = "127.0.0.1";
    pub(crate) const BASE_PORT: u64 = 7000;
    pub(crate) const HEARTBEAT: Duration = Duration::from_millis(50);
    pub(crate) const ELECTION_TIMEOUT: [Duration; 2] =
        [Duration::from_millis(300), Duration::from_millis(600)];
    pub(crate) const SNAPSHOT_ENTRIES: u64 = u64::MAX;
    pub(crate) const SNAPSHOT_BYTES: u64 = 32 << 20;
    pub(crate) const TRAILING_ENTRIES: u64 = 10_000;
    pub(crate) const COMMAND_BYTES_MAX: u64 = 4 << 20;
    pub(crate) const SEGMENT_BYTES: u64 = 64 << 20;
    pub(crate) const HISTORY_BYTES: u64 = 64 << 20;
    pub(crate) const HISTORY_SAVED_BYTES: u64 = 1 << 20;
    pub(crate) const DATA_DIR: &str = ".raft/{name}/n{id}";
    pub(crate) const LOGS_DIR: &str = ".raft/{name}/logs";
    pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(10);
    pub(crate) const STOP_GRACE: Duration = Duration::from_secs(5);
}

/// The minimum number of heartbeats in the shortest election timeout, so that one heartbeat can be
/// late and another heartbeat can be lost.
const HEARTBEATS_PER_ELECTION_MIN: u32 = 3;

/// The ports that Linux uses for outgoing connections. A server with such a port sometimes finds it
/// in use.
const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// The parts of the file that methods of [`ClusterSpec`] need later. No method reads the file again.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) source: Source,
    /// Whether the text comes from a regular file, which can be read again.
    pub(super) is_file: bool,
    /// The directory at which relative paths begin.
    pub(super) base: PathBuf,
    pub(super) access: Option<AccessRules>,
    /// The node that the file lists first.
    pub(super) first_node: NodeId,
    pub(super) cluster: ClusterSection,
    /// `storage.dir` and `runner.logs.dir`, with their placeholders.
    pub(super) data_dir: String,
    pub(super) logs_dir: String,
}

/// Reads and checks a file.
pub(super) fn load(path: &Path) -> Result<ClusterSpec, ConfigError> {
    of_source(Source::read(path)?, path, path.is_file())
}

pub(super) fn of_source(
    source: Source,
    path: &Path,
    is_file: bool,
) -> Result<ClusterSpec, ConfigError> {
    let file = source.parse()?;
    let path = absolute(path).map_err(|error| ConfigError::unreadable(path, error))?;
    check(source, file, path, is_file)
}

/// Checks a cluster as if a file in `dir` contained it.
pub(super) fn without_file(
    name: &str,
    nodes: &[(NodeId, &str)],
    dir: &Path,
) -> Result<ClusterSpec, ConfigError> {
    let path = std::path::absolute(dir.join("cluster.yaml"));
    let path = path.map_err(|error| ConfigError::unreadable(dir, error))?;
    let file = raw::File {
        cluster: Some(raw::Cluster { name: Some(name.to_owned()), ..raw::Cluster::default() }),
        nodes: Some(nodes.iter().map(|&(id, addr)| node_at(id, Some(addr))).collect()),
        ..raw::File::default()
    };
    check(Source::of_bytes(&path, b"")?, file, path, false)
}

fn node_at(id: NodeId, addr: Option<&str>) -> raw::Node {
    raw::Node { id: id.0, addr: addr.map(str::to_owned), ..raw::Node::default() }
}

/// Returns the configuration that a node `{id: ID, addr: ADDR}` would have in this file.
pub(super) fn newcomer(
    config: &ClusterSpec,
    id: NodeId,
    addr: Option<&str>,
) -> Result<NodeConfig, ConfigError> {
    let Origin { source, base, cluster, data_dir, .. } = &*config.origin;
    let mut nodes: Vec<_> = config.nodes.iter().filter(|node| node.id != id).cloned().collect();
    nodes.push(cluster.node(source, nodes.len(), node_at(id, addr))?);
    refuse_duplicates(source, &nodes)?;
    set_data_dirs(source, &mut nodes, base, &cluster.name, data_dir)?;
    Ok(nodes.pop().expect("it was put in last"))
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
        return Err(error.with_hint("this program reads version 1"));
    }
    let cluster = file.cluster.unwrap_or_default();
    let listen_host = listen::host(&source, &cluster)?;
    let cluster = ClusterSection::check(&source, cluster)?;
    let storage = file.storage.unwrap_or_default();
    let mut nodes = Vec::new();
    let listed = file.nodes.unwrap_or_default();
    if listed.len() > MEMBERS_MAX {
        let what =
            format!("{} nodes are more than the {MEMBERS_MAX} a cluster may have", listed.len());
        return Err(source.error(&[Key("nodes"), Item(MEMBERS_MAX)], what));
    }
    let node_options = node_options::check(&source, &listed)?;
    for (position, node) in listed.into_iter().enumerate() {
        nodes.push(cluster.node(&source, position, node)?);
    }
    if nodes.is_empty() {
        let error = source.error(&[Key("nodes")], "a cluster needs at least one node");
        return Err(error.with_hint("write `nodes: [{id: 1}, {id: 2}, {id: 3}]`"));
    }
    refuse_duplicates(&source, &nodes)?;
    let data_dir = storage.dir.as_deref().unwrap_or(default::DATA_DIR).to_owned();
    set_data_dirs(&source, &mut nodes, &base, &cluster.name, &data_dir)?;
    let (tls, access) = security::check(&source, file.tls, file.access, &base, &cluster.name)?;
    let first_node = nodes[0].id;
    nodes.sort_by_key(|node| node.id);
    let mut settings = file.runner.unwrap_or_default();
    let logs_dir = settings.logs.take().and_then(|logs| logs.dir);
    let logs_dir = logs_dir.unwrap_or_else(|| default::LOGS_DIR.to_owned());
    let [memory, quota] = [storage.memory, storage.quota].map(|size| size.map(|size| size.0));
    let raft = raft(&source, file.raft.unwrap_or_default())?;
    Ok(ClusterSpec {
        auth: auth::check(&source, file.auth.unwrap_or_default(), &base)?,
        etcd: etcd::check(&source, &file.etcd.unwrap_or_default(), raft.command_bytes_max)?,
        raft,
        history: history(&source, &storage)?,
        node_options,
        storage: storage_config(&source, &storage)?,
        runner: runner(&source, settings, &base, &cluster.name, &logs_dir)?,
        name: cluster.name.clone(),
        nodes,
        path,
        tls,
        access: access.clone(),
        memory_limits: MemoryLimits { memory, quota },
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

/// Returns warnings about settings that are valid but probably a mistake.
pub(super) fn warnings(config: &ClusterSpec) -> Vec<String> {
    let mut warnings = Vec::new();
    let count = config.nodes.len();
    if count.is_multiple_of(2) {
        let fewer = count - 1;
        warnings.push(format!("{count} nodes survive no more failures than {fewer} would"));
    }
    for node in &config.nodes {
        for (role, address) in roles(node) {
            let port = address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
            if port.is_some_and(|port| EPHEMERAL_PORTS.contains(&port)) {
                let (first, last) = EPHEMERAL_PORTS.into_inner();
                warnings.push(format!(
                    "the {role} port of node {} ({address}) is among those that outgoing \
                     connections take ({first}-{last})",
                    node.id.0
                ));
            }
        }
    }
    let base = config.path.parent().unwrap_or(Path::new("/"));
    let written = |dir: &Path| dir.strip_prefix(base).unwrap_or(dir).display().to_string();
    let dirs = config.nodes.iter().map(|node| &node.data_dir).chain([&config.runner.logs_dir]);
    let named = dirs.filter_map(|dir| shell_word(&written(dir)).map(|word| (dir, word.to_owned())));
    for (dir, word) in named.filter(|(dir, _)| dir.exists()) {
        let dir = dir.display();
        warnings.push(format!("{dir} is in a directory that is really called `{word}`"));
    }
    if count > 1 && config.raft.election_timeout.width() < config.raft.heartbeat {
        warnings.push(format!(
            "an election timeout of {} is hardly random: nodes may campaign at once, again and \
             again",
            config.raft.election_timeout
        ));
    }
    warnings
}

fn raft(source: &Source, raft: raw::Raft) -> Result<RaftConfig, ConfigError> {
    let at = |key| [Key("raft"), Key(key)];
    let heartbeat = raft.heartbeat.map_or(default::HEARTBEAT, Duration::from);
    within(
        source,
        &at("heartbeat"),
        HumanDuration(heartbeat),
        [HumanDuration(Duration::from_millis(1)), HumanDuration(Duration::from_mins(1))],
    )?;
    let [min, max] = default::ELECTION_TIMEOUT;
    let election_timeout = raft
        .election_timeout
        .unwrap_or_else(|| DurationRange::new(min, max).expect("the defaults are in order"));
    let longest = HumanDuration(election_timeout.max());
    let bounds = [Duration::ZERO, Duration::from_mins(10)].map(HumanDuration);
    within(source, &at("election_timeout"), longest, bounds)?;
    let needed = heartbeat * HEARTBEATS_PER_ELECTION_MIN;
    if election_timeout.min() < needed {
        let key = if raft.election_timeout.is_some() { "election_timeout" } else { "heartbeat" };
        let what = format!(
            "an election timeout from {} is too short for a heartbeat of {}: no leader would last",
            HumanDuration(election_timeout.min()),
            HumanDuration(heartbeat)
        );
        let needed = HumanDuration(needed);
        let hint = format!("three heartbeats must fit: let election_timeout begin at {needed}");
        return Err(source.error(&at(key), what).with_hint(hint));
    }
    let snapshot = raft.snapshot.unwrap_or_default();
    let in_snapshot = |key| [Key("raft"), Key("snapshot"), Key(key)];
    let entries = snapshot.entries.unwrap_or(Count(default::SNAPSHOT_ENTRIES));
    within(source, &in_snapshot("entries"), entries, [Count(1), Count(u64::MAX)])?;
    let bytes = snapshot.bytes.unwrap_or(ByteSize(default::SNAPSHOT_BYTES));
    within(source, &in_snapshot("bytes"), bytes, [ByteSize(4 << 10), ByteSize(1 << 40)])?;
    let trailing = snapshot.trailing.unwrap_or(Count(default::TRAILING_ENTRIES));
    let command = raft.command_max.unwrap_or(ByteSize(default::COMMAND_BYTES_MAX));
    within(source, &at("command_max"), command, [ByteSize(1 << 10), ByteSize(16 << 20)])?;
    Ok(RaftConfig {
        heartbeat,
        election_timeout,
        fast_failover: raft.fast_failover.unwrap_or(true),
        snapshot_entries: entries.0,
        snapshot_bytes: bytes.0,
        trailing_entries: trailing.0,
        command_bytes_max: command.0,
    })
}

fn storage_config(source: &Source, storage: &raw::Storage) -> Result<StorageConfig, ConfigError> {
    let segment = storage.segment.unwrap_or(ByteSize(default::SEGMENT_BYTES));
    let limits = [
        ("segment", Some(segment), [ByteSize(64 << 10), ByteSize(1 << 30)]),
        ("memory", storage.memory, [ByteSize(MemoryLimits::MEMORY_MIN), ByteSize(1 << 50)]),
        ("quota", storage.quota, [ByteSize(4 << 10), ByteSize(1 << 50)]),
    ];
    for (key, size, bounds) in limits {
        if let Some(size) = size {
            within(source, &[Key("storage"), Key(key)], size, bounds)?;
        }
    }
    Ok(StorageConfig { segment_bytes: segment.0 })
}

fn history(source: &Source, storage: &raw::Storage) -> Result<HistoryLimits, ConfigError> {
    let at = |key| [Key("storage"), Key(key)];
    let min = ByteSize(default::HISTORY_SAVED_BYTES);
    let in_memory = storage.history.unwrap_or(ByteSize(default::HISTORY_BYTES));
    within(source, &at("history"), in_memory, [min, ByteSize(1 << 50)])?;
    let saved = storage.history_saved.unwrap_or(min);
    within(source, &at("history_saved"), saved, [min, in_memory])
        .map_err(|error| error.with_hint("write a size from 1MiB to `storage.history`"))?;
    Ok(HistoryLimits { bytes_max: in_memory.0, saved_bytes_max: saved.0 })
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
        Some(bin) if bin.contains('/') => Some(normalized(&base.join(bin))),
        bin => bin.map(PathBuf::from),
    };
    let bounds = [Duration::from_millis(1), Duration::from_hours(1)].map(HumanDuration);
    let ready = runner.ready_timeout.unwrap_or(HumanDuration(default::READY_TIMEOUT));
    within(source, &[Key("runner"), Key("ready_timeout")], ready, bounds)?;
    let grace = runner.stop.unwrap_or_default().grace;
    let grace = grace.unwrap_or(HumanDuration(default::STOP_GRACE));
    within(source, &[Key("runner"), Key("stop"), Key("grace")], grace, bounds)?;
    let at = [Key("runner"), Key("logs"), Key("dir")];
    let logs_dir = directory(source, &at, base, logs, name)?;
    Ok(RunnerConfig { bin, ready_timeout: ready.0, stop_grace: grace.0, logs_dir })
}

pub(super) fn within<T: Copy + PartialOrd + fmt::Display>(
    source: &Source,
    at: &[Step],
    value: T,
    [min, max]: [T; 2],
) -> Result<(), ConfigError> {
    let bound = if value < min {
        format!("is less than the {min} it must be")
    } else if max < value {
        format!("is more than the {max} it may be")
    } else {
        return Ok(());
    };
    Err(source.error(at, format!("{value} {bound}")))
}
