//! Checks the content of the file and converts it to a [`ClusterSpec`].

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_core::{MEMBERS_MAX, NodeId};

use super::base::{base_directory, former_base_directory};
use super::{AccessRules, HistoryLimits, auth, etcd, listen, node_options, raw, security};
use super::{ClusterSpec, MemoryLimits, NodeConfig, RaftConfig, RunnerConfig, StorageConfig};
use crate::address::{Address, check_host};
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};
use raft_console::yaml::Step::{self, Item, Key};
use raft_console::yaml::{ConfigError, Source};

/// The values of missing settings.
mod default {
    use std::time::Duration;

    pub(super) const NAME: &str = "default";
    pub(super) const HOST: &str = "127.0.0.1";
    pub(super) const BASE_PORT: u64 = 7000;
    pub(super) const HEARTBEAT: Duration = Duration::from_millis(50);
    pub(super) const ELECTION_TIMEOUT: [Duration; 2] =
        [Duration::from_millis(300), Duration::from_millis(600)];
    pub(super) const SNAPSHOT_ENTRIES: u64 = u64::MAX;
    pub(super) const SNAPSHOT_BYTES: u64 = 32 << 20;
    pub(super) const TRAILING_ENTRIES: u64 = 10_000;
    pub(super) const COMMAND_BYTES_MAX: u64 = 4 << 20;
    pub(super) const SEGMENT_BYTES: u64 = 64 << 20;
    pub(super) const HISTORY_BYTES: u64 = 64 << 20;
    pub(super) const HISTORY_SAVED_BYTES: u64 = 1 << 20;
    pub(super) const DATA_DIR: &str = ".raft/{name}/n{id}";
    pub(super) const LOGS_DIR: &str = ".raft/{name}/logs";
    pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(10);
    pub(super) const STOP_GRACE: Duration = Duration::from_secs(5);
}

/// The distances of a node's other ports from its peer port.
const CLIENT_PORT_OFFSET: u64 = 100;
const HTTP_PORT_OFFSET: u64 = 200;

/// The minimum number of heartbeats in the shortest election timeout, so that one heartbeat can be
/// late and another heartbeat can be lost.
const HEARTBEATS_PER_ELECTION_MIN: u32 = 3;

/// The ports that Linux uses for outgoing connections. A server with such a port sometimes finds it
/// in use.
const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

const NAME_LEN_MAX: usize = 64;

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
    cluster: ClusterSection,
    /// `storage.dir` and `runner.logs.dir`, with their placeholders.
    data_dir: String,
    logs_dir: String,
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

/// The checked section `cluster`.
#[derive(Debug, PartialEq, Eq)]
struct ClusterSection {
    name: String,
    host: String,
    base_port: u64,
}

impl ClusterSection {
    fn check(source: &Source, cluster: raw::Cluster) -> Result<Self, ConfigError> {
        let name = cluster.name.unwrap_or_else(|| default::NAME.to_owned());
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
        let begins_well = |name: &str| !name.starts_with(['.', '-']);
        if name.is_empty()
            || name.len() > NAME_LEN_MAX
            || !name.bytes().all(plain)
            || !begins_well(&name)
        {
            let what = format!("`{name}` is not a name for a cluster");
            let error = source.error(&[Key("cluster"), Key("name")], what);
            return Err(error.with_hint(
                "1 to 64 letters, digits, `_`, `.` or `-`, and no `.` or `-` first: it becomes \
                 part of a path",
            ));
        }
        let host = cluster.host.unwrap_or_else(|| default::HOST.to_owned());
        let at = [Key("cluster"), Key("host")];
        check_host(&host).map_err(|what| match Address::parse(&host) {
            Ok(_) => source
                .error(&at, format!("`{host}` has a port, and only the host belongs here"))
                .with_hint("the nodes' ports follow from `base_port`"),
            Err(_) => source.error(&at, what),
        })?;
        let base_port = cluster.base_port.unwrap_or(default::BASE_PORT);
        if u64::from(u16::MAX) < base_port {
            let at = [Key("cluster"), Key("base_port")];
            let what = format!("{base_port} is not a port: the last is {}", u16::MAX);
            return Err(source.error(&at, what));
        }
        Ok(Self { name, host, base_port })
    }

