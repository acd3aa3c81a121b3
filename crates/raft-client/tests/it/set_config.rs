//! The `set-config` command: arguments, output, errors and hints.

use std::io::{BufRead as _, BufReader};
use std::time::{Duration, Instant};

use assert_cmd::Command;
use raft_api::pb::{MemberRole as Wire, Refusal};
use test_support::{until, wait_for};

use crate::fake::{Fakes, World, nobody};
use crate::membership::three_and_one;

/// Runs the client, and returns its exit code, standard output and standard error.
fn run(fakes: &Fakes, arguments: &[&str]) -> (i32, String, String) {
    run_at(&fakes.addrs().join(","), arguments)
}

fn run_at(endpoints: &str, arguments: &[&str]) -> (i32, String, String) {
    let anywhere = tempfile::tempdir().unwrap();
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", endpoints]).args(arguments).current_dir(anywhere.path());
    let output = command.output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

/// The value of `--add` for a running node, with all three addresses.
fn full(fakes: &Fakes, id: u64) -> String {
    format!("{id}=10.0.0.1:{}/{}/10.0.0.1:{}", 7000 + id, fakes.addr(id), 7200 + id)
}

/// A wrong address would isolate the voter, and nothing verifies the address before the change.
#[test]
fn set_config_warns_about_a_moved_voter() {
    let fakes = three_and_one();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("moved.yaml");
    let moved = |moved: &[u64]| {
        let node = |id: u64| {
            let host = if moved.contains(&id) { "10.0.0.9" } else { "10.0.0.1" };
            let peer = 7000 + id;
            let client = fakes.addr(id);
            let http = 7200 + id;
            format!(
                "  - {{id: {id}, peer: '{host}:{peer}', client: '{client}', http: '10.0.0.1:{http}'}}\n"
            )
        };
        let nodes = [1, 2, 3].map(node).concat();
        std::fs::write(&file, format!("nodes:\n{nodes}")).unwrap();
        run(&fakes, &["set-config", "--file", file.to_str().unwrap(), "--dry-run"])
    };
    assert_eq!(moved(&[]).2, "");
    let (code, _, err) = moved(&[2]);
    assert_eq!(code, 0, "{err}");
    assert!(
        err.starts_with("warning: the cluster does not check the new peer address of n2."),
        "{err}"
    );
    assert!(!err.contains("one voter at a time"), "{err}");
    let (_, _, err) = moved(&[2, 3]);
    assert!(err.contains("of n2, n3.") && err.contains("one voter at a time"), "{err}");
    let demoted = run(&fakes, &["set-config", "--demote", "3", "--dry-run"]);
    assert_eq!((demoted.0, &*demoted.2), (0, ""));
}

#[test]
fn set_config_shows_and_applies_the_differences() {
    let fakes = three_and_one();
    let difference = "  n1   voter             10.0.0.1:7001\n\
                      - n2   voter             10.0.0.1:7002\n\
                      ~ n3   voter -> learner  10.0.0.1:7003\n\
                      + n4   voter             10.0.0.1:7004\n";
    let command = ["set-config", "--add", &full(&fakes, 4), "--remove", "n2", "--demote", "3"];
    let dry = run(&fakes, &[&command[..], &["--dry-run"]].concat());
    assert_eq!(dry, (0, format!("{difference}dry run: nothing was changed\n"), String::new()));
    assert_eq!(fakes.world().changes, []);

    let start = Instant::now();
    let (code, out, err) = run(&fakes, &[&command[..], &["--wait"]].concat());
    let elapsed = start.elapsed().as_secs_f64();
    assert_eq!((code, &*err), (0, ""), "{out}");
    assert!(out.starts_with(difference), "{out}");
    assert!(out.contains("\nn3    learner  127.0.0.1:"), "{out}");
    let (_, took) = out.split_once("\nchanged in ").expect(&out);
    let whole_seconds: f64 = took.split_once('.').expect(&out).0.parse().expect(&out);
    assert!(whole_seconds <= elapsed.round() && out.contains(" s   term 1\n"), "{out}");
    assert!(
        out.ends_with("\nall voters and new members have applied all entries up to index 0\n"),
        "{out}"
    );

    let second_run = run(&fakes, &command);
    let (code, _stdout, stderr) = &second_run;
    assert_eq!(*code, 2, "{second_run:?}");
    assert!(stderr.starts_with("error: n4 is already a voter\nhint: "), "{second_run:?}");
}

/// A file describes the whole configuration. Applying it again changes nothing.
#[test]
fn set_config_file_is_the_whole_configuration() {
    let fakes = three_and_one();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("four.yaml");
    let nodes: String = [1, 3, 4]
        .map(|id| {
            let peer = 7000 + id;
            let http = 7200 + id;
            let client = fakes.addr(id);
            format!("  - {{id: {id}, peer: '10.0.0.1:{peer}', client: '{client}', http: '10.0.0.1:{http}'}}\n")
        })
        .concat();
    std::fs::write(&file, format!("nodes:\n{nodes}")).unwrap();
    let command = ["set-config", "--file", file.to_str().unwrap()];
    let (code, out, err) = run(&fakes, &command);
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("\n- n2 ") && out.contains("\n+ n4 "), "{out}");
    let (code, out, _) = run(&fakes, &command);
    assert_eq!(code, 0);
    assert!(out.ends_with("  n4   voter             10.0.0.1:7004\nnothing to do\n"), "{out}");

    std::fs::write(&file, format!("cluster: {{name: other}}\nnodes:\n{nodes}")).unwrap();
    let (code, _, err) = run(&fakes, &command);
    assert_eq!(code, 2);
    assert!(err.contains("describes the cluster `other`, not `fake`\nhint: "), "{err}");
}

