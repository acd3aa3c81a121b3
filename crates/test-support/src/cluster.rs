//! A cluster of real processes in a temporary directory.

mod commands;
mod grpc;

use std::fs::{self, File};
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

use self::grpc::LeaderClient;
pub use self::grpc::{connect, is_gone};
use crate::process::{kill_all, pid_of};
use crate::{KillOnDrop, cluster_yaml, free_ports, processes_in, server, until, wait_for};

/// With the default election timeout of 300 ms, a busy machine would depose leaders. The followers
/// of a killed leader do not wait for the timeout. Timing tests set their own.
const TIMING: &str = "heartbeat: 100ms, election_timeout: 1000-1300ms";

/// With the default size, each cluster would write 200 MB of zeros and stall other clusters'
/// fsyncs.
const SEGMENT: &str = "segment: 1MiB";

/// A failing test shows this many lines of each node's logs.
const LINES_SHOWN: usize = 20;

/// A cluster file, a data directory, and the running nodes. The nodes are killed on drop. The
/// directory is kept if the test fails.
pub struct Cluster {
    /// The directory with the cluster file, the logs and the data.
    pub dir: TempDir,
    ports: Vec<u16>,
    /// The number of initial members. They always know a leader when there is one.
    initial_members: usize,
    nodes: Vec<Option<KillOnDrop>>,
    /// Reserves the ports, so that other test processes do not use them.
    _reservations: Vec<UdpSocket>,
    leader_client: LeaderClient,
}

impl Drop for Cluster {
    #[expect(clippy::print_stdout, reason = "libtest shows it with the failure")]
    fn drop(&mut self) {
        // The nodes must exit before their directory is removed.
        self.nodes.fill_with(|| None);
        if !std::thread::panicking() {
            return;
        }
        kill_all(processes_in(self.dir.path()).into_iter().map(|(pid, _)| pid));
        for id in self.ids().filter(|&id| self.log_path(id).exists()) {
            println!("n{id} logs:\n{}", excerpt(&self.log(id)));
        }
        self.dir.disable_cleanup(true);
        println!("the test's files are in {}", self.dir.path().display());
    }
}

/// The log lines starting at the first panic, or the tail if there is none.
fn excerpt(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    let panic = lines.iter().position(|line| line.contains("panicked"));
    let from = panic.unwrap_or(lines.len().saturating_sub(LINES_SHOWN));
    lines[from..lines.len().min(from + LINES_SHOWN)].join("\n")
}

/// Files and addresses.
impl Cluster {
    /// Creates a cluster of nodes 1 to `size` without starting them.
    pub fn new(size: usize) -> Self {
        Self::with(size, "")
    }

    /// Creates a cluster and starts its nodes. Does not wait until they are ready.
    pub fn started(size: usize) -> Self {
        let mut cluster = Self::new(size);
        cluster.start_all();
        cluster
    }

    /// Creates a cluster with additional lines in its cluster file. See [`Cluster::yaml`].
    pub fn with(size: usize, more: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (ports, reservations) = free_ports(3 * size);
        let nodes = (0..size).map(|_| None).collect();
        let cluster = Self {
            dir,
            ports,
            initial_members: size,
            nodes,
            _reservations: reservations,
            leader_client: LeaderClient::default(),
        };
        fs::write(cluster.config(), cluster.yaml("test", more)).unwrap();
        cluster
    }

    /// Creates a cluster of nodes 1 to `size`, and prepares additional nodes to join later. A
    /// separate cluster file lists all nodes.
    pub fn with_newcomers(size: usize, newcomers: usize) -> Self {
        let mut cluster = Self::new(size + newcomers);
        cluster.initial_members = size;
        fs::rename(cluster.config(), cluster.newcomers_config()).unwrap();
        fs::write(cluster.config(), cluster.yaml_of_first(size, "test", "")).unwrap();
        cluster
    }

    /// Creates a cluster of three nodes for `chaos-ctl` to start. It keeps its data in
    /// `.raft/test`.
    pub fn supervised() -> Self {
        let cluster = Self::new(3);
        let nodes = cluster_yaml("test", &cluster.ports);
        let runner = "runner: {ready_timeout: 50s, stop: {grace: 500ms}}";
        let yaml = format!("{nodes}raft: {{{TIMING}}}\nstorage: {{{SEGMENT}}}\n{runner}\n");
        fs::write(cluster.config(), yaml).unwrap();
        cluster
    }

    /// Returns the text of a cluster file for all nodes. Indented lines at the start of `more`
    /// continue the `storage` section. A `raft` section must use flow style: `raft: {…}`.
    pub fn yaml(&self, name: &str, more: &str) -> String {
        self.yaml_of_first(self.nodes.len(), name, more)
    }

    /// Like [`Cluster::yaml`], for nodes 1 to `count`.
    pub fn yaml_of_first(&self, count: usize, name: &str, more: &str) -> String {
        let nodes = cluster_yaml(name, &self.ports[..3 * count]);
        let yaml = format!("{nodes}storage:\n  dir: data/n{{id}}\n  {SEGMENT}\n{more}");
        if more.contains("election_timeout") {
            yaml
        } else if more.contains("raft: {") {
            yaml.replace("raft: {", &format!("raft: {{{TIMING}, "))
        } else {
            yaml.replacen("nodes:", &format!("raft: {{{TIMING}}}\nnodes:"), 1)
        }
    }

    /// The IDs of all nodes, running or not.
    pub fn ids(&self) -> impl Iterator<Item = u64> + use<> {
        1..=u64::try_from(self.nodes.len()).unwrap()
    }