    /// Returns a node with its addresses. [`set_data_dirs`] sets its data directory.
    fn node(
        &self,
        source: &Source,
        position: usize,
        node: raw::Node,
    ) -> Result<NodeConfig, ConfigError> {
        let at = |key| [Key("nodes"), Item(position), Key(key)];
        let id = node.id;
        if id == 0 {
            let error = source.error(&at("id"), "0 is not a node id");
            return Err(error.with_hint("ids begin at 1"));
        }
        if node.addr.is_some() && node.peer.is_some() {
            let what = format!("node {id} has `addr` and `peer`, which are the same");
            return Err(source.error(&at("peer"), what).with_hint("keep one of them"));
        }
        let peer_key = if node.addr.is_some() { "addr" } else { "peer" };
        let given = |key, address: Option<String>| match address {
            Some(text) => {
                Address::parse(&text).map(Some).map_err(|what| source.error(&at(key), what))
            }
            None => Ok(None),
        };
        let derived = |role, host: &str, port: u64| {
            Address::new(host, port).map_err(|what| {
                let what = format!("the {role} address of node {id}: {what}");
                let hint = "addresses that are not written follow from others: peer is base_port + \
                            id, client is peer + 100, http is peer + 200";
                source
                    .error(&at(if role == "peer" { "id" } else { peer_key }), what)
                    .with_hint(hint)
            })
        };
        let peer = match given(peer_key, node.addr.or(node.peer))? {
            Some(peer) => peer,
            None => derived("peer", &self.host, self.base_port.saturating_add(id))?,
        };
        let or_beside_peer = |role, text: Option<String>, offset, absent| {
            if text.as_deref() == Some(absent) {
                return Ok(String::new());
            }
            let address = match given(role, text)? {
                Some(address) => address,
                None => derived(role, &peer.host, u64::from(peer.port) + offset)?,
            };
            Ok::<_, ConfigError>(address.to_string())
        };
        let client = or_beside_peer("client", node.client, CLIENT_PORT_OFFSET, "announced")?;
        let http = or_beside_peer("http", node.http, HTTP_PORT_OFFSET, "off")?;
        let env = node.env.unwrap_or_default();
        if let Some(name) = env.keys().find(|name| name.is_empty() || name.contains(['=', '\0'])) {
            return Err(source.error(&at("env"), format!("`{name}` cannot name a variable")));
        }
        Ok(NodeConfig {
            id: NodeId(id),
            peer: peer.to_string(),
            client,
            http,
            env,
            args: node.args.unwrap_or_default(),
            data_dir: PathBuf::new(),
        })
    }
}

fn roles(node: &NodeConfig) -> impl Iterator<Item = (&'static str, &String)> {
    let all = [("peer", &node.peer), ("client", &node.client), ("http", &node.http)];
    all.into_iter().filter(|(_, address)| !address.is_empty())
}

/// Checks that all ids and addresses are different. `nodes` has the order of the file.
fn refuse_duplicates(source: &Source, nodes: &[NodeConfig]) -> Result<(), ConfigError> {
    let mut ids = BTreeMap::new();
    let mut addresses = BTreeMap::new();
    for (position, node) in nodes.iter().enumerate() {
        if let Some(first) = ids.insert(node.id, position) {
            let line = source.line(&[Key("nodes"), Item(first), Key("id")]).unwrap_or_default();
            let what = format!("node {} is already in line {line}", node.id.0);
            let error = source.error(&[Key("nodes"), Item(position), Key("id")], what);
            return Err(error.with_hint("every node has an id of its own"));
        }
        for (role, address) in roles(node) {
            let same_host = address.to_ascii_lowercase().replace("localhost:", "127.0.0.1:");
            let Some((other, other_role)) = addresses.insert(same_host, (node.id, role)) else {
                continue;
            };
            let what = format!(
                "{address} is the {role} address of node {} and the {other_role} address of node {}",
                node.id.0, other.0
            );
            let at = [Key("nodes"), Item(position), Key(role)];
            return Err(source.error(&at, what).with_hint(
                "every address is used once; one that is not written follows from the peer's: \
                 client is +100, http is +200",
            ));
        }
    }
    Ok(())
}

/// Sets the data directory of every node, from the name of the cluster and the template in the
/// file.
fn set_data_dirs(
    source: &Source,
    nodes: &mut [NodeConfig],
    base: &Path,
    name: &str,
    template: &str,
) -> Result<(), ConfigError> {
    let at = [Key("storage"), Key("dir")];
    if !template.contains("{id}") {
        let mut hosts = BTreeMap::new();
        // A node whose address is announced has a file of its own.
        for node in nodes.iter().filter(|node| !node.client.is_empty()) {
            let Some(other) = hosts.insert(machine(&node.peer), node.id) else { continue };
            let what = format!(
                "nodes {} and {} are on one host and would share one directory",
                other.0, node.id.0
            );
            return Err(source
                .error(&at, what)
                .with_hint("put {id} into it, as in .raft/{name}/n{id}"));
        }
    }
    for node in nodes {
        let template = template.replace("{id}", &node.id.0.to_string());
        node.data_dir = directory(source, &at, base, &template, name)?;
    }
    Ok(())
}

/// Returns the host of an address. All names of this machine give the same result.
fn machine(address: &str) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).to_ascii_lowercase();
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_here = ip.map_or(host == "localhost", |ip| ip.is_loopback() || ip.is_unspecified());
    if is_here { "localhost".to_owned() } else { host }
}

