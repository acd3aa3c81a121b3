//! Prepares, starts and stops a cluster's processes.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::io;
use std::net::{TcpListener, ToSocketAddrs as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use chaos_intercept::Launcher;
use futures_util::future::select_all;
use nix::sys::signal::Signal;
use raft_config::{ClusterSpec, NodeConfig};
use tokio::runtime::Handle;

use super::Supervised;
use crate::NodeId;
use crate::exit::Failure;
use crate::process::binaries;
use crate::process::exit_report::{self, ExitReport};
use crate::process::lock::Lock;
use crate::process::node_process::{Exit, LaunchSpec, end_groups};
use crate::process::ownership::OwnedFiles;
use crate::process::procfs::{self, ProcessIdentity};
use crate::process::run_dir::{NodeProcess, RunDir, RunState};
use crate::process::spawner::Spawner;
use crate::system::System;
use crate::system::adapter::{NodeCommand, NodeStart};

/// A cluster whose nodes are children of this process.
#[derive(Debug)]
pub(crate) struct Cluster {
    config: ClusterSpec,
    run_dir: RunDir,
    supervisor: ProcessIdentity,
    program: PathBuf,
    system: System,
    extra: BTreeMap<NodeId, ExtraLaunchOptions>,
    processes: BTreeMap<NodeId, Box<dyn Supervised>>,
    /// The latest process of each node. At the end, all their process groups must be empty.
    latest: BTreeMap<NodeId, ProcessIdentity>,
    ready: bool,
    first_leader: Option<(u64, u64)>,
    problems: Vec<String>,
    will_kill_leader: Option<bool>,
    // Drop order matters: first the spawner, which kills all children, then the lock.
    spawner: Spawner,
    _lock: Lock,
}

/// The options for preparing a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterSetup {
    /// The path to the server binary, if the user specified one.
    pub(crate) bin: Option<PathBuf>,
    /// Whether the nodes start with empty data directories.
    pub(crate) fresh: bool,
    /// Extra per-node arguments and environment. They also apply to nodes that are added later.
    pub(crate) extra: BTreeMap<NodeId, ExtraLaunchOptions>,
    /// The system under test.
    pub(crate) system: System,
    /// The hint for a port conflict: how to choose other ports with this command.
    pub(crate) port_hint: &'static str,
    /// Whether random faults are guaranteed to kill a leader. Benchmarks read this from the state
    /// file.
    pub(crate) will_kill_leader: Option<bool>,
}

/// Additional arguments and environment of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExtraLaunchOptions {
    /// Additional command-line arguments.
    pub(crate) args: Vec<OsString>,
    /// Additional environment variables.
    pub(crate) env: Vec<(String, String)>,
    /// Whether the log goes through a pipe that the supervisor can block.
    pub(crate) piped: bool,
    /// What the node's launcher intercepts.
    pub(crate) launcher: Launcher,
}

