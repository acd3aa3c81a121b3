//! A running cluster must execute, report and record commands from another terminal.

use std::fs;
use std::io::{ErrorKind, Read as _};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::{Cluster, KillOnDrop, Permit, built, finish, signal, text, wait_for};

use super::support::{CHAOS_CTL, code, events, of_kind, wait_until_gone};

/// The tests start the binary by its path, which therefore appears in the commands that it
/// suggests. This replaces the path with the bare name.
pub(crate) fn by_name(printed: &str) -> String {
    assert!(!printed.contains("`chaos-ctl "), "the path is missing: {printed}");
    printed.replace(&format!("`{CHAOS_CTL} "), "`chaos-ctl ")
}

/// A cluster in the background. It is stopped on drop.
struct DetachedCluster {
    inner: Cluster,
}

impl DetachedCluster {
    fn start(more: &[&str]) -> Self {
        let binary = built("raft-server");
        let cluster = Self { inner: Cluster::supervised() };
        let args = ["up", "--detach", "--wait", "--bin", binary.to_str().unwrap()];
        let output = cluster.inner.run_chaos_ctl(&[&args[..], more].concat());
        assert_eq!(code(&output), 0, "{output:?}");
        cluster
    }

    /// The output of a command that must succeed.
    fn succeed(&self, args: &[&str]) -> String {
        let output = self.inner.run_chaos_ctl(args);
        let stdout = text(&output.stdout);
        assert_eq!(code(&output), 0, "{args:?}: {stdout}{}", text(&output.stderr));
        assert_eq!(text(&output.stderr), "", "{args:?}");
        by_name(&stdout)
    }

    /// The error of a command that must be rejected.
    fn rejected(&self, args: &[&str], exit_code: i32) -> String {
        let output = self.inner.run_chaos_ctl(args);
        assert_eq!(code(&output), exit_code, "{args:?}: {output:?}");
        assert_eq!(text(&output.stdout), "", "{args:?}");
        by_name(&text(&output.stderr))
    }

    fn events(&self) -> Vec<Value> {
        events(&self.inner.path(".raft/test/events.jsonl"))
    }

    fn status(&self) -> Value {
        serde_json::from_slice(&self.inner.run_chaos_ctl(&["status", "--json"]).stdout).unwrap()
    }

    fn wait_until_healthy(&self) {
        wait_for("a healthy cluster", || code(&self.inner.run_chaos_ctl(&["status"])) == 0);
    }

    fn pid(&self, node: usize) -> Option<i64> {
        self.status()["nodes"][node - 1]["pid"].as_i64()
    }

    fn leader(&self) -> i64 {
        wait_for("a leader", || self.status()["leader"].as_i64())
    }
}

impl Drop for DetachedCluster {
    fn drop(&mut self) {
        let down = self.inner.run_chaos_ctl(&["down"]);
        assert!(down.status.success() || std::thread::panicking(), "{down:?}");
    }
}