    /// A path in the cluster's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The path of the cluster file.
    pub fn config(&self) -> PathBuf {
        self.path("cluster.yaml")
    }

    fn newcomers_config(&self) -> PathBuf {
        self.path("all.yaml")
    }

    /// The data directory of a node.
    pub fn data_dir(&self, id: u64) -> PathBuf {
        self.path(&format!("data/n{id}"))
    }

    /// The directory to which [`Cluster::start_recorded`] writes.
    pub fn recordings(&self) -> PathBuf {
        self.path("recordings")
    }

    /// A node's standard error output, across restarts.
    pub fn log(&self, id: u64) -> String {
        fs::read_to_string(self.log_path(id)).unwrap_or_default()
    }

    /// Waits until a node has logged this text. A separate thread writes the logs, so a line can
    /// appear after the event's other effects.
    pub fn wait_for_log(&self, id: u64, text: &str) {
        wait_for(&format!("n{id} to log `{text}`"), || self.log(id).contains(text));
    }

    /// Clears a node's logs.
    pub fn clear_log(&self, id: u64) {
        fs::write(self.log_path(id), "").unwrap();
    }

    fn log_path(&self, id: u64) -> PathBuf {
        self.path(&format!("n{id}.log"))
    }

    /// The address of a node's peer port.
    pub fn peer_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id)])
    }

    /// The address of a node's client port.
    pub fn client_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id) + 1])
    }

    /// The address of a node's HTTP port.
    pub fn http_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id) + 2])
    }
}

/// Processes. Starting a node never waits until it is ready.
impl Cluster {
    /// Starts a node.
    pub fn start(&mut self, id: u64) {
        self.start_from(id, &self.config());
    }

    /// Starts all nodes.
    pub fn start_all(&mut self) {
        for id in self.ids() {
            self.start(id);
        }
    }

    /// Starts a node with another cluster file.
    pub fn start_from(&mut self, id: u64, config: &Path) {
        self.run(id, server(config, id));
    }

    /// Starts a joining node with the cluster file that contains the newcomers.
    pub fn join(&mut self, id: u64) {
        self.join_from(id, &self.newcomers_config());
    }

    /// Starts a joining node with the default cluster file.
    pub fn start_joining(&mut self, id: u64) {
        self.initial_members = 0;
        self.join_from(id, &self.config());
    }

    /// Starts a joining node with another cluster file.
    pub fn join_from(&mut self, id: u64, config: &Path) {
        let mut command = server(config, id);
        command.arg("--join");
        self.run(id, command);
    }

    /// Starts a node that writes a recording.
    pub fn start_recorded(&mut self, id: u64) {
        let mut command = server(&self.config(), id);
        command.arg("--record").arg(self.recordings());
        self.run(id, command);
    }

    /// Starts a node with this open file limit.
    pub fn start_with_descriptors(&mut self, id: u64, count: u32) {
        let server = server(&self.config(), id);
        let mut shell = Command::new("bash");
        shell.arg("-c").arg(format!("ulimit -n {count} && exec \"$@\"")).arg("bash");
        shell.arg(server.get_program()).args(server.get_args());
        shell.stdin(Stdio::null()).stdout(Stdio::null());
        self.run(id, shell);
    }

    /// Starts a node with this command.
    pub fn run(&mut self, id: u64, mut command: Command) {
        // Only node 2 uses connection threads, so that every multi-node test covers both threading
        // modes.
        if id == 2 {
            command.env("RAFT_CONNECTION_THREADS", "2");
        }
        let log = File::options().create(true).append(true).open(self.log_path(id)).unwrap();
        self.run_with_stderr(id, command, log.into());
    }

    /// Starts a node with this command and writes its log to `stderr`.
    pub fn run_with_stderr(&mut self, id: u64, mut command: Command, stderr: Stdio) {
        self.leader_client.take();
        self.nodes[index_of(id)] = Some(KillOnDrop(command.stderr(stderr).spawn().unwrap()));
    }

    /// The nodes that the test has started, and has not killed or stopped since.
    pub fn running(&self) -> impl Iterator<Item = u64> {
        self.ids().filter(|&id| self.nodes[index_of(id)].is_some())
    }

    /// Kills a node with SIGKILL and waits until it has exited.
    pub fn kill(&mut self, id: u64) {
        self.leader_client.take();
        self.nodes[index_of(id)] = None;
    }

    /// Stops a node with SIGTERM and waits until it has exited.
    pub fn stop(&mut self, id: u64) {
        self.signal(id, Signal::SIGTERM);
        wait_for(&format!("n{id} to exit"), || self.has_ended(id));
        self.nodes[index_of(id)] = None;
    }

    /// Sends a signal to a node.
    pub fn signal(&self, id: u64, signal: Signal) {
        self.leader_client.take();
        kill(self.pid(id), signal).unwrap();
    }

    /// A node's process ID.
    pub fn pid(&self, id: u64) -> Pid {
        pid_of(&self.nodes[index_of(id)].as_ref().unwrap().0)
    }

    /// Waits until a node exits without being killed.
    pub async fn ended(&mut self, id: u64) -> ExitStatus {
        until(&format!("n{id} to exit"), async || self.has_ended(id)).await
    }

    /// Returns a node's exit status, or `None` if it is still running.
    pub fn has_ended(&mut self, id: u64) -> Option<ExitStatus> {
        self.nodes[index_of(id)].as_mut().unwrap().0.try_wait().unwrap()
    }
}

fn index_of(id: u64) -> usize {
    usize::try_from(id).unwrap() - 1
}