impl Cluster {
    /// Locks the cluster for this process, and checks that its nodes can start.
    pub(crate) async fn prepare(
        config: ClusterSpec,
        setup: &ClusterSetup,
    ) -> Result<Self, Failure> {
        let supervisor = ProcessIdentity::current()?;
        let program = match setup.system.program() {
            Some(program) => program,
            None => server_binary(setup.bin.as_deref(), &config)?,
        };
        let run_dir = RunDir::for_cluster(&config);
        let lock = run_dir.lock()?;
        kill_orphans(&run_dir).await?;
        check_ports(&config.nodes, setup.port_hint)?;
        check_system_ports(&setup.system)?;
        if setup.fresh {
            wipe(&config.nodes, &config.name)?;
        }
        setup.system.publish(&config)?;
        setup.system.write_scripts()?;
        let logs = &config.runner.logs_dir;
        fs::create_dir_all(logs).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", logs.display()))
        })?;
        let processes = config.nodes.iter().map(|node| {
            let extra = setup.extra.get(&node.id);
            Ok((node.id, process(&setup.system, &program, &config, node, extra)?))
        });
        let processes = processes.collect::<Result<_, Failure>>()?;
        let spawner = Spawner::start(Handle::current()).context("could not start a thread")?;
        Ok(Self {
            config,
            run_dir,
            supervisor,
            program,
            system: setup.system.clone(),
            extra: setup.extra.clone(),
            processes,
            latest: BTreeMap::new(),
            ready: false,
            first_leader: None,
            problems: Vec::new(),
            will_kill_leader: setup.will_kill_leader,
            spawner,
            _lock: lock,
        })
    }

    /// Creates a node that is not in the cluster file. Once started, it waits to be added to the
    /// cluster. It uses the addresses that the file would assign, and an empty data directory.
    pub(crate) fn add(&mut self, id: NodeId) -> Result<NodeConfig, Failure> {
        let mut node = self.config.newcomer(id, None)?;
        check_ports([&node], "change the addresses in the cluster file")?;
        wipe([&node], &self.config.name)?;
        node.args.push("--join".to_owned());
        let extra = self.extra.get(&id);
        let process = process(&self.system, &self.program, &self.config, &node, extra)?;
        let before = self.processes.insert(id, process);
        assert!(before.is_none_or(|before| !before.is_running()), "{id} is already running");
        Ok(node)
    }

    /// The configuration of the cluster.
    pub(crate) fn config(&self) -> &ClusterSpec {
        &self.config
    }

    /// The run directory of the cluster.
    pub(crate) fn run_dir(&self) -> &RunDir {
        &self.run_dir
    }

    /// The path to the server binary.
    pub(crate) fn program(&self) -> &Path {
        &self.program
    }

    /// The system under test.
    pub(crate) fn system(&self) -> &System {
        &self.system
    }

    /// The node spawner. Other modules use it for children that must die with this process.
    pub(crate) fn spawner(&self) -> &Spawner {
        &self.spawner
    }

    /// All node IDs.
    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.processes.keys().copied().collect()
    }

    /// The node with this ID.
    pub(crate) fn process(&self, id: NodeId) -> &dyn Supervised {
        self.processes.get(&id).expect("IDs come from the configuration").as_ref()
    }

    /// Replaces a node that has not been started.
    #[cfg(test)]
    pub(crate) fn substitute(&mut self, id: NodeId, node: impl Supervised + 'static) {
        self.processes.insert(id, Box::new(node));
    }

    /// A node's PID. `None` if the node is stopped.
    pub(crate) fn pid(&self, id: NodeId) -> Option<i32> {
        self.process(id).identity().map(|identity| identity.pid)
    }

    /// The number of running nodes.
    pub(crate) fn running(&self) -> usize {
        self.processes.values().filter(|process| process.is_running()).count()
    }

    /// Starts a node and returns its PID.
    pub(crate) async fn start(&mut self, id: NodeId) -> Result<i32, Failure> {
        let process = self.processes.get_mut(&id).expect("IDs come from the configuration");
        process.start(&self.spawner).await.map_err(|error| {
            let program = self.program.display();
            let log = process.log().display();
            Failure::usage(format!("could not start {program} with its log in {log}: {error}"))
        })?;
        let identity = process.identity().expect("it was just started").clone();
        let pid = identity.pid;
        self.latest.insert(id, identity);
        self.refresh_state()?;
        Ok(pid)
    }

    /// Signals a running node.
    pub(crate) fn signal(&mut self, id: NodeId, signal: Signal) {
        self.processes.get_mut(&id).expect("IDs come from the configuration").signal(signal);
    }

    /// Freezes running nodes.
    pub(crate) fn freeze(&mut self, ids: impl Iterator<Item = NodeId>) -> Result<(), Failure> {
        for id in ids {
            self.processes.get_mut(&id).expect("IDs come from the configuration").freeze();
        }
        self.refresh_state()
    }

    /// Sends SIGKILL to a frozen node. The caller must wait for its exit.
    pub(crate) fn kill_frozen(&mut self, id: NodeId) {
        self.processes.get_mut(&id).expect("IDs come from the configuration").kill_frozen();
    }

    /// Signals all running nodes.
    pub(crate) fn signal_all(&mut self, signal: Signal) {
        for process in self.processes.values_mut().filter(|process| process.is_running()) {
            process.signal(signal);
        }
    }

    /// Waits until any node exits. This method is cancel safe.
    pub(crate) async fn next_exit(&mut self) -> Result<Exit, Failure> {
        let running = self.processes.values_mut().filter(|process| process.is_running());
        let exits: Vec<_> = running.map(|process| process.exit()).collect();
        if exits.is_empty() {
            return std::future::pending().await;
        }
        let (exit, _, _) = select_all(exits).await;
        let exit = exit.context("could not wait for a process")?;
        self.refresh_state()?;
        Ok(exit)
    }

    /// Waits until this node exits.
    pub(crate) async fn wait_for_exit(&mut self, id: NodeId) -> Result<Exit, Failure> {
        let process = self.processes.get_mut(&id).expect("IDs come from the configuration");
        let exit = process.exit().await.context("could not wait for a process")?;
        self.refresh_state()?;
        Ok(exit)
    }

    /// Marks the cluster as ready, and records its leader, the term, and any remaining per-node
    /// problems.
    pub(crate) fn set_ready(
        &mut self,
        leader: NodeId,
        term: u64,
        problems: Vec<String>,
    ) -> Result<(), Failure> {
        self.ready = true;
        self.first_leader = Some((leader.0, term));
        self.problems = problems;
        self.write_state()
    }

    /// Records that no random fault will follow.
    pub(crate) fn end_random_faults(&mut self) -> Result<(), Failure> {
        self.will_kill_leader = None;
        self.refresh_state()
    }

    /// Kills all remaining processes of the nodes. Returns the processes that are still alive.
    pub(crate) async fn kill_leftovers(&mut self) -> Vec<i32> {
        let latest: Vec<ProcessIdentity> = self.latest.values().cloned().collect();
        end_groups(&latest).await
    }

    /// Rewrites the state file. Once the cluster has been ready, a failed write (for example on a
    /// full disk) is only a warning. A stale state file is harmless: it identifies processes by
    /// more than their PIDs, so no other process is mistaken for a node.
    fn refresh_state(&self) -> Result<(), Failure> {
        match self.write_state() {
            Err(failure) if self.ready => {
                tracing::warn!(error = %failure.error, "the state file may be stale");
                Ok(())
            }
            written => written,
        }
    }

    /// Writes the state file with the running processes, for other commands.
    pub(crate) fn write_state(&self) -> Result<(), Failure> {
        let nodes = self.processes.iter().filter_map(|(id, process)| {
            Some(NodeProcess { id: id.0, process: process.identity()?.clone() })
        });
        let state = RunState {
            supervisor: self.supervisor.clone(),
            ready: self.ready,
            first_leader: self.first_leader,
            problems: self.problems.clone(),
            will_kill_leader: self.will_kill_leader,
            config: self.config.path.clone(),
            nodes: nodes.collect(),
        };
        let written = self.run_dir.write_state(&state);
        Ok(written
            .with_context(|| format!("could not write to {}", self.run_dir.dir().display()))?)
    }
}