#[test]
fn commands_stop_start_and_pause_nodes() {
    let cluster = DetachedCluster::start(&[]);
    let socket = cluster.inner.path(".raft/test/control.sock");
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o600);

    let pid = cluster.pid(2).unwrap();
    let printed = cluster.succeed(&["stop", "n2"]);
    assert!(printed.contains(&format!("pid {pid}, SIGTERM; exited after")), "{printed}");
    assert!(
        printed.contains("exit code 0\n2 of 3 nodes up; down until `chaos-ctl start n"),
        "{printed}"
    );
    assert!(cluster.pid(2).is_none());
    assert_eq!(cluster.succeed(&["stop", "2"]), "n2 is already down, and will stay down\n");
    let hint = cluster.rejected(&["kill", "n2"], 2);
    assert!(hint.starts_with("error: n2 is already down\n\nhint: "), "{hint}");
    let printed = cluster.succeed(&["start", "n2"]);
    assert!(printed.starts_with("n2 started, pid ") && printed.contains("was down"), "{printed}");
    cluster.wait_until_healthy();
    let pid = cluster.pid(2).unwrap();
    assert_eq!(cluster.succeed(&["start", "n2"]), format!("n2 is already running, pid {pid}\n"));

    let leader = cluster.leader();
    let printed = cluster.succeed(&["kill", "leader", "--restart-after", "200ms"]);
    assert!(printed.starts_with(&format!("n{leader} leader, pid ")), "{printed}");
    assert!(printed.contains("SIGKILL; exited after"), "{printed}");
    assert!(printed.contains("restarting 200 ms after the fault"), "{printed}");
    cluster.wait_until_healthy();
    let printed = cluster.succeed(&["kill", "n1", "--signal", "abrt", "--restart-after", "0s"]);
    assert!(printed.contains("SIGABRT"), "{printed}");
    cluster.wait_until_healthy();

    let printed = cluster.succeed(&["restart", "follower"]);
    assert!(
        printed.contains("SIGTERM; exited after") && printed.contains("started, pid"),
        "{printed}"
    );
    cluster.wait_until_healthy();

    let printed = cluster.succeed(&["pause", "n3"]);
    assert!(printed.contains("SIGSTOP, seen stopped; until `chaos-ctl resume n3`"), "{printed}");
    let paused = cluster.status()["nodes"][2].clone();
    assert_eq!((&paused["role"], paused["pid"].is_u64()), (&"paused".into(), true));
    assert!(cluster.rejected(&["pause", "n3"], 2).contains("already paused"));
    let printed = cluster.succeed(&["kill", "n2"]);
    assert!(printed.contains("\n1 of 3 nodes up"), "a paused node is not up: {printed}");
    wait_for("the cluster to lose its leader", || cluster.status()["leader"].is_null());
    let printed = cluster.rejected(&["kill", "leader"], 2);
    assert!(printed.starts_with("error: there is no leader (n1: "), "{printed}");
    assert!(printed.contains("; n2: down; n3: no response within 100 ms)\n"), "{printed}");
    cluster.succeed(&["start", "n2"]);
    let printed = cluster.succeed(&["resume", "n3"]);
    assert!(printed.contains("SIGCONT; was paused"), "{printed}");
    assert!(cluster.rejected(&["resume", "n3"], 2).contains("n3 is not paused"));
    cluster.succeed(&["pause", "n3", "--for", "100ms"]);
    let resumed = || of_kind(&cluster.events(), "resume").len() == 2;
    wait_for("the node to resume", resumed);

    let hint = cluster.rejected(&["kill", "n9"], 2);
    assert_eq!(hint, "error: there is no node n9; the nodes are n1 n2 n3\n");
    for lab in [&["partition", "leader"][..], &["link", "1:2", "--hang"], &["power-loss", "any"]] {
        let hint = cluster.rejected(lab, 2);
        assert!(hint.ends_with("add --lab to its `chaos-ctl up` command\n"), "{hint}");
    }
    assert_eq!(cluster.succeed(&["heal"]), "there are no faults to heal\n");

    let seen = cluster.events();
    assert_eq!(of_kind(&seen, "crash").len(), 0, "a requested exit is not a crash: {seen:?}");
    let commands = of_kind(&seen, "order");
    assert_eq!(commands[0]["what"], "stop n2");
    assert_eq!(of_kind(&seen, "refused").len(), 8, "{seen:?}");
    assert_eq!(of_kind(&seen, "terminate")[0]["node"], 2, "{seen:?}");
    let signals: Vec<&Value> = of_kind(&seen, "kill").iter().map(|kill| &kill["signal"]).collect();
    assert_eq!(signals, ["SIGKILL", "SIGABRT", "SIGKILL"]);
    assert_eq!(of_kind(&seen, "kill")[2]["running"], 1, "{seen:?}");
}

