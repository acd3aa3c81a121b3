//! Unreachable host names: for the client, and for the nodes after a restart.

use std::fs;
use std::process::{Command, Stdio};

use serde_json::Value;
use test_support::wait_for;

use super::{CLIENT, Hosts};

impl Hosts {
    fn leader(&self) -> usize {
        self.succeed(&["get-leader", "--wait", "1m"])[1..2].parse().unwrap()
    }

    /// Makes all node names resolve to this address on the client, or not resolve at all.
    fn misdirect_client(&self, address: Option<&str>) {
        let names = address.map_or_default(|address| format!("{address} n1 n2 n3\n"));
        fs::write(self.dir.path().join(format!("hosts-{CLIENT}")), names).unwrap();
    }

    fn has_logged(&self, host: usize, message: &str) -> bool {
        self.log(host).contains(message)
    }
}

/// The client can reach only one follower. Its writes are applied exactly once, even across a
/// leader change.
#[test]
fn one_reachable_node_is_enough() {
    let Some(mut hosts) = Hosts::started() else { return };
    let leader = hosts.leader();
    let follower = leader % 3 + 1;
    let endpoint = format!("--endpoints=10.77.0.{follower}:7101");
    // The leader's address refuses connections, is unresponsive, or does not resolve.
    for (value, address) in [("a", Some("127.0.0.1")), ("b", Some("10.77.0.200")), ("c", None)] {
        hosts.misdirect_client(address);
        hosts.succeed(&[&endpoint, "put", "k", value]);
        assert_eq!(hosts.succeed(&[&endpoint, "get", "k"]).trim_end(), value);
    }
    let backup = hosts.client(&[&endpoint, "backup", "-"]);
    assert!(backup.status.success() && backup.stdout.starts_with(b"RAFTSNP"), "{backup:?}");

    let commit = |hosts: &Hosts| {
        let put: Value =
            serde_json::from_str(&hosts.succeed(&[&endpoint, "--json", "put", "k", "d"])).unwrap();
        put["index"].as_u64().unwrap()
    };
    let before = commit(&hosts);
    let mut bench = hosts.command(CLIENT, assert_cmd::cargo::cargo_bin!("raft-client"));
    bench.args([&endpoint, "bench", "--verify", "-c", "4", "-n", "400", "--rate", "400"]);
    bench.args(["--wait", "1m", "--op-deadline", "1m"]);
    let bench = bench.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_for("the workload", || before + 50 < commit(&hosts));
    hosts.nodes.remove(&leader);
    let bench = bench.wait_with_output().unwrap();
    assert!(bench.status.success(), "{bench:?}");
}

/// A rolling restart moves the nodes to new addresses, while their names still resolve to the old
/// ones.
#[test]
fn a_rolling_restart_does_not_wait_for_dns() {
    let Some(mut hosts) = Hosts::started() else { return };
    for id in 1..=3 {
        hosts.nodes.remove(&id);
        hosts.on(id, "addr flush dev eth0");
        hosts.on(id, &format!("addr add 10.77.0.1{id}/24 dev eth0"));
        hosts.start_node(id);
        let endpoint = format!("--endpoints=10.77.0.1{id}:7101");
        hosts.succeed(&[&endpoint, "put", "k", &id.to_string()]);
        for other in (1..=3).filter(|&other| other != id) {
            let file = hosts.dir.path().join(format!("data-{other}/PEERS"));
            let new = format!("\"10.77.0.1{id}\"");
            wait_for("the new address", || {
                fs::read_to_string(&file).is_ok_and(|peers| peers.contains(&new))
            });
        }
    }
    for id in 1..=3 {
        let found = hosts.succeed(&[&format!("--endpoints=10.77.0.1{id}:7101"), "get", "k"]);
        assert_eq!(found.trim_end(), "3");
    }
}

/// A copy of node 1 runs on another host with the same cluster file. It must not take over when the
/// original exits, either on its first start or after it has detected the original.
#[test]
fn a_copy_is_not_dialled_at_its_own_address() {
    let Some(mut hosts) = Hosts::started() else { return };
    let mut copy = Command::new("cp");
    copy.args(["-r", "data-1/.", &format!("data-{CLIENT}")]).current_dir(hosts.dir.path());
    hosts.nodes.remove(&1);
    assert!(copy.status().unwrap().success());
    for is_first_start in [true, false] {
        if !is_first_start {
            hosts.nodes.remove(&CLIENT);
            hosts.start_node(1);
            hosts.until_healthy();
        }
        hosts.start_on(CLIENT, 1);
        if !is_first_start {
            wait_for("the copy to detect the original", || {
                hosts.has_logged(CLIENT, "another process with this node's ID")
            });
            hosts.nodes.remove(&1);
        }
        for peer in [2, 3] {
            let count = || hosts.log(peer).matches("may be running on a copy").count();
            wait_for("the rejection", || usize::from(!is_first_start) < count());
            assert!(!hosts.has_logged(peer, "unreachable by name"), "{}", hosts.log(peer));
        }
    }
}