fn process(
    system: &System,
    program: &Path,
    config: &ClusterSpec,
    node: &NodeConfig,
    extra: Option<&ExtraLaunchOptions>,
) -> Result<Box<dyn Supervised>, Failure> {
    let launcher = &extra.map_or_default(|extra| extra.launcher.clone());
    let start = NodeStart { program, config, node, launcher };
    let NodeCommand { program, mut args, process } =
        system.adapter().node_command(system, start)?;
    args.extend(node.args.iter().map(OsString::from));
    let env = node.env.iter().map(|(name, value)| (name.clone(), value.clone()));
    let mut env: Vec<(String, String)> = env.collect();
    if let Some(extra) = extra {
        args.extend(extra.args.iter().cloned());
        env.extend(extra.env.iter().cloned());
    }
    let log = config.runner.logs_dir.join(format!("{}.log", node.id));
    if let Some(path) = ExitReport::for_log(&log).path().to_str() {
        env.push((exit_report::VARIABLE.to_owned(), path.to_owned()));
    }
    let piped = extra.is_some_and(|extra| extra.piped);
    let launch_spec = LaunchSpec { program, args, env, log, piped, ends_by_signal: false };
    Ok(Box::new(process(node.id, launch_spec)))
}

/// Kills a previous supervisor's nodes. Usually none are left, because the kernel kills them when
/// their supervisor dies.
async fn kill_orphans(run_dir: &RunDir) -> Result<(), Failure> {
    let nodes = run_dir.state().map_or_default(|state| state.nodes);
    let processes: Vec<ProcessIdentity> = nodes.into_iter().map(|node| node.process).collect();
    match end_groups(&processes).await.first() {
        None => Ok(()),
        Some(pid) => {
            Err(Failure::usage(format!("could not stop process {pid} from an earlier run")))
        }
    }
}

