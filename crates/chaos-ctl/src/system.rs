//! The system under test: its YAML definition (the *system file*), its nodes' directories and
//! ports, and its capabilities.
//!
//! Other modules query capabilities, and never check which system it is. `adapter.rs` defines the
//! interface.

pub(crate) mod adapter;
pub(crate) mod benches;
pub(crate) mod channel;
mod etcd;
mod file;
mod layouts;
mod limits;
pub(crate) mod raft;
pub(crate) mod saved;
mod scenarios;
pub(crate) mod scripted;
mod scripts;
pub(crate) mod status;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use chaos_files::foreign::{self, ForeignCluster, write_only_notice};
use chaos_files::results::SystemKind;
use raft_config::{ClusterSpec, ConfigError, NodeConfig, discovery};

use self::adapter::{Adapter, Injection};
use self::file::Builtin;
pub(crate) use self::file::{
    BUILTIN, ClientKind, NODES_MAX, NodeLayout, Operation, Promise, SystemFile, Templates,
    check_name,
};
pub(crate) use self::layouts::ids_for_ports;
pub(crate) use self::limits::{adapt_builtin, adapt_defaults, adapt_load};
pub(crate) use self::scripts::{SCRIPTS, exe_path};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{LoadPlan, Requirement, Scenario};

/// The setting that specifies the server binary.
pub(crate) const PROGRAM: &str = "PROGRAM";

/// The prefix of the keys and values used to smoke-test a client.
pub(crate) const SMOKE_TEST_PREFIX: &str = "probe-try-";

/// How many bytes of each file are searched for the smoke test's values.
const SEARCH_BYTES_MAX: u64 = 16 << 20;

/// The port that built-in clients use.
const CLIENT_PORT: &str = "CLIENT";

/// A system under test. The default is `raft-server`.
#[derive(Clone, Debug, Default)]
pub(crate) struct System {
    pub(crate) file: SystemFile,
    /// The directories and ports of the nodes. Empty if the cluster file alone describes them.
    layouts: BTreeMap<u64, NodeLayout>,
    /// The scenario's snapshot threshold, in entries.
    pub(crate) snapshot_entries: u64,
    /// The number in the first key of the smoke test, which earlier data must not contain.
    pub(crate) first_smoke_test: u64,
}

impl SystemFile {
    /// The system's adapter, which is determined by its client.
    pub(crate) fn adapter(&self) -> &'static dyn Adapter {
        match self.client {
            ClientKind::Builtin(Builtin::Raft) => &raft::Raft,
            ClientKind::Builtin(Builtin::Etcd) => &etcd::Etcd,
            ClientKind::Script(_) | ClientKind::Templates(_) => &scripted::ScriptedSystem,
        }
    }

    /// Whether the nodes report which of them is the leader.
    pub(crate) fn reports_leader(&self) -> bool {
        self.operations.contains(&Operation::Status)
    }

    /// Whether the client cannot read.
    pub(crate) fn is_write_only(&self) -> bool {
        !self.operations.contains(&Operation::Get) && !self.operations.contains(&Operation::List)
    }

    /// Whether a run has only the workload that measures outages, and none on shared keys.
    pub(crate) fn has_one_workload(&self) -> bool {
        !self.operations.contains(&Operation::Get)
    }

    /// The operations of a workload on this system, with their weights.
    pub(crate) fn mix_text(&self, load: &LoadPlan) -> String {
        if !self.has_one_workload() {
            return load.mix_text();
        }
        let mut operations = self.operations.iter();
        operations.next().expect("the write is the first operation").name().to_owned()
    }

    /// What a write-only client cannot show. `None` for other clients.
    pub(crate) fn write_only_notice(&self) -> Option<String> {
        self.is_write_only()
            .then(|| write_only_notice(self.operations.contains(&Operation::Append)))
    }

    /// Whether this is the system used without `--system`.
    pub(crate) fn is_default(&self) -> bool {
        self.adapter().kind(self) == SystemKind::Raft && self.path.is_none()
    }

    /// See [`Adapter::timeout`].
    pub(crate) fn custom_timeout(&self) -> Option<Duration> {
        self.adapter().timeout(self)
    }

    /// See [`Adapter::server_binary`].
    pub(crate) fn custom_server(&self) -> Option<PathBuf> {
        self.adapter().server_binary(self)
    }

    /// Whether the format of the nodes' files is unknown.
    pub(crate) fn has_opaque_files(&self) -> bool {
        self.adapter().injection() == Injection::Launcher
    }

    /// Whether a scenario's nodes run under the filter that intercepts their fsyncs.
    pub(crate) fn filters_disks(&self, scenario: &Scenario) -> bool {
        self.adapter().injection() == Injection::Launcher && scenario.requires(Requirement::Disk)
    }
}