#[test]
fn healing_one_node_leaves_the_other_one_cut_off() {
    let cluster = DetachedCluster::start(&["--lab"]);
    cluster.succeed(&["partition", "n1"]);
    cluster.succeed(&["partition", "n2"]);
    assert_eq!(cluster.succeed(&["heal", "--node", "3"]), "no link fault singles out n3\n");
    let unknown = cluster.inner.run_chaos_ctl(&["heal", "--node", "n9"]);
    assert!(text(&unknown.stderr).contains("there is no node n9"), "{unknown:?}");
    let printed = cluster.succeed(&["heal", "--node", "n1"]);
    assert!(printed.starts_with("partition 1 ended after "), "{printed}");
    let left = ["partition 2: n2 cut off from all others, until `chaos-ctl heal`"];
    assert_eq!(cluster.status()["in_force"], serde_json::json!(left));
}

#[test]
fn commands_break_and_heal_links_and_disks() {
    let cluster = DetachedCluster::start(&["--lab"]);
    let leader = cluster.leader();
    let printed = cluster.succeed(&["partition", "leader"]);
    let first = format!("partition 1: n{leader} cut off from all others, until `chaos-ctl heal`");
    assert!(printed.starts_with(&first) && printed.contains("4 links"), "{printed}");
    assert!(printed.contains("bytes held back"), "{printed}");
    assert_eq!(cluster.status()["in_force"][0], first);
    wait_for("another leader", || cluster.leader() != leader);
    let printed = cluster.succeed(&["heal", "links"]);
    assert!(
        printed.starts_with("partition 1 ended after ") && printed.contains("held back"),
        "{printed}"
    );
    assert_eq!(cluster.status()["in_force"], serde_json::json!([]));
    cluster.wait_until_healthy();

    let printed = cluster.succeed(&["partition", "1/n2,n3", "--refuse", "--for", "300ms"]);
    assert!(printed.contains("n1 | n2 n3, connections refused, for 300 ms"), "{printed}");
    let over = || of_kind(&cluster.events(), "over").len() == 2;
    wait_for("the partition to heal", over);
    cluster.wait_until_healthy();

    let printed = cluster.succeed(&["link", "all", "--delay", "5ms", "--jitter", "3ms"]);
    assert!(printed.contains("delayed by 5-8ms"), "{printed}");
    assert!(printed.contains("chunks delayed"), "{printed}");
    let printed = cluster.succeed(&["disk", "all", "--slow-fsync", "1-2ms"]);
    assert!(printed.contains("active on n1 n2 n3"), "{printed}");
    let printed = cluster.succeed(&["heal", "faults"]);
    assert!(printed.contains("link 3 ended") && printed.contains("slow_disk 4 ended"), "{printed}");

    let printed = cluster.succeed(&["disk", "n2", "--full", "--for", "20s"]);
    assert!(printed.contains("the disk of n2 ") && printed.contains("active on n2"), "{printed}");
    assert!(cluster.succeed(&["heal", "faults"]).starts_with("disk_full 5 ended after "));
    let printed = cluster.succeed(&["disk", "all", "--io-error", "--for", "5s"]);
    assert!(printed.contains("active on n1 n2 n3"), "{printed}");
    // A write triggers an fsync. The write may fail, because every fsync does.
    cluster.inner.run_client(&["put", "a", "b"]);
    let gone = || !of_kind(&cluster.events(), "ended").is_empty();
    wait_for("a node to exit after a failed fsync", gone);
    cluster.wait_until_healthy();

    let printed = cluster.succeed(&["power-loss", "follower"]);
    assert!(printed.contains("lost its unsynced data: "), "{printed}");
    let printed = cluster.succeed(&["heal"]);
    assert!(printed.contains("started, pid"), "{printed}");
    cluster.wait_until_healthy();

    for (args, what) in [
        (&["partition", "1,2"][..], "`1,2` is not a single node"),
        (&["partition", "1/2"], "`1/2`: node 3 is not in any group"),
        (&["partition", "sideways"], "`sideways` is not a partition: use groups"),
        (&["partition", "ring", "--one-way", "in"], "--one-way requires a single node, not a ring"),
        (&["link", "1", "--hang"], "`1` is not a link: use '1>2' (in quotes"),
        (&["link", "1:2"], "choose a fault"),
    ] {
        let printed = cluster.rejected(args, 2);
        assert!(printed.starts_with(&format!("error: {what}")), "{args:?}: {printed}");
    }
    let seen = cluster.events();
    assert_eq!(of_kind(&seen, "crash").len(), 0, "{seen:?}");
    let over = of_kind(&seen, "over");
    assert_eq!(over.len(), 6, "{over:?}");
    assert!(over.iter().take(3).all(|over| over["outcome"] == "installed"), "{over:?}");
}