/// If `--add` omits the address, it comes from cluster.yaml: from the node's entry, or from the
/// default ports.
#[test]
fn set_config_takes_new_addresses_from_the_file() {
    let fakes = three_and_one();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.yaml");
    let text = "cluster: {base_port: 8000}\n\
                nodes: [{id: 1}, {id: 4, peer: 'h:1', client: 'h:2', http: 'h:3'}]\n";
    std::fs::write(&file, text).unwrap();
    let command = ["-f", file.to_str().unwrap(), "set-config", "--add", "4,5", "--dry-run"];
    let (code, out, err) = run(&fakes, &[&command[..], &["-o", "json"]].concat());
    assert_eq!(code, 0, "{err}");
    let report: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(
        (&report["schema"], &report["dry_run"]),
        (&"raft-set-config/1".into(), &true.into())
    );
    let new: Vec<_> = report["differences"].as_array().unwrap().iter().skip(3).collect();
    assert_eq!((&new[0]["change"], &new[0]["before"]), (&"added".into(), &().into()));
    assert_eq!(
        (&new[0]["after"]["client"], &new[0]["after"]["http"]),
        (&"h:2".into(), &"h:3".into())
    );
    assert_eq!(new[1]["after"]["peer"], "127.0.0.1:8005");
    assert_eq!(new[1]["after"]["client"], "127.0.0.1:8105");

    let (code, _, err) = run(&fakes, &["set-config", "--add", "5"]);
    assert_eq!(code, 2);
    assert!(err.starts_with("error: the address of n5 is unknown"), "{err}");
}

/// Invalid arguments cause exit code 2 and a specific error. The client sends nothing.
#[test]
fn set_config_invalid_edit_exits_2() {
    let fakes = three_and_one();
    let table: &[(&[&str], &str)] = &[
        (&[], "required"),
        (&["--dry-run"], "required"),
        (&["--learner", "--remove", "2"], "--add"),
        (&["--file", "f", "--remove", "2"], "cannot be used with"),
        (&["--file", "nowhere.yaml"], "nowhere.yaml"),
        (&["--add", "4=nonsense"], "`nonsense` is not an address"),
        (&["--add", "x"], "invalid node ID `x`"),
        (&["--remove", "0"], "IDs start at 1"),
        (&["--remove", "9"], "error: n9 is not a member\nhint: "),
        (&["--promote", "9"], "error: n9 is not a member\nhint: "),
        (&["--promote", "2"], "error: n2 is already a voter\nhint: "),
        (&["--add", "2=h:1"], "error: n2 is already a voter\nhint: "),
        (&["--add", "4=h:1", "--remove", "4"], "error: n4 is specified twice\nhint: "),
        (&["--remove", "2,2"], "error: n2 is specified twice\nhint: "),
        (&["--remove", "1,2", "--demote", "3"], "error: the cluster would have no voter\nhint: "),
        (&["--add", "4=10.0.0.1:7001"], "n1 and n4 would share the address 10.0.0.1:7001\nhint: "),
        (&["--add", "4=h:1,5=H:1"], "n4 and n5 would share the address H:1\nhint: "),
    ];
    for (arguments, expected) in table {
        let (code, out, err) = run(&fakes, &[&["set-config"], *arguments].concat());
        assert_eq!((code, &*out), (2, ""), "{arguments:?}: {err}");
        assert!(err.contains(expected), "{arguments:?}: {err}");
    }
    assert_eq!(fakes.world().changes, []);
}