impl System {
    /// Assigns the system's nodes the directories and ports from a cluster file. `bin` overrides
    /// the server binary.
    pub(crate) fn new(
        mut file: SystemFile,
        config: &ClusterSpec,
        bin: Option<&Path>,
    ) -> Result<Self, Failure> {
        let layouts = file.adapter().assign_layouts(&mut file, config, bin)?;
        Ok(Self { file, layouts, first_smoke_test: 1, ..Self::default() })
    }

    pub(crate) fn adapter(&self) -> &'static dyn Adapter {
        self.file.adapter()
    }

    /// Whether the client supports this operation.
    pub(crate) fn supports(&self, operation: Operation) -> bool {
        self.file.operations.contains(&operation)
    }

    /// The system type, as recorded in the results.
    pub(crate) fn kind(&self) -> SystemKind {
        self.adapter().kind(&self.file)
    }

    /// The server binary that launchers run, falling back to the system file. `None` without
    /// launchers.
    pub(crate) fn program(&self) -> Option<PathBuf> {
        if self.layouts.is_empty() {
            return None;
        }
        let program = self.file.settings.get(PROGRAM).map(PathBuf::from);
        program.or_else(|| self.file.path.clone())
    }

    /// Each node's address for the port at this index in the system file.
    pub(crate) fn addresses(&self, port: usize) -> BTreeMap<u64, SocketAddr> {
        let address = |layout: &NodeLayout| SocketAddr::new(self.file.host, layout.ports[port]);
        self.layouts.iter().map(|(id, layout)| (*id, address(layout))).collect()
    }

    /// Each node's address for clients: its port [`CLIENT_PORT`], or else its first one.
    pub(crate) fn main_addresses(&self) -> BTreeMap<u64, SocketAddr> {
        self.addresses(
            self.file.ports.names.iter().position(|name| name == CLIENT_PORT).unwrap_or(0),
        )
    }

    /// Tells other commands how to reach the nodes, unless the cluster file does.
    pub(crate) fn publish(&self, config: &ClusterSpec) -> Result<(), Failure> {
        let path = discovery::home(config).join(foreign::FILE_NAME);
        if self.layouts.is_empty() {
            return remove(&path);
        }
        let SystemFile { name, client, operations, load, .. } = &self.file;
        let clients = if client.is_from_user() { self.client_commands()? } else { BTreeMap::new() };
        let cluster = ForeignCluster {
            system: name.clone(),
            addresses: self.main_addresses().values().map(ToString::to_string).collect(),
            clients: clients.into_values().collect(),
            client_log: client_log(config),
            operations: operations.iter().map(|operation| operation.name().to_owned()).collect(),
            value_bytes_max: load.value.map(|bytes| bytes.0),
            is_untrusted: false,
        };
        let json = serde_json::to_string_pretty(&cluster).map_err(anyhow::Error::from)?;
        raft_console::files::write_whole(&path, json.as_bytes())
            .map_err(|error| Failure::usage(format!("could not write {}: {error}", path.display())))
    }

    /// Describes a file that a node wrote after `since`, in its working directory but outside its
    /// data directory. If that file holds the node's data, a power loss proves nothing.
    pub(crate) fn write_outside_data(&self, since: SystemTime) -> Option<String> {
        self.layouts.iter().find_map(|(id, layout)| {
            let files = written_files(&layout.dir, since).into_iter();
            let file = files.filter(|file| !file.starts_with(&layout.data)).min()?;
            let name = file.strip_prefix(&layout.dir).ok()?.display();
            Some(format!("n{id} writes $DIR/{name}, but a power loss affects only $DATA"))
        })
    }

    /// Fails if a node stored the smoke test's values only outside its data directory. A power loss
    /// would then affect only other files, such as a log, and the run would wrongly pass.
    pub(crate) fn check_data_location(&self) -> Result<(), Failure> {
        let has_values = |file: &PathBuf| {
            let mut bytes = Vec::new();
            let read = File::open(file)
                .and_then(|file| file.take(SEARCH_BYTES_MAX).read_to_end(&mut bytes));
            read.is_ok() && String::from_utf8_lossy(&bytes).contains(SMOKE_TEST_PREFIX)
        };
        for (id, layout) in &self.layouts {
            let files = written_files(&layout.dir, SystemTime::UNIX_EPOCH).into_iter();
            let (inside, outside): (Vec<_>, Vec<_>) =
                files.partition(|file| file.starts_with(&layout.data));
            if let Some(file) = outside.iter().find(|file| has_values(file))
                && !inside.iter().any(has_values)
            {
                let message = format!("n{id} stores values in {} instead of $DATA", file.display());
                return Err(Failure::usage(message).hint("a power loss affects only $DATA"));
            }
        }
        Ok(())
    }

    /// Removes the logs of an earlier run that this run reads at the end, or refers to.
    pub(crate) fn clear_logs(&self, config: &ClusterSpec) -> Result<(), Failure> {
        remove(&fault_log(config))?;
        if self.layouts.is_empty() {
            return Ok(());
        }
        // The earlier run may have had more nodes.
        let ids = self.layouts.keys().copied().chain(1..=NODES_MAX.into());
        let logs = ids.flat_map(|id| log_paths(config, NodeId(id)));
        logs.chain([client_log(config)]).try_for_each(|path| remove(&path))
    }

    /// The directories and ports of the nodes that launchers run.
    pub(crate) fn layouts(&self) -> &BTreeMap<u64, NodeLayout> {
        &self.layouts
    }
}

