//! The system under test: its file, the places of its nodes, and what it can do. The other modules
//! ask this one what a system can do, and never which system it is. `adapter.rs` has the questions.

pub(crate) mod adapter;
pub(crate) mod benches;
pub(crate) mod channel;
mod etcd;
mod file;
mod limits;
mod places;
pub(crate) mod raft;
pub(crate) mod scripted;
mod scripts;
pub(crate) mod status;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use chaos_files::results::SystemKind;
use raft_api::cluster::{ClusterSpec, ConfigError, NodeConfig};

use self::adapter::{Adapter, Injection};
use self::file::Builtin;
pub(crate) use self::file::{
    BUILTIN, ClientKind, NODES_MAX, Operation, Place, Promise, SystemFile, Templates, check_name,
};
pub(crate) use self::limits::fit_load;
pub(crate) use self::places::ids_for_ports;
pub(crate) use self::scripts::{own_program, quoted};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Requirement, Scenario};

/// The setting that names the server program.
pub(crate) const PROGRAM: &str = "PROGRAM";

/// The beginning of the keys and values with which the supervisor tries the operations of a client.
pub(crate) const TRIAL_PREFIX: &str = "probe-try-";

/// The number of bytes of a file that are searched for these values.
const SEARCHED_MAX: u64 = 16 << 20;

/// The port that built-in clients use.
const CLIENT_PORT: &str = "CLIENT";

/// A system under test. The default is `raft-server`.
#[derive(Clone, Debug, Default)]
pub(crate) struct System {
    pub(crate) file: SystemFile,
    /// The directories and ports of the nodes. Empty if the cluster file alone describes them.
    places: BTreeMap<u64, Place>,
    /// The number of entries between two snapshots that the scenario asks for.
    pub(crate) snapshot_entries: u64,
}

impl SystemFile {
    /// The kind of the system, which follows from its client.
    pub(crate) fn adapter(&self) -> &'static dyn Adapter {
        match self.client {
            ClientKind::Builtin(Builtin::Raft) => &raft::Raft,
            ClientKind::Builtin(Builtin::Etcd) => &etcd::Etcd,
            ClientKind::Script(_) | ClientKind::Templates(_) => &scripted::ScriptedSystem,
        }
    }

    /// Whether the nodes tell which of them leads.
    pub(crate) fn reports_leader(&self) -> bool {
        self.operations.contains(&Operation::Status)
    }

    /// Whether this is the system of a run without `--system`.
    pub(crate) fn is_default(&self) -> bool {
        self.adapter().kind(self) == SystemKind::Raft && self.path.is_none()
    }

    /// See [`Adapter::timeout`].
    pub(crate) fn own_timeout(&self) -> Option<Duration> {
        self.adapter().timeout(self)
    }

    /// See [`Adapter::server_program`].
    pub(crate) fn other_server(&self) -> Option<PathBuf> {
        self.adapter().server_program(self)
    }

    /// Whether the nodes of a scenario run below the filter that intercepts their syncs.
    pub(crate) fn filters_disks(&self, scenario: &Scenario) -> bool {
        self.adapter().injection() == Injection::Launcher && scenario.requires(Requirement::Disk)
    }
}

impl System {
    /// Places the nodes of a system at the directories and ports of a cluster file. `bin` replaces
    /// the server program.
    pub(crate) fn new(
        mut file: SystemFile,
        config: &ClusterSpec,
        bin: Option<&Path>,
    ) -> Result<Self, Failure> {
        let places = file.adapter().place(&mut file, config, bin)?;
        Ok(Self { file, places, ..Self::default() })
    }