#[test]
fn invalid_commands_are_rejected() {
    let cluster = Cluster::supervised();
    let rejected = |args: &[&str], exit_code: i32| {
        let output = cluster.run_chaos_ctl(args);
        assert_eq!(code(&output), exit_code, "{args:?}: {output:?}");
        by_name(&text(&output.stderr))
    };
    assert_eq!(
        rejected(&["kill", "leader"], 3),
        "error: chaos-ctl is not running cluster test\n\nhint: start it with `chaos-ctl up`, or choose another cluster with -f FILE\n"
    );
    let several = rejected(&["kill", "n1", "n2", "--restart-after", "1s"], 3);
    assert!(several.starts_with("error: chaos-ctl is not running cluster test"), "{several}");
    for args in [
        &["kill"][..],
        &["kill", "somebody"],
        &["kill", "leader", "n2"],
        &["kill", "n1", "--signal", "STOP"],
        &["pause", "n1", "--for", "soon"],
        &["link", "1:2", "--loss", "10"],
        &["disk", "n1"],
        &["disk", "n1", "--full", "--io-error"],
        &["heal", "wounds"],
    ] {
        let printed = rejected(args, 2);
        assert!(printed.starts_with("error: "), "{args:?}: {printed}");
    }
    // A supervisor that was killed leaves its socket behind. Other commands must ignore it.
    fs::create_dir_all(cluster.path(".raft/test")).unwrap();
    drop(std::os::unix::net::UnixListener::bind(cluster.path(".raft/test/control.sock")).unwrap());
    let printed = rejected(&["heal"], 3);
    assert!(printed.starts_with("error: chaos-ctl is not running cluster test"), "{printed}");
}

