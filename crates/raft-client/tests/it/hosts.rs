//! A cluster of three hosts. Each host is a network namespace with its own address, and all are
//! connected to one switch.

mod reach;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};

use nix::unistd::getpid;
use tempfile::TempDir;
use test_support::{KillOnDrop, admit, built, skip, wait_for};

/// The namespaces. They are removed when this value is dropped.
struct Hosts {
    dir: TempDir,
    /// The running nodes, by host. They are killed before their namespaces are removed.
    nodes: BTreeMap<usize, KillOnDrop>,
    names: Vec<String>,
}

/// The client's host. The others run nodes 1 to 3.
const CLIENT: usize = 4;

/// The switch's namespace.
const SWITCH: usize = 0;

/// All hosts use the same file, so their data directories have the same path.
const CLUSTER_FILE: &str = "cluster: {name: hosts, listen: 0.0.0.0}
nodes: [{id: 1, addr: 'n1:7001'}, {id: 2, addr: 'n2:7001'}, {id: 3, addr: 'n3:7001'}]
raft: {heartbeat: 100ms, election_timeout: 1000-1300ms}
storage: {dir: data, segment: 1MiB}
tls: off
";

impl Hosts {
    /// Starts a healthy cluster. Returns `None` if this machine does not allow namespaces.
    fn started() -> Option<Self> {
        let skip = |why: &String| skip(format_args!("network namespaces are not permitted: {why}"));
        let mut hosts = Self::create().inspect_err(skip).ok()?;
        (1..=3).for_each(|id| hosts.start_node(id));
        hosts.until_healthy();
        Some(hosts)
    }

    /// Returns the reason if this machine does not allow namespaces.
    fn create() -> Result<Self, String> {
        static CLUSTERS: AtomicUsize = AtomicUsize::new(0);
        admit();
        let number = CLUSTERS.fetch_add(1, Ordering::Relaxed);
        let names = (SWITCH..=CLIENT).map(|host| format!("raft-test-{}-{number}-{host}", getpid()));
        let dir = tempfile::tempdir().unwrap();
        let mut hosts = Self { dir, nodes: BTreeMap::new(), names: Vec::new() };
        for name in names {
            ip(&["netns", "add", &name])?;
            hosts.names.push(name);
        }
        hosts.connect();
        Ok(hosts)
    }

    /// Runs `ip` on a host.
    fn on(&self, host: usize, command: &str) {
        let arguments = ["-n", &self.names[host]].into_iter().chain(command.split(' '));
        ip(&arguments.collect::<Vec<_>>()).unwrap();
    }

    fn connect(&self) {
        let on = |host: usize, command: &str| self.on(host, command);
        on(SWITCH, "link add switch type bridge");
        on(SWITCH, "link set switch up");
        for host in 1..=CLIENT {
            let switch = &self.names[SWITCH];
            on(host, &format!("link add eth0 type veth peer name port{host} netns {switch}"));
            on(host, &format!("addr add 10.77.0.{host}/24 dev eth0"));
            on(host, "link set eth0 up");
            on(host, "link set lo up");
            on(SWITCH, &format!("link set port{host} master switch up"));
            std::fs::create_dir(self.dir.path().join(format!("data-{host}"))).unwrap();
            // As on Debian, a host's own name resolves to a loopback address.
            let address = |node| {
                if node == host { "127.0.1.1".to_owned() } else { format!("10.77.0.{node}") }
            };
            let names = [1, 2, 3].map(|node| format!("{} n{node}\n", address(node))).concat();
            std::fs::write(self.dir.path().join(format!("hosts-{host}")), names).unwrap();
        }
        std::fs::create_dir(self.dir.path().join("data")).unwrap();
        std::fs::write(self.dir.path().join("cluster.yaml"), CLUSTER_FILE).unwrap();
    }

