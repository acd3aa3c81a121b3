//! The system under test: its file, the places of its nodes, and what it can do. The other modules
//! ask this one what a system can do, and never which system it is.

pub(crate) mod channel;
mod etcd;
mod file;
mod limits;
pub(crate) mod raft;
mod scripts;
pub(crate) mod template_client;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chaos_files::results::SystemKind;
use raft_api::cluster::{ClusterSpec, ConfigError, NodeConfig};

pub(crate) use self::etcd::EtcdClient;
pub(crate) use self::file::{
    BUILTIN, Builtin, ClientKind, Operation, Place, Promise, SystemFile, Templates, check_name,
};
pub(crate) use self::limits::fit_load;
pub(crate) use self::scripts::{own_program, quoted};
use crate::NodeId;
use crate::exit::Failure;
use crate::process::programs;

/// The setting that names the server program.
pub(crate) const PROGRAM: &str = "PROGRAM";

/// The beginning of the keys and values with which the supervisor tries the operations of a client.
pub(crate) const TRIAL_PREFIX: &str = "probe-try-";

/// The number of bytes of a file that are searched for these values.
const SEARCHED_MAX: u64 = 16 << 20;

/// The port that built-in clients use.
const CLIENT_PORT: &str = "CLIENT";

/// The number of ports that the cluster file gives to each node.
const PORTS_PER_ID: usize = 3;

/// A system under test. The default is `raft-server`.
#[derive(Clone, Debug, Default)]
pub(crate) struct System {
    pub(crate) file: SystemFile,
    /// The directories and ports of the nodes. Empty if the cluster file alone describes them.
    places: BTreeMap<u64, Place>,
    /// The built-in client of a system that is not managed.
    pub(crate) builtin: Option<EtcdClient>,
}

/// Whether the nodes are this project's servers. They have a management service, read the cluster
/// file, and bring their own means for faults of links, disks and clocks.
pub(crate) fn is_managed(file: &SystemFile) -> bool {
    file.client == ClientKind::Builtin(Builtin::Raft)
}

/// The number of node ids whose ports the nodes of a system need.
pub(crate) fn ids_for_ports(file: &SystemFile, nodes: u16) -> u16 {
    nodes * u16::try_from(file.ports.len().div_ceil(PORTS_PER_ID)).expect("a file has few ports")
}

impl System {
    /// Places the nodes of a system at the directories and ports of a cluster file. `bin` replaces
    /// the server program.
    pub(crate) fn new(
        mut file: SystemFile,
        config: &ClusterSpec,
        bin: Option<&Path>,
    ) -> Result<Self, Failure> {
        if is_managed(&file) {
            return Ok(Self { file, ..Self::default() });
        }
        find_program(&mut file, bin)?;
        let mut places = BTreeMap::new();
        for node in &config.nodes {
            let dir = node.data_dir.clone();
            let ports = ports_of(&file, config, node.id)?;
            places.insert(node.id.0, Place { data: dir.join("data"), dir, ports });
        }
        let mut system = Self { file, places, builtin: None };
        if let ClientKind::Builtin(builtin) = system.file.client {
            system.builtin = EtcdClient::new(builtin, &system.client_addresses());
        }
        Ok(system)
    }

    /// See [`is_managed`].
    pub(crate) fn is_managed(&self) -> bool {
        is_managed(&self.file)
    }

    /// Whether the client is a script of the user, or follows the user's templates. Its answers may be
    /// wrong.
    pub(crate) fn has_client_script(&self) -> bool {
        self.file.client.is_script()
    }

    /// Whether the client offers this operation.
    pub(crate) fn offers(&self, operation: Operation) -> bool {
        self.file.operations.contains(&operation)
    }

    /// Whether the nodes tell which of them leads.
    pub(crate) fn reports_leader(&self) -> bool {
        !self.has_client_script() || self.offers(Operation::Status)
    }

    /// The system as the results record it.
    pub(crate) fn kind(&self) -> SystemKind {
        match SystemKind::named(&self.file.name) {
            _ if self.is_managed() => SystemKind::Raft,
            SystemKind::Raft => SystemKind::named("raft-with-script"),
            other @ SystemKind::Other(_) => other,
        }
    }