    pub(crate) fn adapter(&self) -> &'static dyn Adapter {
        self.file.adapter()
    }

    /// Whether the client offers this operation.
    pub(crate) fn offers(&self, operation: Operation) -> bool {
        self.file.operations.contains(&operation)
    }

    /// The system as the results record it.
    pub(crate) fn kind(&self) -> SystemKind {
        self.adapter().kind(&self.file)
    }

    /// The server program that launchers run, or else the system file. `None` without launchers.
    pub(crate) fn program(&self) -> Option<PathBuf> {
        if self.places.is_empty() {
            return None;
        }
        let program = self.file.settings.get(PROGRAM).map(PathBuf::from);
        program.or_else(|| self.file.path.clone())
    }

    /// The address of each node for the port at this position of the file.
    pub(crate) fn addresses(&self, port: usize) -> BTreeMap<u64, SocketAddr> {
        let address = |place: &Place| SocketAddr::new(self.file.host, place.ports[port]);
        self.places.iter().map(|(id, place)| (*id, address(place))).collect()
    }

    /// The address of each node for a client that is no script of the user.
    fn client_addresses(&self) -> BTreeMap<u64, SocketAddr> {
        let port = self.file.ports.names.iter().position(|name| name == CLIENT_PORT);
        self.addresses(port.expect("a file with such a client has this port"))
    }

    /// Describes a file that a node has written since this time, in its own directory but outside its
    /// data directory. If that file holds the node's data, a power loss proves nothing.
    pub(crate) fn write_outside_data(&self, since: SystemTime) -> Option<String> {
        self.places.iter().find_map(|(id, place)| {
            let files = written_files(&place.dir, since).into_iter();
            let file = files.filter(|file| !file.starts_with(&place.data)).min()?;
            let name = file.strip_prefix(&place.dir).ok()?.display();
            Some(format!("n{id} writes $DIR/{name}, but a power loss affects only $DATA"))
        })
    }

    /// Refuses a node that has stored the first values only outside its data directory. A power loss
    /// would drop other files, such as a log, and the run would pass.
    pub(crate) fn check_data_is_reached(&self) -> Result<(), Failure> {
        let has_values = |file: &PathBuf| {
            let mut bytes = Vec::new();
            let read =
                File::open(file).and_then(|it| it.take(SEARCHED_MAX).read_to_end(&mut bytes));
            read.is_ok() && String::from_utf8_lossy(&bytes).contains(TRIAL_PREFIX)
        };
        for (id, place) in &self.places {
            let files = written_files(&place.dir, SystemTime::UNIX_EPOCH).into_iter();
            let (inside, outside): (Vec<_>, Vec<_>) =
                files.partition(|it| it.starts_with(&place.data));
            if let Some(file) = outside.iter().find(|file| has_values(file))
                && !inside.iter().any(has_values)
            {
                let what = format!("n{id} stores values in {}, and not in $DATA", file.display());
                return Err(Failure::usage(what).hint("a power loss affects only $DATA"));
            }
        }
        Ok(())
    }

    /// Removes the log files that the launchers and clients of an earlier run have left, because the run
    /// reads these files at the end.
    pub(crate) fn clear_logs(&self, config: &ClusterSpec) -> Result<(), Failure> {
        if self.places.is_empty() {
            return Ok(());
        }
        // The earlier run may have had more nodes.
        let ids = self.places.keys().copied().chain(1..=NODES_MAX.into());
        let logs = ids.flat_map(|id| logs_of(config, NodeId(id)));
        logs.chain([client_log(config)]).try_for_each(|path| remove(&path))
    }

    /// The directories and ports of the nodes that launchers run.
    pub(crate) fn places(&self) -> &BTreeMap<u64, Place> {
        &self.places
    }
}

/// The configuration of a node. A node that is not in the cluster file has the addresses and the
/// data directory that the file would give it.
pub(crate) fn node_of(config: &ClusterSpec, id: NodeId) -> Result<NodeConfig, ConfigError> {
    match config.node(id) {
        Some(node) => Ok(node.clone()),
        None => config.newcomer(id, None),
    }
}

/// The log files of a node, whether they exist or not. A long log is renamed when the node starts.
fn logs_of(config: &ClusterSpec, id: NodeId) -> [PathBuf; 2] {
    ["log.1", "log"].map(|extension| config.runner.logs_dir.join(format!("{id}.{extension}")))
}

/// The file to which the clients of a system write their standard error.
fn client_log(config: &ClusterSpec) -> PathBuf {
    config.runner.logs_dir.join("client.log")
}

/// The files below a directory that were written since this time.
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
