//! Runs clusters of real processes in temporary directories.

use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

pub(crate) use test_support::server;
use test_support::{KillOnDrop, cluster_yaml, free_ports};

/// The time limit for every wait. It is long enough for a machine that is busy with other work.
pub(crate) const TIME_LIMIT: Duration = Duration::from_mins(1);

/// A cluster file, a directory for the data, and the running nodes. They are killed when this value
/// is dropped.
pub(crate) struct Cluster {
    pub(crate) dir: TempDir,
    ports: Vec<u16>,
    /// The number of initial members. They always know a leader when there is one.
    founders: usize,
    nodes: Vec<Option<KillOnDrop>>,
    /// Reserves the ports, so that other test processes do not use them.
    reservations: Vec<TcpListener>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // The nodes must end before their directory goes.
        let count = self.nodes.drain(..).count() as u64;
        if !std::thread::panicking() {
            return;
        }
        for id in 1..=count {
            let log = self.log(id);
            let lines: Vec<&str> = log.lines().collect();
            let from = lines.iter().position(|line| line.contains("panicked"));
            let from = from.unwrap_or(lines.len().saturating_sub(LINES_SHOWN));
            println!(
                "log of n{id}:\n{}",
                lines[from..lines.len().min(from + LINES_SHOWN)].join("\n")
            );
        }
    }
}

/// A test that fails shows this many lines of each node's log.
const LINES_SHOWN: usize = 20;

impl Cluster {
    /// Creates a cluster of the nodes 1 to `size` without starting them.
    pub(crate) fn new(size: usize) -> Self {
        Self::with(size, "")
    }

    /// Creates a cluster with additional lines in its cluster file.
    pub(crate) fn with(size: usize, more: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (ports, reservations) = free_ports(3 * size);
        let nodes = (0..size).map(|_| None).collect();
        let cluster = Self { dir, ports, founders: size, nodes, reservations };
        std::fs::write(cluster.config(), cluster.yaml("test", more)).unwrap();
        cluster
    }

    /// Gives up the reserved ports, for a node that listens at all addresses of the machine.
    pub(crate) fn release_ports(&mut self) {
        self.reservations.clear();
    }

    /// Creates a cluster of the nodes 1 to `size`, and prepares further nodes that join later. A
    /// separate cluster file contains all nodes.
    pub(crate) fn with_newcomers(size: usize, newcomers: usize) -> Self {
        let mut cluster = Self::new(size + newcomers);
        cluster.founders = size;
        let all = cluster.yaml("test", "");
        std::fs::write(cluster.newcomers_config(), &all).unwrap();
        let is_for_founders = |line: &&str| {
            let id = line.trim().strip_prefix("- {id: ").and_then(|rest| rest.split(',').next());
            id.is_none_or(|id| id.parse::<usize>().unwrap() <= size)
        };
        let founders: Vec<&str> = all.lines().filter(is_for_founders).collect();
        std::fs::write(cluster.config(), founders.join("\n")).unwrap();
        cluster
    }

    /// Starts a joining node with the cluster file that contains all nodes. Does not wait until it
    /// serves.
    pub(crate) fn join(&mut self, id: u64) {
        self.join_by(id, &self.newcomers_config());
    }

    /// Starts a joining node with the usual cluster file.
    pub(crate) fn start_joining(&mut self, id: u64) {
        self.founders = 0;
        self.join_by(id, &self.config());
    }

    fn join_by(&mut self, id: u64, config: &Path) {
        let mut command = server(config, id);
        command.arg("--join");
        self.run(id, command);
    }

    fn newcomers_config(&self) -> PathBuf {
        self.dir.path().join("all.yaml")
    }

    /// Returns the text of a cluster file for all nodes.
    pub(crate) fn yaml(&self, name: &str, more: &str) -> String {
        let nodes = cluster_yaml(name, &self.ports);
        format!("{nodes}storage:\n  dir: data/n{{id}}\n  segment: 1MiB\n{more}")
    }