    /// Returns a command on this host, which has its own hosts file and its own data directory.
    fn command(&self, host: usize, binary: &Path) -> Command {
        let mounts = "mount --bind hosts-$0 /etc/hosts && mount --bind data-$0 data && exec \"$@\"";
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.names[host], "sh", "-c", mounts, &host.to_string()]);
        command.arg(binary).args(["--config", "cluster.yaml"]);
        command.current_dir(self.dir.path()).stdin(Stdio::null()).stdout(Stdio::null());
        command
    }

    fn start_node(&mut self, id: usize) {
        self.start_on(id, id);
    }

    fn start_on(&mut self, host: usize, id: usize) {
        let log = File::create(self.dir.path().join(format!("n{host}.log"))).unwrap();
        let mut command = self.command(host, &built("raft-server"));
        let node = command.env("RAFT_ID", id.to_string()).stderr(log).spawn().unwrap();
        self.nodes.insert(host, KillOnDrop(node));
    }

    /// Runs raft-client on its own host.
    fn client(&self, arguments: &[&str]) -> Output {
        let mut command = self.command(CLIENT, assert_cmd::cargo::cargo_bin!("raft-client"));
        command.args(["--timeout", "1m"]).args(arguments).stdout(Stdio::piped()).output().unwrap()
    }

    /// Runs raft-client, which must succeed, and returns its output.
    fn succeed(&self, arguments: &[&str]) -> String {
        let output = self.client(arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Waits until all nodes are running, have caught up, and know the leader.
    fn until_healthy(&self) {
        wait_for("a healthy cluster", || {
            let status = self.client(&["status"]);
            if status.status.success() { Ok(()) } else { Err(status) }
        });
    }

    fn log(&self, host: usize) -> String {
        std::fs::read_to_string(self.dir.path().join(format!("n{host}.log"))).unwrap_or_default()
    }

    fn logs(&self) -> String {
        (1..=3).map(|host| self.log(host)).collect()
    }

    /// Unplugs or reconnects a host's network cable. Neither side sees an error.
    fn set_cable(&self, host: &str, state: &str) {
        ip(&["-n", &self.names[SWITCH], "link", "set", &format!("port{host}"), state]).unwrap();
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        self.nodes.clear();
        if std::thread::panicking() {
            println!("{}", self.logs());
        }
        for name in &self.names {
            drop(ip(&["netns", "del", name]));
        }
    }
}

/// Runs `ip` from iproute2.
fn ip(arguments: &[&str]) -> Result<(), String> {
    let output = Command::new("ip").args(arguments).output();
    let output = output.map_err(|error| format!("could not run `ip` from iproute2: {error}"))?;
    let printed = String::from_utf8_lossy(&output.stderr);
    if output.status.success() {
        Ok(())
    } else {
        Err(format!("ip {}: {}", arguments.join(" "), printed.trim()))
    }
}

/// Writes continue while the leader's host is partitioned, and reach all nodes once the partition
/// heals.
#[test]
fn cluster_survives_a_partitioned_host() {
    let Some(hosts) = Hosts::started() else { return };
    let mut expected = Vec::new();
    let mut write = |hosts: &Hosts, phase: &str| {
        for number in 1..=3 {
            let key = format!("{phase}{number}");
            hosts.succeed(&["put", &key, phase]);
            expected.push(format!("{key}\t{phase}\n"));
        }
    };
    write(&hosts, "a");
    let leader = hosts.succeed(&["get-leader"])[1..2].to_owned();
    hosts.set_cable(&leader, "down");
    write(&hosts, "b");
    assert_ne!(hosts.succeed(&["get-leader"])[1..2], leader);
    hosts.set_cable(&leader, "up");
    write(&hosts, "c");
    hosts.until_healthy();
    hosts.succeed(&["hash"]);
    assert_eq!(hosts.succeed(&["range"]), expected.concat());
    assert!(!hosts.logs().contains("loopback only"), "{}", hosts.logs());
}