/// Resolves the server binary from the command line, the cluster file, or the search path.
pub(super) fn server_binary(
    named: Option<&Path>,
    config: &ClusterSpec,
) -> Result<PathBuf, Failure> {
    let configured = config.runner.bin.as_deref();
    let (path, origin) = match (named, configured) {
        (Some(path), _) => (path, "--bin"),
        // Look up a bare name in the search path.
        (None, Some(name)) if name.components().count() == 1 => return find_binary(name, config),
        (None, Some(path)) => (path, "runner.bin"),
        (None, None) => return find_binary(Path::new("raft-server"), config),
    };
    let file = fs::canonicalize(path).ok().filter(|file| file.is_file());
    file.ok_or_else(|| Failure::usage(format!("{} from {origin} is not a file", path.display())))
}

/// Searches for one of this project's binaries: next to the running binary, in build directories
/// near the current directory and the cluster file, and in `PATH`.
pub(crate) fn find_binary(name: &Path, config: &ClusterSpec) -> Result<PathBuf, Failure> {
    let here = std::env::current_dir().unwrap_or_default();
    let roots = here.ancestors().chain(config.path.ancestors().skip(1));
    let built =
        roots.flat_map(|root| ["target/release", "target/debug"].map(|profile| root.join(profile)));
    binaries::find(name, binaries::exe_dir().into_iter().chain(built)).ok_or_else(|| {
        let name = name.display();
        Failure::usage(format!("binary {name} not found"))
            .hint("build it with `cargo build --release`")
    })
}

/// Checks that every port of these nodes is free, before any node starts. `port_hint` tells the
/// user how to choose other ports.
pub(crate) fn check_ports<'a>(
    nodes: impl IntoIterator<Item = &'a NodeConfig>,
    port_hint: &str,
) -> Result<(), Failure> {
    for node in nodes {
        for (subject, address) in
            [("peer", &node.peer), ("client", &node.client), ("http", &node.http)]
        {
            check_port(address, port_hint).map_err(|(problem, hint)| {
                let failure = format!("{}'s {subject} address {address} {problem}", node.id);
                let failure = Failure::usage(failure);
                Failure { hint, ..failure }
            })?;
        }
    }
    Ok(())
}

/// Checks that a system file's ports are free. Its formulas may yield ports that are not in the
/// cluster file.
fn check_system_ports(system: &System) -> Result<(), Failure> {
    for (index, name) in system.file.ports.names.iter().enumerate() {
        for (id, address) in system.addresses(index) {
            check_port(&address.to_string(), "change `ports`").map_err(|(problem, hint)| {
                Failure::usage(format!("n{id}'s {name} address {address} {problem}"))
                    .maybe_hint(hint)
            })?;
        }
    }
    Ok(())
}

/// Checks that a port is free. The error holds the problem and a hint.
fn check_port(address: &str, port_hint: &str) -> Result<(), (String, Option<String>)> {
    let mut resolved = address
        .to_socket_addrs()
        .map_err(|error| (format!("cannot be resolved: {error}"), None))?;
    let Some(address) = resolved.next() else {
        return Err(("cannot be resolved".to_owned(), None));
    };
    // Like the servers, this binds with `SO_REUSEADDR`, so a port with only TIME_WAIT connections
    // is considered free.
    match TcpListener::bind(address) {
        Ok(_free) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            let holder = procfs::listener_on(address.port());
            let owner = match holder {
                Some(stat) => format!("process {} ({})", stat.pid, stat.name),
                None => "another process".to_owned(),
            };
            let hint = format!("stop that process, or {port_hint}");
            Err((format!("is in use by {owner}"), Some(hint)))
        }
        Err(error) => Err((format!("cannot be used here: {error}"), None)),
    }
}

/// Empties the data directories of these nodes. If one of them is in use or does not provably
/// belong to the cluster, none is changed.
fn wipe<'a>(nodes: impl IntoIterator<Item = &'a NodeConfig>, cluster: &str) -> Result<(), Failure> {
    let data = nodes.into_iter().map(|node| OwnedFiles::of_node(&node.data_dir, cluster));
    data.collect::<Result<Vec<_>, _>>()?.into_iter().try_for_each(OwnedFiles::remove)
}