/// Converts a template to an absolute path. Relative paths start at the directory of the file.
pub(super) fn directory(
    source: &Source,
    at: &[Step],
    base: &Path,
    template: &str,
    name: &str,
) -> Result<PathBuf, ConfigError> {
    let path = template.replace("{name}", name);
    check_path(source, at, &path)?;
    if let Some(error) = shell_words(source, at, template).filter(|_| path.contains("${")) {
        return Err(error);
    }
    if path.contains(['{', '}']) {
        let error = source.error(at, format!("`{template}` has a placeholder that is not known"));
        return Err(error.with_hint("known are {name}, and for data {id}"));
    }
    Ok(normalized(&base.join(path)))
}

fn check_path(source: &Source, at: &[Step], path: &str) -> Result<(), ConfigError> {
    if path.trim().is_empty() {
        return Err(source.error(at, "an empty path"));
    }
    if path.contains(char::is_control) {
        let error = source.error(at, "a path with a line break or another control character");
        let hint = "between double quotes `\\` begins an escape: put the path in single quotes";
        return Err(error.with_hint(hint));
    }
    Ok(())
}

/// Returns an error if `storage.dir` contains a part that only a shell would replace, unless such
/// directories already exist.
pub(super) fn check_data_dirs(config: &ClusterSpec) -> Result<(), ConfigError> {
    if config.nodes.iter().any(|node| node.data_dir.exists()) {
        return Ok(());
    }
    let at = [Key("storage"), Key("dir")];
    shell_words(config.source(), &at, &config.origin.data_dir).map_or(Ok(()), Err)
}

/// Returns an error if the node would start empty, although an older program has put its data into the working
/// directory.
pub(super) fn check_former_data_dir(
    config: &ClusterSpec,
    node: &NodeConfig,
) -> Result<(), ConfigError> {
    let Origin { source, base, cluster, data_dir, .. } = &*config.origin;
    let Some(former_base) = former_base_directory(base) else { return Ok(()) };
    let at = [Key("storage"), Key("dir")];
    let template = data_dir.replace("{id}", &node.id.0.to_string());
    let former = directory(source, &at, &former_base, &template, &cluster.name)?;
    let has_data = |dir: &Path| dir.join("IDENTITY").exists();
    if has_data(&node.data_dir) || !has_data(&former) {
        return Ok(());
    }
    let id = node.id.0;
    let former = former.display();
    let own = node.data_dir.display();
    let what = format!(
        "node {id} has no data in {own}, but an older program may have put them into {former}"
    );
    Err(source.error(&at, what).with_hint(format!(
        "move {former} to {own}. If these are the data of another node, start in another working directory"
    )))
}

/// Returns an error if `runner.logs.dir` contains a part that only a shell would replace, unless
/// the directory already exists.
pub(super) fn check_logs_dir(config: &ClusterSpec) -> Result<(), ConfigError> {
    if config.runner.logs_dir.exists() {
        return Ok(());
    }
    let at = [Key("runner"), Key("logs"), Key("dir")];
    shell_words(config.source(), &at, &config.origin.logs_dir).map_or(Ok(()), Err)
}

/// Returns an error if the path contains a part that a shell would replace. This program does not
/// replace it, because the file must mean the same directories for every user.
fn shell_words(source: &Source, at: &[Step], path: &str) -> Option<ConfigError> {
    let word = shell_word(path)?;
    let error = source.error(at, format!("`{word}` is not replaced in this file"));
    let home = std::env::var("HOME").ok().filter(|home| home.starts_with('/'));
    let whole = home.filter(|_| ["~", "$HOME", "${HOME}"].contains(&word)).map(|home| {
        let rest = path.replacen(word, &home, 1);
        format!("write the whole path, such as {rest}")
    });
    Some(error.with_hint(whole.unwrap_or_else(|| "write the whole path".to_owned())))
}

/// Returns the first part of a path that a shell would replace: `~`, `~user`, `$NAME` or `${NAME}`.
fn shell_word(path: &str) -> Option<&str> {
    if path.starts_with('~') {
        return path.split('/').next();
    }
    let is_name = |symbol: char| symbol.is_ascii_alphanumeric() || symbol == '_';
    path.match_indices('$').find_map(|(place, _)| {
        let word = &path[place..];
        let name = word[1..].strip_prefix('{').unwrap_or(&word[1..]);
        let end = name.find(|symbol| !is_name(symbol)).unwrap_or(name.len());
        let braces = word.len() - 1 - name.len();
        (end > 0).then(|| word.get(..1 + 2 * braces + end).unwrap_or(word))
    })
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

/// Returns the absolute path of the file. Symbolic links in its directory are resolved, so that a
/// later `..` has a definite meaning.
fn absolute(path: &Path) -> std::io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) => Ok(dir.canonicalize()?.join(name)),
        _ => Ok(path),
    }
}

/// Removes `.` and `..` from an absolute path.
fn normalized(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => (),
            Component::ParentDir => {
                out.pop();
            }
            Component::Prefix(_) | Component::RootDir | Component::Normal(_) => out.push(component),
        }
    }
    out
}
