//! The basic commands on a third-party system, and write-only clients.

use std::fs;
use std::process::Command;

use serde_json::Value;
use test_support::{Permit, built, text, wait_for, works};

use super::{CHAOS_CTL, Lab, assert_output};

const PROTO: &str = r#"syntax = "proto3";
package lock;
service Node {
  rpc Who(Nothing) returns (Leader);
  rpc Submit(Entry) returns (Submitted);
}
message Nothing {}
message Leader { string address = 1; }
message Entry { uint64 client = 1; string command = 2; }
message Submitted { Leader hint = 1; bool accepted = 2; }
"#;

/// Stops its cluster when it is dropped.
struct Up<'a>(&'a Lab);

impl<'a> Up<'a> {
    fn start(lab: &'a Lab, more: &[&str]) -> Self {
        // Otherwise the commands would use the default cluster file once the system has stopped.
        drop(fs::remove_file(lab.cluster.config()));
        let up = Self(lab);
        lab.expect(0, &[&["up", "--detach", "--wait", "--system"], more].concat());
        up
    }

    fn bench(&self, code: i32, args: &[&str]) -> String {
        let client = built("raft-client");
        self.0.expect_command(code, client.to_str().unwrap(), &[&["bench"], args].concat())
    }

    fn status(&self) -> Value {
        let output = self.0.command(CHAOS_CTL, &["status", "--json"]).output().unwrap();
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

impl Drop for Up<'_> {
    fn drop(&mut self) {
        self.0.execute(CHAOS_CTL, &["down"]);
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_basic_commands_work_on_a_scripted_system() {
    let Some(lab) = Lab::with_link_faults(&[]) else { return };
    let up = Up::start(&lab, &["star.yaml", "--lab"]);
    assert_eq!((&up.status()["leader"], &up.status()["healthy"]), (&1.into(), &true.into()));
    let printed = up.bench(0, &["-c", "3", "-n", "60", "--verify", "--save", "calm"]);
    assert_output(&printed, &["cluster `star` has 3 nodes", "0 lost", "60 of 60"], &["write-only"]);
    assert!(lab.cluster.path(".raft/star/baselines/calm.json").is_file());
    assert_output(&up.bench(2, &["--append"]), &["its client does not support `append`"], &[]);
    assert_output(&up.bench(2, &["--pipeline", "2"]), &["does not apply to a client script"], &[]);
    let printed = lab.expect_command(2, built("raft-client").to_str().unwrap(), &["get", "a"]);
    assert_output(&printed, &["this cluster runs star, so only `bench` works"], &[]);

    assert_output(&lab.expect(0, &["partition", "n3"]), &["n3 cut off from all others"], &[]);
    assert_output(&lab.expect(2, &["disk", "n1", "--full"]), &["only raft-server"], &[]);
    lab.expect(0, &["pause", "n2"]);
    assert_eq!(up.status()["nodes"][1]["role"], "paused");
    lab.expect(0, &["heal"]);
    lab.expect(0, &["kill", "leader"]);
    assert_eq!(up.status()["nodes"][0]["role"], "down");
    drop(up);

    // The data survives, and belongs to this system alone.
    lab.expect(3, &["status"]);
    lab.expect(0, &["logs"]);
    assert_output(
        &lab.expect(2, &["up", "--name", "star", "--fresh"]),
        &["has the data of star"],
        &[],
    );
    let log = ".raft/star/n1/data/log";
    drop(Up::start(&lab, &["star.yaml"]));
    assert!(lab.read(log).contains("bench-"));
    drop(Up::start(&lab, &["star.yaml", "--fresh"]));
    assert!(!lab.read(log).contains("bench-"));
}

#[test]
fn random_faults_need_no_known_leader() {
    let Some(lab) = Lab::new(&[("[put, get, status]", "[put, get]")]) else { return };
    let _up = Up::start(&lab, &["star.yaml", "--kill-interval", "100ms", "--max-faults", "1"]);
    wait_for("a kill", || lab.read(".raft/star/events.jsonl").contains("SIGKILL"));
}

#[test]
fn another_system_never_takes_over_the_data_of_raft_server() {
    let Some(lab) = Lab::new(&[]) else { return };
    let server = built("raft-server");
    drop(Up::start(
        &lab,
        &["raft", "--name", "star", "--nodes", "1", "--bin", server.to_str().unwrap()],
    ));
    let printed = lab.expect(2, &["up", "--system", "star.yaml", "--fresh"]);
    assert_output(&printed, &["has the data of raft-server"], &[]);
    assert!(lab.cluster.path(".raft/star/n1/IDENTITY").is_file());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn a_write_only_run_is_never_an_unqualified_pass() {
    for (operations, promises, code, read) in
        [("[append, status]", "[durable]", 10, "`list`"), ("[put]", "[]", 0, "`get`")]
    {
        let changed = format!("{operations}\npromises: {promises}");
        let Some(lab) = Lab::new(&[("[put, get, status]", &changed)]) else { return };
        lab.scenario(1, "kill: {target: 1, downtime: 100ms}");
        assert_output(&lab.run(code, &[]), &["write outage"], &["all checks passed"]);
        let results = lab.results("run");
        assert_output(
            results["why"].as_str().unwrap(),
            &["lost writes were not checked", read],
            &[],
        );
        assert_eq!((&results["writes_lost"], &results["judgement"]), (&Value::Null, &Value::Null));
        assert!(results["faults"][0]["gap_us"].is_u64(), "{results:#}");
    }
}

/// The names in the `.proto` file differ from those in the template.
#[test]
#[ignore = "long: scripts/check runs it"]
fn the_grpc_template_benchmarks_a_failover() {
    if !works(Command::new("python3").args(["-c", "import grpc, grpc_tools"])) {
        return;
    }
    let lab = Lab::empty();
    lab.expect(0, &["init", "--system", "--grpc"]);
    fs::write(lab.cluster.path("lock_raft.proto"), PROTO).unwrap();
    fs::write(lab.cluster.path("lock_raft.py"), include_str!("lock_raft.py")).unwrap();
    let mut yaml = lab.read("mine.yaml");
    for (old, new) in [
        (r#""$HERE/target/release/server" $ID"#, r#"python3 "$HERE/lock_raft.py""#),
        ("proto/raft.proto", "lock_raft.proto"),
        (": GetLeader", ": Who"),
        (": Propose", ": Submit"),
        (r#"host: "::1""#, ""),
        ("{PORT: 9000 + ID}", "[PORT]"),
    ] {
        assert!(yaml.contains(old), "{old}");
        yaml = yaml.replace(old, new);
    }
    fs::write(lab.cluster.path("mine.yaml"), yaml).unwrap();

    let up = Up::start(&lab, &["mine.yaml"]);
    let before = up.status()["leader"].clone();
    let _permit = Permit::load();
    let args = ["bench", "-c", "3", "--until-faults", "1", "--json"];
    let mut bench = lab.command(built("raft-client").to_str().unwrap(), &args);
    let log = fs::File::create(lab.cluster.path("bench.log")).unwrap();
    let bench = bench.stderr(log).spawn().unwrap();
    wait_for("progress", || lab.read("bench.log").contains(r#""ok":"#));
    lab.expect(0, &["kill", "leader"]);
    let report = text(&test_support::finish(bench).stdout);
    let report: Value = serde_json::from_str(&report).unwrap();
    let failover = &report["failovers"][0];
    assert_eq!(
        (&failover["leader_before"], &failover["fault"]),
        (&before, &"kill".into()),
        "{report:#}"
    );
    assert_eq!(failover["leader_after"], up.status()["leader"]);
    assert!(failover["outage_us"].as_u64().unwrap() >= 400_000, "{failover:#}");
    // A busy machine can stall the servers at any time, which adds the phase `outage`.
    let phases = report["phases"].as_array().unwrap();
    let phases: Vec<_> = phases.iter().filter(|row| row["phase"] != "outage").collect();
    let names: Vec<_> = phases.iter().map(|row| &row["phase"]).collect();
    assert_eq!(names, ["healthy", "failover", "node_down"]);
    assert_eq!(phases[1]["duration_us"], failover["outage_us"], "{report:#}");
    assert_output(&report["warnings"].to_string(), &["lost writes were not checked"], &[]);
}