/// Starts a write workload. A benchmark reports nothing during its warm-up, which forces the
/// supervisor to measure outages from the commit index. That needs about ten commits per second,
/// so there are enough clients for slow responses.
fn bench(cluster: &DetachedCluster, warmup: &str) -> KillOnDrop {
    let mut bench = cluster.inner.client(&["bench", "-c", "20", "--rate", "100"]);
    bench.args(["--wait", "1m", "--op-deadline", "1m"]);
    bench.args(["-z", "10m", "--warmup", warmup, "--no-files"]);
    KillOnDrop(bench.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
}

/// Under load, the response reports the length of the write outage and the new leader.
#[test]
fn command_reports_the_cost_of_a_fault_under_load() {
    let _permit = Permit::load();
    let cluster = DetachedCluster::start(&[]);
    cluster.wait_until_healthy();
    let _bench = bench(&cluster, "10m");
    // On a busy machine, there may be too little load during any one fault.
    let cost = wait_for("a fault under load", || {
        let printed = cluster.succeed(&["kill", "leader", "--restart-after", "1s"]);
        cluster.wait_until_healthy();
        printed.lines().last().filter(|line| line.contains("; writes ")).map(str::to_owned)
    });
    assert!(cost.starts_with('n') && cost.contains(" killed; writes "), "{cost}");
    let seen = cluster.events();
    assert!(of_kind(&seen, "note").iter().any(|note| note["text"] == *cost), "{cost}: {seen:?}");
}

/// No command waits for a random fault, so only the event log reports its cost.
#[test]
fn event_log_reports_the_cost_of_random_faults() {
    let cluster = DetachedCluster::start(&["--kill-interval", "500ms", "--downtime", "200ms"]);
    let _bench = bench(&cluster, "0s");
    wait_for("the cost of a random fault", || {
        let seen = cluster.events();
        let mut notes = of_kind(&seen, "note").into_iter().filter_map(|note| note["text"].as_str());
        notes.any(|text| text.contains(" killed; writes "))
    });
}

/// A machine without power closes no sockets, and refuses no connections.
#[test]
fn power_loss_is_silent_until_the_node_restarts() {
    let cluster = DetachedCluster::start(&["--lab"]);
    cluster.wait_until_healthy();
    let leader = cluster.leader();
    let address = cluster.inner.client_address(leader.cast_unsigned());
    let mut connection = TcpStream::connect(&address).unwrap();
    cluster.succeed(&["power-loss", &leader.to_string()]);

    wait_for("a new leader", || cluster.leader() != leader);
    assert_eq!(cluster.status()["nodes"][usize::try_from(leader - 1).unwrap()]["role"], "down");
    TcpStream::connect(&address).expect("no connection is refused");
    connection.set_nonblocking(true).unwrap();
    let error = connection.read_to_end(&mut Vec::new()).expect_err("the connection is open");
    assert_eq!(error.kind(), ErrorKind::WouldBlock);

    cluster.succeed(&["start", &leader.to_string()]);
    cluster.wait_until_healthy();
    let end = connection.read_to_end(&mut Vec::new()).map_err(|error| error.kind());
    assert_ne!(end, Err(ErrorKind::WouldBlock), "the old process is gone");

    // `down` must also end a node without power.
    cluster.succeed(&["power-loss", "any"]);
}

/// If an outage lasts until the user restarts nodes, the command returns without its duration. The
/// event log reports the duration later.
#[test]
fn event_log_reports_the_outage_duration_after_recovery() {
    let cluster = DetachedCluster::start(&[]);
    cluster.wait_until_healthy();
    let _bench = bench(&cluster, "0s");
    // The first fault may precede the benchmark's first report.
    wait_for("an ongoing outage", || {
        let printed = cluster.succeed(&["kill", "majority"]);
        cluster.succeed(&["heal"]);
        cluster.wait_until_healthy();
        let is_stopped = printed.contains("; writes have been stopped for ");
        is_stopped && printed.contains("; no quorum")
    });
    wait_for("the outage duration", || {
        let seen = cluster.events();
        let texts = of_kind(&seen, "note").into_iter().filter_map(|note| note["text"].as_str());
        let mut after = texts.skip_while(|text| !text.contains("; no quorum"));
        after.any(|text| {
            text.contains("; writes stopped for ") && text.contains(" without a quorum")
        })
    });
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn event_log_reports_the_cost_after_a_stalled_benchmark_resumes() {
    let cluster = DetachedCluster::start(&[]);
    cluster.wait_until_healthy();
    let bench = bench(&cluster, "0s");
    // The first fault may precede the benchmark's first report.
    wait_for("a pending cost", || {
        signal(&bench.0, Signal::SIGSTOP);
        let printed = cluster.succeed(&["kill", "n1"]);
        signal(&bench.0, Signal::SIGCONT);
        cluster.succeed(&["heal"]);
        cluster.wait_until_healthy();
        printed.contains("; the cost is not known yet")
    });
    wait_for("the final cost", || {
        let seen = cluster.events();
        let texts = of_kind(&seen, "note").into_iter().filter_map(|note| note["text"].as_str());
        let mut after = texts.skip_while(|text| !text.contains("; the cost is not known yet"));
        after
            .any(|text| text.contains("the workload itself stalled") || text.contains(" or longer"))
    });
}

/// A supervisor stopped by SIGSTOP does not respond to commands. Once resumed, it must not execute
/// commands that their clients have abandoned.
#[test]
fn command_to_a_stopped_supervisor_fails() {
    let cluster = DetachedCluster::start(&[]);
    cluster.wait_until_healthy();
    let state = fs::read_to_string(cluster.inner.path(".raft/test/state.json")).unwrap();
    let state: Value = serde_json::from_str(&state).unwrap();
    let supervisor = i32::try_from(state["runner"]["pid"].as_i64().unwrap()).unwrap();
    let send = |signal| nix::sys::signal::kill(nix::unistd::Pid::from_raw(supervisor), signal);
    send(Signal::SIGSTOP).unwrap();
    let commands = [&["kill", "n1"][..], &["restart", "n2"], &["pause", "n3"], &["heal"]];
    let children = commands.map(|command| cluster.inner.chaos_ctl(command).spawn().unwrap());
    let outputs = children.map(finish);
    send(Signal::SIGCONT).unwrap();
    for output in outputs {
        assert_eq!(code(&output), 3, "{output:?}");
        let expected = format!(
            "error: process {supervisor}, which runs cluster test, is stopped (SIGSTOP)\n\n\
             hint: resume it with `kill -CONT {supervisor}`, and retry the command\n"
        );
        assert_eq!(text(&output.stderr), expected);
    }
    let rejected = || of_kind(&cluster.events(), "refused").len() == 4;
    wait_for("four rejected commands", rejected);
    assert_eq!(cluster.succeed(&["heal"]), "there are no faults to heal\n");
    let seen = cluster.events();
    for kind in ["kill", "terminate", "pause"] {
        assert_eq!(of_kind(&seen, kind).len(), 0, "{seen:?}");
    }
}

/// Random faults and manual commands work together: random faults wait while the user keeps a node
/// down, and continue when the node is back.
#[test]
fn random_faults_wait_for_manual_faults() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let args = ["up", "--kill-interval", "300ms", "--downtime", "100ms", "--bin"];
    let child =
        cluster.chaos_ctl(&[&args[..], &[server.to_str().unwrap()]].concat()).spawn().unwrap();
    let file = cluster.path(".raft/test/events.jsonl");
    let seen = || if file.exists() { events(&file) } else { Vec::new() };
    let kills = || of_kind(&seen(), "kill").len();
    wait_for("the first scheduled kill", || kills() > 0);
    // The node must stay down even if it is currently down because of a random fault.
    let output = cluster.run_chaos_ctl(&["stop", "n1"]);
    assert_eq!(code(&output), 0, "{output:?}");
    let stopped = kills();
    wait_for("a degraded cluster", || code(&cluster.run_chaos_ctl(&["status"])) == 8);
    let since = seen().len();
    let output = cluster.run_chaos_ctl(&["start", "n1"]);
    assert_eq!(code(&output), 0, "{output:?}");
    let between = &seen()[..since];
    assert_eq!(of_kind(between, "kill").len(), stopped, "a node was killed while n1 was down");
    wait_for("another kill", || stopped < kills());
    wait_for("a recovery that schedules the next fault", || {
        of_kind(&seen(), "healthy").iter().any(|event| event["next_us"].is_u64())
    });
    signal(&child, Signal::SIGINT);
    let output = finish(child);
    let stdout = text(&output.stdout);
    assert!([0, 8].contains(&code(&output)), "{stdout}{}", text(&output.stderr));
    assert!(stdout.contains("0 unexpected exits") && stdout.contains("next fault in"), "{stdout}");
    let pids: Vec<i32> = of_kind(&seen(), "start")
        .iter()
        .filter_map(|event| i32::try_from(event["pid"].as_i64()?).ok())
        .collect();
    wait_until_gone(&pids);
    assert!(!cluster.path(".raft/test/control.sock").exists());
}

/// An exit after a failed fsync is not a crash. Later exits are, even if the node was down when the
/// disk recovered.
#[test]
fn a_crash_after_a_disk_error_counts() {
    let cluster = DetachedCluster::start(&["--lab"]);
    cluster.wait_until_healthy();
    cluster.succeed(&["disk", "n2", "--io-error", "--for", "2s"]);
    // Without load, the node may not have noticed the error yet.
    cluster.inner.run_chaos_ctl(&["kill", "n2"]);
    wait_for("the disk to recover", || !of_kind(&cluster.events(), "over").is_empty());
    cluster.inner.run_chaos_ctl(&["start", "n2"]);
    cluster.wait_until_healthy();
    assert_eq!(of_kind(&cluster.events(), "crash").len(), 0);
    let pid = i32::try_from(cluster.pid(2).unwrap()).unwrap();
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), Signal::SIGKILL).unwrap();
    wait_for("a crash", || !of_kind(&cluster.events(), "crash").is_empty());
}