    /// The server program of a system that is not managed, or else its file.
    pub(crate) fn program(&self) -> Option<PathBuf> {
        let program = self.file.settings.get(PROGRAM).map(PathBuf::from);
        program.or_else(|| self.file.path.clone()).filter(|_| !self.is_managed())
    }

    /// The address of each node for the port at this position of the file.
    pub(crate) fn addresses(&self, port: usize) -> BTreeMap<u64, SocketAddr> {
        let address = |place: &Place| SocketAddr::new(self.file.host, place.ports[port]);
        self.places.iter().map(|(id, place)| (*id, address(place))).collect()
    }

    /// The address of each node for a client that is no script of the user.
    fn client_addresses(&self) -> BTreeMap<u64, SocketAddr> {
        let port = self.file.ports.iter().position(|name| name == CLIENT_PORT);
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

    /// The directories and ports of the nodes of a system that is not managed.
    pub(crate) fn places(&self) -> &BTreeMap<u64, Place> {
        &self.places
    }
}

/// Replaces the setting [`PROGRAM`], if the file has it, with the path of the program.
fn find_program(file: &mut SystemFile, bin: Option<&Path>) -> Result<(), Failure> {
    let Some(setting) = file.settings.get_mut(PROGRAM) else {
        let what = format!("--bin needs a setting {PROGRAM}, and {} has none", file.name);
        return bin.map_or(Ok(()), |_| Err(Failure::usage(what)));
    };
    let name = bin.unwrap_or(Path::new(setting));
    let found = if bin.is_none() && name.components().count() == 1 {
        programs::find(name, programs::own_dir())
    } else {
        std::path::absolute(name).ok().filter(|path| path.is_file())
    };
    let found = found.ok_or_else(|| {
        Failure::usage(format!("the program {} was not found", name.display()))
            .hint("install it, or name it with --bin")
    })?;
    *setting = found.display().to_string();
    Ok(())
}

/// The ports of a node, in the order of the file. [`CLIENT_PORT`] is the client port of the cluster
/// file. If three ports are not enough, the node also gets those of a higher id.
fn ports_of(file: &SystemFile, config: &ClusterSpec, id: NodeId) -> Result<Vec<u16>, Failure> {
    let mut ports = Vec::new();
    for round in 0..file.ports.len().div_ceil(PORTS_PER_ID) {
        let node = node_of(config, NodeId(id.0 + (round * config.nodes.len()) as u64))?;
        let port = |address: &String| address.rsplit(':').next()?.parse::<u16>().ok();
        let all = [&node.client, &node.peer, &node.http].map(port);
        ports.extend(all.map(|port| port.expect("an address ends with its port")));
    }
    ports.truncate(file.ports.len());
    ports.swap(0, file.ports.iter().position(|name| name == CLIENT_PORT).unwrap_or(0));
    Ok(ports)
}

/// The configuration of a node. A node that is not in the cluster file has the addresses and the
/// data directory that the file would give it.
pub(crate) fn node_of(config: &ClusterSpec, id: NodeId) -> Result<NodeConfig, ConfigError> {
    config.node(id).cloned().map_or_else(|| config.newcomer(id, None), Ok)
}

/// The log files of a node, whether they exist or not. A long log is renamed when the node starts.
pub(crate) fn logs_of(config: &ClusterSpec, id: NodeId) -> [PathBuf; 2] {
    ["log.1", "log"].map(|extension| config.runner.logs_dir.join(format!("{id}.{extension}")))
}

/// The file to which the clients of a system write their standard error.
pub(crate) fn client_log(config: &ClusterSpec) -> PathBuf {
    config.runner.logs_dir.join("client.log")
}

/// Removes the log files of an earlier run, because the run reads these files at the end.
pub(crate) fn clear_logs(config: &ClusterSpec) -> Result<(), Failure> {
    let logs = config.nodes.iter().flat_map(|node| logs_of(config, node.id));
    logs.chain([client_log(config)]).try_for_each(|path| remove(&path))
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