/// A node's configuration. A node that is not in the cluster file uses the addresses and data
/// directory that the file would assign.
pub(crate) fn node_config(config: &ClusterSpec, id: NodeId) -> Result<NodeConfig, ConfigError> {
    match config.node(id) {
        Some(node) => Ok(node.clone()),
        None => config.newcomer(id, None),
    }
}

/// A node's log files, whether or not they exist. A large log is rotated when the node starts.
fn log_paths(config: &ClusterSpec, id: NodeId) -> [PathBuf; 2] {
    ["log.1", "log"].map(|extension| config.runner.logs_dir.join(format!("{id}.{extension}")))
}

/// The file that receives the clients' standard error.
fn client_log(config: &ClusterSpec) -> PathBuf {
    config.runner.logs_dir.join("client.log")
}

/// The file that receives the output of custom faults.
pub(crate) fn fault_log(config: &ClusterSpec) -> PathBuf {
    config.runner.logs_dir.join("faults.log")
}

/// The files under `dir` that were modified at or after `since`.
pub(crate) fn written_files(dir: &Path, since: SystemTime) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let Ok(found) = entry.metadata() else { continue };
        if found.is_dir() {
            files.extend(written_files(&entry.path(), since));
        } else if found.is_file() && found.modified().is_ok_and(|time| since <= time) {
            files.push(entry.path());
        }
    }
    files
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), Failure> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Failure::usage(format!("could not remove {}: {error}", path.display())))
        }
        _ => Ok(()),
    }
}