    pub(crate) fn config(&self) -> PathBuf {
        self.dir.path().join("cluster.yaml")
    }

    pub(crate) fn data_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join("data").join(format!("n{id}"))
    }

    pub(crate) fn log(&self, id: u64) -> String {
        std::fs::read_to_string(self.log_path(id)).unwrap_or_default()
    }

    pub(crate) fn peer_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id)])
    }

    pub(crate) fn client_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id) + 1])
    }

    pub(crate) fn http_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[3 * index_of(id) + 2])
    }

    /// Starts a node. Does not wait until it serves.
    pub(crate) fn start(&mut self, id: u64) {
        self.run(id, server(&self.config(), id));
    }

    /// Starts a node with this command.
    pub(crate) fn run(&mut self, id: u64, mut command: Command) {
        // Only node 2 gets threads for connections, so that each test with several nodes covers
        // both ways to serve connections.
        if id == 2 {
            command.env("RAFT_CONNECTION_THREADS", "2");
        }
        let log = File::options().create(true).append(true).open(self.log_path(id)).unwrap();
        self.run_with_stderr(id, command, log.into());
    }

    /// Starts a node with this command, and writes its log to `stderr`.
    pub(crate) fn run_with_stderr(&mut self, id: u64, mut command: Command, stderr: Stdio) {
        self.nodes[index_of(id)] = Some(KillOnDrop(command.stderr(stderr).spawn().unwrap()));
    }

    /// Starts a node that writes a recording.
    pub(crate) fn start_recorded(&mut self, id: u64) {
        let mut command = server(&self.config(), id);
        command.arg("--record").arg(self.recordings());
        self.run(id, command);
    }

    pub(crate) fn recordings(&self) -> PathBuf {
        self.dir.path().join("recordings")
    }

    /// Starts a node with this limit of open files.
    pub(crate) fn start_with_descriptors(&mut self, id: u64, count: u32) {
        let program = server(&self.config(), id);
        let mut shell = Command::new("bash");
        shell.arg("-c").arg(format!("ulimit -n {count}; exec \"$@\"")).arg("bash");
        shell.arg(program.get_program()).args(program.get_args());
        shell.env_remove("RUST_LOG").env_remove("RAFT_CONFIG");
        shell.stdin(Stdio::null()).stdout(Stdio::null());
        self.run(id, shell);
    }

    pub(crate) fn start_all(&mut self) {
        for id in self.ids() {
            self.start(id);
        }
    }

    /// Kills a node with SIGKILL, and waits until it has exited.
    pub(crate) fn kill(&mut self, id: u64) {
        self.nodes[index_of(id)] = None;
    }

    pub(crate) fn signal(&self, id: u64, signal: Signal) {
        kill(self.pid(id), signal).unwrap();
    }

    pub(crate) fn pid(&self, id: u64) -> Pid {
        let node = self.nodes[index_of(id)].as_ref().unwrap();
        Pid::from_raw(i32::try_from(node.0.id()).unwrap())
    }

    /// Waits until a node exits without being killed.
    pub(crate) async fn ended(&mut self, id: u64) -> ExitStatus {
        let deadline = Instant::now() + TIME_LIMIT;
        loop {
            let node = self.nodes[index_of(id)].as_mut().unwrap();
            if let Some(status) = node.0.try_wait().unwrap() {
                return status;
            }
            assert!(Instant::now() < deadline, "still there:\n{}", self.log(id));
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// Returns the exit status of a node, or `None` if it still runs.
    pub(crate) fn has_ended(&mut self, id: u64) -> Option<ExitStatus> {
        self.nodes[index_of(id)].as_mut().unwrap().0.try_wait().unwrap()
    }

    /// Deletes the log of a node.
    pub(crate) fn clear_log(&self, id: u64) {
        std::fs::write(self.log_path(id), "").unwrap();
    }

    pub(crate) async fn management(&self, id: u64) -> ManagementRpcClient<Channel> {
        ManagementRpcClient::new(connect(&self.client_address(id)).await)
    }

    pub(crate) async fn kv(&self, id: u64) -> KvClient<Channel> {
        let limit = 64 << 20;
        KvClient::new(connect(&self.client_address(id)).await)
            .max_decoding_message_size(limit)
            .max_encoding_message_size(limit)
    }

    pub(crate) async fn status(&self, id: u64) -> pb::StatusResponse {
        let mut client = self.management(id).await;
        client.status(pb::StatusRequest::default()).await.unwrap().into_inner()
    }

    /// Waits until a running node leads and the other running nodes know it as their leader.
    pub(crate) async fn leader(&self) -> u64 {
        let deadline = Instant::now() + TIME_LIMIT;
        loop {
            let mut known = Vec::new();
            for id in self.ids().filter(|&id| self.nodes[index_of(id)].is_some()) {
                let mut client = self.management(id).await;
                let leader = client.get_leader(pb::GetLeaderRequest {}).await.unwrap();
                let leader = leader.into_inner().leader_id;
                // A joining node need not be a member yet.
                if leader != 0 || index_of(id) < self.founders {
                    known.push(leader);
                }
            }
            let runs = |id: u64| id != 0 && self.nodes[index_of(id)].is_some();
            if known.first().is_some_and(|&id| runs(id)) && known.iter().all(|&id| id == known[0]) {
                return known[0];
            }
            assert!(Instant::now() < deadline, "no leader:\n{}", self.log(1));
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Sets a key on the current leader.
    pub(crate) async fn put(&self, key: &str, value: &[u8]) {
        let deadline = Instant::now() + TIME_LIMIT;
        loop {
            let leader = self.leader().await;
            let request = pb::PutRequest {
                key: key.to_owned().into(),
                value: value.to_vec().into(),
                session: None,
            };
            match self.kv(leader).await.put(request).await {
                Ok(response) if response.get_ref().header.as_ref().unwrap().success => return,
                outcome => assert!(Instant::now() < deadline, "{outcome:?}\n{}", self.log(leader)),
            }
        }
    }

    /// Reads a key on the current leader.
    pub(crate) async fn get(&self, key: &str) -> Option<Vec<u8>> {
        let deadline = Instant::now() + TIME_LIMIT;
        loop {
            let leader = self.leader().await;
            let request = pb::GetRequest { key: key.to_owned().into(), consistency: 0 };
            match self.kv(leader).await.get(request).await {
                Ok(response) if response.get_ref().header.as_ref().unwrap().success => {
                    return response.into_inner().value.map(Vec::from);
                }
                outcome => assert!(Instant::now() < deadline, "{outcome:?}\n{}", self.log(leader)),
            }
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = u64> + use<> {
        1..=u64::try_from(self.nodes.len()).unwrap()
    }

    fn log_path(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("n{id}.log"))
    }
}

/// Connects to an address, and tries again until a server answers.
pub(crate) async fn connect(address: &str) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let deadline = Instant::now() + TIME_LIMIT;
    loop {
        match endpoint.connect().await {
            Ok(channel) => return channel,
            Err(error) => assert!(Instant::now() < deadline, "{address}: {error:?}"),
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until a condition holds.
pub(crate) async fn until<F: Future<Output = bool>>(what: &str, mut condition: impl FnMut() -> F) {
    let deadline = Instant::now() + TIME_LIMIT;
    while !condition().await {
        assert!(Instant::now() < deadline, "waited in vain for: {what}");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Whether the error means that the node could not be reached.
pub(crate) fn is_gone(status: &tonic::Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::Unknown | Code::Cancelled)
}

fn index_of(id: u64) -> usize {
    usize::try_from(id).unwrap() - 1
}
