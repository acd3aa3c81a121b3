//! The health that a supervisor reports, and the phases that a benchmark derives from it.

use std::io::{BufRead as _, BufReader};
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::time::Instant;

use chaos_files::progress::{Health, HealthUpdate};
use chaos_files::socket::SocketAddresses;
use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::{Cluster, TIME_LIMIT, built, finish, signal};

#[test]
fn bench_reports_the_phases_and_the_recovery_of_each_fault() {
    let cluster = Cluster::supervised();
    let chaos_ctl = |args: &[&str]| {
        let output = cluster.run_chaos_ctl(args);
        assert!(output.status.success(), "{output:?}");
    };
    let server = built("raft-server");
    chaos_ctl(&["up", "--lab", "--detach", "--wait", "--bin", server.to_str().unwrap()]);

    let addresses = SocketAddresses::of(&cluster.path(".raft/test/load.sock")).unwrap();
    let socket = UnixStream::connect(&addresses.file).unwrap();
    socket.set_read_timeout(Some(TIME_LIMIT)).unwrap();
    let lines = BufReader::new(socket).lines().map(Result::unwrap);
    // Heartbeats keep arriving even if an expected change never does.
    let deadline = Instant::now() + 3 * TIME_LIMIT;
    let lines = lines.take_while(|_| Instant::now() < deadline);
    let updates = lines.map(|line| serde_json::from_str::<HealthUpdate>(&line).unwrap().health);
    let mut previous = None;
    let mut health = updates.filter(|health| previous.replace(*health) != Some(*health));
    assert_eq!(health.next(), Some(Health::Healthy));

    let load = ["bench", "--json", "--wait", "1m", "-c", "2", "-r", "20", "-z", "5m", "-w", "0s"];
    let mut command = cluster.client(&load);
    let mut bench = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let messages = BufReader::new(bench.stderr.take().unwrap()).lines().map(Result::unwrap);
    let mut messages = messages.map(|line| serde_json::from_str::<Value>(&line).unwrap());
    assert!(messages.any(|message| message["level"] == "progress"));

    let faults = [
        (["kill", "leader", "--restart-after", "500ms"], Health::NodeDown),
        (["partition", "follower", "--for", "250ms"], Health::OtherFault),
        (["pause", "follower", "--for", "500ms"], Health::NodeDown),
        (["kill", "majority", "--restart-after", "1s"], Health::NoQuorum),
    ];
    for (fault, during) in faults {
        chaos_ctl(&fault);
        let seen: Vec<Health> = health.by_ref().take(3).collect();
        assert_eq!(seen, [during, Health::CatchingUp, Health::Healthy], "{fault:?}");
    }
    // This fault is never healed. The command returns once the benchmark has measured it.
    chaos_ctl(&["kill", "follower"]);
    signal(&bench, Signal::SIGINT);
    let report: Value = serde_json::from_slice(&finish(bench).stdout).unwrap();

    // A node that is no longer a member may stay down.
    let killed = report["events"].as_array().unwrap().last().unwrap()["node"].to_string();
    let removal = cluster.run_client(&["set-config", "--remove", &killed]);
    assert!(removal.status.success(), "{removal:?}");
    assert!(health.any(|health| health == Health::Healthy));
    chaos_ctl(&["down"]);

    let phases = report["phases"].as_array().unwrap();
    for name in ["healthy", "failover", "no_quorum", "node_down"] {
        assert!(phases.iter().any(|row| row["phase"] == name), "{name}: {phases:?}");
    }
    assert_eq!(report["ok"], phases.iter().map(|row| row["ok"].as_u64().unwrap()).sum::<u64>());
    assert_eq!(report["recoveries"].as_array().unwrap().len(), 4, "{report}");
    assert_eq!(report["quorum_losses"].as_array().unwrap().len(), 1, "{report}");
    assert_eq!(report["last_phase"], "node_down");
}