#[test]
fn set_config_rejection_exits_4() {
    let fakes = three_and_one();
    let table = [
        (Refusal::MembershipUnreachable, "--force"),
        (Refusal::MembershipBehind, "check that the node is running with --join"),
        (Refusal::MembershipSenseless, "get-config"),
    ];
    for (refusal, hint) in table {
        fakes.on_next_change(move |_, _| Some((refusal, "in its words")));
        let (code, _, err) = run(&fakes, &["set-config", "--add", &full(&fakes, 4)]);
        assert_eq!(code, 4, "{err}");
        assert!(
            err.starts_with("error: the leader rejected the change: in its words\nhint: "),
            "{err}"
        );
        assert!(err.contains(hint), "{err}");
    }
    fakes.on_next_change(|world: &mut World, _| {
        world.members.remove(&3);
        Some((Refusal::MembershipChanged, ""))
    });
    let (code, _, err) = run(&fakes, &["set-config", "--force", "--add", &full(&fakes, 4)]);
    assert_eq!(code, 4, "{err}");
    let message = "error: another client changed the membership concurrently. The members are now: n1 \
         voter, n2 voter\n";
    assert!(err.starts_with(message), "{err}");
    assert!(fakes.world().changes.last().unwrap().force);
}

/// The new member did not catch up. The error gives its current role and the command to remove it.
#[test]
fn set_config_reports_a_lagging_new_member_and_the_fix() {
    let fakes = three_and_one();
    fakes.on_next_change(|world: &mut World, request| {
        world.stage(request);
        Some((Refusal::MembershipBehind, "in its words"))
    });
    let (code, _, err) = run(&fakes, &["set-config", "--add", &full(&fakes, 4)]);
    assert_eq!(code, 4, "{err}");
    assert!(err.contains("\nhint: the cluster added n4 in the non-voting learner role"), "{err}");
    assert!(err.ends_with("undo this, run `raft-client set-config --remove 4`\n"), "{err}");
}

/// The client does not wait for an existing learner that is unresponsive.
#[test]
fn an_idle_learner_does_not_hold_up_a_wait() {
    let mut fakes = three_and_one();
    let learner = fakes.world().member(4, Wire::Learner);
    fakes.world().members.insert(4, learner);
    fakes.kill(4);
    let (code, out, err) = run(&fakes, &["set-config", "--remove", "3", "--wait"]);
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("\nall voters and new members have applied all entries up to"), "{out}");
}

/// A leader that removes itself still leads until a successor is elected. The table shows the
/// successor.
#[test]
fn table_shows_the_successor_of_a_removed_leader() {
    let fakes = three_and_one();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (code, out, err) = std::thread::scope(|scope| {
        let changing = scope.spawn(|| run(&fakes, &["set-config", "--remove", "1"]));
        runtime.block_on(async {
            until("a change", async || !fakes.world().changes.is_empty()).await;
            // The client must first see the removed node as leader.
            tokio::time::sleep(Duration::from_millis(100)).await;
        });
        fakes.elect(2);
        changing.join().unwrap()
    });
    assert_eq!(code, 0, "{err}");
    let row = out.lines().rfind(|line| line.starts_with("n2 ")).unwrap();
    assert!(row.ends_with("  leader"), "{out}");
    assert!(out.ends_with("   term 2\n"), "{out}");
}

