//! Runs real servers in a temporary directory. They stop with the test.

use std::fs::File;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use raft_api::cluster::ClusterSpec;
use raft_client::{Client, Keys, Options};
use tempfile::TempDir;

pub(crate) use test_support::{KillOnDrop, built, cluster_yaml, free_ports, server};

/// A cluster of three nodes.
pub(crate) struct ServerCluster {
    pub(crate) dir: TempDir,
    nodes: [Option<KillOnDrop>; 3],
    _reservations: Vec<TcpListener>,
}

impl ServerCluster {
    pub(crate) fn start() -> Self {
        let mut real = Self::prepared();
        (1..=3).for_each(|id| real.start_node(id));
        real
    }

    /// Writes the cluster file without starting the nodes.
    pub(crate) fn prepared() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (ports, reservations) = free_ports(9);
        let yaml = cluster_yaml("real", &ports) + "storage: {dir: 'n{id}', segment: 1MiB}\n";
        std::fs::write(dir.path().join("cluster.yaml"), yaml).unwrap();
        Self { dir, nodes: [None, None, None], _reservations: reservations }
    }

    pub(crate) fn start_node(&mut self, id: usize) {
        let log = self.dir.path().join(format!("n{id}.log"));
        let log = File::options().create(true).append(true).open(log).unwrap();
        let mut server = server(&self.dir.path().join("cluster.yaml"), id as u64);
        self.nodes[id - 1] = Some(KillOnDrop(server.stderr(log).spawn().unwrap()));
    }

    /// Starts a cluster of another server program.
    pub(crate) fn of_program(program: &Path) -> Self {
        let mut real = Self::prepared();
        for (id, node) in (1..).zip(&mut real.nodes) {
            let mut server = Command::new(program);
            server.current_dir(real.dir.path()).env_remove("RUST_LOG").stdin(Stdio::null());
            server.args(["--id", &format!("{id}"), "--config", "cluster.yaml"]);
            let log = File::create(real.dir.path().join(format!("n{id}.log"))).unwrap();
            *node = Some(KillOnDrop(server.stdout(Stdio::null()).stderr(log).spawn().unwrap()));
        }
        real
    }

    /// Kills a node with SIGKILL.
    pub(crate) fn kill(&mut self, id: usize) {
        self.nodes[id - 1] = None;
    }

    /// Stops a node with SIGTERM, and waits for its exit.
    pub(crate) fn stop_node(&mut self, id: usize) {
        let mut node = self.nodes[id - 1].take().unwrap();
        let pid = Pid::from_raw(i32::try_from(node.0.id()).unwrap());
        nix::sys::signal::kill(pid, Signal::SIGTERM).unwrap();
        node.0.wait().unwrap();
    }

    /// Runs another command of the server's program.
    pub(crate) fn run_server(&self, arguments: &[&str]) -> Output {
        let mut server = Command::new(built("raft-server"));
        server.current_dir(self.dir.path()).args(arguments).env_remove("RAFT_CONFIG");
        server.stdin(Stdio::null()).output().unwrap()
    }

    /// The client with the configuration of this cluster.
    pub(crate) fn client(&self, arguments: &[&str]) -> Command {
        let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        client.current_dir(self.dir.path()).args(["-f", "cluster.yaml"]).args(arguments);
        client.env_remove("RAFT_ENDPOINTS").env_remove("RAFT_CONFIG").env_remove("RAFT_OUTPUT");
        client.env_remove("RAFT_CERT");
        client.stdin(Stdio::null());
        client
    }

    /// A shell that finds the client and the configuration of this cluster.
    pub(crate) fn bash(&self, script: &str) -> Command {
        let programs = assert_cmd::cargo::cargo_bin!("raft-client").parent().unwrap();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let mut bash = Command::new("bash");
        bash.current_dir(self.dir.path()).args(["-c", script]).env_clear().env("PATH", path);
        bash.stdin(Stdio::null());
        bash
    }

    /// A client of the library with a long timeout. Returns when the cluster serves requests.
    pub(crate) async fn library(&self) -> Client {
        let spec = ClusterSpec::load(&self.dir.path().join("cluster.yaml")).unwrap();
        let options = Options::new(spec.nodes.iter().map(|node| &node.client));
        let client = Client::new(Options { operation_timeout: Duration::from_secs(30), ..options });
        client.count(Keys::all()).await.unwrap();
        client
    }

    pub(crate) fn run(&self, arguments: &[&str]) -> Output {
        self.client(arguments).output().unwrap()
    }
}