/// If no successor is elected, the output says so.
#[test]
fn a_change_that_leaves_no_leader_says_so() {
    let fakes = three_and_one();
    let (code, out, err) = run(&fakes, &["set-config", "--remove", "1"]);
    assert_eq!(code, 0, "{err}");
    assert!(out.ends_with("   term 1   no leader yet\n"), "{out}");
}

#[test]
fn set_config_timeout_exits_124() {
    let fakes = three_and_one();
    fakes.on_next_change(|world: &mut World, request| {
        world.stage(request);
        None
    });
    let command = ["--timeout", "1s", "set-config", "--add", &full(&fakes, 4)];
    let (code, _, err) = run(&fakes, &command);
    assert_eq!(code, 124, "{err}");
    assert!(
        err.contains("The members are now: n1 voter, n2 voter, n3 voter, n4 learner\nhint: "),
        "{err}"
    );

    // The change completes, but a member does not catch up. The error identifies that member.
    let (nobody, addr) = nobody();
    let add = format!("5=h:1/{addr}/h:2");
    let command = ["--timeout", "2s", "set-config", "--add", &add, "--wait"];
    fakes.world().members.remove(&4);
    let (code, _, err) = run(&fakes, &command);
    assert_eq!(code, 124, "{err}");
    assert!(err.starts_with("error: the membership has changed, but not all members"), "{err}");
    assert!(err.contains(&format!("({addr}: connection refused)")), "{err}");
    drop(nobody);

    let (_nobody, addr) = crate::fake::nobody();
    let (code, _, err) = run_at(&addr, &["--timeout", "300ms", "set-config", "--remove", "2"]);
    assert_eq!(code, 3, "{err}");
}

/// The command times out because the new member is not running. The error says so, and explains how
/// to start it.
#[test]
fn timeout_reports_an_unresponsive_new_member() {
    let real = test_support::Cluster::started(3);
    assert!(real.run_client(&["get-leader", "--wait", "30s"]).status.success());
    let (ports, _reservations) = test_support::free_ports(1);
    let port = ports[0];
    let add = format!("4=127.0.0.1:{port}");
    let output = real.run_client(&["--timeout", "1500ms", "set-config", "--add", &add]);
    let message = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(124), "{message}");
    let (_, hint) = message.split_once("\nhint: ").unwrap();
    let silent = format!("n4 is not responding at 127.0.0.1:{}", port + 100);
    assert!(hint.starts_with(&silent) && hint.contains("--join"), "{message}");
}

/// n3 is down. The others have the same data, so it can be removed. Once they have lost their data
/// directories and bootstrapped a new cluster, n3 has the only copy of the old data.
#[test]
fn removing_a_silent_node_warns_if_it_may_have_the_only_copy() {
    let mut real = test_support::Cluster::started(3);
    let remove = |real: &test_support::Cluster, more: &[&str]| {
        let command = ["--timeout", "30s", "set-config", "--remove", "3"];
        let output = real.run_client(&[&command[..], more].concat());
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let is_ready = |real: &test_support::Cluster| real.run_client(&["status"]).status.success();
    wait_for("a healthy cluster", || is_ready(&real));
    real.kill(3);
    assert_eq!(remove(&real, &["--dry-run"]), (Some(0), String::new()), "a node has failed");

    for id in [1, 2] {
        real.kill(id);
        std::fs::remove_dir_all(real.data_dir(id)).unwrap();
        real.start(id);
    }
    assert!(real.run_client(&["--timeout", "30s", "put", "k", "v"]).status.success());
    let (code, message) = remove(&real, &[]);
    assert_eq!(code, Some(0), "{message}");
    assert!(
        message.starts_with("warning: n3 is not responding, and has never taken part"),
        "{message}"
    );
    assert!(message.contains("keep its directory"), "{message}");
}

/// A script may change the membership while the cluster is still starting.
#[test]
fn set_config_waits_for_a_starting_cluster() {
    let (_nobody, addr) = nobody();
    let mut child = std::process::Command::new(assert_cmd::cargo::cargo_bin("raft-client"))
        .args(["--endpoints", &addr, "set-config", "--remove", "1"])
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(child.stderr.take().unwrap()).read_line(&mut line).unwrap();
    let exit_status = child.try_wait().unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(line.starts_with("warning: all nodes refused the connection"), "{line}");
    assert_eq!(exit_status, None);
}
